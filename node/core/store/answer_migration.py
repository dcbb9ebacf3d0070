"""The migration to store version 22, in which several custodians' answers can share a ledger position.

The table is rebuilt for its new key. It follows from the ledger, so no salvage reads its earlier form.
"""

import sqlite3
from typing import Final

_ROWS_AT_ONCE: Final = 5_000
_ROW_BYTES: Final = 200  # beside the answer: the other columns, and the index entries
_ANSWER_PACK: Final = 23  # the kind of ledger entry
_TABLE: Final = """CREATE TABLE custodian_answer (position INTEGER NOT NULL, institution TEXT NOT NULL,
    day TEXT NOT NULL, about TEXT NOT NULL, reference TEXT NOT NULL, answer TEXT NOT NULL,
    is_manual INTEGER DEFAULT NULL, part INTEGER NOT NULL DEFAULT 0, PRIMARY KEY (position, part),
    UNIQUE (institution, about, reference)) STRICT"""
_COPY: Final = "INSERT INTO custodian_answer SELECT *, 0 FROM single_answer ORDER BY position LIMIT ?"
_DELETE: Final = "DELETE FROM single_answer WHERE position <= (SELECT MAX(position) FROM custodian_answer)"


def add_answer_parts(connection: sqlite3.Connection) -> None:
    """Key the answers by position and part."""
    connection.execute("ALTER TABLE custodian_answer RENAME TO single_answer")
    connection.execute(_TABLE)
    while connection.execute(_COPY, (_ROWS_AT_ONCE,)).rowcount:
        connection.execute(_DELETE)  # the next rows reuse these pages
    connection.execute("DROP TABLE single_answer")
    _rescan_for_packs(connection)


def _rescan_for_packs(connection: sqlite3.Connection) -> None:
    """Have the node apply the packs that its earlier release skipped (node.pipeline.replica.skipped_entries).

    A standby announces no capabilities, so it meets packs if it is upgraded after its active host.
    """
    [(last,)] = connection.execute("SELECT COALESCE(MAX(sequence), 0) FROM archive").fetchall()
    for (scanned,) in connection.execute("SELECT value FROM setting WHERE name = 'passed over'").fetchall():
        after, upto = map(int, scanned.split()[:2])
        first_kind = _ANSWER_PACK if after >= upto else 0  # an unfinished scan still needs all kinds
        query = "UPDATE setting SET value = ? WHERE name = 'passed over'"
        connection.execute(query, (f"{after} {last} {first_kind}",))


def estimate_answer_bytes(connection: sqlite3.Connection) -> int:
    """Estimate the rebuilt table and its indexes; the oldest stores have none."""
    if not connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'custodian_answer'").fetchall():
        return 0
    query = "SELECT TOTAL(length(answer) + ?) FROM custodian_answer"
    return int(connection.execute(query, (_ROW_BYTES,)).fetchall()[0][0])
