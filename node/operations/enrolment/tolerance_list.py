"""Read the table in which a firm states its usual tolerances, and keep it for all its relationships.

A row has a field, a currency and a limit, and may say whose figure settles. The table may instead have a
column for each currency, or for each field. A cell that could mean two things is rejected with its line.
"""

import re
import unicodedata
from collections.abc import Callable, Iterator, Sequence
from decimal import Decimal
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import ValidationError

from adapters.charsets import UTF_8
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX
from adapters.formats.delimited.grid import GridCell, GridRow, read_grid
from adapters.formats.delimited.layout import DelimitedLimits
from adapters.formats.delimited.rows import FileRejectedError
from canonical.currencies import MINOR_UNITS
from canonical.message import Role
from canonical.problems import shortened
from canonical.rules.tolerance import Holder
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import FAULTS_MAX, mark_remarks, read_list_file
from node.core.base.private_file import make_private_folder, write_private
from node.core.rules.usual_tolerances import ANY_CURRENCY, StatedLimit, UsualTolerances
from node.onboarding.new_client.client_files import DRAFTS_FOLDER
from node.operations.enrolment.tolerance_words import (
    FIELD_ADVICE,
    Column,
    classify_heading,
    find_fields,
    find_holder,
    is_any_currency,
    is_exact,
    is_fee_kind,
    is_plain_scope,
    names_tolerance,
)

_LIMIT: Final = re.compile(
    r"(?:±|\+/?-|<=|≤|up to|max\.?)? ?(?P<before>[A-Za-z]{3}|[$€£¥])? ?"
    r"(?P<number>\d[\d.,' ]*?|[.,]\d+) ?(?P<after>[A-Za-z]{3}|[円$€£¥])?"
)
_SIGNS: Final = {
    "$": ("USD", "AUD", "CAD", "HKD", "MXN", "NZD", "SGD", "TWD"),
    "€": ("EUR",),
    "£": ("GBP",),
    "¥": ("JPY", "CNY"),
}
_GROUPED: Final = re.compile(r"[1-9]\d{0,2}([.,' ])\d{3}(?:\1\d{3})*(?:(?!\1)[.,]\d+)?")
_UNKNOWN_COLUMNS_MAX: Final = 2  # a table with more is about something else
_DIGITS_MAX: Final = 10  # on each side of the point


def is_tolerance_list(path: Path, charset: str = UTF_8) -> bool:
    """Return whether a file is a table of tolerances, even if some of its rows are faulty."""
    try:
        table = _read_table(path, charset)
    except SetupError:
        return False
    return table.is_about_tolerances(path.stem)


def read_tolerances(
    path: Path, role: Role, notify: Callable[[str], None], charset: str = UTF_8
) -> UsualTolerances:
    """Read a firm's list. role: the firm's. notify: gets remarks. Raises SetupError with all faults."""
    (reader := _ListReader(role)).read(_read_table(path, charset))
    if reader.faults:
        raise SetupError("\n".join(f"{path}: {one}" for one in [*dict.fromkeys(reader.faults)][:FAULTS_MAX]))
    if not reader.limits:
        raise SetupError(f"{path} has no limits below its header: add rows, or leave the file out")
    for remark in dict.fromkeys(reader.remarks):
        notify(f"{path}: {remark}")
    return UsualTolerances(limits=tuple(one for _, one in reader.limits.values()), holds=reader.holds)


def save_tolerances(folder: Path, lei: str, usual: UsualTolerances) -> None:
    """Keep a firm's list in a node's folder, in place of an earlier one. Each later rehearsal uses it."""
    make_private_folder(folder / DRAFTS_FOLDER)
    make_private_folder((path := locate_tolerances(folder, lei)).parent)
    write_private(path, usual.model_dump_json(indent=2).encode())


def load_tolerances(folder: Path, lei: str) -> UsualTolerances | None:
    """Return a firm's kept list; None if it has stated none. Raises SetupError."""
    path = locate_tolerances(folder, lei)
    try:
        return UsualTolerances.model_validate_json(path.read_bytes())
    except FileNotFoundError:
        return None
    except ValidationError as error:
        raise SetupError(f"{path} is damaged: give `client add` that firm's tolerances again") from error


def locate_tolerances(folder: Path, lei: str) -> Path:
    """Return the path of a firm's kept list."""
    return folder / DRAFTS_FOLDER / "tolerances" / f"{lei}.json"


class _Table(NamedTuple):
    """A sheet with a header that may be that of tolerances. titles: its name, and the rows above."""

    titles: list[str]
    headings: list[str]
    columns: list[Column]
    rows: Sequence[GridRow]
    other_sheets: Sequence[str]

    def is_about_tolerances(self, file_name: str) -> bool:
        """A list of fees has the same columns, so a name must say that these are tolerances."""
        known = sum(one is not Column.OTHER for one in self.columns)
        if sum(map(bool, self.headings)) - known > _UNKNOWN_COLUMNS_MAX:
            return False
        return any(map(names_tolerance, (file_name, *self.titles, *self.headings))) or self._compares()

    def _compares(self) -> bool:
        """No list of fees has a row for the price or the net amount, or says whose figure settles."""
        fields = {find_fields(one.text) for row in self.rows for one in self.select(row, Column.FIELD)}
        is_headed = any(one.casefold() == "field" for one in self.headings) and bool(fields - {None})
        return is_headed or Column.HOLDER in self.columns or not fields.isdisjoint({("net",), ("price",)})

    def select(self, row: GridRow, column: Column) -> list[GridCell]:
        """Return a row's cells in the columns of one kind."""
        return [cell for cell, one in zip(row.cells, self.columns, strict=True) if one is column]

    def get_text(self, row: GridRow, column: Column) -> str:
        """Return the text of a row's cell; empty if the table lacks that column."""
        return next((_clean(one.text) for one in self.select(row, column)), "")


def _read_table(path: Path, charset: str) -> _Table:
    limits = DelimitedLimits()
    try:
        grid = read_grid(
            read_list_file(path, SetupError, charset), bytes_max=limits.bytes_max, rows_max=limits.rows_max
        )
    except FileRejectedError as error:
        raise SetupError(f"{path}: {'; '.join(one.text for one in error.problems)}") from error
    titles = [grid.sheet or ""]
    for at, row in enumerate(grid.rows[:HEADER_ROWS_MAX]):
        headings = [_clean(one.text) for one in row.cells]
        columns = [*map(classify_heading, headings)]
        has_limits = {Column.LIMIT, Column.LIMIT_IN_CURRENCY, Column.LIMIT_OF_FIELD} & set(columns)
        if has_limits and {Column.FIELD, Column.CURRENCY} & set(columns):
            return _Table(titles, headings, columns, grid.rows[at + 1 :], grid.other_sheets)
        titles += headings
    raise SetupError(f"{path} is no table of tolerances: give it the columns Field, Currency and Limit")


class _UnclearCellError(Exception):
    """A cell has no certain meaning. The text says how to write it."""


class _ListReader:
    """Collects the rows of a list. limits: each with its line, by what it is for."""

    def __init__(self, role: Role) -> None:
        self._role, self.faults, self.remarks = role, list[str](), list[str]()
        self.limits = dict[tuple[object, str], tuple[int, StatedLimit]]()
        self.holds: Holder | None = None

    def read(self, table: _Table) -> None:
        """Read all rows, and note their faults."""
        self.remarks += (f'the sheet "{one}" is not read' for one in table.other_sheets)
        if faults := [*self._check_columns(table)]:
            self.faults += faults
            return
        cells = [[_clean(one.text) for one in row.cells] for row in table.rows]
        for row, texts, is_remark in zip(table.rows, cells, mark_remarks(cells), strict=True):
            text, *others = [*filter(None, texts)] or [""]
            # A field's name has several words too, so its shape tells no sentence from it.
            if (is_remark or (" " in text and not others)) and find_fields(text) is None:
                self.remarks.append(f'line {row.line} is no entry, and is left out: "{shortened(text)}"')
                continue
            try:
                self._read_row(table, row)
            except _UnclearCellError as error:
                self.faults.append(f"line {row.line}: {error}")

    def _check_columns(self, table: _Table) -> Iterator[str]:
        for column in (Column.FIELD, Column.CURRENCY, Column.LIMIT, Column.HOLDER):
            if len(names := [name for name, one in zip(*table[1:3], strict=True) if one is column]) > 1:
                yield f"the columns {' and '.join(names)} say the same thing: keep one"
        for at, (name, column) in enumerate(zip(table.headings, table.columns, strict=True)):
            cells = {row.cells[at].text.strip() for row in table.rows} - {""}
            if column is Column.NOTE and cells:
                self.remarks.append(f'the column "{name}" is not read: check that it restricts no limit')
            # Such a column may restrict a limit, say to bonds. Without it the limit would be wider.
            elif column is Column.OTHER and not all(map(is_plain_scope, cells)):
                yield (
                    f'the column "{name or at + 1}" is not understood. Each limit is an amount, for all'
                    " securities and counterparties: remove the column, and keep the strictest rows"
                )
        if Column.FIELD not in table.columns and {Column.LIMIT, Column.LIMIT_IN_CURRENCY} & {*table.columns}:
            yield f"the limits name no field: add a column Field, with {FIELD_ADVICE}"

    def _read_row(self, table: _Table, row: GridRow) -> None:
        if row.is_hidden or any(one.is_struck or one.error for one in row.cells):
            raise _UnclearCellError("the row is hidden, struck out or not calculated: delete or restore it")
        field, currency = table.get_text(row, Column.FIELD), table.get_text(row, Column.CURRENCY)
        stated = [
            (field, currency, cell)
            if column is Column.LIMIT
            else (field, name, cell)
            if column is Column.LIMIT_IN_CURRENCY
            else (name, currency, cell)
            for name, column, cell in zip(table.headings, table.columns, row.cells, strict=True)
            if column in (Column.LIMIT, Column.LIMIT_IN_CURRENCY, Column.LIMIT_OF_FIELD) and cell.text.strip()
        ]
        if not stated and (field or currency):
            raise _UnclearCellError(
                "the limit is missing: write an amount, or 0 if the figures must be equal"
            )
        for one in stated:
            self._add_limit(row.line, *one)
        if text := table.get_text(row, Column.HOLDER):
            self._add_holder(text)

    def _add_limit(self, line: int, name: str, currency_text: str, cell: GridCell) -> None:
        if (fields := find_fields(name)) is None:
            raise _UnclearCellError(f'"{name}" is not a known field: write {FIELD_ADVICE}')
        limit, own_currency = _read_limit(cell)
        if not fields:
            if limit:
                raise _UnclearCellError(f"{name} must always be equal: write 0, or remove the row")
            return
        own_currency = _read_sign(own_currency, currency_text) if own_currency in _SIGNS else own_currency
        currency = _read_currency(currency_text or own_currency)
        if own_currency and _read_currency(own_currency) != currency:
            raise _UnclearCellError(f"the row names both {currency_text} and {own_currency}: keep one")
        # Five yen are not five pounds. A price's limit counts its decimals, which any currency has.
        if limit and not (currency_text or own_currency) and fields != ("price",):
            raise _UnclearCellError('the currency is missing: write its code, such as USD, or "any"')
        if is_kind := is_fee_kind(name):
            self.remarks.append("fees and duties of all kinds share one limit: the strictest is taken")
        row = StatedLimit(fields=fields, currency=currency, limit=limit)
        first, earlier = self.limits.setdefault(
            (name.casefold() if is_kind else fields, currency), (line, row)
        )
        if earlier != row:
            raise _UnclearCellError(f"line {first} has another limit for {name} {currency}: keep one")

    def _add_holder(self, text: str) -> None:
        if (holder := find_holder(text, self._role)) is None:
            raise _UnclearCellError(f'"{text}" does not say whose figure settles: write broker or manager')
        if self.holds not in (None, holder):
            raise _UnclearCellError(
                "an earlier row lets the other firm's figure settle. All figures of a trade come from one"
                " firm: name the same in each row"
            )
        self.holds = holder


def _read_limit(cell: GridCell) -> tuple[Decimal, str]:
    """Return a cell's amount, and its currency if it has one."""
    text = _clean(cell.text)
    if is_exact(text):
        return Decimal(0), ""
    found = _LIMIT.fullmatch(text.replace("’", "'"))
    currency = (found["before"] or found["after"] or "") if found else ""
    if not found or cell.is_percentage or currency.lower() in ("bps", "pct") or all(found.group(1, 3)):
        raise _UnclearCellError(
            f'"{text}{"" if not cell.is_percentage else " (a percentage)"}" is not an amount: write one such'
            " as 0.05. A limit in percent needs a rules document"
        )
    number = found["number"]
    if not cell.is_number and (grouped := _GROUPED.fullmatch(number)):
        if re.fullmatch(r"\d+[.,]\d{3}", number):
            raise _UnclearCellError(
                f'"{text}" may have thousands or decimals: write it without a separator, or add a zero'
            )
        number = number.replace(grouped[1], "")
    if not re.fullmatch(rf"\d{{0,{_DIGITS_MAX}}}(?:[.,]\d{{1,{_DIGITS_MAX}}})?", number):
        raise _UnclearCellError(f'"{text}" is not an amount: write one such as 0.05')
    return Decimal(number.replace(",", ".")), currency


def _read_sign(sign: str, stated: str) -> str:
    """Return the currency of a sign such as $. stated: the row's currency, which may be empty."""
    currencies = _SIGNS[sign]
    if (code := _read_currency(stated)) in currencies:
        return code
    if len(currencies) > 1:
        raise _UnclearCellError(
            f"the row names no currency with the sign {sign}: write one such as {currencies[0]}"
        )
    return currencies[0]


def _read_currency(text: str) -> str:
    if text == "ALL":
        raise _UnclearCellError('ALL is also the Albanian currency: write "any" or "lek"')
    if not text or is_any_currency(text):
        return ANY_CURRENCY
    code = {"円": "JPY", "yen": "JPY", "lek": "ALL"}.get(text.casefold(), text.upper())
    if code not in MINOR_UNITS or text == "GBp":  # pence
        raise _UnclearCellError(f'"{text}" is not a currency: write one code in each row, such as USD or GBP')
    return code


def _clean(text: str) -> str:
    return " ".join(unicodedata.normalize("NFKC", text).split())
