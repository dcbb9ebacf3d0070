"""Compares inherited instructions with the agreed records after an upgrade, and raises their alarms.

The review also puts their dispatch records on the ledger, which the earlier release did not, so that a
restored node, a standby and other providers know what is live, and where.

A second review finds the instructions that an earlier release took for dead, although they were replaced.
"""

import sqlite3
from dataclasses import replace
from typing import Final

from adapters.messages import CodedText
from canonical.contracts.facade import account_key
from canonical.settlement.cancellation_reasons import CAN_STILL_SETTLE
from node.consortium.network.network_file import Network
from node.core.store import instruction_table
from node.core.store.alarms import sync_alarms
from node.core.store.decrypted_table import last_provider
from node.core.store.store import read_setting, save_setting
from node.pipeline.settlement.checks.inherited_instructions import (
    find_inherited,
    list_differing,
    take_unreviewed,
)
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.records.dispatch_record import describe_past, publish_record
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction, load_instructions

REVIEWED_AT_ONCE: Final = 100  # instructions in one transaction
_ALARM: Final = "instruction differs/"
_REPLACED_REVIEWED: Final = "replaced instructions reviewed"


def review_inherited(
    connection: sqlite3.Connection, instructor: SettlementInstructor, sp: str, network: Network
) -> None:
    """Review the next inherited instructions, and raise an alarm for each that awaits a decision."""
    records = list[InstructionRecord]()
    for reference in take_unreviewed(connection, REVIEWED_AT_ONCE):
        # An instruction may have been deleted since the upgrade, as with a destroyed day.
        if (record := find_instruction(connection, reference)) is not None:
            records.append(record)

    for record in records:
        # Only the firm's sender knows what has left, and it may publish only while it acts for the firm.
        is_sender = last_provider(connection, record.institution) == sp
        if is_sender and record.institution in network.served_by(sp):
            _publish(connection, record)
    # Planning a trade compares its instructions with the agreed record, and lists those that differ.
    for lei, trade in dict.fromkeys((one.institution, one.trade) for one in records):
        instructor.advance(connection, lei, trade)
    _raise_alarms(connection, network)


def _publish(connection: sqlite3.Connection, last: InstructionRecord) -> None:
    """Record on the ledger what the earlier release has sent or held for a fund."""
    known = find_inherited(connection, last.instruction.reference)
    funds = load_instructions(connection, last.institution, last.trade)
    for stored in funds[account_key(last.instruction.account)]:
        for record in describe_past(connection, stored) if stored.number <= last.number else ():
            upto = known.upto if known and record.reference == last.instruction.reference else None
            publish_record(connection, replace(record, upto=upto))


def _raise_alarms(connection: sqlite3.Connection, network: Network) -> None:
    """Keep one alarm for each inherited instruction that awaits a person's decision."""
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


def review_replaced(connection: sqlite3.Connection, instructor: SettlementInstructor) -> None:
    """Count as live the replaced instructions that a release up to 0.8.0 has stored as dead. Runs once."""
    if read_setting(connection, _REPLACED_REVIEWED) is not None:
        return
    save_setting(connection, _REPLACED_REVIEWED, "yes")
    reasons = [code for code, can_settle in CAN_STILL_SETTLE.items() if can_settle]
    for reference in instruction_table.list_ended_with(connection, reasons):
        record = find_instruction(connection, reference)
        if record is not None and record.progress.is_replaced:
            # The position rule and the work queue go by the stored standing.
            instruction_table.set_standing(connection, reference, record.standing.value)
            instruction_table.touch_instructions(connection, (reference,))
            # If its trade has changed since, it gets the cancellation that was due then.
            instructor.advance(connection, record.institution, record.trade, record.fund_key)
