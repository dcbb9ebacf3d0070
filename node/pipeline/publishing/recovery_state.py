"""Record that a store is taking over from a lost host, and what the replication records have given it."""

import json
import sqlite3
from typing import Final, NamedTuple

from node.core.store import raw_table
from node.core.store.store import drop_setting, read_setting, save_setting

_RECOVERY: Final = "recovery"
_RECOVERED: Final = "recovered except"
_COMPLETE: Final = "replication complete"
_VERDICTS_LOST: Final = "verdicts lost before"


class Recovery(NamedTuple):
    """A replay that applies the lost host's replication records, as a standby would.

    began: in microseconds since 1970. after: the last block whose records the store already has.
    needs_files: the links' state is lost or old too. lost_clients: those whose folders or broker were on the
    lost host, so that a delivery there proves nothing.
    """

    began: int
    after: int
    needs_files: bool
    lost_clients: list[str]


def begin_recovery(connection: sqlite3.Connection, recovery: Recovery) -> None:
    """Have the coming replay apply the lost host's records."""
    save_setting(connection, _RECOVERY, json.dumps(recovery))


def read_recovery(connection: sqlite3.Connection) -> Recovery | None:
    """Return the recovery in progress, if any."""
    text = read_setting(connection, _RECOVERY)
    return Recovery(*json.loads(text)) if text is not None else None


def end_recovery(connection: sqlite3.Connection) -> None:
    """End the recovery in progress, if any, and keep its result for `list_lost_clients`."""
    if read_recovery(connection) is not None:
        save_setting(connection, _RECOVERED, json.dumps(list_lost_clients(connection)))
        drop_setting(connection, _RECOVERY)


def list_lost_clients(connection: sqlite3.Connection) -> list[str] | None:
    """List the clients that the last recovery could not take over; None if it had no complete records."""
    if (recovery := read_recovery(connection)) is not None:
        return recovery.lost_clients if has_complete_records(connection) else None
    lost: list[str] | None = json.loads(read_setting(connection, _RECOVERED) or "null")
    return lost


def mark_records(connection: sqlite3.Connection, *, are_complete: bool) -> None:
    """Record whether, from here on, the ledger has all that this member's links acknowledge."""
    if are_complete:
        save_setting(connection, _COMPLETE, "1")
    else:
        drop_setting(connection, _COMPLETE)


def has_complete_records(connection: sqlite3.Connection) -> bool:
    """Return whether the host still wrote records at its last block.

    After a downgrade it has stopped without saying so. Its later messages are then replayed without bytes.
    """
    if read_setting(connection, _COMPLETE) is None:
        return False
    last = raw_table.last_raw(connection)
    is_ordered = bool(last) and raw_table.read_column(connection, last, "state") == "ordered"
    return not is_ordered or raw_table.read_column(connection, last, "digest") != raw_table.NOTHING


def mark_verdicts_lost(connection: sqlite3.Connection, before: int) -> None:
    """Record that a lost host may have rejected, without a trace, any message sent before this time."""
    if before > read_verdicts_lost(connection):
        save_setting(connection, _VERDICTS_LOST, str(before))


def read_verdicts_lost(connection: sqlite3.Connection) -> int:
    """Return that time in microseconds since 1970; 0 if no verdict was ever lost."""
    return int(read_setting(connection, _VERDICTS_LOST) or 0)
