"""Decide which clients get each answer, copy or instruction, and queue it in their format."""

import datetime
import json
import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial
from itertools import chain
from typing import TypeAlias

from canonical.answer import Answer, AnswerStatus, Finality
from canonical.base import Canonical
from canonical.encoding import digest
from canonical.message import Cancellation, Message
from canonical.result import Result, TradeStatus
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.participants import is_among
from canonical.submission import Submission
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table, delivery_table, instruction_table, outcome_table
from node.core.store.internal_errors import raise_if_fatal
from node.core.store.set_aside import WorkItem, savepoint, set_aside
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import get_access_rights
from node.pipeline.clients.rejection_log import record_rejection
from node.pipeline.clients.served_clients import ServedClients
from node.pipeline.clients.staff import staff_name
from node.pipeline.clients.trust_bank import with_own_references
from node.pipeline.clients.unapplied_messages import list_senders
from node.pipeline.funds.custodians import find_holders
from node.pipeline.history.by_reference import has_same_parties
from node.pipeline.history.held_copies import CopyRecords
from node.pipeline.history.message_state import find_senders
from node.pipeline.outbound.after_consent import readdress_to_replaced
from node.pipeline.outbound.calculated_confirmations import build_calculated_confirmations
from node.pipeline.outbound.client_holdings import ClientHoldings
from node.pipeline.outbound.copy_plan import CopiedChange, CopyPlanner, plan_again
from node.pipeline.outbound.earlier_messages import (
    WithheldCheck,
    add_ended_funds,
    build_cancellation_copies,
    find_mismatched_confirmations,
    find_replaced_message,
    nothing_withheld,
)
from node.pipeline.outbound.open_funds import add_open_funds, answers_funds_together
from node.pipeline.outbound.pending_delivery import ANSWER, COPY, REFUSAL, PendingDelivery
from node.pipeline.outbound.rejection_fields import locate_in_native_fields
from node.pipeline.outbound.repeated_acks import build_repetition_pattern
from node.pipeline.outbound.requested_cancellations import list_unreported
from node.pipeline.outbound.third_party import build_drop_copies, restrict_answer
from node.pipeline.ssis.ssi_routing import find_receiver

Recorded: TypeAlias = Callable[[sqlite3.Connection, str], Canonical | None]
"""Looks up a matching record by key, including records not yet stored."""


class DeliveryRouter:
    """Queues answers, copies and instructions for clients; an id that is already queued is ignored.

    served: the clients set by the last call of `serve`.
    """

    served: ServedClients

    def __init__(
        self, sp: str, clients: Mapping[str, Client], network: str = "", state: NetworkState | None = None
    ) -> None:
        """network: its id. state: the node's master data, with which the clients write names and codes."""
        self.sp, self._state = sp, state
        self._network = network
        self._first_day = datetime.date.max
        self._is_replaying: Callable[[], bool] = lambda: False
        self._recorded: Recorded = lambda *_: None
        self._by_institution: dict[str, list[Client]] = {}
        self._removed: dict[str, Client] = {}
        self._gathered: list[PendingDelivery] | None = None
        self._work: Callable[[], WorkItem] | None = None
        self._is_in_batch = False
        self.serve(clients)

    def serve(self, clients: Mapping[str, Client]) -> None:
        """Set the clients to deliver to. Call only while nothing is being written.

        A client removed while the node runs still has answers to its earlier messages queued for it.
        """
        before = {client.name: client for served in self._by_institution.values() for client in served}
        self._removed = {n: c for n, c in {**self._removed, **before}.items() if n not in clients}
        self._by_institution.clear()
        self._owners = {name: client.institution.lei for name, client in clients.items()}
        for client in clients.values():
            if self._state is not None:
                client.use_master_data(self._state)
            self._by_institution.setdefault(client.institution.lei, []).append(client)
        self.served = ServedClients(tuple(clients.values()), tuple(self._removed.values()))

    @contextmanager
    def collect(self) -> Iterator[list[PendingDelivery]]:
        """Collect deliveries in the yielded list, in order, for the caller to queue."""
        self._gathered = []
        try:
            yield self._gathered
        finally:
            self._gathered = None

    def attempt(
        self, connection: sqlite3.Connection, work: Callable[[], WorkItem], queue: Callable[[], object]
    ) -> None:
        """Call `queue`, and set `work` aside if that or any of its deliveries fails.

        Another attempt queues only those that are missing.
        """
        outer, self._work = self._work, work
        try:
            queue()
        except Exception as error:  # noqa: BLE001 - it is set aside with an alarm
            set_aside(connection, work(), error)
        finally:
            self._work = outer

    def attempt_whole(
        self, connection: sqlite3.Connection, work: Callable[[], WorkItem], queue: Callable[[], object]
    ) -> bool:
        """As `attempt`, but roll back what `queue` has written if anything fails; return if it is done."""
        if self._is_in_batch:
            queue()
            return True
        outer, self._work = self._work, None
        try:
            # A match worker needs no savepoint: any failure discards its whole batch.
            with savepoint(connection) if self._gathered is None else nullcontext():
                queue()
        except Exception as error:  # noqa: BLE001 - it is set aside with an alarm
            set_aside(connection, work(), error)
            return False
        finally:
            self._work = outer
        return True

    def attempt_batch(self, connection: sqlite3.Connection, run: Callable[[], object]) -> None:
        """Let the calls of `attempt_whole` in `run` share a savepoint; if one fails, repeat them singly."""
        if self._gathered is None:
            self._is_in_batch = True
            try:
                with savepoint(connection):
                    run()
                    return
            except Exception as error:  # noqa: BLE001 - the repetition sets it aside
                raise_if_fatal(error)
            finally:
                self._is_in_batch = False
        run()

    def serves(self, lei: str) -> bool:
        """Return whether this node has a client of the institution."""
        return lei in self._by_institution

    def wants_copies(self, *leis: str) -> bool:
        """Return whether a client of these institutions gets copies of counterparty messages."""
        return any(one.settings.copies for lei in leis for one in self._by_institution.get(lei, ()))

    def begin(self, today: datetime.date, is_replaying: Callable[[], bool]) -> None:
        """Set the business day from which answers to this provider's messages always reach a client.

        If the sending client is no longer known, all of its institution's clients get the answer.
        is_replaying: whether a restore is replaying the ledger (see node.pipeline.history.after_restore).
        """
        self._first_day, self._is_replaying = today, is_replaying

    def set_record_source(self, recorded: Recorded) -> None:
        """Set the function that looks up the matching's current records."""
        self._recorded = recorded

    def find_record(self, connection: sqlite3.Connection, key: str) -> Canonical | None:
        """Return the matching's record under a key, whether or not it is stored yet."""
        return self._recorded(connection, key)

    def is_restoring(self) -> bool:
        """Return whether a restore is replaying entries that clients were already answered for."""
        return self._is_replaying()

    def is_current_day(self, day: datetime.date) -> bool:
        """Return whether clients still await answers to messages of this business day."""
        return day >= self._first_day

    def note_route(self, connection: sqlite3.Connection, lei: str, sp: str, position: int) -> bool:
        """Record an institution's current provider; return whether it just failed over to this one."""
        before, since = decrypted_table.read_route(connection, lei)
        if before == sp:
            if position < since:  # its relationship has caught up later than another
                decrypted_table.backdate_route(connection, lei, position)
            return False
        if before is not None and decrypted_table.has_submitted_after(connection, lei, position):
            return False  # the message has waited in a relationship that was set aside
        decrypted_table.set_last_provider(connection, lei, sp, position)
        backups = self._backups(lei)
        if before is None and sp != self.sp:
            delivery_table.hold_back(connection, backups)
        return before is not None and sp == self.sp and bool(backups)

    def queue_answer(
        self,
        connection: sqlite3.Connection,
        lei: str,
        answer: Answer,
        day: datetime.date,
        again: Answer | None = None,
        waited: WithheldCheck = nothing_withheld,
        *,
        correct: Callable[[Answer], Answer] = lambda answer: answer,
    ) -> None:
        """Queue an answer for the institution's clients that sent the answered message here.

        day: that message's business day. Another institution that sent the same bytes gets nothing. again:
        what most clients get instead if the answer rejects a duplicate. waited: the counterparty's figures
        that were withheld from the institution. correct: makes it true of an earlier message that gets it.
        """
        if answer.status is AnswerStatus.ALLEGED:
            self._queue_alleged(connection, lei, answer)
            return
        is_awaited = self.is_current_day(day)
        queue = partial(self._queue_if_new, connection, lei, waited=waited, is_awaited=is_awaited)
        deliveries = queue(answer, again, {})
        for own in readdress_to_replaced(connection, answer):
            queue(correct(own), None, deliveries)

    def _queue_if_new(
        self,
        connection: sqlite3.Connection,
        lei: str,
        answer: Answer,
        again: Answer | None,
        known: Mapping[str, PendingDelivery],
        *,
        waited: WithheldCheck,
        is_awaited: bool,
    ) -> dict[str, PendingDelivery]:
        """Choose which of an institution's clients get an answer, and return their deliveries by name.

        again, waited: see `queue_answer`. known: if the answer is readdressed to an earlier message, the
        deliveries of the original. is_awaited: the answered message is of a current business day.
        """
        answer = add_ended_funds(connection, lei, answer)
        if again is not None:
            again = add_ended_funds(connection, lei, again)
        removed = [client for client in self._removed.values() if client.institution.lei == lei]
        clients = (*self._by_institution.get(lei, ()), *removed)
        source = answer.to[0].raw
        senders = find_senders(connection, source)
        # After a restore, or a change of the clients' files, none of them may be known as the sender.
        is_sender_lost = is_awaited and not any(client.name in senders for client in clients)

        deliveries = dict[str, PendingDelivery]()
        for client in clients:
            # A client whose format could write the original answer would get the same outcome twice.
            if client.name in known and known[client.name].written:
                continue
            # The sender always gets its answer, also if its file has been removed since.
            if client.name in senders:
                deliveries[client.name] = self._queue_for_sender(
                    connection, client, senders[client.name], answer, again, waited=waited
                )
                continue
            # A third party may read only copies, and answers to its own messages.
            if get_access_rights(client).copy_scope is not None:
                continue
            # A removed client is kept only for the answers to its own messages.
            if client in removed:
                continue
            submission = self._find_foreign_submission(
                connection, client, source, is_sender_lost=is_sender_lost
            )
            if submission is None:
                continue
            # An answer is written by the mapping that reads its message, so a client without one gets none.
            if found := client.foreign_echo(submission, _cancelled(connection, submission)):
                mapping, echo = found
                deliveries[client.name] = self.queue_for_client(connection, client, mapping, answer, echo)
        return deliveries

    def _queue_for_sender(
        self,
        connection: sqlite3.Connection,
        client: Client,
        origin: tuple[str, str],
        answer: Answer,
        again: Answer | None,
        *,
        waited: WithheldCheck,
    ) -> PendingDelivery:
        """Queue an answer for the client that sent its message. origin: that message's mapping and echo."""
        mapping, echo = origin
        reply = answer
        # A client that resends a message gets its present status. Only an API client, which stores its
        # answers, gets the rejection as a duplicate.
        if again is not None and client.answers_resends:
            reply = again
        reply = restrict_answer(connection, client, reply, self._network)
        reply = locate_in_native_fields(connection, client, mapping, reply)
        delivery = self.queue_for_client(connection, client, mapping, reply, json.loads(echo))
        # Some formats report the differences of a break in a copy of the counterparty's confirmation.
        if client.reports_differences:
            restricted = restrict_answer(connection, client, answer, self._network)
            self._queue_differing(connection, client, restricted, waited)
        return delivery

    def _find_foreign_submission(
        self, connection: sqlite3.Connection, client: Client, source: str, *, is_sender_lost: bool
    ) -> Submission | None:
        """Return an answered submission if a client gets its answers without being its known sender."""
        # If this provider carried the message, one of the firm's clients here awaits the answer: all get it.
        if is_sender_lost:
            submission = decrypted_table.submission_carried(connection, source, self.sp, by_sp=True)
            if submission is not None:
                return submission
        # A firm that has failed over to this provider no longer gets answers from the one that it sent to.
        if client.settings.backup and self.is_active_provider(connection, client.institution.lei):
            return decrypted_table.submission_carried(connection, source, self.sp, by_sp=False)
        return None

    def _queue_alleged(self, connection: sqlite3.Connection, lei: str, answer: Answer) -> None:
        """Queue an allegement for all of the institution's clients that receive them."""
        for client in self._by_institution.get(lei, ()):
            is_silent = self._is_silent(connection, client, lei)
            if (
                client.alleged_with is not None
                and not is_silent
                and get_access_rights(client).copy_scope is None
            ):
                self.queue_for_client(connection, client, client.alleged_with, answer, {})

    def is_active_provider(self, connection: sqlite3.Connection, lei: str) -> bool:
        """Return whether the institution last submitted through this provider."""
        return decrypted_table.last_provider(connection, lei) == self.sp

    def _is_silent(self, connection: sqlite3.Connection, client: Client, lei: str) -> bool:
        """Return whether a client is a backup that its institution is not using now."""
        used = decrypted_table.last_provider(connection, lei) if client.settings.backup else None
        return used not in (None, self.sp)

    def _backups(self, lei: str) -> list[str]:
        return [one.name for one in self._by_institution.get(lei, ()) if one.settings.backup]

    def queue_held_back(self, connection: sqlite3.Connection, lei: str, key_id: bytes) -> None:
        """After a failover to this provider, release the deliveries held back under a day secret."""
        delivery_table.release_held_back(connection, self._backups(lei), key_id)

    def queue_for_client(
        self,
        connection: sqlite3.Connection,
        client: Client,
        mapping: str,
        answer: Answer,
        echo: Mapping[str, str],
    ) -> PendingDelivery:
        """Queue an answer for one client, encoded by its mapping, if the mapping defines one."""
        if (
            answer.status is AnswerStatus.FUNDS_MISMATCHED
            and get_access_rights(client).copy_scope is None
            and answers_funds_together(client, mapping)
        ):
            answer = add_open_funds(connection, answer, self._network, partial(self._recorded, connection))
        answer = with_own_references(answer)
        kind = REFUSAL if answer.status is AnswerStatus.REFUSED else ANSWER
        if kind == REFUSAL:
            record_rejection(connection, client.name, answer)
        about = (kind, answer.outcome, _status_label(answer), answer.to[0].raw)
        write = partial(client.answer, mapping, answer, echo)
        repeats = partial(build_repetition_pattern, client, answer)
        return self._queue(connection, client, answer.id, about, write, repeats=repeats)

    def queue_copies(
        self,
        connection: sqlite3.Connection,
        lei: str,
        messages: Sequence[Message],
        source: str,
        waited: WithheldCheck = nothing_withheld,
        *,
        position: int | None = None,
        change: CopiedChange | None = None,
    ) -> None:
        """Queue copies of a counterparty's messages for the institution's clients that want them.

        waited: the figures withheld from earlier copies. position: of the entry; None only writes earlier
        copies again. change: None if the messages release amounts that were withheld.
        """
        like = (*messages, *((*change.earlier, *change.ended) if change else ()))[0]
        sender = next(one.lei or "" for one in (like.broker, like.investor) if one.lei != lei)
        clients = self._by_institution.get(lei, ())
        unreported: Sequence[Message] = ()
        if position is not None and change is not None and change.trade:
            # A request cancels nothing yet. But the firm must answer it, so it gets the copy of a
            # cancellation that no answer tells it of.
            unreported = list_unreported(connection, clients, messages, position)

        for client in (client for client in clients if client.settings.copies):
            scope = get_access_rights(client).copy_scope
            is_third_party = scope is not None
            # A third party that wants only agreed trades is served by `queue_third_party_copies`.
            if scope is not None and not scope.at_once:
                continue
            # A backup holds copies back until the firm turns to this provider, but not a third party's.
            is_silent = not is_third_party and self._is_silent(connection, client, lei)
            records = CopyRecords(connection, client.name, sender, lei)
            if position is None:
                planned = plan_again(client, records, messages)
            else:
                view = partial(self._recorded, connection)
                planner = CopyPlanner(ClientHoldings(client, records, view, position, like, waited))
                planned = (
                    planner.plan_entry(messages, change, unreported)
                    if change
                    else planner.plan_release(messages)
                )
            for name, kind, write in planned:
                self._queue(
                    connection, client, name, (COPY, "", kind.value, source), write, is_silent=is_silent
                )

    def queue_copies_of_staff(
        self, connection: sqlite3.Connection, submission: Submission, position: int
    ) -> None:
        """Queue copies of what a firm's staff have sent from the page, for its clients that want them.

        position: of the submission's ledger entry.
        """
        lei, source = submission.sender, submission.source
        wanting = [(one, one.for_staff) for one in self._by_institution.get(lei, ()) if one.for_staff]
        if not wanting:
            return
        # The firm's systems know what they have sent themselves. Only the staff's messages are news to them.
        if staff_name(lei) not in find_senders(connection, source):
            return
        # A mere request to cancel is not copied: the firm's system would unbook a trade that still stands.
        if _leaves_trade_agreed(connection, position):
            cancellations = []
        else:
            cancellations = [one for one in submission.messages if isinstance(one, Cancellation)]

        for client, writer in wanting:
            for cancellation in cancellations:
                about = (COPY, "", cancellation.kind.value, source)
                for copy in build_cancellation_copies(connection, writer, cancellation, lei):
                    self._queue(connection, client, f"{copy.name}-staff", about, copy.write)
            for message in writer.select_for_copy(submission.messages):
                about = (COPY, "", message.kind.value, source)
                earlier = find_replaced_message(connection, message, lei)
                write = partial(writer.copy, message, earlier=earlier)
                self._queue(connection, client, f"{digest(message)[:32]}-staff", about, write)

    def queue_third_party_copies(self, connection: sqlite3.Connection, lei: str, result: Result) -> None:
        """Queue drop copies, and a broker's calculated confirmations, when a trade is agreed or that ends."""
        for client in self._by_institution.get(lei, ()):
            for name, status, write in build_drop_copies(connection, client, result, self._network):
                self._queue(connection, client, name, (COPY, result.id, status, ""), write)
            for name, status, write in build_calculated_confirmations(connection, client, result):
                about = (COPY, result.id, status, find_source(result))
                is_silent = self._is_silent(connection, client, lei)
                self._queue(connection, client, name, about, write, is_silent=is_silent)

    def list_senders(self, lei: str) -> list[str]:
        """Return the names under which an institution's messages and its custodians' arrive."""
        clients = (one.settings for one in self._by_institution.get(lei, ()))
        return list_senders(clients, lei, with_third_parties=True)

    def list_own_banks(self, lei: str) -> list[str]:
        """Return the BICs of the banks that an institution instructs itself."""
        return [bank for one in self._by_institution.get(lei, ()) for bank in one.settings.instructs_itself]

    def list_custodians(self, lei: str) -> tuple[Client, ...]:
        """Return the clients that receive an institution's settlement instructions."""
        return tuple(one for one in self._by_institution.get(lei, ()) if one.settings.instructions)

    def find_recipients(
        self, connection: sqlite3.Connection, instruction: SettlementInstruction
    ) -> list[Client]:
        """Return the custodians here that get an instruction, or its cancellation or release.

        The list is empty if none fits, and the message is then held.
        """
        # A new instruction goes to the one custodian that holds its fund now.
        original = instruction.cancels or instruction.releases
        if original is None:
            custodians = self.list_custodians(instruction.owner.lei or "")
            name = find_receiver(connection, [one.settings for one in custodians], instruction)
            return [one for one in custodians if one.name == name]
        # A cancellation or release must reach the bank that has the instruction, even if the fund has moved.
        return self.find_instructed(connection, instruction, original)

    def find_instructed(
        self, connection: sqlite3.Connection, instruction: SettlementInstruction, original: str
    ) -> list[Client]:
        """Return the custodians here that have the instruction with the reference `original`.

        instruction: that one, or its cancellation or release.
        """
        custodians = self.list_custodians(instruction.owner.lei or "")
        sent = instruction_table.read_dispatch(connection, original)
        # An earlier release recorded no recipients. Its deliveries name them, if it ran on this store.
        if not sent.recipients:
            instructed = [one for one in custodians if _was_instructed(connection, one, original)]
            return instructed or self.list_holders(connection, instruction)

        by_name = [one for one in custodians if one.name in sent.recipients]
        # This provider sent it (the sender is empty until the record is back from the ledger), so the names
        # are its own.
        is_own = sent.sender in ("", self.sp)
        if is_own and by_name:
            return by_name

        holders = self.list_holders(connection, instruction)
        sent_bics = [bic for bic in sent.recipients.values() if bic]
        by_bic = _select_by_bic(custodians, holders, sent_bics)
        # The BIC finds a client that has been renamed since.
        if is_own:
            return by_bic
        # Another provider sent it. It may name its clients differently, so the BIC decides.
        if by_bic:
            return by_bic
        # A name, or else a holding, counts only where a BIC is missing, and so cannot contradict it.
        candidates = by_name or holders
        if not sent_bics:
            return candidates
        return [one for one in candidates if not one.settings.bic]

    def list_holders(
        self, connection: sqlite3.Connection, instruction: SettlementInstruction
    ) -> list[Client]:
        """Return the custodians here that may hold an instruction's fund, whatever its SSIs say."""
        lei = instruction.owner.lei or ""
        custodians = self.list_custodians(lei)
        names = find_holders(connection, [one.settings for one in custodians], lei, instruction.account)
        return [one for one in custodians if one.name in names]

    def is_of_other_firm(self, name: str, lei: str) -> bool:
        """Return whether a client's name now belongs to another institution."""
        return self._owners.get(name, lei) != lei

    def list_instructing_firms(self) -> list[str]:
        """Return the LEIs of the institutions that have a custodian client at this node."""
        return sorted(lei for lei in self._by_institution if self.list_custodians(lei))

    def queue_instruction(
        self,
        connection: sqlite3.Connection,
        client: Client,
        result: Result,
        instruction: SettlementInstruction,
    ) -> None:
        """Replay a message to a custodian that a release without dispatch records has sent."""
        about = (ANSWER, result.id, f"{instruction.function.value} instruction", find_source(result))
        self._queue(connection, client, instruction.reference, about, partial(client.instruct, instruction))

    def _queue_differing(
        self, connection: sqlite3.Connection, client: Client, answer: Answer, waited: WithheldCheck
    ) -> None:
        """Queue copies of mismatched confirmations, for formats that carry the differences in them."""
        for message, fund in find_mismatched_confirmations(
            connection, client.institution.lei, answer, waited
        ):
            without_uti = fund.model_copy(update={"uti": None})  # keeps copy ids as in earlier releases
            name = f"{digest(message)[:32]}-{digest(without_uti)[:16]}"
            about = (COPY, answer.outcome, message.kind.value, answer.to[0].raw)
            write = partial(client.copy_with_differences, message, fund.differences)
            self._queue(connection, client, name, about, write)

    def _queue(
        self,
        connection: sqlite3.Connection,
        client: Client,
        name: str,
        about: tuple[str, str, str, str],
        write: Callable[[], list[bytes]],
        *,
        is_silent: bool = False,
        repeats: Callable[[bytes], str] | None = None,
    ) -> PendingDelivery:
        """Queue what `write` gives: see PendingDelivery."""
        is_past = self._is_replaying()
        due = PendingDelivery(client.name, name, about, write, is_silent, is_past, self._work, repeats)
        if self._gathered is None:
            due.queue(connection)
        else:
            self._gathered.append(due)
        return due


def find_source(result: Result) -> str:
    """Return the client's message with whose day the deliveries to custodians are destroyed."""
    resting = chain(result.block.sources, (one for fund in result.funds for one in fund.sources))
    return next((one.raw for one in resting), "")


def _leaves_trade_agreed(connection: sqlite3.Connection, position: int) -> bool:
    """Return whether an agreed trade still stands after the entry at a ledger position."""
    standing = (TradeStatus.CHANGE_REQUESTED, TradeStatus.MATCH_AGREED)
    outcomes = outcome_table.results_at(connection, position)
    return any(isinstance(one, Result) and one.status in standing for one in outcomes)


def _select_by_bic(custodians: Sequence[Client], holders: Sequence[Client], bics: list[str]) -> list[Client]:
    """Select the custodians that stand for the banks with these BICs. holders: those that hold the fund."""
    same_bank = [one for one in custodians if one.settings.bic and is_among(one.settings.bic, bics)]
    # A bank may have several client files, each for some of the funds.
    if holding := [one for one in same_bank if one in holders]:
        return holding
    # The fund has left that bank. One file is enough to reach it, and a second would repeat the message.
    return same_bank[:1]


def _was_instructed(connection: sqlite3.Connection, custodian: Client, reference: str) -> bool:
    """Whether a custodian was given an instruction here. The names are those of PendingDelivery.queue."""
    return delivery_table.exists(connection, f"{reference}-0-{custodian.name}")


def _cancelled(connection: sqlite3.Connection, submission: Submission) -> Submission | None:
    """Return the submission that a cancellation cancels; None if unknown or no cancellation."""
    first = submission.messages[0]
    if not isinstance(first, Cancellation):
        return None
    found = decrypted_table.submissions_with(connection, first.cancels, submission.sender)
    return next(
        (
            one
            for one in found
            if any(m.reference == first.cancels and has_same_parties(m, first) for m in one.messages)
        ),
        None,
    )


def _status_label(answer: Answer) -> str:
    is_final = answer.finality is Finality.FINAL
    return answer.status.value if is_final else f"{answer.finality.value} {answer.status.value}"
