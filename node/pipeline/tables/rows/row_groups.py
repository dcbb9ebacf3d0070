"""Groups a table's rows by block and by trade, and a trade's rows by version.

A row may cancel or rebook one fund if the whole trade is above it in the same file, which shows that no row
is lost. With an allocation ID, it may also amend or add a fund.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import groupby, pairwise
from typing import Final, NamedTuple

from adapters.formats.delimited.cell_values import is_blank
from adapters.formats.delimited.grid import GridRow
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.columns import meanings
from node.pipeline.tables.columns.column_guess import ACTION, CURRENCY, EARLIER
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    OF_TRADE,
    PRICE,
    QUANTITY,
    REFERENCE,
    REMARKS,
)
from node.pipeline.tables.columns.units import PER_TRADE
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.rows.block_accounts import clear_block_accounts
from node.pipeline.tables.rows.rows import Row

_IDENTIFYING: Final = tuple(one for one in OF_TRADE if one not in (BLOCK_QUANTITY, ACTION))
_SHARED: Final = (*OF_TRADE, meanings.SETTLEMENT_CURRENCY, meanings.EXCHANGE_RATE)
_BLOCK_QUESTION: Final = Question("block_rows", "", options_of("block_rows", "yes", "no"))


class Version(NamedTuple):
    """The rows of one version of a trade. follows: the line of the version whose other funds it keeps.

    group: for rows with keys of their own, which are only a part of a trade, the first line of their group.
    """

    rows: list[Row]
    line: int
    follows: int = 0
    group: int = 0


def iter_versions(layout: Layout, rows: Sequence[Row]) -> Iterator[Version]:
    """Yield the versions in the file's order. A change to some funds of a trade above keeps the others."""
    latest = dict[Hashable, Version]()
    is_split = any(one.basis == PER_TRADE for one in layout.units.values())
    rows = _unify_record_actions(rows) if layout.table.of_fund else rows
    for run in sorted(_iter_runs(layout, rows), key=lambda one: one[0].line):
        key = (run[0].values[REFERENCE], run[0].day) if REFERENCE in run[0].values else get_terms(run[0])
        version = Version(run, run[0].line)
        is_whole = bool(layout.table.of_fund) and run[0].values[ACTION] == AMEND  # its record lists all funds
        if key in latest and ACCOUNT in layout.columns and not is_split and not is_whole:
            version = _keep_other_funds(latest[key], run) or version
        latest[key] = version
        yield version


def _unify_record_actions(rows: Sequence[Row]) -> list[Row]:
    """Read a record whose funds have different actions as one amendment, without the cancelled funds."""
    found = list[Row]()
    for record in _group_by_record(rows):
        is_mixed = len({one.values[ACTION] for one in record}) > 1
        for row in record:
            removed = {QUANTITY: Decimal(0)} if row.values[ACTION] == CANCEL else {}
            found.append(_copy(row, {ACTION: AMEND, **removed}) if is_mixed else row)
    return found


def _split_records(rows: Sequence[Row]) -> list[list[Row]]:
    """Split a trade's records into versions. Two amendments as one would allocate to the funds of both."""
    found = list[list[Row]]()
    for action, own in groupby(rows, key=lambda one: one.values[ACTION]):
        run = list(own)
        # Amendments are the parts of one version only if together they make up the block that they state.
        are_parts = action != AMEND or run[0].values.get(BLOCK_QUANTITY) == _add_up(run, QUANTITY)
        found += [run] if are_parts else _group_by_record(run)
    return found


def _group_by_record(rows: Sequence[Row]) -> list[list[Row]]:
    return [list(own) for _, own in groupby(rows, key=lambda one: one.source.record)]


def _iter_runs(layout: Layout, rows: Sequence[Row]) -> Iterator[list[Row]]:
    """Rows are one trade if they have one number or, with a row for each fund, agree in all terms."""
    groups, booked = defaultdict[tuple[Hashable, ...], list[Row]](list), set[Hashable]()
    for row in rows:
        share = (get_terms(row), row.values.get(ACCOUNT), row.values.get(QUANTITY))
        if REFERENCE in row.values or ACCOUNT not in layout.columns:
            groups[row.values.get(REFERENCE, row.line), row.day].append(row)
        elif row.values[ACTION] == CANCEL and share not in booked:  # of a trade in an earlier file
            groups[share[0], CANCEL].append(row)
        else:
            booked.add(share)
            groups[share[0], NEW].append(row)
    for group in groups.values():
        if REFERENCE not in group[0].values:
            yield from _split_versions(group, is_numbered=False)
            continue
        if state := _read_as_state(group):
            yield state
            continue
        runs = _split_records(group) if layout.table.of_fund else _split_versions(_order_by_version(group))
        is_valid = (AMEND, NEW) not in pairwise(one[0].values[ACTION] for one in runs)
        yield from runs if is_valid else [group]  # as one trade, its rows contradict each other


def _read_as_state(rows: Sequence[Row]) -> list[Row]:
    """Return a trade of a state file that shows some funds as cancelled, with their quantity 0; else none."""
    standing = [one for one in rows if one.values[ACTION] != CANCEL]
    if not standing or len(standing) == len(rows) or not all(one.is_restated for one in standing):
        return []
    # A fund that occurs twice, or on other terms, shows a history instead.
    funds = {one.values.get(ACCOUNT) for one in rows} - {None}
    if len(funds) < len(rows) or len({*map(get_terms, rows)}) > 1:
        return []
    shared = {name: value for name, value in standing[0].values.items() if name in (ACTION, BLOCK_QUANTITY)}
    removed = shared | {QUANTITY: Decimal(0)}
    return [one if one.is_restated else replace(_copy(one, removed), is_restated=True) for one in rows]


def get_terms(row: Row) -> Hashable:
    """Return the values in which the rows of one trade agree."""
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
    """Tell whether a row amends or cancels just one earlier row.

    An amendment must have that row's allocation ID; without one, it may drop other funds. A cancellation must
    have its quantity and no other values, with either sign: -300 cancels 300.
    """
    if row.values[ACTION] == AMEND:
        return bool(row.values.get(ALLOCATION_ID, "") == old.values.get(ALLOCATION_ID))
    return all(
        old.values.get(meaning) in (value, -value if isinstance(value, Decimal) else value)
        for meaning, value in row.values.items()
        if value and meaning not in (ACTION, EARLIER, REMARKS, meanings.VERSION)
    ) and bool(row.values.get(QUANTITY))


def _copy(row: Row, values: Mapping[str, object]) -> Row:
    return replace(row, values={**row.values, **values})


def _order_by_version(rows: list[Row]) -> list[Row]:
    """Sort a trade's rows by version, if they give the same history for one fund after another.

    "F1 new, F1 cancel, F2 new, F2 cancel" becomes "F1 new, F2 new, F1 cancel, F2 cancel".
    """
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
        is_other_block = bool(runs) and not is_numbered and row.block is not runs[-1][0].block
        if not runs or is_other_block or action != runs[-1][0].values[ACTION]:
            is_next = True
        elif action == AMEND and (not is_numbered or len(runs) > 1):
            is_next = fund in funds or (bool(allocation) and get_terms(row) != get_terms(runs[-1][0]))
        else:
            is_next = not is_numbered and len({allocation, funds.get(fund)} - {None}) > 1
        if is_next:
            runs.append([])
            funds.clear()
        runs[-1].append(row)
        funds[fund] = allocation
    return runs


def join_block_rows(layout: Layout, rows: Sequence[Row], skipped: Sequence[GridRow]) -> list[Row]:
    """Return the rows other than blocks. A forgotten fund can look like a block, so the user is asked."""
    if (index := layout.column(ACCOUNT)) is None:
        return list(rows)
    has_blocks = layout.form.known_answer(_BLOCK_QUESTION) == "yes"
    declared = clear_block_accounts(layout, rows, index, has_blocks=has_blocks)
    starts = [at for at, row in enumerate(rows) if is_blank(row.source.cells[index].text)]
    joined = set[int]()
    for start, end in pairwise((*starts, len(rows))):
        block = rows[start]
        layout.form.line = block.line
        quantity = block.values.get(BLOCK_QUANTITY, block.values.get(QUANTITY, Decimal(0)))
        funds = list(_iter_allocations(layout, block, quantity, rows[start + 1 : end]))
        # Where a layout is known to have blocks, one that its funds contradict is a block with an error.
        is_likely = _is_allocated_by(layout, block, quantity, funds) or has_blocks
        if not funds or PRICE not in block.values:
            continue
        # A row with an account that is declared to mark blocks needs no question.
        if block.line in declared or (is_likely and layout.form.ask(_BLOCK_QUESTION) == "yes"):
            block.values[BLOCK_QUANTITY] = quantity
            _join(layout, block, funds)
            joined.add(start)
    if has_blocks:
        _reject_orphans(rows, skipped, index)
    return [row for at, row in enumerate(rows) if at not in joined]


def _is_allocated_by(layout: Layout, block: Row, quantity: Decimal, funds: Sequence[Row]) -> bool:
    """Tell whether rows add up to a block's quantity, and contradict none of its terms."""
    if _add_up(funds, QUANTITY) != quantity:
        return False
    return not any(_list_conflicts(layout, block, row) for row in funds)


def _reject_orphans(rows: Sequence[Row], skipped: Sequence[GridRow], account_column: int) -> None:
    """Reject a fund's row just below the row of a block that was left out.

    If the block of 700 in line 5 is left out, F1 300 in line 6 must not become a trade of its own.
    """
    orphan_lines = {block.line + 1 for block in skipped if is_blank(block.cells[account_column].text)}
    for row in rows:
        if row.line in orphan_lines and ACCOUNT in row.values:
            row.errors.append(Finding("block_skipped", row.line))


def _iter_allocations(layout: Layout, block: Row, rest: Decimal, below: Sequence[Row]) -> Iterator[Row]:
    """Yield the rows up to another trade number or, once the block is allocated, up to other terms."""
    for row in below if rest else ():
        is_other = row.values.get(REFERENCE) not in (None, block.values.get(REFERENCE))
        if is_other or (rest <= 0 and _list_conflicts(layout, block, row)):
            return
        rest -= row.values.get(QUANTITY, 0)
        yield row


def _list_conflicts(layout: Layout, block: Row, row: Row) -> list[str]:
    """List the terms that an allocation states differently. Without a status, it has its block's."""
    stated = (one for one in _SHARED if one != ACTION or _has_action(layout, row))
    return [one for one in stated if len({block.values.get(one), row.values.get(one)} - {None}) > 1]


def _has_action(layout: Layout, row: Row) -> bool:
    statuses = (row.source.cells[at].text for at in layout.columns.get(ACTION) or layout.status_columns)
    return row.values[ACTION] != NEW or not all(map(is_blank, statuses))


def _add_up(rows: Sequence[Row], meaning: str) -> Decimal:
    return abs(total(row.values.get(meaning, Decimal(0)) for row in rows))


def _join(layout: Layout, block: Row, funds: Sequence[Row]) -> None:
    """Give the allocations the block's terms, and check its figures. Each fund's amounts may be rounded."""
    if not _has_action(layout, block) and len({one.values[ACTION] for one in funds}) == 1:
        block.values[ACTION] = funds[0].values[ACTION]
    for column in (at for at, unit in layout.units.items() if unit.basis == PER_TRADE):
        _read_block_charge(layout, block, funds, column)
    is_identified = REFERENCE in block.values or all(ALLOCATION_ID in one.values for one in funds)
    if ALLOCATION_ID in block.values and not is_identified:
        block.errors.append(Finding("block_id", block.line, layout.column(ALLOCATION_ID)))
    for row in funds:
        differing = [at for at, rate in block.rates.items() if row.rates.setdefault(at, rate) != rate]
        for index in (*map(layout.column, _list_conflicts(layout, block, row)), *differing):
            row.errors.append(Finding("differs_in_trade", row.line, index, {"line": str(block.line)}))
        row.values |= {one: block.values[one] for one in _SHARED if one in block.values}
        row.block, row.price_unit, row.in_minor_unit = block, block.price_unit, block.in_minor_unit
    rounding = Decimal(len(funds) - 1).scaleb(-MINOR_UNITS.get(block.values.get(CURRENCY, ""), 0))
    for meaning in filter(block.values.get, (QUANTITY, *meanings.AMOUNTS, meanings.SETTLEMENT_AMOUNT)):
        values = {"stated": abs(block.values[meaning]), "sum": _add_up(funds, meaning)}
        if abs(values["stated"] - values["sum"]) > (0 if meaning == QUANTITY else rounding):
            block.errors.append(Finding("block_differs", block.line, layout.column(meaning), values))
    funds[0].errors += block.errors


def _read_block_charge(layout: Layout, block: Row, funds: Sequence[Row], index: int) -> None:
    """Split a block's charge only if all its funds omit or repeat it. Other figures are their shares."""
    stated, meaning = {one.rates.get(index) or None for one in funds}, layout.meanings[index]
    if stated in ({None}, {block.rates.get(index)}):
        for row in funds if index in block.rates else ():
            row.rates[index] = block.rates[index]
        return
    if not block.rates.get(index) and len(stated) == 1 < len(funds):  # each may repeat the total
        block.errors.append(Finding("block_charge", block.line, index))
    for row in (block, *funds):
        row.values[meaning] = row.values.get(meaning, 0) + row.rates.pop(index, Decimal(0))
