"""Undo this release's migrations in place, for the previous release. Each release rewrites this module."""

import sqlite3
from typing import Final

from node.core.store.statements import declare

PREVIOUS_RELEASE: Final = "0.8.0"
PREVIOUS_VERSION: Final = 20  # of its stores


def revert_tables(connection: sqlite3.Connection) -> None:
    """Give a current store the previous release's tables, within the caller's transaction."""
    _remove_journal(connection)
    # The next upgrade must review what the previous release stores in the meantime.
    connection.execute("DELETE FROM setting WHERE name = 'replaced instructions reviewed'")
    connection.execute(f"PRAGMA user_version = {PREVIOUS_VERSION}")


def _remove_journal(connection: sqlite3.Connection) -> None:
    """Replace the journal, which the next upgrade builds again, by a view that discards all rows.

    The previous release inserts all rows of a trade that it recalls from a day archived by this release. It
    would fail without the name, and would never delete a destroyed day's rows from a table.
    """
    columns = ", ".join(f"NULL AS {row[1]}" for row in connection.execute("PRAGMA table_info(journal)"))
    connection.execute(declare("DROP TABLE journal", "journal"))
    connection.execute(f"CREATE VIEW journal AS SELECT {columns} WHERE 0")
    connection.execute("CREATE TRIGGER journal_discarded INSTEAD OF INSERT ON journal BEGIN SELECT 1; END")
