"""The names under which the locator lists a bundle, and the names that an SQL statement asks for.

A name is a 64-bit integer. A text's name is its hash. Numbers keep their order, so that ranges can be found.
Both functions must agree: a key by which any query selects rows is a name of the bundle that has those rows.
"""

import hashlib
import json
from collections.abc import Iterator, Sequence
from enum import IntEnum
from typing import Any, Final, Literal, NamedTuple

from node.core.store.bundles import HALF_KEY, Bundle

NUMBER_MAX: Final = (1 << 56) - 1
MINUTE: Final = 60_000_000  # in the store's unit of time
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
    "journal": ("deal",),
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


class KeyKind(NamedTuple):
    """What a parameter holds. names: a series, or the kind of text. is_list: a JSON list of such values."""

    names: Series | Literal["text", "reference", "alias", "key_id", "party"]
    is_list: bool = False


KEY_KINDS: Final = {
    "position": KeyKind(Series.POSITION),
    "positions": KeyKind(Series.POSITION, is_list=True),
    "arrival": KeyKind(Series.ARRIVAL),  # raw.id
    "arrivals": KeyKind(Series.ARRIVAL, is_list=True),
    "delivery": KeyKind(Series.DELIVERY),  # delivery.number
    "outcome_row": KeyKind(Series.OUTCOME),
    "text": KeyKind("text"),  # a value of _TEXT_COLUMNS, such as a source, a trade or an id
    "texts": KeyKind("text", is_list=True),
    "reference": KeyKind("reference"),  # of a client's message
    "alias": KeyKind("alias"),  # the start of a reference's digest
    "key_id": KeyKind("key_id"),
    "party": KeyKind("party"),  # an LEI; it finds nothing, but limits the other keys to this firm's trades
}
"""The keys that a statement can declare."""


class Key(NamedTuple):
    """A parameter by which a statement finds archived trades. place: its index among the values."""

    place: int
    kind: KeyKind


def list_bundle_names(bundle: Bundle) -> set[int]:
    """Return all names of a bundle."""
    texts = {
        row[column] for table, columns in _TEXT_COLUMNS.items() for row in bundle[table] for column in columns
    }
    texts.update(row.get("position_key") for row in bundle["instruction"])  # earlier releases had none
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


def list_lookup_keys(keys: Sequence[Key], values: Sequence[Any]) -> list[str | int]:
    """Return what a statement looks up: the texts among its keys, and the names of its numbers."""
    found: list[str | int] = []
    for place, (names, is_list) in keys:
        for value in _unpack(values[place]) if is_list else (values[place],):
            match names, value:
                case "text", str():
                    found.append(value)
                case Series() as series, int():
                    found.append(series.name_of(value))
                case "reference", str():
                    found.append(f"reference {value}")
                case "alias", str():
                    found.append(f"reference {value[:SHORT_PREFIX]}")
                case "key_id", bytes():
                    found.append(value.hex())
                case _:  # a party, NULL, or another column of a list's rows
                    pass
    return found


def list_asking_parties(keys: Sequence[Key], values: Sequence[Any]) -> list[str]:
    """Return the LEIs to which a query limits its search for a reference, which others may have used too."""
    return [values[place] for place, kind in keys if kind.names == "party" and values[place]]


def _unpack(listed: str) -> Iterator[object]:
    """Yield the items of a JSON list, or the columns of its rows."""
    for item in json.loads(listed):
        yield from item if isinstance(item, list) else (item,)
