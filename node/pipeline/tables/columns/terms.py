"""The terms that hold for a whole upload: those that its titles state, and those that the person adds."""

from collections.abc import Iterator
from datetime import date, timedelta
from functools import cached_property
from typing import Any, Final

from canonical.message import Role
from canonical.problems import shortened
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Option, Question, Scope, options_of
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import ACCOUNT, SETTLEMENT_DATE, SIDE, TRADE_DATE
from node.pipeline.tables.columns.sheets import SHEET_COLUMN

OFF_NETWORK: Final = "other"
ALL_FUNDS: Final = "*"
"""The answers for a blotter's counterparty that is not on the network, and for its rows without a fund."""
_SATURDAY: Final = 5


class FileTerms:
    """Completes rows by the terms of the file, and checks their columns against them."""

    def __init__(self, layout: Layout, *, signs_tell_side: bool) -> None:
        self._layout, self._known, self._form = layout, layout.known, layout.form
        self._signs_tell_side = signs_tell_side
        self._party_questions = dict[str, Question]()
        self._partners = tuple(
            Option(one.lei, "", one.name_in(self._known.language)) for one in self._known.partners
        )

    def apply(self, line: int, values: dict[str, Any]) -> Iterator[Finding]:
        """Add the terms that a row lacks, and yield a finding for each that it contradicts."""
        for meaning, stated in self._stated.items():
            if not stated:
                continue
            index = self._layout.column(meaning)
            is_empty = index is None or not self._layout.table.rows_by_line[line].cells[index].text
            if meaning not in values and len(stated) == 1 and is_empty:
                values[meaning] = stated[0]
            elif meaning in values and self._identify(meaning, values[meaning]) not in stated:
                yield Finding("contradicts_title", line, index)
        if COUNTERPARTY not in self._layout.columns:
            unknown = (one for one in self._firms if not self.read_counterparty(one))
            yield from (Finding("unknown_counterparty", line, values={"stated": one}) for one in unknown)
        for meaning, value in self._constants.items():
            values.setdefault(meaning, value)
        for note in self._layout.notes:
            if note.side and values.get(SIDE, note.side) != note.side and self._is_side_meant(note.side):
                yield Finding("contradicts_title", line, self._layout.column(SIDE))
            if note.settlement_days is not None and _settles_sooner(values, note.settlement_days):
                yield Finding("contradicts_title", line, self._layout.column(SETTLEMENT_DATE))

    def read_counterparty(self, text: str) -> str:
        """Return the LEI that a text names, asking where it is no code or whole name of a counterparty."""
        if lei := self._known.party(text):
            return lei
        if text not in self._party_questions:
            options, proposed = self._partners, self._known.similar_party(text)
            if self._layout.contract.is_blotter and COUNTERPARTY in self._layout.columns:
                options = (*options, *options_of("party", OFF_NETWORK))
            self._party_questions[text] = Question(
                "party", shortened(text), options, proposed=proposed, evidence=text
            )
        return self._form.ask(self._party_questions[text])

    def find_investor(self, values: dict[str, Any]) -> str:
        """Return the LEI of the asset manager whose fund a row names; empty while that is not known."""
        if self._known.own.role is Role.INVESTOR:
            return self._known.own.lei
        found = (values.get(COUNTERPARTY), self._constants.get(COUNTERPARTY), *self._stated[COUNTERPARTY])
        return str(next(filter(None, found), ""))

    def _identify(self, meaning: str, value: object) -> object:
        return (self._known.own_fund(str(value)) or value) if meaning == ACCOUNT else value

    def _is_side_meant(self, side: str) -> bool:
        """Ask whether a word such as 売付 in the titles gives the side of the trades."""
        example = next(note.text for note in self._layout.notes if note.side == side)
        options = (*options_of("side", side), *options_of("title_side", "none"))
        proposed = "" if SIDE in self._layout.columns else side
        question = Question("title_side", "", options, Scope.LAYOUT, proposed, shortened(example), side)
        return self._form.ask(question) == side

    @cached_property
    def _firms(self) -> list[str]:
        return [one for note in self._layout.notes for one in note.firms if not self._known.is_own_name(one)]

    @cached_property
    def _stated(self) -> dict[str, list[Any]]:
        """The dates, counterparties and funds that the titles state."""
        layout, found = self._layout, dict[str, list[Any]]()
        for meaning in (TRADE_DATE, SETTLEMENT_DATE):
            found[meaning] = [layout.read_date(text) for note in layout.notes for text in note.dates(meaning)]
        read = self._known.party if COUNTERPARTY in layout.columns else self.read_counterparty
        found[COUNTERPARTY] = list(map(read, self._firms))
        is_by_sheet = any(
            layout.table.names[one] == (SHEET_COLUMN,) for one in layout.columns.get(ACCOUNT, ())
        )
        if (ACCOUNT in layout.columns or self._needs_fund) and not is_by_sheet:
            codes = filter(self._known.fund, (code for note in layout.notes for code in note.codes))
            found[ACCOUNT] = [self._identify(ACCOUNT, code) for code in codes]
        return {meaning: list(dict.fromkeys(filter(None, values))) for meaning, values in found.items()}

    @property
    def _needs_fund(self) -> bool:
        return self._known.own.role is Role.INVESTOR and not self._layout.fund_columns

    @cached_property
    def _constants(self) -> dict[str, Any]:
        """The terms that the file does not state, as the person gives them for this file."""
        found: dict[str, Any] = {}
        if not all(self._layout.meanings.values()):  # an undecided column may state them
            return found
        for meaning, question in self._missing_terms():
            if answer := self._form.ask(question):
                found[meaning] = answer if question.options else date.fromisoformat(answer)
        if COUNTERPARTY not in self._layout.columns and len(self._partners) == 1:
            found.setdefault(COUNTERPARTY, self._partners[0].value)
        if SIDE not in self._layout.columns and not self._signs_tell_side:
            sides = {note.side for note in self._layout.notes} - {""}
            question = Question("side", "", options_of("side", "buy", "sell"), Scope.FILE)
            is_stated = len(sides) == 1 and self._is_side_meant(min(sides))
            if side := min(sides) if is_stated else self._form.ask(question):
                found[SIDE] = side
        return found

    def _missing_terms(self) -> Iterator[tuple[str, Question]]:
        """Yield the question for each needed term that has no column, and no single value in the titles."""
        layout = self._layout
        missing = {name for name, stated in self._stated.items() if len(stated) != 1} - {*layout.columns}
        if TRADE_DATE in missing:
            yield TRADE_DATE, Question("trade_date", "", (), Scope.FILE, self._propose_trade_date())
        if SETTLEMENT_DATE in missing and self._needs_settlement_date():
            yield SETTLEMENT_DATE, Question("settlement_date", "", (), Scope.FILE)
        party = Question("counterparty", "", self._partners, Scope.FILE)
        if COUNTERPARTY in missing and self._needs_counterparty(party):
            yield COUNTERPARTY, party
        if ACCOUNT in missing:
            funds = tuple(Option(code, "", code) for code in self._known.funds)
            if layout.contract.is_blotter:  # it may list whole blocks
                funds = (Option(ALL_FUNDS, "answer_fund_all"), *funds)
            fund_of_sheet = self._known.own_fund(layout.table.grid.sheet)
            yield ACCOUNT, Question("fund", "", funds, Scope.FILE, fund_of_sheet)

    def _propose_trade_date(self) -> str:
        """Return the titles' only date, apart from the settlement's and the report's; else empty."""
        layout = self._layout
        days = {layout.read_date(text) for note in layout.notes for text in note.other_dates} - {None}
        return str(days.pop()) if len(days) == 1 else ""

    def _needs_settlement_date(self) -> bool:
        if self._layout.contract.is_blotter:  # it instructs nothing
            return False
        # A title speaks of settlement, so the usual cycle may not apply.
        if any(
            note.dates(SETTLEMENT_DATE) or note.settlement_days is not None for note in self._layout.notes
        ):
            return True
        return self._form.is_attended and not self._known.finds_settlement

    def _needs_counterparty(self, question: Question) -> bool:
        # The answer about a firm's name in the titles will settle it.
        if any(asked.topic == "party" for asked in self._form.open):
            return False
        # The firm's only counterparty is implied, unless there is an answer, which may name another.
        is_implied = len(self._partners) == 1 and not self._form.known_answer(question)
        return not is_implied


def _settles_sooner(values: dict[str, Any], days: int) -> bool:
    """Tell whether a row settles before T+days. A later date may be due to holidays."""
    if TRADE_DATE not in values or SETTLEMENT_DATE not in values:
        return False
    traded: date = values[TRADE_DATE]
    between = range(1, min((values[SETTLEMENT_DATE] - traded).days, 2 * days + 7) + 1)
    return sum((traded + timedelta(days=n)).weekday() < _SATURDAY for n in between) < days
