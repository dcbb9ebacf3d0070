"""Find what a message may mean that cites nothing, or nothing that is known.

Its scope is the trades of its counterparty, security, trade date and funds, less those of another order. A
value that cannot be read excludes nothing. Without a security, only an order number ties a change to a trade.
"""

import re
import sqlite3
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import cached_property
from itertools import product
from typing import Final

from canonical.contracts.facade import relationship
from canonical.identifiers import LinkKind
from canonical.journal.deal import StatedLine, replay_deal
from canonical.journal.entry import read_entry
from canonical.journal.stances import Stance, StanceKind
from canonical.submission import Submission
from node.consortium.network.network_file import Institution
from node.core.store import decrypted_table, journal_table, raw_table
from node.core.store.bundle_names import NUMBER_MAX
from node.pipeline.history.pending_submissions import find_pending, name_trading_day
from node.pipeline.history.same_trade import has_common_order
from node.pipeline.history.sides import find_linked_sides
from node.pipeline.history.trade_outline import TradeOutline, outline_messages
from node.pipeline.inbound.doubts.citations import name_parties
from node.pipeline.inbound.register.claims import Claim, Term, list_differences
from node.pipeline.tables.answered_file import split_answers
from node.pipeline.trade_notes.doubt_records import DoubtRecord
from node.pipeline.trade_notes.objections import PlacedStance, StanceParties

_NUMBER: Final = re.compile(rb"[0-9A-Za-z_./-]{4,}")  # a shorter one would be found by chance
_DAYS_BACK: Final = 5  # for a message without a trade date; earlier trades have settled


@dataclass(eq=False)
class ScopedMessage:
    """A message that states a trade in a deal. position: NUMBER_MAX while it is in the outbox.

    funds: those that it still states; an empty code stands for the whole block. is_agreed: any is.
    """

    connection: sqlite3.Connection
    reader: str
    reference: str
    position: int
    funds: frozenset[str]
    is_agreed: bool
    queued: Submission | None

    @cached_property
    def submission(self) -> Submission:
        """The message, with the others that came with it."""
        return self.queued or next(decrypted_table.submissions_at(self.connection, self.position))

    @cached_property
    def trade(self) -> TradeOutline:
        """Its figures."""
        return outline_messages(self.reader, self.submission.messages)

    @cached_property
    def arrival(self) -> int | None:
        """The number of its arrival; None if another provider has received it."""
        return min(raw_table.list_arrivals_of(self.connection, self.submission.source), default=None)


@dataclass(frozen=True)
class DealMessages:
    """Both firms' statements about a security on a trade date, by fund. named: own ones, by reference."""

    between: StanceParties
    security: str
    trade_date: date
    own: dict[str, list[ScopedMessage]]
    theirs: dict[str, list[ScopedMessage]]
    named: dict[str, list[ScopedMessage]]

    def place(self, kind: StanceKind, one: ScopedMessage, funds: Collection[str]) -> PlacedStance:
        """Build an objection to a message, or to the only one of its funds that is meant."""
        meant = one.funds.intersection(funds)
        fund = next(iter(meant)) if len(meant) == 1 < len(one.funds) else None
        return PlacedStance(self.between, self.security, self.trade_date, Stance(kind, one.reference, fund))


class ScopeReader:
    """Reads scopes for one firm. It keeps the deals until `forget`, so a file's rows read each once."""

    def __init__(self, connection: sqlite3.Connection, own: Institution, partners: Sequence[str]) -> None:
        self._connection, self._own, self._partners = connection, own, partners
        self._deals = dict[tuple[str, str, date], DealMessages]()
        self._words = -1, frozenset[bytes]()

    def forget(self) -> None:
        """Drop the deals, because the firm has another message in the outbox."""
        self._deals.clear()

    def is_open(self, placed: PlacedStance) -> bool:
        """Return whether an own message is in force, and no trade is agreed on it."""
        named = self._read(placed.between, placed.security, placed.trade_date).named
        return any(one.funds and not one.is_agreed for one in named.get(placed.stance.reference, ()))

    def list_meant(self, doubt: DoubtRecord, arrival: int | None) -> list[PlacedStance]:
        """List an objection to each statement that a doubt may change. arrival: its message's."""
        found, own = [*self._iter_meant(doubt, arrival)], doubt.trade
        if found or doubt.kind is None or not own.orders:
            return found
        # A change may carry its day of sending, or correct the date or security. Its order then ties it.
        for wider in (replace(own, trade_date=None), replace(own, isin="")):
            for deal in self._iter_deals(widened := doubt.model_copy(update={"trade": wider})):
                for one in _select(deal.own, _list_funds(doubt)):
                    differences = list_differences(Claim(wider), Claim(one.trade))
                    is_alike = differences.isdisjoint((Term.SIDE, Term.FUNDS, Term.QUANTITY))
                    is_meant = (
                        is_alike and has_common_order(own, one.trade) and is_in_scope(widened, one.trade)
                    )
                    if one.funds and is_meant and compare_arrivals(one, doubt, arrival) <= 0:
                        found.append(deal.place(doubt.kind, one, ()))
        return found

    def _iter_meant(self, doubt: DoubtRecord, arrival: int | None) -> Iterator[PlacedStance]:
        funds = _list_funds(doubt)
        for deal in self._iter_deals(doubt):
            # A new trade under a used reference, or a correction of an order, may move it to other funds.
            moved = [one for name in doubt.trade.names for one in deal.named.get(name, ())]
            own = _select(deal.own, funds)
            if doubt.kind is StanceKind.CORRECTS and not any(one.funds for one in own):
                moved += (one for one in _select(deal.own, None) if has_common_order(doubt.trade, one.trade))
            own = [*dict.fromkeys((*own, *moved))]
            for one in () if any(_is_copy(doubt, each) for each in own) else own:
                is_meant = one.funds and is_in_scope(doubt, one.trade, any_fund=one in moved)
                if is_meant and self._is_earlier(one, doubt, arrival, is_named=one in moved):
                    yield deal.place(doubt.kind or StanceKind.CORRECTS, one, funds or ())
            yield from self._iter_accepted(doubt, deal)

    def _is_earlier(
        self, one: ScopedMessage, doubt: DoubtRecord, arrival: int | None, *, is_named: bool
    ) -> bool:
        """Return whether a statement is older than a doubt's message, and so is not the firm's last word."""
        order = compare_arrivals(one, doubt, arrival)
        if doubt.kind is not None or is_named or order > 0:
            return order <= 0
        # Two new trades of one file are two trades, also if the file has grown.
        numbers = (
            *one.trade.names,
            one.submission.messages[0].replaces,
            *(each.key for each in one.trade.funds),
        )
        return order < 0 and self._list_words(arrival).isdisjoint(each.encode() for each in numbers if each)

    def _list_words(self, arrival: int | None) -> frozenset[bytes]:
        """List what may be trade numbers in an arrival that has several lines."""
        if arrival is not None and arrival != self._words[0]:
            content = split_answers(raw_table.read_column(self._connection, arrival, "bytes"))[1]
            self._words = arrival, frozenset(_NUMBER.findall(content) if b"\n" in content.strip() else ())
        return self._words[1] if arrival is not None else frozenset()

    def iter_accepted(self, doubt: DoubtRecord) -> Iterator[PlacedStance]:
        """Yield an objection to each of the counterparty's statements that the firm has only accepted."""
        for deal in self._iter_deals(doubt):
            yield from self._iter_accepted(doubt, deal)

    def iter_resends(self, doubt: DoubtRecord, arrival: int | None) -> Iterator[ScopedMessage]:
        """Yield the firm's later statements in a doubt's scope that may be its trade, sent in another way."""
        own = doubt.trade
        for deal in self._iter_deals(doubt):
            for one in _select(deal.own, _list_funds(doubt)):
                if one.funds and compare_arrivals(one, doubt, arrival) > 0 and is_in_scope(doubt, one.trade):
                    # With another price and no common order, it has the bytes of the firm's next trade.
                    is_alike = own.price == one.trade.price or has_common_order(own, one.trade)
                    yield from [one] * (is_alike and not set(own.kinds).isdisjoint(one.trade.kinds))

    def _iter_accepted(self, doubt: DoubtRecord, deal: DealMessages) -> Iterator[PlacedStance]:
        funds = _list_funds(doubt)
        stated = {fund for one in _select(deal.own, funds) for fund in one.funds}
        for one in () if "" in stated else _select(deal.theirs, funds):
            unstated = (one.funds if funds is None else one.funds & funds) - stated - {""}
            # The addressee of a misaddressed message has nothing that the firm has accepted.
            if unstated and (
                one.is_agreed
                or any(
                    find_pending(
                        self._connection,
                        self._own.lei,
                        one.reference,
                        *(fund.key for fund in one.trade.funds),
                    )
                )
            ):
                if is_in_scope(doubt, one.trade) and not _is_copy(doubt, one):
                    yield deal.place(StanceKind.REJECTS, one, unstated)

    def _iter_deals(self, doubt: DoubtRecord) -> Iterator[DealMessages]:
        trade = doubt.trade
        others = [trade.counterparty] if trade.counterparty else self._partners
        days = (
            [trade.trade_date] if trade.trade_date else [doubt.day - timedelta(n) for n in range(_DAYS_BACK)]
        )
        for other, day in product(others, days):
            between = name_parties(self._own, other)
            for isin in [trade.isin] if trade.isin else self._list_ordered(doubt, between):
                yield self._read(between, isin, day)

    def _read(self, between: StanceParties, isin: str, day: date) -> DealMessages:
        if (key := (between.sides[1], isin, day)) not in self._deals:
            self._deals[key] = self._load(between, isin, day)
        return self._deals[key]

    def _list_ordered(self, doubt: DoubtRecord, between: StanceParties) -> list[str]:
        """List the securities of a change's orders. A new trade may be another line of a basket."""
        found, pair = set[str | None](), relationship(between.broker, between.investor)
        for kind, _, number in (one.partition("=") for one in doubt.trade.orders if doubt.kind):
            sides = find_linked_sides(self._connection, pair, LinkKind(kind), number)
            found.update(one.terms.instrument.isin for one in sides)
            queued = find_pending(self._connection, self._own.lei, number)
            found.update(outline_messages(self._own.lei, one.messages).isin for one in queued)
        return sorted(filter(None, found))

    def _load(self, between: StanceParties, isin: str, day: date) -> DealMessages:
        own, other = between.sides
        deal = journal_table.name_deal_of(between.broker, between.investor, isin, day)
        queued = [*find_pending(self._connection, own, name_trading_day(other, isin, day))][::-1]
        pending = [read_entry(NUMBER_MAX, one) for one in queued]
        replayed = replay_deal([*journal_table.list_entries(self._connection, deal), *pending])
        by_source = {entry.source: one for entry, one in zip(pending, queued, strict=True)}

        lines = defaultdict[tuple[str, str], list[StatedLine]](list)
        for one in (*replayed.reports, *(line for each in replayed.lines.values() for line in each)):
            if (one.statement.subject.security, one.statement.subject.trade_date) == (isin, day):
                lines[one.entry.source, one.statement.references[0]].append(one)
        found = DealMessages(between, isin, day, defaultdict(list), defaultdict(list), defaultdict(list))
        for (source, reference), same in lines.items():
            live = frozenset(one.line.fund for one in same if one.ended_by is None)
            is_agreed = any(one.trade is not None and one.trade.is_agreed for one in same)
            entry = same[0].entry
            candidate = ScopedMessage(
                self._connection, own, reference, entry.position, live, is_agreed, by_source.get(source)
            )
            found.named[reference] += [candidate] * (entry.author is between.role)
            for one in same:
                (found.own if entry.author is between.role else found.theirs)[one.line.fund].append(candidate)
        return found


def compare_arrivals(one: ScopedMessage, doubt: DoubtRecord, arrival: int | None) -> int:
    """Return -1 if a statement came before a doubt's message, 0 if with it, and 1 if after it."""
    if arrival is not None and one.arrival is not None:
        return (one.arrival > arrival) - (one.arrival < arrival)
    return -1 if one.position < doubt.position else 1


def is_in_scope(doubt: DoubtRecord, other: TradeOutline, *, any_fund: bool = False) -> bool:
    """Return whether a doubt may be about a stated trade."""
    own, found = doubt.trade, list_differences(Claim(doubt.trade), Claim(other))
    if found & {Term.COUNTERPARTY, Term.SECURITY, Term.ORDER} or own.trade_date not in (
        None,
        other.trade_date,
    ):
        return False
    funds = None if any_fund else _list_funds(doubt)
    if funds is not None and other.funds and funds.isdisjoint(one.code for one in other.funds):
        return False
    # A firm may buy and sell on one day, so only the same funds and quantities suggest a mistaken side.
    return Term.SIDE not in found or not found & {Term.FUNDS, Term.QUANTITY}


def has_same_figures(stated: TradeOutline, other: TradeOutline) -> bool:
    """Return whether nothing that can be read of a message differs from another one."""
    if list_differences(Claim(stated), Claim(other)):
        return False
    if "settlement_date" in stated.disputed or stated.settlement_date not in (None, other.settlement_date):
        return stated.settlement_date == other.settlement_date
    theirs = {(one.code, one.quantity): one.net for one in other.funds}
    return all(
        (key := (one.code, one.quantity)) in theirs and len({one.net, theirs[key]} - {None}) <= 1
        for one in stated.funds
        if one.code and one.quantity and theirs
    )


def _is_copy(doubt: DoubtRecord, one: ScopedMessage) -> bool:
    """Return whether a message only repeats a statement, even one that has been corrected since."""
    own = doubt.trade
    if doubt.kind is StanceKind.CANCELS or not has_same_figures(own, one.trade):
        return False
    # A new trade under the same reference says that it is the same.
    if doubt.kind is None and not set(own.names).isdisjoint(
        (*one.trade.names, *(each.key for each in one.trade.funds))
    ):
        return all(fund.code for fund in own.funds)
    # Otherwise the value that cannot be read may be the one that has changed.
    is_whole = own.price and own.quantity and all(fund.code and fund.quantity for fund in own.funds)
    return bool(is_whole) and (doubt.kind is None or not one.funds)


def _list_funds(doubt: DoubtRecord) -> frozenset[str] | None:
    """Return the funds in a doubt's scope; None for all. A new trade's unknown fund is in no trade."""
    codes = frozenset(one.code for one in doubt.trade.funds)
    return None if not codes or ("" in codes and doubt.kind) else codes - {""}


def _select(by_fund: dict[str, list[ScopedMessage]], funds: frozenset[str] | None) -> list[ScopedMessage]:
    """List the statements about some funds, and those about whole blocks."""
    codes = by_fund if funds is None else (*sorted(funds), *[""] * bool(funds))
    return [*dict.fromkeys(one for code in codes for one in by_fund.get(code, ()))]
