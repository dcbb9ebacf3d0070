"""Keep apart the halves of different relationships that have the same 64-bit id.

The store keeps the later half under its qualified id (canonical.trade_ids), so every query by id finds one
relationship's rows only. The matching sees plain ids, and so decides as on a node that has no collision.

Putting the relationship into every key would have rewritten all stores. Commands, the web interface and API
queries show the qualified id, `ID_BROKER_INVESTOR`. Answers and UTIs keep the plain one.
"""

import sqlite3
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, Final, TypeVar

from canonical.base import Canonical
from canonical.contracts.facade import Half, Mentions, half_key
from canonical.contracts.state import Decision, View
from canonical.result import Result
from canonical.trade_ids import qualify_id
from node.core.store import shared_ids
from node.core.store.shared_ids import HalfId
from node.pipeline.trade_notes.recorder import qualify_trade_notes

Record = TypeVar("Record", bound=Canonical)
Rename = Callable[[str], str]

_POSITION_DIGITS: Final = 2  # before the id, in the names of an open list's lowest bucket
_ID_FIELDS: Final = {
    "Half": ("id", "other", "candidates"),
    "Trade": ("candidates",),
    "MessageRecord": ("half",),
    "Singles": ("halves",),
    "Result": ("trade", "candidates", "joined", "awaits_cancellation"),
}
"""The fields that hold ids of halves, by class. `_rename_record` has the classes that embed them."""


class IdTranslation:
    """Translates one relationship's records between the matching's plain ids and the store's ids."""

    def __init__(self, halves: Collection[HalfId] = ()) -> None:
        self._stored = {one.id: qualify_id(*one) for one in halves}
        self._plain = {stored: plain for plain, stored in self._stored.items()}

    def to_stored(self, name: str) -> str:
        """Return the id under which the store keeps a half."""
        return self._stored.get(name, name)

    def plain_view(self, view: View) -> View:
        """Return a view of the stored records as the matching wrote them."""
        if not self._stored:
            return view

        def read(key: str) -> Canonical | None:
            record = view(_rename_key(key, self.to_stored))
            return record and _rename_record(record, lambda name: self._plain.get(name, name))

        return read

    def stored_decision(self, decision: Decision) -> Decision:
        """Return a decision as the store keeps it; the same object if no id can differ."""
        if not self._stored:
            return decision
        changes = {
            _rename_key(key, self.to_stored): record and _rename_record(record, self.to_stored)
            for key, record in decision.changes.items()
        }
        return Decision(changes, tuple(_rename_record(one, self.to_stored) for one in decision.outcomes))


_UNCHANGED: Final = IdTranslation()


class HalfIds:
    """Finds collisions of new halves' ids, and knows each relationship's translation. Single-threaded.

    checks: False in a match worker, which cannot see the other workers' halves and leaves that to the writer.
    unwritten: the new ids since the state was last written.
    """

    def __init__(self, *, checks: bool = True) -> None:
        self._checks = checks
        self._translations: dict[tuple[str, str], IdTranslation] | None = None
        self.unwritten: dict[str, HalfId] = {}

    def get_translation(self, connection: sqlite3.Connection, broker: str, investor: str) -> IdTranslation:
        """Return the translation of a relationship."""
        if self._translations is None:
            listed: dict[tuple[str, str], list[HalfId]] = {}
            for one in shared_ids.list_all(connection):
                listed.setdefault((one.broker, one.investor), []).append(one)
            self._translations = {sides: IdTranslation(halves) for sides, halves in listed.items()}
        return self._translations.get((broker, investor), _UNCHANGED)

    def claim(self, connection: sqlite3.Connection, halves: Collection[HalfId]) -> bool:
        """Claim ids for a relationship. False if any is taken: that one is qualified from now on."""
        taken = [one for one in halves if self.unwritten.setdefault(one.id, one) != one]
        if self._checks:
            taken += shared_ids.find_taken(connection, halves)
        for one in taken:
            shared_ids.insert(connection, one)  # a match worker leaves the batch to the writer here
            qualify_trade_notes(connection, one)
            if self.unwritten.get(one.id) == one:
                del self.unwritten[one.id]
            self._translations = None
        return not taken

    def forget(self) -> None:
        """Clear the caches, after another process has written the store or changes were discarded."""
        self._translations = None
        self.unwritten = {}


def list_new_ids(decision: Decision, cached: View, broker: str, investor: str) -> list[HalfId]:
    """List the ids that a decision writes, except those of halves that the relationship is known to have."""
    names = {one.trade for one in decision.outcomes if isinstance(one, Result)}
    for key, record in decision.changes.items():
        if type(record) is Half or type(record) is Mentions:
            names.add(key.split("/")[1])
    return [
        HalfId(name, broker, investor)
        for name in sorted(names)
        if not (
            type(half := cached(half_key(name))) is Half
            and (half.broker, half.investor) == (broker, investor)
        )
    ]


def has_collision(connection: sqlite3.Connection, halves: Collection[HalfId]) -> bool:
    """Return whether the new halves of match workers share an id, with each other or with the store."""
    return len({one.id for one in halves}) < len(halves) or bool(shared_ids.find_taken(connection, halves))


def _rename_key(key: str, rename: Rename) -> str:
    kind, _, rest = key.partition("/")
    if kind not in ("half", "change"):
        return key
    name, slash, part = rest.partition("/")
    return f"{kind}/{rename(name)}{slash}{part}"


def _rename_record(record: Record, rename: Rename) -> Record:
    changes = dict(_renamed_fields(type(record).__name__, vars(record), rename))
    if not changes:
        return record
    kept = {name: getattr(record, name) for name in record.model_fields}  # not a copy's cached properties
    return type(record)(**kept | changes)


def _renamed_fields(kind: str, fields: Mapping[str, Any], rename: Rename) -> Iterator[tuple[str, object]]:
    for name in _ID_FIELDS.get(kind, ()):
        if (value := fields[name]) is not None:
            yield name, rename(value) if isinstance(value, str) else tuple(map(rename, value))
    if kind == "Messages":
        yield "messages", tuple(_rename_record(one, rename) for one in fields["messages"])
    elif kind == "Index":
        cards = (card.partition("\n") for card in fields["cards"])
        yield "cards", tuple(f"{rename(half)}\n{rest}" for half, _, rest in cards)
    elif kind == "OpenBucket":
        cut = _POSITION_DIGITS
        yield "since", {name[:cut] + rename(name[cut:]): at for name, at in fields["since"].items()}
