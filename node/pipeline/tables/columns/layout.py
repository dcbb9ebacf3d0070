"""The layout of an upload as the person confirms it: columns, decimal mark, date order and units."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import cached_property, partial
from typing import Final

from adapters.formats.delimited.cell_values import (
    COMMA,
    DAY_FIRST,
    MONTH_FIRST,
    POINT,
    YEAR_FIRST,
    is_blank,
    is_date,
    read_date,
    read_number,
    read_number_text,
)
from adapters.formats.delimited.column_names import SIDED_QUANTITIES, find_meaning, split_words
from adapters.formats.delimited.grid import GridCell
from adapters.formats.delimited.hints import (
    FigureHints,
    find_cancel_word,
    find_format_hints,
    find_header_hints,
    is_status_name,
)
from adapters.formats.delimited.leftovers import find_header_leftover
from adapters.formats.delimited.table import Table, TableColumn, column_letter
from adapters.mapping.converters.human_input import is_ditto
from canonical.message import Role
from canonical.problems import shortened
from node.pipeline.tables.base.contract import RowKey, TableContract
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.questions import Option, Question, Questionnaire, Scope, options_of
from node.pipeline.tables.columns.amounts import is_row_balanced
from node.pipeline.tables.columns.column_doubts import list_qualifiers
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    CURRENCY,
    SECURITY,
    format_examples,
    states_side,
)
from node.pipeline.tables.columns.date_orders import list_unlikely_orders
from node.pipeline.tables.columns.declarations import declare_columns, name_column
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ACCRUED,
    ALLOCATION_ID,
    AMOUNTS,
    BLOCK_QUANTITY,
    COMMISSION,
    GROSS,
    IGNORED,
    MEANINGS,
    NET,
    OF_TRADE,
    ORDER,
    OTHER_TAX,
    PRICE,
    QUANTITY,
    QUANTITY_OF,
    REFERENCE,
    REPEATABLE,
    SECURITY_NAME,
    SETTLEMENT_DATE,
    SIDE,
    TAX,
    TRADE_DATE,
    UNOWNED_ORDER,
    VERSION,
    is_numeric,
    is_quantity,
    label_of,
)
from node.pipeline.tables.columns.notes import Note, mask_numbers, read_notes
from node.pipeline.tables.columns.open_columns import propose_open_columns
from node.pipeline.tables.columns.proposals import has_no_effect, is_copy
from node.pipeline.tables.columns.sheets import sheet_of
from node.pipeline.tables.columns.units import (
    FACE_WORDS,
    OF_BLOCK,
    OTHER,
    PER_TRADE,
    Unit,
    UnitFinder,
    parse_unit,
)

TAX_ADDED, TAX_INCLUDED, NO_TAX = "added", "included", "none"
BLOCK_ACCOUNT: Final = "block_rows_of"
"""The topic of the question whether an account's rows are blocks."""

_STATES_UNIT, _MATTERS = "unit", "matters"
_THREE_DECIMALS: Final = re.compile(r"-?[1-9]\d{0,2}([.,])\d{3}")  # as a quantity, more likely thousands
_OTHER_MARK: Final = {POINT: COMMA, COMMA: POINT}
_TAX_WORD: Final = re.compile(r"税|\b(?:tax(?:es)?|vat|jct|gst|mwst)\b", re.IGNORECASE)
_OWN_SIDE: Final = re.compile(r"\b(?:our|own|firm|house|we)\b|自社|当社|弊社|自己", re.IGNORECASE)
_FUND_OPTIONS_MAX: Final = 200  # with more funds, a fund's column must be headed by its code


class Layout:
    """Answers how the cells of a table are read, and asks the person where the file leaves doubt."""

    def __init__(
        self,
        table: Table,
        known: MasterDataLookup,
        form: Questionnaire,
        uploaded: date | None,
        contract: TableContract | None = None,
    ) -> None:
        self.contract = contract or TableContract()
        self.table, self.known, self.form, self.uploaded = table, known, form, uploaded
        sheet = Note(0, table.grid.sheet)
        notes = (*read_notes(table.notes), *([sheet] if sheet.states_terms else []))
        self.notes = tuple(replace(note, names=self._find_names(note)) for note in notes)
        self.meanings = self._ask_meanings()
        self.table, self.declarations = declare_columns(table, self.meanings, form)
        self.columns: dict[str, list[int]] = defaultdict(list)
        for index, meaning in self.meanings.items():
            self.columns[meaning or IGNORED].append(index)
        self.columns = dict(self.columns)
        self.note_effects = {
            note: self._ask_about_note(note) for note in self.notes if note.line and note.leftover
        }
        unit_notes = [note for note, effect in self.note_effects.items() if effect == _STATES_UNIT]
        finder = UnitFinder(
            self.table,
            self.meanings,
            known,
            self.notes,
            unit_notes,
            self.contract.knows_sample,
            lambda: self.reverses_side,
        )
        self.units = {
            index: finder.ask(form, index) for index, one in self.meanings.items() if is_numeric(one)
        }
        self.quantity_sides = self._ask_quantity_sides()
        self._tax_questions: dict[str, Question] = {}
        self._ticker_columns: dict[int, bool] = {}

    def column(self, meaning: str) -> int | None:
        """Return the first column with a meaning; None where there is none."""
        return self._first_columns.get(meaning)

    @cached_property
    def _first_columns(self) -> dict[str, int]:
        first = {meaning: columns[0] for meaning, columns in self.columns.items()}
        return {ORDER: first[UNOWNED_ORDER], **first} if UNOWNED_ORDER in first else first

    def find_unit(self, index: int, cell: GridCell) -> Unit:
        """Return a figure's unit: the one that its own stripped text states, or else its column's."""
        return parse_unit(cell.unit) if cell.unit else self.units[index]

    @cached_property
    def headings(self) -> list[str]:
        """The names that the columns have in a mapping."""
        return list_headings(self.table)

    @cached_property
    def assigned(self) -> dict[int, str]:
        """Each column's meaning, also where it is a block's total, which no row has as its own amount."""
        return {at: self.table.block_totals.get(at, one) for at, one in self.meanings.items()}

    @cached_property
    def declared_statuses(self) -> tuple[int, ...]:
        """The columns in which a mapping says of some value what its rows do."""
        starts = {at: f"status:{name_column(self.table, at)}: " for at in self.meanings}
        return tuple(
            at for at, one in starts.items() if any(name.startswith(one) for name in self.form.saved)
        )

    def takes_plain_word(self, question: Question) -> bool:
        """Tell whether an unambiguous word is read without a question: on a link, unless it has an answer."""
        return not self.form.is_attended and not self.form.known_answer(question)

    @cached_property
    def finest_key(self) -> RowKey:
        """The best key that the columns allow. A row cannot change alone if it shares a block's figures."""
        answers = (self.form.known_answer(Question(topic, "", ())) for topic in ("ratios", "block_rows"))
        is_shared = (
            self.has_block_accounts
            or any(one in ("ratios", "yes") for one in answers)
            or any(unit.basis in (OF_BLOCK, PER_TRADE) for unit in self.units.values())
        )
        # A broker's message names funds only together with their amounts.
        sends_funds = self.known.own.role is Role.INVESTOR or self.columns.keys() >= {ACCOUNT, COMMISSION}
        if self.columns.keys() >= {ALLOCATION_ID, QUANTITY} and sends_funds and not is_shared:
            return RowKey.ALLOCATION_ID
        return RowKey.REFERENCE if REFERENCE in self.columns else RowKey.NONE

    @cached_property
    def has_block_accounts(self) -> bool:
        """Whether an account, such as an omnibus account, is declared to mark the rows of blocks."""
        return any(name.startswith(BLOCK_ACCOUNT) and one == "yes" for name, one in self.form.saved.items())

    @cached_property
    def has_empty_commission(self) -> bool:
        """Whether a column is headed as the commission, and has no value."""
        empty = (names for at, names in enumerate(self.table.names) if at not in self.meanings)
        return any(find_meaning(name) == COMMISSION for names in empty for name in names)

    @cached_property
    def currency_texts(self) -> frozenset[str]:
        """The values of the currency column."""
        columns = self.columns.get(CURRENCY, ())
        return frozenset(row.cells[index].text for index in columns for row in self.table.trade_rows)

    @cached_property
    def trade_columns(self) -> tuple[int, ...]:
        """The columns in which all rows of one trade agree."""
        return tuple(at for at, one in self.meanings.items() if one in OF_TRADE)

    @cached_property
    def figure_columns(self) -> tuple[int, ...]:
        """The columns of prices, amounts and quantities, which may state the trade's currency."""
        return tuple(
            at for at, one in self.meanings.items() if one == PRICE or one in AMOUNTS or is_quantity(one)
        )

    @cached_property
    def cancel_words(self) -> dict[str, str]:
        """The texts in the trade rows that have a word such as "cancelled", each with that word."""
        return {text: word for text in self._words if (word := find_cancel_word(text))}

    @cached_property
    def has_ditto_marks(self) -> bool:
        """Whether any cell in the trade rows repeats the one above it."""
        return any(map(is_ditto, self._words))

    @cached_property
    def _words(self) -> list[str]:
        """The distinct texts in the trade rows, apart from whole numbers."""
        texts = {cell.text for row in self.table.trade_rows for cell in row.cells}
        return [text for text in texts if not text.isdecimal()]

    @cached_property
    def fund_columns(self) -> dict[int, str]:
        """The columns that each hold one fund's quantities, with the fund's code."""
        return {
            index: meaning.removeprefix(QUANTITY_OF)
            for index, meaning in self.meanings.items()
            if meaning.startswith(QUANTITY_OF)
        }

    def faults(self) -> Iterator[Finding]:
        """Yield what keeps the columns from describing trades: a missing one, or two with one meaning."""
        has, name = self.columns.keys(), self.table.get_heading if self.table.paths else column_letter
        if not has & {SECURITY, SECURITY_NAME}:
            yield Finding("column_missing", values={"meaning": label_of(SECURITY)})
        if PRICE not in has:
            yield Finding("column_missing", values={"meaning": label_of(PRICE)})
        has_block = BLOCK_QUANTITY in has and ACCOUNT not in has
        if QUANTITY not in has and not self.fund_columns and not has_block:
            yield Finding("column_missing", values={"meaning": label_of(QUANTITY)})
        if self.fund_columns and has & {ACCOUNT, QUANTITY}:
            yield Finding("funds_twice")
        for meaning, columns in self.columns.items():
            is_by_side = meaning == QUANTITY and self.quantity_sides
            if len(columns) > 1 and meaning not in REPEATABLE and not is_by_side:
                yield Finding("column_twice", values={"columns": ", ".join(map(name, columns))})
        for index in (index for index, unit in self.units.items() if unit.basis == OTHER):
            yield Finding("other_unit", values={"column": name(index)})

    def check_notes(self) -> Iterator[Finding]:
        """Yield an error for text outside the table that changes the trades, and cannot be applied."""
        sheets = {sheet_of(row.line) for row in self.table.trade_rows}
        for note, effect in self.note_effects.items():
            is_in_all = sheets == {sheet_of(one.line) for one in self.note_effects if one.text == note.text}
            if effect == _MATTERS or (effect == _STATES_UNIT and not is_in_all):
                yield Finding("unread", note.line)

    def _find_names(self, note: Note) -> tuple[str, ...]:
        known = self.known
        texts = (*note.firms, *note.codes, *re.split(r"\s*[\t:]\s*", note.text))
        found = (one for one in texts if known.party(one) or known.is_own_name(one) or known.fund(one))
        return (*found, *known.own.names)

    def _ask_about_note(self, note: Note) -> str:
        options = (*options_of("unread", "irrelevant"), *options_of("title_text", _STATES_UNIT, _MATTERS))
        masked = " ".join(mask_numbers(note.text).split())
        example = note.text if shortened(masked) != note.text else ""
        question = Question("title_text", shortened(masked), options, example=example, evidence=masked)
        if not self.form.known_answer(question) and self._is_ignored_title(note):
            return "irrelevant"
        return self.form.ask(question)

    def _is_ignored_title(self, note: Note) -> bool:
        """Tell whether a changed title states no more than one that was declared irrelevant.

        "Printed by xyz" may follow "Printed by abc", but "Printed by xyz, in thousands" may not. Dates,
        counterparties and registered fund codes are read from every title, whatever the answer.
        """
        known, titles = self.known, self.contract.ignored_titles
        words = (*re.split(r"\s*[\t:,]\s*", note.text), *note.text.split())
        names_fund = note.has_fund_label or any(
            known.fund(one) or known.fund_named(one, known.own.lei) for one in words
        )
        if names_fund and not any(map(known.fund, note.codes)):
            return False
        return any(note.qualifiers <= Note(0, one).qualifiers for one in titles)

    def _ask_quantity_sides(self) -> dict[int, str]:
        """Ask which side each quantity column holds, where purchases and sales have one each."""
        columns = [one for one in self.table.columns if self.meanings[one.index] == QUANTITY]
        rows = zip(*(one.values for one in columns), strict=True)
        take_turns = len(columns) > 1 and all(sum(bool(one.strip("0.")) for one in row) <= 1 for row in rows)
        found: dict[int, str] = {}
        for column in columns:
            side = next((one for one in map(find_meaning, column.names) if one in SIDED_QUANTITIES), "")
            proposed = side if self.known.own.role is Role.INVESTOR else ""
            options = options_of("side", "buy", "sell")
            question = Question(
                "column_side", name_column(self.table, column.index), options, proposed=proposed
            )
            if side or take_turns or self.form.known_answer(question):
                found[column.index] = self.form.ask(question)
        return found if len(found) == len(columns) else {}

    def _ask_meanings(self) -> dict[int, str]:
        """Return each column's meaning by its index; empty while it has neither answer nor proposal."""
        columns = self.table.columns
        chosen = {
            column.index: self.form.known_answer(self._build_column_question(column)) for column in columns
        }
        if all(chosen.values()) and not self.form.outdated:
            proposed = chosen
        else:
            proposed = propose_open_columns(
                self.table, self.known, self.contract, chosen, is_sample=self.form.is_reviewed
            )
        offered = (one for one in MEANINGS if one != VERSION or not self.form.is_attended)
        common = tuple(Option(meaning, label_of(meaning)) for meaning in offered)
        funds = self.known.funds if self.known.own.role is Role.INVESTOR else ()
        found = {}
        for column in columns:
            likely = {chosen[column.index], proposed[column.index]}
            options = (*common, *_list_fund_options(funds, likely))
            question = self._build_column_question(column, options, proposed[column.index])
            is_doubtful = self._is_answer_doubtful(column, question, chosen)
            if is_doubtful:
                question = replace(question, proposed="")
            found[column.index] = self._ask_meaning(column, question, is_doubtful=is_doubtful)
        return found

    def _build_column_question(
        self, column: TableColumn, options: Sequence[Option] = (), proposed: str = ""
    ) -> Question:
        """Build the question about a meaning. An idle column has its own, and is asked again once in use."""
        heading = self.table.get_heading(column.index)
        usual = Question("column", heading, options, Scope.COLUMN, proposed, evidence=str(column.index))
        unused = replace(usual, evidence=f"{column.index} unused")
        if self.form.known_answer(usual):
            return usual
        if has_no_effect(column.name, column.values):
            return unused
        # A copy of another column is skipped only while it is one.
        if is_copy(column, self.table.columns) and (proposed == IGNORED or self.form.known_answer(unused)):
            return unused
        return usual

    def _is_answer_doubtful(self, column: TableColumn, question: Question, chosen: Mapping[int, str]) -> bool:
        """Tell whether a column's saved meaning must be chosen again. chosen: all known answers."""
        # An outdated answer may be a preselected guess, so it counts only if today's proposal agrees.
        if question.key in self.form.outdated and self.form.saved[question.key] != question.proposed:
            return True
        # Beside a column of sides, a link asks about the code: STO is "storno" as well as "sell to open".
        if not self.form.is_attended and SIDE in chosen.values():
            return False
        return chosen[column.index] == ACTION and any(map(states_side, column.values))

    def _ask_meaning(self, column: TableColumn, question: Question, *, is_doubtful: bool) -> str:
        """Ask for a column's meaning. On a link, an unknown column stops only the rows that fill it."""
        # A cell without a heading may have been pushed there, so its row may belong to any trade.
        is_named = bool(self.table.paths or column.names)
        if is_named and not (self.form.is_reviewed or question.proposed or self.form.known_answer(question)):
            texts = ((row.line, row.cells[column.index].text) for row in self.table.trade_rows)
            lines = (at for at, text in texts if not (is_blank(text) or has_no_effect(column.name, [text])))
            return self.form.ask_for_rows(question, lines) or IGNORED
        return self.form.ask(question, is_contradicted=is_doubtful)

    @cached_property
    def decimal_mark(self) -> str:
        """The decimal mark of numbers that are stored as text."""
        columns = [index for index, meaning in self.meanings.items() if is_numeric(meaning)]
        cells = (row.cells[index] for row in self.table.trade_rows for index in columns)
        texts = [cell.text for cell in cells if not (cell.is_number or cell.text.isdecimal())]
        readers = {mark: partial(read_number_text, mark=mark) for mark in (POINT, COMMA)}
        counted = (index for index in columns if is_quantity(self.meanings[index]))
        cells = (row.cells[index] for index in counted for row in self.table.trade_rows)
        marks = (_THREE_DECIMALS.fullmatch(cell.text) for cell in cells if not cell.is_number)
        unlikely = {POINT if found[1] == "." else COMMA for found in marks if found}
        return self._ask_notation("decimal_mark", texts, readers, unlikely, self._prove_mark) or POINT

    def _prove_mark(self) -> str:
        """Return the only decimal mark with which all rows add up; else empty. A scale may imitate one."""
        rows, meanings = self.table.trade_rows, self.meanings
        fitting = [mark for mark in _OTHER_MARK if all(is_row_balanced(row, meanings, mark) for row in rows)]
        is_scaled = any(hints.scales for index in meanings for _, hints in self._statements(index))
        return fitting[0] if len(fitting) == 1 and not is_scaled else ""

    def may_be_decimal(self, cell: GridCell, meaning: str) -> bool:
        """Tell whether a figure that is read as thousands may be a decimal, for all that this file shows.

        By an answer about another file, 200,500 is two hundred thousand five hundred, but it may mean 200.5.
        A column of net amounts would show that.
        """
        if cell.is_number or NET in self.columns or (meaning == PRICE and GROSS in self.columns):
            return False
        own, other = (read_number(cell, one) for one in (self.decimal_mark, _OTHER_MARK[self.decimal_mark]))
        if own is None or other is None or abs(own.value) <= abs(other.value):
            return False
        return (meaning == PRICE and not self.form.is_attended) or not self._is_mark_confirmed

    @cached_property
    def _is_mark_confirmed(self) -> bool:
        """Whether the decimal mark is asked for this file, or one of its numbers allows no other."""
        key, other = Question("decimal_mark", "", ()).key, _OTHER_MARK[self.decimal_mark]
        cells = (row.cells[index] for row in self.table.trade_rows for index in self.units)
        is_asked = key in self.form.given or not (key in self.form.saved or "decimal_mark" in self.form.saved)
        return is_asked or any(
            read_number(one, self.decimal_mark) and not read_number(one, other) for one in cells
        )

    @cached_property
    def date_order(self) -> str:
        """The order of day, month and year in dates such as 12/01/2026; empty where there are none."""
        texts = []
        for meaning in (TRADE_DATE, SETTLEMENT_DATE):
            texts += [text for note in self.notes for text in note.dates(meaning)]
            if (index := self.column(meaning)) is not None:
                texts += [row.cells[index].text for row in self.table.trade_rows]
        readers = {
            order: partial(read_date, order=order, uploaded=self.uploaded)
            for order in (MONTH_FIRST, DAY_FIRST, YEAR_FIRST)
        }
        return self._ask_notation("date_order", texts, readers, list_unlikely_orders(texts, self.uploaded))

    def _ask_notation(
        self,
        topic: str,
        texts: Sequence[str],
        readers: Mapping[str, Callable[[str], object]],
        unlikely: Collection[str] = (),
        prove: Callable[[], str] = str,
    ) -> str:
        """Ask which notation a file uses, unless all read it alike. The one that reads most is proposed.

        unlikely: notations that can read the file, and are asked about again even if they were saved.
        prove: returns the notation that other evidence proves, where two read equally many texts.
        """
        readings = {text: [read(text) for read in readers.values()] for text in dict.fromkeys(texts) if text}
        telling = {text: values for text, values in readings.items() if len(set(values)) > 1}
        if not telling:
            return ""
        scores = Counter(dict.fromkeys(readers, 0))
        for values in telling.values():
            scores.update(name for name, value in zip(readers, values, strict=True) if value is not None)
        (best, most), (_, second) = scores.most_common(2)
        doubtful = sorted(telling, key=lambda text: telling[text].count(None))
        best = best if most > second else prove()
        proposed = "" if best in unlikely else best
        question = Question(
            topic, "", options_of(topic, *readers), Scope.LAYOUT, proposed, format_examples(doubtful)
        )
        saved = self.form.known_answer(question)
        is_plain = proposed == POINT and all(one[1] is None for one in telling.values())
        if is_plain and not saved and self.form.is_attended:  # 2845.5 has one meaning
            return POINT
        is_proved = topic == "date_order" and not second and not saved  # no date allows another order
        is_contradicted = scores[saved] < most or saved in unlikely
        return self.form.ask(question, is_contradicted=is_contradicted, is_implied=is_proved)

    def hints(self, index: int) -> FigureHints:
        """Return the currency and units that a column's header states."""
        return self._hints[index]

    @cached_property
    def _hints(self) -> list[FigureHints]:
        return [find_header_hints(names) for names in self.table.names]

    def _statements(self, index: int) -> Iterator[tuple[str, FigureHints]]:
        """Yield what may apply to a column, the nearest first: header, cell formats, then the titles."""
        yield " ".join(self.table.names[index]), self.hints(index)
        formats = dict.fromkeys(row.cells[index].number_format for row in self.table.trade_rows)
        yield from ((code, find_format_hints(code)) for code in formats if code)
        yield from ((note.text, note.hints) for note in self.notes)

    @cached_property
    def positive_meanings(self) -> set[str]:
        """The meanings of the columns that have a number above zero."""
        return {
            meaning
            for index, meaning in self.meanings.items()
            for row in self.table.trade_rows
            if (number := read_number(row.cells[index], self.decimal_mark)) and number.value > 0
        }

    @cached_property
    def suggests_bonds(self) -> bool:
        """Whether the columns speak of face amounts or accrued interest."""
        columns = (
            index for index, meaning in self.meanings.items() if is_quantity(meaning) or meaning == PRICE
        )
        names = " ".join(name for index in columns for name in self.table.names[index])
        return ACCRUED in self.columns or FACE_WORDS.search(names) is not None

    @cached_property
    def tax_columns(self) -> list[int]:
        """The column of the consumption tax, or else those of taxes of unknown kind, which may hold it."""
        return self.columns.get(TAX) or self.columns.get(OTHER_TAX, [])

    def tax_treatment(self, market: str, *, is_added: Callable[[], bool]) -> str:
        """Return whether a market's consumption tax is added to the commission, included, or not charged.

        With a tax column, the answer describes the layout, and holds for all markets.
        is_added: tells whether a net amount proves that. It cannot tell an included tax from none.
        """
        market = "" if self.tax_columns else market
        if (index := self.column(COMMISSION)) is None:
            return TAX_ADDED
        if market not in self._tax_questions:
            self._tax_questions[market] = self._build_tax_question(market, index, is_added=is_added())
        return self.form.ask(self._tax_questions[market])

    def _build_tax_question(self, market: str, index: int, *, is_added: bool) -> Question:
        statements = [
            *self._statements(index),
            *(next(self._statements(i)) for i in self.tax_columns),
        ]
        stated = {hints.includes_tax: text for text, hints in statements if hints.includes_tax is not None}
        unclear = [
            one.text for one in self.notes if _TAX_WORD.search(one.text) and one.hints.includes_tax is None
        ]
        is_plain = not find_header_leftover(self.table.names[index], is_price=False)
        usual = TAX_ADDED if (is_added or self.tax_columns) and is_plain else ""
        proposed = {(True,): TAX_INCLUDED, (False,): TAX_ADDED, (): "" if unclear else usual}.get(
            (*stated,), ""
        )
        options = options_of("tax", TAX_ADDED, TAX_INCLUDED, *([] if self.tax_columns else [NO_TAX]))
        evidence = re.sub(r"\d+", "#", f"{sorted(stated)} {bool(self.tax_columns)} {unclear}")
        example = shortened(" · ".join((*stated.values(), *unclear)))
        return Question("tax", market, options, Scope.LAYOUT, proposed, example, evidence)

    @cached_property
    def reverses_side(self) -> bool:
        """Whether the file states the broker's side, which is the opposite of the fund's."""
        index = self.column(SIDE)
        name = " ".join(self.table.names[index]) if index is not None else ""
        is_broker = self.known.own.role is Role.BROKER
        is_doubtful = bool(list_qualifiers(name if is_broker else _OWN_SIDE.sub("", name), SIDE))
        options = options_of("whose_side", "fund", "broker")
        question = Question("whose_side", "", options, Scope.LAYOUT, "" if is_doubtful else "fund", name)
        is_asked = is_doubtful or is_broker or bool(self.form.known_answer(question))
        return is_asked and self.form.ask(question) == "broker"

    @cached_property
    def status_columns(self) -> frozenset[int]:
        """The columns that are not sent, and that look like a status or a flag."""
        return frozenset(
            one.index
            for one in self.table.columns
            if self.meanings[one.index] == IGNORED
            and is_status_name(one.name)
            and (find_cancel_word(" ".join(split_words(one.name))) or not _mostly_dates(one.values))
        )

    def may_hold_tickers(self, index: int) -> bool:
        """Tell whether a column may repeat the security: it is no status, and follows the rows' codes."""
        if index not in self._ticker_columns:
            codes, rows = self.columns.get(SECURITY, ()), self.table.trade_rows
            pairs = {(row.cells[index].text, "".join(row.cells[at].text for at in codes)) for row in rows}
            pairs = {(text, code) for text, code in pairs if code}
            follows = len({code for text, code in pairs if text}) == len(pairs)
            was_empty = (self.contract.constants or {}).get(self.headings[index]) == ""
            self._ticker_columns[index] = follows and not was_empty and index not in self.status_columns
        return self._ticker_columns[index]

    def read_date(self, text: str) -> date | None:
        """Read a date in the confirmed order; None where it is none."""
        return read_date(text, self.date_order, self.uploaded)


def list_headings(table: Table) -> list[str]:
    """Name each column by its heading, or else by its position."""
    if table.paths:
        return list(table.paths)
    names = [" / ".join(one) for one in table.names]
    return [
        one if names.count(one) == 1 and re.fullmatch(r"(?!@|rows$).{1,128}", one) else f"column {at}"
        for at, one in enumerate(names, start=1)
    ]


def _mostly_dates(values: Sequence[str]) -> bool:
    filled = [value for value in values if value]
    return 2 * sum(map(is_date, filled)) > len(filled)


def _list_fund_options(funds: Collection[str], likely: Collection[str]) -> list[Option]:
    """List the answers that make a column one fund's quantities; of very many funds, only the likely ones."""
    if len(funds) > _FUND_OPTIONS_MAX:
        funds = [code for code in funds if QUANTITY_OF + code in likely]
    return [Option(QUANTITY_OF + code, "means_quantity_of", code) for code in funds]
