"""The names under which the locator lists a bundle, and the names that an SQL statement asks for.

A name is a 64-bit integer. A text's name is its hash. Numbers keep their order, so that ranges can be found.
Both functions must agree: a key by which any query selects rows is a name of the bundle that has those rows.
"""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from enum import IntEnum
from functools import lru_cache
from typing import Any, Final, NamedTuple

from node.core.store.bundles import HALF_KEY, TABLES, Bundle

NUMBER_MAX: Final = (1 << 56) - 1
MINUTE: Final = 60_000_000  # in the store's unit of time
TEXT_MAX: Final = 4_096  # characters; a longer value is content, not a key
SHORT_PREFIX: Final = 13  # the fewest hexadecimal digits by which an alias names a reference's digest


class Series(IntEnum):
    """A numeric column by which bundles are found. MINUTE: when a delivery was queued or delivered."""

    POSITION = 1
    ARRIVAL = 2
    DELIVERY = 3
    OUTCOME = 4
    MINUTE = 5

    def name_of(self, number: int) -> int:
        """Return a number's name, which is negative and so never that of a text."""
        return (-self << 56) + min(max(number, 0), NUMBER_MAX)


_TEXT_COLUMNS: Final = {
    "raw": ("origin", "digest"),
    "submission": ("source",),
    "delivery": ("id", "source"),
    "said": ("source",),
    "outcome": ("id", "trade"),
    "state": ("key",),
    "instruction": ("reference", "taken_back", "trade"),
}
_NUMBER_COLUMNS: Final = (
    ("said", "position", Series.POSITION),
    ("decided", "position", Series.POSITION),
    ("submission", "raw", Series.ARRIVAL),
    ("delivery", "number", Series.DELIVERY),
    ("outcome", "rowid", Series.OUTCOME),
)
_INSERTED_KEYS: Final = {
    "raw": (1,),
    "submission": (0,),
    "delivery": (0, 5),
    "said": (2,),
    "decided": (),
    "reference": (),
    "outcome": (0, 3),
    "state": (0,),
}
"""The parameters of an INSERT that may tie the new row to a bundle; those of other tables all may."""
_COMPARED: Final = {
    "position": Series.POSITION,
    "raw": Series.ARRIVAL,
    "id": Series.ARRIVAL,
    "number": Series.DELIVERY,
    "rowid": Series.OUTCOME,
}
_TABLE: Final = re.compile(rf"(?:\b(?:FROM|JOIN|INTO|UPDATE)|,)\s+({'|'.join(TABLES)})\b")
_INSERT: Final = re.compile(r"\s*INSERT (?:OR \w+ )?INTO (\w+)(?: \([^)]*\))?\s+VALUES")
_COLUMN_BEFORE: Final = re.compile(r"(\w+)\s*(?:=|IN \(SELECT value FROM json_each\()\s*$")
_LEI: Final = re.compile(r"[0-9A-Z]{18}[0-9]{2}")


class StatementKeys(NamedTuple):
    """Where a statement has its keys. tables: the archived tables that it uses.

    places: the parameters to look at; None for all. series: of those that are compared with a numeric key.
    """

    tables: frozenset[str]
    places: tuple[int, ...] | None
    series: Mapping[int, Series]
    has_lists: bool = False
    has_references: bool = False
    has_aliases: bool = False


def list_bundle_names(bundle: Bundle) -> set[int]:
    """Return all names of a bundle."""
    texts = {
        row[column] for table, columns in _TEXT_COLUMNS.items() for row in bundle[table] for column in columns
    }
    texts.update(row["key_id"].hex() for row in bundle["said"])
    # Advice about an open trade looks for a cancelled one with the same trade date.
    cancelled = (json.loads(row["outcome"]) for row in bundle["outcome"] if row["status"] == "CANC")
    texts.update(f"cancelled {one.get('terms', {}).get('trade_date')}" for one in cancelled)
    references = {row["reference"] for table in ("reference", "submission") for row in bundle[table]}
    shorts = {row["short"][:SHORT_PREFIX] for row in bundle["reference"] if row["short"]}
    texts.update(f"reference {one}" for one in references | shorts if one)
    names = {name_text(text) for text in texts if text}
    names.update(
        series.name_of(row[column]) for table, column, series in _NUMBER_COLUMNS for row in bundle[table]
    )
    times = (row[column] for row in bundle["delivery"] for column in ("queued", "delivered"))
    return names | {Series.MINUTE.name_of(time // MINUTE) for time in times}


def name_text(text: str) -> int:
    """Return a text's name. All records of a half in the matching state have the name of its id."""
    half = HALF_KEY.match(text)
    content = (half[1] if half else text).encode("utf-8", "surrogatepass")
    return int.from_bytes(hashlib.blake2b(content, digest_size=7).digest())


@lru_cache(maxsize=4_096)
def parse_statement(query: str) -> StatementKeys | None:
    """Find the parameters of a statement that may be keys; None if it uses no archived table."""
    tables = frozenset(_TABLE.findall(query))
    if not tables:
        return None
    if (insert := _INSERT.match(query)) and insert[1] in TABLES:
        first = {0: Series.POSITION} if insert[1] == "attested" else {}
        return StatementKeys(tables, (0,) if first else _INSERTED_KEYS.get(insert[1]), first)
    series, highest = {}, 0
    for mark in re.finditer(r"\?(\d*)", query):
        place = int(mark[1] or highest + 1)
        highest = max(highest, place)
        column = _COLUMN_BEFORE.search(query, 0, mark.start())
        if column and column[1] in _COMPARED:
            series[place - 1] = _COMPARED[column[1]]
    has_aliases = re.search(r"\bshort\b", query) is not None
    return StatementKeys(tables, None, series, "json_each(?" in query, "reference" in query, has_aliases)


def list_lookup_keys(keys: StatementKeys, values: Sequence[Any] | Mapping[str, Any]) -> list[str | int]:
    """Return the keys that a statement looks up: its text parameters, and the names of its numbers."""
    listed: Any = list(values.values()) if isinstance(values, dict) else values
    found: list[str | int] = []
    for place in range(len(listed)) if keys.places is None else keys.places:
        for value in _unpack(listed[place]) if keys.has_lists else listed[place : place + 1]:
            if isinstance(value, str):
                if 0 < len(value) <= TEXT_MAX:
                    found.append(value)
                    if keys.has_references:
                        found.append(f"reference {value}")
                    if keys.has_aliases:
                        found.append(f"reference {value[:SHORT_PREFIX]}")
            elif isinstance(value, int) and place in keys.series:
                found.append(keys.series[place].name_of(value))
            elif isinstance(value, bytes) and len(value) <= TEXT_MAX and keys.tables & {"said", "decided"}:
                found.append(value.hex())
    return found


def list_asking_parties(keys: StatementKeys, values: Sequence[Any] | Mapping[str, Any]) -> list[str]:
    """Return the LEIs to which a query limits its search for a reference, which others may have used too."""
    if "reference" not in keys.tables:
        return []
    texts = [value for value in values if isinstance(value, str)]
    return [text for text in texts if _LEI.fullmatch(text) and _has_lei_checksum(text)]


def _has_lei_checksum(text: str) -> bool:
    return int("".join(str(int(character, 36)) for character in text)) % 97 == 1


def _unpack(value: object) -> Iterator[object]:
    """Yield a parameter and, if it is a JSON list, all that it contains."""
    yield value
    if isinstance(value, str) and value.startswith("["):
        with suppress(ValueError, RecursionError):
            for item in json.loads(value):
                yield from item if isinstance(item, list) else (item,)
