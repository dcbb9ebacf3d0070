"""Decide whether a client's message goes on, waits for an unknown code, or supersedes one that waits.

A waiting message has had no effect. When reference data changes it is parsed again from its bytes, and takes
the usual route. At its deadline it takes that route too, and so gets the usual rejection.

"Pending", and the answer to its cancellation, come from `resume`: by then the journal is on the ledger.
"""

import sqlite3
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC
from typing import Final

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from canonical.answer import AnswerStatus
from canonical.message import Cancellation
from canonical.problems import Rule
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store import part_table, raw_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.fingerprints import CONTENT
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, UnresolvedMessage
from node.pipeline.history import waiting_messages
from node.pipeline.history.message_state import MessageState, is_processed, mark_superseded, record_message
from node.pipeline.history.references import ResolvedReference, resolve
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage, WaitingMessage
from node.pipeline.inbound.arrival_progress import ArrivalState
from node.pipeline.inbound.decisions import Action, Intent, requires
from node.pipeline.inbound.doubts.keeper import DoubtDesk
from node.pipeline.inbound.failed_messages import list_replaced
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.part_records import CancellationRequest, DroppedPart
from node.pipeline.inbound.part_replies import reject_set_key
from node.pipeline.inbound.unknown_codes.corrected_trade import describe_unapplied, find_corrected_trade
from node.pipeline.inbound.unknown_codes.inspection import Inspection, MessageInspector, TradeItem
from node.pipeline.inbound.unknown_codes.journal import WaitingJournal, drop_parts
from node.pipeline.inbound.unknown_codes.relations import (
    is_resend,
    must_follow,
    reuses_reference,
    would_mix_sets,
)
from node.pipeline.inbound.unknown_codes.replies import (
    REQUESTED,
    answer_waiting,
    reject_waiting,
)
from node.pipeline.inbound.unknown_codes.restatements import (
    RestatementFinder,
    describe_booking,
    note_follower,
)
from node.pipeline.inbound.unknown_codes.supersession import (
    find_cancelled_notice,
    find_original,
    find_repeated,
    list_addressed,
    list_early_corrections,
    list_ended,
    list_withdrawn_groups,
    may_overtake,
    resolve_for,
    retarget,
)
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.retryable import queue_reply
from node.pipeline.trade_notes.doubt_records import DoubtState

WAITING_MAX: Final = 2_000  # messages of one institution
_CODES_NAMED: Final = 3  # in an answer


class WaitingGate:
    """Screens messages before they are processed. Used by one store job at a time.

    journal: None in tools without a ledger. checked: for each arrival, the state of reference data and
    deadline in which its waiting messages could not go on.
    """

    def __init__(
        self,
        parser: Callable[[], MessageParser],
        clients: Mapping[str, Client],
        deliveries: DeliveryRouter,
        parts: PartAssembler,
        doubts: DoubtDesk,
    ) -> None:
        self._doubts = doubts
        self.journal: WaitingJournal | None = None
        self.checked: dict[int, object] = {}
        self._time_zone: Callable[[], str] = lambda: parser().directory.network.time_zone
        self._clients = clients
        self._deliveries = deliveries
        self._parts = parts
        self._inspector = MessageInspector(parser, parts)
        self._behind: dict[str, set[int]] = {}  # by source: the arrivals that wait for that message
        self._institutions = set[str]()  # those with a waiting message
        self._unrecorded: dict[int, str] = {}  # of the batch: arrivals for the journal, with their LEI
        self._restatements: dict[str, RestatementFinder] = {}  # of the batch, by LEI
        self._now = 0

    def begin_batch(self, connection: sqlite3.Connection) -> None:
        """Prepare for a batch of messages."""
        self._institutions, self._unrecorded = waiting_messages.list_institutions(connection), {}
        self._now, self._restatements = epoch_microseconds(), {}

    def end_batch(self, connection: sqlite3.Connection) -> None:
        """Record the batch's waiting messages on the ledger, behind its submissions."""
        if self.journal is not None:
            for raw, lei in self._unrecorded.items():
                self.journal.record_arrival(connection, lei, raw, self._time_zone())

    def end_slice(self, connection: sqlite3.Connection, raw: int, *, is_last: bool) -> None:
        """Have a long arrival recorded only after its last slice, because a record holds all its bytes."""
        if not is_last:
            self._unrecorded.pop(raw, None)
        elif waiting := waiting_messages.list_in_arrival(connection, raw):
            self._unrecorded[raw] = waiting[0].institution

    def is_concerned(self, connection: sqlite3.Connection, client: Client, item: object) -> bool:
        """Return whether a message needs screening."""
        if client.settings.drop_copy or not client.settings.link.answers:
            return False
        if client.institution.lei in self._institutions:
            return True
        if not client.settings.unknown_code_wait_seconds:  # its held parts can be superseded all the same
            cited = (resolve(connection, client.sender, one) for one in list_replaced(client, item))
            return any(one.ended for one in cited)
        if isinstance(item, ParsedSubmission):
            if load_control_values(item.echo).unknown_security:
                return True
            first = item.submission.messages[0]
            names = (first.reference, first.cancels if isinstance(first, Cancellation) else first.replaces)
            return any(resolve(connection, client.sender, name).records for name in names if name)
        if isinstance(item, UnchangedSubmission):
            return bool(resolve(connection, client.sender, item.reference).records)
        return self._inspector.may_lack_code(client, item)

    def screen(
        self, connection: sqlite3.Connection, client: Client, raw: int, item: TradeItem
    ) -> TradeItem | None:
        """Return what to process for a new message; None if it waits."""
        found, related = self._inspect(connection, client, item)
        seconds, outline = client.settings.unknown_code_wait_seconds, found.outline
        if isinstance(item, UnresolvedMessage) and would_mix_sets((client.name, item.name), outline, related):
            return reject_set_key(client, item, self._parts.read_alone(client, item).mapped, outline.group)
        if not (found.is_sound or outline.is_fragment) or (found.codes and not seconds):
            return found.item
        own = resolve(connection, client.sender, outline.reference, outline.counterparty)
        cited = resolve(connection, client.sender, outline.target, outline.counterparty)
        repeated = find_repeated(own, outline)
        is_plain = not (found.codes or related or repeated or cited.ended)
        if is_plain or is_processed(connection, item.source, client.name):
            return item
        _, last = waiting_messages.count_waiting(connection, client.institution.lei)
        new = WaitingMessage(
            client=client.name,
            source=item.source,
            raw=raw,
            institution=client.institution.lei,
            turn=max(self._now, last + 1),
            deadline=self._now + round(seconds * 1_000_000),
            mapping=item.name,
            echo=client.echo(item.name, item.decoded) if isinstance(item, UnresolvedMessage) else item.echo,
            outline=outline,
            original=outline.target,
        )
        if repeated and not client.restates(item.name) and requires(Action.REJECT, Intent.NEW, own):
            return reject_waiting(client, new, CodedText("waiting_reused", by=repeated.by), Rule.NOT_ALLOWED)
        if reply := self._screen_late(connection, new, related, cited):
            if outline.is_fragment and all(one.group != new.group for one in related):
                drop_parts(connection, new)
            return reply
        if outline.target and (found.is_partial or not found.is_sound):
            # A correction in fragments supersedes its target only once it is complete and valid.
            related = [one for one in related if one.outline.reference == outline.reference]
        return self._admit(connection, new, item, found, self._reject_early(connection, new, related))

    def _reject_early(
        self, connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
    ) -> list[WaitingMessage]:
        """Reject waiting corrections that overtook a new one, as matching would; return the other messages.

        They would go on before it, and become a second trade.
        """
        client, early = self._clients[new.client], list_early_corrections(connection, new, related)
        for one in early:
            drop_parts(connection, one)
            self.end(connection, one)
            raw_table.release_held(connection, ArrivalState.ANSWERED, one.raw)
            text = CodedText("waiting_too_early", reference=new.outline.reference)
            self._queue(connection, one, reject_waiting(client, one, text, Rule.UNKNOWN_REFERENCE))
        return [one for one in related if one not in early]

    def _screen_late(
        self,
        connection: sqlite3.Connection,
        new: WaitingMessage,
        related: Sequence[WaitingMessage],
        cited: ResolvedReference,
    ) -> DirectReply | None:
        """Answer a message that would double, revive or overwrite a trade. cited: its target."""
        client, outline = self._clients[new.client], new.outline
        if not client.restates(new.mapping) and any(
            reuses_reference(outline, one.outline) for one in related
        ):
            return reject_waiting(client, new, CodedText("waiting_other_order"), Rule.NOT_ALLOWED)
        if len(list_addressed(connection, new, related)) > 1:
            return reject_waiting(client, new, CodedText("waiting_ambiguous"), Rule.UNKNOWN_REFERENCE)
        if not outline.target and (early := list_early_corrections(connection, new, related)):
            old = SupersededMessage(source=new.source, outline=outline, by=early[0].outline.reference)
            self._remember(connection, new, old)
            text = CodedText("waiting_superseded", by=old.by)
            return answer_waiting(client, new, AnswerStatus.RECEIVED, text)
        if not cited.ended or cited.submitted:
            return None
        intent = Intent.CANCELLATION if outline.is_cancellation else Intent.REPLACEMENT
        is_exempt = client.restates(new.mapping) or client.is_cumulative(new.mapping)
        is_late = not is_exempt and requires(Action.REJECT, intent, cited)
        last = cited.find_successor([outline.reference]) if is_late else None
        if last and not list_ended(connection, new, related):
            code = "waiting_target_cancelled" if last.is_cancelled else "waiting_target_replaced"
            text = CodedText(code, reference=outline.target, by=last.by)
            return reject_waiting(client, new, text, Rule.UNKNOWN_REFERENCE)
        for old in cited.ended:
            if not old.by and not is_resend(outline, old.outline):
                update = {"by": outline.reference, "is_cancelled": outline.is_cancellation}
                self._remember(connection, new, old.model_copy(update=update))
        return None

    def _admit(
        self,
        connection: sqlite3.Connection,
        new: WaitingMessage,
        item: TradeItem,
        found: Inspection,
        related: Sequence[WaitingMessage],
    ) -> TradeItem | None:
        """End the messages that a new one supersedes; return what to process, or None if it waits."""
        client, ended = self._clients[new.client], list_ended(connection, new, related)
        if new.outline.is_cancellation and any(one.kind == "counterparty" for one in found.codes):
            if find_original(connection, new, ended) if ended else new.original or not related:
                return found.item  # rejected: no new guest can have the message that it cancels
        if ended:
            new = self._supersede(connection, new, ended, found)
            if new.outline.is_fragment:  # it was inspected with the superseded message's fragments
                found = self._inspector.inspect(connection, client, item)
        cited = resolve_for(connection, new, new.original)
        is_request = ended[0].is_request if ended else cited.is_agreed(or_queued=True)
        new = new.model_copy(update={"codes": found.codes, "is_request": is_request})
        ahead = self._find_ahead(connection, new, [one for one in related if one not in ended])
        self._note_parts(connection, new, related)
        if not found.is_sound or not (found.codes or ahead or _cancels_waiting(new)):
            return _retarget(found.item, new)
        if waiting_messages.count_waiting(connection, new.institution)[0] >= WAITING_MAX:
            return found.item if found.codes else reject_waiting(client, new, CodedText("waiting_too_many"))
        self._unrecorded[new.raw] = new.institution
        new = new.model_copy(update={"corrects": find_corrected_trade(connection, client, new)})
        if isinstance(found.item, ParsedSubmission) and not found.codes:
            new = new.model_copy(update={"booking": describe_booking(found.item.submission)})
        waiting_messages.save(connection, new)
        self._raise_doubt(connection, new, found)
        if new.displaces_part:
            self._drop_held(connection, new, new.outline.reference, number=new.outline.number)
        self._institutions.add(new.institution)
        return None

    def _raise_doubt(self, connection: sqlite3.Connection, one: WaitingMessage, found: Inspection) -> None:
        """Hold what a waiting message may mean, as its rejection would."""
        client = self._clients[one.client]
        if not _cancels_waiting(one) and not one.outline.is_response:
            reply = describe_unapplied(client, one, found)
            self._doubts.open(connection, client).take_reply(reply, DoubtState.WAITING, arrival=one.raw)

    def resume(
        self, connection: sqlite3.Connection, one: WaitingMessage, item: TradeItem | None
    ) -> TradeItem | None:
        """Return what to process for a waiting message, and then to `end`; None if it goes on waiting.

        item: the message, parsed again; None if the client's present settings no longer read it.
        """
        client = self._clients[one.client]
        if _cancels_waiting(one):
            old = SupersededMessage(
                source=one.source, outline=one.outline, by=one.outline.reference, is_cancelled=True
            )
            self._remember(connection, one, old)
            text = CodedText("waiting_cancelled", reference=one.outline.target)
            return answer_waiting(client, one, AnswerStatus.CANCELLED, text)
        if item is None:
            return reject_waiting(client, one, CodedText("waiting_unreadable"))
        found = self._inspector.inspect(connection, client, item, one.outline)
        if not found.is_sound or (found.codes and one.deadline <= self._now):
            return found.item
        if one.codes and one.deadline <= self._now:  # a lost host may have rejected it already
            if one.outline.is_fragment:
                drop_parts(connection, one)
            return reject_waiting(client, one, CodedText("waiting_too_late"))
        if by := self._find_restatement(connection, one, found):
            return reject_waiting(client, one, CodedText("waiting_restated", by=by), Rule.NOT_ALLOWED)
        ahead = self._find_ahead(connection, one, self._list_related(connection, client, one.outline.names))
        if not found.codes and ahead is None:
            return _retarget(found.item, one)
        if found.codes != one.codes:
            party = {"counterparty": one.outline.counterparty or found.outline.counterparty}
            one = one.model_copy(
                update={"codes": found.codes, "outline": one.outline.model_copy(update=party)}
            )
            waiting_messages.save(connection, one)
        self._raise_doubt(connection, one, found)  # a restored store may lack it
        self._announce(connection, one, ahead)
        return None

    def _find_restatement(
        self, connection: sqlite3.Connection, one: WaitingMessage, found: Inspection
    ) -> str | None:
        """Name the message that has booked a waiting one's trade again, once its codes are known."""
        item, lei = _retarget(found.item, one), one.institution
        if not one.codes or found.codes or not isinstance(item, ParsedSubmission):
            return None
        if lei not in self._restatements:
            self._restatements[lei] = RestatementFinder(connection, lei)
        return self._restatements[lei].find(one, item.submission)

    def end(self, connection: sqlite3.Connection, one: WaitingMessage) -> None:
        """End a message's wait, and have the messages behind it checked again."""
        waiting_messages.delete(connection, one)
        # The other parts of a correction are still to come.
        if not (one.original and part_table.list_held(connection, one.group)):
            self._doubts.open(connection, self._clients[one.client]).end_wait(one.source)
        if one.outline.group:
            self._parts.reset_overdue()
        for raw in self._behind.pop(one.source, ()):
            self.checked[raw] = None
        is_late = bool(one.codes) and one.deadline <= self._now
        if self.journal is not None:
            self.journal.record_end(connection, one, is_late=is_late)
        if is_late and one.deadline and not one.original:  # no deadline: a restore repeats the rejection
            self._remember(connection, one, SupersededMessage(source=one.source, outline=one.outline))

    def _inspect(
        self, connection: sqlite3.Connection, client: Client, item: TradeItem
    ) -> tuple[Inspection, list[WaitingMessage]]:
        """Inspect a new message, and list the waiting ones that may relate to it."""
        found = self._inspector.inspect(connection, client, item)
        if client.institution.lei not in self._institutions:
            return found, []
        target = found.outline.target
        groups = resolve(connection, client.sender, target).groups if target else []
        related = self._list_related(connection, client, found.outline.names.union(one[2] for one in groups))
        if found.lacks_party:
            named = (one for one in related if must_follow(found.outline, one) or one.group in groups)
            parties = {one.outline.counterparty or one.outline.party_code: one.outline for one in named}
            if len(codes := parties.keys() - {""}) == 1:
                found = self._inspector.inspect(connection, client, item, parties[codes.pop()])
        return found, related

    def _list_related(
        self, connection: sqlite3.Connection, client: Client, names: set[str]
    ) -> list[WaitingMessage]:
        """List the institution's waiting messages with one of these names, and their waiting parts."""
        related = waiting_messages.list_named(connection, client.institution.lei, names)
        if groups := {one.outline.group for one in related} - names - {""}:
            related = waiting_messages.list_named(connection, client.institution.lei, names | groups)
        return [one for one in related if one.client in self._clients]

    def _find_ahead(
        self, connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
    ) -> WaitingMessage | None:
        """Return the last waiting message that a message must not overtake."""
        may_wait = self._clients[new.client].settings.unknown_code_wait_seconds
        earlier = (one for one in related if one.turn < new.turn and (may_wait or one.client == new.client))
        ahead = (one for one in reversed(list(earlier)) if must_follow(new.outline, one))
        return next((one for one in ahead if not may_overtake(connection, new, one)), None)

    def _supersede(
        self,
        connection: sqlite3.Connection,
        new: WaitingMessage,
        ended: Sequence[WaitingMessage],
        found: Inspection,
    ) -> WaitingMessage:
        """End waiting messages, and return the new one with the turn and the target that it inherits."""
        is_whole = found.is_sound and not found.is_partial  # with the fragments held under its reference
        outline, original = new.outline, find_original(connection, new, ended)
        original = original or find_cancelled_notice(connection, found.item, ended[0])
        whole = list_withdrawn_groups(connection, new, ended)
        is_cancelled = outline.is_cancellation and not original
        for one in ended:
            if one.outline.is_fragment:
                if not (is_whole and outline.is_fragment and one.group == new.group):
                    drop_parts(connection, one)
            elif one.group in whole:
                self._drop_held(connection, one, outline.reference, is_cancelled=is_cancelled)
            self.end(connection, one)
            note_follower(connection, one)
            raw_table.release_held(connection, ArrivalState.ANSWERED, one.raw)
            if (one.outline.content or one.source) != (outline.content or new.source):
                is_named = outline.target == one.outline.reference != outline.reference
                old = SupersededMessage(
                    source=one.source,
                    outline=one.outline,
                    by=outline.reference,
                    is_cancelled=is_cancelled,
                    is_overwritten=is_resend(outline, one.outline) and not is_named,
                )
                self._remember(connection, one, old)
            if (one.client, one.outline.reference) != (new.client, outline.reference):
                status = AnswerStatus.CANCELLED if is_cancelled else AnswerStatus.RECEIVED
                self._reply(connection, one, status, CodedText("waiting_superseded", by=outline.reference))
        return new.model_copy(update={"turn": ended[0].turn, "original": original})

    def _drop_held(
        self,
        connection: sqlite3.Connection,
        one: WaitingMessage,
        by: str,
        *,
        is_cancelled: bool = False,
        number: int | None = None,
    ) -> None:
        """Drop the numbered parts that are held for a waiting one, and record their end. number: only it."""
        client = self._clients[one.client]
        for part in part_table.list_held(connection, one.group, number):
            item = self._parts.decoded.open(connection, client, one.mapping, part)
            target = part.reference if number is None else ""
            self.record_part(connection, client, DroppedPart(part.raw, item, by, target, is_cancelled))
        drop_parts(connection, one, number)

    def record_part(self, connection: sqlite3.Connection, client: Client, part: DroppedPart) -> None:
        """Record the end of a part that waited for the rest of its set."""
        item, outline = part.item, self._inspector.inspect(connection, client, part.item).outline
        is_named = part.is_cancelled or part.target == outline.reference != part.by
        old = SupersededMessage(
            source=item.source,
            outline=outline,
            by=part.by,
            is_cancelled=part.is_cancelled,
            is_overwritten=not is_named,
        )
        if outline.kinds:
            self.record_ended(
                connection, client, old, part.raw, item.name, client.echo(item.name, item.decoded)
            )

    def record_cancellation(
        self, connection: sqlite3.Connection, client: Client, raw: int, asked: CancellationRequest
    ) -> None:
        """Record a cancellation of held parts: its resend must not cancel a later set."""
        own, content = asked.source, asked.echo.get(CONTENT, "")
        outline = MessageOutline(
            reference=own.reference, kinds=(own.kind,), target=asked.cancels, content=content
        )
        old = SupersededMessage(source=own.raw, outline=outline, by=own.reference, is_cancelled=True)
        self.record_ended(connection, client, old, raw, asked.mapping, asked.echo)

    def _remember(self, connection: sqlite3.Connection, one: WaitingMessage, old: SupersededMessage) -> None:
        self.record_ended(connection, self._clients[one.client], old, one.raw, one.mapping, one.echo)

    def record_ended(
        self,
        connection: sqlite3.Connection,
        client: Client,
        old: SupersededMessage,
        raw: int,
        mapping: str,
        echo: dict[str, str],
    ) -> None:
        """Record a superseded message: matching would take its resend for a new trade."""
        name, state = old.outline.reference, MessageState.ANSWERED
        record_message(
            connection, old.source, client.name, state, mapping=mapping, echo=echo, raw=raw, reference=name
        )
        detail = old.model_dump_json(exclude_defaults=True)
        mark_superseded(connection, old.source, client.name, detail)
        if old.by:
            self._doubts.open(connection, client).end_rejected(old.source)
        if self.journal is not None:
            lei = client.institution.lei
            self.journal.record_superseded(connection, lei, raw, detail, self._time_zone())

    def _note_parts(
        self, connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
    ) -> None:
        """Have the journal record the parts that are held for a waiting one."""
        if new.outline.group:
            is_first = all(one.group != new.group for one in related)
            held = part_table.list_held(connection, new.group) if is_first else []
            self._unrecorded |= dict.fromkeys((*(part.raw for part in held), new.raw), new.institution)

    def _announce(
        self, connection: sqlite3.Connection, one: WaitingMessage, ahead: WaitingMessage | None
    ) -> None:
        """Answer "pending", unless this store has done so."""
        if one.codes:
            codes = ", ".join(code.code for code in one.codes[:_CODES_NAMED])
            until = f"{from_microseconds(one.deadline).astimezone(UTC):%Y-%m-%d %H:%M} UTC"
            text = CodedText("waiting_pending", codes=codes, until=until)
            original = one.corrects.references[0] if one.corrects is not None else ""
            if original and resolve_for(connection, one, original).submitted:
                text = CodedText("waiting_correction", codes=codes, until=until, original=original)
        else:
            assert ahead is not None
            self._behind.setdefault(ahead.source, set()).add(one.raw)
            text = CodedText("waiting_behind", reference=ahead.outline.reference)
        self._reply(connection, one, AnswerStatus.PENDING, text)

    def _reply(
        self, connection: sqlite3.Connection, one: WaitingMessage, status: AnswerStatus, text: CodedText
    ) -> None:
        self._queue(connection, one, answer_waiting(self._clients[one.client], one, status, text))

    def _queue(self, connection: sqlite3.Connection, one: WaitingMessage, reply: DirectReply) -> None:
        client = self._clients[one.client]
        # Every host gives this wait the same id; the same bytes sent again get another.
        answer = reply.answer.model_copy(update={"id": f"{reply.answer.id}-w{one.deadline:x}"})
        queue_reply(connection, self._deliveries, client, one.mapping, answer, one.echo | REQUESTED)


def _cancels_waiting(one: WaitingMessage) -> bool:
    """Return whether a cancellation has ended a waiting message, and so has nothing for the ledger.

    A bust still has its order's total, which must stop a later booking of the void trade.
    """
    outline = one.outline
    return outline.is_cancellation and bool(outline.target) and not one.original and not outline.order


def _retarget(item: TradeItem, one: WaitingMessage) -> TradeItem:
    """Point a message at the original, if it names a correction that was superseded while waiting."""
    if not isinstance(item, ParsedSubmission) or one.original == one.outline.target:
        return item
    return item.saying(retarget(item.submission, one.outline.target, one.original))
