"""Instructions that one of a firm's providers has dispatched, and has not yet reported as delivered.

Two providers' links have no common order. So the other provider holds a cancellation or release until the
ledger has that report, or a response. A firm with one provider needs no reports.

For example, one provider's link is down with an instruction in its queue. If the other sent the cancellation,
the custodian would reject that as unknown, and later settle the instruction.
"""

import sqlite3

from adapters.messages import CodedText
from node.core.store import delivery_table, instruction_table
from node.core.store.alarms import sync_alarms
from node.core.store.due_marks import DueWork, Task
from node.core.store.instruction_table import IN_TRANSIT
from node.core.store.store import drop_setting, read_setting, save_setting, settings_matching
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.records.dispatch_record import (
    DELIVERED,
    DispatchRecord,
    build_message,
    list_messages,
    publish_record,
)
from node.pipeline.settlement.records.holds import (
    BEHIND_INSTRUCTION,
    awaits_release,
    find_hold,
    list_held_messages,
)
from node.pipeline.settlement.records.records import find_instruction


def start_transit(connection: sqlite3.Connection, reference: str, sp: str) -> None:
    """Note that an instruction waits for a provider's link."""
    save_setting(connection, f"{IN_TRANSIT}{reference}", sp)


def end_transit(connection: sqlite3.Connection, reference: str, *, is_needless: bool) -> None:
    """End the wait for an instruction. is_needless: a copy that is still queued here must not leave."""
    if _find_carrier(connection, reference) is not None:
        drop_setting(connection, f"{IN_TRANSIT}{reference}")
        if is_needless:
            delivery_table.skip_repetition(connection, reference)


def pass_transit(connection: sqlite3.Connection, lei: str, source: str, target: str) -> None:
    """Note that a firm's instructions in one node's queue now wait in another's."""
    for name, carrier in settings_matching(connection, f"{IN_TRANSIT}*").items():
        reference = name.removeprefix(IN_TRANSIT)
        if carrier == source and instruction_table.read_dispatch(connection, reference).institution == lei:
            start_transit(connection, reference, target)


def would_overtake(connection: sqlite3.Connection, reference: str, sp: str) -> bool:
    """Return whether a provider's message about an instruction could arrive before that instruction."""
    return _find_carrier(connection, reference) not in (None, sp)


def report_deliveries(connection: sqlite3.Connection, sp: str) -> None:
    """Report the instructions in transit that have left this provider's queue."""
    carriers = settings_matching(connection, f"{IN_TRANSIT}*")
    if own := {name.removeprefix(IN_TRANSIT) for name, carrier in carriers.items() if carrier == sp}:
        for reference in sorted(own - {queued for queued, _ in delivery_table.list_queued(connection)}):
            _publish_delivery(connection, reference)
            end_transit(connection, reference, is_needless=False)


def confirm_transit(connection: sqlite3.Connection, reference: str) -> bool:
    """Report another provider's delivery on a person's word; return False if nothing here waits for it."""
    stored = find_instruction(connection, reference) if _find_carrier(connection, reference) else None
    for message in list_messages(stored) if stored is not None else ():
        if awaits_release(connection, name := message.reference) and (
            find_hold(connection, name) == BEHIND_INSTRUCTION
        ):
            _publish_delivery(connection, reference)
            return True
    return False


def review_waiting(connection: sqlite3.Connection, deliveries: DeliveryRouter) -> list[DueWork]:
    """List the held messages whose instruction has arrived, and raise an alarm for each of the others."""
    ready, alarms = list[DueWork](), dict[str, CodedText]()
    for reference, lei, _ in list_held_messages(connection, BEHIND_INSTRUCTION.reason):
        stored = find_instruction(connection, reference)
        if stored is None or not would_overtake(connection, stored.instruction.reference, deliveries.sp):
            ready.append(DueWork(lei, Task.RELEASE_MESSAGE, reference))
            continue
        awaited = stored.instruction.reference
        for client in deliveries.find_recipients(connection, build_message(stored, reference)):
            alarms[f"{IN_TRANSIT}{client.name}/{awaited}"] = CodedText(
                "alarm_in_transit",
                sp=_find_carrier(connection, awaited),
                client=client.name,
                reference=awaited,
            )
    sync_alarms(connection, IN_TRANSIT, alarms)
    return ready


def _find_carrier(connection: sqlite3.Connection, reference: str) -> str | None:
    return read_setting(connection, f"{IN_TRANSIT}{reference}")


def _publish_delivery(connection: sqlite3.Connection, reference: str) -> None:
    if (row := instruction_table.find_row(connection, reference)) is not None:  # else its day is destroyed
        publish_record(connection, DispatchRecord(reference, DELIVERED, row._replace(content="")))
