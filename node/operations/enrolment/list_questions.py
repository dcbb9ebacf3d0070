"""Ask the firm about the columns of its lists that no heading or value explains."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

from adapters.formats.delimited.column_names import normalize_name
from adapters.formats.delimited.recogniser import IGNORED
from adapters.layout import SampleColumn
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import read_list_file
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile

Choices = list[tuple[str, str]]
"""Pairs of field and heading."""
_VALUES_SHOWN: Final = 3


class ListQuestions:
    """The column choices for one kind of list. is_open: a required question has no answer yet.

    kind: begins the keys, as in `--column`. options: that option's choices. fields: each with its meaning.
    """

    def __init__(
        self,
        questions: QuestionFile,
        kind: str,
        options: Iterable[tuple[str, str]],
        fields: Mapping[str, str],
    ) -> None:
        self._questions, self._kind, self._options, self._fields = questions, kind, [*options], fields
        self._unused, self.is_open = list(self._options), False
        self.charset = questions.charset

    def read_file(self, path: Path) -> bytes:
        """Read a list in the firm's character set. Raises SetupError."""
        return read_list_file(path, SetupError, self.charset)

    def list_choices(self, columns: Sequence[SampleColumn]) -> Choices:
        """Return the options and the earlier answers that concern one file's columns."""
        choices = Choices()
        for column in columns:
            named = [one for one in self._options if _is_named(column, one[1])]
            self._unused = [one for one in self._unused if one not in named]
            choices += named
            if len(named) == 1 and named[0][0] in self._fields:
                self._questions.give([(self._build_key(column), named[0][0])])
        return choices

    def list_unused(self) -> Choices:
        """Return the options that name no column of any file so far."""
        return self._unused

    def list_answered(self, columns: Sequence[SampleColumn]) -> list[SampleColumn]:
        """Return the columns that the firm has explained, whatever their headings suggest."""
        return [one for one in columns if self._questions.get_answer(self._build_key(one))]

    def ask(
        self, path: Path, column: SampleColumn, proposed: str, *, is_required: bool = True
    ) -> tuple[str, str]:
        """Return a column's choice. Until it is answered, the column is not read."""
        values = [*dict.fromkeys(filter(None, column.values))]
        shown = ", ".join(values[:_VALUES_SHOWN]) + (", …" if values[_VALUES_SHOWN:] else "")
        question = FirmQuestion(
            self._build_key(column),
            f"What does the column “{column.name}” of {path.name} hold?",
            f"Its values: {shown}",
            proposed,
            self._fields,
            is_required=is_required,
        )
        field = self._questions.ask(question)
        self.is_open |= is_required and not field
        return field or IGNORED, column.name

    def decide(
        self,
        path: Path,
        list_columns: Callable[[Choices], Sequence[tuple[SampleColumn, str]]],
        propose: Callable[[SampleColumn], Sequence[str]],
        is_required: Callable[[SampleColumn], bool] = lambda _: True,
    ) -> Choices:
        """Return all choices for a file, after asking about each column that stays undecided.

        list_columns: gives each column with its field under some choices; that is empty if it is undecided.
        propose: gives the fields for which a column has evidence, the likeliest first.
        """
        columns = [one for one, _ in list_columns([])]
        choices = self.list_choices(columns)
        for column in self.list_answered(columns):
            if not any(_is_named(column, heading) for _, heading in choices):
                choices.append(self.ask(path, column, next(iter(propose(column)), "")))
        # One answer can put another column in doubt, as a second bank does to an account.
        while undecided := [
            one
            for one, field in list_columns(choices)
            if not field and not any(_is_named(one, heading) for _, heading in choices)
        ]:
            taken = {field for _, field in list_columns(choices)}
            proposed = _share_fields({one.place: propose(one) for one in undecided}, taken)
            choices += [
                self.ask(path, one, proposed[one.place], is_required=is_required(one)) for one in undecided
            ]
        return choices

    def _build_key(self, column: SampleColumn) -> str:
        return f"{self._kind}.column:{column.name}"


def propose_by_words(column: SampleColumn, patterns: Mapping[str, str]) -> list[str]:
    """Propose the first field whose pattern occurs in a column's heading, if any does."""
    return [field for field, words in patterns.items() if re.search(words, column.name, re.I)][:1]


def _share_fields(candidates: Mapping[str, Sequence[str]], taken: set[str]) -> dict[str, str]:
    """Propose each field for one column at most. Of two columns with equal evidence, neither gets it."""
    found = dict[str, str]()
    for count in sorted({len(one) for one in candidates.values()}):
        level = {
            place: next((one for one in fields if one == IGNORED or one not in taken), "")
            for place, fields in candidates.items()
            if len(fields) == count
        }
        wanted = [*level.values()]
        found |= {
            place: one if one == IGNORED or wanted.count(one) == 1 else "" for place, one in level.items()
        }
        taken = taken.union(wanted)
    return found


def _is_named(column: SampleColumn, heading: str) -> bool:
    return (
        heading in (column.name, column.place) or normalize_name(heading) == normalize_name(column.name) != ""
    )
