"""Copy a store's standing data and a batch of its work into memory, in the tables of this release.

The store is only read, so the node of an earlier release can run on. Nothing decrypted reaches the disk.
"""

import json
import sqlite3
from typing import Final

from node.core.store.connections import fetch_all
from node.core.store.lifetimes import TABLES
from node.core.store.migrations import apply_steps
from node.operations.upgrade.recent_work import RecentWork, has_message_states

_POSITIONS: Final = "position IN (SELECT value FROM json_each(:positions))"
_TRADES: Final = "trade IN (SELECT value FROM json_each(:trades))"
_ARRIVALS: Final = "(SELECT value FROM json_each(:arrivals))"
_SOURCES: Final = f"(SELECT source FROM said WHERE {_POSITIONS})"  # noqa: S608 - constants
_NO_ROWS: Final = "0"

_SAMPLED: Final = {
    "raw": f"id IN {_ARRIVALS}",
    "submission": f"""rowid IN (
        SELECT rowid FROM submission WHERE raw IN {_ARRIVALS} OR source IN {_SOURCES}
        UNION SELECT rowid FROM submission WHERE {{is_part}}
        AND json_extract(echo, '$."@whole"') IN {_SOURCES})""",  # noqa: S608 - constants
    "said": _POSITIONS,
    "decided": _POSITIONS,
    "outcome": f"{_POSITIONS} AND (trade IS NULL OR {_TRADES})",
    "reference": f"""+{_POSITIONS} AND reference IN (
        SELECT atom FROM said, json_tree(CAST(expand(submission) AS TEXT))
        WHERE {_POSITIONS} AND fault IS NULL AND key = 'reference')""",  # noqa: S608 - constants
    "journal": f"deal IN (SELECT deal FROM journal WHERE {_POSITIONS})",  # noqa: S608 - constants
    "state": """rowid IN (
        SELECT state.rowid FROM json_each(:trades) AS trade
        CROSS JOIN json_each('["half/", "change/"]') AS kind CROSS JOIN state
        ON state.key >= kind.value || trade.value AND state.key < kind.value || trade.value || '0')""",
    "instruction": f"institution IN (SELECT institution FROM instructing) AND {_TRADES}",  # noqa: S608 - constants
    "clearance": _TRADES,
    "word": _TRADES,
    "deed": _TRADES,
    "archive": "sequence = (SELECT MAX(sequence) FROM archive)",
    **dict.fromkeys(("tile", "checkpoint", "attested", "announced", "slice_count"), _NO_ROWS),
    **dict.fromkeys(("day_key", "known_key", "own_key", "destroyed_key", "deferred"), _NO_ROWS),
    **dict.fromkeys(("custodian_answer", "manual_fund", "hold", "due_message"), _NO_ROWS),
}
"""The rows to copy of each table that grows with traffic."""


def copy_extract(store: sqlite3.Connection, work: RecentWork, extract: sqlite3.Connection) -> None:
    """Fill an empty database from a snapshot of a store, and migrate it. Raises sqlite3.Error."""
    keys = {name: json.dumps(list(getattr(work, name))) for name in ("positions", "trades", "arrivals")}
    is_part = "fate = 'part'" if has_message_states(store) else "1"  # for the index
    query = "SELECT type, name, sql FROM sqlite_master WHERE sql NOT NULL AND name NOT GLOB 'sqlite_*'"
    # Triggers come after the rows, which must not fire them.
    for kind, name, definition in fetch_all(store, f"{query} ORDER BY type <> 'table', type = 'trigger'"):
        extract.execute(definition)
        if kind == "table":
            condition = _select_rows(name).format(is_part=is_part)
            rows = store.execute(f"SELECT * FROM {name} WHERE {condition}", keys)  # noqa: S608 - the schema's own names
            marks = ", ".join("?" * len(rows.description))
            extract.executemany(f"INSERT INTO {name} VALUES ({marks})", rows)  # noqa: S608 - as above
    [(version,)] = fetch_all(store, "PRAGMA user_version")
    apply_steps(extract, version)


def _select_rows(table: str) -> str:
    if table in _SAMPLED:
        return _SAMPLED[table]
    # The host's own rows are its queues and records of delivery. All else is standing data.
    is_standing_data = table in TABLES and TABLES[table].rows is None
    return "1" if is_standing_data else _NO_ROWS
