"""The unit of each numeric column of an upload, from its header, its cell formats and the titles.

A unit is proposed only if all of that text is understood and leaves one reading. A column that states nothing
is read as written. The user can always choose another unit.

If all commissions are below 1 and no net amount checks them, the user chooses their unit: 0.05 can be an
amount, a percentage or a charge for each share.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from functools import cached_property
from typing import Final, NamedTuple

from adapters.formats.delimited.cell_values import COMMA, POINT, is_blank, looks_numeric, read_number
from adapters.formats.delimited.column_names import TOTAL_NAMES, normalize_name
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import (
    PENCE,
    FigureHints,
    find_format_hints,
    find_header_hints,
    read_format,
)
from adapters.formats.delimited.leftovers import find_format_leftover, find_header_leftover, without_dates
from adapters.formats.delimited.table import Table, column_letter
from canonical.problems import shortened
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.questions import Option, Question, Questionnaire, Scope, options_of
from node.pipeline.tables.columns.amounts import charges_explain_net, is_row_balanced
from node.pipeline.tables.columns.column_guess import ACTION, CURRENCY, SECURITY
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ACCRUED,
    BLOCK_QUANTITY,
    CHARGES,
    COMMISSION,
    GROSS,
    NET,
    OPPOSITE,
    PRICE,
    QUANTITY,
    RATIOS,
    REFERENCE,
    SECURITY_NAME,
    SIDE,
    SIDES,
    is_quantity,
)
from node.pipeline.tables.columns.notes import Note, mask_numbers, read_side_notes
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

PERCENT: Final = Decimal("0.01")
"""The unit of a price in percent of the face amount."""
PER_SHARE, OF_GROSS, PER_TRADE, OF_BLOCK = "per_share", "percent", "per_trade", "ratio"
AS_WRITTEN, MINOR, OTHER = "1", "minor", "other"
FACE_WORDS: Final = re.compile(r"額面|face|nominal|\bpar\b|paramount|clean ?price", re.IGNORECASE)


class Unit(NamedTuple):
    """A column's unit. factor: multiplies each number. basis: what the number is per, if not per fund.

    is_minor: it is in pence or cents. A price's factor leaves that out, since it differs from row to row.
    """

    factor: Decimal = Decimal(1)
    basis: str = ""
    is_minor: bool = False


_UNITS: Final = {
    MINOR: Unit(PERCENT, is_minor=True),
    PER_SHARE: Unit(basis=PER_SHARE),
    "minor_per_share": Unit(PERCENT, PER_SHARE, is_minor=True),
    OF_GROSS: Unit(PERCENT, OF_GROSS),
    "basis_points": Unit(Decimal("0.0001"), OF_GROSS),
    PER_TRADE: Unit(basis=PER_TRADE),
    OF_BLOCK: Unit(basis=OF_BLOCK),
    OTHER: Unit(basis=OTHER),
}
_SCALES: Final = tuple(Option(str(10**power), "answer_times", f"{10**power:,}") for power in range(1, 10))
_PRICE_UNITS: Final = {
    **{AS_WRITTEN: "quoted", MINOR: MINOR, str(PERCENT): "percent"},
    **{"0.001": "per_1000", "0.0001": "per_10000", "1000": "thousands"},
}
_BARE_PERCENT: Final = re.compile(r"(?<![\d ]) ?%|percent|pct|prozent", re.IGNORECASE)
_STATED_RATE: Final = re.compile(r"\d ?%")
_RATE_WORDS: Final = re.compile(r"\b[bc]ps?\b|basis.?point|per.?share|ベーシス|株[当あ]", re.IGNORECASE)
_UNIT_WORD: Final = re.compile(r"単位|\b(?:units?|in)\b", re.IGNORECASE)
_HUNDREDTH: Final = (Decimal("0.009"), Decimal("0.011"))  # leaves room for charges and interest


@dataclass(slots=True)
class _Evidence:
    """The texts that bear on a column's unit, each with the unit that it states; "" if that is unclear."""

    units: dict[str, str] = field(default_factory=dict[str, str])

    def add(self, text: str, unit: str) -> None:
        """Record a text, unless it states nothing."""
        if unit != AS_WRITTEN:
            self.units[text] = unit

    @property
    def proposal(self) -> str:
        """The unit on which all texts agree; empty if there is none."""
        stated = set(self.units.values()) or {AS_WRITTEN}
        return stated.pop() if len(stated) == 1 else ""


@dataclass(frozen=True)
class UnitFinder:
    """Asks for the units of a table's columns. unit_notes: unknown text that states one, as the user says.

    knows_sample: as in `TableContract`. reverses_side: tells whether the file states the broker's side.
    """

    table: Table
    meanings: Mapping[int, str]
    known: MasterDataLookup
    notes: Sequence[Note]
    unit_notes: Sequence[Note]
    knows_sample: bool = False
    reverses_side: Callable[[], bool] = lambda: False
    _found_formats: dict[int, list[str]] = field(default_factory=dict[int, list[str]], init=False)

    def ask(self, form: Questionnaire, index: int) -> Unit:
        """Return a column's unit; while that is open, the proposed one or else the plain one."""
        meaning, found = self.meanings[index], self._collect(index)
        label = " / ".join(self.table.names[index])
        unproved_lines = self._list_unproved_rows(index) if found.units == {label: ""} else None
        if unproved_lines == []:
            found.units = {label: AS_WRITTEN}
        # A charge beside a list of funds may be the block's or a rate, even if each sample has one fund.
        if index in self.table.of_block and meaning in (*CHARGES, ACCRUED) and self._find_largest(index):
            found.add(label, "")
            unproved_lines = None
        # Where no text bears on the unit, the figures themselves may raise a doubt.
        doubtful_lines = unproved_lines or []
        if not found.units and index not in self.table.of_fund:
            doubtful_lines = self._list_doubtful_rows(form, index)
        is_rate = meaning == COMMISSION and self._looks_like_rate(index)
        if doubtful_lines:
            found.add(label, "")
        elif is_rate and not found.units:
            found.add("< 1", "")

        question = self._build_question(index, label, found)
        other_units = form.known_for_column(question.topic, index) - {AS_WRITTEN, question.proposed}
        if other_units:  # the column had them under other text, or in another market
            question = replace(question, proposed="")
        question = self._limit_reach(form, question, index, found, is_rate=is_rate)

        if doubtful_lines and not other_units and not is_rate:
            # Only those rows are in doubt, so a link still accepts the others.
            answer = form.ask_for_rows(question, doubtful_lines)
        else:
            answer = form.ask(question, is_implied=question.proposed == AS_WRITTEN)
        if answer == MINOR and meaning == PRICE:
            return Unit(is_minor=True)
        return parse_unit(answer or AS_WRITTEN)

    def _build_question(self, index: int, label: str, found: _Evidence) -> Question:
        """Build the question about a unit. The texts' unit is proposed if the column can have it."""
        meaning = self.meanings[index]
        topic, options = _list_options(meaning)
        if self.states_pence(index):  # no answer may turn them into pounds
            options = [option for option in options if option.value.startswith((MINOR, OTHER))]
        is_offered = any(option.value == found.proposal for option in options)
        proposed = found.proposal if is_offered else ""
        name = self.table.get_heading(index) or column_letter(index)
        example = " · ".join(shortened(text) for text in found.units if text not in (name, label))
        evidence = f"{meaning} {sorted(map(without_dates, found.units))}"
        return Question(topic, name, options, Scope.UNIT, proposed, example, evidence, index)

    def _limit_reach(
        self, form: Questionnaire, question: Question, index: int, found: _Evidence, *, is_rate: bool
    ) -> Question:
        """Limit a question about a unit to the markets, marks and size of this file's figures.

        An answer that was saved for commissions of up to 900 does not hold for a file with 90,000, which asks
        again. A unit that the file itself states has no such limit.
        """
        unlimited = replace(question, evidence=f"{question.evidence} []")
        limited = replace(question, evidence=f"{question.evidence} {self._list_reach(index, found)}")
        if form.known_answer(limited) and not form.known_answer(unlimited):
            return limited  # an answer keeps the reach with which it was saved
        is_general = found.units and self._holds_in_all_markets(form, unlimited, is_rate=is_rate)
        return unlimited if is_general else limited

    def _holds_in_all_markets(self, form: Questionnaire, question: Question, *, is_rate: bool) -> bool:
        """Tell whether a net amount checks the answer, or the answer is that the heading states no unit."""
        is_plain = form.known_answer(question) == AS_WRITTEN and not is_rate
        return self.knows_sample and (is_plain or self._column(NET) is not None)

    def states_pence(self, index: int) -> bool:
        """Tell whether a column's header, or the format of each of its cells, says pence."""
        of_formats = {find_format_hints(code).currency for code in self._formats(index)}
        return find_header_hints(self.table.names[index]).currency == PENCE or of_formats == {PENCE}

    def _list_reach(self, index: int, found: _Evidence) -> list[str]:
        """Return the markets, marks and size to which an answer is limited; none if the unit is stated."""
        if found.proposal not in ("", AS_WRITTEN):
            return []
        by_country = self.meanings[index] in CHARGES or not found.units
        markets = {f"{country if by_country else ''} {kind}" for country, kind in self._markets}
        size = [] if found.units else [f"1e{self._find_largest(index).adjusted()}"]
        return sorted(markets | self._find_plain_marks(index)) + size

    def _find_plain_marks(self, index: int) -> set[str]:
        """Return the titles and currency signs that may say that a column is to be read as written."""
        titles = (one.text for one in self.notes if one.hints.currency or _UNIT_WORD.search(one.text))
        cells = (cell for row in self.table.trade_rows if not (cell := row.cells[index]).text.isdecimal())
        numbers = (read_number(cell, POINT) or read_number(cell, COMMA) for cell in cells)
        of_formats = (find_format_hints(code).currency for code in self._formats(index))
        return {*map(mask_numbers, titles), *(one.currency for one in numbers if one), *of_formats} - {""}

    @cached_property
    def _side_notes(self) -> tuple[Note, ...]:
        return () if self.table.paths else tuple(read_side_notes(self.table))

    @cached_property
    def _markets(self) -> set[tuple[str, str]]:
        """The countries and kinds of the table's securities."""
        index = self._column(SECURITY, SECURITY_NAME)
        texts = () if index is None else {row.cells[index].text for row in self.table.trade_rows}
        isins = filter(None, map(self.known.security, texts))
        return {(isin[:2], str(self.known.kind_of(isin))) for isin in isins}

    def _collect(self, index: int) -> _Evidence:
        meaning, names, found = self.meanings[index], self.table.names[index], _Evidence()
        name = " / ".join(names)
        is_total = meaning == BLOCK_QUANTITY and normalize_name("".join(names[-1:])) in TOTAL_NAMES
        own = names[:-1] if is_total else names
        leftover = find_header_leftover(own, is_price=meaning == PRICE, is_fund=self.known.own_fund)
        found.add(name, "" if leftover else _read_hints(meaning, name, find_header_hints(own)))
        for note in self.notes:
            found.add(note.text, "" if note in self.unit_notes else _read_note(meaning, note))
        self._add_formats(index, name, found)
        if not found.units:
            found.units = {mask_numbers(one.text): "" for one in self._side_notes if _may_apply(meaning, one)}
        if not found.units and meaning == PRICE and self._amounts_show_pence():
            found.add("÷ 100", MINOR)
        return found

    def _list_unproved_rows(self, index: int) -> list[int] | None:
        """List the lines in which a charge does not add up as it is written; None if it does in no line."""
        if not self.knows_sample or self.meanings[index] not in CHARGES or self._column(NET) is None:
            return None
        rows = [row for row in self.table.trade_rows if re.search("[1-9]", row.cells[index].text)]
        marks = (POINT, COMMA)
        # Quantity and price bear the figures out. A row that does not add up is rejected anyway.
        if not rows or any(is_row_balanced(row, self.meanings, mark) for row in rows for mark in marks):
            return []
        # With an average price, or one in pence, only the stated gross amount adds up exactly.
        lines = [
            row.line
            for row in rows
            if not any(charges_explain_net(row, self.meanings, mark, self._read_side(row)) for mark in marks)
        ]
        return lines if len(lines) < len(rows) else None

    def _read_side(self, row: GridRow) -> str:
        """Return the fund's side in a row; empty unless a plain word states it."""
        index = self._column(SIDE)
        side = "" if index is None else SIDES.get(row.cells[index].text.upper(), "")
        return OPPOSITE[side] if side and self.reverses_side() else side

    def _looks_like_rate(self, index: int) -> bool:
        """Tell whether all of a column's numbers are below 1, and no net amount checks them."""
        return self._column(NET) is None and 0 < self._find_largest(index) < 1

    def _find_largest(self, index: int) -> Decimal:
        cells = (row.cells[index] for row in self.table.trade_rows)
        numbers = (read_number(cell, POINT) or read_number(cell, COMMA) for cell in cells if not cell.unit)
        return max((abs(one.value) for one in numbers if one), default=Decimal(0))

    def _formats(self, index: int) -> list[str]:
        if index not in self._found_formats:
            cells = (row.cells[index] for row in self.table.trade_rows)
            filled = (cell for cell in cells if not is_blank(cell.text))
            codes = {"0%" if cell.text.endswith(("%", "％")) else cell.number_format for cell in filled}
            self._found_formats[index] = sorted(codes)
        return self._found_formats[index]

    def _add_formats(self, index: int, name: str, found: _Evidence) -> None:
        meaning, units = self.meanings[index], dict[str, str]()
        for code in self._formats(index):
            hints, display = find_format_hints(code), read_format(code)
            if find_format_leftover(code) or (display.divisor > 1 and found.units):
                units[code] = ""  # the header may describe the shown number, and not the stored one
            elif meaning == PRICE and hints == FigureHints(PENCE) and not self.states_pence(index):
                units[code] = AS_WRITTEN  # these rows are divided one by one
            else:
                units[code] = _read_hints(meaning, f"{name} {display.text}", hints)
        for code, unit in units.items():
            found.add(code or "General", unit if len(set(units.values())) == 1 else "")

    def _column(self, *meanings: str) -> int | None:
        return next((index for one in meanings for index, own in self.meanings.items() if own == one), None)

    def _amounts_show_pence(self) -> bool:
        """Tell whether each amount of a share in pounds or the like is a hundredth of quantity x price."""
        quantity_at = self._column(QUANTITY, BLOCK_QUANTITY)
        price_at, amount_at = self._column(PRICE), self._column(GROSS, NET)
        if quantity_at is None or price_at is None or amount_at is None:
            return False
        rows = list(self._iter_shares_quoted_in_pence(price_at, amount_at))
        for row in rows:
            numbers = (read_number(row.cells[at], POINT) for at in (quantity_at, price_at, amount_at))
            quantity, price, amount = (number.value if number else Decimal(0) for number in numbers)
            if is_hundredth(amount, quantity * price):
                continue
            # Large charges or a decimal comma can hide the ratio. The row must then add up to the cent.
            if not any(is_row_balanced(row, self.meanings, mark, 100) for mark in (POINT, COMMA)):
                return False
        return bool(rows)

    def _iter_shares_quoted_in_pence(self, price_at: int, amount_at: int) -> Iterator[GridRow]:
        """Yield the rows in a currency such as GBP whose security is known to be no bond."""
        of_price = find_header_hints(self.table.names[price_at]).currency
        of_amount = find_header_hints(self.table.names[amount_at]).currency
        of_headings = "" if of_price else of_amount  # a price with its own currency has stated its unit
        currency_at = self._column(CURRENCY)
        codes = [*self._list_columns(SECURITY), *self._list_columns(SECURITY_NAME)]
        for row in self.table.trade_rows:
            currency = of_headings if currency_at is None else row.cells[currency_at].text
            if currency not in QUOTED_IN_MINOR_UNITS:
                continue
            isins = (self.known.security(row.cells[at].text, currency) for at in codes)
            kind = self.known.kind_of(next(filter(None, isins), ""))
            if kind is not None and not kind.is_bond:  # a bond's percent gives a hundredth too
                yield row

    def _list_columns(self, *meanings: str) -> list[int]:
        return [index for index, meaning in self.meanings.items() if meaning in meanings]

    def _list_doubtful_rows(self, form: Questionnaire, index: int) -> list[int]:
        """List the lines where unequal funds of one trade have the same charge, which may be the trade's.

        A net amount settles that. On a link, so does a trade whose funds have different charges.
        """
        quantity_at, present = self._column(QUANTITY), set(self.meanings.values())
        if self.meanings[index] not in (*CHARGES, ACCRUED) or NET in present:
            return []
        if quantity_at is None or ACCOUNT not in present:  # the table has no row for each fund
            return []
        groups = self._group_by_trade_and_charge(index)
        trades = {trade for trade, _ in groups}
        # Only a number shows that two rows with different charges are one trade.
        is_proved = REFERENCE in present and len(trades) < len(groups)
        if not form.is_attended and self._confirm_per_fund(form, index, is_proved=is_proved):
            return []
        share_columns = [quantity_at, *self._list_columns(ACCOUNT)]
        lines = list[int]()
        for rows in groups.values():
            are_unequal = all(len({row.cells[at].text for row in rows}) > 1 for at in share_columns)
            if are_unequal:
                lines += (row.line for row in rows)
        return lines

    def _group_by_trade_and_charge(self, index: int) -> dict[tuple[tuple[str, ...], str], list[GridRow]]:
        """Group the rows whose charge in a column is not zero, and states no unit of its own."""
        trade_columns = self._list_columns(REFERENCE, ACTION, SECURITY, SECURITY_NAME, PRICE)
        groups = defaultdict[tuple[tuple[str, ...], str], list[GridRow]](list)
        for row in self.table.trade_rows:
            charge = row.cells[index]
            if not charge.unit and looks_numeric(charge.text) and re.search("[1-9]", charge.text):
                trade = tuple(row.cells[at].text for at in trade_columns)
                groups[trade, charge.text].append(row)
        return groups

    def _confirm_per_fund(self, form: Questionnaire, index: int, *, is_proved: bool) -> bool:
        """Tell whether this file or a saved answer makes a charge each fund's own, and record that."""
        name = self.table.get_heading(index) or column_letter(index)
        question = Question("per_row", name, options_of("unit", "per_fund"), proposed="per_fund")
        if not is_proved and not form.known_answer(question):
            return False
        return bool(form.ask(question))


def parse_unit(answer: str) -> Unit:
    """Return the unit that an answer names."""
    return _UNITS.get(answer) or Unit(Decimal(answer))


def is_hundredth(amount: Decimal, product: Decimal) -> bool:
    """Tell whether an amount is about a hundredth of quantity x price."""
    return _HUNDREDTH[0] * abs(product) < abs(amount) < _HUNDREDTH[1] * abs(product)


def _list_options(meaning: str) -> tuple[str, list[Option]]:
    """Return the topic of the question about a column's unit, and its answers."""
    plain, other = Option(AS_WRITTEN, "answer_unit_plain"), Option(OTHER, "answer_unit_other")
    if meaning == PRICE:
        return "price_unit", [
            *(Option(one, f"answer_price_unit_{word}") for one, word in _PRICE_UNITS.items()),
            other,
        ]
    if meaning in RATIOS:
        return "ratio_unit", [plain, Option(str(PERCENT), "answer_unit_per_100"), other]
    if is_quantity(meaning):
        ratio = () if meaning == BLOCK_QUANTITY else options_of("unit", OF_BLOCK)
        return "quantity_unit", [plain, *_SCALES, *ratio, other]
    rates = (PER_TRADE, PER_SHARE, "minor_per_share", OF_GROSS, "basis_points") if meaning in CHARGES else ()
    more = options_of("unit", *((PER_TRADE,) if meaning == ACCRUED else rates), MINOR)
    return "amount_unit", [Option(AS_WRITTEN, "answer_unit_per_fund"), *more, *_SCALES, other]


def _read_hints(meaning: str, text: str, hints: FigureHints) -> str:
    """Return the unit that a column's own header or format states; empty if it can be read in two ways."""
    stated = [*map(str, hints.scales), *([MINOR] if hints.currency == PENCE else [])]
    if is_quantity(meaning):
        is_unclear = bool(hints.currency) and not FACE_WORDS.search(text)  # it may be an amount to invest
        stated += [OF_BLOCK] if hints.is_percent else []
    elif meaning == PRICE:
        is_unclear = bool(hints.scales) or (hints.is_percent and not _BARE_PERCENT.search(text))
        stated += [str(PERCENT)] if hints.is_percent else []
    else:
        is_unclear = hints.quantity_scale != 1 or (hints.is_percent and not _STATED_RATE.search(text))
    return "" if is_unclear or len(stated) > 1 else next(iter(stated), AS_WRITTEN)


def _may_apply(meaning: str, note: Note) -> bool:
    """Tell whether a side note may state a column's unit."""
    if note.hints.scales or note.hints.currency == PENCE:
        return _read_note(meaning, note) != AS_WRITTEN
    return meaning in CHARGES and _RATE_WORDS.search(note.text) is not None


def _read_note(meaning: str, note: Note) -> str:
    """Return the unit that a title states for a column; empty if it may be meant for other columns."""
    hints = note.hints
    if meaning in RATIOS:
        return AS_WRITTEN
    if hints.scale != 1 or (hints.is_percent and not _STATED_RATE.search(note.text)):
        return ""
    if is_quantity(meaning) and hints.quantity_scale != 1:
        return "" if note.leftover else str(hints.quantity_scale)
    is_open = hints.money_scale != 1 or (hints.currency == PENCE and not is_quantity(meaning))
    return "" if is_open else AS_WRITTEN
