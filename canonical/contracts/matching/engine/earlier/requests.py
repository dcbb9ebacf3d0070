"""Only matching/6 and 7: one party requests a change, and each crossing message is judged by itself."""

from collections.abc import Sequence
from dataclasses import replace

from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    RejectedError,
    ResponseMessage,
    StatementMessage,
    is_acceptance,
    reject,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.changes import ChangeHandler, is_emptied
from canonical.contracts.matching.engine.consent import (
    follow_amendment,
)
from canonical.contracts.matching.engine.earlier.attribution import (
    find_claim,
)
from canonical.contracts.matching.engine.earlier.crossing import (
    answers_all,
    list_contradictions,
    states_block,
)
from canonical.contracts.matching.engine.earlier.suspension import (
    anticipates_consent,
    find_outdated_request,
    is_misattributed,
    limit_cancellations,
    note_answer,
    read_as_successor,
    select_cancellations,
    select_changes,
)
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.pending import (
    REQUESTS_MAX,
    Request,
    SuspendedCancellation,
    list_agreed_sides,
    list_requests,
    list_sources,
    list_withdrawn,
    merge_changes,
    read_as_replacement,
    store_requests,
)
from canonical.contracts.matching.engine.processing import ConsentNeededError, Processor
from canonical.contracts.matching.engine.restatement import Funds
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import (
    find_cancelled_fund,
    is_outdated,
    retire_request,
)
from canonical.contracts.matching.engine.statement import collect_accounts, read_statement
from canonical.contracts.matching.engine.storage import Change
from canonical.contracts.matching.engine.trade import read_trade
from canonical.message import Cancellation, ChangeResponse, Role, TrustBankAffirmation
from canonical.problems import Rule


class RequestHandler(ChangeHandler):
    """Handles the change requests of one entry, and the responses to earlier ones."""

    def request_implicitly(self, messages: list[AdmittedMessage]) -> bool:
        """File a new message that corrects an agreed trade as an amendment. Return False for any other."""
        book = self.book
        if (overtaken := find_outdated_request(book, messages)) is not None:
            side, outdated = overtaken
            book.register.suspend(*list_sources(outdated.change))  # so that a late consent gets a receipt
            self.request(side, [read_as_successor(messages[0], outdated)], outdated=outdated)
            return True
        if (claim := find_claim(book, messages)) is None:
            self._check_unanticipated(messages)
            return False
        if claim.request is not None:
            book.register.suspend(*list_sources(claim.request.change))
        meant = read_as_replacement(messages, claim.replaces) if claim.replaces else messages
        self.request(claim.side, meant, claim.request)
        return True

    def _check_unanticipated(self, messages: list[AdmittedMessage]) -> None:
        """Reject a new confirmation that follows the investor's pending amendment."""
        book, role, stated = self.book, messages[0].source.author, [one.message for one in messages]
        sides, last = list_agreed_sides(book, role, stated), stated[-1]
        if len(sides) != 1 or any(book.register.list_records(role, one.reference) for one in stated):
            return
        if isinstance(last, StatementMessage) and len(collect_accounts(stated)) <= 1:
            if anticipates_consent(book, sides[0], read_statement(last, messages[-1].source)):
                raise _reject_unanswered(last.reference, "amend")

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
        book, change = self.book, self._record(side, messages)
        pending = [one for one in list_requests(book, side) if one not in (instead_of, outdated)]
        is_crossing = any(one.change.by is not change.by for one in pending)
        trial = self._try_out(side, [change])
        if not is_crossing and self._take_as_equal(side, messages, change, trial):
            if instead_of or outdated:
                self._settle(side, pending)
            return
        account = find_cancelled_fund(book, side, change)
        change = replace(change, cancels=is_emptied(trial, side, change.by))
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
        cancels = is_emptied(self._try_out(side, earlier), side, earlier[0].by)
        if cancels or find_cancelled_fund(self.book, side, change) or not change.cancels:
            self._cross(side, earlier, change, cancels=cancels)
        elif is_emptied(self._try_out(side, select_cancellations(pending)), side, earlier[0].by):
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

    def _settle(self, side: TradeSide, requests: list[Request]) -> None:
        """Ask for the next answer. After the last one, carry out the requests that have consent."""
        if (waiting := store_requests(self.book, side, requests)) is not None:
            self._report(side, waiting)
        elif consents := [one.consent for one in requests if one.consent]:
            self._accept(side, requests, consents[-1])
        else:
            self.book.advance(side, Event.DECLINE)

    def _apply(self, side: TradeSide, change: Change) -> None:
        book = self.book
        is_addition = side.role is change.by and not list_withdrawn(change.messages)
        processor = Processor(
            book, self.context, self.effects, change.messages, side.id if is_addition else None
        )
        for incoming in self._admit(change):
            try:
                processor.process(incoming)
            except ConsentNeededError as error:  # it would change a second agreed trade
                raise RejectedError(*error.problems) from error

    def _select(self, requests: Sequence[Request]) -> list[Change]:
        return select_changes(requests)


def _reject_unanswered(reference: str, verb: str) -> RejectedError:
    text = f"the counterparty has asked to {verb} this trade: accept or reject that first"
    return reject("reference", reference, Rule.NOT_ALLOWED, text)


def _cancels_some_funds(trial: Book, side: TradeSide, change: Change) -> bool:
    """Return whether a change only removes some of its author's funds. trial: has it applied."""
    if change.cancels or side.role is not change.by or collect_accounts(change.messages):
        return False
    has_cancellation = any(isinstance(one, Cancellation) for one in change.messages)
    return has_cancellation and len(trial.get(side.id).lines) < len(side.lines)
