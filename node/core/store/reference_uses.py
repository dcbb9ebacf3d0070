"""Find each use of a reference, under its own name or a dated one: see node.pipeline.history.dated_names."""

import json
import sqlite3
from collections.abc import Sequence
from typing import Final

from canonical.message import Kind
from node.core.store.connections import fetch_all
from node.core.store.statements import declare

_ROWS_MAX: Final = 5_000  # a fund's reference may stand in each message of a firm
_REJECTED_MAX: Final = 20
# The index also has the references of copies, under kinds of their own.
_IS_ACCEPTED: Final = f"""kind IN ({", ".join(f"'{one.value}'" for one in Kind)}) AND NOT EXISTS (
    SELECT 1 FROM outcome WHERE outcome.position = reference.position AND outcome.kind = 'rejection')"""  # noqa: S608 - constants
_IS_NAMESAKE: Final = "(reference = ?1 OR reference > ?1 || '(2' AND reference < ?1 || '(3')"
_ACCEPTED: Final = f"""
    SELECT reference, IIF(sender = ?3, counterparty, sender), MAX(position) FROM reference
    WHERE ({_IS_NAMESAKE} OR reference = ?4) AND sender = ?2 AND ?3 IN (sender, counterparty)
    AND {_IS_ACCEPTED}
    GROUP BY 1, 2 ORDER BY 3 DESC LIMIT {_ROWS_MAX}
"""  # noqa: S608 - constants
_LATEST: Final = f"""
    SELECT * FROM (SELECT value, (
        SELECT position FROM reference WHERE reference = value AND sender = ?2 AND counterparty = ?3
        AND {_IS_ACCEPTED} ORDER BY position DESC LIMIT 1) AS position FROM json_each(?1))
    WHERE position NOT NULL
"""  # noqa: S608 - constants
_REJECTED: Final = f"""
    SELECT stopped.reference, source, echo FROM (
        SELECT reference, source FROM refused WHERE {_IS_NAMESAKE} AND client = ?2
        UNION SELECT reference, source FROM submission WHERE {_IS_NAMESAKE} AND reference <> ''
        AND +client = ?2 AND fate = 'answered' AND echo ->> '$."@superseded"' IS NOT NULL) AS stopped
    CROSS JOIN submission USING (source) WHERE +client = ?2 ORDER BY raw DESC LIMIT {_REJECTED_MAX}
"""  # noqa: S608 - constants


def list_accepted(
    connection: sqlite3.Connection, author: str, viewer: str, reference: str, dated: str | None
) -> list[tuple[str, str, int]]:
    """List name, the viewer's counterparty and last position of a reference's uses, the latest first.

    Of archived trades, only the undated name and `dated` are found. Without `dated`, none is.
    """
    archived = declare(_ACCEPTED, "reference outcome", reference=(1, 4), party=2)
    statement = archived if dated else declare(_ACCEPTED, "reference outcome")
    return fetch_all(connection, statement, reference, author, viewer, dated)


def list_later_reports(
    connection: sqlite3.Connection, broker: str, investor: str, exec_id: str
) -> list[tuple[str, int]]:
    """List name and position of the live notices whose ExecID has got a date, as in E1-20270803."""
    query = f"""SELECT reference, MAX(position) FROM reference
        WHERE reference > ?1 || '-2' AND reference < ?1 || '-3' AND sender = ?2 AND counterparty = ?3
        AND substr(reference, length(?1) + 2) GLOB '{"[0-9]" * 8}*' AND kind = '{Kind.EXECUTION_NOTICE.value}'
        AND {_IS_ACCEPTED} GROUP BY 1 ORDER BY 2 DESC"""  # noqa: S608 - constants
    return fetch_all(connection, declare(query, "reference outcome"), exec_id, broker, investor)


def list_authors(connection: sqlite3.Connection, recipient: str, reference: str) -> list[str]:
    """List the firms that have used a reference with a recipient, in a trade that is not archived."""
    query = f"SELECT DISTINCT sender FROM reference WHERE {_IS_NAMESAKE} AND counterparty = ?2"  # noqa: S608 - constants
    return [sender for (sender,) in fetch_all(connection, declare(query, "reference"), reference, recipient)]


def find_latest(
    connection: sqlite3.Connection, author: str, counterparty: str, names: Sequence[str]
) -> list[tuple[str, int]]:
    """Return the last position of each name that is accepted and not archived."""
    return fetch_all(
        connection, declare(_LATEST, "reference outcome"), json.dumps(names), author, counterparty
    )


def list_rejected(connection: sqlite3.Connection, client: str, reference: str) -> list[tuple[str, str, str]]:
    """List name, source and echo of the latest uses that were rejected, or have ended while they waited."""
    return fetch_all(connection, declare(_REJECTED, "submission"), reference, client)
