"""Instruct a trade or a fund atomically: a failed attempt does not count as instructed."""

import sqlite3
from collections.abc import Callable

from node.core.store import outcome_table
from node.core.store.set_aside import WorkItem, WorkKind, find_state, remove
from node.pipeline.outbound.deliveries import DeliveryRouter

SENDER = "sender"  # an item's detail: this node was the one to send it


def attempt_instruction(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    which: tuple[str, str, str],
    instruct: Callable[[], object],
) -> bool:
    """Call `instruct`, or set its work aside; return whether it was done. which: LEI, trade and fund.

    Work set aside is retried whenever the trade changes, since a correction may have fixed it. It is not
    retried once dismissed, or after another provider, which assumes it was sent, has taken over.
    """
    lei, named = which[0], name_attempt(*which)
    if (found := find_state(connection, named)) is not None:
        state, detail = found
        if state == "dismissed" or (detail == SENDER and not deliveries.is_active_provider(connection, lei)):
            return False
        remove(connection, named)
    return deliveries.attempt_whole(connection, lambda: _describe(connection, deliveries, *which), instruct)


def attempt_message(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    which: tuple[str, str, str],
    queue: Callable[[], object],
) -> bool:
    """Call `queue` for one recorded instruction, or set it aside; return whether it was done.

    which: LEI, trade and reference. This node holds it, so remains its sender if another provider takes over.
    """
    clear_failed_attempt(connection, which)
    return deliveries.attempt_whole(connection, lambda: _describe(connection, deliveries, *which), queue)


def clear_failed_attempt(connection: sqlite3.Connection, which: tuple[str, str, str]) -> None:
    """Remove the set-aside work item and the alarm of an instruction that failed earlier."""
    if find_state(connection, named := name_attempt(*which)) is not None:
        remove(connection, named)


def _describe(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, lei: str, trade: str, fund: str
) -> WorkItem:
    """Describe the instructions of one side for a trade, or for one fund of it, by its `account_key`."""
    position = outcome_table.last_position(connection, trade)
    detail = SENDER if deliveries.is_active_provider(connection, lei) else ""
    return name_attempt(lei, trade, fund)._replace(position=position, detail=detail)


def name_attempt(lei: str, trade: str, fund: str) -> WorkItem:
    """Return the work item of a fund or message, or of the whole trade if `fund` is empty."""
    subject = f"writing {'an instruction' if fund else 'the instructions'} of {lei} for trade {trade}"
    return WorkItem(WorkKind.INSTRUCTION, f"{lei}/{trade}/{fund}", subject, lei, trade)


def is_dismissed(connection: sqlite3.Connection, lei: str, trade: str, fund: str) -> bool:
    """Return whether an operator has dismissed the instructions of a fund, or of its whole trade."""
    states = (find_state(connection, name_attempt(lei, trade, part)) for part in (fund, ""))
    return any(found is not None and found[0] == "dismissed" for found in states)
