"""Track an arrival's progress: which of its messages are still to be processed, and its state after them."""

import sqlite3
from collections.abc import Mapping, Sequence
from enum import StrEnum

from node.core.store import raw_table
from node.core.store.part_table import is_held
from node.pipeline.clients.client import Client
from node.pipeline.inbound.failed_messages import FailedMessage, build_unparsed_failure
from node.pipeline.inbound.stored_sources import ReadItem


class ArrivalState(StrEnum):
    """The stored state of an arrival, and what each of its messages adds to that."""

    STORED = "stored"  # not yet read
    HELD = "held"  # it waits for other parts, or for a code
    ANSWERED = "answered"  # or only recorded: nothing of it goes to the ledger
    ORDERED = "ordered"  # it is in the outbox or on the ledger


def select_unprocessed(
    client: Client,
    raw: int,
    items: Sequence[ReadItem],
    retried: Mapping[int, set[str] | None],
    processed: Mapping[int, set[str]],
) -> list[tuple[int, ReadItem]]:
    """Number an arrival's items, without those that were dealt with before a retry or a restore."""
    if raw not in retried:
        known = processed.get(raw, ())
        return [(n, item) for n, item in enumerate(items) if not known or item.source not in known]
    wanted = retried[raw]
    if wanted is None:
        return list(enumerate(items))
    errors = [item.error for item in items if isinstance(item, FailedMessage) and item.is_whole]
    if errors:  # the others in it must not be processed again with the next retry
        return [(0, build_unparsed_failure(client, source, errors[0])) for source in sorted(wanted)]
    return [(n, item) for n, item in enumerate(items) if item.source in wanted]


def save_state(connection: sqlite3.Connection, raw: int, states: set[ArrivalState]) -> None:
    """Set an arrival's state from those of its messages. The batch's end releases it if none is held."""
    if ArrivalState.ORDERED in states:
        raw_table.set_state(connection, raw, ArrivalState.ORDERED)
    else:
        is_open = ArrivalState.HELD in states or is_held(connection, raw)
        raw_table.set_state(connection, raw, ArrivalState.HELD if is_open else ArrivalState.ANSWERED)
