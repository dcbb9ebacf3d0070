"""SQL for the index's columns as one side sees them: the investor's own are stored only where they differ."""

import sqlite3

from canonical.message import Role
from node.core.store.store import fetch_all


def find_role(index: sqlite3.Connection, institution: str) -> Role:
    """Return the role that an institution has in its indexed trades."""
    is_broker = fetch_all(index, "SELECT 1 FROM relationship WHERE broker = ? LIMIT 1", institution)
    return Role.BROKER if is_broker else Role.INVESTOR


def own_column(name: str, reader: Role) -> str:
    """Return the SQL for a reader's settlement_date, isin, japan_code, quantity, amount or facts."""
    if reader is Role.BROKER:
        return name
    return f"iif(investor_settlement_date IS NULL, {name}, investor_{name})"
