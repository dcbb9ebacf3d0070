"""Undo this release's migrations in place, for the previous release. Each release rewrites this module."""

import sqlite3
from typing import Final

from node.core.store.statements import declare

PREVIOUS_RELEASE: Final = "0.9.0"
PREVIOUS_VERSION: Final = 22  # of its stores

# The previous release reads the first eight fields of a journal entry, and fails on any further one.
_COPY_LATER: Final = """INSERT INTO later_journal
    SELECT position, deal, entry FROM main.journal WHERE json_array_length(entry) > 8"""
_SHORTEN: Final = """UPDATE main.journal SET entry = json_remove(entry, '$[9]', '$[8]')
    WHERE (deal, position) IN (SELECT deal, position FROM later_journal)"""
_LATER_JOURNAL: Final = (
    """CREATE TABLE later_journal (position INTEGER NOT NULL, deal TEXT NOT NULL, entry TEXT,
        PRIMARY KEY (position, deal)) STRICT""",
    # The previous release does not know the table, so these triggers apply its destruction of a day.
    """CREATE TRIGGER later_journal_entry AFTER DELETE ON journal
        BEGIN DELETE FROM later_journal WHERE position = old.position AND deal = old.deal; END""",
    """CREATE TRIGGER later_journal_note AFTER DELETE ON clearance
        BEGIN UPDATE later_journal SET entry = NULL WHERE position = old.position; END""",
)


def revert_tables(connection: sqlite3.Connection) -> None:
    """Give a current store the previous release's tables, within the caller's transaction."""
    _set_objections_aside(connection)
    # The previous release would never clear these.
    connection.execute("DELETE FROM alarm WHERE key GLOB 'stays queued/*' OR key GLOB 'upgrade/*'")
    connection.execute(f"PRAGMA user_version = {PREVIOUS_VERSION}")


def _set_objections_aside(connection: sqlite3.Connection) -> None:
    """Move the journal's objections into a table from which the next upgrade puts them back.

    So an operator who stays on this release after all loses no hold. The rows themselves stay, because each
    passes its deal's summary on to the next.
    """
    for statement in _LATER_JOURNAL:
        connection.execute(statement)
    connection.execute(declare(_COPY_LATER, "journal"))
    connection.execute(declare(_SHORTEN, "journal"))
