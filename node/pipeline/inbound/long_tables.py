"""Splits the storing of a long table into several transactions.

A table is read whole, because its titles and totals concern all rows. One transaction for all its trades
would keep the writer from the ledger, and from systemd's watchdog, for minutes. The arrival stays unread
until its last slice, so after a crash it is read again, and the trades that were stored are skipped.
"""

import sqlite3
from collections.abc import Sequence
from typing import Final

from node.pipeline.history.message_state import find_processed_sources
from node.pipeline.history.waiting_messages import list_in_arrival
from node.pipeline.inbound.processor import ReadItem

SLICE_TRADES: Final = 500


def list_slices(connection: sqlite3.Connection, raw: int, items: Sequence[ReadItem]) -> list[list[int]]:
    """List the numbers of an arrival's trades that are not stored yet, slice by slice."""
    stored = find_processed_sources(connection, [raw]).get(raw, set())
    stored |= {one.source for one in list_in_arrival(connection, raw)}
    numbers = [number for number, item in enumerate(items) if item.source not in stored]
    return [numbers[at : at + SLICE_TRADES] for at in range(0, len(numbers), SLICE_TRADES)]
