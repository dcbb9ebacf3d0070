"""Amendments and cancellations of an agreed trade: one side requests, the other consents or declines.

A request is an ordinary replacement, cancellation or adoption. It is filed, and has no effect until consent.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from canonical.contracts.matching.v6.acceptance import accept_allocations
from canonical.contracts.matching.v6.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    RejectedError,
    ResponseMessage,
    StatementMessage,
    is_acceptance,
    reject,
)
from canonical.contracts.matching.v6.attribution import (
    anticipates_consent,
    find_amended,
    find_outdated_report,
    is_misattributed,
)
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.comparison import compare_trade
from canonical.contracts.matching.v6.consent import (
    accept_amendment,
    follow_amendment,
    is_adoption,
    list_in_force,
)
from canonical.contracts.matching.v6.context import Context
from canonical.contracts.matching.v6.crossing import answers_all, list_contradictions, states_block
from canonical.contracts.matching.v6.figures import select_amounts
from canonical.contracts.matching.v6.lifecycle import Event, Phase
from canonical.contracts.matching.v6.pending import (
    REQUESTS_MAX,
    Request,
    SuspendedCancellation,
    find_outdated_request,
    list_agreed_sides,
    list_requests,
    list_sources,
    list_withdrawn,
    merge_changes,
    note_answer,
    read_as_replacement,
    read_as_successor,
    select_cancellations,
    select_changes,
    store_requests,
)
from canonical.contracts.matching.v6.processing import ConsentNeededError, Effects, Processor
from canonical.contracts.matching.v6.restatement import Funds, collect_changed, digest_details, read_funds
from canonical.contracts.matching.v6.revisions import preserve_revision
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.single_changes import (
    find_cancelled_fund,
    follow_funds,
    is_outdated,
    is_reconfirming,
    limit_cancellations,
    note_contested,
    renew_repetition,
    retire_request,
)
from canonical.contracts.matching.v6.single_funds import total_broker_blocks
from canonical.contracts.matching.v6.statement import collect_accounts, read_statement
from canonical.contracts.matching.v6.storage import Change, Values, discard, security_key
from canonical.contracts.matching.v6.supersession import note_restatement
from canonical.contracts.matching.v6.trade import Trade, read_trade
from canonical.encoding import digest
from canonical.message import Cancellation, ChangeResponse, Role, TrustBankAffirmation
from canonical.problems import Rule
from canonical.result import ChangeState, TradeStatus
from canonical.source import Source


@dataclass(frozen=True, slots=True)
class ChangeHandler:
    """Handles the change requests of one entry, and the responses to earlier ones."""

    book: Book
    context: Context
    effects: Effects

    def request_implicitly(self, messages: list[AdmittedMessage]) -> bool:
        """File a new message that corrects an agreed trade as an amendment. Return False for any other."""
        book, stated = self.book, [one.message for one in messages]
        if (overtaken := find_outdated_request(book, messages)) is not None:
            side, outdated = overtaken
            book.register.suspend(*list_sources(outdated.change))  # so that a late consent gets a receipt
            self.request(side, [read_as_successor(messages[0], outdated)], outdated=outdated)
            return True
        role, claim = messages[0].source.author, find_outdated_report(book, stated)
        sides = list_agreed_sides(book, role, stated)
        if not (sides or claim) or any(book.register.list_records(role, one.reference) for one in stated):
            return False
        if not isinstance(last := stated[-1], StatementMessage) or (
            sides and len(collect_accounts(stated)) > 1
        ):
            return False
        new = read_statement(last, messages[-1].source)
        if (claim := claim or find_amended(book, sides, new)) is None:
            if len(sides) == 1 and anticipates_consent(book, sides[0], new):
                raise _reject_unanswered(last.reference, "amend")
            return False
        if claim.request is not None:
            book.register.suspend(*list_sources(claim.request.change))
        meant = read_as_replacement(messages, claim.replaces) if claim.replaces else messages
        self.request(claim.side, meant, claim.request)
        return True

    def request(
        self,
        side: TradeSide,
        messages: list[AdmittedMessage],
        instead_of: Request | None = None,
        outdated: Request | None = None,
    ) -> None:
        """File a request, or carry it out with the counterparty's of the same kind. Raises RejectedError.

        instead_of: a cancellation that it suspends. outdated: a request that it ends.
        """
        book, first = self.book, messages[0].source
        for one in messages:
            if isinstance(one.message, ChangeResponse):
                text = "this response comes with a change request of your own: send it separately"
                raise reject("answers", one.message.answers, Rule.NOT_ALLOWED, text)
            book.record_message(one, side.id, is_request=True)
        stated = tuple(one.message for one in messages)
        change = Change(
            by=first.author, position=messages[0].position, raw=first.raw, messages=stated, cancels=False
        )
        pending = [one for one in list_requests(book, side) if one not in (instead_of, outdated)]
        is_crossing = any(one.change.by is not change.by for one in pending)
        trial = self._try_out(side, [change])
        if not is_crossing and self._take_as_equal(side, messages, change, trial):
            if instead_of or outdated:
                self._settle(side, pending)
            return
        account = find_cancelled_fund(book, side, change)
        change = replace(change, cancels=_is_emptied(trial, side, change.by))
        if is_crossing:
            if self._take_as_consent(side, pending, change, trial):
                return
            for request in pending:  # to cancel the trade is to reject its amendment
                for rejected in (*(one.change for one in request.suspended), request.change):
                    self._decline(side, rejected)
            pending.clear()
        is_final = change.cancels and not is_outdated(side, change)
        suspended = (
            (SuspendedCancellation(change=instead_of.change, answer=instead_of.consent),)
            if instead_of
            else ()
        )
        new = Request(change=change, account=None if is_final else account, suspended=suspended)
        self._file(side, limit_cancellations(book, side, [*pending, new]))

    def _take_as_consent(self, side: TradeSide, pending: list[Request], change: Change, trial: Book) -> bool:
        """Let a request answer the counterparty's. Return False if it cancels a trade that those amend."""
        earlier = select_changes(pending)
        if earlier[0].cancels and _cancels_some_funds(trial, side, change):
            self._consent_in_part(side, pending, change)
            return True
        cancels = _is_emptied(self._try_out(side, earlier), side, earlier[0].by)
        if cancels or find_cancelled_fund(self.book, side, change) or not change.cancels:
            self._cross(side, earlier, change, cancels=cancels)
        elif _is_emptied(self._try_out(side, select_cancellations(pending)), side, earlier[0].by):
            self._carry_out(side, [change])  # both have cancelled, so the new confirmations amend nothing
        else:
            return False
        return True

    def _consent_in_part(self, side: TradeSide, pending: list[Request], change: Change) -> None:
        """Suspend a fund's cancellation behind that of the trade. The last fund's is the consent to it."""
        old = next(one for one in pending if one.change.cancels)
        if len(old.suspended) >= REQUESTS_MAX:
            raise _reject_unanswered(change.messages[0].reference, "cancel")
        new = replace(old, suspended=(*old.suspended, SuspendedCancellation(change=change)))
        rest = self._try_out(side, [one.change for one in new.suspended]).get(side.id)
        trade = read_trade(self.book, self.context, side)
        position = trade.broker if side.role is Role.BROKER else trade.investor
        self.book.register.suspend(*list_sources(change))
        if rest.lines or not position.is_complete:
            self._settle(side, [new if one is old else one for one in pending])
        else:
            self._carry_out(side, [old.change], *list_sources(change))

    def _file(self, side: TradeSide, requests: list[Request]) -> None:
        """File the last of a party's requests, unless it depends on the answer to an earlier one."""
        *earlier, change = (one.change for one in requests)
        withdrawn = set(list_withdrawn(change.messages))
        for one in earlier:
            waiting = one.messages[0].reference
            is_about_same = list_withdrawn(one.messages)[:1] == list_withdrawn(change.messages)[:1] != []
            is_rival = is_about_same and (one.cancels or bool(collect_accounts(change.messages)))
            is_greater = change.cancels and not one.cancels
            if not is_greater and (waiting in withdrawn or is_rival or len(earlier) >= REQUESTS_MAX):
                text = (
                    f"your {waiting} awaits the counterparty's consent: send this again once it is answered"
                )
                raise reject("reference", change.messages[0].reference, Rule.NOT_ALLOWED, text)
        if earlier:
            self._try_out(side, select_changes(requests))
        if side.phase is not Phase.CHANGE_REQUESTED:
            self.book.advance(side, Event.WITHDRAW)
        store_requests(self.book, side, requests)
        self._report(side, change)

    def _report(self, side: TradeSide, change: Change, *, refused: bool = False) -> None:
        state = ChangeState(by=change.by, cancels=change.cancels, refused=refused)
        self.effects.changes.setdefault(self.book.get_trade_id(side), []).append((change, state))

    def _try_out(self, side: TradeSide, changes: Sequence[Change]) -> Book:
        """Return a copy of the book in which some changes are applied."""
        trial = ChangeHandler(self.context.open_book(self.book.state.view), self.context, Effects())
        copy = trial.book.get(side.id)
        for one in trial.book.list_pair(copy):
            one.phase = Phase.AMENDING
        for change in changes:
            trial._apply(copy, change)
        return trial.book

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
        book = self.book
        is_addition = side.role is change.by and not list_withdrawn(change.messages)
        processor = Processor(
            book, self.context, self.effects, change.messages, side.id if is_addition else None
        )
        for number, (message, source) in enumerate(zip(change.messages, list_sources(change), strict=True)):
            filed = book.register.find(source.author, source.reference, source.kind)
            as_sent = filed.digest if filed else digest(message)
            try:
                processor.process(AdmittedMessage(message, source, as_sent, change.position, number))
            except ConsentNeededError as error:  # it would change a second agreed trade
                raise RejectedError(*error.problems) from error

    def _cross(self, side: TradeSide, earlier: list[Change], change: Change, *, cancels: bool) -> None:
        """Carry out both sides' requests, unless they contradict each other. cancels: the earlier ones do."""
        reference, pending = change.messages[0].reference, merge_changes(earlier)
        if cancels is not change.cancels:
            raise _reject_unanswered(reference, "cancel" if cancels else "amend")
        before = {one.by: self._read_funds(side, one.by) for one in (pending, change)}
        if not self._carry_out(side, (*earlier, change)):
            return
        theirs, ours = (self._collect_funds(side, one) for one in (pending, change))
        if (theirs and ours and theirs.isdisjoint(ours)) or any(
            self._keeps_cancelled_fund(side, one, before) for one in (pending, change)
        ):
            text = (
                "the counterparty's pending request is for other funds or another change: answer that first"
            )
            raise reject("reference", reference, Rule.NOT_ALLOWED, text)
        requests = {one.by: one for one in (pending, change)}
        trade = read_trade(self.book, self.context, side)
        if trade.broker.has_amounts:
            follow_amendment(trade, requests[Role.BROKER], list_sources(requests[Role.INVESTOR])[0])
        trade = read_trade(self.book, self.context, side)
        fields = list_contradictions(trade, pending, change)
        if len(earlier) > 1 and not answers_all(trade, pending, change):
            fields = fields or ["account"]
        if fields:
            names = ", ".join(fields[:5])
            text = f"the counterparty's pending amendment differs in {names}: answer that first"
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
        if own is None or states_block(change):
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
            self._withdraw(*found)
            return True
        if not isinstance(message, ResponseMessage | ChangeResponse) or isinstance(
            message, TrustBankAffirmation
        ):
            return False
        if (found := self._find_request(COUNTERPARTY[source.author], message.answers)) is None:
            if self._answer_suspended(incoming, message):
                return True
            if isinstance(message, ChangeResponse):
                text = "the counterparty has no pending change request with this reference"
                raise reject("answers", message.answers, Rule.UNKNOWN_REFERENCE, text)
            return False
        side, request = found
        self.book.record_message(incoming, side.id)
        requests = list_requests(self.book, side)
        if not is_acceptance(message):
            self._decline(side, request.change)
            self._withdraw(side, request)
        elif is_misattributed(self.book, side, request):
            text = "this amends one block but fits your open one: reject it, and have the broker resend it"
            raise reject("answers", message.answers, Rule.NOT_ALLOWED, text)
        elif request.change.cancels:
            self._accept(side, [request], source)
        else:
            self._settle(side, [replace(one, consent=source) if one == request else one for one in requests])
        return True

    def _answer_suspended(self, incoming: AdmittedMessage, message: ResponseMessage | ChangeResponse) -> bool:
        """Keep the answer to a suspended cancellation. Once that is needless, a consent changes nothing."""
        book, source, is_accepted = self.book, incoming.source, is_acceptance(message)
        if (record := book.register.find_suspended(COUNTERPARTY[source.author], message.answers)) is None:
            return False
        side = book.find(record.half)
        old = list_requests(book, side) if side else []
        new = [note_answer(one, record.source, source, is_accepted=is_accepted) for one in old]
        if side is not None and new != old:
            self._settle(side, new)
        elif not is_accepted:
            return False
        book.record_message(incoming, record.half)
        return True

    def _withdraw(self, side: TradeSide, request: Request) -> None:
        """Withdraw a request. The cancellations that it has suspended apply again, with their answers."""
        book, resumed = self.book, list[Request]()
        retire_request(book, side, request.change)
        others = [one for one in list_requests(book, side) if one != request]
        for one in request.suspended:
            if not one.is_accepted or any(other.change.by is not one.change.by for other in others):
                self._decline(side, one.change)
                continue
            for source in list_sources(one.change):
                book.register.reinstate(source)
            account = find_cancelled_fund(book, book.find_by_role(side, one.change.by) or side, one.change)
            resumed.append(Request(change=one.change, consent=one.answer, account=account))
        self._settle(side, resumed + others)

    def _decline(self, side: TradeSide, change: Change) -> None:
        note_contested(self.book, side, change)
        retire_request(self.book, side, change)
        self._report(side, change, refused=True)

    def _settle(self, side: TradeSide, requests: list[Request]) -> None:
        """Ask for the next answer. After the last one, carry out the requests that have consent."""
        if (waiting := store_requests(self.book, side, requests)) is not None:
            self._report(side, waiting)
        elif consents := [one.consent for one in requests if one.consent]:
            self._accept(side, requests, consents[-1])
        else:
            self.book.advance(side, Event.DECLINE)

    def _accept(self, side: TradeSide, requests: list[Request], consent: Source) -> None:
        change = merge_changes(changes := select_changes(requests))
        before = self._read_funds(side, change.by)
        if side.role is change.by and is_reconfirming(
            read_trade(self.book, self.context, side), side, change
        ):
            self.effects.reconfirming.append(side.id)
        if self._carry_out(side, changes, consent):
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

    def _carry_out(self, side: TradeSide, changes: Sequence[Change], *consent: Source) -> bool:
        """Apply requests that have consent. Return False if they cancel the trade."""
        book, before = self.book, read_trade(self.book, self.context, side)
        sides = book.list_pair(side)
        stated = [source for one in sides for source in list_in_force(one)]
        preserve_revision(before)
        book.advance(side, Event.CONSENT)
        suspended = [each.change for one in list_requests(book, side) for each in one.suspended]
        needless = [one.change for one in list_requests(book, side) if one.change not in changes]
        book.register.retire(*(source for one in needless for source in list_sources(one)))
        store_requests(book, side, ())
        discard(book.state, *(security_key(one.id) for one in sides))
        held = {one.by: _read_amounts(before, one.by) for one in changes}
        for change in changes:
            self._apply(side, change)
        if all(one.headers for one in sides):
            for one in sides:
                one.content.was_agreed = True
            total_broker_blocks(book, ())
            follow_funds(before, changes)
            after = read_trade(book, self.context, side)
            self.effects.amendments[before.id] = {
                account
                for role, old in held.items()
                for account, amounts in _read_amounts(after, role).items()
                if amounts != old.get(account) or any(one.by is role and is_adoption(one) for one in changes)
            }
            return True
        book.advance(side, Event.EMPTY)
        requests = (source for change in (*changes, *needless, *suspended) for source in list_sources(change))
        self.effects.cancelled_trades[before.id] = (
            before.terms,
            tuple(dict.fromkeys((*requests, *consent, *stated))),
        )
        book.unpair(side)
        for one in sides:
            book.register.retire(*list_in_force(one))
            book.remove(one)
        return False


def _reject_unanswered(reference: str, verb: str) -> RejectedError:
    text = f"the counterparty has asked to {verb} this trade: accept or reject that first"
    return reject("reference", reference, Rule.NOT_ALLOWED, text)


def _cancels_some_funds(trial: Book, side: TradeSide, change: Change) -> bool:
    """Return whether a change only removes some of its author's funds. trial: has it applied."""
    if change.cancels or side.role is not change.by or collect_accounts(change.messages):
        return False
    has_cancellation = any(isinstance(one, Cancellation) for one in change.messages)
    return has_cancellation and len(trial.get(side.id).lines) < len(side.lines)


def _is_emptied(trial: Book, side: TradeSide, role: Role) -> bool:
    own = trial.find_by_role(trial.get(side.id), role)
    return own is not None and not own.headers


def _read_amounts(trade: Trade, role: Role) -> dict[str, list[Values]]:
    """Return a party's figures for each fund that has amounts, without settlement details."""
    return {
        account: [select_amounts(one.figures.values) for one in parts]
        for account, parts in (trade.broker if role is Role.BROKER else trade.investor).parts.items()
        if any(one.has_amounts for one in parts)
    }
