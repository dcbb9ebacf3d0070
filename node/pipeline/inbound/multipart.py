"""Track messages that arrive in several native parts, each held in the store until all have arrived."""

import hashlib
import sqlite3
from collections.abc import Callable, Iterable, Iterator, Sequence

from adapters.format import NativeMessage
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import is_head
from adapters.mapping.rules.parts_rule import PartsRule
from node.core.store import raw_table
from node.core.store.part_table import (
    PARTS_MAX,
    HeldPart,
    PartGroup,
    PartPosition,
    awaits_head,
    drop,
    list_held,
    reject_head,
)
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import UnresolvedMessage, decode_with_sources
from node.pipeline.clients.native_fields import text_at
from node.pipeline.history.by_reference import has_block
from node.pipeline.history.message_state import link_parts
from node.pipeline.history.references import resolve

_DIGITS_MAX = len(str(PARTS_MAX))
KEPT_BYTES_MAX = 1_000_000
"""The most raw bytes of waiting parts to cache decoded; they take about 20 times that in memory."""


class DecodedPartCache:
    """Cache of decoded message parts that wait for their remaining parts."""

    def __init__(self) -> None:
        self._kept: dict[tuple[int, int], tuple[Client, UnresolvedMessage, int]] = {}
        self._as_sent = set[tuple[int, int]]()  # decoded again, and still without their names on the ledger
        self.rename: Callable[
            [sqlite3.Connection, Client, UnresolvedMessage, HeldPart], UnresolvedMessage
        ] = lambda _connection, _client, item, _part: item

    def add(
        self, connection: sqlite3.Connection, client: Client, raw: int, item: int, part: UnresolvedMessage
    ) -> None:
        """Cache message number `item` of the raw message `raw`."""
        self._kept[raw, item] = client, part, raw_table.read_column(connection, raw, "length(bytes)")
        self._as_sent.discard((raw, item))

    def open(
        self, connection: sqlite3.Connection, client: Client, mapping: str, part: HeldPart
    ) -> UnresolvedMessage:
        """Return a decoded part, decoding it again if it is not cached or the client has changed."""
        key = part.raw, part.item
        if key not in self._kept or self._kept[key][0] is not client:
            raw = raw_table.read_column(connection, part.raw, "bytes")
            for item, (decoded, source) in enumerate(decode_with_sources(client, part.digest, raw)):
                self._kept[part.raw, item] = client, UnresolvedMessage(mapping, decoded, source), len(raw)
                self._as_sent.add((part.raw, item))
        if key in self._as_sent:
            self._as_sent.remove(key)
            _, as_sent, size = self._kept[key]
            self._kept[key] = client, self.rename(connection, client, as_sent, part), size
        return self._kept[key][1]

    def link_held(
        self,
        connection: sqlite3.Connection,
        client: Client,
        group: PartGroup,
        held: Sequence[HeldPart],
        whole: str,
    ) -> None:
        """Record that some held parts became the message with the source `whole`."""
        sources = [self.open(connection, client, group[1], part).source for part in held]
        named = ((source, client.name, part.raw) for source, part in zip(sources, held, strict=True))
        link_parts(connection, group[1], named, whole)

    def forget(self, parts: Iterable[HeldPart]) -> None:
        """Remove these parts from the cache."""
        for part in parts:
            self._kept.pop((part.raw, part.item), None)

    def shrink(self) -> None:
        """Evict the oldest parts until the cache is within KEPT_BYTES_MAX."""
        size = sum(size for _, _, size in self._kept.values())
        while size > KEPT_BYTES_MAX:
            size -= self._kept.pop(next(iter(self._kept)))[2]
        self._as_sent &= self._kept.keys()


def locate_numbered_part(
    client: str, mapping: str, rule: PartsRule, decoded: NativeMessage
) -> PartPosition | None:
    """Return a part's group, number and total; None if it does not state them and must stand alone."""
    key, own, total = (text_at(decoded, at) for at in (rule.key, rule.number, rule.total))
    if not key:
        return None
    if not rule.head_lacks:
        at, of = _count(own) or 0, _count(total) or 0
        return PartPosition(client, mapping, key, at - 1, of - 1) if 1 <= at <= of and of > 1 else None
    if is_head(rule, decoded):
        return PartPosition(client, mapping, key, 0, _count(total) or 0)
    number, count = _count(own), _count(total)
    if number is None or count is None or not 1 <= number <= count:
        return None
    return PartPosition(client, mapping, key, number, count)


def locate_uncounted_part(
    connection: sqlite3.Connection, client: str, mapping: str, rule: PartsRule, decoded: NativeMessage
) -> PartPosition | None:
    """Place a part without a total after the held parts of its block; None if no block is waiting."""
    which = (client, mapping, text_at(decoded, rule.key))
    if not which[2] or not rule.head_lacks or not list_held(connection, which, 0):
        return None
    held, own = list_held(connection, which), text_at(decoded, rule.number)
    return PartPosition(*which, _count(own) or held[-1].number + 1, 0)


def locate_flagged_part(
    connection: sqlite3.Connection,
    client: str,
    mapping: str,
    rule: PartsRule,
    decoded: NativeMessage,
    raw: int,
) -> PartPosition | None:
    """Place a part that carries a last-fragment flag after the parts already held.

    None for a message that is complete by itself. A resent part keeps its place. raw: its raw message.
    """
    which = (client, mapping, text_at(decoded, rule.key))
    held = list_held(connection, which)
    is_last = text_at(decoded, rule.last) != "N"
    if not which[2] or (is_last and not held):
        return None
    digest = raw_table.read_column(connection, raw, "digest")
    number = next((part.number for part in held if part.digest == digest), len(held))
    return PartPosition(*which, number, number if is_last else 0)


def is_late_block(connection: sqlite3.Connection, client: Client, key: str, mapped: MappingResult) -> bool:
    """Return whether a block message repeats a block that its funds already submitted."""
    return any(
        messages[0].reference == key and has_block(messages, mapped.document)
        for messages in resolve(connection, client.sender, key).iter_submissions()
    )


def list_missing_parts(held: Sequence[HeldPart]) -> tuple[int, ...] | None:
    """Return the numbers of the missing parts, 0 for the head; None if the total is unknown."""
    total = max((part.total for part in held), default=0)
    come = {part.number for part in held}
    return tuple(number for number in range(total + 1) if number not in come) if total else None


def describe_missing_parts(connection: sqlite3.Connection, group: PartGroup, rule: PartsRule) -> str:
    """Describe a message's missing parts: "the block's own message, and parts 2-4, 7 of 9"."""
    held = list_held(connection, group)
    numbers = list_missing_parts(held)
    if numbers is None:
        return "its last part" if rule.last else "the messages of its funds"
    first = 0 if rule.head_lacks else 1  # the number of the part stored as the head
    spans = list(_spans([number + first for number in numbers if number + first]))
    ranges = ", ".join(str(begin) if begin == end else f"{begin}-{end}" for begin, end in spans)
    is_one = len(spans) == 1 and spans[0][0] == spans[0][1]
    if numbers == (0,) and rule.head_lacks:
        own = "the block's own message"
        return own if awaits_head(connection, group) else f"{own}, which is optional"
    named = ["the block's own message"] if 0 in numbers and rule.head_lacks else []
    total = max(part.total for part in held) + first
    named += [f"{'part' if is_one else 'parts'} {ranges} of {total}"] if spans else []
    return ", and ".join(named)


def _spans(numbers: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield (first, last) for each run of consecutive numbers."""
    first = None
    for at, number in enumerate(numbers):
        first = number if first is None else first
        if at + 1 == len(numbers) or numbers[at + 1] != number + 1:
            yield first, number
            first = None


def drop_wrong_parts(connection: sqlite3.Connection, group: PartGroup, numbers: Sequence[int]) -> None:
    """Drop invalid parts. If the head is among them, the others wait for a new one."""
    drop(connection, group, numbers)
    if 0 in numbers:
        reject_head(connection, group)


def digest_parts(parts: Iterable[HeldPart]) -> str:
    """Return the source digest of the message assembled from these parts, equal at every provider."""
    return hashlib.sha256("/".join(f"{part.digest}.{part.item}" for part in parts).encode()).hexdigest()


def _count(text: str) -> int | None:
    """Parse a part count; None if it is not a number or exceeds PARTS_MAX."""
    is_number = text.isascii() and text.isdigit() and len(text) <= _DIGITS_MAX
    return int(text) if is_number and int(text) <= PARTS_MAX else None
