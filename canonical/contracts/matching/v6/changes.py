"""Amendments and cancellations of an agreed trade: one side requests, the other consents or declines.

A request is an ordinary replacement, cancellation or adoption. It is filed, and has no effect until consent.
"""

from dataclasses import dataclass

from canonical.contracts.matching.v6.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    RejectedError,
    ResponseMessage,
    StatementMessage,
    build_source,
    is_acceptance,
    reject,
)
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.comparison import compare_trade
from canonical.contracts.matching.v6.consent import accept_amendment, follow_amendment, list_in_force
from canonical.contracts.matching.v6.context import Context
from canonical.contracts.matching.v6.figures import select_amounts
from canonical.contracts.matching.v6.lifecycle import Event, Phase
from canonical.contracts.matching.v6.pairing import is_same_deal
from canonical.contracts.matching.v6.processing import ConsentNeededError, Effects, Processor
from canonical.contracts.matching.v6.restatement import Funds, collect_changed, digest_details, read_funds
from canonical.contracts.matching.v6.revisions import preserve_revision
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.single_funds import total_broker_blocks
from canonical.contracts.matching.v6.statement import collect_accounts, read_statement
from canonical.contracts.matching.v6.storage import (
    Change,
    Values,
    account_key,
    change_key,
    discard,
    security_key,
)
from canonical.contracts.matching.v6.supersession import collect_cancelling, expect_funds, note_restatement
from canonical.contracts.matching.v6.trade import Trade, read_trade
from canonical.encoding import digest
from canonical.message import CalculationRequest, Cancellation, ChangeResponse, Role, TrustBankAffirmation
from canonical.problems import Rule
from canonical.result import ChangeState, TradeStatus
from canonical.source import Source


@dataclass(frozen=True, slots=True)
class ChangeHandler:
    """Handles the change requests of one entry, and the responses to earlier ones."""

    book: Book
    context: Context
    effects: Effects

    def request(self, side: TradeSide, messages: list[AdmittedMessage]) -> None:
        """File a request, or carry it out with the counterparty's of the same kind. Raises RejectedError."""
        book, first = self.book, messages[0].source
        for one in messages:
            if isinstance(one.message, ChangeResponse):
                text = "this response comes with a change request of your own: send it separately"
                raise reject("answers", one.message.answers, Rule.NOT_ALLOWED, text)
            book.record_message(one, side.id, is_request=True)
        entry, trade = self.context.entry, book.get_trade_id(side)
        change = Change(
            by=first.author,
            position=entry.position,
            raw=first.raw,
            messages=entry.submission.messages,
            cancels=False,
        )
        trial = self._try_out(side, change)
        self._withdraw_cancellation(side, change)
        own = trial.find_by_role(trial.get(side.id), change.by)
        if own is not None and self._is_restatement(side, change, trial):
            self._restate(side, messages)
            return
        change = change.model_copy(update={"cancels": own is not None and not own.headers})
        if (pending := book.state.get(change_key(trade), Change)) is not None:
            self._cross(side, pending, change)
            return
        book.advance(side, Event.WITHDRAW)
        book.state.put(change_key(trade), change)
        self.effects.changes[trade] = change, ChangeState(by=change.by, cancels=change.cancels)

    def _withdraw_cancellation(self, side: TradeSide, change: Change) -> None:
        """End the request to cancel an outdated confirmation, if a change confirms its fund anew."""
        book, accounts = self.book, collect_accounts(change.messages)
        if side.role is change.by and accounts and accounts == collect_cancelling(book, side):
            self._decline(side, book.state.must(change_key(book.get_trade_id(side)), Change))
            expect_funds(side, accounts)

    def _try_out(self, side: TradeSide, change: Change) -> Book:
        """Return a copy of the book in which a change is applied."""
        trial = ChangeHandler(self.context.open_book(self.book.state.view), self.context, Effects())
        copy = trial.book.get(side.id)
        for one in trial.book.list_pair(copy):
            one.phase = Phase.AMENDING
        trial._apply(change)
        return trial.book

    def _is_restatement(self, side: TradeSide, change: Change, trial: Book) -> bool:
        """Return whether a change only states what its author has consented to. trial: has it applied."""
        if side.phase is Phase.CHANGE_REQUESTED or side.role is not change.by or side.superseded is None:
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

    def _apply(self, change: Change) -> None:
        processor = Processor(self.book, self.context, self.effects, change.messages)
        for number, (message, source) in enumerate(zip(change.messages, list_sources(change), strict=True)):
            try:
                processor.process(AdmittedMessage(message, source, digest(message), change.position, number))
            except ConsentNeededError as error:  # it would change a second agreed trade
                raise RejectedError(*error.problems) from error

    def _cross(self, side: TradeSide, pending: Change, change: Change) -> None:
        """Carry out both sides' requests, unless they contradict each other."""
        reference = change.messages[0].reference
        if pending.by is change.by:
            waiting = pending.messages[0].reference
            text = f"your {waiting} waits for the other side's consent: send this again once it is answered"
            raise reject("reference", reference, Rule.NOT_ALLOWED, text)
        if pending.cancels is not change.cancels:
            asked = "cancel" if pending.cancels else "amend"
            text = f"the other side has asked to {asked} this trade: accept or reject that first"
            raise reject("reference", reference, Rule.NOT_ALLOWED, text)
        before = {one.by: self._read_funds(side, one.by) for one in (pending, change)}
        if not self._carry_out(side, (pending, change)):
            return
        theirs, ours = (self._collect_funds(side, one) for one in (pending, change))
        if (theirs and ours and theirs.isdisjoint(ours)) or any(
            self._keeps_cancelled_fund(side, one, before) for one in (pending, change)
        ):
            text = (
                "the other side has asked to change other funds, or these in another way: answer that first"
            )
            raise reject("reference", reference, Rule.NOT_ALLOWED, text)
        requests = {one.by: one for one in (pending, change)}
        trade = read_trade(self.book, self.context, side)
        if trade.broker.has_amounts:
            follow_amendment(trade, requests[Role.BROKER], list_sources(requests[Role.INVESTOR])[0])
        if fields := _list_contradictions(read_trade(self.book, self.context, side), pending, change):
            names = ", ".join(fields[:5])
            text = f"the other side has asked for an amendment with another {names}: answer that first"
            raise reject("reference", reference, Rule.NOT_ALLOWED, text)

    def _read_funds(self, side: TradeSide, role: Role) -> Funds:
        return read_funds(read_trade(self.book, self.context, side), role)

    def _keeps_cancelled_fund(self, side: TradeSide, change: Change, before: dict[Role, Funds]) -> bool:
        """Return whether an applied request states a fund that the counterparty's has removed."""
        other = COUNTERPARTY[change.by]
        removed = before[other].keys() - self._read_funds(side, other).keys()
        return not removed.isdisjoint(collect_accounts(change.messages))

    def _collect_funds(self, side: TradeSide, change: Change) -> set[str]:
        """Return the funds that an applied request has stated or cancelled; none if it states the block."""
        own = self.book.find_by_role(side, change.by)
        if own is None or _states_block(change):
            return set()
        cancelled = self.effects.cancelled_funds.get(own.id, ())
        return collect_accounts(change.messages) | {line.account for line, _ in cancelled}

    def respond(self, incoming: AdmittedMessage) -> bool:
        """Apply a message that answers or cancels a pending request. Return False for any other."""
        message, source = incoming.message, incoming.source
        if isinstance(message, Cancellation) and (
            found := self._find_request(source.author, message.cancels)
        ):
            self.book.record_message(incoming, found[0].id)
            self.effects.cancellations.setdefault(found[0].id, []).append(source)
            self._decline(*found)
            return True
        if not isinstance(message, ResponseMessage | ChangeResponse) or isinstance(
            message, TrustBankAffirmation
        ):
            return False
        if (found := self._find_request(COUNTERPARTY[source.author], message.answers)) is None:
            if isinstance(message, ChangeResponse):
                text = "the other side asks for no change under this reference"
                raise reject("answers", message.answers, Rule.UNKNOWN_REFERENCE, text)
            return False
        side, change = found
        self.book.record_message(incoming, side.id)
        if not is_acceptance(message):
            self._decline(side, change)
            state = ChangeState(by=change.by, cancels=change.cancels, refused=True)
            self.effects.changes[self.book.get_trade_id(side)] = change, state
        else:
            self._accept(side, change, source)
        return True

    def _accept(self, side: TradeSide, change: Change, consent: Source) -> None:
        before = self._read_funds(side, change.by)
        if self._carry_out(side, (change,), consent):
            changed = collect_changed(before, self._read_funds(side, change.by))
            accept_amendment(read_trade(self.book, self.context, side), change, consent, changed)

    def _find_request(self, author: Role, reference: str) -> tuple[TradeSide, Change] | None:
        for record in self.book.register.list_records(author, reference):
            if record.asks and record.live and (side := self.book.find(record.half)):
                change = self.book.state.get(change_key(self.book.get_trade_id(side)), Change)
                return (side, change) if change is not None else None  # erased with the counterparty's day
        return None

    def _decline(self, side: TradeSide, change: Change) -> None:
        self.book.advance(side, Event.DECLINE)
        self.book.state.delete(change_key(self.book.get_trade_id(side)))
        self.book.register.retire(*list_sources(change))

    def _carry_out(self, side: TradeSide, changes: tuple[Change, ...], *consent: Source) -> bool:
        """Apply requests that have consent. Return False if they cancel the trade."""
        book, before = self.book, read_trade(self.book, self.context, side)
        sides = book.list_pair(side)
        stated = [source for one in sides for source in list_in_force(one)]
        preserve_revision(before)
        book.advance(side, Event.CONSENT)
        discard(book.state, change_key(before.id), *(security_key(one.id) for one in sides))
        held = [_read_amounts(before, one.by) for one in changes]
        for change in changes:
            self._apply(change)
        if all(one.headers for one in sides):
            total_broker_blocks(book, ())
            after = read_trade(book, self.context, side)
            self.effects.amendments[before.id] = {
                account
                for change, old in zip(changes, held, strict=True)
                for account, amounts in _read_amounts(after, change.by).items()
                if amounts != old.get(account) or _is_adoption(change)
            }
            return True
        book.advance(side, Event.EMPTY)
        requests = (source for change in changes for source in list_sources(change))
        self.effects.cancelled_trades[before.id] = (
            before.terms,
            tuple(dict.fromkeys((*requests, *consent, *stated))),
        )
        book.unpair(side)
        for one in sides:
            book.register.retire(*list_in_force(one))
            book.remove(one)
        return False


def _list_contradictions(trade: Trade, pending: Change, change: Change) -> list[str]:
    """List the fields in which a crossing request breaks the trade, among those that it states.

    A notice with a new block outdates the broker's confirmations, which therefore contradict nothing.
    """
    named, has_block, broker = collect_accounts(change.messages), _states_block(change), trade.sides[0]
    if has_block and _states_block(pending) and not collect_accounts(pending.messages):
        before = next((one.block for one in reversed(broker.stored.statements) if one.block), None)
        days = {one.terms.settlement_date for one in broker.headers}
        if before != broker.block or len(days) > 1 or not is_same_deal(broker.stored.terms, broker.terms):
            named = set[str]()
    breaks = compare_trade(trade).breaks
    fields = {one.field for fund, one in breaks if (account_key(fund) in named if fund else has_block)}
    return sorted(fields if named or trade.investor.is_overallocated else fields - {"funds_quantity"})


def _read_amounts(trade: Trade, role: Role) -> dict[str, list[Values]]:
    """Return a party's figures for each fund that has amounts, without settlement details."""
    return {
        account: [select_amounts(one.figures.values) for one in parts]
        for account, parts in (trade.broker if role is Role.BROKER else trade.investor).parts.items()
        if any(one.has_amounts for one in parts)
    }


def _is_adoption(change: Change) -> bool:
    return any(isinstance(one, CalculationRequest) for one in change.messages)


def _states_block(change: Change) -> bool:
    return any(isinstance(one, StatementMessage) and one.block for one in change.messages)


def list_sources(change: Change) -> tuple[Source, ...]:
    """List the messages of a change request."""
    return tuple(build_source(message, change.by, change.raw) for message in change.messages)
