"""Draft the mapping of a client's tables from the page's reading of its sample, and try a file with it."""

from collections.abc import Iterator, Mapping
from datetime import date
from typing import Final

from adapters.formats.delimited.recogniser import locate_choices
from adapters.formats.delimited.table import Table
from adapters.layout import SampleColumn
from adapters.mapping.table_rule import TableRule
from adapters.messages import TEXTS, render
from node.onboarding.mapping_tools.draft import DraftOptions
from node.onboarding.mapping_tools.draft_text import format_toml, render_layout
from node.onboarding.mapping_tools.new_mapping import SampleError
from node.onboarding.mapping_tools.trial import (
    MappingTrial,
    MappingTrialField,
    MappingTrialMessage,
    build_problem_field,
    format_value,
)
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.table_client import TableClient, TableTrade
from node.pipeline.tables.action_codes import infer_action_codes
from node.pipeline.tables.column_guess import ACTION
from node.pipeline.tables.limits import LINK_ROWS_MAX
from node.pipeline.tables.link_file import LinkFile, build_finding_problem, list_headings
from node.pipeline.tables.master_data import MasterDataLookup
from node.pipeline.tables.meanings import FIELDS, IGNORED, QUANTITY_OF, SETTLEMENT_DATE, name_field
from node.pipeline.tables.proposals import has_no_effect, is_copy
from node.pipeline.tables.questions import Question, Scope
from node.pipeline.tables.reader import read_table
from node.pipeline.tables.sheets import locate_line
from node.pipeline.tables.standing_answers import AS_PROPOSED, OF_ONE_FILE
from node.pipeline.tables.units import AS_WRITTEN, MINOR, PER_TRADE

_HEAD: Final = (
    'format = "delimited"\nmessage = "trades"\nanswer = ["result", "result_fund"]\nrefusal = ["refusal"]\n'
)
_NO_SETTLEMENT_DATE: Final = (
    "no column has the settlement date. To have it derived, add each calendar and market of conf/markets "
    "with `yakujo propose master-data`"
)
_SYNONYMS: Final = {
    **dict.fromkeys(("isin", "cusip", "sedol", "ticker"), "security"),
    **dict.fromkeys(("broker", "investor"), "counterparty"),
}


def draft_table_mapping(
    raw: bytes, known: MasterDataLookup, options: DraftOptions, today: date
) -> tuple[str, list[str]]:
    """Return the mapping's text, and what the operator must check. Raises SampleError, ColumnChoiceError."""
    table = read_table(raw, known, LINK_ROWS_MAX)
    if not isinstance(table, Table):
        raise SampleError(" ".join(build_finding_problem(one).text for one in table))
    rule = _read_options(table, options)
    file = LinkFile(table, raw, known, rule, headings=None, today=today)
    columns = {
        file.headings[one.index]: name_field(meaning)
        for one in table.columns
        if (meaning := file.layout.meanings[one.index])
        and not (meaning == IGNORED and has_no_effect(one.name, one.values))  # until it has figures
        and not (meaning == IGNORED and is_copy(one, table.columns))
    } | rule.columns
    asked = {one.name for one in file.form.questions.values()}
    answers = _list_action_codes(file) | rule.answers
    lines = [_HEAD, *render_layout({"columns": file.headings}, {}), "", "[table.columns]", *_render(columns)]
    lines += [
        "",
        "[table.answers]",
        *_render({name: one for name, one in answers.items() if name not in asked}),
    ]
    remarks = ["the columns are " + ", ".join(f"{field}={heading}" for heading, field in columns.items())]
    for question, answer in _list_answers(file):
        is_general = question.evidence in ("", question.subject) or answer == PER_TRADE  # in any market
        name, remark = question.name if is_general else question.key, f"{question.name}={answer}"
        lines.append(
            f"{format_toml(name)} = {format_toml(answer)}" + ("" if is_general else f" # {question.name!r}")
        )
        remark += " (pence or cents)" if answer == MINOR else ""
        remarks.append(f"{render('en', f'ask_{question.topic}', subject=question.subject)} {remark}")
    remarks += (
        f"--answer {name} is saved, but answers nothing in the sample"
        for name, _ in options.answers
        if name not in asked
    )
    if SETTLEMENT_DATE not in file.layout.columns and not known.finds_settlement:
        remarks.append(_NO_SETTLEMENT_DATE)
    return "\n".join([*lines, ""]), remarks


def _read_options(table: Table, options: DraftOptions) -> TableRule:
    headings, columns = [SampleColumn(one, one, ()) for one in list_headings(table)], dict[str, str]()
    for name, heading in options.columns:
        fields = [name] if name.startswith(QUANTITY_OF) else [*FIELDS][1:]
        columns |= locate_choices([(_SYNONYMS.get(name, name), heading)], headings, fields)
    for name, answer in options.answers:
        topic = name.partition(":")[0]
        if f"ask_{topic}" not in TEXTS["en"] or (topic in OF_ONE_FILE and answer != AS_PROPOSED):
            raise SampleError(f"--answer {name}: no such question holds for all files: copy a printed name")
    party = {"counterparty": options.counterparty} if options.counterparty else {}
    return TableRule(columns=columns, answers=party | dict(options.answers))


def _list_action_codes(file: LinkFile) -> dict[str, str]:
    """Return the codes for amend and cancel that go with the sample's code for a new trade."""
    columns = (one for one in file.layout.table.columns if one.index == file.layout.column(ACTION))
    codes = infer_action_codes(next((SampleColumn("", one.name, one.values) for one in columns), None))
    return {
        f"action_code:{one}": "amend" if one in codes.amend else "cancel"
        for one in (*codes.amend, *codes.cancel)
    }


def _list_answers(file: LinkFile) -> Iterator[tuple[Question, str]]:
    """Yield the answers for later files. A proposed date or fund is taken from each file anew."""
    for key, answer in file.form.answers.items():
        question = file.form.questions[key]
        is_plain = question.scope is Scope.UNIT and answer == question.proposed == AS_WRITTEN
        if question.scope is not Scope.COLUMN and not is_plain:
            yield (
                question,
                AS_PROPOSED if question.scope is Scope.FILE and question.proposed == answer else answer,
            )


def _render(settings: Mapping[str, str]) -> Iterator[str]:
    return (f"{format_toml(name)} = {format_toml(value)}" for name, value in settings.items())


def try_table(raw: bytes, client: TableClient, parser: MessageParser) -> MappingTrial:
    """Show each cell of a file beside the value that the node reads."""
    [(native, name), *_] = client.settings.reads.items()
    messages, mapping = list[MappingTrialMessage](), f"{client.settings.mappings}/{name}"
    for one in client.read_file(raw, parser.directory.state, parser.contract):
        trade = one if isinstance(one, TableTrade) else None
        problems = trade.result.problems if trade else one.problems
        messages.append(
            MappingTrialMessage(
                line=one.line,
                message=native,
                mapping=mapping,
                kinds=trade.result.kinds if trade else (),
                reference=trade.result.reference if trade else "",
                rejected=bool(problems),
                silent=False,
                fields=(*(_list_cells(trade) if trade else ()), *map(build_problem_field, problems)),
            )
        )
    return MappingTrial(
        mappings=(mapping,), messages=tuple(messages), rejected=sum(one.rejected for one in messages)
    )


def _list_cells(trade: TableTrade) -> Iterator[MappingTrialField]:
    for row in trade.draft.sources:
        for at, meaning in trade.file.layout.meanings.items():
            heading, line = locate_line(trade.file.headings[at], row.line)
            yield MappingTrialField(
                line=line,
                native=heading,
                text=row.source.cells[at].text,
                canonical="" if meaning == IGNORED else meaning,
                value=format_value(row.values.get(meaning)),
                problem="",
                unused=meaning == IGNORED,
            )
