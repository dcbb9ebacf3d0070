"""Carries out amendments and cancellations of an agreed trade. `drafts` decides when.

A request is an ordinary replacement, cancellation or adoption. It is filed, and has no effect until then.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product
from typing import Self

from canonical.contracts.matching.engine.acceptance import accept_allocations
from canonical.contracts.matching.engine.admission import (
    AdmittedMessage,
    StatementMessage,
    reject,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.consent import (
    accept_amendment,
    is_adoption,
    list_in_force,
)
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.figures import select_amounts
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.pending import (
    Request,
    list_requests,
    list_sources,
    merge_changes,
    store_requests,
)
from canonical.contracts.matching.engine.restatement import Funds, collect_changed, digest_details, read_funds
from canonical.contracts.matching.engine.revisions import preserve_revision
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import (
    follow_funds,
    is_reconfirming,
    note_contested,
    renew_repetition,
    retire_request,
)
from canonical.contracts.matching.engine.single_funds import sends_singly, total_broker_blocks
from canonical.contracts.matching.engine.statement import read_statement
from canonical.contracts.matching.engine.storage import Change, Values, discard, security_key
from canonical.contracts.matching.engine.supersession import note_restatement
from canonical.contracts.matching.engine.trade import Trade, read_trade
from canonical.encoding import digest
from canonical.message import ChangeResponse, Role
from canonical.problems import Rule
from canonical.result import ChangeState, TradeStatus
from canonical.source import Source


@dataclass(frozen=True, slots=True)
class ChangeHandler:
    """The steps of a change that all versions share, for one entry."""

    book: Book
    context: Context
    effects: Effects

    def finish(self) -> None:
        """End the entry."""

    def _record(self, side: TradeSide, messages: list[AdmittedMessage]) -> Change:
        """Register an entry's messages as a request. Raises RejectedError."""
        book, first = self.book, messages[0].source
        for one in messages:
            if isinstance(one.message, ChangeResponse):
                text = "this response comes with a change request of your own: send it separately"
                raise reject("answers", one.message.answers, Rule.NOT_ALLOWED, text)
            book.record_message(one, side.id, is_request=True)
        stated = tuple(one.message for one in messages)
        return Change(
            by=first.author, position=messages[0].position, raw=first.raw, messages=stated, cancels=False
        )

    def _select(self, requests: Sequence[Request]) -> list[Change]:
        """Select the changes that some requests make, in the order in which they apply."""
        return [one.change for one in requests]

    def _report(self, side: TradeSide, change: Change, *, refused: bool = False) -> None:
        state = ChangeState(by=change.by, cancels=change.cancels, refused=refused)
        self.effects.changes.setdefault(self.book.get_trade_id(side), []).append((change, state))

    def _try_out(self, side: TradeSide, changes: Sequence[Change]) -> Book:
        """Return a copy of the book in which some changes are applied."""
        trial = self._copy()
        trial._apply_all(trial.book.get(side.id), changes)
        return trial.book

    def _copy(self) -> Self:
        """Return a handler for a copy of the book as it was before the entry."""
        return type(self)(self.context.open_book(self.book.state.view), self.context, Effects())

    def _apply_all(self, side: TradeSide, changes: Sequence[Change], added: Sequence[TradeSide] = ()) -> None:
        for one in self.book.list_pair(side):
            one.phase = Phase.AMENDING
        for change in changes:
            self._apply(side, change)
        self._add_funds(side, added)

    def _add_funds(self, side: TradeSide, added: Sequence[TradeSide]) -> None:
        """Give the sides of a trade that is being amended the messages of some open sides."""
        book = self.book
        # A trade that was only affirmed gains the investor's side. That is new, so the trade keeps its id.
        if side.counterpart is None and (theirs := [one for one in added if one.role is not side.role]):
            other = book.open_extra_side(theirs[0].role, theirs[0].terms)
            other.phase, other.content.was_agreed = side.phase, True
            book.pair(side, other)
        for own, piece in product(book.list_pair(side), added):
            if own.role is piece.role:
                book.restate(own, own.statements + piece.statements)
                book.add_responses(own, piece.responses)
                if sends_singly(book, own):
                    book.set_quantity(own, sum_funds(own))

    def _take_as_equal(
        self, side: TradeSide, messages: list[AdmittedMessage], change: Change, trial: Book
    ) -> bool:
        """Accept a change that only repeats its author's report or consent. Return False for any other."""
        if (repetition := renew_repetition(self.book, side, messages)) is not None:
            self.effects.repetitions.append((side.id, repetition))
        elif self._is_restatement(side, change, trial):
            self._restate(side, messages)
        else:
            return False
        return True

    def _is_restatement(self, side: TradeSide, change: Change, trial: Book) -> bool:
        """Return whether a change only states what its author has consented to. trial: has it applied."""
        if side.role is not change.by or side.superseded is None:
            return False
        current = {one.reference for one in side.sources}
        if any(not isinstance(one, StatementMessage) or one.replaces in current for one in change.messages):
            return False
        total_broker_blocks(trial, ())
        copy = trial.get(side.id)
        old, new = read_trade(self.book, self.context, side), read_trade(trial, self.context, copy)
        return (
            all(side.get_figure(name) == copy.get_figure(name) for name in ("quantity", "price"))
            and not collect_changed(read_funds(old, side.role), read_funds(new, side.role))
            and digest_details(old, side.role) == digest_details(new, side.role)
            and old.notice_details == new.notice_details
            and compare_trade(new).status is TradeStatus.MATCH_AGREED
        )

    def _restate(self, side: TradeSide, messages: list[AdmittedMessage]) -> None:
        new = [
            read_statement(one.message, one.source)
            for one in messages
            if isinstance(one.message, StatementMessage)
        ]
        note_restatement(
            self.book, side, new, {one.message.replaces for one in messages if one.message.replaces}
        )
        for one in messages:
            self.book.record_message(one, side.id)
        self.effects.restatements[side.id] = new

    def _apply(self, side: TradeSide, change: Change) -> None:
        """Apply a request to the trade of a side. Raises RejectedError."""
        raise NotImplementedError

    def _admit(self, change: Change) -> list[AdmittedMessage]:
        """List a request's messages with their places on the ledger."""
        admitted = list[AdmittedMessage]()
        for number, (message, source) in enumerate(zip(change.messages, list_sources(change), strict=True)):
            filed = self.book.register.find(source.author, source.reference, source.kind)
            as_sent = filed.digest if filed else digest(message)
            admitted.append(AdmittedMessage(message, source, as_sent, change.position, number))
        return admitted

    def _read_funds(self, side: TradeSide, role: Role) -> Funds:
        return read_funds(read_trade(self.book, self.context, side), role)

    def _decline(self, side: TradeSide, change: Change) -> None:
        note_contested(self.book, side, change)
        retire_request(self.book, side, change)
        self._report(side, change, refused=True)

    def _accept(
        self, side: TradeSide, requests: list[Request], consent: Source, overruled: Sequence[Change] = ()
    ) -> None:
        """Carry out one party's requests, and make the result the statement of the party that consents.

        overruled: that party's own requests.
        """
        change = merge_changes(changes := self._select(requests))
        before = self._read_funds(side, change.by)
        if side.role is change.by and is_reconfirming(
            read_trade(self.book, self.context, side), side, change
        ):
            self.effects.reconfirming.append(side.id)
        if self._carry_out(side, (*overruled, *changes), consent):
            changed = collect_changed(before, self._read_funds(side, change.by))
            if not accept_allocations(trade := read_trade(self.book, self.context, side), requests):
                accept_amendment(trade, change, consent, changed)

    def _find_request(self, author: Role, reference: str) -> tuple[TradeSide, Request] | None:
        for record in self.book.register.list_records(author, reference):
            if record.asks and record.live and (side := self.book.find(record.half)):
                requests = list_requests(self.book, side)  # none, if erased with the counterparty's day
                return next(
                    ((side, one) for one in requests if record.source in list_sources(one.change)), None
                )
        return None

    def _carry_out(
        self, side: TradeSide, changes: Sequence[Change], *consent: Source, added: Sequence[TradeSide] = ()
    ) -> bool:
        """Apply requests that have consent, with some open sides. Return False if they cancel the trade."""
        book, before = self.book, read_trade(self.book, self.context, side)
        sides = book.list_pair(side)
        stated = [source for party in sides for source in list_in_force(party)]
        preserve_revision(before)
        book.advance(side, Event.CONSENT)
        overtaken = self._clear_requests(side, changes)
        discard(book.state, *(security_key(party.id) for party in sides))
        old_amounts = {change.by: _read_amounts(before, change.by) for change in changes}
        self._apply_all(side, changes, added)

        # A side with no statement left ends the trade, which answers every message about it.
        if not all(party.headers for party in sides):
            requests = (source for change in (*changes, *overtaken) for source in list_sources(change))
            self._end_trade(side, before, (*requests, *consent, *stated))
            return False

        for party in sides:
            party.content.was_agreed = True
        total_broker_blocks(book, ())
        follow_funds(before, changes)
        after = read_trade(book, self.context, side)
        self.effects.amendments[before.id] = _collect_amended(old_amounts, after, changes)
        return True

    def _clear_requests(self, side: TradeSide, accepted: Sequence[Change]) -> list[Change]:
        """Empty a trade's list of requests. Return those that were not accepted, then the suspended ones."""
        requests = list_requests(self.book, side)
        suspended = [earlier.change for request in requests for earlier in request.suspended]
        needless = [request.change for request in requests if request.change not in accepted]
        self.book.register.retire(*(source for change in needless for source in list_sources(change)))
        store_requests(self.book, side, ())
        return [*needless, *suspended]

    def _end_trade(self, side: TradeSide, before: Trade, sources: Sequence[Source]) -> None:
        """Remove a trade whose cancellation is agreed. sources: the messages that are answered with that."""
        book, sides = self.book, self.book.list_pair(side)
        book.advance(side, Event.EMPTY)
        self.effects.cancelled_trades[before.id] = (before.terms, tuple(dict.fromkeys(sources)))
        book.unpair(side)
        for one in sides:
            book.register.retire(*list_in_force(one))
            book.remove(one)


def is_emptied(trial: Book, side: TradeSide, role: Role) -> bool:
    """Return whether a party has no statement left in a trial of a side's trade."""
    own = trial.find_by_role(trial.get(side.id), role)
    return own is not None and not own.headers


def _collect_amended(
    old_amounts: dict[Role, dict[str, list[Values]]], after: Trade, changes: Sequence[Change]
) -> set[str]:
    """Return the funds whose amounts a requester has changed. An adoption counts for all its funds."""
    amended = set[str]()
    for role, old in old_amounts.items():
        has_adopted = any(change.by is role and is_adoption(change) for change in changes)
        for account, amounts in _read_amounts(after, role).items():
            if has_adopted or amounts != old.get(account):
                amended.add(account)
    return amended


def _read_amounts(trade: Trade, role: Role) -> dict[str, list[Values]]:
    """Return a party's figures for each fund that has amounts, without settlement details."""
    return {
        account: [select_amounts(one.figures.values) for one in parts]
        for account, parts in (trade.broker if role is Role.BROKER else trade.investor).parts.items()
        if any(one.has_amounts for one in parts)
    }
