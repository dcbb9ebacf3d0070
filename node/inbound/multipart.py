"""Messages that are said by several native ones: each part is held in the store until all have come."""

import hashlib
import json
import sqlite3
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass

from adapters.format import Decoded
from adapters.mapping.parts import is_head
from adapters.mapping.rules import PartsRule
from node.clients.client import Client
from node.clients.parsing import UnresolvedMessage, sources_in, text_at
from node.store.store import each

PARTS_MAX = 1_000
_DIGITS_MAX = len(str(PARTS_MAX))
HELD, ANSWERED = "held", "answered"
KEPT_BYTES_MAX = 1_000_000
"""Of messages whose parts stay decoded while they wait: in memory they take some twenty times as much."""

Group = tuple[str, str, str]
"""What all parts of a message have alike: the client, the mapping that reads them, and their common name."""


@dataclass(frozen=True, slots=True)
class PartPlace:
    """Where a part belongs.

    key: what all parts of a message share. number: 0 for the head. total: of the parts beside the head.
    """

    client: str
    mapping: str
    key: str
    number: int
    total: int

    @property
    def group(self) -> Group:
        """What it has in common with the others."""
        return self.client, self.mapping, self.key


@dataclass(frozen=True, slots=True)
class HeldPart:
    """A part in the store: message `item` of raw message `raw`, whose digest is this.

    reference: what it calls itself; empty where it does not.
    """

    number: int
    total: int
    raw: int
    item: int
    reference: str
    digest: str


class DecodedParts:
    """Parts as they were decoded when they came, until the others have come as well."""

    def __init__(self) -> None:
        self._kept: dict[tuple[int, int], tuple[Client, UnresolvedMessage, int]] = {}

    def keep(
        self, connection: sqlite3.Connection, client: Client, raw: int, item: int, part: UnresolvedMessage
    ) -> None:
        """Keep message `item` of raw message `raw`."""
        (size,) = connection.execute("SELECT length(bytes) FROM raw WHERE id = ?", (raw,)).fetchone()
        self._kept[raw, item] = client, part, size

    def open(
        self, connection: sqlite3.Connection, client: Client, mapping: str, part: HeldPart
    ) -> UnresolvedMessage:
        """A part; from its bytes only where it is not kept, or the client's settings are others now."""
        if (found := self._kept.get((part.raw, part.item))) is not None and found[0] is client:
            return found[1]
        (raw,) = connection.execute("SELECT bytes FROM raw WHERE id = ?", (part.raw,)).fetchone()
        for item, (decoded, source) in enumerate(sources_in(client, part.digest, raw)):
            self._kept[part.raw, item] = client, UnresolvedMessage(mapping, decoded, source), len(raw)
        return self._kept[part.raw, part.item][1]

    def forget(self, parts: Iterable[HeldPart]) -> None:
        """These parts wait no longer."""
        for part in parts:
            self._kept.pop((part.raw, part.item), None)

    def shrink(self) -> None:
        """Forget the oldest of what is too much to be kept for long."""
        size = sum(size for _, _, size in self._kept.values())
        while size > KEPT_BYTES_MAX:
            size -= self._kept.pop(next(iter(self._kept)))[2]


def place_of_part(client: str, mapping: str, rule: PartsRule, decoded: Decoded) -> PartPlace | None:
    """The place of a part; None where it does not say it, so that it can only be read alone."""
    key, own, total = (text_at(decoded, at) for at in (rule.key, rule.number, rule.total))
    if not key:
        return None
    if not rule.head_lacks:
        at, of = _count(own) or 0, _count(total) or 0
        return PartPlace(client, mapping, key, at - 1, of - 1) if 1 <= at <= of and of > 1 else None
    if is_head(rule, decoded):
        return PartPlace(client, mapping, key, 0, _count(total) or 0)
    number, count = _count(own), _count(total)
    if number is None or count is None or not 1 <= number <= count:
        return None
    return PartPlace(client, mapping, key, number, count)


def uncounted_place(
    connection: sqlite3.Connection, client: str, mapping: str, rule: PartsRule, decoded: Decoded
) -> PartPlace | None:
    """The place of a part that nobody has counted, behind those of its block; None where no block waits."""
    which = (client, mapping, text_at(decoded, rule.key))
    if not which[2] or not rule.head_lacks or not held_of(connection, which, 0):
        return None
    held, own = held_of(connection, which), text_at(decoded, rule.number)
    return PartPlace(*which, _count(own) or held[-1].number + 1, 0)


def next_place(
    connection: sqlite3.Connection, client: str, mapping: str, rule: PartsRule, decoded: Decoded, raw: int
) -> PartPlace | None:
    """The place of a part that says whether it is the last: behind those that are held.

    None for a message that is whole by itself. One that is sent again keeps its place. raw: what it came in.
    """
    which = (client, mapping, text_at(decoded, rule.key))
    held = held_of(connection, which)
    is_last = text_at(decoded, rule.last) != "N"
    if not which[2] or (is_last and not held):
        return None
    (digest,) = connection.execute("SELECT digest FROM raw WHERE id = ?", (raw,)).fetchone()
    number = next((part.number for part in held if part.digest == digest), len(held))
    return PartPlace(*which, number, number if is_last else 0)


def hold(connection: sqlite3.Connection, place: PartPlace, raw: int, item: int, reference: str) -> None:
    """Keep a part. One that is sent again takes its place."""
    connection.execute(
        "INSERT OR REPLACE INTO part VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
        (*place.group, place.number, place.total, raw, item, reference, awaits_head(connection, place.group)),
    )


def refuse_head(connection: sqlite3.Connection, group: Group) -> None:
    """The message about the block was wrong: the others wait for a right one, and are no trade without it."""
    connection.execute("UPDATE part SET awaits_head = 1 WHERE client = ? AND mapping = ? AND key = ?", group)


def awaits_head(connection: sqlite3.Connection, group: Group) -> bool:
    """Whether the message about the block has come and was refused."""
    query = "SELECT MAX(awaits_head) FROM part WHERE client = ? AND mapping = ? AND key = ?"
    return bool(connection.execute(query, group).fetchone()[0])


def held_of(connection: sqlite3.Connection, group: Group, number: int | None = None) -> list[HeldPart]:
    """The parts of a message that are held, the head first; with a number, that one alone."""
    query = (
        "SELECT number, total, raw, item, reference, digest FROM part JOIN raw ON raw.id = part.raw"
        " WHERE part.client = ? AND mapping = ? AND key = ? AND number BETWEEN ? AND ? ORDER BY number"
    )
    span = (0, PARTS_MAX) if number is None else (number, number)
    return [HeldPart(*row) for row in each(connection, query, *group, *span)]


def held_at(connection: sqlite3.Connection, raw: int, item: int) -> tuple[Group, int] | None:
    """Where message `item` of a raw message is held, and under which number; None where it is not."""
    query = "SELECT client, mapping, key, number FROM part WHERE raw = ? AND item = ?"
    row = connection.execute(query, (raw, item)).fetchone()
    return None if row is None else ((row[0], row[1], row[2]), row[3])


def is_whole(connection: sqlite3.Connection, group: Group) -> bool:
    """Whether all parts of a message have come; the head alone does not say how many there are."""
    query = "SELECT COUNT(*), MAX(total) FROM part WHERE client = ? AND mapping = ? AND key = ?"
    count, total = connection.execute(query, group).fetchone()
    return bool(total) and count > total


def groups_with(connection: sqlite3.Connection, client: str, name: str) -> list[Group]:
    """The messages of a client of which a part, or all of them together, go by a name."""
    query = "SELECT DISTINCT client, mapping, key FROM part WHERE client = ? AND ? IN (reference, key)"
    return [(row[0], row[1], row[2]) for row in each(connection, query, client, name)]


def waiting_since(connection: sqlite3.Connection) -> list[tuple[Group, int]]:
    """All messages of which parts are held, and when the last of these came, in microseconds since 1970."""
    query = (
        "SELECT part.client, mapping, key, MAX(received) FROM part JOIN raw ON raw.id = part.raw"
        " GROUP BY part.client, mapping, key"
    )
    return [((row[0], row[1], row[2]), row[3]) for row in each(connection, query)]


def missing(held: Sequence[HeldPart]) -> tuple[int, ...] | None:
    """The numbers of the parts that have not come, 0 for the head; None where nobody has said how many."""
    total = max((part.total for part in held), default=0)
    come = {part.number for part in held}
    return tuple(number for number in range(total + 1) if number not in come) if total else None


def lacking(connection: sqlite3.Connection, group: Group, rule: PartsRule) -> str:
    """What is missing of a message, in words: "the block's own message, and parts 2-4, 7 of 9"."""
    held = held_of(connection, group)
    numbers = missing(held)
    if numbers is None:
        return "its last part" if rule.last else "the messages of its funds"
    first = 0 if rule.head_lacks else 1  # the number of the one that is held as the head
    spans = list(_spans([number + first for number in numbers if number + first]))
    told = ", ".join(str(begin) if begin == end else f"{begin}-{end}" for begin, end in spans)
    is_one = len(spans) == 1 and spans[0][0] == spans[0][1]
    if numbers == (0,) and rule.head_lacks:
        own = "the block's own message"
        return own if awaits_head(connection, group) else f"{own}, or goes without it"
    named = ["the block's own message"] if 0 in numbers and rule.head_lacks else []
    total = max(part.total for part in held) + first
    named += [f"{'part' if is_one else 'parts'} {told} of {total}"] if spans else []
    return ", and ".join(named)


def _spans(numbers: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Numbers that follow one another, as the first and the last of them."""
    first = None
    for at, number in enumerate(numbers):
        first = number if first is None else first
        if at + 1 == len(numbers) or numbers[at + 1] != number + 1:
            yield first, number
            first = None


def drop(connection: sqlite3.Connection, group: Group, numbers: Collection[int]) -> None:
    """Hold these parts of a message no longer."""
    connection.execute(
        "DELETE FROM part WHERE client = ? AND mapping = ? AND key = ?"
        " AND number IN (SELECT value FROM json_each(?))",
        (*group, json.dumps(list(numbers))),
    )


def drop_arrival(connection: sqlite3.Connection, raw: int, items: Collection[int]) -> None:
    """Hold these messages of an arrival no longer."""
    query = "DELETE FROM part WHERE raw = ? AND item IN (SELECT value FROM json_each(?))"
    connection.execute(query, (raw, json.dumps(list(items))))


def release(connection: sqlite3.Connection, state: str) -> None:
    """Give `state` to the raw messages of which nothing is held any more."""
    connection.execute(
        "UPDATE raw SET state = ? WHERE state = 'held' AND id NOT IN (SELECT raw FROM part)", (state,)
    )


def is_held(connection: sqlite3.Connection, raw: int) -> bool:
    """Whether a part of this raw message is held."""
    return connection.execute("SELECT 1 FROM part WHERE raw = ? LIMIT 1", (raw,)).fetchone() is not None


def source_of_parts(parts: Iterable[HeldPart]) -> str:
    """What the message that they say together is called: the same parts give the same source at every SP."""
    return hashlib.sha256("/".join(f"{part.digest}.{part.item}" for part in parts).encode()).hexdigest()


def _count(text: str) -> int | None:
    """A count of parts; None where it is none, or beyond any message."""
    is_number = text.isascii() and text.isdigit() and len(text) <= _DIGITS_MAX
    return int(text) if is_number and int(text) <= PARTS_MAX else None
