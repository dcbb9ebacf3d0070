"""Ask how a firm's table marks a correction and a cancellation, unless its sample or its answers show that.

A day's sample seldom has either, and the first unknown mark is rejected while the old trade stays in force.
The questions keep no draft from being ready, but the rehearsal reports each open one as an obstacle.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from adapters.formats.delimited.column_names import normalize_name, split_words
from adapters.layout import SampleColumn
from adapters.status_words import find_cancel_word
from node.onboarding.mapping_tools.draft_options import AnswerError
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.onboarding.new_client.table_survey import TableSurvey
from node.pipeline.tables.columns.action_codes import infer_action_codes, read_action_word
from node.pipeline.tables.columns.column_guess import ACTION
from node.pipeline.tables.columns.unread import AMEND, CANCEL, CANCELLED_SIDES

_KEYS: Final = {AMEND: "correction", CANCEL: "cancellation"}
_PAGE, _REBOOK = "page", "rebook"

_Answers = Sequence[tuple[str, str]]


def list_mark_questions(survey: TableSurvey, questions: QuestionFile) -> Iterator[FirmQuestion]:
    """Yield a question for each change whose mark is unknown, or that the firm has answered for."""
    layout = survey.file.layout
    actions = (one for one in layout.table.columns if one.index == layout.column(ACTION))
    column = next((SampleColumn("", one.name, one.values) for one in actions), None)
    is_located = bool(column or _find_status_heading(survey))
    for action, key in () if layout.contract.is_blotter else _KEYS.items():
        if _is_known(survey, action) and not questions.get_answer(key):
            continue
        choices = {_PAGE: "We make it by hand, on the provider's web page"}
        if survey.rule.key == "none":
            evidence, proposed = "The sample has no trade number, so its rows only add trades.", _PAGE
        else:
            if action == AMEND:
                choices[_REBOOK] = "We cancel the trade, and send it as a new one"
            choices["CODE" if is_located else "HEADING: CELL"] = "The row has this value"
            evidence = f"The sample has no {key}."
            proposed = "".join(getattr(infer_action_codes(column), action)[:1]) if column else ""
            if column and proposed:
                evidence += f" Its column {column.name} has {column.values[0]}, which goes with {proposed}."
        text = f"How does your file mark a {key} of a trade?"
        # `declare_marks` and `check_marks` judge the answer, beside the sample's other answers.
        yield FirmQuestion(key, text, evidence, proposed, choices, is_required=False, check=lambda _: "")


def declare_marks(answers: _Answers) -> list[tuple[str, str]]:
    """Replace the answers about marks by declarations of their values. Raises AnswerError."""
    found = [one for one in answers if one[0] not in _KEYS.values()]
    for action, key, mark in _list_marks(answers):
        name = f"status:{mark}" if ": " in mark else f"action_code:{mark}"
        # One value for two actions would cancel or change trades that the firm means to keep.
        meanings = {read_action_word(mark.rpartition(": ")[2]), dict(found).get(name, "")} - {"", action}
        if meanings:
            raise AnswerError(key, mark, f"this value already means {meanings.pop()}: give another")
        found.append((name, action))
    return found


def locate_marks(survey: TableSurvey, answers: _Answers) -> list[tuple[str, str]]:
    """Give each mark the exact heading of the only column that says "new", if no column has actions."""
    if ACTION in survey.file.layout.columns or not (heading := _find_status_heading(survey)):
        return [*answers]
    located = dict[str, str]()
    for _, key, mark in _list_marks(answers):
        named, _, cell = mark.rpartition(": ")
        is_other = named in survey.file.headings or normalize_name(named) != normalize_name(heading)
        located[key] = mark if named and is_other else f"{heading}: {cell}"
    return [(key, located.get(key, answer)) for key, answer in answers]


def _find_status_heading(survey: TableSurvey) -> str:
    """Return the heading of the only column whose cells all say that a trade is new; else empty."""
    file = survey.file
    found = [
        file.headings[one.index]
        for one in file.layout.table.columns
        # N may also be a flag's "no".
        if one.values and all(cell[1:] and read_action_word(cell) == "new" for cell in one.values)
    ]
    return found[0] if len(found) == 1 else ""


def check_marks(survey: TableSurvey, answers: _Answers) -> None:
    """Raise AnswerError for a mark that no row of the table could have."""
    # An open question may still decide the key, or the column of actions.
    for _, key, mark in () if survey.questions else _list_marks(answers):
        if survey.rule.key == "none":
            raise AnswerError(key, mark, f"the rows have no trade number to change: give {_PAGE}")
        if ": " not in mark and ACTION not in survey.file.layout.columns:
            raise AnswerError(key, mark, "name the column too, as in `Status: X`")


def describe_unknown_marks(client: str, questions: QuestionFile) -> Iterator[str]:
    """Yield the obstacle of a draft with open questions about marks."""
    if keys := [key for key in _KEYS.values() if questions.is_unanswered(key)]:
        yield (
            f"it is not known how the files of {client} mark a {' or a '.join(keys)}:"
            f" answer that in {questions.path.name}, or add a sample that has one"
        )


def _list_marks(answers: _Answers) -> Iterator[tuple[str, str, str]]:
    """Yield the action, key and value of each answer that names a value."""
    for action, key in _KEYS.items():
        mark = dict(answers).get(key, _PAGE)
        if mark.casefold() == _REBOOK and action == CANCEL:
            raise AnswerError(key, mark, f"give the value that marks it, or {_PAGE}")
        if mark in ("CODE", "HEADING: CELL"):
            raise AnswerError(key, mark, "write your file's own value in its place")
        if mark.casefold() not in (_PAGE, _REBOOK):
            yield action, key, mark


def _is_known(survey: TableSurvey, action: str) -> bool:
    """Return whether the sample has a change, a declaration covers it, or another question asks about it."""
    if survey.rule.key == "none":
        return False
    meanings = {draft.terms.get(ACTION) for file in survey.files for draft in file.drafts}
    meanings |= {*survey.rule.answers.values(), *(one.proposed for one in survey.questions.values())}
    if action == AMEND:
        return AMEND in meanings or survey.rule.files == "state"
    has_flag = any(find_cancel_word(" ".join(split_words(one))) for one in survey.file.headings)
    return has_flag or not meanings.isdisjoint(CANCELLED_SIDES)
