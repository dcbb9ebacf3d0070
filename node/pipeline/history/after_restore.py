"""Decide which deliveries to repeat after a restored node has replayed the ledger.

Replayed deliveries count as delivered. Then the current business day's are resent, with any after the lost
node's last block of an earlier day.
"""

import sqlite3
from typing import NamedTuple

from node.core.ledger.host_epoch import EPOCH_SPAN
from node.core.store import attempt_table, delivery_table
from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting
from node.pipeline.history.client_starts import drop_earlier_copies

_LAST_DELIVERY = "told before"  # setting: the last delivery known to be made before the restore
_REVIEW = "queue review"  # a setting


class QueueReviewState(NamedTuple):
    """The deliveries still to review: after one number, up to another.

    outage: the ledger position from which the former host was silent.
    """

    after: int
    upto: int
    outage: int


def mark_delivered_so_far(connection: sqlite3.Connection) -> None:
    """Record that the lost node made all deliveries so far, as its block of an earlier day proves."""
    save_setting(connection, _LAST_DELIVERY, str(delivery_table.last_number(connection)))


def rewind_last_delivered(connection: sqlite3.Connection) -> None:
    """Lower that mark after deliveries were deleted, since the next ones reuse their numbers."""
    if read_last_delivered(connection) > delivery_table.last_number(connection):
        mark_delivered_so_far(connection)


def read_last_delivered(connection: sqlite3.Connection) -> int:
    """Return the number up to which the lost node is known to have made all deliveries."""
    return int(read_setting(connection, _LAST_DELIVERY) or 0)


def find_last_activity(connection: sqlite3.Connection, sp: str) -> int:
    """Return the ledger position after the former host's last block. A takeover's block is not its own."""
    query = """SELECT first + entries FROM archive WHERE sp = ?1 AND (seq < ?2 OR seq % ?2 <> 1)
        AND fault IS NULL ORDER BY seq DESC LIMIT 1"""
    return next((position for (position,) in fetch_all(connection, query, sp, EPOCH_SPAN)), 0)


def release_unconfirmed_deliveries(connection: sqlite3.Connection) -> None:
    """Queue the replayed deliveries that clients may not have received before the restore."""
    after = read_last_delivered(connection)
    drop_earlier_copies(connection, after)
    delivery_table.release_restored(connection, after)
    drop_setting(connection, _LAST_DELIVERY)


def read_review(connection: sqlite3.Connection) -> QueueReviewState | None:
    """Return how far the review of the queues to custodians has come; None if there is none."""
    text = read_setting(connection, _REVIEW)
    return None if text is None else QueueReviewState(*map(int, text.split()))


def is_review_open(connection: sqlite3.Connection) -> bool:
    """Return whether a restore has left messages to custodians that are not yet reviewed."""
    return read_review(connection) is not None


def save_review(connection: sqlite3.Connection, state: QueueReviewState | None) -> None:
    """Record the review's progress, in the transaction of a portion. None: it is over."""
    if state is None:
        drop_setting(connection, _REVIEW)
    else:
        save_setting(connection, _REVIEW, " ".join(map(str, state)))


def rewind_repeated(connection: sqlite3.Connection) -> None:
    """Lower the mark of possible duplicates after deliveries were deleted: the next reuse their numbers."""
    last = delivery_table.last_number(connection)
    if int(read_setting(connection, delivery_table.REPEATED_UPTO) or 0) > last:
        save_setting(connection, delivery_table.REPEATED_UPTO, str(last))


def mark_repeated_so_far(connection: sqlite3.Connection) -> None:
    """Record that all deliveries so far are possible duplicates."""
    attempt_table.revoke_approvals(connection)
    save_setting(connection, delivery_table.REPEATED_UPTO, str(delivery_table.last_number(connection)))
