"""Ask the questions about a sample table at a terminal, and print its contract."""

import sys
from collections.abc import Iterator
from itertools import islice
from typing import Final

import typer

from node.cli.line_wrapping import find_width
from node.cli.plain_table import escape_controls
from node.cli.prose import wrap_prose
from node.onboarding.new_client.change_marks import list_mark_questions
from node.onboarding.new_client.contract_text import (
    describe_contract,
    format_option,
    format_question,
    iter_other_causes,
)
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.onboarding.new_client.question_rows import AGREED
from node.onboarding.new_client.table_questions import list_table_questions, survey_sample
from node.onboarding.new_client.table_survey import TableSample, TableSurvey
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.columns.column_guess import ACTION
from node.pipeline.tables.standing_answers import OF_ONE_FILE

_WIDTH_MAX: Final = 80
_OPTIONS_SHOWN: Final = 14
_CAUSES_SHOWN: Final = 5
_CODE_LETTERS_MAX: Final = 2


def hold_interview(sample: TableSample, questions: QuestionFile) -> TableSurvey:
    """Read a sample with its answers, and list the open questions. At a terminal, first ask them."""
    survey = survey_sample(sample, questions)
    if survey.questions and sys.stdin.isatty() and sys.stdout.isatty():
        typer.echo("\nPress Enter to leave a question open.")
        asked = set[str]()
        while todo := [one for one in _list_current(survey) if one.key not in asked]:
            asked.add(todo[0].key)
            if answer := _prompt(todo[0], (survey.questions | survey.optional)[todo[0].key]):
                questions.give([(todo[0].key, answer)])
                questions.ask(todo[0])
                survey = survey_sample(sample, questions)
        for action in _list_unseen_actions(survey):
            text = f"\nWhich code {'corrects' if action == 'amend' else 'cancels'} a trade, if any?"
            code = typer.prompt(text, "", show_default=False, prompt_suffix=" ").strip()
            if code and not questions.get_answer(f"action_code:{code}"):
                questions.give([(f"action_code:{code}", action)])
        survey = survey_sample(sample, questions)
    for question in (*list_table_questions(survey), *list_mark_questions(survey, questions)):
        questions.ask(question)
    return survey


def print_contract(client: str, survey: TableSurvey) -> None:
    """Print how a client's files are read."""
    typer.echo(f"\nThe contract for the files of {client}{', so far' if survey.questions else ''}:")
    for label, text in describe_contract(survey):
        typer.echo(_wrap(f"  {label:<14}", text))
    typer.echo()


def list_sample_faults(survey: TableSurvey) -> list[str]:
    """List the faults of a sample that no answer removes."""
    marked = {
        one.name: one
        for file in survey.files
        for line, asked in file.form.unanswered.items()
        if line
        for one in asked.values()
    }
    return [
        *(
            f"Correct the sample: {format_question(one)}"
            for one in marked.values()
            if one.topic in OF_ONE_FILE
        ),
        *(f"Also: {one}" for one in islice(iter_other_causes(survey), _CAUSES_SHOWN)),
    ]


def _list_current(survey: TableSurvey) -> list[FirmQuestion]:
    """List the questions that the answers so far raise. The unit of a column waits for its field."""
    later = {name for name, one in survey.optional.items() if one.scope is Scope.UNIT} | {*survey.dependent}
    return [one for one in list_table_questions(survey) if one.key not in later]


def _list_unseen_actions(survey: TableSurvey) -> list[str]:
    """List the actions without a code, if the sample has letters or digits for its actions."""
    file = survey.file
    possible = {heading for heading, field in survey.rule.columns.items() if field == ACTION}
    possible |= {
        one.subject
        for one in survey.questions.values()
        if one.proposed == ACTION or (one.accepts(ACTION) and not _takes_any_field(one))
    }
    codes = (
        code
        for one in file.layout.table.columns
        if file.headings[one.index] in possible
        for code in one.values
    )
    has_letters = any(code.isascii() and 0 < len(code) <= _CODE_LETTERS_MAX for code in codes)
    return [one for one in ("amend", "cancel") if has_letters and one not in survey.rule.answers.values()]


def _prompt(shown: FirmQuestion, question: Question) -> str:
    typer.echo("\n".join(["", *_format_question("", question)]))
    typer.echo(_wrap("", f"Proposed: {shown.proposed}. Type {AGREED} to give it."))
    label = "Field (? lists them)" if _takes_any_field(question) else "Answer"
    while answer := str(typer.prompt(label, "", show_default=False)).strip():
        if question.accepts(answer := shown.proposed if answer == AGREED else answer):
            break
        typer.echo(_wrap("", f"Give one of {', '.join(one.value for one in question.options)}."))
    return answer


def _takes_any_field(question: Question) -> bool:
    return question.scope is Scope.COLUMN and len(question.options) > _OPTIONS_SHOWN


def _format_question(prefix: str, question: Question) -> Iterator[str]:
    yield _wrap(prefix, format_question(question))
    indent = " " * len(prefix)
    if question.example:
        yield _wrap(indent, f"The sample has: {question.example}")
    if len(question.options) <= _OPTIONS_SHOWN:
        width = min(max((len(one.value) for one in question.options), default=0), _WIDTH_MAX // 3)
        for one in (one for one in question.options if format_option(one) != one.value):
            yield _wrap(f"{indent}  {escape_controls(one.value):<{width}}  ", format_option(one))


def _wrap(prefix: str, text: str) -> str:
    """Wrap a text beside a prefix, also in redirected output: the firm may get it by mail."""
    width = min(find_width(sys.stdout) or _WIDTH_MAX, _WIDTH_MAX) - len(prefix)
    return prefix + wrap_prose(escape_controls(text), width).replace("\n", "\n" + " " * len(prefix))
