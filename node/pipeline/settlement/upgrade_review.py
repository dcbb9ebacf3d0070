"""Compares inherited instructions with the agreed records after an upgrade, and raises their alarms.

A replay of the ledger derives instructions by this release's rules. Where an earlier release sent others, the
review puts them on the ledger, so that a restored node, a standby and other providers know what is live.
"""

import sqlite3
from typing import Final

from adapters.messages import CodedText
from canonical.contracts.facade import account_key
from canonical.encoding import canonical_bytes
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.next_step import Standing, list_changes
from canonical.trade_ids import plain_id
from node.consortium.network.network_file import Network
from node.core.store import instruction_table
from node.core.store.alarms import sync_alarms
from node.core.store.decrypted_table import last_provider
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.publishing.outbox import queue_custodian
from node.pipeline.publishing.standby_updates import discard_replayed
from node.pipeline.settlement.holds import clear_hold
from node.pipeline.settlement.inherited_instructions import (
    find_inherited,
    list_differing,
    mark_inherited,
    take_unreviewed,
)
from node.pipeline.settlement.instructor import SettlementInstructor, store_instruction
from node.pipeline.settlement.notes import HandoverInstruction, InheritedFundNote
from node.pipeline.settlement.records import InstructionRecord, find_instruction, load_instructions

REVIEWED_AT_ONCE: Final = 100  # instructions in one transaction
_ALARM: Final = "instruction differs/"
_PLACE: Final = "SELECT number, position, latest FROM instruction WHERE reference = ?"


def review_inherited(
    connection: sqlite3.Connection, instructor: SettlementInstructor, sp: str, network: Network
) -> None:
    """Review the next inherited instructions, and raise an alarm for each that awaits a decision."""
    found = (find_instruction(connection, one) for one in take_unreviewed(connection, REVIEWED_AT_ONCE))
    records = [one for one in found if one is not None]
    for lei, trade in dict.fromkeys((one.institution, one.trade) for one in records):
        instructor.advance(connection, lei, trade)
    for record in records:
        if last_provider(connection, record.institution) == sp and record.institution in network.served_by(
            sp
        ):
            _publish(connection, record)
    alarms = {
        f"{_ALARM}{reference}": CodedText(
            "alarm_instruction_differs",
            name=network.by_lei[lei].name if lei in network.by_lei else lei,
            reference=reference,
            trade=trade,
        )
        for reference, lei, trade in list_differing(connection)
    }
    sync_alarms(connection, _ALARM, alarms)


def _publish(connection: sqlite3.Connection, last: InstructionRecord) -> None:
    """Put a fund's instructions on the ledger, unless a replay gives the same."""
    key = account_key(last.instruction.account)
    records = load_instructions(connection, last.institution, last.trade)[key]
    known = find_inherited(connection, last.instruction.reference)
    if known is not None and (known.changes or any(one.is_taken_back for one in records) or len(records) > 1):
        note = InheritedFundNote(
            upto=known.upto, instructions=tuple(_describe(connection, one) for one in records)
        )
        queue_custodian(connection, last.institution, canonical_bytes(note))


def _describe(connection: sqlite3.Connection, record: InstructionRecord) -> HandoverInstruction:
    statement = declare(_PLACE, "instruction", text=1)
    [(number, position, latest)] = fetch_all(connection, statement, record.instruction.reference)
    return HandoverInstruction(
        trade=plain_id(record.trade),
        account=account_key(record.instruction.account),
        number=number,
        position=position,
        latest=latest,
        standing=record.standing,
        instruction=record.instruction,
        answers=(),  # they are on the ledger already
    )


def adopt_inherited(
    connection: sqlite3.Connection, instructor: SettlementInstructor, lei: str, note: InheritedFundNote
) -> None:
    """Replace the instructions that this node has derived for a fund by those that were really sent."""
    first = find_instruction(connection, note.instructions[0].instruction.reference)
    if first is None or first.institution != lei:
        return  # the trade's day is destroyed, or was never readable here
    key = account_key(first.instruction.account)
    sent = {one.instruction.reference: one for one in note.instructions}
    for record in load_instructions(connection, lei, first.trade)[key]:
        _discard_derived(connection, record, sent.get(record.instruction.reference))
    for reference, one in sent.items():
        store_instruction(connection, lei, one)
        if (stored := find_instruction(connection, reference)) is not None:  # later responses count too
            instruction_table.set_standing(connection, reference, stored.standing.value)
    mark_inherited(connection, note.instructions[-1].instruction.reference, note.upto)
    instructor.advance(connection, lei, first.trade)


def _discard_derived(
    connection: sqlite3.Connection, record: InstructionRecord, sent: HandoverInstruction | None
) -> None:
    """Delete a derived instruction, with the replayed messages that its custodian never got."""
    reference = record.instruction.reference
    if (
        sent is None
        or sent.standing is Standing.INCOMPLETE
        or list_changes(record.instruction, sent.instruction)
    ):
        discard_replayed(connection, reference)
        clear_hold(connection, reference)
    if sent is None or sent.latest == sent.position:
        discard_replayed(connection, cancellation_reference(reference))
    instruction_table.delete(connection, reference)
