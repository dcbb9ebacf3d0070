"""Finds out what a client's message states about the kind of security: units, or a face amount.

The canonical layout has no field for the kind, so the node keeps the statement with the submission, for the
settlement instruction. The standards' own fields are read here, whichever mapping a client uses. A price is
in percent where the mapping reads it so.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal, InvalidOperation
from typing import Final

from adapters.format import Decoded
from adapters.mapping.paths import Tree, getter, parse_path
from adapters.mapping.rules import HERE, PARENT, FieldRule, GroupRule, Level, MappingFile
from canonical.amounts import Price
from canonical.message import Message
from canonical.problems import Problem, Rule
from canonical.settlement.quantity_type import FACE_PRICE_MAX, KindStatement
from node.clients.defaults import PERCENT, PRICE_BY
from node.clients.minor_units import QUOTED_IN_MINOR_UNITS

KIND: Final = "@kind"
"""The key of the statement in a submission's echo. Submissions of earlier releases have none."""

ASK_FOR_PRICE_TYPE: Final = "send 423=1 for a price in percent of the face amount, or 423=2 for one per unit"

_FIX, _MT, _ISO = "fix", "swift_mt", "iso20022"
_SECURITY_TYPES: Final = {  # FIX 167, versions 4.2 to 5.0 SP2
    True: (
        "ABS AMENDED AN BA BDN BN BOX BRADY BRIDGE CAMM CAN CB CD CL CMB CMBS CMO CN COFO COFP CORP CP CPP "
        "CTB DEFLTED DINP DN DUAL EUCD EUCORP EUCP EUFRN EUSOV EUSUPRA FAC FADN FHA FHL FN FRN GN GO GOVT "
        "IET LOFC LQN MATURED MBS MIO MPO MPP MPT MT MTN MUNI ONITE PEF PFAND PN PROV PZFJ RAN REPLACD "
        "RETIRED REV RVLV RVLVTRM SL SLQN SPCLA SPCLO SPCLT STN STRUCT SUPRA SWING TAN TAXA TB TBA TBILL "
        "TBOND TCAL TD TECP TERM TINT TIPS TLQN TMCP TNOTE TPRN TRAN UST USTB VRDN WITHDRN XCN XLINKD YANK "
        "YCD ZOO"
    ),
    False: "CS PS DR ETF MF WAR",
}
_IS_DEBT: Final = {
    "167": {code: is_debt for is_debt, codes in _SECURITY_TYPES.items() for code in codes.split()},
    "461": {"D": True, "E": False, "C": False, "R": False},  # the category of a CFI code
    "460": {**dict.fromkeys(("1", "3", "6", "8", "9", "10", "11"), True), "5": False},
}
"""By FIX tag and code. The most precise tag stands first, and decides."""
_COUPON_RATE, _PRICE_TYPE = "223", "423"

_MT_TYPES: Final = tuple(
    getter(parse_path(f"{place}/type"))
    for place in ("CONFDET/36CONF", "CONFDET/36ALLO", "ORDRDET/36CONF", "ORDRDET/36EXEC", "ORDRDET/36ORDR")
)
_MT_IS_FACE: Final = {"UNIT": False, "FAMT": True, "AMOR": True}
_ISO_IS_FACE: Final = tuple(
    (getter(parse_path(f"TradDtls/ConfQty/{place}")), is_face)
    for place, is_face in (
        ("Qty/Unit", False),
        ("Qty/FaceAmt", True),
        ("Qty/AmtsdVal", True),
        ("OrgnlAndCurFace", True),
    )
)
_MULTIPLIERS: Final = {
    format_kind: tuple((place, getter(parse_path(place))) for place in places)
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


def stated_kind(mapping: MappingFile, parts: Sequence[Decoded], messages: Sequence[Message]) -> KindStatement:
    """Return what the parts of one native message state. messages: what the mapping has read in them."""
    found = {_stated_in(mapping, part.fields, messages) for part in parts} - {KindStatement.NONE}
    if found == {KindStatement.FACE_AMOUNT, KindStatement.PERCENT_OF_FACE}:
        return KindStatement.PERCENT_OF_FACE
    return KindStatement.UNCLEAR if len(found) > 1 else next(iter(found), KindStatement.NONE)


def _stated_in(mapping: MappingFile, fields: Tree, messages: Sequence[Message]) -> KindStatement:
    is_face = _is_face_amount(mapping.format, fields)
    if _reads_percent(mapping, fields):
        # A layout of a client's own may divide by 100 to turn pence into pounds.
        may_be_pence = mapping.format not in (_FIX, _MT, _ISO) and any(
            price.currency in QUOTED_IN_MINOR_UNITS for price in prices_in(messages)
        )
        return KindStatement.UNCLEAR if is_face is False or may_be_pence else KindStatement.PERCENT_OF_FACE
    if is_face is None:
        return KindStatement.NONE
    if is_face and mapping.format == _FIX and _PRICE_TYPE in fields and not _are_face_prices(messages):
        return KindStatement.UNCLEAR  # some bonds are counted and priced by the piece
    return KindStatement.FACE_AMOUNT if is_face else KindStatement.UNITS


def _is_face_amount(format_kind: str, fields: Tree) -> bool | None:
    """Tell from a standard's fields whether the quantity is a face amount; None where they do not say."""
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
        code = fields.get(tag)
        if isinstance(code, str) and (is_debt := codes.get(code[:1] if tag == "461" else code)) is not None:
            return tag, is_debt
    return (_COUPON_RATE, True) if _number(fields.get(_COUPON_RATE)) else ("", None)


def _reads_percent(level: Level, native: Tree) -> bool:
    """Tell whether one of the rules reads a price in percent from these fields."""
    rules, groups = _percent_rules(level)
    for rule in rules:
        if all(condition.holds(native) for condition in rule.conditions):
            text = rule.looked_up(native) or rule.default
            if text and (rule.to[0] != PRICE_BY or rule.codes.get(str(text), text) == PERCENT):
                return True
    for group in groups:
        if all(condition.holds(native) for condition in group.conditions):
            entries = [native] if group.at == HERE else group.get_entries(native)
            if any(
                _reads_percent(group, {**one, PARENT: native}) for one in entries if isinstance(one, dict)
            ):
                return True
    return False


_PercentRules = tuple[tuple[FieldRule, ...], tuple[GroupRule, ...]]
_LEVELS_MAX: Final = 4096
_by_level: dict[int, tuple[Level, _PercentRules]] = {}  # levels cannot be hashed; an entry keeps its id taken


def _percent_rules(level: Level) -> _PercentRules:
    """Return the rules of a level that read percent prices, and its groups that have such rules."""
    known = _by_level.get(id(level))
    if known is None:
        if len(_by_level) >= _LEVELS_MAX:
            _by_level.clear()
        rules = (rule for rule in level.field if rule.convert == "percent_price" or rule.to[0] == PRICE_BY)
        groups = (group for group in level.group if group.reads and any(_percent_rules(group)))
        known = _by_level[id(level)] = level, (tuple(rule for rule in rules if rule.reads), tuple(groups))
    return known[1]


def prices_in(messages: Sequence[Message]) -> Iterator[Price]:
    """Yield the prices of blocks and funds."""
    for message in messages:
        funds = (*getattr(message, "allocations", ()), *getattr(message, "funds", ()))
        for part in (getattr(message, "block", None), *funds):
            if part is not None and part.price is not None:
                yield part.price


def _are_face_prices(messages: Sequence[Message]) -> bool:
    return all(price.value <= FACE_PRICE_MAX for price in prices_in(messages))


def missing_price_type(
    mapping: MappingFile, parts: Sequence[Decoded], messages: Sequence[Message]
) -> Iterator[Problem]:
    """Yield a problem for a FIX message that names a bond and leaves the unit of its price open.

    A price near 1 beside a stated amount leaves no doubt: the amount is checked against that price.
    """
    fields: Tree = parts[0].fields
    if mapping.format != _FIX or fields.get(_PRICE_TYPE) in ("2", "3"):
        return
    tag, is_debt = _fix_kind(fields)
    if not is_debt or _reads_percent(mapping, fields) or next(prices_in(messages), None) is None:
        return
    accounts = [one for one in fields.get("78", ()) if isinstance(one, dict)]
    has_amount = "381" in fields or "118" in fields or any("154" in one for one in accounts)
    if not (has_amount and _are_face_prices(messages)):
        text = f"tag {tag} says that this is a bond or bill, and its price has no unit: {ASK_FOR_PRICE_TYPE}"
        yield Problem(field=_PRICE_TYPE, rule=Rule.REQUIRED, text=text, line=parts[0].line)


def stated_multipliers(mapping: MappingFile, head: Decoded) -> dict[str, Decimal]:
    """Return a message's contract multiplier and factor by their fields, where they are not 1."""
    found = ((place, _number(get(head.fields))) for place, get in _MULTIPLIERS.get(mapping.format, ()))
    return {place: value for place, value in found if value and value != 1}


def _number(text: object) -> Decimal | None:
    """Parse a positive number of a plausible size; None for anything else."""
    if not isinstance(text, str):
        return None
    try:
        value = Decimal(text.replace(",", "."))
    except InvalidOperation:
        return None
    return value if value.is_finite() and Decimal("1e-18") < value < Decimal("1e18") else None
