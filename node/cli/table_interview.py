"""Ask the questions about a sample table at a terminal, or print them with a command to complete."""

import shlex
import sys
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Final

import typer

from node.cli.line_wrapping import find_width
from node.cli.plain_table import escape_controls
from node.cli.prose import wrap_prose
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.new_client.contract_text import (
    describe_contract,
    format_option,
    format_question,
    iter_other_causes,
)
from node.onboarding.new_client.table_survey import UNANSWERED, TableSample, TableSurvey
from node.pipeline.tables.column_guess import ACTION
from node.pipeline.tables.meanings import FIELDS, IGNORED
from node.pipeline.tables.questions import Question, Scope
from node.pipeline.tables.standing_answers import OF_ONE_FILE

_WIDTH_MAX: Final = 80
_OPTIONS_SHOWN: Final = 14
_FIELDS: Final = f"FIELD is one of {', '.join(FIELDS)}, or “quantity of” and a fund's code."
_UNITS: Final = (
    "In the command below, give the unit of each column that is a price, quantity or amount, and leave the "
    "other ? in place. 1 means as written, 1000 in thousands, and minor in pence or cents. A price may be "
    "0.01, in percent. A charge may be per_trade, per_share, minor_per_share, percent or basis_points."
)
_CODE_LETTERS_MAX: Final = 2


def hold_interview(sample: TableSample, options: DraftOptions) -> TableSurvey:
    """Read a sample with the command's answers. At a terminal, ask for the missing ones."""
    survey = sample.survey(given := sample.name_answers(options))
    if not survey.questions or not (sys.stdin.isatty() and sys.stdout.isatty()):
        return survey
    typer.echo("\nPress Enter to leave a question open.")
    asked = set[str]()
    while todo := [one for one in (survey.questions | survey.optional).items() if one[0] not in asked]:
        name, question = todo[0]
        asked.add(name)
        if answer := _prompt(question):
            is_column = question.scope is Scope.COLUMN
            given |= (
                {name: answer} if is_column else sample.name_answers(DraftOptions(answers=[(name, answer)]))
            )
            survey = sample.survey(given)
    for action in _list_unseen_actions(survey):
        text = f"\nWhich code {'corrects' if action == 'amend' else 'cancels'} a trade, if any?"
        if code := typer.prompt(text, "", show_default=False, prompt_suffix=" ").strip():
            given.setdefault(f"action_code:{code}", action)
    return sample.survey(given)


def print_contract(client: str, survey: TableSurvey) -> None:
    """Print how a client's files are read."""
    typer.echo(f"\nThe contract for the files of {client}{', so far' if survey.questions else ''}:")
    for label, text in describe_contract(survey):
        typer.echo(_wrap(f"  {label:<14}", text))
    typer.echo()


def print_questions(client: str, survey: TableSurvey, command: Sequence[str]) -> None:
    """Print all questions, and the command with a placeholder for each. command: its other words, quoted."""
    further = survey.dependent | survey.optional
    questions, lines = survey.questions | further, [f"{client} is not ready:"]
    units = {name for name, one in further.items() if one.scope is Scope.UNIT and not one.example}
    listed = {name: one for name, one in questions.items() if name not in units}
    for number, (name, question) in enumerate(listed.items(), start=1):
        if number == len(survey.questions) + 1:
            lines.append("\nAnswer these too where they apply, and otherwise leave the ? in place:")
        lines += [
            "",
            *_format_question(f"{number:>2}. ", question),
            _wrap("    ", _format_usage(name, question)),
        ]
    if any(one.scope is Scope.UNIT for one in questions.values()):
        lines += ["", _wrap("", _UNITS)]
    if any(map(_takes_any_field, questions.values())):
        lines += ["", _wrap("", _FIELDS)]
    if actions := _list_unseen_actions(survey):
        more = " and ".join(f"`--answer action_code:CODE={one}`" for one in actions)
        lines += ["", _wrap("", f"For action codes that the sample lacks, add {more}.")]
    marked = {
        one.name: one
        for file in survey.files
        for line, asked in file.form.unanswered.items()
        if line
        for one in asked.values()
    }
    lines += (
        _wrap("", f"Correct the sample: {format_question(one)}")
        for one in marked.values()
        if one.topic in OF_ONE_FILE
    )
    lines += (_wrap("", f"Also: {one}") for one in islice(iter_other_causes(survey), _OPTIONS_SHOWN))
    lines += [
        "",
        "Replace each ? with its answer, and run:",
        "",
        _format_command(command, survey.given, questions),
    ]
    typer.echo("\n".join(lines), err=True)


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


def _prompt(question: Question) -> str:
    typer.echo("\n".join(["", *_format_question("", question)]))
    label = "Field (? lists them)" if _takes_any_field(question) else "Answer"
    while (answer := str(typer.prompt(label, "", show_default=False)).strip()) and not question.accepts(
        answer
    ):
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


def _format_usage(name: str, question: Question) -> str:
    choices = "|".join(one.value for one in question.options[:4]) + ("|…" if question.options[4:] else "")
    if question.scope is not Scope.COLUMN:
        return f"answer: {name}={choices}"
    return f"column: {f'FIELD|{IGNORED}' if _takes_any_field(question) else choices}={question.subject}"


def _format_command(
    command: Sequence[str], given: Mapping[str, str], questions: Mapping[str, Question]
) -> str:
    """Return a command in continued lines, with each answer on its own."""
    lines = ["  yakujo client add"]
    for word in (*command, "--replace"):
        if len(f"{lines[-1]} {word} \\") > _WIDTH_MAX:
            lines.append("   ")
        lines[-1] += f" {word}"
    for name, answer in {**given, **dict.fromkeys(questions, UNANSWERED)}.items():
        topic, _, heading = name.partition(":")
        option, value = (
            ("--column", f"{answer}={heading}") if topic == "column" else ("--answer", f"{name}={answer}")
        )
        lines.append(f"    {option} {shlex.quote(escape_controls(value))}")
    return " \\\n".join(lines)


def _wrap(prefix: str, text: str) -> str:
    """Wrap a text beside a prefix, also in redirected output: the firm may get it by mail."""
    width = min(find_width(sys.stdout) or _WIDTH_MAX, _WIDTH_MAX) - len(prefix)
    return prefix + wrap_prose(escape_controls(text), width).replace("\n", "\n" + " " * len(prefix))
