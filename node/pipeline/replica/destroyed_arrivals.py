"""Delete what a firm's clients sent on a destroyed day, and the ledger's matching has never seen.

These are rejected and unreadable messages, those that wait for a code or for their other parts, and those
that are only recorded, such as fills and custodians' answers. They belong to no relationship's secret, and
may name no counterparty. So they go with the day of their arrival, when their sender destroys that day.
"""

import datetime
import json
import sqlite3
from collections.abc import Collection
from typing import Final
from zoneinfo import ZoneInfo

from adapters.messages import CodedText
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.network_state.state import NetworkState
from node.core.store import delivery_table, part_table, raw_table, swift_table
from node.core.store.alarms import raise_alarm
from node.core.store.history import recall_highest
from node.core.store.replicated_rows import without_recording
from node.core.store.set_aside import remove_of_day
from node.core.store.store import read_setting, save_setting
from node.pipeline.clients import rejection_log
from node.pipeline.clients.action_origins import staff_name
from node.pipeline.history import message_state, waiting_messages
from node.pipeline.history.destroyed_messages import remember_destroyed
from node.pipeline.inbound.client_changes import list_client_names
from node.pipeline.publishing.standby_updates import rewind_released
from node.pipeline.settlement.status.allegements import delete_allegements
from node.pipeline.trade_notes.doubt_records import delete_doubts

UNANSWERED: Final = "undelivered/destroyed/"
"""The start of the key of an alarm about messages that were destroyed while they waited."""
_CLEANED: Final = "cleaned days/"  # followed by the firm's LEI


def purge_arrivals(connection: sqlite3.Connection, state: NetworkState, lei: str, day: datetime.date) -> bool:
    """Purge the arrivals of a firm and its guests; return whether none of that day is still unread.

    An unread arrival was acknowledged, and may be a sound trade. It is read first; a later call purges it.
    The temporary tables `day_raw` and `gone_message` list the arrivals and messages for the tables' owners.
    """
    owners = {name: firm for firm in list_firms(state, lei) for name in list_client_names(connection, firm)}
    clients = [*owners, *map(staff_name, list_firms(state, lei))]
    span = find_day_span(day, state.genesis.time_zone)
    raw_table.list_day(connection, clients, span)
    message_state.move_to_resent_arrivals(connection, span[1])
    for client, reference, contents in message_state.list_unordered_of_day(connection):
        if client in owners:  # a user sees a preview of what is sent again
            remember_destroyed(connection, owners[client], reference, contents)
    for client, count in (waiting_messages.delete_of_day(connection) + remove_of_day(connection)).items():
        text = CodedText("alarm_destroyed_unanswered", client=client, count=count, day=day)
        raise_alarm(connection, f"{UNANSWERED}{client}/{day}", text)
    with without_recording(connection):  # a record of the deletion would name their references
        part_table.delete_of_day(connection)
        swift_table.delete_of_day(connection)
    message_state.delete_of_day(connection)
    delivery_table.delete_of_day(connection, clients, span)
    rejection_log.delete_of_day(connection, clients, span)
    for table in ("day_raw", "gone_message"):
        connection.execute(f"DROP TABLE {table}")
    for firm in set(owners.values()):
        delete_doubts(connection, day, firm)
        delete_allegements(connection, firm, day)
    recall_highest(connection)
    rewind_released(connection)
    return not raw_table.has_unread_in(connection, clients, span)


def list_firms(state: NetworkState, lei: str) -> list[str]:
    """List a firm and its guests, which share its keys."""
    return sorted({lei, *state.now.list_guests(lei), *(one.id for one in state.guests.of_sponsor(lei))})


def find_day_span(day: datetime.date, time_zone: str) -> tuple[int, int]:
    """Return the start of a business day and of the next one, in microseconds since 1970."""
    start = datetime.datetime.combine(day, datetime.time.min, ZoneInfo(time_zone))
    return to_microseconds(start), to_microseconds(start + datetime.timedelta(days=1))


def read_cleaned_days(connection: sqlite3.Connection, lei: str) -> set[datetime.date]:
    """Return a firm's destroyed days of which this host has no arrival and no file left."""
    return set(map(datetime.date.fromisoformat, json.loads(read_setting(connection, _CLEANED + lei) or "[]")))


def mark_cleaned(connection: sqlite3.Connection, lei: str, days: Collection[datetime.date]) -> None:
    """Add to the days that `read_cleaned_days` returns."""
    cleaned = sorted(map(str, read_cleaned_days(connection, lei).union(days)))
    save_setting(connection, _CLEANED + lei, json.dumps(cleaned))
