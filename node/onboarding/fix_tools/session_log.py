"""Query the node's store for the messages exchanged with a FIX client.

The store has every business message as received, and every answer and copy. Logons, heartbeats and resend
requests stay with the FIX engine, unless it rejected them.
"""

import heapq
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from itertools import islice
from typing import NamedTuple

from adapters.charsets import UTF_8, find_codec
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.output_model import OutputModel
from node.core.store import delivery_table, raw_table
from node.onboarding.fix_tools.clients import FixClient
from node.onboarding.fix_tools.readable import ReadableMessage, annotate_message
from node.onboarding.fix_tools.secrets import mask_passwords
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trace_models import to_printable

_SOH = b"\x01"
_AGAIN_MAX = 24 * 3_600_000_000  # microseconds: older messages are seldom redelivered


class MessageDirection(StrEnum):
    """The direction of a FIX message, seen from the node."""

    IN = "in"
    OUT = "out"


class LoggedMessage(OutputModel):
    """One inbound or outbound message in the output of `fix log`.

    time: when it was stored, or last taken by the session. waits: it has been queued since then. queued: when
    an answer was ready; None if inbound. id: for `yakujo trade history`. number: its sequence number; None if
    it has none or predates the last reset. raw: its text, with "|" as separator.
    """

    time: datetime
    queued: datetime | None = None
    direction: MessageDirection
    waits: bool
    id: str
    number: int | None
    message: ReadableMessage
    raw: str


@dataclass(frozen=True)
class FixLogQuery:
    """The filters of `fix log`.

    types: values of tag 35, or their names. reference: the whole value of any field.
    """

    since: datetime | None = None
    until: datetime | None = None
    types: tuple[str, ...] = ()
    reference: str = ""
    direction: MessageDirection | None = None
    last: int = 50


def query_session_log(view: StoreReader, client: FixClient, wanted: FixLogQuery) -> list[LoggedMessage]:
    """Return a client's latest messages that match the query, oldest first."""
    directions = [wanted.direction] if wanted.direction else list(MessageDirection)
    rows = heapq.merge(*(_rows(view, client, each, wanted) for each in directions), reverse=True)
    numbers = client.numbers_sent(view.settings.data_folder)
    logged = (_logged(client, row, numbers.get(row.id)) for row in rows if _may_be(row, wanted))
    chosen = (one for one in logged if not wanted.types or _is_of(one.message, wanted.types))
    return sorted(islice(chosen, wanted.last), key=lambda one: one.time)


class _StoredMessage(NamedTuple):
    time: int
    queued: int
    direction: MessageDirection
    waits: bool
    id: str
    raw: bytes


def _rows(
    view: StoreReader, client: FixClient, direction: MessageDirection, wanted: FixLogQuery
) -> Iterator[_StoredMessage]:
    """Yield stored messages newest first, one at a time: each may be a megabyte."""
    since = _microseconds(wanted.since) if wanted.since else 0
    newest_first = raw_table.newest_first if direction is MessageDirection.IN else delivery_table.newest_first
    for time, queued, waits, name, raw in newest_first(view.connection, client.settings.name):
        if time >= since:
            yield _StoredMessage(time, queued, direction, bool(waits), name, raw)
        elif queued < since - _AGAIN_MAX:
            return


def _may_be(row: _StoredMessage, wanted: FixLogQuery) -> bool:
    """Apply the filters that need no decoding of the message."""
    if wanted.until and row.time > _microseconds(wanted.until):
        return False
    return not wanted.reference or b"=" + wanted.reference.encode() + _SOH in row.raw


def _is_of(message: ReadableMessage, types: tuple[str, ...]) -> bool:
    return message.type in types or message.name.lower() in {each.lower() for each in types}


def _logged(client: FixClient, row: _StoredMessage, number: int | None) -> LoggedMessage:
    """Build a log entry. number: an outbound message's MsgSeqNum; inbound ones carry their own."""
    raw = mask_passwords(row.raw)
    message = annotate_message(raw, client.codec)
    sequence_text = next((field.value for field in message.fields if field.tag == "34"), "")
    return LoggedMessage(
        time=from_microseconds(row.time),
        queued=from_microseconds(row.queued) if row.direction is MessageDirection.OUT else None,
        direction=row.direction,
        waits=row.waits,
        id=row.id,
        number=int(sequence_text) if number is None and sequence_text.isdecimal() else number,
        message=message,
        raw=to_printable(raw, find_codec(client.settings.whole_format.written_charset({})) or UTF_8),
    )


def _microseconds(moment: datetime) -> int:
    return int(moment.timestamp() * 1_000_000)
