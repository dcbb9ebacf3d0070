"""Defer submissions whose matching version this node lacks, or that arrived while matching was stopped.

Everything else continues: archiving, governance acts, secrets and checkpoints. Others' attestations are
recorded at once and compared later. A day's destruction waits for the entries before it, so that all nodes
forget it at the same position. Nothing after the first deferred entry is matched, as each decision depends on
earlier ones.

A relationship whose matching raised an exception is held likewise, while others continue. A day that one of
its institutions destroys meanwhile waits behind it, as does everything later from that institution. Holds are
only in memory: a restart retries all deferred entries in order.

The node defers and does not halt, because halting would cost the network an archive.
"""

import datetime
import json
import sqlite3
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

from adapters.messages import CodedText
from node.consortium.encryption.cipher import DaySecret
from node.consortium.network.act_descriptions import short_contract
from node.consortium.network.act_votes import ActivateContract
from node.consortium.network_state.contract_history import ContractHistory
from node.consortium.network_state.proposals import Proposals
from node.core.store.alarms import clear_alarm, raise_alarm
from node.core.store.set_aside import WorkKind, list_failed, remove
from node.core.store.store import fetch_all
from node.pipeline.contracts.versions import MatchingVersion, VersionSelector

MISSING, STOPPED = "contract/missing", "contract/stopped"

_NOT_HELD = """
    SELECT * FROM deferred WHERE position NOT IN (SELECT value FROM json_each(?)) ORDER BY position LIMIT ?
"""


class DeferredEntry(NamedTuple):
    """A deferred submission (`key_id` is set) or a deferred destruction of an institution's `day`.

    late: the submission became readable only after a grant.
    """

    position: int
    key_id: bytes | None
    late: bool
    institution: str | None
    day: datetime.date | None


class DeferralQueue:
    """Tracks ledger entries that cannot be matched yet, and held relationships. Writer thread only."""

    def __init__(self, history: ContractHistory, versions: VersionSelector) -> None:
        self._history = history
        self.versions = versions
        self._count = 0
        self._held_positions = set[int]()
        self._held_relationships = set[tuple[str, str]]()
        self._held_institutions = set[str]()
        self._reported: tuple[str | None, str | None] | None = None

    @property
    def is_waiting(self) -> bool:
        """Whether matching is deferred for all relationships."""
        return self._count > len(self._held_positions)

    def load_stored(self, connection: sqlite3.Connection) -> None:
        """Load the number of deferred entries from the store, and clear all holds."""
        (self._count,) = connection.execute("SELECT COUNT(*) FROM deferred").fetchone()
        self.release(connection)

    def is_held(self, broker: str, investor: str) -> bool:
        """Return whether a relationship waits because of an exception."""
        held = self._held_institutions
        return (broker, investor) in self._held_relationships or broker in held or investor in held

    def hold(self, connection: sqlite3.Connection, position: int, secret: DaySecret, *, late: bool) -> None:
        """Defer a submission, and all later ones of its relationship, until `release`."""
        self.defer(connection, position, secret.key_id, late=late)
        self._held_positions.add(position)
        self._held_relationships.add((secret.broker, secret.investor))

    def holds_back_shred(self, lei: str) -> bool:
        """Return whether the destruction of an institution's day must follow held entries."""
        return bool(self._held_institutions) or any(lei in sides for sides in self._held_relationships)

    def hold_shred(self, connection: sqlite3.Connection, position: int, lei: str, day: datetime.date) -> None:
        """Defer a day's destruction, and all later submissions of its institution, until `release`."""
        self.defer_shred(connection, position, lei, day)
        self._held_positions.add(position)
        self._held_institutions.add(lei)

    def release(self, connection: sqlite3.Connection) -> None:
        """Clear all holds, so that the held entries can be applied."""
        for held in (self._held_positions, self._held_relationships, self._held_institutions):
            held.clear()
        for failed in list_failed(connection):
            if failed.item.kind is WorkKind.MATCHING:
                remove(connection, failed.item)

    def contract(self, position: int) -> MatchingVersion | None:
        """Return the matching version for the entry at a position; None if it must be deferred."""
        return None if self.is_waiting else self.versions.at(position)

    def defer(self, connection: sqlite3.Connection, position: int, key_id: bytes, *, late: bool) -> None:
        """Record a submission as deferred."""
        self._keep(connection, DeferredEntry(position, key_id, late, institution=None, day=None))

    def defer_shred(
        self, connection: sqlite3.Connection, position: int, lei: str, day: datetime.date
    ) -> None:
        """Record the destruction of an institution's day as deferred."""
        self._keep(connection, DeferredEntry(position, None, late=False, institution=lei, day=day))

    def pop_ready(
        self, connection: sqlite3.Connection, count: int
    ) -> Iterator[tuple[DeferredEntry, MatchingVersion]]:
        """Remove and yield, in order, up to `count` deferred entries that can now be applied."""
        for position, key_id, late, institution, day in self._not_held(connection, count):
            contract = self.versions.at(position)
            if contract is None:
                return
            connection.execute("DELETE FROM deferred WHERE position = ?", (position,))
            self._count -= 1
            on = datetime.date.fromisoformat(day) if day is not None else None
            yield DeferredEntry(position, key_id, bool(late), institution, on), contract

    def update_alarms(self, connection: sqlite3.Connection, size: int) -> None:
        """Raise or clear the alarms for stopped matching and for a missing matching version."""
        chosen = self._history.at(size)
        first = [row[0] for row in self._not_held(connection, 1)] if self.is_waiting else []
        lacking = (self._history.at(at) for at in (size, *first) if self.versions.at(at) is None)
        missing = next((one for one in lacking if one.contract is not None), None)
        found = (chosen.contract, missing.contract if missing is not None else None)
        if found == self._reported:
            return
        self._reported = found
        if chosen.contract is None:
            raise_alarm(connection, STOPPED, CodedText("alarm_matching_stopped", since=chosen.since))
        else:
            clear_alarm(connection, STOPPED)
        if missing is not None and missing.contract is not None:
            version = short_contract(missing.contract)
            text = CodedText(
                "alarm_version_missing", version=version, since=missing.since, id=missing.contract
            )
            raise_alarm(connection, MISSING, text)
        else:
            clear_alarm(connection, MISSING)

    def _not_held(self, connection: sqlite3.Connection, count: int) -> list[Any]:
        return fetch_all(connection, _NOT_HELD, json.dumps(list(self._held_positions)), count)

    def _keep(self, connection: sqlite3.Connection, one: DeferredEntry) -> None:
        day = one.day.isoformat() if one.day is not None else None
        cursor = connection.execute(
            "INSERT INTO deferred VALUES (?, ?, ?, ?, ?) ON CONFLICT DO NOTHING",
            (one.position, one.key_id, one.late, one.institution, day),
        )
        self._count += cursor.rowcount


def is_deferred(connection: sqlite3.Connection, position: int, key_id: bytes) -> bool:
    """Return whether the submission at a position, under this secret, is deferred."""
    row = connection.execute("SELECT key_id FROM deferred WHERE position = ?", (position,)).fetchone()
    return row is not None and row[0] == key_id


def list_deferred_shreds(connection: sqlite3.Connection) -> frozenset[tuple[str, datetime.date]]:
    """Return the institutions and days whose destruction is deferred."""
    query = "SELECT institution, day FROM deferred WHERE institution IS NOT NULL"
    return frozenset((lei, datetime.date.fromisoformat(day)) for lei, day in fetch_all(connection, query))


def warn_of_scheduled_versions(
    history: ContractHistory, ids: Collection[str], size: int
) -> Iterator[CodedText]:
    """Yield a warning for each matching version scheduled for later that is not among `ids`."""
    for chosen in history.all:
        if chosen.since > size and chosen.contract is not None and chosen.contract not in ids:
            name = short_contract(chosen.contract)
            yield CodedText(
                "finding_version_soon", version=name, since=chosen.since, count=chosen.since - size
            )


def warn_of_proposed_versions(proposals: Proposals, ids: Collection[str]) -> Iterator[CodedText]:
    """Yield a warning for each matching version under vote that is not among `ids`."""
    for proposal in proposals.open:
        if isinstance(proposal.act, ActivateContract) and proposal.act.contract not in ids:
            name = short_contract(proposal.act.contract)
            yield CodedText(
                "finding_version_vote", version=name, votes=len(proposal.supporters), needed=proposal.needed
            )
