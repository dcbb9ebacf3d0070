"""Reads the cells of an upload's trade rows into values. A cell that cannot be read gets a finding."""

import re
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal
from functools import cached_property, lru_cache, partial
from typing import Any, Final, NamedTuple, TypeAlias

from adapters.formats.delimited.cell_values import (
    Number,
    is_blank,
    read_number,
    read_thirty_seconds,
    read_timestamp,
)
from adapters.formats.delimited.column_names import LONDON_CODES, is_named
from adapters.formats.delimited.grid import GridCell, GridRow
from adapters.formats.delimited.hints import find_cancel_word, find_format_hints, is_ordinary_status
from adapters.layout import SampleColumn
from adapters.mapping.base.paths import Tree
from canonical.currencies import MINOR_UNITS
from canonical.message import Role
from canonical.problems import shortened
from node.consortium.securities.resolver import (
    ISIN,
    UNDECIDED,
    StatedCode,
    StatedFacts,
    find_currency,
    resolve_security,
)
from node.consortium.securities.trade_market import choose_countries
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.master_data import NameCheck
from node.pipeline.tables.base.questions import Option, Question, options_of
from node.pipeline.tables.columns.action_codes import (
    infer_action_codes,
    infer_side_codes,
    read_action_word,
    read_short_side,
)
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    COUNTERPARTY,
    COUNTRY,
    CURRENCY,
    EARLIER,
    MARKET,
    PRODUCT,
    SECURITY,
    states_side,
)
from node.pipeline.tables.columns.currencies import (
    CurrencyMarks,
    ask_currency_of_code,
    currency_of,
    find_stated_currency,
    is_price_in_minor_unit,
    list_currency_marks,
    settlement_currency_of,
)
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    AMOUNTS,
    BLOCK_QUANTITY,
    CHARGES,
    DAYS_ACCRUED,
    FACTOR,
    FEES,
    OPPOSITE,
    ORDER,
    PRICE,
    QUANTITY,
    RATIOS,
    REFERENCE,
    REMARKS,
    SECURITY_NAME,
    SETTLEMENT_CURRENCY,
    SETTLEMENT_DATE,
    SIDE,
    SIDES,
    TRADE_DATE,
    UNOWNED_ORDER,
    VENUE,
    VERSION,
    is_numeric,
    is_quantity,
)
from node.pipeline.tables.columns.quantity_signs import REVERSES, ask_side_of_minus
from node.pipeline.tables.columns.terms import FileTerms
from node.pipeline.tables.columns.units import OF_BLOCK, PERCENT, Unit
from node.pipeline.tables.columns.unread import (
    AMEND,
    CANCEL,
    CANCELLED_SIDES,
    CODE_OPTIONS,
    NEW,
    SKIP,
    check_unread_cells,
    is_restated,
    read_venue,
)
from node.pipeline.tables.documents.checks import check_cells
from node.pipeline.tables.rows.bonds import ask_price_unit
from node.pipeline.tables.rows.document_time import list_envelope_columns, read_creation
from node.pipeline.terms.market_dates import find_market_date, is_us_night
from node.pipeline.terms.security_lookup import note_listing

_ACTIONS: Final = {"": NEW, "NEW": NEW, "新規": NEW, "AMEND": AMEND, "CORRECT": AMEND, "訂正": AMEND}
_FUND_CODE: Final = re.compile(r"[A-Z_-]*[0-9][0-9A-Z_-]*")  # a mistyped code is an error, and no name
_CAUSES: Final = {
    "security_codes_differ": "other_security",
    "security_code_contested": "code_contested",
    "security_code_abroad": "code_abroad",
    "security_fact_differs": "fact_differs",
    "security_product_unsupported": "derivative",
    **dict.fromkeys(UNDECIDED, "code_ambiguous"),
}
_MAY_BE_32NDS: Final = re.compile(r"\d\d['’＇]\d{3}\D*$")  # 110'165, or Swiss thousands
_VERSION: Final = re.compile(r"[vV]?([0-9]{1,18})(?:\.0+)?")
_DECLARABLE: Final = ("bad_number", "bad_date", "unknown_currency")
_NO_FUND: Final = "-"
_SECURITIES_MAX: Final = 1_024  # remembered while one file is read
_CellReader: TypeAlias = Callable[["Row", int, str], None]
"""Adds a cell's value or error to its row, given the cell's column and meaning."""


@dataclass(slots=True)
class Row:
    """A trade row. values: by meaning; an empty or unreadable cell has none. Amounts keep their sign.

    price_unit: the factor by which its price was multiplied, such as PERCENT. in_minor_unit: it was also
    divided by 100, being in pence or cents. rates: by column, charges that are not yet the fund's amount.
    block: the block row that it allocates. is_restated: it has no action, in a file of the current state.
    """

    source: GridRow
    values: dict[str, Any] = field(default_factory=dict)
    errors: list[Finding] = field(default_factory=list)
    price_unit: Decimal = Decimal(1)
    in_minor_unit: bool = False
    rates: dict[int, Decimal] = field(default_factory=dict[int, Decimal])
    amounts: dict[int, Decimal] = field(default_factory=dict[int, Decimal])  # by column, for their rounding
    block: "Row | None" = None
    is_restated: bool = False
    is_reversal: bool = False  # a blotter's negative row, which ends an equal row
    can_be_trade: bool = True  # see `other_rows`
    day: Hashable = None  # see `row_days`

    @property
    def line(self) -> int:
        """The number of the row in the file."""
        return self.source.line


class _StatedSecurity(NamedTuple):
    """A row's security, as stated. names, columns: with the columns of its names and its codes."""

    codes: Sequence[StatedCode]
    names: Sequence[tuple[int, str]]
    columns: Mapping[StatedCode, int]
    facts: StatedFacts


def describe_place(layout: Layout, row: Row, values: Mapping[str, Any]) -> Tree:
    """Return the mapped terms that decide a row's market. values: of the row, or of its whole trade."""
    isin, index = values.get(SECURITY, ""), layout.column(MARKET)
    terms: Tree = {"instrument": {"isin": isin}, **({"venue": values[VENUE]} if values.get(VENUE) else {})}
    if index is not None:
        note_listing(terms, isin, (row.block or row).source.cells[index].text, values.get(CURRENCY, ""))
    return terms


class RowReader:
    """Reads rows by one layout."""

    def __init__(self, layout: Layout) -> None:
        self._layout, self._known, self._form = layout, layout.known, layout.form
        self._side_of_minus = ask_side_of_minus(layout)
        self._terms = FileTerms(layout, signs_tell_side=bool(self._side_of_minus or layout.quantity_sides))
        self._read_columns = [*self._iter_read_columns()]
        self._quantity_columns = {one: at for one, (at, *_) in layout.columns.items() if is_quantity(one)}
        self._price_and_charges = {at: one for at, one in layout.meanings.items() if one in (PRICE, *CHARGES)}
        self._security_columns = [*layout.columns.get(SECURITY, ()), *layout.columns.get(SECURITY_NAME, ())]
        self._envelope = [] if self._form.is_attended else list_envelope_columns(layout)
        # A trade's rows name the same security, and so do many trades.
        securities, remember = self._known.directory.securities, lru_cache(_SECURITIES_MAX)
        self._read_codes = remember(self._read_codes_and_names)
        self._resolve = remember(partial(resolve_security, securities))
        self._find_currency = remember(partial(find_currency, securities))

    def _iter_read_columns(self) -> Iterator[tuple[int, str, _CellReader]]:
        """Yield each column whose cells are read one by one, with its meaning and their reader."""
        for index, stated in self._layout.meanings.items():
            meaning = ORDER if stated == UNOWNED_ORDER and ORDER not in self._layout.columns else stated
            if is_numeric(meaning):
                yield index, meaning, self._read_figure
            elif meaning == VENUE:
                yield index, meaning, self._read_venue
            elif meaning in (*self._readers, REFERENCE, EARLIER, ORDER, ALLOCATION_ID):
                yield index, meaning, self._read_text

    def read(self, source: GridRow, action: str = "") -> Row:
        """Read one row. action: AMEND or CANCEL, where the person has said so of it."""
        row, self._form.line = Row(source, errors=[*check_cells(self._layout, source)]), source.line
        for index, meaning, read_cell in self._read_columns:
            read_cell(row, index, meaning)
        row.values |= read_creation([source.cells[at].text for at in self._envelope])
        self._read_fund(row)
        marks = list_currency_marks(self._layout, source)
        currency = self._read_security(row, marks)
        remarks = (source.cells[index].text for index in self._layout.columns.get(REMARKS, ()))
        row.values[REMARKS] = " ".join(filter(None, remarks))
        row.values[ACTION] = action or row.values.get(ACTION, NEW)
        row.is_restated = row.values[ACTION] == NEW and is_restated(self._layout, source)
        if self._layout.quantity_sides:
            self._apply_column_side(row)
        self._apply_signs(row)
        row.errors += self._terms.apply(row.line, row.values)
        if ACCOUNT in row.values and QUANTITY not in self._layout.columns and BLOCK_QUANTITY in row.values:
            row.values[QUANTITY] = row.values[BLOCK_QUANTITY]
        currencies = {
            CURRENCY: currency,
            SETTLEMENT_CURRENCY: settlement_currency_of(self._layout, source),
        }
        for meaning, currency in currencies.items():
            if isinstance(currency, Finding):
                row.errors.append(currency)
            elif currency:
                row.values[meaning] = currency
        self._confirm_thousands(row)
        self._apply_market_clock(row)
        if PRICE in row.values:
            self._scale_price(row, marks)
        row.errors += (*self._check_venue(row), *check_unread_cells(self._layout, source, row.values))
        for error in row.errors:
            if error.code in _DECLARABLE and error.column is not None:
                self._layout.declarations[error.column].offer_cure(source.cells[error.column])
        return row

    def _check_venue(self, row: Row) -> Iterator[Finding]:
        """Reject an unknown venue only if it would have had to decide the trade's market."""
        index, isin = self._layout.column(VENUE), row.values.get(SECURITY)
        if (
            index is not None
            and isin
            and VENUE not in row.values
            and not is_blank(row.source.cells[index].text)
        ):
            facts = self._read_facts(row, row.values.get(CURRENCY, ""))._replace(country="")
            if len(choose_countries(self._known.directory.securities, isin, facts)) > 1:
                yield Finding("unknown_venue", row.line, index)

    def _confirm_thousands(self, row: Row) -> None:
        """Ask about a price or charge that may be a thousand times too large, once for each currency."""
        currency = row.values.get(CURRENCY, "")
        for index, meaning in self._price_and_charges.items() if MINOR_UNITS.get(currency) else ():
            cell = row.source.cells[index]
            if self._layout.may_be_decimal(cell, meaning):
                question = Question(
                    "thousands", currency, options_of("thousands", "yes", "no"), example=cell.text
                )
                if self._form.ask(question) == "no":
                    row.errors.append(Finding("bad_number", row.line, index))

    def _apply_market_clock(self, row: Row) -> None:
        """Date a trade in UTC by its market's clock. Any other timestamp must be on the same day there."""
        for meaning in (TRADE_DATE, SETTLEMENT_DATE):
            index = self._layout.column(meaning)
            if index is None or not (moment := read_timestamp(row.source.cells[index].text)):
                continue
            price = {"currency": row.values.get(CURRENCY, "")}
            document = {"terms": describe_place(self._layout, row, row.values), "block": {"price": price}}
            row.values[meaning] = day = find_market_date(self._known.directory, document, moment)
            if meaning == TRADE_DATE and is_us_night(self._known.directory, document, moment):
                row.errors.append(Finding("night_session", row.line, index))
            elif day != moment.date() and (meaning == SETTLEMENT_DATE or moment.utcoffset()):
                row.errors.append(Finding("other_day", row.line, index))

    def _apply_column_side(self, row: Row) -> None:
        """Take the side from the quantity column that is filled, where each side has one."""
        cells, sides = row.source.cells, self._layout.quantity_sides
        numbers = {index: read_number(cells[index], self._layout.decimal_mark) for index in sides}
        for count, index in enumerate(index for index, one in numbers.items() if one and one.value):
            if count or (sides[index] and row.values.setdefault(SIDE, sides[index]) != sides[index]):
                row.errors.append(Finding("both_sides", row.line, index))

    def _read_fund(self, row: Row) -> None:
        """Identify the fund by its code or name. An unregistered name is asked about once."""
        index = self._layout.column(ACCOUNT)
        if index is None or is_blank((cell := row.source.cells[index]).text):
            return
        investor = self._terms.find_investor(row.values)
        code = self._known.fund(cell.text) or self._known.fund_named(cell.text, investor)
        if not code and investor and not _FUND_CODE.fullmatch(cell.text):
            funds = (Option(code, "", label) for code, label in self._known.list_funds(investor).items())
            options, evidence = (*funds, Option(_NO_FUND, "answer_unit_other")), f"{investor} {cell.text}"
            code = self._form.ask(Question("fund_name", shortened(cell.text), options, evidence=evidence))
        if cell.error or code in ("", _NO_FUND):
            row.errors.append(Finding("unreliable" if cell.error else "unknown_fund", row.line, index))
        else:
            row.values[ACCOUNT] = code

    def _scale_price(self, row: Row, marks: CurrencyMarks) -> None:
        """Apply the units that differ from row to row: a bond's percent, and pence."""
        index, isin = self._layout.columns[PRICE][0], row.values.get(SECURITY, "")
        cell, kind = row.source.cells[index], self._known.kind_of(isin)
        row.price_unit = ask_price_unit(self._layout, row.values, row.source)
        is_bond = row.price_unit == PERCENT or (kind is not None and kind.is_bond)
        if not is_bond and row.values.get(FACTOR) == 0:  # a system's way to write none
            del row.values[FACTOR]
        row.in_minor_unit = is_price_in_minor_unit(
            self._layout, row.source, marks, row.values.get(CURRENCY, ""), is_bond=is_bond
        )
        row.values[PRICE] = (row.values[PRICE] * row.price_unit).scaleb(-2 * row.in_minor_unit)
        if isin and row.price_unit != PERCENT and read_thirty_seconds(cell.text):
            row.errors.append(Finding("bad_number", row.line, index))
        if row.in_minor_unit and row.price_unit != 1:
            row.errors.append(Finding("pence", row.line, index))
        elif row.price_unit == PERCENT and kind is not None and not kind.is_bond:
            row.errors.append(Finding("not_a_bond", row.line, index))

    def _read_venue(self, row: Row, index: int, meaning: str) -> None:
        if venue := read_venue(row.source.cells[index].text):
            row.values[meaning] = venue

    def _read_text(self, row: Row, index: int, meaning: str) -> None:
        cell = row.source.cells[index]
        if is_blank(cell.text):
            return
        code, read = self._readers.get(meaning, ("", str))
        value = (
            None if cell.error or self._layout.declarations[index].breaks_pattern(cell) else read(cell.text)
        )
        if not value:
            row.errors.append(Finding("unreliable" if cell.error else code, row.line, index))
        elif meaning != SIDE or value != CANCEL:
            row.values[meaning] = value

    @cached_property
    def _readers(self) -> dict[str, tuple[str, Any]]:
        """By meaning: the code of the error, and the function that reads a cell's text."""
        return {
            TRADE_DATE: ("bad_date", self._layout.read_date),
            SETTLEMENT_DATE: ("bad_date", self._layout.read_date),
            SIDE: ("bad_side", self._read_side),
            ACTION: ("bad_action", self._read_action),
            COUNTERPARTY: ("unknown_counterparty", self._terms.read_counterparty),
            VERSION: ("bad_number", _read_version),
        }

    def _read_figure(self, row: Row, index: int, meaning: str) -> None:
        unit = self._layout.find_unit(index, row.source.cells[index])
        if (value := self._read_number(row, index, meaning, unit)) is None:
            return
        if meaning in AMOUNTS and unit.basis:
            row.rates[index] = value
            return
        if meaning in AMOUNTS:
            row.amounts[index] = value
        if meaning in row.values and meaning in (*FEES, QUANTITY):
            row.values[meaning] += value
        else:
            row.values[meaning] = value

    def _read_number(self, row: Row, index: int, meaning: str, unit: Unit) -> Decimal | None:
        """Return a figure times its unit; None if it is absent or faulty. `_scale_price` scales a price."""
        cell = row.source.cells[index]
        if meaning == PRICE and (price := read_thirty_seconds(cell.text)):
            return price
        if is_blank(cell.text):  # a dash states an amount of zero, but an empty cell states nothing
            return Decimal(0) if cell.text and meaning in AMOUNTS else None
        number = read_number(cell, self._layout.decimal_mark)
        if cell.error or number is None:
            row.errors.append(Finding("unreliable" if cell.error else "bad_number", row.line, index))
            return None
        is_fraction = number.is_percent or _shows_percent(cell)  # 5% is stored as 0.05
        if fault := _find_number_fault(cell, number, meaning, unit, is_fraction=is_fraction):
            row.errors.append(Finding(fault, row.line, index))
            return None
        value = number.value.scaleb(2 if is_fraction else 0)
        return value if meaning == PRICE else value * unit.factor

    def _read_side(self, text: str) -> str:
        if side := SIDES.get(text.upper()):
            return OPPOSITE[side] if self._layout.reverses_side else side
        options = CODE_OPTIONS["side_code"]
        side = infer_side_codes(SampleColumn("", "", (text,))).get(text, "") if states_side(text) else ""
        proposed = (
            side if side and self._known.own.role is Role.INVESTOR and not self._layout.reverses_side else ""
        )
        question = Question("side_code", shortened(text), options, proposed=proposed, evidence=text)
        if (side := read_short_side(text, is_side_column=True)) and self._layout.takes_plain_word(question):
            return OPPOSITE[side] if self._layout.reverses_side else side
        answer = self._form.ask(question)
        return "" if answer == SKIP else CANCELLED_SIDES.get(answer) or answer

    def _read_action(self, text: str) -> str:
        if states_side(text) and SIDE not in self._layout.columns:
            return ""
        if text.upper() in _ACTIONS:
            return _ACTIONS[text.upper()]
        codes = self._action_codes
        is_cancel = text in codes.cancel or find_cancel_word(text)
        is_new = text.upper() in ("N", "NEU", "A", "I", "0", "1") or is_ordinary_status(text)
        proposed = CANCEL if is_cancel else AMEND if text in codes.amend else NEW if is_new else ""
        options = CODE_OPTIONS["action_code"]
        question = Question("action_code", shortened(text), options, proposed=proposed, evidence=text)
        if (action := read_action_word(text)) and self._layout.takes_plain_word(question):
            return action
        return self._form.ask(question)

    @cached_property
    def _action_codes(self) -> Any:
        [column] = (one for one in self._layout.table.columns if one.index == self._layout.column(ACTION))
        return infer_action_codes(SampleColumn("", column.name, column.values))

    def _read_security(self, row: Row, marks: CurrencyMarks) -> str | Finding:
        """Identify the security by all its codes, and check its names. Return the row's currency."""
        facts = self._read_facts(row, find_stated_currency(self._layout, marks))
        texts = tuple(row.source.cells[index].text for index in self._security_columns)
        codes, names, stated, facts = self._read_codes(texts, facts)
        currency = self._resolve_codes(row, marks, stated, facts)
        if SECURITY in row.values:
            for index, name in names:
                self._check_name(row, index, name, codes)
        return currency

    def _read_codes_and_names(self, texts: Sequence[str], facts: StatedFacts) -> _StatedSecurity:
        """Read the texts of a row's `_security_columns`. A cell may have both a code and a name."""
        columns, cells = self._layout.columns, dict(zip(self._security_columns, texts, strict=True))
        code_columns = [index for index in columns.get(SECURITY, ()) if not is_blank(cells[index])]
        name_columns = [index for index in columns.get(SECURITY_NAME, ()) if cells[index]]
        if name_columns and not code_columns:  # the first name must then identify the security
            code_columns = [name_columns.pop(0)]
        codes = dict[int, StatedCode]()
        names = [(index, cells[index]) for index in name_columns]
        for index in code_columns:
            codes[index], name = self._known.read_code(cells[index], facts)
            if name:
                names.append((index, name))
        stated = {
            code._replace(market="GB") if index in self._london_columns else code: index
            for index, code in codes.items()
        }
        if self._layout.suggests_bonds and not facts.product and any(code.scheme == ISIN for code in stated):
            facts = facts._replace(product="bond")  # a ticker beside the ISIN may be the issuer's
        if names:
            # The first name may choose among the codes' candidates. One that fits none is checked later.
            named = facts._replace(name=names[0][1])
            if self._resolve(tuple(stated), named).isin:
                facts = named
        return _StatedSecurity([*codes.values()], names, stated, facts)

    def _check_name(self, row: Row, index: int, name: str, codes: Sequence[StatedCode]) -> None:
        """Reject the name of another security, and ask about one that leaves the codes in doubt."""
        check = self._known.compare_name(name, isin := row.values[SECURITY])
        if check is NameCheck.OTHER_SECURITY:
            row.errors.append(self._security_finding("other_security", row, index))
            return
        if self._layout.contract.knows_sample:
            is_doubtful = self._known.may_name_another(name, isin)
        else:  # two codes that agree need no name to confirm them
            is_doubtful = check is NameCheck.DIFFERS or (check is NameCheck.UNKNOWN and len(codes) == 1)
        if is_doubtful:
            self._confirm_name(row, index, name)

    def _read_facts(self, row: Row, currency: str) -> StatedFacts:
        def read(meaning: str) -> str:
            index = self._layout.column(meaning)
            return "" if index is None or is_blank(text := row.source.cells[index].text) else text

        return StatedFacts(
            row.values.get(TRADE_DATE, date.max),
            market=read(MARKET),
            venue=row.values.get(VENUE, ""),
            currency=currency,
            country=read(COUNTRY),
            product=read(PRODUCT),
        )

    @cached_property
    def _london_columns(self) -> set[int]:
        return {one.index for one in self._layout.table.columns if is_named(one.name, LONDON_CODES)}

    def _resolve_codes(
        self, row: Row, marks: CurrencyMarks, codes: Mapping[StatedCode, int], facts: StatedFacts
    ) -> str | Finding:
        """Settle a row's security and currency, which may decide each other. codes: with their columns."""
        securities, chosen = self._known.directory.securities, ""
        found = self._resolve(tuple(codes), facts)
        if found.cause in UNDECIDED and not facts.currency:
            chosen = ask_currency_of_code(self._layout, found.faults[0][0].code)
            found = self._resolve(tuple(codes), facts._replace(currency=chosen))
        if isin := found.isin if securities.accepts(found.isin) else "":
            row.values[SECURITY] = isin
        currency = currency_of(
            self._layout, row.source, marks, isin, chosen or self._find_currency(found, facts)
        )
        if isin and isinstance(currency, str) and currency != facts.currency:
            found = self._resolve(tuple(codes), facts._replace(currency=currency))
        unknown = [one for one in codes if self._known.is_mistyped(one, isin, facts.day)]
        unknown = unknown or list(found.by[:1] if found.isin != isin else ())
        row.errors += (Finding("unknown_security", row.line, codes[one]) for one in unknown)
        for code, cause in () if unknown else found.faults:
            first, last = sorted((code, found.by[0] if found.by else code), key=lambda one: codes[one])
            security = self._known.describe_security(self._resolve((first,), facts).isin or isin)
            name, values = (
                _CAUSES.get(cause.code, "unknown_security"),
                {**cause.parameters, "security": security},
            )
            row.errors.append(Finding(name, row.line, codes[last], values))
        return currency

    def _confirm_name(self, row: Row, index: int, name: str) -> None:
        """Ask once whether an unfamiliar name belongs to the security of its code."""
        security = self._known.describe_security(row.values[SECURITY])
        subject, options = f"{shortened(name)} = {security}", options_of("name", "same", "other")
        if self._form.ask(Question("security_name", subject, options)) == "other":
            row.errors.append(self._security_finding("other_security", row, index))

    def _security_finding(self, code: str, row: Row, index: int) -> Finding:
        return Finding(
            code, row.line, index, {"security": self._known.describe_security(row.values[SECURITY])}
        )

    def _apply_signs(self, row: Row) -> None:
        """Take the side from the sign of the quantities, or check it against them, and drop the signs."""
        minus = self._side_of_minus
        if minus == REVERSES:
            signs = {value < 0 for meaning, value in row.values.items() if is_quantity(meaning) and value}
            minus, row.is_reversal = "", signs == {True} and row.values[ACTION] != CANCEL
        for meaning, index in self._quantity_columns.items():
            if not (quantity := row.values.get(meaning)):
                continue
            row.values[meaning] = abs(quantity)
            side = minus if quantity < 0 else OPPOSITE.get(minus)
            if row.is_reversal or (row.values[ACTION] == CANCEL and SIDE in row.values):
                continue
            if not minus and quantity < 0:
                row.errors.append(Finding("negative", row.line, index))
            elif minus and row.values.setdefault(SIDE, side) != side:
                row.errors.append(Finding("sign_of_side", row.line, index))


def _read_version(text: str) -> str:
    return found[1] if (found := _VERSION.fullmatch(text)) else ""


def _shows_percent(cell: GridCell) -> bool:
    return bool(cell.number_format) and find_format_hints(cell.number_format).is_percent


def _find_number_fault(cell: GridCell, number: Number, meaning: str, unit: Unit, *, is_fraction: bool) -> str:
    """Return the code of the finding about a readable number that does not suit its column; else empty."""
    if number.currency and is_quantity(meaning):  # it may be an amount to invest
        return "bad_number"
    if meaning == DAYS_ACCRUED and number.value % 1:
        return "bad_number"
    if meaning == PRICE and _MAY_BE_32NDS.search(cell.text):
        return "bad_number"
    # A cell that is merged across funds does not say whether its figure is each fund's, or their sum.
    if cell.merged_from and meaning not in (PRICE, BLOCK_QUANTITY, *RATIOS) and unit.basis in ("", OF_BLOCK):
        return "merged_amount"
    # A percentage needs a column in percent, or of ratios. Pence have the same factor, but are neither.
    if is_fraction and not ((unit.factor == PERCENT and not unit.is_minor) or unit.basis == OF_BLOCK):
        return "percentage"
    return ""
