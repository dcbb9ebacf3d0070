"""Builds the record of an agreed trade from the lines that the matching compared, for versions 1 to 5.

The matching edits its lines on repetition, affirmation, adoption and consent, so the original messages do not
say what was agreed.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from canonical.agreed.lines import LinePair, PartLine, parse_block, parse_figures
from canonical.agreed.record import AgreedFund, AgreedPart, AgreedTrade, Basis
from canonical.calculation.calculation import Calculation
from canonical.contracts import WITH_BONDS
from canonical.contracts.arithmetic import contract_arithmetic
from canonical.contracts.matching.v1 import contract as matching_v1
from canonical.contracts.matching.v1.calculating import calculation_of, confirmed
from canonical.contracts.matching.v1.lines import account_key
from canonical.contracts.matching.v1.records import Values
from canonical.contracts.matching.v1.shares import Share
from canonical.contracts.matching.v1.sides import Side
from canonical.contracts.matching.v2 import contract as matching_v2
from canonical.contracts.matching.v5.book import SecuritiesBook, open_book
from canonical.contracts.matching.v5.calculating import calculate_sides
from canonical.contracts.matching.v5.figures import AMOUNT, CURRENCY, figures_of
from canonical.contracts.matching.v5.sides import TradeSides, read_sides, values_of
from canonical.contracts.state import Entry, View, Working
from canonical.fee_text import read_applying
from canonical.message import Kind
from canonical.result import Difference, FundState, Result, TradeStatus
from canonical.rules.versions import RulesOn
from canonical.trade import BondTerms, FundFigures, Terms, TransactionType

_PAID = (AMOUNT, "net")
_DESCRIPTIVE = ("venue", "order_format", "matching_model", "transaction_type")


def is_agreement(result: Result) -> bool:
    """Return whether a result says that both sides agree, with or without the trust bank's affirmation."""
    return result.status is TradeStatus.MATCH_AGREED or result.waiting is not None


def build_agreed(
    view: View, result: Result, entry: Entry | None = None, rules: RulesOn | None = None
) -> AgreedTrade | None:
    """Build the record for a result that agrees a trade; None if the trade's lines were destroyed.

    view: the matching's state after the result's entry. entry, rules: the matching's input, if it is known.
    """
    book = open_book(Working(view), entry) if entry is not None else SecuritiesBook(Working(view))
    if (half := book.find(result.trade)) is None:
        return None
    sides = read_sides(book, half, book.other(half))
    block = sides.broker.given or sides.investor.given  # single confirmations can fill the investor's block
    if sides.broker.half is None or block is None:
        return None
    calculated = _calculate(sides, result, rules) if rules is not None and _needs_calculation(result) else ()
    return assemble_trade(result, block, _read_pairs(sides, result), calculated)


def assemble_trade(
    result: Result,
    block: Values,
    pairs: Mapping[str, Sequence[LinePair]],
    calculated: Sequence[FundFigures] = (),
) -> AgreedTrade | None:
    """Choose one line for each part of a result; None if lines are missing. pairs: by `account_key`."""
    states = group_agreed_parts(result)
    if not states or any(len(pairs.get(key, ())) != len(parts) for key, parts in states.items()):
        return None
    return AgreedTrade(
        trade=result.trade,
        position=result.position,
        broker=result.broker,
        investor=result.investor,
        terms=result.terms,
        block=parse_block(block | _applying(result.block.differences)),
        funds=tuple(build_fund(result, parts, pairs[key], calculated) for key, parts in states.items()),
    )


def group_agreed_parts(result: Result) -> dict[str, list[FundState]]:
    """Group a result's parts by `account_key`, without those of a fund that was just withdrawn."""
    states: dict[str, list[FundState]] = {}
    for state in result.funds:
        if state.status.is_matched or state.awaits is not None:
            states.setdefault(account_key(state.account), []).append(state)
    return states


def _needs_calculation(result: Result) -> bool:
    differences = (one for fund in result.funds for one in fund.differences)
    return any(one.holds not in ("", one.broker, one.investor) for one in differences)


def _calculate(sides: TradeSides, result: Result, rules: RulesOn) -> Sequence[FundFigures]:
    """Repeat the calculation of the result's matching version."""
    version = result.contract.partition(":")[0]
    conventions = matching_v1.CONVENTIONS if version == "matching/1" else matching_v2.CONVENTIONS
    settled = conventions.settle(rules.on(result.terms.trade_date))
    with contract_arithmetic():
        if version in WITH_BONDS:
            found = calculate_sides(sides, settled)
        else:
            found = calculation_of(sides.broker, sides.investor, settled, sides.calendars)
    return found.funds if isinstance(found, Calculation) else ()


def _read_pairs(sides: TradeSides, result: Result) -> dict[str, list[LinePair]]:
    if not sides.broker.shares and result.calculation is not None:
        sides = replace(sides, broker=confirmed(sides.broker, result.calculation))
    broker, investor = _index_terms(sides.broker), _index_terms(sides.investor)

    def read(share: Share, stated: Mapping[tuple[Kind, str], Terms]) -> PartLine:
        is_affirmed = share.word is not None and share.word.source.kind is not Kind.TRUST_BANK_AFFIRMATION
        for source in reversed(share.sources):
            if (terms := stated.get((source.kind, source.reference))) is not None:
                return PartLine(values_of(share), terms, source, is_affirmed)
        return PartLine(share.values, result.terms, None)

    pairs: dict[str, list[LinePair]] = {}
    for ours, theirs in sides.fund_pairs():
        if ours is not None:
            pair = LinePair(read(ours, broker), read(theirs, investor) if theirs is not None else None)
            pairs.setdefault(ours.account, []).append(pair)
    return pairs


def _index_terms(side: Side) -> dict[tuple[Kind, str], Terms]:
    """Return the terms of a side's statements that have lines, by kind and reference."""
    statements = side.half.statements if side.half is not None else ()
    return {(one.source.kind, one.source.reference): one.terms for one in statements if one.funds}


def build_fund(
    result: Result,
    states: Sequence[FundState],
    pairs: Sequence[LinePair],
    calculated: Sequence[FundFigures] = (),
) -> AgreedFund:
    """Build a fund from the states of its parts, and both sides' lines in the same order."""
    parts = tuple(_build_parts(result, states, pairs, calculated))
    stated = (line.values.get(CURRENCY) for pair in pairs for line in pair if line is not None)
    currency = next((one for one in stated if one not in (None, parts[0].figures.net.currency)), None)
    return AgreedFund(account=states[0].account, parts=parts, settlement_currency=currency)


def _build_parts(
    result: Result, states: Sequence[FundState], pairs: Sequence[LinePair], calculated: Sequence[FundFigures]
) -> Iterator[AgreedPart]:
    for number, (state, pair) in enumerate(zip(states, pairs, strict=True), 1):
        line, basis = _choose_tolerated(state, pair, calculated) or _choose_undisputed(pair)
        terms = _complete_terms(line.terms, pair, result.terms)
        yield AgreedPart(
            id=f"{account_key(state.account)}/{number}",
            figures=parse_figures(state.account, line.values, is_bond=terms.bond is not None),
            basis=basis,
            terms=terms,
            origin=line.origin,
            sources=state.sources,
            broker_reference=state.broker_reference,
            investor_reference=state.investor_reference,
        )


def _choose_tolerated(
    state: FundState, pair: LinePair, calculated: Sequence[FundFigures]
) -> tuple[PartLine, Basis] | None:
    """Choose the line that has the amount to be paid; if both have it, the first figure that differs decides.

    Return None unless both sides have amounts, and differ within tolerance.
    """
    ours, theirs = pair
    if theirs is None or "net" not in theirs.values or not (applying := _applying(state.differences)):
        return None
    paid = (name for name in _PAID if name in applying or ours.values.get(name) != theirs.values.get(name))
    field = next(paid, next(iter(applying)))
    value = applying.get(field, ours.values.get(field))  # the broker's, if the rules do not compare it
    for line, basis in ((ours, Basis.BROKER), (theirs, Basis.INVESTOR)):
        if line.values.get(field) == value:
            return line, Basis.CALCULATION if _is_calculated(line) else basis
    lines = (figures_of(fund).values for fund in calculated if fund.account == state.account)
    fitting = [one for one in lines if one.get(field) == value]
    fitting.sort(key=lambda one: one["price"] != ours.values["price"])
    # Without the rules, the result still gives each calculated figure in which the sides differ.
    values = fitting[0] if fitting else ours.values | applying
    converted = {AMOUNT: ours.values[AMOUNT]} if AMOUNT in ours.values and field != AMOUNT else {}
    return PartLine(values | converted, ours.terms, None), Basis.CALCULATION


def _choose_undisputed(pair: LinePair) -> tuple[PartLine, Basis]:
    """Choose the broker's line, unless that only copies an amendment to which the broker has consented."""
    line, theirs = pair
    has_amounts = theirs is not None and "net" in theirs.values
    is_copy = line.origin is not None and line.origin.kind not in (
        Kind.CONFIRMATION,
        Kind.CALCULATION_REQUEST,
    )
    if is_copy and theirs is not None and all(line.values.get(n) == theirs.values.get(n) for n in _PAID):
        line = theirs._replace(is_affirmed=False)
    if _is_calculated(line):
        return line, Basis.CALCULATION
    return line, Basis.EQUAL if has_amounts and not line.is_affirmed else Basis.AFFIRMED


def _is_calculated(line: PartLine) -> bool:
    return line.origin is None or line.origin.kind is Kind.CALCULATION_REQUEST


def _applying(differences: Sequence[Difference]) -> Values:
    return {one.field: read_applying(one.field, one.holds) for one in differences if one.within and one.holds}


def _complete_terms(own: Terms, pair: LinePair, block: Terms) -> Terms:
    """Add what a line leaves out and the block or the other line states. Side and dates stay the line's."""
    stated = [own, *(line.terms for line in pair if line is not None), block]
    if all(one == block for one in stated[:-1]):
        return block
    added = {name: getattr(own, name) or getattr(block, name) for name in _DESCRIPTIVE}
    if own.instrument.isin is not None and own.instrument.isin == block.instrument.isin:
        added["instrument"] = block.instrument
    kinds = (one.transaction_type for one in stated)
    if special := next((one for one in kinds if one not in (None, TransactionType.TRADE)), None):
        added["transaction_type"] = special
    if bonds := [one.bond for one in stated if one.bond is not None]:
        added["bond"] = BondTerms(
            factor=next((one.factor for one in bonds if one.factor is not None), None),
            days_accrued=next((one.days_accrued for one in bonds if one.days_accrued is not None), None),
        )
    return own.model_copy(update=added)
