"""Row-by-row comparison of the audited store with the store replayed from its archive.

Tables are read in key order, so that neither has to fit into memory.
"""

import sqlite3
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from node.core.store.archived_keys import ANNOUNCED_SQL, DAY_KEY_SQL
from node.core.store.compression import select_plain
from node.core.store.lifetimes import SETTINGS, TABLES, Audit
from node.core.store.statements import declare
from node.pipeline.history.held_copies import HELD_COPY
from node.pipeline.history.withdrawal_copies import WITHDRAWAL_COPY


@dataclass(frozen=True, slots=True)
class TableComparison:
    """Rules for comparing one table between the audited and the replayed store.

    row: template that describes a row. many: plural noun for rows. leave_out: columns that do not follow from
    the archive. later: columns that later entries change. instead: SQL that replaces a column. where: the
    rows to compare. within: further filter if the replay stopped at :size; None skips the table then.
    excuse: whether two differing rows count as equal.
    """

    name: str
    row: str
    many: str
    leave_out: frozenset[str] = frozenset()
    later: frozenset[str] = frozenset()
    instead: Mapping[str, str] = field(default_factory=dict)
    where: str = "TRUE"
    within: str | None = None
    excuse: Callable[["RowPair"], bool] | None = None


class RowPair(NamedTuple):
    """One row in the audited (`stored`) and the replayed (`own`) store; None where it is missing."""

    stored: dict[str, Any] | None
    own: dict[str, Any] | None

    @property
    def row(self) -> dict[str, Any]:
        """The replayed row, or the stored one if the replay has none."""
        found = self.own if self.own is not None else self.stored
        assert found is not None, "one of them has it"
        return found

    def difference(self) -> str:
        """Describe how the two rows differ; empty if they are equal."""
        if self.stored is None:
            return "it is missing from the store"
        if self.own is None:
            return "it is in the store, but does not follow from the ledger"
        differing = [name for name, value in self.own.items() if self.stored[name] != value]
        return f"its {' and '.join(differing)} in the store differs from the ledger" if differing else ""


def _lacks_only_record(pair: RowPair) -> bool:
    """Return whether an outcome differs only in that an earlier release stored it without a record."""
    if pair.stored is None or pair.own is None or pair.stored | {"agreed": pair.own["agreed"]} != pair.own:
        return False
    return pair.stored["agreed"] is None or '"is_reconstructed":true' in pair.stored["agreed"]


def _lacks_only_origin(pair: RowPair) -> bool:
    """Return whether an answer differs only in that an earlier release did not record if it is manual."""
    return pair.own is not None and pair.stored == pair.own | {"is_manual": None}


def _lacks_only_alias(pair: RowPair) -> bool:
    """Return whether a reference differs only in that an earlier release indexed no alias of its parts."""
    return pair.own is not None and pair.stored == pair.own | {"short": None}


_BELOW = "position < :size"
_FAULT = {"fault": "fault IS NOT NULL"}  # the wording may differ between releases
_FINALITY = {"finality": "CASE finality WHEN 'provisional' THEN 'open' ELSE finality END"}

_AUDITED = [
    f"{name}*" if name.endswith("/") else name for name, setting in SETTINGS.items() if setting.is_audited
]
_IS_AUDITED = " OR ".join(f"name GLOB '{pattern}'" for pattern in _AUDITED)

# In the order of the report. Ended waits and queued attestations do not follow from the ledger.
COMPARISONS = (
    TableComparison(
        "tile",
        "tile {number} of level {level}",
        "tiles of the tree",
        within="(number + 1) << (8 * (level + 1)) <= :size",
    ),
    TableComparison("checkpoint", "the checkpoint of {sp}", "checkpoints", within=_BELOW),
    TableComparison("act", "the act of {sp}", "acts", instead=_FAULT, within=_BELOW),
    TableComparison(
        "announced",
        "a key announced by {sp} for {day}",
        "announced keys",
        leave_out=frozenset({"position"}),
        instead={"key": ANNOUNCED_SQL},
    ),
    TableComparison(
        "setting",
        "the store's {name}",
        "numbers",
        where=f"({_IS_AUDITED}) AND (name, value) <> ('traffic', '0')",
    ),
    TableComparison("chain", "the chain of secrets of {broker} and {investor}", "chains of secrets"),
    TableComparison("day_key", "a day secret", "day secrets", instead={"entry": DAY_KEY_SQL}, within=_BELOW),
    TableComparison("document", "a document", "documents", within=_BELOW),
    TableComparison("standing_change", "an SSI change", "changes of standing details", within=_BELOW),
    TableComparison("standing_detail", "an SSI of {institution}", "standing details"),
    TableComparison("fund", "the record of fund {code}", "fund records"),
    TableComparison("own_key", "a secret of {institution}", "secrets of institutions", within=_BELOW),
    TableComparison("deed", "an action for {institution}", "deeds", within=_BELOW),
    TableComparison(
        "custodian_answer",
        "an answer from the custodian of {institution}",
        "answers of custodians",
        within=_BELOW,
        excuse=_lacks_only_origin,
    ),
    TableComparison(
        "instructing", "the record that {institution} instructs custodians", "institutions that instruct"
    ),
    TableComparison("spoke", "the provider that {institution} last sent through", "institutions that spoke"),
    TableComparison("said", "the submission", "submissions", instead=_FAULT, within=_BELOW),
    TableComparison("word", "a note on trade {trade}", "words about trades", within=_BELOW),
    TableComparison("clearance", "a question or answer about trade {trade}", "clearances", within=_BELOW),
    TableComparison(
        "reference",
        "a reference in the submission",
        "references",
        # Only a node that sends copies has these rows.
        where=f"kind <> '{WITHDRAWAL_COPY}' AND kind NOT GLOB '{HELD_COPY}*'",
        within=_BELOW,
        excuse=_lacks_only_alias,
    ),
    TableComparison(
        "decided",
        "the decision",
        "decisions",
        leave_out=frozenset({"due"}),
        later=frozenset({"finality"}),
        instead=_FINALITY,
        within=_BELOW,
    ),
    TableComparison("outcome", "the {kind} {id}", "outcomes", within=_BELOW, excuse=_lacks_only_record),
    TableComparison("attested", "the attestation of {sp}", "attestations"),
    TableComparison("state", "the record {key}", "records of the contract"),
)
PUBLIC, LEARNED, READ = (
    tuple(one for one in COMPARISONS if TABLES[one.name].audit is level)
    for level in (Audit.PUBLIC, Audit.LEARNED, Audit.READ)
)


def diff_table(
    stored: sqlite3.Connection,
    own: sqlite3.Connection,
    table: TableComparison,
    size: int | None,
    equal: Counter[str],
) -> Iterator[RowPair]:
    """Yield a table's rows that differ between two stores, counting the others in `equal`.

    own: the replayed store. size: where a partial replay stopped; tables without `within` are then skipped.
    """
    if size is not None and table.within is None:
        return
    names, keys = _columns(own, table, has_limit=size is not None)
    shown = ", ".join(
        f"{table.instead.get(name, select_plain(table.name, name))} AS {name}" for name in names
    )
    where = table.where if size is None else f"({table.where}) AND {table.within}"
    query = f"SELECT {shown} FROM {table.name} WHERE {where} ORDER BY {', '.join(keys)}"  # noqa: S608 - constants
    query = declare(query, table.name)
    places = [names.index(key) for key in keys]
    values = {} if size is None else {"size": size}
    with closing(stored.execute(query, values)) as left, closing(own.execute(query, values)) as right:
        for one, other in _merged(left, right, places):
            pair = None if one == other else RowPair(_named(names, one), _named(names, other))
            if pair is None or (table.excuse is not None and table.excuse(pair)):
                equal[table.many] += 1
            else:
                yield pair


def _merged(
    left: sqlite3.Cursor, right: sqlite3.Cursor, places: list[int]
) -> Iterator[tuple[tuple[Any, ...] | None, tuple[Any, ...] | None]]:
    one, other = left.fetchone(), right.fetchone()
    while one is not None or other is not None:
        key = tuple(one[i] for i in places) if one is not None else None
        key_of_other = tuple(other[i] for i in places) if other is not None else None
        if key == key_of_other:
            yield one, other
            one, other = left.fetchone(), right.fetchone()
        elif key_of_other is None or (key is not None and _bytes(key) < _bytes(key_of_other)):
            yield one, None
            one = left.fetchone()
        else:
            yield None, other
            other = right.fetchone()


def _columns(
    connection: sqlite3.Connection, table: TableComparison, *, has_limit: bool
) -> tuple[list[str], list[str]]:
    """Return the columns to compare, and the primary key's columns in order."""
    left_out = table.leave_out | table.later if has_limit else table.leave_out
    rows = connection.execute(f"PRAGMA table_info({table.name})").fetchall()
    keys = [name for place, name in sorted((row[5], row[1]) for row in rows) if place]
    return [row[1] for row in rows if row[1] not in left_out], keys


def _bytes(key: tuple[Any, ...]) -> tuple[Any, ...]:
    """Encode a key's text parts, so that it sorts as in SQLite."""
    return tuple(part.encode("utf-8", "surrogateescape") if isinstance(part, str) else part for part in key)


def _named(names: list[str], row: tuple[Any, ...] | None) -> dict[str, Any] | None:
    return dict(zip(names, row, strict=True)) if row is not None else None
