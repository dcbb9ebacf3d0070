"""Choose the arrivals to read next, so that nobody waits behind another's burst.

Each firm has three lanes: its own systems, its staff, and its third parties, such as custodians. A lane is
read in the order of arrival, a portion at a time, and only while little of it is in the outbox. So a burst
waits unread, where the other lanes can pass it, and not in the outbox, where a firm's order is fixed.

- A portion is about 15 small trades. It is larger if no firm instructs custodians, as trades then cost less.
- A file of over 100 messages is read in portions too. A portion does not end while one of its trades lacks a
  message. A reload or retry waits for the end of the file.
- If a file amends or cancels its own trade, the portion grows to include the change, so that the first
  figures are not instructed. It still ends at the 200th entry of its ledger block. A later change may find
  the trade instructed, and then needs the counterparty's consent.
- While a vote or a change of SSIs waits behind a portion, later messages wait too, because it may change
  their meaning.
- A transaction ends after the ledger block with which it reaches 250 allocations. A block is never split.
- If the ledger takes nothing for 10 seconds, reading continues, so that faulty messages are still rejected.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from itertools import count
from typing import Final, Literal, NamedTuple, TypeAlias

from adapters.clock import monotonic
from node.core.store import raw_table
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.staff import staff_name
from node.pipeline.publishing import workload
from node.pipeline.publishing.outbox import list_queued_sizes
from node.pipeline.publishing.suspended_backlog import note_kept_unread, review_backlog

PORTION_MAX: Final = 16  # arrivals of a firm's systems or staff
PORTION_BYTES_MAX: Final = 24_000
ANSWERS_QUEUED_MAX: Final = 100
STALLED_SECONDS: Final = 10.0
"""A lane whose rows have not moved for so long is read on: rejections need no ledger."""
GrantCheck: TypeAlias = Callable[[sqlite3.Connection, str], bool]
"""Tells by its LEI whether a firm awaits a grant; see awaited_grants."""
SuspensionCheck: TypeAlias = Callable[[sqlite3.Connection], bool]
"""Tells whether all input stays unread; see node.pipeline.publishing.suspension, and low_disk."""


class Lane(NamedTuple):
    """The clients of a firm whose arrivals keep their order."""

    firm: str
    kind: Literal["systems", "staff", "third parties"]


class Turn(NamedTuple):
    """The arrivals to read, and the lanes whose long arrival goes on. scale: the factor for a portion."""

    batch: list[StoredArrival]
    continued: list[Lane]
    scale: int

    def size_slice(self, lane: Lane, message_bytes: int) -> int:
        """Return how many messages of a long arrival make a portion, given their average size."""
        if lane.kind == "third parties":
            return ANSWERS_QUEUED_MAX
        return max(1, min(PORTION_MAX, PORTION_BYTES_MAX // max(1, message_bytes))) * self.scale


class IntakeTurns:
    """Gives the lanes their turns. is_waiting: one had to wait for the ledger at the last call.

    on_hold: the clients whose arrivals then stayed unread, for a suspension or because their firm awaits a
    grant.
    """

    def __init__(
        self, clients: Mapping[str, Client], awaits_grant: GrantCheck, is_suspended: SuspensionCheck
    ) -> None:
        self.is_waiting = False
        self.on_hold = frozenset[str]()
        self._awaits_grant = awaits_grant
        self._is_suspended = is_suspended
        self._clients = clients
        self._turns = count(1)
        self._last_turn = dict[Lane, int]()
        self._waiting = dict[Lane, tuple[int, float]]()  # its first row in the outbox, and since when

    def next_turn(
        self, connection: sqlite3.Connection, clients: Collection[str], begun: Collection[Lane]
    ) -> Turn:
        """Return a portion of each lane of these clients. The lane that has waited longest goes first.

        begun: the lanes that are amid a long arrival.
        """
        lanes = defaultdict[Lane, list[str]](list)
        for name in raw_table.filter_unread(connection, clients):
            if (client := self._clients.get(name)) is not None:
                lanes[find_lane(client)].append(name)
        self._waiting = {lane: since for lane, since in self._waiting.items() if lane in lanes}
        scale = workload.read_portion_scale(connection) if lanes else 1
        if lanes and self._is_suspended(connection):
            held = set(lanes)
            note_kept_unread(connection)
        else:
            own = (one for one in lanes if one.kind != "third parties")
            held = {one for one in own if self._awaits_grant(connection, one.firm)}
            review_backlog(connection, [name for lane in lanes.keys() - held for name in lanes[lane]])
        self.on_hold = frozenset(name for lane in held for name in lanes[lane])
        ready = [lane for lane in lanes if lane not in held and self._has_room(connection, lane, scale)]
        self.is_waiting = len(ready) < len(lanes)
        ready.sort(key=lambda lane: self._last_turn.get(lane, 0))
        fresh = [lane for lane in ready if lane not in begun]
        chosen = {raw: lane for lane in fresh for raw in _list_portion(connection, lane, lanes[lane], scale)}
        batch = raw_table.load_batch(connection, list(chosen)) if chosen else []
        self._last_turn |= {chosen[one.id]: next(self._turns) for one in batch}
        return Turn(sorted(batch, key=lambda one: one.id), [lane for lane in ready if lane in begun], scale)

    def _has_room(self, connection: sqlite3.Connection, lane: Lane, scale: int) -> bool:
        if (first := _find_blocking_row(connection, lane, scale)) is None:
            self._waiting.pop(lane, None)
            return True
        if lane not in self._waiting or self._waiting[lane][0] != first:
            self._waiting[lane] = first, monotonic()
        return monotonic() - self._waiting[lane][1] >= STALLED_SECONDS


def find_lane(client: Client) -> Lane:
    """Return the lane in which a client's arrivals wait."""
    firm = client.institution.lei
    if client.name == staff_name(firm):
        return Lane(firm, "staff")
    return Lane(firm, "third parties" if client.settings.drop_copy else "systems")


def _find_blocking_row(connection: sqlite3.Connection, lane: Lane, scale: int) -> int | None:
    """Return a lane's first row in the outbox, if it has too many there. Staff never wait."""
    if lane.kind == "staff":
        return None
    if lane.kind == "third parties":
        rows = list_queued_sizes(connection, lane.firm, "custodian", ANSWERS_QUEUED_MAX)
        return rows[0][0] if len(rows) == ANSWERS_QUEUED_MAX else None
    limit = workload.FIRM_WORK_MAX * scale
    rows = list_queued_sizes(
        connection, lane.firm, "submission", limit // workload.estimate_submission(0) + 1
    )
    return rows[0][0] if sum(workload.estimate_submission(size) for _, size in rows) >= limit else None


def _list_portion(connection: sqlite3.Connection, lane: Lane, clients: list[str], scale: int) -> list[int]:
    """List the numbers of a lane's next arrivals. A custodian's are small, and cause little work."""
    limit = (
        raw_table.BATCH_MAX if lane.kind == "third parties" else min(raw_table.BATCH_MAX, PORTION_MAX * scale)
    )
    unread = sorted(one for name in clients for one in raw_table.list_unread(connection, name, limit))
    found, volume = list[int](), 0
    for raw, size in unread[:limit]:
        volume += size
        if found and volume > PORTION_BYTES_MAX * scale:
            break
        found.append(raw)
    return found
