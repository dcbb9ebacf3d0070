"""Checks the totals and counts that an upload states against its rows."""

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import accumulate
from typing import NamedTuple

from adapters.formats.delimited.cell_values import COMMA, POINT, read_number, read_number_text
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.non_trade_rows import parse_row_count
from adapters.formats.delimited.table import RowKind, texts_of
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.base.summary import UploadedTrade, summarise
from node.pipeline.tables.columns.column_guess import CURRENCY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    AMOUNTS,
    BLOCK_QUANTITY,
    IGNORED,
    PRICE,
    RATIOS,
    SIDE,
    is_numeric,
)
from node.pipeline.tables.columns.notes import Note, read_notes
from node.pipeline.tables.columns.sheets import sheet_of
from node.pipeline.tables.columns.units import OF_GROSS, PER_SHARE, PER_TRADE
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.selection import Selection

_ZERO = Decimal(0)
_COUNT_MAX = 999_999  # a longer number in a trailer is a date
_LOOSE_CELLS = 2  # a label and a number


def check_totals(layout: Layout, selection: Selection, drafts: Sequence[Draft]) -> Iterator[Finding]:
    """Yield a finding for each total that is the sum of no usual range of rows, and for a wrong count."""
    wrong = list(_check_total_rows(layout, selection, drafts))
    if wrong and layout.contract.is_blotter:
        wrong = _recheck_by_currency(layout, selection, drafts, wrong)
    yield from wrong
    yield from _check_counts(layout, selection, drafts)
    yield from _check_stated_totals(layout, selection, drafts)


def _recheck_by_currency(
    layout: Layout, selection: Selection, drafts: Sequence[Draft], wrong: list[Finding]
) -> list[Finding]:
    """Check each refused total that names a currency against only the rows in that currency."""
    currencies = {row.line: row.values.get(CURRENCY, "") for draft in drafts for row in draft.rows}
    named = {
        note.line: MINOR_UNITS.keys() & re.findall("[A-Z]+", note.text)
        for note in read_notes(selection.totals)
    }
    for currency in sorted(MINOR_UNITS.keys() & currencies.values()):
        part = Selection(
            trades=[row for row in selection.trades if currencies.get(row.line) == currency],
            totals=[row for row in selection.totals if named[row.line] == {currency}],
        )
        refused = {one.line for one in wrong} & {row.line for row in part.totals}
        wrong = [one for one in wrong if one.line not in refused]
        wrong += (one for one in _check_total_rows(layout, part, drafts) if one.line in refused)
    return wrong


class _TotalRow(NamedTuple):
    """A row of totals, with the trade rows that it may add up, by their positions.

    end: the number of trade rows above it. earlier_totals: the number of totals above the last of those.
    ranges: the starts and stops of what it may sum, apart from the rows since an earlier total.
    likeliest: the range whose sum a finding shows.
    """

    row: GridRow
    end: int
    earlier_totals: int
    ranges: list[tuple[int, int]]
    likeliest: tuple[int, int]


def _check_total_rows(layout: Layout, selection: Selection, drafts: Sequence[Draft]) -> Iterator[Finding]:
    """Yield a finding for each wrong cell in the rows of totals, column by column."""
    if not selection.totals:
        return
    rows = sorted((*selection.trades, *selection.skipped), key=lambda row: row.line)
    # A row that several versions of a trade share counts for the first.
    owners = {row.line: draft for draft in reversed(drafts) for row in (*draft.rows, *draft.removed)}
    sides = {line: draft.terms.get(SIDE) for line, draft in owners.items()}
    starts = {line: draft.line for line, draft in owners.items()}
    totals = list(_locate_totals(selection.totals, [row.line for row in rows], starts))
    for index, meaning in layout.meanings.items():
        if not is_numeric(meaning):
            continue
        # Prices and rates have no meaningful sum.
        if meaning in (PRICE, *RATIOS) or layout.units[index].basis in (PER_SHARE, OF_GROSS):
            continue
        yield from _check_column(layout, index, totals, _running_sums(layout, rows, index, sides, starts))


def _locate_totals(
    totals: Sequence[GridRow], lines: Sequence[int], starts: Mapping[int, int]
) -> Iterator[_TotalRow]:
    """Find what each total may add up. lines: of the trade rows. starts: each one's trade's first line."""
    sheet_starts = {sheet_of(line): at for at, line in reversed(list(enumerate(lines)))}
    ends = [bisect_left(lines, row.line) for row in totals]
    for number, (row, end) in enumerate(zip(totals, ends, strict=True), start=1):
        stop = end or len(lines)  # a total above all trades sums those below it
        sheet_start = min(end, sheet_starts.get(sheet_of(row.line), end))
        ranges = [(0, stop), (sheet_start, stop)]
        earlier_totals = bisect_left(ends, end)
        has_trades_below = end < len(lines)
        # A subtotal may be that of the trade above it. A file's only total, at its end, may not.
        if has_trades_below or number < len(totals) or earlier_totals:
            trade_start = bisect_left(lines, starts.get(lines[end - 1], lines[end - 1])) if end else 0
            ranges.append((trade_start, end))
        likeliest = (ends[earlier_totals - 1], end) if earlier_totals and has_trades_below else (0, stop)
        yield _TotalRow(row, end, earlier_totals, ranges, likeliest)


def _check_column(
    layout: Layout, index: int, totals: Sequence[_TotalRow], sums: Sequence[Sequence[Decimal]]
) -> Iterator[Finding]:
    """Yield a finding for each total in a column that none of the column's running sums explains."""
    # Each running sum, with its values at the totals above: a subtotal may begin at any of them.
    tallies = [(running, set[Decimal]()) for running in sums]
    passed = 0
    for total_row in totals:
        cell = total_row.row.cells[index]
        stated = read_number(cell, layout.decimal_mark)
        if stated is None or cell.merged_from:
            continue
        for running, at_totals in tallies:
            at_totals.update(running[earlier.end] for earlier in totals[passed : total_row.earlier_totals])
        passed = total_row.earlier_totals
        if not any(_is_sum(stated.value, total_row, running, at_totals) for running, at_totals in tallies):
            start, stop = total_row.likeliest
            values = {"stated": stated.value, "sum": sums[0][stop] - sums[0][start]}
            yield Finding("total_differs", total_row.row.line, index, values)


def _is_sum(
    stated: Decimal, total_row: _TotalRow, running: Sequence[Decimal], at_totals: set[Decimal]
) -> bool:
    """Tell whether a figure, with either sign, is the sum since an earlier total or that of a usual range."""
    reached = running[total_row.end]
    if reached - stated in at_totals or reached + stated in at_totals:
        return True
    return any(abs(running[stop] - running[start]) == abs(stated) for start, stop in total_row.ranges)


def _running_sums(
    layout: Layout, rows: Sequence[GridRow], index: int, sides: Mapping[int, object], starts: dict[int, int]
) -> list[list[Decimal]]:
    """Return a column's running sums: of all rows, of those that are sent, by side, and net of the sides.

    The last two count the rows instead, as some systems do in their row of totals.
    """
    numbers = (read_number(row.cells[index], layout.decimal_mark) for row in rows)
    values = [number.value if number else _ZERO for number in numbers]
    weights = [
        [1] * len(rows),
        [int(row.line in sides) for row in rows],
        *([int(sides.get(row.line) == side) for row in rows] for side in ("buy", "sell")),
        [{"buy": 1, "sell": -1}.get(str(sides.get(row.line)), 0) for row in rows],
    ]
    if layout.meanings[index] == BLOCK_QUANTITY or layout.units[index].basis == PER_TRADE:  # in each row
        weights.append([int(starts.get(row.line, row.line) == row.line) for row in rows])
    terms = [[value * weight for value, weight in zip(values, one, strict=True)] for one in weights]
    terms += ([Decimal(weight) for weight in one] for one in weights[:2])
    return [list(accumulate(one, initial=_ZERO)) for one in terms]


def _check_stated_totals(layout: Layout, selection: Selection, drafts: Sequence[Draft]) -> Iterator[Finding]:
    """Check totals that stand under no column of figures, and so may be those of any figure of the trades."""
    notes = (*layout.notes, *read_notes(_list_loose_total(layout, selection)))
    stated = [(note.line, text) for note in notes for text in note.totals]
    role = layout.known.own.role
    trades = [summary for draft in drafts if stated and (summary := summarise(draft.messages, role))]
    if not stated or len(trades) < len(drafts):  # errors in the rows come first
        return
    figures: list[tuple[str, dict[str, Decimal | int]]] = [
        (
            trade.terms.side,
            {"trades": 1, "rows": len(draft.rows), "value": trade.value, **_sums_of(draft, trade)},
        )
        for draft, trade in zip(drafts, trades, strict=True)
    ]
    sums = {
        abs(total(Decimal(one.get(name, 0)) * {"buy": buy, "sell": sell}[side] for side, one in figures))
        for name in {name for _, one in figures for name in one}
        for buy, sell in ((1, 1), (1, 0), (0, 1), (1, -1))
    }
    units = {Decimal(1), *(unit.factor for unit in layout.units.values())}
    for line, text in stated:
        numbers = filter(None, (read_number_text(text, mark) for mark in (POINT, COMMA)))
        if sums.isdisjoint(number.value * unit for number in numbers for unit in units):
            yield Finding("stated_total_differs", line, values={"stated": text})


def _list_loose_total(layout: Layout, selection: Selection) -> list[GridRow]:
    """List a file's only total if it is like "Total,5": one number, in a column that is read as text."""
    # A subtotal, or a total with the skipped rows, is no sum of all trades.
    if len(selection.totals) != 1 or selection.skipped:
        return []
    [row] = selection.totals
    filled = [layout.meanings.get(at, IGNORED) for at, cell in enumerate(row.cells) if cell.text]
    is_last = row.line > layout.table.trade_rows[-1].line
    is_loose = len(filled) == _LOOSE_CELLS and filled[-1] != IGNORED and not is_numeric(filled[-1])
    return [row] if is_last and is_loose else []


def _sums_of(draft: Draft, trade: UploadedTrade) -> dict[str, Decimal]:
    """Return a trade's quantity and amounts, both as its rows state them and as they are sent."""
    stated = {name: total(abs(row.values.get(name, _ZERO)) for row in draft.rows) for name in AMOUNTS}
    tax = total(fund.amounts.get("consumption_tax", _ZERO) for fund in trade.funds)
    return {**stated, "quantity": trade.quantity, "net": trade.net or _ZERO, "tax": tax}


def _check_counts(layout: Layout, selection: Selection, drafts: Sequence[Draft]) -> Iterator[Finding]:
    """Check the counts in the trailer, in the text outside the table, and in the total that ends it."""
    table = layout.table
    rows, skipped = len(selection.trades), len(selection.skipped)
    blocks = len({draft.group or draft.line for draft in drafts})
    # A file does not say whether it counts rows or trades, and whether the skipped ones too.
    of_file = {rows, rows + skipped, len(drafts), len(drafts) + skipped, blocks}
    yield from _check_trailer(layout, of_file, rows + skipped)

    of_sides = _count_by_side(drafts)
    below = [
        row for kind, row in table.body if kind is RowKind.TOTAL and row.line > table.trade_rows[-1].line
    ]
    for note in (*layout.notes, *read_notes(below[-1:])):
        count = _read_count(layout, note)
        if count is None or count in of_file:
            continue
        # A text that mentions a side may count either side. Any text may count only its own sheet.
        mentions_side = any(word in note.text.casefold() for word in ("買", "売", "buy", "sell"))
        if mentions_side and count in of_sides:
            continue
        if count != sum(sheet_of(row.line) == sheet_of(note.line) for row in selection.trades):
            yield Finding("count_differs", note.line, None, {"stated": count, "rows": rows})


def _count_by_side(drafts: Sequence[Draft]) -> set[int]:
    """Return the numbers of purchases and of sales, both as trades and as rows."""
    counts = set[int]()
    for side in ("buy", "sell"):
        trades = [draft for draft in drafts if draft.terms.get(SIDE) == side]
        counts |= {len(trades), sum(len(draft.rows) for draft in trades)}
    return counts


def _read_count(layout: Layout, note: Note) -> int | None:
    """Return the count that a text states. Below a blotter, a line such as "TRAILER,7" states one too."""
    if (count := note.count) is not None:
        return count
    if not layout.contract.is_blotter or note.line <= layout.table.trade_rows[-1].line:
        return None
    count = parse_row_count(note.text.split("\t"))
    return None if count and count > _COUNT_MAX else count


def _check_trailer(layout: Layout, counts: set[int], rows: int) -> Iterator[Finding]:
    """Require a last line such as "TRL,2" if a link's sample has one: without it, a file may be cut off."""
    form, last = layout.form, layout.table.grid.rows[-1]
    is_note = last in layout.table.notes and next(read_notes([last])).count is None
    count = parse_row_count(texts_of(last)) if is_note else None
    question = Question("trailer", "", options_of("trailer", "0", "1", "2", "none"))
    is_sample = form.is_reviewed and not form.is_attended and not layout.contract.is_blotter
    if is_sample and count is not None and question.accepts(str(count - rows)):
        question = replace(question, proposed=str(count - rows))
    further = form.ask(question) if question.proposed or form.known_answer(question) else ""
    if not further.isdecimal():
        return
    if count is None:
        yield Finding("trailer_missing")
    elif count - int(further) not in counts:
        yield Finding("count_differs", last.line, None, {"stated": count - int(further), "rows": rows})
