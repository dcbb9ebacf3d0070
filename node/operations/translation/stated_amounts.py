"""Amounts that no matching reads: a block's net amount, and those of a preliminary allocation."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Final

from adapters.format import NativeMessage
from adapters.mapping.mapping import ReadContext
from adapters.mapping.reader.multipart import read_parts
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.rules.tax_default import DefaultText
from canonical.amounts import plain, total
from canonical.as_stated import CommissionBasis, PreliminaryCommission
from canonical.currencies import MINOR_UNITS
from canonical.message import AllocationInstruction, Message, Role
from canonical.settlement.annotations import list_parts
from canonical.trade import FundFigures
from node.operations.translation.placeholders import OPPOSITE
from node.operations.translation.results import FieldDifference, Statement, TranslationNote, UnmatchedAmount
from node.pipeline.clients.native_fields import text_at
from node.pipeline.funds.records import fold_code

_NOT_MATCHED: Final = "a node's matching does not read this amount, and would not report the difference"
_NUMBER: Final = re.compile(r"-?[0-9]{1,18}(\.[0-9]{0,10})?")


def read_stated_amounts(
    mapping: MappingFile, parts: Sequence[NativeMessage], given: ReadContext, messages: Sequence[Message]
) -> Iterator[UnmatchedAmount]:
    """Yield the amounts of a native message that its canonical `messages` lack."""
    net = text_at(parts[0], "118")
    if getattr(messages[0], "block", None) and _NUMBER.fullmatch(net):
        yield UnmatchedAmount("", "net", abs(Decimal(net)))
    if not isinstance(messages[0], AllocationInstruction) or _list_funds(messages):
        return
    mapped = read_parts(mapping, parts, given, frozenset({"funds"}), traced=True)
    has_commissions = bool(_list_commissions(messages))
    for number, fund in enumerate(mapped.document.get("funds", ())):
        figures = [("fees", fee.get("charge", {})) for fee in fund.get("fees", ())]
        for name in ("gross", "commission", "consumption_tax", "accrued", "net"):
            origin = (mapped.places or {}).get(f"funds/{number}/{name}")
            is_elsewhere = name == "commission" and (has_commissions or "@commission_by" in fund)
            if origin and origin.text and not isinstance(origin.text, DefaultText) and not is_elsewhere:
                figures.append((name, fund.get(name, {})))
        for name, money in figures:
            if (code := fund.get("account", {}).get("code")) and "amount" in money:
                yield UnmatchedAmount(code, name, Decimal(money["amount"]))


def note_block_net(statement: Statement) -> Iterator[TranslationNote]:
    """Note a block's net amount that contradicts the message's own funds."""
    of_funds = _sum_figure(_list_funds(statement.messages), "net")
    for amount in statement.amounts:
        if not amount.fund and of_funds not in (None, amount.value):
            text = f"block net (118) {plain(amount.value)}, though the funds add up to {plain(of_funds)}"
            yield TranslationNote("unread", text)


def note_lost_amounts(
    source: Sequence[Statement], read_back: Sequence[Statement]
) -> Iterator[TranslationNote]:
    """Note the amounts that a translation lacks."""
    kept = {amount for statement in read_back for amount in statement.amounts}
    for fund, name, value in (each for statement in source for each in statement.amounts if each not in kept):
        text = f"{name} {plain(value)}"
        yield TranslationNote("lost", f"{text} ({fund})" if fund else f"block {text}")


def compare_stated_amounts(statements: Sequence[Statement]) -> Iterator[FieldDifference]:
    """Compare these amounts with the other side's figures. statements: both sides', of one trade."""
    stated = {role: defaultdict[tuple[str, str], Decimal](Decimal) for role in Role}
    funds = {role: defaultdict[str, list[FundFigures]](list) for role in Role}
    quantity = Decimal(0)
    for statement in statements:
        own = defaultdict[tuple[str, str], Decimal](Decimal)
        for code, name, value in statement.amounts:
            own[code, name] += value
        stated[statement.sender] |= own
        for fund in _list_funds(statement.messages):
            funds[statement.sender][fold_code(fund.account.code)].append(fund)
            funds[statement.sender][""].append(fund)
        if block := getattr(statement.messages[0], "block", None):
            quantity = max(quantity, block.quantity)
    # Some of a block's funds say nothing of its net amount.
    for by_code in funds.values():
        if total(fund.quantity for fund in by_code[""]) != quantity:
            del by_code[""]
    for code, name in stated[Role.BROKER] | stated[Role.INVESTOR]:
        broker, investor = (
            stated[role].get((code, name), _sum_figure(funds[role][fold_code(code)], name)) for role in Role
        )
        if broker is not None and investor is not None and broker != investor:
            yield FieldDifference(code, name, plain(broker), plain(investor), _NOT_MATCHED)
    yield from _compare_block_gross(statements, {role: funds[role][""] for role in Role})
    messages = [message for statement in statements for message in statement.messages]
    for commission in _list_commissions(messages):
        yield from _compare_commission(commission, funds[Role.BROKER][fold_code(commission.account.code)])


def _compare_block_gross(
    statements: Sequence[Statement], funds: Mapping[Role, Sequence[FundFigures]]
) -> Iterator[FieldDifference]:
    """Compare a block's gross amount with the funds of a side that states none for the block."""
    blocks = ((each.sender, getattr(each.messages[0], "block", None)) for each in statements)
    stated = {role: block.gross for role, block in blocks if block and block.gross}
    if len(stated) != 1:  # the matching compares two
        return
    [(role, gross)] = stated.items()
    others = funds[OPPOSITE[role]]
    summed = _sum_figure(others, "gross")
    # Each fund's amount is rounded by itself.
    if summed is not None and abs(summed - gross.amount).scaleb(MINOR_UNITS[gross.currency]) >= len(others):
        broker, investor = (plain(gross.amount if side is role else summed) for side in Role)
        yield FieldDifference("", "gross", broker, investor, _NOT_MATCHED)


def _compare_commission(
    stated: PreliminaryCommission, funds: Sequence[FundFigures]
) -> Iterator[FieldDifference]:
    same = [fund for fund in funds if fund.quantity == stated.quantity]
    if same and not any(_is_commission_of(stated, fund) for fund in same):
        basis = "" if stated.basis in (None, CommissionBasis.AMOUNT) else f"({stated.basis.value})"
        shown = " ".join(filter(None, (plain(stated.value), stated.currency, basis)))
        charged = plain(same[0].commission.amount)
        yield FieldDifference(stated.account.code, "commission", charged, shown, _NOT_MATCHED)


def _is_commission_of(stated: PreliminaryCommission, fund: FundFigures) -> bool:
    charged = fund.commission
    if stated.currency not in (None, charged.currency):
        return False
    if stated.basis is CommissionBasis.PER_UNIT:
        amounts = [stated.value * fund.quantity]
    elif stated.basis is CommissionBasis.RATE:
        # Firms write 13=2 as a fraction or in percent.
        gross = fund.gross.amount if fund.gross else fund.quantity * fund.price.value
        amounts = [stated.value * gross, stated.value * gross / 100]
    else:
        amounts = [stated.value]
    # No rounding rule is signed, so either direction counts.
    unit = Decimal(10) ** -MINOR_UNITS[charged.currency]
    return any(abs(amount - charged.amount) < unit for amount in amounts)


def _sum_figure(funds: Sequence[FundFigures], name: str) -> Decimal | None:
    """Return the funds' total of a figure; None if it is not stated."""
    if funds and name == "fees":
        return total(fee.charge.amount for fund in funds for fee in fund.fees)
    figures = [getattr(fund, name) for fund in funds]
    return total(figure.amount for figure in figures) if figures and all(figures) else None


def _list_funds(messages: Sequence[Message]) -> list[FundFigures]:
    return [part for message in messages for part in list_parts(message) if isinstance(part, FundFigures)]


def _list_commissions(messages: Sequence[Message]) -> list[PreliminaryCommission]:
    stated = (message.as_stated for message in messages if isinstance(message, AllocationInstruction))
    return [commission for each in stated if each for commission in each.commissions or ()]
