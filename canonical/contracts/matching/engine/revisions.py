"""Decides when a trade gets a new revision of its record. An agreed record changes only by consent.

With `trust_bank_affirms`, a revision is `PEND` until the trust bank has affirmed each part, and the first
revision leaves the trade open. An affirmation lapses when the fund's figures change or the broker replaces
the confirmation. While a further change is requested, the trust bank's responses are rejected.
"""

from dataclasses import replace

from canonical.agreed.record import AgreedFund, AgreedPart, AgreedTrade
from canonical.amounts import Money
from canonical.calculation.calculation import Calculation
from canonical.conditions import Conditions
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.calculation import calculate_trade
from canonical.contracts.matching.engine.comparison import Comparison, State, compare_trade
from canonical.contracts.matching.engine.fields import derive_status
from canonical.contracts.matching.engine.figures import CONDITIONS, format_line, without_internals
from canonical.contracts.matching.engine.lifecycle import Event
from canonical.contracts.matching.engine.order_formats import OrderFormats
from canonical.contracts.matching.engine.side import Revision, TradeSide
from canonical.contracts.matching.engine.storage import (
    AgreedSecurity,
    Line,
    Response,
    account_key,
    revision_key,
    security_key,
)
from canonical.contracts.matching.engine.trade import Trade, read_trade
from canonical.contracts.matching.engine.trust_bank import (
    include_trust_bank,
    is_from_trust_bank,
    needs_trust_bank,
)
from canonical.encoding import digest, digest_of_bytes
from canonical.message import Kind
from canonical.result import TradeStatus


def assess_open(trade: Trade, amended: set[str] | None) -> tuple[Comparison, AgreedTrade | None]:
    """Compare a trade that is not locked. Return the finding, and the record if a revision begins.

    amended: if the entry carries out an amendment, the funds whose amounts its requester has changed.
    """
    found, state, key = compare_trade(trade), trade.book.state, revision_key(trade.id)
    is_tripartite = needs_trust_bank(trade)
    last = state.get(key, Revision)
    record, matched = found.record, None
    if record is not None and (last is not None or is_tripartite):
        matched = digest_of_bytes("\n".join(map(_describe, record.funds)).encode())
        if last is not None:
            record = _revise(trade, record, last, matched, amended)

    found = include_trust_bank(trade, found)
    is_agreed, awaits_trust_bank = found.status is TradeStatus.MATCH_AGREED, found.waiting is not None
    # Even if the two sides match, no revision begins against the trust bank's rejection.
    if not (is_agreed or awaits_trust_bank):
        record = None
    # An amendment binds both firms while it waits, whereas a first revision leaves the trade open.
    is_binding = awaits_trust_bank and amended is not None
    if latest := record or last:
        if awaits_trust_bank:
            state.put(key, Revision(funds=latest.funds, awaited=matched, is_binding=is_binding or None))
        elif last is not None:
            state.put(key, Revision(funds=latest.funds))
    if is_agreed or is_binding:
        _keep_basis(trade)
    return found, record


def _revise(
    trade: Trade, record: AgreedTrade, last: Revision, matched: str, amended: set[str] | None
) -> AgreedTrade | None:
    """Return the record that follows a revision, if any. matched: the digest of the record's figures."""
    # The revision that awaits the trust bank has these very figures.
    if last.awaited == matched:
        return None
    if amended is not None:
        record = _keep_unamended(record, last, amended)
    _lapse_affirmations(trade, record, last)
    return record


def _keep_basis(trade: Trade) -> None:
    """Store the master data and rules under which a trade is agreed, so that later ones do not change it."""
    if trade.security is not None:
        for side in trade.sides:
            trade.book.state.put(security_key(side.id), AgreedSecurity(terms=trade.security))
    trade.book.keep_rules(trade.sides[0], trade.rules_position)


def _describe(fund: AgreedFund) -> str:
    """Describe all that a trust bank affirms of a fund."""
    values = []
    for part in fund.parts:
        figures = without_internals(format_line(part.figures).figures.values)
        values += [part.id, _describe_deal(part), *(one for name, one in figures.items() if name != "gross")]
    return " ".join(values)


def _describe_deal(part: AgreedPart) -> str:
    terms = part.terms
    security = terms.instrument.isin or terms.instrument.japan_code
    amount = f"{part.figures.quantity} x {(terms.bond and terms.bond.factor) or 1}"
    conditions = part.conditions and digest(part.conditions)
    return f"{terms.side} {amount} {security} {terms.trade_date} {terms.settlement_date} {conditions}"


def _keep_unamended(record: AgreedTrade, last: Revision, amended: set[str]) -> AgreedTrade:
    """Keep the amounts of the funds that an amendment does not change, which a tolerance could move."""
    unchanged = {one.account: one for one in last.funds if account_key(one.account) not in amended}

    def choose(fund: AgreedFund) -> AgreedFund:
        old = unchanged.get(fund.account, fund)
        if old is fund or any(part.origin is None for part in fund.parts):  # a calculation spans all funds
            return fund
        is_same_deal = sorted(map(_describe_deal, old.parts)) == sorted(map(_describe_deal, fund.parts))
        if not is_same_deal or _list_paid(old) == _list_paid(fund):
            return fund
        # A trust bank affirms a part through the messages that are now in force.
        parts = (replace(one, sources=new.sources) for one, new in zip(old.parts, fund.parts, strict=True))
        return replace(old, parts=tuple(parts))

    return record.model_copy(update={"funds": tuple(map(choose, record.funds))})


def _list_paid(fund: AgreedFund) -> list[Money]:
    return [(part.figures.settlement_amount or part.figures).net for part in fund.parts]


def _lapse_affirmations(trade: Trade, record: AgreedTrade, last: Revision) -> None:
    """Drop the trust bank's affirmations of changed funds, unless they answer a new confirmation."""
    broker = trade.sides[0]
    if not any(map(is_from_trust_bank, broker.responses)):
        return
    known = set(map(_describe, last.funds))
    changed = {account_key(one.account) for one in record.funds if _describe(one) not in known}
    earlier = {source for fund in last.funds for part in fund.parts for source in part.sources}

    def still_applies(response: Response, line: Line) -> bool:
        is_new = response.answers.kind is Kind.CONFIRMATION and response.answers not in earlier
        return is_new or not (is_from_trust_bank(response) and response.agreed and line.account in changed)

    broker.keep_responses(still_applies)
    trade.book.touch(broker)


def is_awaiting_trust_bank(book: Book, side: TradeSide) -> bool:
    """Return whether both sides agree on a revision that the trust bank has yet to affirm."""
    last = book.state.get(revision_key(book.get_trade_id(side)), Revision)
    return last is not None and last.awaited is not None


def assess_locked(trade: Trade) -> Comparison:
    """Compare an agreed trade. It stays agreed unless the entry brings a new break.

    So a trade that an earlier version agreed stays agreed, even if this version would not agree it.
    """
    found = include_trust_bank(trade, compare_trade(trade))
    if found.status is TradeStatus.MATCH_AGREED or _is_revised(trade):
        if _is_repriced(trade) or (
            trade.states(CONDITIONS) and _list_conditions(found) != _list_conditions(_compare_before(trade))
        ):
            return replace(found, status=TradeStatus.MISMATCHED, waiting=None)
        return found
    before = _compare_before(trade)
    is_unchanged = (before.status, len(before.funds)) == (found.status, len(found.funds))
    if not found.funds or not is_unchanged or not found.breaks <= before.breaks:
        return found
    return Comparison(TradeStatus.MATCH_AGREED, _waive(found.block), tuple(map(_waive, found.funds)))


def _is_repriced(trade: Trade) -> bool:
    """Return whether a late message's order format changes what the calculation has confirmed."""
    if not (trade.rules.agreeing.confirm_by_calculation and OrderFormats(trade).is_used):
        return False
    if (earlier := _read_before(trade)).broker.is_complete:
        return False  # the broker's own amounts were agreed
    old, new = calculate_trade(earlier), calculate_trade(trade)
    return (
        isinstance(old, Calculation)
        and isinstance(new, Calculation)
        and (
            sorted(one.commission.amount for one in old.funds)
            != sorted(one.commission.amount for one in new.funds)
        )
    )


def _is_revised(trade: Trade) -> bool:
    """Return whether an amendment of an agreed trade waits for the trust bank."""
    if not trade.rules.agreeing.trust_bank_affirms:
        return False
    last = trade.book.state.get(revision_key(trade.id), Revision)
    return last is not None and bool(last.is_binding)


def advance_trade(trade: Trade, side: TradeSide, found: Comparison) -> None:
    """Move a trade to the phase that its comparison calls for. Raises RejectedError."""
    book, event = trade.book, Event.MATCH if found.status is TradeStatus.MATCH_AGREED else Event.DIFFER
    if _is_revised(trade):
        if found.waiting is not None:
            event = Event.AWAIT
        else:
            key, messages = revision_key(trade.id), trade.context.entry.submission.messages
            book.state.put(key, Revision(funds=book.state.must(key, Revision).funds))
            if event is Event.DIFFER and all(one.kind is Kind.TRUST_BANK_AFFIRMATION for one in messages):
                event = Event.VETO
    book.advance(side, event)


def _list_conditions(found: Comparison) -> dict[str, Conditions]:
    return {one.id: one.conditions for one in found.record.parts if one.conditions} if found.record else {}


def _waive(state: State) -> State:
    tolerated = tuple(one for one in state.differences if one.within)
    return state.model_copy(update={"status": derive_status(tolerated), "differences": tolerated})


def _read_before(trade: Trade) -> Trade:
    book = trade.context.open_book(trade.book.state.view)
    return read_trade(book, trade.context, book.find(trade.id) or book.get(trade.sides[0].id))


def _compare_before(trade: Trade) -> Comparison:
    earlier = _read_before(trade)
    return include_trust_bank(earlier, compare_trade(earlier))


def preserve_revision(trade: Trade) -> None:
    """Store an agreed trade's funds before an amendment or a late statement obscures them."""
    state, key = trade.book.state, revision_key(trade.id)
    if state.get(key, Revision) is None and (record := _compare_before(trade).record) is not None:
        state.put(key, Revision(funds=record.funds))
