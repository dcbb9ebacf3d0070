"""Detect whether a client's message states its quantity in units or as a face amount.

The standards' own fields are read here, whichever mapping a client uses. A price is in percent if the mapping
reads it so. The node also stores the statement with the submission, for the settlement instruction.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.paths import Getter, Tree, compile_getter, parse_path
from adapters.mapping.reader.price_units import PERCENT, PRICE_BY, stated_minor_unit, writes_price_type
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, GroupRule, MappingFile, RuleLevel
from adapters.messages import CodedText
from canonical.amounts import Price
from canonical.message import BaseMessage, Message
from canonical.problems import Problem, Rule
from canonical.settlement.quantity_type import FACE_PRICE_MAX, KindStatement
from canonical.trade import Terms
from node.consortium.network.network_file import Network
from node.consortium.securities.directory import SecurityDirectory
from node.pipeline.terms.bonds import NO_EVIDENCE, PriceEvidence
from node.pipeline.terms.fix_amounts import confirms_price, positive_number
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

KIND: Final = "@kind"
"""The key of the statement in a submission's echo. Submissions of earlier releases have none."""

_FIX, _MT, _ISO = "fix", "swift_mt", "iso20022"
_SECURITY_TYPES: Final = {  # FIX 167, versions 4.2 to 5.0 SP2, then the words that firms send instead
    True: (
        "ABS AMENDED AN BA BDN BN BOX BRADY BRIDGE CAMM CAN CB CD CL CMB CMBS CMO CN COFO COFP CORP CP CPP "
        "CTB DEFLTED DINP DN DUAL EUCD EUCORP EUCP EUFRN EUSOV EUSUPRA FAC FADN FHA FHL FN FRN GN GO GOVT "
        "IET LOFC LQN MATURED MBS MIO MPO MPP MPT MT MTN MUNI ONITE PEF PFAND PN PROV PZFJ RAN REPLACD "
        "RETIRED REV RVLV RVLVTRM SL SLQN SPCLA SPCLO SPCLT STN STRUCT SUPRA SWING TAN TAXA TB TBA TBILL "
        "TBOND TCAL TD TECP TERM TINT TIPS TLQN TMCP TNOTE TPRN TRAN UST USTB VRDN WITHDRN XCN XLINKD YANK "
        "YCD ZOO "
        "BILL BILLS BND BOND BONDS BUND CONVERTIBLEBOND CORPBOND CORPORATE CORPORATEBOND DEBENTURE DEBT FI "
        "FIXEDINCOME GILT GILTS GOV GOVBOND GOVERNMENT GOVERNMENTBOND GOVTBOND JGB MUNICIPAL NOTE NOTES "
        "SOVEREIGN TREASURY TREASURYBILL TREASURYBOND TREASURYNOTE"
    ),
    False: "CS PS DR ETF MF WAR ADR COMMON COMMONSTOCK EQ EQUITY GDR REIT SHARE SHARES STOCK",
}
_IS_DEBT: Final = {
    "167": {code: is_debt for is_debt, codes in _SECURITY_TYPES.items() for code in codes.split()},
    "461": {"D": True, "E": False, "C": False, "R": False},  # the category of a CFI code
    "460": {**dict.fromkeys(("1", "3", "6", "8", "9", "10", "11"), True), "5": False},
}
"""By FIX tag and code. The most precise tag stands first, and decides."""
_COUPON_RATE, _PRICE_TYPE = "223", "423"
_FIX_BOND_SIGNS: Final = ("541", "224", "236", "157", "158", "240", "873", "874")
"""Maturity, coupon date, yield, days and rate of accrued interest, redemption, dated and accrual date."""
_ALWAYS_PERCENT: Final = frozenset(
    ("BUND", "GILT", "JGB", "TBILL", "TBOND", "TINT", "TIPS", "TNOTE", "UST", "USTB")
)
"""The values of FIX 167 for bonds that are never traded by the piece."""
_NO_DATE: Final = "9999"  # the year that some systems give a security without an end

_MT_TYPES: Final = tuple(
    compile_getter(parse_path(f"{place}/type"))
    for place in (
        "CONFDET/36CONF",
        "CONFDET/36ALLO",
        "ORDRDET/36CONF",
        "ORDRDET/36ADVI",
        "ORDRDET/36EXEC",
        "ORDRDET/36ORDR",
    )
)
_MT_IS_FACE: Final = {"UNIT": False, "FAMT": True, "AMOR": True}
_ISO_IS_FACE: Final = tuple(
    (compile_getter(parse_path(f"TradDtls/ConfQty/{place}")), is_face)
    for place, is_face in (
        ("Qty/Unit", False),
        ("Qty/FaceAmt", True),
        ("Qty/AmtsdVal", True),
        ("OrgnlAndCurFace", True),
    )
)


class _UnitsEvidence(NamedTuple):
    """The MT or ISO 20022 fields that put a quantity in units in doubt, and the amounts that settle it."""

    classification: tuple[Getter, ...]
    bond_signs: tuple[Getter, ...]
    amounts: tuple[Getter, ...]


def _getters(holders: str, places: str) -> tuple[Getter, ...]:
    return tuple(
        compile_getter(parse_path(f"{one}/{at}")) for one in holders.split() for at in places.split()
    )


_UNITS_EVIDENCE: Final = {
    _MT: _UnitsEvidence(
        _getters("CONFDET ORDRDET", "FIA/12CLAS/code FIA/12CLAS/text"),
        _getters("CONFDET ORDRDET", "FIA/98MATU/date FIA/98COUP/date FIA/92INTR/rate FIA/92YTMR/rate"),
        _getters("SETDET/AMT CONFDET", "19DEAL/amount 19SETT/amount"),
    ),
    _ISO: _UnitsEvidence(
        _getters("FinInstrmAttrbts/ClssfctnTp", "ClssfctnFinInstrm AltrnClssfctn/Id"),
        (*_getters("FinInstrmAttrbts", "MtrtyDt CpnDt IntrstRate"), *_getters("TradDtls", "NbOfDaysAcrd")),
        _getters("TradDtls/GrssTradAmt SttlmAmt", "Amt"),
    ),
}
_CFI_LENGTH: Final = 6
_MULTIPLIERS: Final = {
    format_kind: tuple((place, compile_getter(parse_path(place))) for place in places)
    for format_kind, places in {
        _FIX: ("231", "228"),
        _MT: tuple(
            f"{part}/FIA/{field}"
            for part in ("CONFDET", "ORDRDET")
            for field in ("36SIZE/quantity", "92CUFC/rate")
        ),
        _ISO: ("FinInstrmAttrbts/CtrctSz/Unit", "FinInstrmAttrbts/CurFctr"),
    }.items()
}


def gather_price_evidence(mapping: MappingFile | None, parts: Sequence[NativeMessage]) -> PriceEvidence:
    """Collect what a native message, before it is mapped, says about bonds and the unit of its prices."""
    if mapping is None:
        return NO_EVIDENCE
    head, is_fix = parts[0].fields, mapping.format == _FIX
    in_percent = any(reads_percent(mapping, part.fields) for part in parts)
    is_standard = mapping.format in (_FIX, _MT, _ISO)
    is_face = _is_face_amount(mapping.format, head)
    return PriceEvidence(
        in_percent=in_percent,
        per_unit=_PRICE_TYPE in head if is_fix else is_standard,
        is_face=is_face,
        in_pieces=head.get(_PRICE_TYPE) == "2" if is_fix else is_face is False,
        has_bond_sign=is_fix and bool(_fix_bond_sign(mapping, head)),
        always_percent=is_fix and bool(is_face) and _word(str(head.get("167", ""))) in _ALWAYS_PERCENT,
        may_be_pence=in_percent and not is_standard and not writes_price_type(mapping),
        minor_unit=next(filter(None, (stated_minor_unit(mapping, part.fields) for part in parts)), ""),
    )


def detect_security_kind(
    mapping: MappingFile, parts: Sequence[NativeMessage], messages: Sequence[Message]
) -> KindStatement:
    """Return whether a native message states units or a face amount. messages: its canonical form."""
    found = {_stated_in(mapping, part.fields, messages) for part in parts} - {KindStatement.NONE}
    if found == {KindStatement.FACE_AMOUNT, KindStatement.PERCENT_OF_FACE}:
        return KindStatement.PERCENT_OF_FACE
    return KindStatement.UNCLEAR if len(found) > 1 else next(iter(found), KindStatement.NONE)


def mark_units(
    messages: tuple[Message, ...], stated: KindStatement, securities: SecurityDirectory
) -> tuple[Message, ...]:
    """Put a statement of units into the terms, where the counterparty's node has no other way to learn it."""
    if stated is not KindStatement.UNITS:
        return messages
    if any(fund.accrued and fund.accrued.amount for one in messages for fund in getattr(one, "funds", ())):
        return messages  # it may be a bond, which each node decides by its own evidence

    def mark(message: Message) -> Message:
        terms: Terms | None = getattr(message, "terms", None)
        if (
            terms is None
            or terms.bond
            or terms.security_terms
            or terms.instrument.isin in securities.network.by_isin
        ):
            return message
        return message.model_copy(update={"terms": terms.model_copy(update={"per_piece": True})})

    return tuple(map(mark, messages))


def unmark_units(message: BaseMessage, network: Network) -> BaseMessage:
    """Undo `mark_units`. A known bond that is counted by the piece keeps its mark."""
    terms: Terms | None = getattr(message, "terms", None)
    if (
        terms is None
        or not terms.per_piece
        or terms.security_terms
        or terms.instrument.isin in network.by_isin
    ):
        return message
    return message.model_copy(update={"terms": terms.model_copy(update={"per_piece": None})})


def _stated_in(mapping: MappingFile, fields: Tree, messages: Sequence[Message]) -> KindStatement:
    is_face = _is_face_amount(mapping.format, fields)
    if is_face is None and any(map(is_bond, messages)):
        return KindStatement.PERCENT_OF_FACE if reads_percent(mapping, fields) else KindStatement.FACE_AMOUNT
    if reads_percent(mapping, fields):
        # A layout of a client's own may divide by 100 to turn pence into pounds.
        may_be_pence = mapping.format not in (_FIX, _MT, _ISO) and any(
            price.currency in QUOTED_IN_MINOR_UNITS for price in iter_prices(messages)
        )
        return KindStatement.UNCLEAR if is_face is False or may_be_pence else KindStatement.PERCENT_OF_FACE
    if is_face is None:
        may_be_bond = mapping.format == _FIX and _fix_bond_sign(mapping, fields)
        return KindStatement.UNCLEAR if may_be_bond and _are_face_prices(messages) else KindStatement.NONE
    if not is_face and _may_be_bond_in_units(mapping.format, fields):
        return KindStatement.BOND_PER_UNIT
    if is_face and mapping.format == _FIX and _PRICE_TYPE in fields and not _are_face_prices(messages):
        return KindStatement.BOND_PER_UNIT  # some bonds are counted and priced by the piece
    return KindStatement.FACE_AMOUNT if is_face else KindStatement.UNITS


def _is_face_amount(format_kind: str, fields: Tree) -> bool | None:
    """Return whether the quantity is a face amount; None if the standard's fields do not say."""
    if format_kind == _FIX:
        return _fix_kind(fields)[1]
    if format_kind == _MT:
        return next((_MT_IS_FACE.get(str(code)) for get in _MT_TYPES if (code := get(fields))), None)
    if format_kind == _ISO:
        return next((is_face for get, is_face in _ISO_IS_FACE if get(fields)), None)
    return None


def _fix_kind(fields: Tree) -> tuple[str, bool | None]:
    """Return the tag that tells the kind, and whether it says debt."""
    for tag, codes in _IS_DEBT.items():
        if isinstance(code := fields.get(tag), str):
            is_debt = codes.get(code[:1] if tag == "461" else _word(code))
            if is_debt is not None:
                return tag, is_debt
    return (_COUPON_RATE, True) if positive_number(fields.get(_COUPON_RATE)) else ("", None)


def is_debt_type(text: str) -> bool | None:
    """Return whether a SecurityType (167), or a word such as Equity, says debt; None if it does not tell."""
    return _IS_DEBT["167"].get(_word(text))


def _word(code: str) -> str:
    return "".join(filter(str.isalnum, code)).upper()


def _fix_bond_sign(mapping: MappingFile, fields: Tree) -> str:
    """Return a tag that bonds have and shares do not; empty if there is none. A zero means "not set"."""
    for level in (fields, *fields.get("552", ())):
        for tag in _FIX_BOND_SIGNS if isinstance(level, dict) else ():
            if _is_set(level.get(tag)) and tag not in mapping.ignores:
                return tag
    return ""


def _is_set(value: object) -> bool:
    return isinstance(value, str) and bool(value.strip("0.,- ")) and not value.startswith(_NO_DATE)


def _may_be_bond_in_units(format_kind: str, fields: Tree) -> bool:
    """Tell whether an MT or ISO 20022 message describes a bond, and has no amount that checks its price."""
    evidence = _UNITS_EVIDENCE.get(format_kind)
    if evidence is None or any(get(fields) for get in evidence.amounts):
        return False
    code = next((str(found) for get in evidence.classification if (found := get(fields))), "")
    is_debt = is_debt_type(code)
    if is_debt is None and len(code) == _CFI_LENGTH:
        is_debt = _IS_DEBT["461"].get(code[0])
    return any(_is_set(get(fields)) for get in evidence.bond_signs) if is_debt is None else is_debt


def reads_percent(level: RuleLevel, native: Tree) -> bool:
    """Return whether any mapping rule at this level reads a price in percent from these fields."""
    rules, groups = _percent_rules(level)
    for rule in rules:
        if all(condition.holds(native) for condition in rule.conditions):
            text = rule.look_up(native) or rule.default
            if text and (rule.to[0] != PRICE_BY or rule.codes.get(str(text), text) == PERCENT):
                return True
    for group in groups:
        if all(condition.holds(native) for condition in group.conditions):
            entries = [native] if group.at == HERE else group.get_entries(native)
            if any(reads_percent(group, {**one, PARENT: native}) for one in entries if isinstance(one, dict)):
                return True
    return False


_PercentRules = tuple[tuple[FieldRule, ...], tuple[GroupRule, ...]]
_LEVELS_MAX: Final = 4096
# Keyed by id, as levels are unhashable. Each entry holds its level, so the id is not reused.
_by_level: dict[int, tuple[RuleLevel, _PercentRules]] = {}


def _percent_rules(level: RuleLevel) -> _PercentRules:
    """Return the rules of a level that read percent prices, and its groups that have such rules."""
    known = _by_level.get(id(level))
    if known is None:
        if len(_by_level) >= _LEVELS_MAX:
            _by_level.clear()
        rules = (rule for rule in level.field if rule.convert == "percent_price" or rule.to[0] == PRICE_BY)
        groups = (group for group in level.group if group.reads and any(_percent_rules(group)))
        known = _by_level[id(level)] = level, (tuple(rule for rule in rules if rule.reads), tuple(groups))
    return known[1]


def is_bond(message: Message) -> bool:
    """Return whether a message's terms mark its quantities as face amounts."""
    terms: Terms | None = getattr(message, "terms", None)
    return terms is not None and terms.bond is not None


def iter_prices(messages: Sequence[Message]) -> Iterator[Price]:
    """Yield the prices of blocks and funds."""
    for message in messages:
        funds = (*getattr(message, "allocations", ()), *getattr(message, "funds", ()))
        for part in (getattr(message, "block", None), *funds):
            if part is not None and part.price is not None:
                yield part.price


def _are_face_prices(messages: Sequence[Message]) -> bool:
    return all(price.value <= FACE_PRICE_MAX for price in iter_prices(messages))


def check_price_type(
    mapping: MappingFile, parts: Sequence[NativeMessage], messages: Sequence[Message]
) -> Iterator[Problem]:
    """Yield a problem for a FIX message that leaves the unit of its price open, unless its amounts tell it.

    A named bond needs a price near 1. There the amount must be exact: a discount rate can be near 1 too.
    """
    fields: Tree = parts[0].fields
    if mapping.format != _FIX or fields.get(_PRICE_TYPE) == "2":
        return
    tag, is_debt = _fix_kind(fields)
    sign = _fix_bond_sign(mapping, fields) if is_debt is None else ""
    is_fixed = fields.get(_PRICE_TYPE) == "3" and _PRICE_TYPE not in mapping.ignores
    if not (is_debt or sign or is_fixed) or reads_percent(mapping, fields) or not [*iter_prices(messages)]:
        return
    is_face_price = bool(is_debt or sign) and _are_face_prices(messages)
    if (is_face_price or not is_debt) and confirms_price(fields, messages, exactly=is_face_price):
        return
    if is_fixed:
        text = CodedText("unit_fixed_amount")
        yield build_problem(
            field=_PRICE_TYPE, value="3", rule=Rule.UNSUPPORTED, text=text, line=parts[0].line
        )
    else:
        text = (
            CodedText("unit_bond_price", tag=tag)
            if is_debt
            else CodedText("unit_likely_bond_price", tag=sign)
        )
        yield build_problem(field=_PRICE_TYPE, rule=Rule.REQUIRED, text=text, line=parts[0].line)


def read_multipliers(mapping: MappingFile, head: NativeMessage) -> dict[str, Decimal]:
    """Return a message's contract multiplier and factor by their fields, where they are not 1."""
    found = (
        (place, positive_number(get(head.fields))) for place, get in _MULTIPLIERS.get(mapping.format, ())
    )
    return {place: value for place, value in found if value and value != 1}
