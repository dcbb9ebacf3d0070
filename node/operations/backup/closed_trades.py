"""Choose the closed trades that leave the live store, write them into a day's file, and move them out.

A trade is closed when both sides have agreed or cancelled it, all its results are final and delivered, its
settlement date has passed, and each of its settlement instructions is settled or cancelled. It also stays
while its deal has an open conflict (node.operations.backup.open_conflicts).
"""

import json
import re
import secrets
import sqlite3
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import date
from itertools import groupby
from typing import Final

from node.core.base.box_cipher import KEY_BYTES
from node.core.store import bundle_files
from node.core.store.bundle_counts import add_counts
from node.core.store.bundle_files import PACK_TABLE, BundleReader, NewGroup, encode_pack
from node.core.store.bundles import (
    Bundle,
    BundleKeys,
    collect_bundle,
    delete_bundle,
    list_parties,
    read_keys,
    run_live,
)
from node.core.store.history import has_archived_submission
from node.core.store.statements import declare
from node.operations.backup.open_conflicts import list_kept_positions

PACK_SUBMISSIONS: Final = 32  # a pack is full with this many
LINKED_MAX: Final = 20_000  # trades whose messages tie more keys than this together stay in the live store

_HALF_ID: Final = re.compile(r'(?:"half":|[\[,])"([0-9a-f]{16}(?:_\w{41})?)(?:"|\\n)')  # in an index record
_HALVES = "main.state WHERE state.key >= 'half/' AND state.key < 'half0' AND class = 'Half'"
# Pairs of keys that belong to one bundle. A key begins with p (position), s (source) or h (half).
_LINKS: Final = (
    "SELECT 'p' || position, 's' || source FROM main.said WHERE source <> ''",
    "SELECT 'p' || position, 'h' || trade FROM main.outcome WHERE trade IS NOT NULL",
    "SELECT 'p' || position, 'h' || trade FROM main.instruction",
    f"SELECT 'h' || substr(key, 6), 'p' || (value ->> 'opened') FROM {_HALVES}",  # noqa: S608 - a constant
    f"""SELECT 'h' || substr(key, 6), 'h' || (value ->> 'other') FROM {_HALVES}
        AND value ->> 'other' NOT NULL""",  # noqa: S608 - a constant
    """SELECT 'h' || (message.value ->> 'half'), 's' || (message.value ->> '$.source.raw')
        FROM main.state, json_each(state.value, '$.messages') AS message
        WHERE state.key >= 'reference/' AND state.key < 'reference0' AND class = 'Messages'
        AND message.value ->> 'half' <> ''""",
    """SELECT 'h' || trade, 's' || named.atom FROM main.outcome, json_tree(outcome.outcome) AS named
        WHERE status IN ('CANC', 'CANA') AND named.key = 'raw'""",
    """SELECT 's' || source, 's' || json_extract(echo, '$."@whole"') FROM main.submission
        WHERE fate = 'part' AND json_extract(echo, '$."@whole"') NOT NULL""",
    """SELECT 's' || source, 'p' || position FROM main.delivery
        JOIN main.outcome ON outcome.id = delivery.outcome WHERE source <> ''""",
)
_SCRATCH: Final = (
    "link (one TEXT, other TEXT, PRIMARY KEY (one, other)) WITHOUT ROWID",
    "visited (key TEXT PRIMARY KEY, leaves_with INTEGER) WITHOUT ROWID",
    "leaving (seed INTEGER PRIMARY KEY, parties TEXT, secrets TEXT, keys TEXT)",
    "carried (seed INTEGER, key TEXT, PRIMARY KEY (seed, key)) WITHOUT ROWID",
    "reference_at (position INTEGER, reference TEXT, PRIMARY KEY (position, reference)) WITHOUT ROWID",
)
_INDEXES = """SELECT key, value FROM main.state
    WHERE key >= 'economics/' AND key < 'economics0' OR key >= 'reference/' AND key < 'reference0'"""
_HIGHEST: Final = {
    "raw": "id",
    "delivery": "number",
    "outcome": "rowid",
    "submission": "rowid",
    "instruction": "rowid",
}
"""Tables whose highest row stays, because the next row's number follows from it."""


@dataclass(slots=True)
class WrittenBundles:
    """The groups in a new file, and the numbers of the arrivals and deliveries that they hold, by table."""

    groups: list[NewGroup] = field(default_factory=list)
    numbers: dict[str, set[int]] = field(default_factory=lambda: {"raw": set(), "delivery": set()})


def write_closed_trades(
    store: sqlite3.Connection, file: sqlite3.Connection, before: int, today: date, pause: Callable[[], None]
) -> WrittenBundles:
    """Write the closed trades whose entries all precede a ledger position into a day's file.

    store: a reader for this call alone, which keeps its temporary tables.
    """
    for table in _SCRATCH:
        run_live(store, f"CREATE TEMP TABLE {table}")
    for query in _LINKS:
        run_live(store, f"INSERT OR IGNORE INTO link {query}")
        pause()
    run_live(store, "INSERT OR IGNORE INTO link SELECT other, one FROM link")
    run_live(store, "INSERT OR IGNORE INTO reference_at SELECT position, reference FROM main.reference")
    _choose(store, before, today, pause)
    _assign_indexes(store, pause)
    file.execute(PACK_TABLE)
    written, last = WrittenBundles(), bundle_files.last_bundle(store)
    query = "SELECT parties, secrets, seed, keys FROM leaving ORDER BY parties, secrets, seed"
    for (parties, key_ids), chosen in groupby(store.execute(query), key=lambda row: (row[0], row[1])):
        first, key = last + 1, secrets.token_bytes(KEY_BYTES)
        bundles = (_collect_chosen(store, seed, BundleKeys(*json.loads(keys))) for _, _, seed, keys in chosen)
        for pack in _iter_packs(one for one in bundles if _is_closed(store, one, before, today)):
            last += len(pack)
            file.execute("INSERT INTO pack VALUES (?, ?)", (last, encode_pack(pack, last, key)))
            for table, numbers in written.numbers.items():
                numbers.update(row[_HIGHEST[table]] for bundle in pack for row in bundle[table])
            pause()
        if last >= first:
            written.groups.append(NewGroup(first, last, parties, key_ids, key))
    return written


def _choose(store: sqlite3.Connection, before: int, today: date, pause: Callable[[], None]) -> None:
    """List the bundles that may leave in the temporary table `leaving`."""
    kept = list_kept_positions(store, before, today, pause)
    seed, following = (
        -1,
        "SELECT position FROM main.said WHERE position > ? AND position < ? ORDER BY 1 LIMIT 1",
    )
    while rows := run_live(store, following, seed, before):
        seed = rows[0][0]
        if run_live(store, "SELECT 1 FROM visited WHERE key = ?", f"p{seed}"):
            continue
        query = """WITH RECURSIVE linked (key) AS (
            VALUES (?) UNION SELECT other FROM linked JOIN link ON one = key) SELECT key FROM linked"""
        linked = [key for (key,) in run_live(store, query, f"p{seed}")]
        positions, sources, halves = ([key[1:] for key in linked if key[0] == kind] for kind in "psh")
        numbers, leaves_with = sorted(map(int, positions)), None
        if numbers[-1] < before and len(linked) <= LINKED_MAX and kept.isdisjoint(numbers):
            query = "SELECT reference FROM reference_at WHERE position IN (SELECT value FROM json_each(?))"
            references = [one for (one,) in run_live(store, query, json.dumps(numbers))]
            keys = BundleKeys(numbers, sources, halves, references, [])
            bundle = collect_bundle(store, keys)
            if _is_closed(store, bundle, before, today):
                key_ids = " ".join(sorted({row["key_id"].hex() for row in bundle["said"]}))
                row = (seed, " ".join(list_parties(bundle)), key_ids, json.dumps(keys))
                run_live(store, "INSERT INTO leaving VALUES (?, ?, ?, ?)", *row)
                leaves_with = seed
        store.executemany("INSERT INTO visited VALUES (?, ?)", [(key, leaves_with) for key in linked])
        pause()


def _is_closed(store: sqlite3.Connection, bundle: Bundle, before: int, today: date) -> bool:
    """Return whether a bundle may leave. A trade with a rejected message stays with the list of those."""
    decided = {row["position"] for row in bundle["decided"]}
    is_rejected = any(row["kind"] == "rejection" for row in bundle["outcome"])
    return (
        all(row["position"] < before for table in ("said", "outcome") for row in bundle[table])
        and all(row["fault"] is not None or row["position"] in decided for row in bundle["said"])
        and all(row["finality"] == "final" and not row["due"] for row in bundle["decided"])
        and all(_is_record_closed(row["key"], row["class"], row["value"], today) for row in bundle["state"])
        and all(row["standing"] in ("settled", "cancelled") for row in bundle["instruction"])
        and all(row["delivered"] is not None for row in bundle["delivery"])
        and all(row["fate"] in ("ordered", "part", "answered") for row in bundle["submission"])
        and not (is_rejected and bundle["submission"])
        and not any(row["kind"] == "refusal" for row in bundle["delivery"])
        and not _has_highest_row(store, bundle)
    )


def _is_record_closed(key: str, kind: str, value: str, today: date) -> bool:
    if kind == "Half":
        half = json.loads(value)
        return half["agreed"] and not half["waits"] and half["terms"]["settlement_date"] < today.isoformat()
    if kind == "Trade":
        return bool(json.loads(value)["status"] == "MAGR")
    return not key.startswith("change/")


def _has_highest_row(store: sqlite3.Connection, bundle: Bundle) -> bool:
    return any(
        run_live(store, f"SELECT MAX(rowid) FROM main.{table}")[0][0] == bundle[table][-1][column]  # noqa: S608 - a constant
        for table, column in _HIGHEST.items()
        if bundle[table]
    )


def _assign_indexes(store: sqlite3.Connection, pause: Callable[[], None]) -> None:
    """Let each index record of the matching travel with a trade that it lists, if all of them leave.

    They must share their day secrets too, so that destroying a day destroys every copy of the record.
    """
    query = """SELECT seed, secrets FROM json_each(?) AS half
        LEFT JOIN visited ON visited.key = 'h' || half.value LEFT JOIN leaving ON seed = leaves_with"""
    for key, value in store.execute(declare(_INDEXES, "state")):
        listed = dict(run_live(store, query, json.dumps(_HALF_ID.findall(value))))
        if None not in listed and len(set(listed.values())) == 1:
            run_live(store, "INSERT INTO carried VALUES (?, ?)", max(listed), key)
        pause()


def _collect_chosen(store: sqlite3.Connection, seed: int, keys: BundleKeys) -> Bundle:
    indexes = [key for (key,) in run_live(store, "SELECT key FROM carried WHERE seed = ?", seed)]
    bundle = collect_bundle(store, keys._replace(indexes=indexes))
    # An arrival that is shared with an archived trade stays: that trade cannot be recalled without it.
    bundle["raw"] = [row for row in bundle["raw"] if not has_archived_submission(store, row["id"])]
    return bundle


def _iter_packs(bundles: Iterator[Bundle]) -> Iterator[list[Bundle]]:
    pack: list[Bundle] = []
    for bundle in bundles:
        pack.append(bundle)
        if sum(len(one["said"]) for one in pack) >= PACK_SUBMISSIONS:
            yield pack
            pack = []
    if pack:
        yield pack


def read_next_bundles(store: sqlite3.Connection, day: str) -> dict[int, Bundle | None]:
    """Read from a day's file the next bundles whose rows are still live; None for a destroyed one."""
    reader, found = BundleReader(store), dict[int, Bundle | None]()
    for file in (one for one in bundle_files.list_files(store) if one.day == day):
        for number in range(file.moved + 1, min(file.moved + PACK_SUBMISSIONS, file.last) + 1):
            group = bundle_files.find_group(store, number)
            found[number] = reader.read(group, number) if group is not None else None
    return found


def move_bundles(connection: sqlite3.Connection, day: str, bundles: dict[int, Bundle | None]) -> int:
    """Delete the live rows of bundles that were read from a day's file, and return how many bundles left.

    A trade that has changed since the file was written stays, and leaves with a later day.
    """
    moved = list[Bundle]()
    for number, bundle in bundles.items():
        if bundle is None or bundle_files.find_group(connection, number) is None:
            continue  # its day has been destroyed
        live, own = collect_bundle(connection, read_keys(bundle)), {row["id"] for row in bundle["raw"]}
        live["raw"] = [row for row in live["raw"] if row["id"] in own]  # shared arrivals stay
        if live == bundle and not _has_highest_row(connection, bundle):
            delete_bundle(connection, bundle)
            moved.append(bundle)
        else:
            bundle_files.mark_recalled(connection, number)
    bundle_files.mark_moved(connection, day, max(bundles))
    add_counts(connection, moved, 1)
    return len(moved)
