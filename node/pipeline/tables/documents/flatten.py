"""Flattens documents into a table: each fund is a row, each path a heading, and enclosing values repeat.

    {"sent": "…", "trades": [{"id": "T1", "funds": [{"code": "F1", "fees": [{"type": "SEC", "value": 2}]}]}]}

    (record)   id   funds/code   funds/fees[SEC]/value   /sent
    trades     T1   F1           2                       …

Only the list of funds makes rows, so two lists are never multiplied. The entries of any other list get a
column for each code, or else share one cell that is marked as repeated.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Final

from adapters.document_tree import DocumentError, Element
from adapters.formats.delimited.cell_values import looks_numeric
from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.grid_cells import EMPTY, Grid, GridCell, GridRow, ValueScope
from adapters.formats.delimited.hints import find_cancel_word
from adapters.formats.delimited.table import RowKind, Table
from adapters.messages import CodedText
from canonical.problems import Problem, Rule, shortened
from node.pipeline.tables.base.limits import (
    DOCUMENT_CELLS_MAX,
    DOCUMENT_PATHS_MAX,
    PATH_CHARACTERS_MAX,
    VALUE_CHARACTERS_MAX,
)
from node.pipeline.tables.columns.sheets import DocumentLine
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.documents.coded_lists import find_code_name
from node.pipeline.tables.documents.labels import label_paths, names_change

RECORD_COLUMN: Final = "(record)"
"""The heading of the first column, which has the name of each row's record."""
_KEYS: Final = ("reference", "earlier", "allocation_id", "action")
_DATE_PARTS: Final = ("year", "month", "day")
_Values = defaultdict[str, list[Element]]


@dataclass(slots=True)
class _FlatRow:
    line: int
    record: int
    cells: dict[str, GridCell]
    problems: tuple[Problem, ...]


def flatten_documents(roots: Sequence[Element], source: TableSource, rows_max: int) -> Table:
    """Return the table of a file's documents, with all columns of the sample. Raises DocumentError."""
    flattener = _Flattener(source, rows_max)
    flat = [row for root in roots for row in flattener.read_level(root, 0)]
    paths, rows, number = tuple(flattener.headings), list[GridRow](), 0
    for one in flat:
        number = max(number + 1, one.line)
        cells = tuple(one.cells.get(path, EMPTY) for path in paths)
        rows.append(
            GridRow(DocumentLine(number, one.line or number), cells, record=one.record, problems=one.problems)
        )
    header = GridRow(0, tuple(map(GridCell, label_paths(paths, source.rule.paths, source.rule.funds))))
    body = tuple((RowKind.TRADE, row) for row in rows)
    return Table(Grid(tuple(rows)), (), (header,), body, paths=paths, usual_record=flattener.usual_record)


class _Flattener:
    """Makes the rows of one file. headings: the sample's, and then the file's further ones."""

    def __init__(self, source: TableSource, rows_max: int) -> None:
        self._rule, self._path, self._rows_max = source.rule, source.record_path, rows_max
        self._name = self._path[-1] if self._path else "/"
        self.usual_record = "" if names_change("/".join(self._path)) else self._name
        self.headings = dict.fromkeys((RECORD_COLUMN, *self._rule.paths))
        self._sampled = frozenset((*self._rule.paths, *self._rule.envelope))
        self._code_names = dict(self._rule.lists)
        self._cells = dict[tuple[str, bool], GridCell]()
        self._record_count = self._row_count = 0
        for steps in (one.split("/") for one in self._rule.paths):  # the sample has decided its own parts
            names = [one.partition("[")[0] for one in steps]
            for end in range(1, len(names)):
                self._code_names.setdefault("/".join(names[:end]), "")

    def read_level(self, element: Element, depth: int) -> list[_FlatRow]:
        """Return the rows of an element on the way to the records, with its values in each."""
        if depth == len(self._path):
            return self._read_record(element, self._name)
        prefix = "".join(f"/{step}" for step in self._path[:depth])
        rows, children = self._take_bare_record(element, prefix, depth)
        envelope = _Values(list)
        if element.text:
            envelope[prefix or "/"].append(element)
        for child in children:
            if child.is_listed and not child.line:  # JSON's values have none
                child.line = element.line
            path = f"{prefix}/{child.name}"
            is_plain_value = not child.is_listed and not child.children
            if child.name == self._path[depth]:
                rows += self.read_level(child, depth + 1)
            elif is_plain_value or path in self._rule.envelope:
                self._collect(child, path, path, envelope, None)
            else:
                # An unknown list or structure may hold trades, such as cancellations, so it makes rows too.
                rows += self._read_other_records(child, child.name)
        cells = self._build_cells(envelope)
        # An account without trades is no record, but {"action": "CANCEL", "id": "T1"} is one.
        if not rows and any(self._may_cite_trade(path, cell) for path, cell in cells.items() if cell.text):
            rows = self._read_record(Element("", line=element.line), self._name, is_needed=True)
        self._share(cells, rows)
        return rows

    def _take_bare_record(
        self, element: Element, prefix: str, depth: int
    ) -> tuple[list[_FlatRow], Sequence[Element]]:
        """Return the rows of a trade that stands in the place of its envelope, and the remaining children."""
        if not self._is_bare_record(element, prefix, depth):
            return [], element.children
        of_trade = [child for child in element.children if f"{prefix}/{child.name}" not in self._sampled]
        of_envelope = [child for child in element.children if f"{prefix}/{child.name}" in self._sampled]
        return self._read_record(Element("", "", of_trade, element.line), self._name), of_envelope

    def _is_bare_record(self, element: Element, prefix: str, depth: int) -> bool:
        """Tell whether a trade's own values stand where its envelope is expected."""
        names = {one.name for one in element.children}
        own = (one for one in names if one in self._rule.columns and f"{prefix}/{one}" not in self._sampled)
        return self._path[depth] not in names and any(own)

    def _may_cite_trade(self, path: str, cell: GridCell) -> bool:
        is_key = self._rule.columns.get(path) in _KEYS
        is_new = bool(self._sampled) and path not in self._sampled
        return is_key or is_new or names_change(cell.text)

    def _read_other_records(self, element: Element, name: str) -> Iterator[_FlatRow]:
        """Yield the rows of a part that is neither the usual record nor its envelope."""
        names = [one.name for one in element.children]
        is_repeated = len(names) > 1 and len(set(names)) == 1
        is_wrapper = is_repeated or (
            len(names) == 1 and (element.children[0].children or element.children[0].is_listed)
        )
        if is_wrapper and not element.text:
            for child in element.children:
                yield from self._read_other_records(child, f"{name}/{child.name}")
        else:
            yield from self._read_record(element, name)

    def _read_record(self, record: Element, name: str, *, is_needed: bool = False) -> list[_FlatRow]:
        """Return a row for each fund of a record, or one if it has none. An empty record gives no row."""
        if not (record.text or record.children or is_needed):
            return []
        values, funds = _Values(list), list[Element]()
        values[RECORD_COLUMN].append(Element("", name))
        if record.text:
            values[record.name or "/"].append(record)
        for child in record.children:
            self._collect(child, child.name, child.name, values, funds)
        self._record_count += 1
        self._row_count += len(funds) or 1
        if self._row_count > self._rows_max:
            raise DocumentError(Rule.TOO_LARGE, CodedText("upload_too_many_rows", limit=self._rows_max))
        cells = self._build_cells(values)
        rows = [
            _FlatRow(one.line or record.line, self._record_count, self._read_fund(one), record.problems)
            for one in funds
        ] or [_FlatRow(record.line, self._record_count, {}, record.problems)]
        self._share(cells, rows)
        return rows

    def _read_fund(self, fund: Element) -> dict[str, GridCell]:
        values, path = _Values(list), self._rule.funds
        if fund.text:
            values[path].append(fund)
        for child in fund.children:
            self._collect(child, f"{path}/{child.name}", f"{path}/{child.name}", values, None)
        return self._build_cells(values)

    def _collect(
        self, element: Element, path: str, heading: str, values: _Values, funds: list[Element] | None
    ) -> None:
        """Add an element's values under their headings, and set its funds aside. path: without codes."""
        if funds is not None and path == self._rule.funds:
            funds += [element] if element.text or element.children else []
            return
        element = _join_date(element)
        code = self._find_code(element, path) if element.children else None
        heading = f"{heading}[{normalize_cell(code.text).replace('/', '%2F')}]" if code else heading
        if element.text or not element.children:
            values[heading].append(element)
        for child in element.children:
            if child is not code:
                self._collect(child, f"{path}/{child.name}", f"{heading}/{child.name}", values, funds)

    def _find_code(self, element: Element, path: str) -> Element | None:
        """Return the child that says what a list's entry is, if the entry has a value beside it."""
        filled = [one for one in element.children if one.text and not one.children]
        if (name := self._code_names.get(path)) is None:
            name = find_code_name(element.name, (one.name for one in filled), is_list=element.is_listed)
        has_value = element.text or any(
            one.name != name and (one.text or one.children) for one in element.children
        )
        return next((one for one in filled if one.name == name), None) if has_value else None

    def _build_cells(self, values: _Values) -> dict[str, GridCell]:
        for heading in (one for one in values if one not in self.headings):
            if len(heading) > PATH_CHARACTERS_MAX:
                raise _build_length_error(heading, PATH_CHARACTERS_MAX)
            self.headings[heading] = None
        if (
            len(self.headings) > DOCUMENT_PATHS_MAX
            or len(self.headings) * self._row_count > DOCUMENT_CELLS_MAX
        ):
            text = CodedText("upload_too_many_paths", paths=DOCUMENT_PATHS_MAX, cells=DOCUMENT_CELLS_MAX)
            raise DocumentError(Rule.TOO_LARGE, text)
        return {
            heading: _join_cells(map(self._build_cell, own)) if own[1:] else self._build_cell(own[0])
            for heading, own in values.items()
        }

    def _build_cell(self, element: Element) -> GridCell:
        # An empty element such as <Cancelled/> is a mark. JSON's null has no line, and is none.
        if not element.text and element.line and find_cancel_word(element.name) == element.name:
            return GridCell(element.name)
        if (cell := self._cells.get(key := (element.text, element.is_number))) is None:
            if len(element.text) > VALUE_CHARACTERS_MAX:
                raise _build_length_error(element.name, VALUE_CHARACTERS_MAX)
            cell = self._cells[key] = GridCell(normalize_cell(element.text), is_number=element.is_number)
        return cell

    def _share(self, cells: dict[str, GridCell], rows: Sequence[_FlatRow]) -> None:
        """Repeat enclosing values in their rows, marked so that no amount is counted in each."""
        if len(rows) > 1:
            scope = ValueScope.FUNDS if rows[0].record == rows[-1].record else ValueScope.TRADES
            cells = {path: _mark_shared(one, scope) for path, one in cells.items()}
        for row in rows:
            row.cells |= cells


def _join_date(element: Element) -> Element:
    """Turn {"year": 2026, "month": 11, "day": 20} into one value, and leave any other element as it is."""
    if len(element.children) != len(_DATE_PARTS) or element.text:
        return element
    parts = {one.name.lstrip("@").casefold(): one.text for one in element.children if one.text}
    is_date = parts.keys() == set(_DATE_PARTS)
    return Element(element.name, "-".join(parts[one].zfill(2) for one in _DATE_PARTS)) if is_date else element


@lru_cache(maxsize=4096)
def _mark_shared(cell: GridCell, scope: ValueScope) -> GridCell:
    return replace(cell, shared_by=scope)


def _join_cells(cells: Iterable[GridCell]) -> GridCell:
    """Return one cell for the values of a repeated path, in which figures still look like a figure."""
    filled = [one for one in cells if one.text]
    if len(filled) <= 1:
        return filled[0] if filled else EMPTY
    texts = tuple(dict.fromkeys(one.text for one in filled))
    if all(map(looks_numeric, texts)):
        return replace(max(filled, key=lambda one: bool(one.text.strip("0.,"))), repeated=texts)
    ordered = sorted(texts, key=lambda one: not names_change(one))  # such a word must survive the cut
    return GridCell("; ".join(ordered)[:VALUE_CHARACTERS_MAX], repeated=texts)


def _build_length_error(name: str, limit: int) -> DocumentError:
    return DocumentError(
        Rule.TOO_LARGE, CodedText("upload_too_long_value", name=shortened(name), limit=limit)
    )
