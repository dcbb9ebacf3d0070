"""Applies a mapping to the columns of a document's table, before any cell is read.

If a field has two paths, the first one's unit and declarations hold for both. A charge may have only one.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.cell_values import POINT, read_number
from adapters.formats.delimited.column_names import find_meaning, split_words
from adapters.formats.delimited.grid_cells import EMPTY, GridCell, GridRow
from adapters.formats.delimited.table import RowKind, Table
from adapters.mapping.rules.table_rule import TableRule
from adapters.messages import CodedText
from canonical.problems import Rule, shortened
from node.pipeline.tables.columns.meanings import (
    AMOUNTS,
    CHARGES,
    COMMISSION,
    FEES,
    GROSS,
    IGNORED,
    NET,
    OTHER_TAX,
    REPEATABLE,
    SETTLEMENT_DATE,
    TAX,
    TRADE_DATE,
    is_numeric,
)
from node.pipeline.tables.documents.flatten import RECORD_COLUMN

_OF_BLOCK: Final = re.compile(r"^(?:total|block) | total$")


def apply_mapping(table: Table, rule: TableRule, assigned: Mapping[int, str]) -> tuple[Table, dict[int, str]]:
    """Return the table as it is to be read, and the meanings of its assigned columns."""
    paths = dict(enumerate(table.paths))
    of_fund = frozenset(at for at in paths if rule.funds and f"{paths[at]}/".startswith(f"{rule.funds}/"))
    of_block = frozenset(at for at in paths if rule.funds or paths[at].startswith("/")) - of_fund
    totals = dict(_iter_block_totals(table, rule, assigned, of_block)) if rule.funds else {}
    meanings, alike = (
        {0: IGNORED, **assigned} | dict.fromkeys(totals, IGNORED),
        defaultdict[str, list[int]](list),
    )
    for at, meaning in sorted(meanings.items()):
        alike[meaning] += [] if meaning in REPEATABLE else [at]
    merged = {meaning: columns for meaning, columns in alike.items() if len(columns) > 1}
    never_zero = [at for at, one in meanings.items() if one in (TRADE_DATE, SETTLEMENT_DATE)]
    shown = [_hide_other_record(row, table, rule, meanings) for row in table.trade_rows]
    hidden = {
        row.line: [old.text for old, new in zip(row.cells, own.cells, strict=True) if old.text != new.text]
        for row, own in zip(table.trade_rows, shown, strict=True)
        if own is not row
    }
    rows = tuple(_merge_cells(_clear_zeros(row, never_zero), merged, table.paths) for row in shown)
    emptied = {at for columns in merged.values() for at in columns[1:]}
    body = tuple((RowKind.TRADE, row) for row in rows)
    table = replace(
        table,
        grid=replace(table.grid, rows=rows),
        body=body,
        of_block=of_block,
        of_fund=of_fund,
        block_totals=totals,
        hidden_texts=hidden,
    )
    meanings = {at: one for at, one in meanings.items() if at not in emptied}
    return replace(table, kept=_keep_omitted_charges(rows, meanings)), meanings


def _keep_omitted_charges(rows: Sequence[GridRow], meanings: Mapping[int, str]) -> frozenset[int]:
    """Return the commission and tax of a file with amounts. An omitted one is blank, and is never derived."""
    amounts = [at for at, one in meanings.items() if one in (*CHARGES, NET)]
    has_amounts = any(row.cells[at].text for row in rows for at in amounts)
    return frozenset(at for at in amounts if has_amounts and meanings[at] in (COMMISSION, TAX, OTHER_TAX))


def _iter_block_totals(
    table: Table, rule: TableRule, assigned: Mapping[int, str], of_block: frozenset[int]
) -> Iterator[tuple[int, str]]:
    """Yield the amounts beside a list of funds that only check the funds' sum, each with its meaning."""
    labels = (_OF_BLOCK.sub("", " ".join(split_words(cell.text))) for cell in table.header[0].cells)
    meanings = {at: assigned.get(at) or find_meaning(label) for at, label in enumerate(labels)}
    of_funds = {meaning for at, meaning in meanings.items() if at not in of_block}
    for at in sorted(of_block):
        meaning, path = meanings[at], table.paths[at]
        if meaning not in AMOUNTS or path.startswith("/"):
            continue
        # Each fund's gross and net amounts follow from its own figures, so the block's are never split.
        if meaning in (GROSS, NET):
            yield at, meaning
        # Fees may add to those of the funds. If so, the firm has declared how they are shared out.
        elif meaning in FEES:
            if not of_funds.isdisjoint(FEES) and f"amount_unit:{path}" not in rule.answers:
                yield at, meaning
        elif meaning in of_funds:
            yield at, meaning


def _hide_other_record(row: GridRow, table: Table, rule: TableRule, meanings: Mapping[int, str]) -> GridRow:
    """Keep a record that may be no trade, such as a position, from raising questions about its own paths."""
    name = row.cells[0].text
    answer = rule.answers.get(f"status:{RECORD_COLUMN}: {shortened(name)}")
    if answer == "skip":
        return replace(row, cells=(row.cells[0], *[EMPTY] * (len(row.cells) - 1)))
    if answer or table.usual_record in (name, ""):
        return row
    # Until it has an answer, it is rejected under the number and terms that it shares with the trades.
    return replace(row, cells=tuple(cell if at in meanings else EMPTY for at, cell in enumerate(row.cells)))


def _clear_zeros(row: GridRow, columns: Sequence[int]) -> GridRow:
    """Empty the dates that are all zeros, as a numeric field without a value is."""
    if not (zeros := {at for at in columns if set(row.cells[at].text) == {"0"}}):
        return row
    return replace(row, cells=tuple(EMPTY if at in zeros else cell for at, cell in enumerate(row.cells)))


def _merge_cells(row: GridRow, merged: Mapping[str, Sequence[int]], paths: Sequence[str]) -> GridRow:
    """Move a field with several paths into the first of them. Two values that differ reject the trade."""
    if not merged:
        return row
    cells, problems = list(row.cells), list(row.problems)
    for meaning, columns in merged.items():
        filled = [at for at in columns if cells[at].text]
        if meaning in CHARGES:
            filled = [at for at in filled if cells[at].text.strip("0.,")] or filled[:1]
        first, *others = filled or columns[:1]
        for at in others:
            # Two equal charges may be one that is stated twice, or two that add up.
            if meaning in CHARGES or not _are_equal(cells[first], cells[at], meaning):
                text = CodedText("upload_paths_differ", path=paths[first], value=shortened(cells[first].text))
                problems.append(
                    build_problem(field=paths[at], value=cells[at].text, rule=Rule.STRUCTURE, text=text)
                )
        for at in columns:
            cells[at] = row.cells[first] if at == columns[0] else EMPTY
    return replace(row, cells=tuple(cells), problems=tuple(problems))


def _are_equal(cell: GridCell, other: GridCell, meaning: str) -> bool:
    number = read_number(cell, POINT) if is_numeric(meaning) else None
    is_same = cell.text == other.text or (number is not None and number == read_number(other, POINT))
    return is_same and len(other.repeated) <= 1
