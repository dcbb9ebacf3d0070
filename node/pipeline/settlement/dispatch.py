"""Queue settlement instructions for custodians, or hold them and release them later."""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeAlias

from canonical.encoding import canonical_bytes
from canonical.message import Role
from canonical.release.finding import Finding
from canonical.result import OUTCOME, Result
from canonical.settlement.instruction import Function, QuantityType, SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing, taking_back
from canonical.settlement.quantity_type import KindDoubt, KindEvidence, decide_quantity_type
from node.core.store import delivery_table, instruction_table, outcome_table
from node.pipeline.clients.client import Client
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.standby_updates import discard_replayed
from node.pipeline.settlement.attempts import attempt_message, clear_failed_attempt
from node.pipeline.settlement.hold_journal import FormerHost, HoldChange, compare_former_host
from node.pipeline.settlement.holds import (
    HoldReason,
    InstructionHold,
    clear_hold,
    record_hold,
    withdraw_unsent,
)
from node.pipeline.settlement.inherited_instructions import find_inherited, mark_inherited
from node.pipeline.settlement.party_check import PartyCheck
from node.pipeline.settlement.records import InstructionRecord, find_instruction
from node.pipeline.settlement.release_gate import ReleaseGate

FindEvidence: TypeAlias = Callable[[sqlite3.Connection, Result, str], KindEvidence]
"""Finds the evidence for the kind of security in a trade's messages, for one institution."""

_PLACE: Final = "JJSDJPJT"
_WRITABLE: Final = {
    "agent": "AAAAJPJT",
    "participant": "1",
    "account": "1",
    "account_name": "A",
    "cash_agent": "AAAAJPJT",
    "cash_account": "1",
}
"""For each settlement detail, a value that every format can write."""


class InstructionDispatcher:
    """Sends or holds the instructions that `SettlementInstructor` has recorded. Writer thread only."""

    def __init__(
        self, deliveries: DeliveryRouter, find_evidence: FindEvidence, gate: ReleaseGate, parties: PartyCheck
    ) -> None:
        self._parties = parties
        self._gate = gate
        self._deliveries = deliveries
        self._find_evidence = find_evidence

    def send(self, connection: sqlite3.Connection, told: Result, message: SettlementInstruction) -> bool:
        """Queue a message for its custodians, or hold it; return whether it is queued."""
        lei, holds = message.owner.lei or "", list[InstructionHold | None]()
        which = (lei, told.trade, message.reference)
        is_done = attempt_message(
            connection, self._deliveries, which, lambda: holds.append(self._queue(connection, told, message))
        )
        hold = holds[0] if is_done else self._diagnose(connection, message)
        # A former host with other files may have sent it. If it did not, its journal says so.
        may_be_sent = compare_former_host(connection, self._deliveries, lei) is not FormerHost.SAME
        if hold is not None and not (may_be_sent and hold.reason is HoldReason.NO_CUSTODIAN):
            record_hold(connection, lei, message.reference, hold)
        return hold is None

    def release(self, connection: sqlite3.Connection, record: InstructionRecord, reference: str) -> None:
        """Try a held message again. reference: the instruction's own, or that of its cancellation."""
        own = record.instruction.reference
        if record.hold is not None and record.standing is Standing.CANCELLING:
            self.withdraw(connection, record)
            return
        is_wanted = record.progress.state is (
            State.HELD if reference == own else State.CANCELLATION_REQUESTED
        )
        text = instruction_table.latest_result(connection, own)
        if is_wanted and text is not None:
            told = OUTCOME.validate_json(text)
            assert isinstance(told, Result), "as asked for"
            message = record.instruction if reference == own else taking_back(record.instruction)
            if not self.send(connection, told, message):
                return
        clear_failed_attempt(connection, (record.institution, record.trade, reference))
        clear_hold(connection, reference)

    def withdraw(self, connection: sqlite3.Connection, record: InstructionRecord) -> None:
        """Cancel a held instruction. If it was instructed manually, a user must confirm that."""
        reference = record.instruction.reference
        if record.hold is not None and record.hold.reason is HoldReason.DISMISSED:
            return
        clear_failed_attempt(connection, (record.institution, record.trade, reference))
        if not self._deliveries.is_restoring():
            withdraw_unsent(connection, record.institution, reference)
        elif compare_former_host(connection, self._deliveries, record.institution) is FormerHost.UNCHECKED:
            clear_hold(connection, reference)  # no journal will end it; the ledger has any withdrawal

    def replay_change(self, connection: sqlite3.Connection, change: HoldChange) -> None:
        """Start or end a hold as the former host did, whatever this replay has decided."""
        record, reference = find_instruction(connection, change.reference), change.reference
        if record is None:
            return  # its day is destroyed
        if change.hold is not None:
            is_checked = change.hold.reason in (HoldReason.UNPROVEN, HoldReason.OVERDUE)
            findings = record.hold.findings if record.hold is not None and is_checked else ()
            for unsent in {reference, taking_back(record.instruction).reference}:
                discard_replayed(connection, unsent)
            record_hold(connection, change.institution, reference, change.hold._replace(findings=findings))
            return
        if record.standing is Standing.INSTRUCTED or reference != record.instruction.reference:
            self.release(connection, record, reference)
        clear_hold(connection, reference)

    def stop_unproven(self, connection: sqlite3.Connection, outage: int) -> list[InstructionRecord]:
        """Check the queued instructions, which a replay may have let pass; return those that are stopped.

        outage: the ledger position from which the former host was silent.
        """
        stopped = list[InstructionRecord]()

        def check(record: InstructionRecord, text: str, *, may_be_live: bool) -> None:
            stop = self._skip_disputed if may_be_live else self._hold_unsent
            if stop(connection, Result.model_validate_json(text), record):
                stopped.append(record)

        for reference, outcome in delivery_table.list_queued(connection, f"{Function.NEW.value} instruction"):
            found = outcome_table.find_text(connection, outcome)
            if not found or (record := find_instruction(connection, reference)) is None:
                continue
            (position, text), lei = found, record.institution
            may_be_live = position < outage or bool(record.answers)
            attempt = partial(check, record, text, may_be_live=may_be_live)
            if attempt_message(connection, self._deliveries, (lei, record.trade, reference), attempt):
                continue
            if not may_be_live:
                self._hold_queued(connection, record, InstructionHold(HoldReason.UNWRITABLE))
        return stopped

    def _skip_disputed(
        self, connection: sqlite3.Connection, result: Result, record: InstructionRecord
    ) -> bool:
        """Leave unproven figures that may be live to a person: a hold would end without a cancellation."""
        reference = record.instruction.reference
        if not self._gate.disputes(connection, result, record.instruction):
            return False
        delivery_table.skip_repetition(connection, reference)
        if record.is_cancellation_answered:
            delivery_table.skip_repetition(connection, taking_back(record.instruction).reference)
        if find_inherited(connection, reference) is None:
            mark_inherited(connection, reference, result.position)
        return True

    def _hold_unsent(self, connection: sqlite3.Connection, result: Result, record: InstructionRecord) -> bool:
        """Hold an instruction that has never left, if it has findings."""
        if findings := self._check(connection, result, record.instruction):
            self._hold_queued(connection, record, InstructionHold(HoldReason.UNPROVEN, findings=findings))
        return bool(findings)

    def _hold_queued(
        self, connection: sqlite3.Connection, record: InstructionRecord, hold: InstructionHold
    ) -> None:
        reference = record.instruction.reference
        for unsent in (reference, taking_back(record.instruction).reference):
            discard_replayed(connection, unsent)
        if record.standing is Standing.CANCELLING:
            self.withdraw(connection, record)
        else:
            record_hold(connection, record.institution, reference, hold)

    def _queue(
        self, connection: sqlite3.Connection, told: Result, message: SettlementInstruction
    ) -> InstructionHold | None:
        """Queue a message, or return why it is held. Raises what writing it raises."""
        custodians = self._deliveries.find_recipients(connection, message)
        if not custodians:
            return InstructionHold(HoldReason.NO_CUSTODIAN)
        if message.function is Function.CANCEL:
            message = restore_quantity_type(message)
        else:
            lists = (one.settings.securities.quantity_type(message.terms.instrument) for one in custodians)
            evidence = self._find_evidence(connection, told, message.owner.lei or "")
            kind = decide_quantity_type(message, evidence, {one for one in lists if one is not None})
            if isinstance(kind, KindDoubt):
                return InstructionHold(HoldReason.KIND_IN_DOUBT, (kind.value,))
            if findings := self._check(connection, told, message):
                return InstructionHold(HoldReason.UNPROVEN, findings=findings)
            message = replace(message, quantity_type=kind)
            if kind is QuantityType.FACE_AMOUNT or _looks_like_bond(message):  # plain shares need no record
                instruction_table.set_content(
                    connection, message.reference, canonical_bytes(message).decode()
                )
        for client in custodians:
            self._deliveries.queue_instruction(connection, client, told, message)
        return None

    def _check(
        self, connection: sqlite3.Connection, result: Result, instruction: SettlementInstruction
    ) -> tuple[Finding, ...]:
        """Run the release check. A replay leaves what the former host did not check to `stop_unproven`."""
        former = compare_former_host(connection, self._deliveries, instruction.owner.lei or "")
        if former is FormerHost.UNCHECKED:
            return ()
        findings = self._gate.check(connection, result, instruction)
        files = self._deliveries.find_recipients(connection, instruction) if former is FormerHost.SAME else ()
        return (*findings, *self._parties.check(connection, result, instruction, files))

    def _diagnose(self, connection: sqlite3.Connection, message: SettlementInstruction) -> InstructionHold:
        """Find which settlement details make a message unwritable, by trying each alone."""
        custodians = self._deliveries.find_recipients(connection, message)
        message = replace(message, quantity_type=message.quantity_type or QuantityType.UNITS)
        if not _can_write(custodians, _with_only(message, "")):
            return InstructionHold(HoldReason.UNWRITABLE)
        wrong = (name for name in _details(message) if not _can_write(custodians, _with_only(message, name)))
        return InstructionHold(HoldReason.UNWRITABLE, tuple(wrong))


def restore_quantity_type(message: SettlementInstruction) -> SettlementInstruction:
    """Add the quantity type of an instruction that an older release or another provider has sent.

    Those releases recorded none, and sent a face amount exactly when there was accrued interest.
    """
    if message.quantity_type is None and _looks_like_bond(message):
        return replace(message, quantity_type=QuantityType.FACE_AMOUNT)
    return message


def _looks_like_bond(message: SettlementInstruction) -> bool:
    return message.has_interest or message.terms.bond is not None


def _can_write(custodians: Sequence[Client], message: SettlementInstruction) -> bool:
    try:
        for client in custodians:
            client.instruct(message)
    except Exception:  # noqa: BLE001 - the error of the real message is set aside with an alarm
        return False
    return True


def _details(message: SettlementInstruction) -> Iterator[str]:
    """Yield the names of the settlement details that a message states, as in canonical.market.DETAILS."""
    if message.place is not None:
        yield "settlement_place"
    for role in Role:
        side = message.own if role is message.role else message.other
        yield from (f"{role.value}_{name}" for name in _WRITABLE if getattr(side, name, None) is not None)


def _with_only(message: SettlementInstruction, kept: str) -> SettlementInstruction:
    """Replace all settlement details except `kept` with values that every format can write."""
    for name in _details(message):
        role, _, detail = name.partition("_")
        if name == kept:
            continue
        if detail == "place":
            message = replace(message, place=_PLACE)
        else:
            which = "own" if role == message.role else "other"
            side = getattr(message, which).model_copy(update={detail: _WRITABLE[detail]})
            message = message.model_copy(update={which: side})
    return message
