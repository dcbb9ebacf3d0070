"""Undo this release's changes to a store in place, for the previous release. Each release rewrites this."""

import sqlite3
from typing import Final

PREVIOUS_VERSION: Final = 23  # of its stores


def revert_tables(connection: sqlite3.Connection) -> None:
    """Give a current store the previous release's tables, within the caller's transaction."""
    connection.execute("DELETE FROM alarm WHERE key GLOB 'suspended/*'")  # it would never clear these
    connection.execute("DELETE FROM setting WHERE name GLOB 'doubt/*'")  # nor destroy these with their day
    connection.execute("DELETE FROM setting WHERE name GLOB 'allegement/*'")  # nor these
    connection.execute(f"PRAGMA user_version = {PREVIOUS_VERSION}")
