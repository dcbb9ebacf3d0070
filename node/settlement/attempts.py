"""Instructs a trade or a fund as a whole or not at all: what fails does not count as instructed."""

import sqlite3
from collections.abc import Callable

from node.outbound.deliveries import Deliveries
from node.store import outcome_table
from node.store.set_aside import WorkItem, WorkKind, find_state, remove

_SENDER = "sender"  # an item's detail: this node was the one to send it


def attempt_instruction(
    connection: sqlite3.Connection,
    deliveries: Deliveries,
    which: tuple[str, str, str],
    instruct: Callable[[], object],
) -> bool:
    """Call `instruct`, or set its work aside; return whether it was done. which: LEI, trade and fund.

    Work that is set aside is tried again whenever the trade moves on: a correction may have mended it. It is
    left alone once it is dismissed, or if another SP has taken over, which takes it for sent.
    """
    lei, named = which[0], _named(*which)
    if (found := find_state(connection, named)) is not None:
        state, detail = found
        if state == "dismissed" or (detail == _SENDER and not deliveries.speaks_here(connection, lei)):
            return False
        remove(connection, named)
    return deliveries.attempt_whole(connection, lambda: _describe(connection, deliveries, *which), instruct)


def attempt_message(
    connection: sqlite3.Connection,
    deliveries: Deliveries,
    which: tuple[str, str, str],
    queue: Callable[[], object],
) -> bool:
    """Attempt the work for one recorded message. which: LEI, trade and the message's reference.

    It stays this node's to send if another SP takes over, as it is held here.
    """
    forget_attempt(connection, which)
    return deliveries.attempt_whole(connection, lambda: _describe(connection, deliveries, *which), queue)


def forget_attempt(connection: sqlite3.Connection, which: tuple[str, str, str]) -> None:
    """Remove the item and the alarm of a message that has failed before."""
    if find_state(connection, named := _named(*which)) is not None:
        remove(connection, named)


def _describe(
    connection: sqlite3.Connection, deliveries: Deliveries, lei: str, trade: str, fund: str
) -> WorkItem:
    """Describe the instructions of one side for a trade, or for one fund of it, by its `account_key`."""
    position = outcome_table.last_position(connection, trade)
    subject = f"writing {'an instruction' if fund else 'the instructions'} of {lei} for trade {trade}"
    detail = _SENDER if deliveries.speaks_here(connection, lei) else ""
    return _named(lei, trade, fund)._replace(subject=subject, position=position, detail=detail)


def _named(lei: str, trade: str, fund: str) -> WorkItem:
    return WorkItem(WorkKind.INSTRUCTION, f"{lei}/{trade}/{fund}", "", lei, trade)
