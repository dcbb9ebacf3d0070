"""Questions about an upload, and the person's answers.

The code that reads a file calls `Questionnaire.ask` wherever it would otherwise have to guess. A question's
key includes what the file states on the matter, so a saved answer never applies to a file that differs in it.
"""

import hashlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from enum import StrEnum
from functools import lru_cache
from typing import NamedTuple


class Scope(StrEnum):
    """The reach of an answer."""

    COLUMN = "column"  # saved with the layout
    UNIT = "unit"  # saved with the layout
    LAYOUT = "layout"  # saved with the layout
    FILE = "file"
    CHANGE = "change"  # one replacement or cancellation, as it was shown


class Option(NamedTuple):
    """A possible answer. Its label is `word` in the page's words, filled in with `text`; else `text`."""

    value: str
    word: str = ""
    text: str = ""


@dataclass(frozen=True, slots=True)
class Question:
    """A question, whose text is `ask_<topic>` in the page's words. Without options it asks for a date.

    subject: the text or name that it is about. proposed: preselected; empty where the file gives no lead.
    example: cells that show the doubt, which are never saved. column: whose unit it asks for.
    reason: the evidence for the proposal, in a question about a sample.
    """

    topic: str
    subject: str
    options: Sequence[Option]
    scope: Scope = Scope.LAYOUT
    proposed: str = ""
    example: str = ""
    evidence: str = ""
    column: int | None = None
    reason: str = ""

    @property
    def key(self) -> str:
        """The name of its field in the form, and of its answer in a saved layout."""
        return _build_key(self.topic, self.subject, self.evidence, self.column)

    @property
    def name(self) -> str:
        """The name by which an operator answers it for all files, whatever else they state."""
        return f"{self.topic}:{self.subject}" if self.subject else self.topic

    def accepts(self, answer: str) -> bool:
        """Tell whether a text is a valid answer."""
        if self.options:
            return any(option.value == answer for option in self.options)
        try:
            return date.fromisoformat(answer).isoformat() == answer
        except ValueError:
            return False


@lru_cache(maxsize=64)  # each row repeats a few questions
def _build_key(topic: str, subject: str, evidence: str, column: int | None) -> str:
    digest = hashlib.sha256(f"{subject}\n{evidence}".encode(errors="replace")).hexdigest()
    return f"{topic}-{'' if column is None else f'{column}x'}{digest[:16]}"


def options_of(topic: str, *values: str) -> tuple[Option, ...]:
    """Return options whose labels are `answer_<topic>_<value>` in the page's words."""
    return tuple(Option(value, f"answer_{topic}_{value}") for value in values)


@dataclass(slots=True)
class Questionnaire:
    """Collects the questions about one upload. given: answers for this file. saved: those of its layout.

    outdated: the keys of answers that were saved before 0.5.0, which preselected guesses.
    is_attended: a person sees each file. line: of the row that is being read.
    """

    given: Mapping[str, str]
    saved: Mapping[str, str] = field(default_factory=dict)
    outdated: frozenset[str] = frozenset()
    questions: dict[str, Question] = field(default_factory=dict)
    answers: dict[str, str] = field(default_factory=dict)
    is_attended: bool = True
    line: int | None = None

    def ask(self, question: Question, *, is_contradicted: bool = False, is_implied: bool = False) -> str:
        """Return the answer; the proposal while there is none, so that further questions can be found.

        is_contradicted: the file speaks against the saved answer, which then does not count.
        is_implied: the proposal needs no confirmation.
        """
        key = question.key
        if key not in self.questions:
            self.questions[key] = question
            answer = self.given.get(key) or ("" if is_contradicted else self.saved.get(key, ""))
            if question.accepts(answer):
                self.answers[key] = answer
            elif is_implied:
                self.answers[key] = question.proposed
        return self.answers.get(key, self.questions[key].proposed)

    def ask_for_rows(self, question: Question, lines: Iterable[int | None]) -> str:
        """Ask a question that concerns only some rows. The line None stands for the whole file."""
        answer = ""
        for line in lines:
            self.line = line
            answer = self.ask(question)
        self.line = None
        return answer

    def known_answer(self, question: Question) -> str:
        """Return an answer that was given or saved, without asking; empty where there is none."""
        return self.given.get(question.key) or self.saved.get(question.key, "")

    def known_for_column(self, topic: str, column: int) -> set[str]:
        """Return the units that were given or saved for a column, whatever their files stated."""
        known = (*self.saved.items(), *self.given.items())
        return {answer for key, answer in known if answer and key.startswith(f"{topic}-{column}x")}

    @property
    def is_reviewed(self) -> bool:
        """Whether a person checks this reading before anything is sent."""
        return self.is_attended

    @property
    def open(self) -> tuple[Question, ...]:
        """The questions that have no answer yet."""
        return tuple(question for key, question in self.questions.items() if key not in self.answers)
