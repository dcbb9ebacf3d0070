"""Read a settlement instruction back before it is sent, and compare it with the agreed trade."""

from collections.abc import Iterator, Sequence
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from adapters.format import FormatSettings, NativeMessage
from adapters.mapping.base.paths import Tree, find, get_first
from adapters.mapping.rules.rules import FieldRule, MappingFile
from adapters.mapping.writer.write import native_text
from canonical.amounts import total
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.release.parties import find_stated_custodian
from canonical.settlement.instruction import Function, QuantityType, SettlementInstruction
from canonical.settlement.participants import identify_agent, is_among, is_bic, list_details
from canonical.trade import SettlementSide, Side, TransactionType
from node.pipeline.writers.carried_fields import check_own_layout, check_standard_fields
from node.pipeline.writers.instruction_address import sets_account, takes_receiver
from node.pipeline.writers.native_settlement import find_credit_direction
from node.pipeline.writers.settlement_read_back import (
    compare_standard,
    list_illegible,
    list_unread_conditions,
    list_unwritten,
)
from node.pipeline.writers.standard_instructions import Reading, find_reader

_OPTIONAL: Final = frozenset(
    (
        *("price", "trade date", "own cash account", "place of settlement", "days accrued", "factor"),
        *("original amount", "resulting amount", "exchange rate", "own depository"),
    )
)
"""The standards let a firm's mapping leave these out."""
_NO_TRADES: Final = (
    "BSBK",
    "COLI",
    "COLO",
    "OWNE",
    "OWNI",
    "REPU",
    "RPTO",
    "RVPO",
    "SBBK",
    "SECB",
    "SECL",
    "TRPO",
    "TRVO",
    "TURN",
)
"""The transaction types of financing and transfers. The shipped mappings reject them on arrival."""
_CHECKED: Final = frozenset(
    (
        *("reference", "cancels", "function", "movement", "terms", "account", "quantity", "quantity_type"),
        *("price", "gross", "commission", "consumption_tax", "accrued", "net", "place", "own", "other"),
        *("settlement_currency", "original_net", "exchange_rate", "owner", "counterparty", "@parties"),
        *("conditions", "releases", "own_place"),
    )
)
"""The fields of an instruction that are compared in a firm's own layout."""


class ReadBackError(ValueError):
    """An encoded instruction differs from the agreed trade. The text names fields, never values."""


class UnfitError(ReadBackError):
    """A custodian's messages cannot carry an instruction, which is therefore held for `findings`."""

    def __init__(self, text: str, *findings: Finding) -> None:
        super().__init__(text)
        self.findings = findings


def describe_misfit(client: str, field: str, code: str = "") -> Finding:
    """Describe a field that a custodian's messages cannot hold. code: the standard's for the rule."""
    field = f"{field} ({code})" if code else field
    return build_finding("no_receiver", Supplier.OPERATOR, text="format", client=client, field=field)


def check_instruction(
    instruction: SettlementInstruction,
    document: Tree,
    mappings: Sequence[MappingFile],
    settings: FormatSettings,
    written: Sequence[bytes],
    client: str,
) -> None:
    """Raise ReadBackError unless `written` decodes to the instruction. document: as mappings read it."""
    if is_new := instruction.function is Function.NEW:
        _check_is_trade(instruction)
    codec = settings.codec_for_own_messages(mappings[0].message, mappings[0].layout)
    messages = [message for raw in written for message in codec.decode(raw)]
    for mapping in mappings:
        if not all(condition.holds(document) for condition in mapping.write_conditions):
            continue
        if (read := find_reader(mapping.message)) is None:
            wrong = list(_compare_own_layout(mapping, messages, document))
            if is_new:
                _check_has_rules(instruction, mapping, document, client)
            if instruction.original_net is not None and not _writes_paid_currency(mapping):
                wrong.append("the currency of the net amount")
        elif len(own := [one for one in messages if find_reader(one.message) is read]) != 1:
            wrong = ["the number of messages"]
        else:
            if is_new:
                _check_is_carried(instruction, mapping, own[0], client)
            wrong = list(_compare(instruction, read(own[0]), mapping))
            wrong += compare_standard(instruction, mapping.format, own[0]) if is_new else ()
        if wrong:
            raise ReadBackError(
                f"the {mapping.message} that was written differs from the agreed trade in "
                f"{', '.join(dict.fromkeys(wrong))}: correct the custodian's mapping, then retry"
            )


def _check_is_trade(instruction: SettlementInstruction) -> None:
    """Raise UnfitError for a repo, a loan or a transfer, by whichever field it is marked."""
    kind, code = (
        instruction.terms.transaction_type,
        instruction.conditions and instruction.conditions.transaction,
    )
    if marked := str(kind) if kind not in (None, TransactionType.TRADE) else code in _NO_TRADES and code:
        raise UnfitError(
            f"the transaction is marked as {marked}, not as a trade: instruct it by other means",
            build_finding("condition", Supplier.BOTH, field="transaction_type", value=marked),
        )


def _check_has_rules(
    instruction: SettlementInstruction, mapping: MappingFile, document: Tree, client: str
) -> None:
    """Raise UnfitError if a firm's own layout has no rule for a party, a condition or a carried field."""
    if lacking := list(list_unwritten(instruction, mapping, document)):
        text = f"the {mapping.message} has no field for {', '.join(lacking)}: add it to the mapping"
        raise UnfitError(text, *(describe_misfit(client, one) for one in lacking))
    if lost := list(check_own_layout(instruction, mapping, document)):
        raise UnfitError(f"the {mapping.message} lacks a carried field", *lost)


def _check_is_carried(
    instruction: SettlementInstruction, mapping: MappingFile, decoded: NativeMessage, client: str
) -> None:
    """Raise UnfitError if a standard message has no way to say a name, the place or a condition."""
    if lost := list_illegible(instruction, mapping.format, decoded):
        text = f"the {mapping.message} has no characters for the name in {', '.join(lost)}"
        raise UnfitError(text, *(describe_misfit(client, one) for one in lost))
    if instruction.place is not None and not is_bic(instruction.place):
        raise UnfitError("the place of settlement is no BIC", describe_misfit(client, "place"))
    if unread := list(list_unread_conditions(instruction, mapping.format, decoded)):
        text = f"the {mapping.message} differs in {', '.join(f'condition {name}' for name, _ in unread)}"
        found = (build_finding("condition", Supplier.BOTH, field=name, value=code) for name, code in unread)
        raise UnfitError(text, *found)
    if lacking := list(check_standard_fields(instruction, mapping.format, decoded)):
        raise UnfitError(f"the {mapping.message} lacks a carried field", *lacking)


def _compare(instruction: SettlementInstruction, reading: Reading, mapping: MappingFile) -> Iterator[str]:
    """Yield the fields of a standard message that differ."""
    agreed = _agreed(instruction)
    if not (instruction.own and instruction.own.account) and sets_account(mapping):
        del agreed["own account"]  # the custodian's mapping is the only one that knows it
    if not (instruction.own and instruction.own.cash_account):
        del agreed["own cash account"]
    if instruction.is_on_hold and instruction.function is Function.NEW and reading["function"] == "hold":
        del agreed["function"]  # `compare_standard` requires the hold
    if instruction.place is None:
        del agreed["place of settlement"]
    if instruction.has_two_places:
        agreed["own depository"] = instruction.own_place
    for name, value in reading.items():
        if name in agreed and value != agreed[name] and not (value is None and name in _OPTIONAL):
            yield name
    if instruction.function is Function.NEW:  # a cancellation repeats its original, even a wrong one
        yield from _compare_parties(instruction, reading, mapping)
    if reading.get("amounts") and instruction.function is Function.NEW:  # a cancellation moves no money
        credit, directions = find_credit_direction(instruction), reading.get("directions", {})
        amounts = [
            (name, currency, -amount if credit and directions.get(name) == credit else amount)
            for name, currency, amount in reading["amounts"]
        ]
        yield from _compare_amounts(instruction, amounts)


def _compare_parties(
    instruction: SettlementInstruction, reading: Reading, mapping: MappingFile
) -> Iterator[str]:
    """Yield the parties that differ. A mapping may leave out the counterparty itself and its account."""
    own, other, firm = instruction.own, instruction.other, instruction.counterparty
    bank, custodian = (reading["receiver"] or "")[:8], ((own and own.agent) or "")[:8]
    if bank and bank != custodian:
        is_party = bank in ((instruction.owner.bic or "")[:8], (firm.bic or "")[:8])
        if find_stated_custodian(instruction) or (is_party and not takes_receiver(mapping)):
            yield "receiver"
    if other is not None and identify_agent(other, instruction.place) is not None:
        names = list_details(SettlementSide(agent=other.agent, participant=other.participant))
        if not is_among(reading["counterparty's agent"] or "", names):
            yield "counterparty's agent"
    if other is not None and other.chain is not None:
        return  # `compare_standard` compares each of its parties
    if firm.bic and (name := reading["counterparty"]) and not is_among(name, (firm.bic, firm.lei)):
        yield "counterparty"
    if other is not None and other.account and reading["counterparty's account"] not in (None, other.account):
        yield "counterparty's account"


def _agreed(instruction: SettlementInstruction) -> Reading:
    terms, price = instruction.terms, instruction.price
    original, rate = instruction.original_net, instruction.exchange_rate
    is_face = instruction.quantity_type is QuantityType.FACE_AMOUNT
    return {
        "function": instruction.function.value,
        "released reference": instruction.releases,
        "reference": instruction.reference,
        "cancelled reference": instruction.cancels,
        "direction": instruction.movement.value,
        "own account": instruction.own_account,
        "own cash account": instruction.own and instruction.own.cash_account,
        "security": terms.instrument.isin or terms.instrument.japan_code,
        "quantity": instruction.quantity,
        "quantity type": "face_amount" if is_face else "units",
        "price": price
        and (("PRCT", price.value * 100, None) if is_face else ("ACTU", price.value, price.currency)),
        "trade date": f"{terms.trade_date:%Y%m%d}",
        "settlement date": f"{terms.settlement_date:%Y%m%d}",
        "settlement amount": (instruction.net.currency, instruction.net.amount),
        "original amount": original and (original.currency, original.amount),
        "resulting amount": original and (original.currency, original.amount),
        "exchange rate": rate and (rate.unit_currency, rate.quoted_currency, rate.value),
        "days accrued": terms.bond and terms.bond.days_accrued,
        "factor": terms.bond and terms.bond.factor,
        "place of settlement": instruction.place,
    }


def _compare_amounts(
    instruction: SettlementInstruction, amounts: Sequence[tuple[str, str, Decimal]]
) -> Iterator[str]:
    """Check that the listed amounts are the agreed ones, and add up to the trade's net amount."""
    agreed = {
        "gross": instruction.gross,
        "accrued": instruction.accrued,
        "commission": instruction.commission,
    }
    for name, _, amount in amounts:
        if (stated := agreed.get(name)) is not None and stated.amount != amount:
            yield f"the {name} amount"
    is_buy = instruction.terms.side is Side.BUY
    listed = total(
        amount if is_buy or name in ("gross", "accrued") else -amount for name, _, amount in amounts
    )
    net = instruction.trade_net
    if listed != net.amount or {one for _, one, _ in amounts} != {net.currency}:
        yield "the sum of its listed amounts"


def _writes_paid_currency(mapping: MappingFile) -> bool:
    """Return whether a layout names the net amount's currency: its custodian would assume the trade's."""
    return any(
        rule.to[0] in ("net/currency", "settlement_currency") or (rule.to[0] == "net" and rule.currency)
        for rule in mapping.fields_written
    )


def _compare_own_layout(
    mapping: MappingFile, messages: Sequence[NativeMessage], document: Tree
) -> Iterator[str]:
    """Yield the fields that the mapping writes and that do not come back as the instruction has them."""
    for rule in mapping.fields_written:
        if rule.to_paths[0][0].name not in _CHECKED or rule.converter.gathers:
            continue
        if all(condition.holds(document) for condition in rule.write_conditions):
            expected = _expected(rule, document)
            found = (value for one in messages for _, value in find(one.fields, rule.at_paths[0]))
            if isinstance(expected, str) and expected and not any(_is_same(one, expected) for one in found):
                yield rule.to[0]


def _expected(rule: FieldRule, document: Tree) -> Any:
    """Return the text that a rule has to write. An account or a reference that is cut short is wrong."""
    value = next((found for path in rule.to_paths if (found := get_first(document, path)) is not None), None)
    if value is None or rule.to[0].endswith("account_name"):
        return None
    is_plain = rule.convert == "text" and not rule.native_codes and not isinstance(value, tuple)
    return str(value) if is_plain else native_text(rule, value)


def _is_same(found: Any, expected: str) -> bool:
    """Compare texts, and numbers by value: a layout may pad them."""
    if str(found).strip() == expected:
        return True
    try:
        return Decimal(str(found)) == Decimal(expected)
    except InvalidOperation:
        return False
