"""Recognises a link's file of a day without trades, and tells it from one that is cut off.

Such a CSV file has all of the sample's headings, and its trailer if the sample had one. Any other text must
be known to state nothing, because it may be the beginning of a trade.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from adapters.document_tree import Element
from adapters.formats.delimited.cell_values import looks_numeric
from adapters.formats.delimited.column_names import split_words
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.non_trade_rows import parse_row_count
from adapters.formats.delimited.table import RowKind, Table, has_total_label, texts_of
from canonical.problems import shortened
from node.pipeline.tables.base.contract import load_contract
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.columns.layout import list_headings
from node.pipeline.tables.columns.notes import Note, mask_numbers, read_notes
from node.pipeline.tables.columns.sheets import SHEET_COLUMN
from node.pipeline.tables.columns.source import TableSource

_NO_TRADES: Final = re.compile(
    r"(?i)\W*(?:no (?:trades?|records?|rows?|data|transactions?|activity|results?)\b[a-z ]*|nil"
    r"|end of (?:file|report|data)|eof|(?:該当|約定|取引|データ)\w{0,6}(?:なし|無し|ありません)|以上)\W*"
)
_COUNT_NAME: Final = re.compile(
    r"(?:total)?(?:(?:trade|record|row|transaction|allocation|item)s?)?count|total"
    r"|(?:(?:number|no|nb)of|num|total)(?:trade|record|row|transaction|allocation|item)s"
)
_BLANK_BYTES: Final = b" \t\r\n\0\x1a\xef\xbb\xbf\xfe\xff"  # with the bytes of any byte order mark


def check_empty_table(table: Table, source: TableSource) -> tuple[Finding, ...]:
    """Return the reason why a table without trade rows is rejected; none if it is a day without trades."""
    return (*_iter_faults(table, source),)[:1]


def is_empty_document(file: bytes, roots: Sequence[Element], source: TableSource) -> bool:
    """Tell whether a document without records is a day without trades, and no failed export."""
    if not file.strip(_BLANK_BYTES):
        return False
    known = {path.split("/")[1] for path in (*source.rule.paths, *source.rule.envelope) if path[:1] == "/"}
    known.update(source.record_path[:1])
    tops = [one for root in roots for one in root.children]
    return all(one.name in known for one in tops) and not any(map(_counts_trades, tops))


def _counts_trades(element: Element) -> bool:
    """Tell whether an envelope says that it has trades."""
    is_count = _COUNT_NAME.fullmatch("".join(split_words(element.name))) and element.text.strip("0")
    return bool(is_count) or any(map(_counts_trades, element.children))


def _iter_faults(table: Table, source: TableSource) -> Iterator[Finding]:
    headings = {one.casefold() for one in list_headings(table)} if table.header else set()
    if not headings >= {one.casefold() for one in source.headings if one != SHEET_COLUMN}:
        yield Finding("no_table")
    # The trades may be on a sheet that was not recognised as theirs.
    names = shortened(", ".join(table.grid.other_sheets))
    if names and f"sheets:{names}" not in source.rule.answers:
        yield Finding("no_table")

    below = [row for kind, row in table.body if kind is not RowKind.HEADER]
    if (further := source.rule.answers.get("trailer", "")).isdecimal():
        last = below.pop() if below else None
        if last is None or (count := parse_row_count(texts_of(last))) is None:
            yield Finding("trailer_missing")
        elif count != int(further):
            yield Finding("count_differs", last.line, None, {"stated": count - int(further), "rows": 0})
    yield from _check_texts(table, below, load_contract(source.rule).ignored_titles)


def _check_texts(table: Table, below: Sequence[GridRow], ignored: Sequence[str]) -> Iterator[Finding]:
    """Check the titles, and the rows below the headings. ignored: the texts that are declared irrelevant."""
    for note in read_notes((*table.titles, *below)):
        if note.count:
            yield Finding("count_differs", note.line, None, {"stated": note.count, "rows": 0})
        # A total shows that trades are lost, and a word such as "cancelled" may be meant to end some.
        if note.status_word or any(re.search("[1-9]", one) for one in note.totals):
            yield Finding("no_table")
    for row, note in zip(below, read_notes(below), strict=True):
        is_known = shortened(" ".join(mask_numbers(note.text).split())) in ignored
        if not is_known and not _states_nothing(row, note):
            yield Finding("row_truncated", row.line)


def _states_nothing(row: GridRow, note: Note) -> bool:
    """Tell whether a row below the headings is a remark that there are no trades, or a total of zero."""
    texts = texts_of(row)
    if _NO_TRADES.fullmatch(note.text) or note.count == 0:
        return True
    if has_total_label(row) or parse_row_count(texts) == 0:
        return not any(looks_numeric(one) and re.search("[1-9]", one) for one in texts)
    # A line such as "Printed on 2026-11-20". A date alone may be a trade's first cell.
    return len(texts) == 1 and not note.leftover and bool(re.match(r"[^\W\d_]+[ :]", note.text))
