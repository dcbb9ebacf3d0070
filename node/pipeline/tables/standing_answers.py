"""Answers the reader's questions about a file from a link, where nobody can be asked."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from typing_extensions import override

from node.pipeline.tables.base.questions import Question, Questionnaire, Scope
from node.pipeline.tables.columns.action_codes import is_plain_action
from node.pipeline.tables.columns.layout import BLOCK_ACCOUNT
from node.pipeline.tables.columns.meanings import IGNORED, REPEATABLE
from node.pipeline.tables.columns.unread import SEND

AS_PROPOSED: Final = "proposed"
"""The answer that accepts what each file suggests, such as the only date in its title."""
QUESTION_CODES: Final = ("upload_question_open", "upload_column_open")
"""The texts of the rejections that a saved answer can end."""
_MARKED_ROWS: Final = ("row_void", "row_struck", "row_hidden", "row_total")
OF_ONE_FILE: Final = (*_MARKED_ROWS, "comment", "side", "trade_date", "settlement_date")
"""The topics for which no fixed answer can hold."""
_LOOKED_UP: Final = ("party", "fund_name")  # without an answer, the row has an unknown code
_GUESSED: Final = ("trade_date", "minus", BLOCK_ACCOUNT)  # only a sample's proposal is reviewed
_OF_ROW: Final = (
    *(*_MARKED_ROWS, "status", "unread", "security_name", "side_code", "action_code", "price_unit"),
    *("currency", "currency_of_code", "currency_of_country", "tax"),
    *("mentions", "thousands", "blank_charge", "amount_unit", "minus", "block_rows", "cancelled_rows"),
    *("strip", "date_pattern", "value", "rounding", "unrounded_parts", BLOCK_ACCOUNT, "column"),
)  # asked anew in each row that they concern


class StandingAnswers(Questionnaire):
    """A client's saved answers. Without one, a proposal counts if the file proves it.

    meanings: by column. is_sample: the operator reviews the proposals, so that all of them count.
    places: each column's position in the sample, under which its unit is saved.
    unanswered: the open questions by line; under None, those that concern the whole file.
    """

    def __init__(
        self,
        saved: Mapping[str, str],
        meanings: Mapping[int, str],
        places: Mapping[int, int],
        *,
        is_sample: bool,
    ) -> None:
        super().__init__({}, saved, is_attended=False)
        self._meanings, self._places, self._is_sample = meanings, places, is_sample
        self.unanswered = defaultdict[int | None, dict[str, Question]](dict)

    @property
    @override
    def is_reviewed(self) -> bool:
        """Whether the file is a sample."""
        return self._is_sample

    @override
    def known_answer(self, question: Question) -> str:
        """Return the saved answer; empty where there is none."""
        if question.scope is Scope.COLUMN:
            return self._meanings.get(locate_column(question), "")
        answer = self.saved.get(self._place(question).key) or self.saved.get(question.name, "")
        return question.proposed if answer == AS_PROPOSED else "" if question.topic in OF_ONE_FILE else answer

    @override
    def ask(self, question: Question, *, is_contradicted: bool = False, is_implied: bool = False) -> str:
        """Return the answer, or note that the row or the file lacks it."""
        answer, question = self.known_answer(question), self._place(question)
        if question.scope is Scope.UNIT and question.example and question.proposed not in ("", answer):
            is_contradicted = not self._is_sample and question.key not in self.saved  # by a new title
        answer = ("" if is_contradicted else answer) if answer else self._infer(question)
        if question.accepts(answer):
            key = question.key
            self.questions[key], self.answers[key] = question, answer
            return answer
        if question.topic not in _LOOKED_UP:
            line = self.line if question.topic in _OF_ROW else None
            self.unanswered[line][question.key] = question
        return SEND if question.topic in _MARKED_ROWS else ""  # the row stays, and its trade is rejected

    @override
    def known_for_column(self, topic: str, column: int) -> set[str]:
        """Return the units that were saved for a column, wherever it stands now."""
        return super().known_for_column(topic, self._places[column])

    def _place(self, question: Question) -> Question:
        return (
            question if question.column is None else replace(question, column=self._places[question.column])
        )

    def _infer(self, question: Question) -> str:
        if question.scope is Scope.COLUMN and question.proposed in self._meanings.values():
            is_rival = question.proposed not in REPEATABLE
            return IGNORED if is_rival and self._is_sample else question.proposed
        if question.topic == "action_code":
            return question.proposed if is_plain_action(question.subject) else ""
        is_guess = question.topic in _GUESSED and not self._is_sample
        return "" if is_guess or question.topic in _LOOKED_UP else question.proposed


def locate_column(question: Question) -> int:
    """Return the index of the column whose meaning a question asks for."""
    return int(question.evidence.split()[0])
