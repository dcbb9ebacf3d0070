"""Groups a table's rows by trade, and a trade's rows by version."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import pairwise
from typing import Final, NamedTuple

from node.pipeline.clients.tables.column_guess import ACTION, EARLIER
from node.pipeline.clients.tables.layout import Layout
from node.pipeline.clients.tables.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    OF_TRADE,
    QUANTITY,
    REFERENCE,
    REMARKS,
)
from node.pipeline.clients.tables.rows import NEW, Row
from node.pipeline.clients.tables.units import PER_TRADE
from node.pipeline.clients.tables.unread import AMEND, CANCEL

_IDENTIFYING: Final = tuple(one for one in OF_TRADE if one not in (BLOCK_QUANTITY, ACTION))


class Version(NamedTuple):
    """The rows of one version of a trade. follows: the line of the version whose other funds it keeps."""

    rows: list[Row]
    line: int
    follows: int = 0


def iter_versions(layout: Layout, rows: Sequence[Row]) -> Iterator[Version]:
    """Yield the versions in the file's order. A change to some funds of a trade above keeps the others."""
    latest = dict[Hashable, Version]()
    is_split = any(one.basis == PER_TRADE for one in layout.units.values())
    for run in sorted(_iter_runs(layout, rows), key=lambda one: one[0].line):
        key, version = run[0].values.get(REFERENCE) or _get_terms(run[0]), Version(run, run[0].line)
        if key in latest and ACCOUNT in layout.columns and not is_split:
            version = _keep_other_funds(latest[key], run) or version
        latest[key] = version
        yield version


def _iter_runs(layout: Layout, rows: Sequence[Row]) -> Iterator[list[Row]]:
    """Rows are one trade if they have one number or, with a row for each fund, agree in all terms."""
    groups, booked = defaultdict[tuple[Hashable, ...], list[Row]](list), set[Hashable]()
    for row in rows:
        share = (_get_terms(row), row.values.get(ACCOUNT), row.values.get(QUANTITY))
        if REFERENCE in row.values or ACCOUNT not in layout.columns:
            groups[(row.values.get(REFERENCE, row.line),)].append(row)
        elif row.values[ACTION] == CANCEL and share not in booked:  # of a trade in an earlier file
            groups[share[0], CANCEL].append(row)
        else:
            booked.add(share)
            groups[share[0], NEW].append(row)
    for group in groups.values():
        if REFERENCE not in group[0].values:
            yield from _split_versions(group, is_numbered=False)
            continue
        runs = _split_versions(_order_by_version(group))
        is_valid = (AMEND, NEW) not in pairwise(one[0].values[ACTION] for one in runs)
        yield from runs if is_valid else [group]  # as one trade, its rows contradict each other


def _get_terms(row: Row) -> Hashable:
    return tuple(map(row.values.get, _IDENTIFYING))


def _keep_other_funds(old: Version, run: Sequence[Row]) -> Version | None:
    """Return the whole trade after rows that cancel, rebook or amend only some of its funds; else None."""
    kept = {one.values.get(ACCOUNT): one for one in old.rows if one.values.get(QUANTITY)}
    changed, action = {one.values.get(ACCOUNT): one for one in run}, run[0].values[ACTION]
    if old.rows[0].values[ACTION] == CANCEL or len(changed) < len(run) or any(one.errors for one in run):
        return None
    if len({one.values.get(ACCOUNT) for one in old.rows}) < len(old.rows):
        return None
    if action == NEW:
        is_partial = bool(old.follows) and changed.keys().isdisjoint(kept)
    else:
        is_partial = changed.keys() < kept.keys() and all(
            _cites(one, kept[at]) for at, one in changed.items()
        )
    if not is_partial:
        return None
    if action == CANCEL:
        changed = {fund: _copy(one, {QUANTITY: 0}) for fund, one in changed.items()}
    return Version([_copy(one, {ACTION: AMEND}) for one in (kept | changed).values()], run[0].line, old.line)


def _cites(row: Row, old: Row) -> bool:
    """Tell whether a row changes just another. Without an allocation ID, an amendment may drop funds."""
    if row.values[ACTION] == AMEND:
        return bool(row.values.get(ALLOCATION_ID, "") == old.values.get(ALLOCATION_ID))
    return all(
        old.values.get(meaning) in (value, -value if isinstance(value, Decimal) else value)
        for meaning, value in row.values.items()
        if value and meaning not in (ACTION, EARLIER, REMARKS)
    ) and bool(row.values.get(QUANTITY))


def _copy(row: Row, values: Mapping[str, object]) -> Row:
    return replace(row, values={**row.values, **values})


def _order_by_version(rows: list[Row]) -> list[Row]:
    """Reorder a trade's rows if they give the same history for one fund after another."""
    by_fund = defaultdict[str | None, list[Row]](list)
    for row in rows:
        by_fund[row.values.get(ACCOUNT)].append(row)
    histories = {tuple(row.values[ACTION] for row in own) for own in by_fund.values()}
    if len(histories) > 1 or len({*histories.pop()}) == 1:
        return rows
    return [row for version in zip(*by_fund.values(), strict=True) for row in version]


def _split_versions(rows: list[Row], *, is_numbered: bool = True) -> list[list[Row]]:
    """Split where the action changes, where a history amends again, or at a fund's further allocation."""
    runs, funds = list[list[Row]](), dict[str | None, str | None]()
    for row in rows:
        action, fund, allocation = (row.values.get(one) for one in (ACTION, ACCOUNT, ALLOCATION_ID))
        if not runs or action != runs[-1][0].values[ACTION]:
            is_next = True
        elif action == AMEND and (not is_numbered or len(runs) > 1):
            is_next = fund in funds or (bool(allocation) and _get_terms(row) != _get_terms(runs[-1][0]))
        else:
            is_next = not is_numbered and len({allocation, funds.get(fund)} - {None}) > 1
        if is_next:
            runs.append([])
            funds.clear()
        runs[-1].append(row)
        funds[fund] = allocation
    return runs
