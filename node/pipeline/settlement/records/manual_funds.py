"""Agreed funds that a firm instructs by other means. They count in their positions, without an instruction.

This module alone writes the table `manual_fund`.

Otherwise a correction would pass as the first trade. For example, a trade is marked as not to be instructed,
and its confirmation comes again as new, without the mark. That one is held as a possible duplicate.
"""

import json
import sqlite3
from collections.abc import Container, Sequence

from canonical.contracts.facade import account_key
from canonical.message import Role
from canonical.result import Result
from canonical.settlement.plan import find_movement
from node.core.store.position_key import digest_position
from node.core.store.store import fetch_all


def record_manual_funds(
    connection: sqlite3.Connection, lei: str, result: Result, instructed: Container[str]
) -> None:
    """Record an agreed trade's funds, except those with the account keys in `instructed`."""
    role, other = (Role.BROKER, result.investor) if lei == result.broker else (Role.INVESTOR, result.broker)
    terms, movement = result.terms, find_movement(role, result.terms.side).value
    security = terms.instrument.isin or terms.instrument.japan_code
    name = digest_position(lei, other, movement, security, terms.trade_date.isoformat())
    for key in dict.fromkeys(account_key(one.account) for one in result.funds):
        if key not in instructed:
            query = "INSERT OR IGNORE INTO main.manual_fund VALUES (?, ?, ?, ?)"
            connection.execute(query, (name, result.trade, key, result.position))


def list_manual_funds(
    connection: sqlite3.Connection, position_key: str, funds: Sequence[str]
) -> dict[str, list[str]]:
    """List by trade the account keys among `funds` that are recorded under a key."""
    query = """SELECT trade, json_group_array(account) FROM manual_fund
        WHERE position_key = ? AND account IN (SELECT value FROM json_each(?))
        GROUP BY trade ORDER BY trade"""
    rows = fetch_all(connection, query, position_key, json.dumps(funds))
    return {trade: json.loads(accounts) for trade, accounts in rows}


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the funds that were agreed at the positions in the table `gone`."""
    connection.execute("DELETE FROM manual_fund WHERE position IN (SELECT position FROM gone)")
