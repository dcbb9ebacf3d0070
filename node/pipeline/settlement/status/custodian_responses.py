"""Process custodians' responses to settlement instructions.

A response is put on the ledger for all of the institution's providers, and takes effect from there.
"""

import datetime
import sqlite3
import zlib
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from decimal import Decimal
from functools import partial

from cbor2 import CBORDecodeError
from pydantic import TypeAdapter

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.amounts import total
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.problems import Problem, Rule
from canonical.settlement.answer import CustodianAnswer, SettledPart, Stage
from canonical.settlement.cancellation_reasons import mark_replacement
from canonical.settlement.cancelled_part import with_cancelled_part
from canonical.settlement.identifiers import release_reference
from canonical.settlement.instruction import Function, QuantityType, SettlementInstruction
from canonical.settlement.lifecycle import progress_of
from canonical.settlement.markers import Marker, as_repairable, as_still_on_hold, has_marker
from canonical.settlement.next_step import Standing
from canonical.settlement.reconciliation import ConfirmedDetails, with_discrepancies, with_tolerance
from node.consortium.encryption.cipher import (
    BadCiphertextError,
    DaySecret,
    EncryptionError,
    UnreadableRecordError,
    decrypt_entry,
)
from node.consortium.encryption.institution_secrets import InstitutionSecrets
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.profiles import find_profile
from node.core.ledger.entry import EntryKind, SealedEntry
from node.core.store import instruction_table
from node.core.store.errors import ArchivedDayError
from node.core.store.store import fetch_all
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import ParsedCustodianResponse
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.answer_pack import unpack_answers
from node.pipeline.publishing.dispatch_batch import unpack_records
from node.pipeline.publishing.outbox import queue_custodian
from node.pipeline.settlement.dispatch.dispatch import restore_quantity_type
from node.pipeline.settlement.dispatch.dispatch_reader import DispatchReader, leave_to_successor
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor, store_instruction
from node.pipeline.settlement.records.attempts import clear_failed_attempt
from node.pipeline.settlement.records.dispatch_record import decode_records, may_change_plan
from node.pipeline.settlement.records.due_messages import DueMessage, add_due, remove_due
from node.pipeline.settlement.records.holds import clear_hold, find_hold, name_withdrawal
from node.pipeline.settlement.records.in_transit import end_transit
from node.pipeline.settlement.records.notes import (
    NOTE,
    AllegementNote,
    CustodianResponseNote,
    HandoverInstruction,
    RecordedResponse,
    has_manual_reference,
)
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.settlement.status.allegements import StoredAllegement, delete_allegements, save_allegement
from node.pipeline.settlement.status.routine_answers import is_routine, keeps_plan

_ANSWER: TypeAdapter[CustodianAnswer] = TypeAdapter(CustodianAnswer)

_ANSWERS_WITH_REFERENCE = """
    SELECT answer FROM custodian_answer
    WHERE institution = ?1 AND about = ?2
    AND (reference = ?3 OR substr(reference, 1, length(?3) + 1) = ?3 || '~') ORDER BY position DESC, part DESC
"""


def queue_custodian_response(
    connection: sqlite3.Connection,
    client: Client,
    record: InstructionRecord,
    item: ParsedCustodianResponse,
) -> None:
    """Queue a custodian's single response about one of its instructions for the ledger."""
    answer = prepare_answer(connection, client, record, item)
    # A marked duplicate that changes nothing stays off the ledger: earlier releases would count it again.
    if not _is_known_duplicate(record, answer):
        queue_answer(connection, record.institution, answer)


def find_own_instruction(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, client: Client, reference: str
) -> InstructionRecord | None:
    """Load the instruction that a custodian names, if that is the bank which would get its cancellation.

    Only the instructed custodian can answer, or another bank could end an instruction that is still live.
    """
    record = find_instruction(connection, reference)
    if record is None or record.institution != client.institution.lei:
        return None
    recipients = deliveries.find_instructed(connection, record.instruction, record.instruction.reference)
    return record if any(one.name == client.name for one in recipients) else None


def check_cancelled_terms(
    record: InstructionRecord, answer: CustodianAnswer, details: ConfirmedDetails | None
) -> Problem | None:
    """Reject a cancellation of another security or direction. The instruction that it names may be live."""
    instruction = record.instruction
    if details is None or all(one.stage is not Stage.CANCELLED for one in answer.statuses):
        return None
    for field, stated, instructed in (
        ("isin", details.isin, instruction.terms.instrument.isin),
        ("movement", details.movement, instruction.movement),
    ):
        if stated and instructed and stated != instructed:
            text = CodedText("cancelled_other_instruction", instructed=str(instructed))
            return build_problem(field=field, value=str(stated), rule=Rule.STRUCTURE, text=text)
    return None


def prepare_answer(
    connection: sqlite3.Connection,
    client: Client,
    record: InstructionRecord,
    item: ParsedCustodianResponse,
) -> CustodianAnswer:
    """Give a response its form on the ledger, with what only the receiving node can tell about it."""
    answer = item.answer
    own = record.instruction.reference
    if answer.about == release_reference(own):
        # A release has no state of its own. If it is rejected, its instruction is still live, and on hold.
        answer = replace(answer, about=own, statuses=tuple(map(as_still_on_hold, answer.statuses)))
    elif answer.about == own:
        # The custodian may still repair a rejected instruction, so no provider may take it for dead.
        answer = replace(answer, statuses=tuple(map(as_repairable, answer.statuses)))
    is_requested = answer.about != own or record.standing is Standing.CANCELLED
    answer = mark_replacement(answer, is_requested=is_requested, is_replaced=record.progress.is_replaced)
    answer = with_cancelled_part(answer, item.quantity, record.instruction.quantity)

    # Other providers get only the note, so a confirmation is judged here, by this custodian's profile.
    if answer.settled is not None:
        answer = replace(answer, settled=_with_rest(answer.settled, item.before, record.instruction.quantity))
        sent = restore_as_sent(connection, record.instruction)
        profile = find_profile(client.settings.profiles, sent.place)
        answer = with_tolerance(answer, sent, profile.find_tolerance(sent.net))
        # A firm's own mapping may read no details of what has settled, which leaves none to compare.
        if item.confirms is not None:
            answer = with_discrepancies(answer, item.confirms, sent, profile.participant_scheme)
    return answer


def queue_answer(connection: sqlite3.Connection, lei: str, answer: CustodianAnswer) -> None:
    """Queue a prepared answer for the ledger, readable only by the institution's providers."""
    queue_custodian(connection, lei, canonical_bytes(CustodianResponseNote(answer=answer)))


def _with_rest(part: SettledPart, before: Decimal | None, instructed: Decimal) -> SettledPart:
    """Derive the remaining quantity from the previously settled one, to tell equal parts apart.

    Of 1,000 instructed, a part of 300 after an earlier 300 leaves 400, whereas the first has left 700.
    """
    if part.remains is not None or before is None:
        return part
    remains = total((instructed, -before, -part.quantity))
    return replace(part, remains=remains) if remains > 0 else part


def restore_as_sent(
    connection: sqlite3.Connection, instruction: SettlementInstruction
) -> SettlementInstruction:
    """Add the quantity type, unless another provider has sent the instruction without a record."""
    if not instruction_table.is_dispatched(connection, instruction.reference):
        return instruction
    return replace(
        instruction, quantity_type=restore_quantity_type(instruction).quantity_type or QuantityType.UNITS
    )


def _is_known_duplicate(record: InstructionRecord, answer: CustodianAnswer) -> bool:
    """Return whether a response is marked as a duplicate, and leaves its instruction as it is."""
    if not has_marker(answer, Marker.DUPLICATE):
        return False
    progress = partial(progress_of, record.instruction, is_cancel_requested=record.is_cancel_requested)
    return progress(record.answers) == progress((*record.answers, answer))


class CustodianResponseHandler:
    """Applies custodians' responses, dispatch records and handovers from the ledger. Writer thread only."""

    def __init__(
        self,
        network_state: NetworkState,
        secrets: InstitutionSecrets,
        instructing: SettlementInstructor,
        deliveries: DeliveryRouter,
    ) -> None:
        self._network_state = network_state
        self._secrets = secrets
        self._instructing = instructing
        self._dispatches = DispatchReader(deliveries, instructing)
        self._sp = deliveries.sp

    def may_change_instructions(self, sp: str, entry: SealedEntry) -> bool:
        """Return whether dispatch records may change instructions here, as any of another provider's may."""
        if sp != self._sp:
            return bool(self._network_state.served_by(sp) & self._network_state.served_by(self._sp))
        if (secret := self._secrets.get_opened(entry.key_id)) is None:
            return True
        try:
            return any(map(may_change_plan, unpack_records(decrypt_entry(entry, secret, sp))))
        except (EncryptionError, zlib.error, CBORDecodeError):  # `take` reports it
            return True

    def is_notable(self, connection: sqlite3.Connection, sp: str, entry: SealedEntry) -> bool:
        """Return whether a note or pack may change what match workers read. Routine answers cannot."""
        with suppress(ArchivedDayError, EncryptionError, ValueError):  # `take` reports these
            if (secret := self._secrets.find(connection, entry.key_id)) is None:
                return False
            raw = decrypt_entry(entry, secret, sp)
            notes = unpack_answers(raw) if entry.kind is EntryKind.ANSWER_PACK else [raw]
            return not all(
                is_routine(connection, secret.broker, note.answer)
                if isinstance(note, CustodianResponseNote)
                else isinstance(note, AllegementNote)
                for note in map(NOTE.validate_json, notes)
            )
        return True

    def take(self, connection: sqlite3.Connection, position: int, sp: str, entry: SealedEntry) -> None:
        """Decrypt and apply a settlement note, if this node has its key. Raises EncryptionError."""
        secret = self._secrets.find(connection, entry.key_id)
        if secret is None:
            return
        raw = self._decrypt(sp, entry, secret)
        lei = secret.broker
        if entry.kind is EntryKind.DISPATCH and (
            successor := self._network_state.moves.find_successor(lei, sp)
        ):
            leave_to_successor(connection, lei, successor, decode_records(unpack_records(raw)))
        elif entry.kind is EntryKind.DISPATCH:
            answers = self._dispatches.apply(connection, lei, sp, decode_records(unpack_records(raw)))
            for part, answer in enumerate(answers):
                response = RecordedResponse(
                    position=position, day=secret.day, answer=answer, part=part or None
                )
                _keep_answer(connection, lei, response)
            if answers:
                self._instructing.replace_withdrawn(connection, lei, [one.about for one in answers])
        else:
            self.apply_note(connection, sp, position, raw, secret)

    def open_pack(
        self, connection: sqlite3.Connection, position: int, sp: str, entry: SealedEntry
    ) -> list[Callable[[], None]]:
        """Return a call that applies each answer of a pack; none without its key. Raises EncryptionError."""
        secret = self._secrets.find(connection, entry.key_id)
        if secret is None:
            return []
        return [
            partial(self.apply_note, connection, sp, position, raw, secret, part=part)
            for part, raw in enumerate(unpack_answers(self._decrypt(sp, entry, secret)))
        ]

    def _decrypt(self, sp: str, entry: SealedEntry, secret: DaySecret) -> bytes:
        raw = decrypt_entry(entry, secret, sp)
        if secret.broker not in self._network_state.served_by(sp):
            raise BadCiphertextError(f"{sp} sent a settlement note for a firm that it does not act for")
        return raw

    def apply_note(
        self,
        connection: sqlite3.Connection,
        sp: str,
        position: int,
        raw: bytes,
        secret: DaySecret,
        *,
        part: int = 0,
    ) -> None:
        """Apply a decrypted response, allegement or handover. Raises BadCiphertextError."""
        lei = secret.broker
        try:
            note = from_canonical_bytes(NOTE, raw)
        except ValueError as error:
            raise UnreadableRecordError("not a settlement note that this release can read") from error
        match note:
            case HandoverInstruction():
                self._apply_handover(connection, lei, note)
            case AllegementNote():
                save_allegement(connection, lei, StoredAllegement(secret.day, note.report))
            case CustodianResponseNote() if not _reject_late_withdrawal(connection, lei, sp, note.answer):
                response = RecordedResponse(
                    position=position, day=secret.day, answer=note.answer, part=part or None
                )
                self._apply_answer(connection, lei, response)

    def _apply_handover(self, connection: sqlite3.Connection, lei: str, note: HandoverInstruction) -> None:
        """Import an instruction and its custodian responses handed over by another SP."""
        is_new = store_instruction(connection, lei, note)
        for one in note.answers:
            if is_new:
                _keep_answer(connection, lei, one)
            else:
                self._apply_answer(connection, lei, one)

    def _apply_answer(self, connection: sqlite3.Connection, lei: str, one: RecordedResponse) -> None:
        if _keep_answer(connection, lei, one) and not is_routine(connection, lei, one.answer):
            self._update_instruction(connection, lei, one.answer)

    def _update_instruction(self, connection: sqlite3.Connection, lei: str, answer: CustodianAnswer) -> None:
        """Store the standing that follows from a stored answer, and plan the fund's next message.

        answer: about an instruction, or about its cancellation.
        """
        record = find_instruction(connection, answer.about)
        # A note is from one institution's providers, and must not change another's instruction.
        if record is None or record.institution != lei:
            return
        own = record.instruction.reference
        is_about_instruction = answer.about == own

        # An up-to-date instruction that stays live, or has settled as instructed, makes no message due.
        if is_about_instruction and keeps_plan(connection, record):
            if record.standing is not Standing.INSTRUCTED:
                instruction_table.set_standing(connection, own, record.standing.value)
            return

        # After any answer, a cancellation need no longer wait for the instruction's delivery. If the answer
        # is about that cancellation, or the instruction is cancelled, a copy of the instruction that is still
        # queued here must not leave: it could settle after all.
        is_needless = not is_about_instruction or record.standing is Standing.CANCELLED
        end_transit(connection, own, is_needless=is_needless)
        # Neither the answered message nor its instruction is still to be sent, or it would arrive twice.
        for reference in {answer.about, own}:
            remove_due(connection, reference)
            if find_hold(connection, reference) is not None:
                clear_failed_attempt(connection, (lei, record.trade, reference))
                clear_hold(connection, reference)

        instruction_table.set_standing(connection, own, record.standing.value)
        instruction_table.touch_instructions(connection, (own,))
        # The answer may make a message due, as a confirmed cancellation does the replacement.
        self._instructing.advance(connection, lei, record.trade, record.fund_key)

    def forget(self, connection: sqlite3.Connection, lei: str, day: datetime.date) -> None:
        """Delete an institution's custodian responses of a destroyed day."""
        self._dispatches.forget(connection, lei, day)
        delete_allegements(connection, lei, day)
        connection.execute(
            "DELETE FROM custodian_answer WHERE institution = ? AND day = ?", (lei, day.isoformat())
        )


def _reject_late_withdrawal(
    connection: sqlite3.Connection, lei: str, sp: str, answer: CustodianAnswer
) -> bool:
    """Return whether `sp` withdraws as unsent what has just been dispatched. It must then cancel it."""
    record = (
        find_instruction(connection, answer.about)
        if answer.reference == name_withdrawal(answer.about)
        else None
    )
    if record is None or record.institution != lei:
        return False
    sent = instruction_table.read_dispatch(connection, record.instruction.reference).functions
    is_late = Function.NEW in sent and Function.CANCEL not in sent
    if is_late:
        add_due(connection, DueMessage(answer.about, record.instruction.reference, lei, sp))
    return is_late


def _keep_answer(connection: sqlite3.Connection, lei: str, one: RecordedResponse) -> bool:
    """Store a custodian's response; return whether it was new.

    Some custodians reuse one reference, so a duplicate needs identical content: that of the last response, or
    of any settlement, which must not count twice. A reversed settlement can settle again.
    """
    answer, text = one.answer, canonical_bytes(one.answer).decode()
    earlier = [
        known
        for (known,) in fetch_all(connection, _ANSWERS_WITH_REFERENCE, lei, answer.about, answer.reference)
    ]
    if text in (earlier[:1] if answer.settled is None else _since_the_opposite(earlier, answer)):
        return False
    place = f"{one.position}.{one.part}" if one.part else one.position
    name = f"{answer.reference}~{place}" if earlier else answer.reference
    names = (one.position, lei, one.day.isoformat(), answer.about, name)
    query = "INSERT OR IGNORE INTO custodian_answer VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
    row = (*names, text, has_manual_reference(answer), one.part or 0)
    return bool(connection.execute(query, row).rowcount)


def _since_the_opposite(earlier: list[str], answer: CustodianAnswer) -> Iterator[str]:
    """Yield the responses since the last reversal or, for a reversal, since the last settlement.

    After a settlement of 300 and its reversal, a further settlement of 300 is no repeat of the first.
    """
    for text in earlier:
        known = _ANSWER.validate_json(text)
        if known.settled is not None and known.takes_back is not answer.takes_back:
            return
        yield text
