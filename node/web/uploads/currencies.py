"""Settles the currency of an upload's rows from all that states one: cells, formats, headers and titles."""

from collections.abc import Iterator
from typing import Final

from adapters.formats.delimited.grid import GridRow
from canonical.currencies import MINOR_UNITS
from canonical.problems import shortened
from node.onboarding.mapping_tools.column_guess import CURRENCY
from node.onboarding.mapping_tools.hints import DOLLAR, PENCE, SEVERAL, find_format_hints, find_hints
from node.web.uploads.findings import Finding
from node.web.uploads.layout import Layout
from node.web.uploads.meanings import AMOUNTS, PRICE
from node.web.uploads.questions import Option, Question, Scope
from node.web.uploads.values import read_number

_COMMON: Final = ("JPY", "USD", "EUR", "GBP")
_OPTIONS: Final = tuple(Option(code, "", code) for code in dict.fromkeys((*_COMMON, *sorted(MINOR_UNITS))))
_PENCE_CODES: Final = frozenset(("GBp", "GBX", "GBx"))


def currency_of(layout: Layout, row: GridRow, isin: str) -> str | Finding:
    """Return a row's currency, or the cell that contradicts it. A row that states none is asked about."""
    stated = list(_stated_in(layout, row))
    titles = {note.hints.currency: note.text for note in layout.notes if note.hints.currency}
    exact = [(index, code) for index, code in stated if code not in (DOLLAR, SEVERAL)]
    for index, code in exact:
        if code not in MINOR_UNITS:
            return Finding("pence" if code == PENCE else "unknown_currency", row.line, index)
    if PENCE in titles and not exact:
        return Finding("pence", row.line, layout.column(PRICE))
    currency = exact[0][1] if exact else ""
    if not currency:
        marks = {*titles, *(code for _, code in stated)}
        currency = _ask(layout, marks, next(iter(titles.values()), ""), isin[:2])
    elif titles and currency not in titles:
        options = (Option(currency, "answer_currency_of_rows", currency),)
        example = shortened(next(iter(titles.values())))
        evidence = " ".join(sorted(titles))
        layout.form.ask(Question("currency_conflict", currency, options, example=example, evidence=evidence))
    for index, code in stated:
        if currency and code not in (currency, SEVERAL) and not (code == DOLLAR and currency[2] == "D"):
            return Finding("two_currencies", row.line, index, {"first": currency, "second": code})
    return currency


def _stated_in(layout: Layout, row: GridRow) -> Iterator[tuple[int, str]]:
    """Yield each currency that a row's cells, their formats or their headers state, with the column."""
    if (index := layout.column(CURRENCY)) is not None and (text := row.cells[index].text):
        code = PENCE if text in _PENCE_CODES else text.upper()
        yield index, code if code in MINOR_UNITS else find_hints(text).currency or text
    for index, meaning in layout.meanings.items():
        cell = row.cells[index]
        if cell.text and (meaning == PRICE or meaning in AMOUNTS):
            number = read_number(cell, layout.decimal_mark)
            own = (number.currency if number else "", find_format_hints(cell.number_format).currency)
            yield from ((index, code) for code in (layout.hints(index).currency, *own) if code)


def _ask(layout: Layout, marks: set[str], title: str, country: str) -> str:
    """Ask once for each way in which a layout states its currency; if in none, for each issuing country."""
    if len(marks) == 1 and (code := min(marks)) in MINOR_UNITS:
        return layout.form.ask(Question("currency", "", _OPTIONS, Scope.LAYOUT, code, shortened(title), code))
    if marks:
        evidence = " ".join((*sorted(marks), country))
        example = shortened(title) or min(marks)
        return layout.form.ask(Question("currency", "", _OPTIONS, example=example, evidence=evidence))
    if not country:  # the security is unknown, which is the row's error
        return ""
    proposed = "JPY" if country == "JP" else ""
    return layout.form.ask(Question("currency_of_country", country, _OPTIONS, Scope.LAYOUT, proposed))
