"""Custodians that leave a cancellation unanswered, which blocks its position."""

import datetime
import sqlite3
from collections.abc import Iterable
from typing import Final

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.next_step import Standing
from node.consortium.setup.settings import ClientSettings
from node.core.store import delivery_table, instruction_table
from node.core.store.alarms import sync_alarms
from node.core.store.due_marks import DueWork, Task
from node.core.store.store import read_setting, save_setting
from node.pipeline.clients.client import Client
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.records.decisions import confirm_cancellation
from node.pipeline.settlement.records.records import find_instruction

SILENT_MINUTES_MAX: Final = 60
_ALARM = "custodian silent"
_SETTLED: Final = ("MT544", "MT545", "MT546", "MT547", "sese.025", "sese.026")
_COUNTED_SINCE: Final = "deliveries count since"


def list_delivered(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, today: datetime.date
) -> list[DueWork]:
    """List the delivered cancellations of custodians that never answer, which count as confirmed.

    Without this rule no replacement would ever leave. For example, a custodian takes files and returns none.
    An amended trade is instructed once the file with its cancellation is delivered.
    """
    # Only deliveries since the first call on this store count. A cancellation from before an upgrade or
    # restore stays for a person, because its replacement may have been instructed by hand.
    since = read_setting(connection, _COUNTED_SINCE)
    if since is None:
        since = str(epoch_microseconds())
        save_setting(connection, _COUNTED_SINCE, since)

    if not (silent := _list_silent(deliveries, deliveries.list_instructing_firms())):
        return []
    # If it was due before yesterday, the firm may have settled by hand, so this too stays for a person.
    yesterday = today - datetime.timedelta(days=1)
    found = instruction_table.list_cancelled_at(connection, silent, int(since), yesterday)
    return [DueWork(lei, Task.CONFIRM, reference) for lei, reference in found]


def confirm_delivered(connection: sqlite3.Connection, deliveries: DeliveryRouter, reference: str) -> None:
    """Confirm the cancellation of an instruction that `list_delivered` has found."""
    record = find_instruction(connection, reference)
    # It may have settled, or have been confirmed, while it awaited its turn.
    if record is None or record.standing is not Standing.CANCELLING:
        return
    # A reload may have said since that its custodian does answer.
    sent = delivery_table.list_dispatched(connection, cancellation_reference(reference))
    if not {one.client for one in sent}.issubset(_list_silent(deliveries, [record.institution])):
        return
    # The cancellation names the original, and its delivery says nothing about the custodian's successors.
    if record.progress.is_replaced:
        return
    confirm_cancellation(connection, record, "delivered; this custodian confirms no cancellation")


def _list_silent(deliveries: DeliveryRouter, firms: Iterable[str]) -> list[str]:
    """List the firms' custodians that never answer. Any other may still deny a cancellation."""
    custodians = (one for lei in firms for one in deliveries.list_custodians(lei))
    return [one.name for one in custodians if not one.settings.confirms_cancellations]


def reads_statuses(custodian: Client) -> bool:
    """Return whether a custodian's file reads a status message or statement."""
    is_read = (one.custodian and not native.startswith(_SETTLED) for native, one in custodian.reads.items())
    return custodian.settings.statements_only or any(is_read)


def reads_confirmations(custodian: ClientSettings) -> bool:
    """Return whether a custodian's file reads a confirmation of settlement, or lets its statements settle."""
    names = (name for pair in custodian.reads.items() for name in pair)
    return custodian.statements_only or any(name.startswith(_SETTLED) for name in names)


def raise_silence_alarms(connection: sqlite3.Connection, now: int) -> None:
    """Raise an alarm for each custodian that has left a cancellation unresolved for too long.

    now: in microseconds since 1970, UTC.
    """
    found = {
        f"{_ALARM}/{client}": CodedText(
            "alarm_custodian_silent", client=client, minutes=SILENT_MINUTES_MAX, reference=reference
        )
        for client, reference, _ in instruction_table.unanswered_cancellations(
            connection, now - SILENT_MINUTES_MAX * 60_000_000
        )
    }
    sync_alarms(connection, f"{_ALARM}/", found)
