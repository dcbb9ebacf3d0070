"""Settles the currency of an upload's rows from all that states one: cells, formats, headers and titles.

If a row states only a settlement currency, and that is not its security's, the user gives the currency of the
price: a US share may be priced in dollars and paid in yen. The user is also asked if nothing shows whether
prices in GBP, ZAR or ILS are in pence or cents.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

from adapters.formats.delimited.cell_values import is_blank, read_number
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import DOLLAR, PENCE, SEVERAL, find_format_hints, find_hints
from adapters.mapping.base.currency import MINOR_PRICE_UNITS
from canonical.currencies import MINOR_UNITS
from canonical.problems import shortened
from canonical.security import SecurityKind
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Option, Question, Scope, options_of
from node.pipeline.tables.columns.column_guess import CURRENCY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    GROSS,
    NET,
    PRICE,
    SETTLEMENT_AMOUNT,
    SETTLEMENT_CURRENCY,
)
from node.pipeline.tables.columns.units import AS_WRITTEN, MINOR
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

_COMMON: Final = ("JPY", "USD", "EUR", "GBP")
_ONE_CURRENCY: Final = {"JP": "JPY", "US": "USD"}  # other countries' ISINs are traded in several
_PRICE_WORD: Final = re.compile(r"price|kurs|単価|価格", re.IGNORECASE)
_OPTIONS: Final = tuple(Option(code, "", code) for code in dict.fromkeys((*_COMMON, *sorted(MINOR_UNITS))))

CurrencyMarks: TypeAlias = Sequence[tuple[int, str]]
"""Each currency that a row's cells, their formats or their headers state, with the column."""


def currency_of(layout: Layout, row: GridRow, marks: CurrencyMarks, isin: str, listed: str) -> str | Finding:
    """Return a row's currency, or the cell that contradicts it.

    A row that states none has `listed`, its security's, or else is asked about.
    """
    stated = [(index, _major(layout, index, code)) for index, code in marks]
    exact = [(index, code) for index, code in stated if code not in (DOLLAR, SEVERAL)]
    for index, code in exact:
        if code not in MINOR_UNITS:
            return Finding("pence" if code in MINOR_PRICE_UNITS else "unknown_currency", row.line, index)

    is_stated_minor = _states_minor_unit(layout, marks)
    # The row says both pence and pounds of its price, which may thus be a hundred times too large.
    if is_stated_minor and _price_has_major_unit(layout, marks):
        return Finding("pence", row.line, layout.column(PRICE))
    in_minor_unit = is_stated_minor or _is_column_minor(layout)
    titles = _read_titles(layout, in_minor_unit=in_minor_unit)

    if exact:
        _, currency = exact[0]
        _confirm_against_titles(layout, currency, titles)
    elif PENCE in titles and not in_minor_unit:
        # A title says pence and the row names no currency, yet its price would not be divided.
        return Finding("pence", row.line, layout.column(PRICE))
    else:
        if _states_other_currency(layout, row, listed):
            listed = ""  # the row's only currency may be that of its price
        codes = {*titles, *(code for _, code in stated)}
        currency = _choose(layout, codes, next(iter(titles.values()), ""), isin, listed)

    for index, code in stated:
        if currency and not _allows_currency(code, currency):
            return Finding("two_currencies", row.line, index, {"first": currency, "second": code})
    return currency


def _price_has_major_unit(layout: Layout, marks: CurrencyMarks) -> bool:
    """Tell whether the price's own cell, format or header names a currency, such as GBP."""
    return any(layout.meanings[index] == PRICE and code in MINOR_UNITS for index, code in marks)


def _read_titles(layout: Layout, *, in_minor_unit: bool) -> dict[str, str]:
    """Return the titles by the currency that they state. If the price is read as pence, pence mean GBP."""
    titles = {note.hints.currency: note.text for note in layout.notes if note.hints.currency}
    if in_minor_unit:
        return {MINOR_PRICE_UNITS.get(code, code): text for code, text in titles.items()}
    return titles


def _confirm_against_titles(layout: Layout, currency: str, titles: dict[str, str]) -> None:
    """Ask the person to confirm a row's own currency, if the titles state only others."""
    if titles and currency not in titles:
        options = (Option(currency, "answer_currency_of_rows", currency),)
        example = shortened(next(iter(titles.values())))
        evidence = " ".join(sorted(titles))
        layout.form.ask(Question("currency_conflict", currency, options, example=example, evidence=evidence))


def _states_other_currency(layout: Layout, row: GridRow, listed: str) -> bool:
    """Tell whether a row settles in another currency than its listing's, without a converted amount."""
    return SETTLEMENT_AMOUNT not in layout.columns and settlement_currency_of(layout, row) not in ("", listed)


def _allows_currency(mark: str, currency: str) -> bool:
    """Tell whether a code or sign fits a currency. A bare $ fits USD, HKD and other codes that end in D."""
    return mark in (currency, SEVERAL) or (mark == DOLLAR and currency[2] == "D")


def find_stated_currency(layout: Layout, marks: CurrencyMarks) -> str:
    """Return the first currency that a row's cells, formats or headers name; else empty."""
    stated = (_major(layout, index, code) for index, code in marks)
    return next((code for code in stated if code in MINOR_UNITS), "")


def ask_currency_of_code(layout: Layout, code: str) -> str:
    """Ask for the currency that tells the securities with one code apart."""
    return layout.form.ask(Question("currency_of_code", code, _OPTIONS))


def is_price_in_minor_unit(
    layout: Layout, row: GridRow, marks: CurrencyMarks, currency: str, *, is_bond: bool
) -> bool:
    """Tell whether a row's price is in pence or cents. One column may hold the prices of several markets."""
    if _states_minor_unit(layout, marks):
        return True
    if is_bond or not currency:
        return False
    is_chosen, is_usual = _is_column_minor(layout), currency in QUOTED_IN_MINOR_UNITS
    if is_chosen == is_usual or (is_usual and _shows_price_unit(layout, row, marks)):
        return is_chosen
    options = (Option(AS_WRITTEN, "", currency), *options_of("price_unit", MINOR))
    return layout.form.ask(Question("price_unit", currency, options)) == MINOR


def _shows_price_unit(layout: Layout, row: GridRow, marks: CurrencyMarks) -> bool:
    """Tell whether a row shows if its price is in pounds or in pence.

    250 beside "GBP" in the currency column may be either. "GBP 250" in the price's own cell decides it, and
    so does a gross or net amount.
    """
    stating = {layout.meanings[index] for index, _ in marks}
    titles = [note for note in layout.notes if note.hints.currency]
    if PRICE in stating or any(one.hints.currency == PENCE or _PRICE_WORD.search(one.text) for one in titles):
        return True
    if stating and not layout.currency_texts.isdisjoint(MINOR_PRICE_UNITS):  # the file marks its pence
        return True
    amounts = (row.cells[index] for meaning in (GROSS, NET) for index in layout.columns.get(meaning, ()))
    return bool(stating or titles) and not all(is_blank(cell.text) for cell in amounts)


def _states_minor_unit(layout: Layout, marks: CurrencyMarks) -> bool:
    return any(layout.meanings[at] in (CURRENCY, PRICE) for at, code in marks if code in MINOR_PRICE_UNITS)


def settlement_currency_of(layout: Layout, row: GridRow) -> str | Finding:
    """Return the settlement currency that a row states, in its own column or beside the amount."""
    stated = []
    if (index := layout.column(SETTLEMENT_CURRENCY)) is not None and not is_blank(
        text := row.cells[index].text
    ):
        stated.append((index, _read_code(text)))
    if (index := layout.column(SETTLEMENT_AMOUNT)) is not None and not is_blank(row.cells[index].text):
        stated += (
            (index, code) for code in _beside_number(layout, row, index) if code not in (DOLLAR, SEVERAL)
        )
    for index, code in stated:
        if code not in MINOR_UNITS:
            return Finding("pence" if code in MINOR_PRICE_UNITS else "unknown_currency", row.line, index)
        if code != stated[0][1]:
            return Finding("two_currencies", row.line, index, {"first": stated[0][1], "second": code})
    return stated[0][1] if stated else ""


def _major(layout: Layout, index: int, code: str) -> str:
    """Return the currency of a minor unit, in a column that may name one."""
    may_be_minor = layout.meanings[index] in (CURRENCY, PRICE) or layout.units[index].is_minor
    return MINOR_PRICE_UNITS.get(code, code) if may_be_minor else code


def _read_code(text: str) -> str:
    """Read a currency's code or name. GBp is never capitalised: it means pence."""
    code = text if text in MINOR_PRICE_UNITS else text.upper()
    return code if code in MINOR_UNITS or code in MINOR_PRICE_UNITS else find_hints(text).currency or text


def _beside_number(layout: Layout, row: GridRow, index: int) -> Iterator[str]:
    cell = row.cells[index]
    number = None if cell.text.isdecimal() else read_number(cell, layout.decimal_mark)
    own = (number.currency if number else "", find_format_hints(cell.number_format).currency)
    return filter(None, (layout.hints(index).currency, *own))


def list_currency_marks(layout: Layout, row: GridRow) -> CurrencyMarks:
    """List the currencies that a row states: in its own column first, then beside its figures."""
    marks = [
        (index, code)
        for index in layout.figure_columns
        if row.cells[index].text
        for code in _beside_number(layout, row, index)
    ]
    if (index := layout.column(CURRENCY)) is not None and (text := row.cells[index].text):
        marks.insert(0, (index, _read_code(text)))
    return marks


def _choose(layout: Layout, marks: set[str], title: str, isin: str, listed: str) -> str:
    """Return the currency of a row that has only marks of one: the listing's if they fit, else the answer."""
    if listed and marks <= {listed, DOLLAR if listed.endswith("D") else listed}:
        return layout.form.known_answer(Question("currency_of_country", isin, _OPTIONS)) or listed
    home = _ONE_CURRENCY.get(isin[:2])
    by_country = home and layout.known.kind_of(isin) is not SecurityKind.CORPORATE_BOND
    currency = _ask(layout, marks, title, isin[:2] if by_country else isin)
    if by_country and currency not in ("", home):  # a foreign currency is never a whole country's
        return _ask(layout, marks, title, isin)
    return currency


def _ask(layout: Layout, marks: set[str], title: str, country: str) -> str:
    """Ask once for each way in which a layout states its currency; if in none, for each security.

    country: the ISIN, or its first letters where one answer covers the country.
    """
    if len(marks) == 1 and (code := min(marks)) in MINOR_UNITS:
        question = Question("currency", "", _OPTIONS, Scope.LAYOUT, code, shortened(title), code)
        if question.key in layout.form.saved and _ONE_CURRENCY.get(country[:2], code) != code:
            # The title may have been confirmed for another market.
            question = Question("currency_of_country", country, _OPTIONS, evidence=code)
        return layout.form.ask(question)
    if marks:
        evidence = " ".join((*sorted(marks), country))
        example = shortened(title) or min(marks)
        return layout.form.ask(Question("currency", "", _OPTIONS, example=example, evidence=evidence))
    if not country:  # the security is unknown, which is the row's error
        return ""
    proposed = "JPY" if country == "JP" else ""
    return layout.form.ask(Question("currency_of_country", country, _OPTIONS, Scope.LAYOUT, proposed))


def _is_column_minor(layout: Layout) -> bool:
    """Return whether the prices are in pence or cents. A rejected file may lack their column."""
    return (index := layout.column(PRICE)) is not None and layout.units[index].is_minor
