"""The answers to one file in one file, for clients that want them so.

What is queued waits until each message of the file has more than a receipt, or for the seconds that the
client has set. What comes later goes out in a further file, in the same way. The answers to a large file go
out by the sections in which it is read. Copies, and answers to no file, go out by themselves.
"""

import sqlite3
from dataclasses import dataclass

from adapters.link import Delivery
from node.clients.client import Client
from node.outbound.due import REFUSAL
from node.store.store import each

QUIET_SECONDS = 0.5  # after the last answer, so that those that come together go out together
LOOKED_THROUGH_MAX = 1_000  # of the last arrivals, for the name under which a file was sent again

WAITING = (  # of deliveries; results wait where another node has signed another ledger
    "delivered IS NULL AND (kind <> 'result'"
    " OR NOT EXISTS (SELECT 1 FROM alarm WHERE key GLOB 'diverged/*' AND cleared IS NULL))"
)
_ANSWERS = (
    f" FROM delivery JOIN submission USING (source, client) WHERE client = ? AND kind <> 'copy' AND {WAITING}"
)
_FILES = (
    f"SELECT submission.raw, MIN(queued), MAX(queued) {_ANSWERS} GROUP BY submission.raw ORDER BY MIN(number)"
)
_OF_FILE = f"SELECT kind, mapping, number, id, bytes {_ANSWERS} AND submission.raw = ? ORDER BY number"
_OTHERS = (
    f"SELECT number, id, client, kind, bytes FROM delivery WHERE client = ? AND {WAITING}"  # noqa: S608 - a constant
    " AND (kind = 'copy' OR NOT EXISTS ("
    "SELECT 1 FROM submission WHERE source = delivery.source AND client = delivery.client))"
    " ORDER BY number LIMIT 64"
)
_AWAITED = (
    "SELECT 1 FROM submission WHERE raw = ? AND NOT EXISTS ("
    "SELECT 1 FROM delivery WHERE source = submission.source AND client = submission.client"
    " AND kind <> 'copy' AND status NOT LIKE '%received') LIMIT 1"
)


@dataclass(frozen=True, slots=True)
class Outgoing:
    """What goes out as one. numbers: of the deliveries that are in it."""

    numbers: tuple[int, ...]
    delivery: Delivery


def collected(
    connection: sqlite3.Connection, client: Client, seconds: float, now: float
) -> tuple[list[Outgoing], float | None]:
    """What can go out, and in how many seconds to look again; None where nothing waits.

    seconds: how long answers wait for others to the same file. now: seconds since 1970.
    """
    found = [Outgoing((row[0],), Delivery(*row[1:])) for row in each(connection, _OTHERS, client.name)]
    again: list[float] = []
    for raw, oldest, newest in each(connection, _FILES, client.name):
        due = oldest / 1e6 + seconds - now
        quiet = newest / 1e6 + QUIET_SECONDS - now
        if due > 0 and (quiet > 0 or each(connection, _AWAITED, raw)):
            again.append(min(due, max(quiet, QUIET_SECONDS)))
        else:
            found += _file(connection, client, raw)
    return found, min(again, default=None)


def _file(connection: sqlite3.Connection, client: Client, raw: int) -> list[Outgoing]:
    """All answers to a file that wait: those that reject, and the others."""
    rows = each(connection, _OF_FILE, client.name, raw)
    origin = _origin(connection, client.name, raw)
    parts: dict[tuple[str, str], list[tuple[int, str, bytes]]] = {}
    for kind, mapping, *told in rows:
        parts.setdefault((kind, mapping), []).append((told[0], told[1], told[2]))
    return [
        Outgoing(
            tuple(number for number, _, _ in told),
            Delivery(
                id=told[0][1],
                client=client.name,
                kind=kind,
                raw=client.joined(mapping, [bytes(one) for _, _, one in told], refused=kind == REFUSAL),
                answers=origin,
            ),
        )
        for (kind, mapping), told in parts.items()
    ]


def _origin(connection: sqlite3.Connection, client: str, raw: int) -> str:
    """What the file was called when it was sent last."""
    ((origin, digest),) = each(connection, "SELECT origin, digest FROM raw WHERE id = ?", raw)
    query = (
        "SELECT origin FROM raw WHERE id > (SELECT MAX(id) FROM raw) - ? AND +client = ? AND digest = ?"
        " ORDER BY id DESC LIMIT 1"
    )
    last = each(connection, query, LOOKED_THROUGH_MAX, client, digest)
    return str(last[0][0] if last else origin)
