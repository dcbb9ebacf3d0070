"""Name the earlier trades that a table's faulty rows correct or cancel, or may do so."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple

from pydantic import TypeAdapter

from canonical.journal.stances import Stance, StanceKind
from node.pipeline.tables.changes.row_versions import read_version
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, PRICE, QUANTITY
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.link_file import MAY_REVERSE, LinkFile
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.rows import Row
from node.pipeline.tables.rows.short_rows import is_zero

CHANGED_TRADES: Final = "@changed"
"""The echo key of rejected rows' stances."""
_STANCES: Final = TypeAdapter(list[Stance])
_STATED_VERSIONS: Final = "@versions"


class StatedVersion(NamedTuple):
    """The highest version that rows state for a trade or keyed row. keys: the names under which it counts.

    counterparty: its LEI; empty if the rows leave it open. block: the number within which a row's key counts.
    """

    counterparty: str
    block: str
    keys: tuple[str, ...]
    version: int
    trade_date: date | None


_VERSIONS: Final = TypeAdapter(list[StatedVersion])


def echo_versions(file: LinkFile, drafts: Iterable[Draft]) -> dict[str, str]:
    """Return the echo of some drafts' versions; empty if they state none."""
    stated = sorted(
        (one for draft in drafts for one in _iter_versions(file, draft)), key=lambda one: one.version
    )
    highest = {(one.counterparty, one.block, one.keys): one for one in stated}
    return {_STATED_VERSIONS: _VERSIONS.dump_json([*highest.values()]).decode()} if highest else {}


def load_versions(echo: Mapping[str, str]) -> list[StatedVersion]:
    """Return the versions in an echo."""
    return _VERSIONS.validate_json(echo[_STATED_VERSIONS]) if _STATED_VERSIONS in echo else []


def rename_changes(echo: Mapping[str, str], names: Mapping[str, str]) -> dict[str, str]:
    """Return an echo's stances and versions with other names for some trades and rows."""
    renamed = {}
    if CHANGED_TRADES in echo:
        stances = [
            one._replace(reference=names.get(one.reference, one.reference)) for one in load_changes(echo)
        ]
        renamed[CHANGED_TRADES] = _STANCES.dump_json(stances).decode()
    if versions := [
        one._replace(
            block=names.get(one.block, one.block), keys=tuple(names.get(key, key) for key in one.keys)
        )
        for one in load_versions(echo)
    ]:
        renamed[_STATED_VERSIONS] = _VERSIONS.dump_json(versions).decode()
    return renamed


def _iter_versions(file: LinkFile, draft: Draft) -> Iterator[StatedVersion]:
    rows = file.identities[draft.line]
    if rows.version is None or not draft.can_be_trade:
        return
    party, day = "" if draft.is_unaddressed else draft.terms.get(COUNTERPARTY, ""), rows.figures.trade_date
    if not draft.group:
        names = (draft.reference, *rows.targets) if rows.is_numbered else rows.figures.allocation_ids
        yield StatedVersion(party, "", tuple(sorted(set(filter(None, names)))), rows.version, day)
        return
    block = draft.reference if rows.is_numbered else ""
    for row in (*draft.rows, *draft.removed):
        if (version := read_version([row])) is not None:
            yield StatedVersion(party, block, (row.values[ALLOCATION_ID],), version, day)


def echo_changes(file: LinkFile, drafts: Iterable[Draft]) -> dict[str, str]:
    """Return the echo of some rejected drafts' changes; empty if they are all new trades."""
    found = [one for draft in drafts for one in _iter_changes(file, draft) if one.reference]
    return {CHANGED_TRADES: _STANCES.dump_json(found).decode()} if found else {}


def load_changes(echo: Mapping[str, str]) -> list[Stance]:
    """Return the stances in an echo that has some."""
    return _STANCES.validate_json(echo[CHANGED_TRADES])


def _iter_changes(file: LinkFile, draft: Draft) -> Iterator[Stance]:
    if draft.group:
        for row in (*draft.rows, *draft.removed):
            if kind := _judge(file, draft, [row], row.values[ACTION]):
                yield Stance(kind, row.values.get(EARLIER) or row.values.get(ALLOCATION_ID, ""))
        return
    # A row that is marked as new and cites another trade may replace it.
    is_change = file.identities[draft.line].is_change or draft.target != draft.reference
    if kind := _judge(file, draft, draft.sources, CANCEL if draft.cancels else AMEND if is_change else NEW):
        yield Stance(kind, draft.target)


def _has_no_quantity(file: LinkFile, row: Row) -> bool:
    return any(is_zero(row.source.cells[at].text) for at in file.layout.columns.get(QUANTITY, ()))


def _judge(file: LinkFile, draft: Draft, rows: Sequence[Row], action: str) -> StanceKind | None:
    """Return what some rows would do to an earlier trade with their number or key."""
    if action != NEW:
        return StanceKind.CANCELS if action == CANCEL else StanceKind.CORRECTS
    lines = {row.line for row in rows}
    errors = {one.code for one in draft.errors if one.line in lines}
    doubts = errors | {one.topic for line in lines for one in file.form.unanswered[line].values()}
    # An unread mark may take the trade back. A question about the whole file says nothing of one trade.
    if not doubts.isdisjoint(MAY_REVERSE):
        return StanceKind.CANCELS
    # No booking has the quantity 0 and no price, so such rows may take their trade back.
    if all(PRICE not in row.values and _has_no_quantity(file, row) for row in rows) and draft.can_be_trade:
        return StanceKind.CORRECTS
    # The rows of a state file change in place, without a mark.
    is_changed = file.identities[draft.line].holds_state and errors and not file.problems
    return StanceKind.CORRECTS if is_changed else None
