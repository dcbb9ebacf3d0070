"""Writes the table `instruction`: settlement instructions to custodians."""

import sqlite3
from collections.abc import Iterable

from canonical.settlement.identifiers import REFERENCE_CHARACTERS

_TOUCH = "UPDATE instruction SET rowid = (SELECT MAX(rowid) + 1 FROM instruction) WHERE reference = ?"


def touch_instructions(connection: sqlite3.Connection, names: Iterable[str]) -> None:
    """Give instructions new rowids, which the index follows. names: references, or ids of deliveries."""
    for name in names:
        if name.startswith("Y"):  # as no other delivery's does
            connection.execute(_TOUCH, (name[:REFERENCE_CHARACTERS],))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the instructions that follow from the submissions listed in the temporary table `gone`."""
    connection.execute("DELETE FROM instruction WHERE position IN (SELECT position FROM gone)")
