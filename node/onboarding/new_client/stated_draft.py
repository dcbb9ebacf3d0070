"""Draft a [table] mapping without a node. Nobody is interviewed, so open questions go into the mapping."""

from collections.abc import Mapping, Sequence
from datetime import UTC
from typing import Final

from adapters.clock import current_time
from adapters.mapping.rules.table_rule import TableRule
from canonical.message import Role
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.mapping_tools.draft_text import format_toml, render_undecided
from node.onboarding.new_client.contract_questions import COLUMN_OF, NO_COLUMN, list_missing_fields
from node.onboarding.new_client.contract_text import format_question
from node.onboarding.new_client.table_mapping import UNFINISHED, list_saved_answers, render_table_mapping
from node.onboarding.new_client.table_survey import TableSample, TableSurvey
from node.pipeline.tables.answered_file import COLUMN_PREFIX, add_answers
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.columns.meanings import IGNORED
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.columns.stated_master_data import (
    LISTING_CURRENCY,
    NO_COUNTRY,
    ROLE,
    StatedMasterData,
    find_role,
)
from node.pipeline.tables.columns.units import PERCENT
from node.pipeline.tables.standing_answers import OF_ONE_FILE

_PERCENT: Final = str(PERCENT)
_SENDERS: Final = {"broker": Role.INVESTOR, "investor": Role.BROKER}  # by the counterparty's field
_OPTIONS_SHOWN: Final = 10
_ASK_LISTING: Final = (
    "A row names no currency, so a node takes its listing's. Which one holds without a node?"
)
_NO_COUNTERPARTY: Final = f'# "{COUNTERPARTY}" = "LEI" # no column names it: needed if the firm has several'


def survey_stated(
    raw: bytes, source: TableSource, role: Role | None, columns: Sequence[tuple[str, str]]
) -> TableSurvey:
    """Read a sample with its own codes as master data. Raises SampleError, ColumnChoiceError.

    columns: as for `--column`. They are found first, and tell the role and the codes for the last reading.
    """

    def survey(known: StatedMasterData, answers: Mapping[str, str]) -> TableSurvey:
        sample = TableSample({"": raw}, known, "", current_time(UTC).date(), source=source)
        plain = [(IGNORED if field == known.own.role else field, heading) for field, heading in columns]
        return sample.survey({**sample.name_answers(DraftOptions(plain)), **answers})

    fields = {field for field, _ in columns}
    role = role or next((sender for field, sender in _SENDERS.items() if field in fields), None)
    assigned = TableRule(columns={heading: field for field, heading in columns})
    found = survey(StatedMasterData(add_answers(assigned, {ROLE: role or Role.INVESTOR})), {})
    answers = {ROLE: (role or find_role(found.rule)).value} | (
        {"whose_side": "fund"} if "side" in fields else {}
    )
    if answers[ROLE] != found.file.layout.known.own.role:
        found = survey(StatedMasterData(add_answers(assigned, answers)), {})
    known = StatedMasterData(add_answers(found.rule, answers), found.file.layout.table)
    found = survey(known, answers)
    # Percent is confirmed for each security, unless master data says that it is a bond.
    bonds = [
        name for name, one in found.questions.items() if one.topic == "price_unit" and one.accepts(_PERCENT)
    ]
    return survey(known, answers | dict.fromkeys(bonds, _PERCENT)) if "percent_price" in fields else found


def render_stated_mapping(survey: TableSurvey, message: str) -> str:
    """Return the text of a mapping that also holds on a node. It ends with [table.answers]."""
    text = render_table_mapping(survey, survey.source.charset).removeprefix(f"{UNFINISHED}\n")
    lines = text.replace('message = "trades"', f"message = {format_toml(message)}", 1).split("\n")[:-1]
    # A unit's key depends on the securities' kinds, which only a node knows. Its name does not.
    saved = {one.name for one in list_saved_answers(survey)}
    lines += (
        _format_line(name, answer)
        for name, answer in survey.given.items()
        if name not in saved and not name.startswith(COLUMN_PREFIX)
    )
    if COUNTERPARTY not in survey.file.layout.columns:
        lines.append(_NO_COUNTERPARTY)
    return "\n".join([*render_undecided(list_undecided(survey)), *lines, ""])


def list_undecided(survey: TableSurvey) -> list[str]:
    """List the open questions and missing columns, each with its remedy."""
    file = survey.file
    asked = (one for line in file.form.unanswered.values() for one in line.values())
    questions = survey.questions | {one.name: one for one in asked if one.topic in OF_ONE_FILE}
    entries = [_describe_question(name, one) for name, one in questions.items()]
    if all(file.layout.meanings.values()):
        entries += (
            f"No column has the {field}. {_advise_column('HEADING', field)}"
            for field in list_missing_fields(file)
            if field not in OF_ONE_FILE and f"{COLUMN_OF}:{field}" not in questions
        )
    return list(dict.fromkeys(entries))


def _describe_question(name: str, question: Question) -> str:
    text = format_question(question) + (f" The sample has: {question.example}." if question.example else "")
    values = [one.value for one in question.options]
    choices = "|".join([*values[:_OPTIONS_SHOWN], *(["…"] if values[_OPTIONS_SHOWN:] else [])]) or "CODE"
    if question.topic in OF_ONE_FILE:
        return f"{text} No answer holds for all files: assign a column that says so, or correct the sample"
    if question.scope is Scope.COLUMN:
        fields = f"FIELD|{IGNORED}" if values[_OPTIONS_SHOWN:] else choices
        return f"{text} {_advise_column(question.subject, fields)}"
    if question.topic == COLUMN_OF:
        advice = _advise_column("|".join(one for one in values if one != NO_COLUMN), question.subject)
        return f"{text} {advice}" + (". If none has it, change nothing" if NO_COLUMN in values else "")
    if (
        question.topic.startswith("currency")
        and f" {NO_COUNTRY}" in f" {question.subject} {question.evidence}"
    ):
        name, text = LISTING_CURRENCY, _ASK_LISTING
    elif question.scope is not Scope.UNIT and question.evidence not in ("", question.subject):
        name = question.key  # the answer must not hold for a file that states something else
    return f"{text} Add under [table.answers]: {_format_line(name, choices)}"


def _advise_column(heading: str, field: str) -> str:
    return f"Draft again with --column, or set under [table.columns]: {_format_line(heading, field)}"


def _format_line(name: str, value: str) -> str:
    return f"{format_toml(name)} = {format_toml(value)}"
