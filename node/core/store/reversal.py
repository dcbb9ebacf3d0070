"""Undo this release's migrations in place, for the previous release. Each release rewrites this module."""

import sqlite3
from typing import Final

from node.core.store.migrations import ROWS_AT_ONCE
from node.core.store.statements import declare

PREVIOUS_RELEASE: Final = "0.8.0"
PREVIOUS_VERSION: Final = 20  # of its stores

_SINGLE_ANSWERS: Final = """CREATE TABLE custodian_answer (position INTEGER PRIMARY KEY,
    institution TEXT NOT NULL, day TEXT NOT NULL, about TEXT NOT NULL, reference TEXT NOT NULL,
    answer TEXT NOT NULL, is_manual INTEGER DEFAULT NULL, UNIQUE (institution, about, reference)) STRICT"""
_COPY_ANSWERS: Final = """INSERT INTO custodian_answer
    SELECT position, institution, day, about, reference, answer, is_manual FROM answer_part
    ORDER BY position LIMIT ?"""
_DELETE_COPIED: Final = """DELETE FROM answer_part
    WHERE part = 0 AND position <= (SELECT MAX(position) FROM custodian_answer)"""


def revert_tables(connection: sqlite3.Connection) -> None:
    """Give a current store the previous release's tables, within the caller's transaction."""
    _remove_answer_parts(connection)
    _remove_journal(connection)
    # The previous release would not keep these records up to date, and its audit would report them.
    connection.execute(declare("DELETE FROM main.reference WHERE kind GLOB 'held copy *'", "reference"))
    # The next upgrade must review what the previous release stores in the meantime.
    connection.execute("DELETE FROM setting WHERE name = 'replaced instructions reviewed'")
    connection.execute(f"PRAGMA user_version = {PREVIOUS_VERSION}")


def _remove_answer_parts(connection: sqlite3.Connection) -> None:
    """Key custodians' answers by position alone. Those of a pack would violate that key."""
    connection.execute("ALTER TABLE custodian_answer RENAME TO answer_part")
    connection.execute(_SINGLE_ANSWERS)
    while connection.execute(_COPY_ANSWERS, (ROWS_AT_ONCE,)).rowcount:
        connection.execute(_DELETE_COPIED)  # the next rows reuse these pages
    connection.execute("DROP TABLE answer_part")

    for (text,) in connection.execute("SELECT value FROM setting WHERE name = 'passed over'").fetchall():
        after, upto, *first_kind = map(int, text.split())
        # The previous release would take a scan for packs as one for all kinds, and apply those again.
        remaining = f"{after} {after if any(first_kind) else upto}"
        connection.execute("UPDATE setting SET value = ? WHERE name = 'passed over'", (remaining,))


def _remove_journal(connection: sqlite3.Connection) -> None:
    """Replace the journal, which the next upgrade builds again, by a view that discards all rows.

    The previous release inserts all rows of a trade that it recalls from a day archived by this release. It
    would fail without the name, and would never delete a destroyed day's rows from a table.
    """
    columns = ", ".join(f"NULL AS {row[1]}" for row in connection.execute("PRAGMA table_info(journal)"))
    connection.execute(declare("DROP TABLE journal", "journal"))
    connection.execute(f"CREATE VIEW journal AS SELECT {columns} WHERE 0")
    connection.execute("CREATE TRIGGER journal_discarded INSTEAD OF INSERT ON journal BEGIN SELECT 1; END")
