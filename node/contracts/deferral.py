"""What waits: submissions whose contract this node lacks, or that came while contracts were stopped.

Everything else goes on: blocks are archived and checked, acts taken, secrets learned, checkpoints signed. Of
what others attest, this node takes notice at once and compares it when it has decided itself. A day that an
institution has destroyed stays until what waits before it is decided, so that all nodes forget it at the same
place. Nothing after the first that waits is decided, as each decision rests on those before it.

A relationship whose matching has raised an exception is held in the same way, while all others go on. A day
that one of its institutions destroys meanwhile waits behind it, and so does all that follows of that
institution. Holds are kept in memory alone: a new start tries all that waits, in order.
"""

import datetime
import json
import sqlite3
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

from adapters.messages import CodedText
from node.contracts.versions import Contract, Versions
from node.network.act_votes import ActivateContract
from node.network.act_words import short_contract
from node.register.contract_history import ContractHistory
from node.register.proposals import Proposals
from node.sealing.sealing import DaySecret
from node.store.alarms import clear_alarm, raise_alarm
from node.store.set_aside import WorkKind, list_failed, remove
from node.store.store import each

MISSING, STOPPED = "contract/missing", "contract/stopped"

_NOT_HELD = """
    SELECT * FROM deferred WHERE position NOT IN (SELECT value FROM json_each(?)) ORDER BY position LIMIT ?
"""


class DeferredEntry(NamedTuple):
    """Something that waits. key_id: of a submission; None where a day is to be forgotten.

    late: a submission that was read only after a grant. institution, day: of what is to be forgotten.
    """

    position: int
    key_id: bytes | None
    late: bool
    institution: str | None
    day: datetime.date | None


class Deferral:
    """Keeps what waits. Used by the writer's thread alone."""

    def __init__(self, history: ContractHistory, versions: Versions) -> None:
        self._history = history
        self.versions = versions
        self._count = 0
        self._held_positions = set[int]()
        self._held_relationships = set[tuple[str, str]]()
        self._held_institutions = set[str]()
        self._told: tuple[str | None, str | None] | None = None

    @property
    def is_waiting(self) -> bool:
        """Whether all relationships wait."""
        return self._count > len(self._held_positions)

    @property
    def chosen(self) -> str | None:
        """What the network has chosen for the next entry, by name or id; None where nothing is decided."""
        return self._told[0] if self._told is not None else None

    def learn_stored(self, connection: sqlite3.Connection) -> None:
        """Take up where the store is."""
        (self._count,) = connection.execute("SELECT COUNT(*) FROM deferred").fetchone()
        self.release(connection)

    def is_held(self, broker: str, investor: str) -> bool:
        """Return whether a relationship waits because of an exception."""
        held = self._held_institutions
        return (broker, investor) in self._held_relationships or broker in held or investor in held

    def hold(self, connection: sqlite3.Connection, position: int, secret: DaySecret, *, late: bool) -> None:
        """Have a submission wait until `release`, and all later ones of its relationship."""
        self.defer(connection, position, secret.key_id, late=late)
        self._held_positions.add(position)
        self._held_relationships.add((secret.broker, secret.investor))

    def hold_shred(self, connection: sqlite3.Connection, position: int, lei: str, day: datetime.date) -> bool:
        """Have the destruction of a day wait if it must follow what is held; return whether it does."""
        if not self._held_institutions and not any(lei in sides for sides in self._held_relationships):
            return False
        self.defer_shred(connection, position, lei, day)
        self._held_positions.add(position)
        self._held_institutions.add(lei)
        return True

    def release(self, connection: sqlite3.Connection) -> None:
        """End all holds: `ready` gives what they kept."""
        for held in (self._held_positions, self._held_relationships, self._held_institutions):
            held.clear()
        for failed in list_failed(connection):
            if failed.item.kind is WorkKind.MATCHING:
                remove(connection, failed.item)

    def contract(self, position: int) -> Contract | None:
        """What judges the entry at a position now; None where it has to wait."""
        return None if self.is_waiting else self.versions.at(position)

    def defer(self, connection: sqlite3.Connection, position: int, key_id: bytes, *, late: bool) -> None:
        """Have a submission wait."""
        self._keep(connection, DeferredEntry(position, key_id, late, institution=None, day=None))

    def defer_shred(
        self, connection: sqlite3.Connection, position: int, lei: str, day: datetime.date
    ) -> None:
        """Have a day wait to be forgotten."""
        self._keep(connection, DeferredEntry(position, None, late=False, institution=lei, day=day))

    def ready(self, connection: sqlite3.Connection, count: int) -> Iterator[tuple[DeferredEntry, Contract]]:
        """What need not wait any more, in order, up to so many; each is given once."""
        for position, key_id, late, institution, day in self._not_held(connection, count):
            contract = self.versions.at(position)
            if contract is None:
                return
            connection.execute("DELETE FROM deferred WHERE position = ?", (position,))
            self._count -= 1
            on = datetime.date.fromisoformat(day) if day is not None else None
            yield DeferredEntry(position, key_id, bool(late), institution, on), contract

    def watch(self, connection: sqlite3.Connection, size: int) -> None:
        """Raise an alarm, once, where the next entry could not be decided; clear it where it could."""
        chosen = self._history.at(size)
        first = [row[0] for row in self._not_held(connection, 1)] if self.is_waiting else []
        lacking = (self._history.at(at) for at in (size, *first) if self.versions.at(at) is None)
        missing = next((one for one in lacking if one.contract is not None), None)
        found = (chosen.contract, missing.contract if missing is not None else None)
        if found == self._told:
            return
        self._told = found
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
        return each(connection, _NOT_HELD, json.dumps(list(self._held_positions)), count)

    def _keep(self, connection: sqlite3.Connection, one: DeferredEntry) -> None:
        day = one.day.isoformat() if one.day is not None else None
        cursor = connection.execute(
            "INSERT INTO deferred VALUES (?, ?, ?, ?, ?) ON CONFLICT DO NOTHING",
            (one.position, one.key_id, one.late, one.institution, day),
        )
        self._count += cursor.rowcount


def is_deferred(connection: sqlite3.Connection, position: int, key_id: bytes) -> bool:
    """Whether a submission under this secret waits at a position."""
    row = connection.execute("SELECT key_id FROM deferred WHERE position = ?", (position,)).fetchone()
    return row is not None and row[0] == key_id


def deferred_shreds(connection: sqlite3.Connection) -> frozenset[tuple[str, datetime.date]]:
    """The days of institutions that wait to be forgotten."""
    query = "SELECT institution, day FROM deferred WHERE institution IS NOT NULL"
    return frozenset((lei, datetime.date.fromisoformat(day)) for lei, day in each(connection, query))


def lacking_soon(history: ContractHistory, ids: Collection[str], size: int) -> Iterator[CodedText]:
    """What a person is told of contracts that were chosen for later, and are not among `ids`."""
    for chosen in history.all:
        if chosen.since > size and chosen.contract is not None and chosen.contract not in ids:
            name = short_contract(chosen.contract)
            yield CodedText(
                "finding_version_soon", version=name, since=chosen.since, count=chosen.since - size
            )


def lacking_if_decided(proposals: Proposals, ids: Collection[str]) -> Iterator[CodedText]:
    """What a person is told of contracts that members vote on, and that are not among `ids`."""
    for proposal in proposals.open:
        if isinstance(proposal.act, ActivateContract) and proposal.act.contract not in ids:
            name = short_contract(proposal.act.contract)
            yield CodedText(
                "finding_version_vote", version=name, votes=len(proposal.said), needed=proposal.needed
            )
