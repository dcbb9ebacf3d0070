"""Convert between tariffs and rows of text, for the editor, the review and spreadsheets.

A tariff has one row for each band. Its conditions and limits stand in the first.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from itertools import pairwise
from typing import Any, Final

from pydantic import ValidationError

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.problems import Problem, Rule
from canonical.rules import Rules
from canonical.rules.charges import BANDS_MAX, TARIFFS_MAX, Band, Bands, Tariff
from node.core.base.toml_files import explain_errors
from node.web.page.rules.tariff_cells import (
    AMOUNTS,
    BAND_COLUMNS,
    TARIFF_COLUMNS,
    CellError,
    find_currency,
    format_cell,
    parse_cell,
)

ROWS_MAX: Final = TARIFFS_MAX * BANDS_MAX
_CHARGES: Final = ("rate", "per_share", "flat")
_BASIS_POINTS_MAX: Final = Decimal("0.003")  # price lists with higher rates state them in percent
_FREE: Final[Mapping[str, object]] = {"bands": (Band(),)}


@dataclass(frozen=True, slots=True)
class TariffRow:
    """One band as text. line: its row in the spreadsheet or the editor. cells: the filled ones, by column."""

    line: int
    cells: Mapping[str, str]


TariffRows = Sequence[TariffRow]
"""The rows of one tariff."""


def tabulate_tariffs(rules: Rules, language: str) -> list[TariffRows]:
    """Write the tariffs of some rules as rows. A field with its default value stays empty."""
    tariffs = rules.commission.tariffs if rules.commission else ()
    return number_rows([list(_format_tariff(one, language)) for one in tariffs])


def number_rows(tariffs: Sequence[Sequence[Mapping[str, str]]]) -> list[TariffRows]:
    """Give the rows of all tariffs consecutive lines, from 1."""
    lines = iter(range(1, sum(map(len, tariffs)) + 1))
    return [[TariffRow(next(lines), cells) for cells in rows] for rows in tariffs]


def _format_tariff(tariff: Tariff, language: str) -> Iterator[dict[str, str]]:
    in_percent = any(band.rate > _BASIS_POINTS_MAX for band in tariff.bands)
    terms = tariff.model_dump(exclude_defaults=True, exclude={"bands"})
    if len(tariff.bands) > 1:
        terms["applied"] = tariff.applied  # a reader cannot calculate a scale without it
    for band in tariff.bands:
        values = band.model_dump(exclude_defaults=True) | ({} if band.above else terms)
        if values.keys().isdisjoint(_CHARGES):
            values["rate"] = band.rate
        yield {name: format_cell(name, one, language, in_percent=in_percent) for name, one in values.items()}


class TariffParser:
    """Reads rows into tariffs, and collects a problem for every bad cell: its column and its row's line.

    currency: of the rules, for tariffs that name none.
    """

    def __init__(self, currency: str | None) -> None:
        self.problems: list[Problem] = []
        self._currency = currency or ""

    def parse(self, tariffs: Sequence[TariffRows]) -> tuple[Tariff, ...]:
        """Return the tariffs. They are complete only if there are no problems."""
        if len(tariffs) > TARIFFS_MAX:
            self._reject(tariffs[TARIFFS_MAX][0], "rate", CodedText("tariff_bad_count", limit=TARIFFS_MAX))
        return tuple(filter(None, map(self._parse_tariff, tariffs[:TARIFFS_MAX])))

    def check_value(self, field: str, text: str, line: int | None, build: Callable[[], object]) -> bool:
        """Return whether the rules that `build` makes from one cell are valid.

        Each cell is validated in rules of its own, because a model checks no further after a bad field.
        """
        rule, cause = Rule.MALFORMED, ""
        try:
            Rules.model_validate(build())
        except CellError as error:
            cause = error.text
        except ValidationError as error:
            first = error.errors()[0]
            rule = next((one for one in Rule if one == first["type"]), rule)
            cause = next(explain_errors(error, Rules))[1]
            if isinstance(first["input"], str):  # one code of a list
                text = first["input"]
            if first["type"] == "string_pattern_mismatch":
                cause = CodedText("tariff_bad_venue" if "venue" in field else "tariff_bad_security")
        if cause:
            self.problems.append(build_problem(field=field, value=text, rule=rule, text=cause, line=line))
        return not cause

    def _parse_tariff(self, rows: TariffRows) -> Tariff | None:
        known, first = len(self.problems), rows[0]
        if len(rows) > BANDS_MAX:
            self._reject(rows[BANDS_MAX], "above", CodedText("tariff_bad_band_count", limit=BANDS_MAX))
        currency = self._parse_row(first, ("currency",), "")
        amounts = (text for row in rows for column, text in row.cells.items() if column in AMOUNTS)
        if not (currency or self._currency) and (named := find_currency(amounts)):
            currency = {"currency": named}  # a minimum of 2,000円 must not be charged in dollars
        code = currency.get("currency", self._currency)
        terms = currency | self._parse_row(first, [one for one in TARIFF_COLUMNS if one != "currency"], code)
        bands = [self._parse_row(row, BAND_COLUMNS, code) for row in rows]
        for row in rows[1:]:
            for column, value in self._parse_row(row, TARIFF_COLUMNS, code).items():
                if value != terms.get(column):
                    self._reject(row, column, CodedText("tariff_bad_band_terms"))
        self._check_bands(rows, bands, is_marginal=terms.get("applied") is Bands.MARGINAL)
        if "maximum" in terms and terms.get("minimum", 0) > terms["maximum"]:
            self._reject(first, "minimum", CodedText("tariff_bad_limits"))
        if "venue" in terms and terms.keys() & {"venues", "except_venues"}:
            self._reject(first, "venue", CodedText("tariff_bad_two_venues"))
        whole = {**terms, "bands": bands}
        if len(self.problems) > known or not self.check_value("rate", "", first.line, lambda: _wrap(whole)):
            return None
        return Tariff.model_validate(whole)

    def _parse_row(self, row: TariffRow, columns: Sequence[str], currency: str) -> dict[str, Any]:
        """Return the values of a row's valid cells in some columns."""
        filled = (one for one in columns if one in row.cells)
        values = {one: self._parse_cell(row, one, currency) for one in filled}
        return {column: value for column, value in values.items() if value is not None}

    def _parse_cell(self, row: TariffRow, column: str, currency: str) -> object:
        text, field = row.cells[column], dict[str, object]()

        def build() -> object:
            field[column] = parse_cell(column, text, currency)
            return _wrap({"bands": [field]} if column in _CHARGES else {**_FREE, **_as_terms(field)})

        return field[column] if self.check_value(column, text, row.line, build) else None

    def _check_bands(
        self, rows: TariffRows, bands: Sequence[Mapping[str, Any]], *, is_marginal: bool
    ) -> None:
        if bands[0].get("above"):
            self._reject(rows[0], "above", CodedText("tariff_bad_first_band"))
        for row, (lower, band) in zip(rows[1:], pairwise(bands), strict=True):
            if "above" not in row.cells or ("above" in band and band["above"] <= lower.get("above", 0)):
                self._reject(row, "above", CodedText("tariff_bad_band_order"))
        for row, band in zip(rows, bands, strict=True):
            if row.cells.keys().isdisjoint(_CHARGES):  # a forgotten rate must not make trades free
                self._reject(row, "rate", CodedText("tariff_bad_no_charge"))
            for column in ("per_share", "flat"):
                if is_marginal and band.get(column):
                    self._reject(row, column, CodedText("tariff_bad_marginal"))

    def _reject(self, row: TariffRow, column: str, text: str) -> None:
        self.problems.append(report_cell(row, column, text))


def report_cell(row: TariffRow, column: str, text: str) -> Problem:
    """Build the problem of a cell that does not fit the rest of its table."""
    value = row.cells.get(column, "")
    return build_problem(field=column, value=value, rule=Rule.STRUCTURE, text=text, line=row.line)


def _as_terms(field: Mapping[str, object]) -> Mapping[str, object]:
    """Return a field as part of a tariff. A lower limit is valid only in a second band."""
    if "above" not in field:
        return field
    return {"bands": [Band(), field]} if field["above"] else {}


def _wrap(tariff: Mapping[str, object]) -> object:
    return {"commission": {"tariffs": [tariff]}}
