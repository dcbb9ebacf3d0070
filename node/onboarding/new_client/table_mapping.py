"""Draft the mapping of a client's tables from the page's reading of its sample, and try a file with it."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from types import MappingProxyType
from typing import Final, NamedTuple

import tomli_w

from adapters.charsets import UTF_8
from adapters.format import NativeMessage
from canonical.problems import Problem
from canonical.trade import FundFigures
from node.onboarding.mapping_tools.draft_text import format_toml, render_layout
from node.onboarding.mapping_tools.selection import LoadedMapping
from node.onboarding.mapping_tools.trial import (
    MappingTrial,
    MappingTrialField,
    MappingTrialMessage,
    build_problem_field,
    format_value,
)
from node.onboarding.new_client.answer_mappings import name_answer_mappings
from node.onboarding.new_client.contract_questions import COLUMN_OF
from node.onboarding.new_client.table_survey import TableSurvey
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.table_client import LeftOutRows, TableClient, TableTrade
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, SECURITY
from node.pipeline.tables.columns.meanings import ACCOUNT, AMOUNTS, FEES, IGNORED
from node.pipeline.tables.columns.sheets import locate_line
from node.pipeline.tables.columns.units import AS_WRITTEN, PER_TRADE
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.open_questions import list_open_questions
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.rows import Row
from node.pipeline.tables.standing_answers import AS_PROPOSED

UNFINISHED: Final = (
    "# Questions are open: answer them with `yakujo client add --replace`, or here and delete this line."
)
"""The first line of a mapping that cannot be activated yet."""
_Reading = tuple[NativeMessage, Iterable[MappingTrialField]]


class MappingAnswer(NamedTuple):
    """A line of [table.answers]. question: None if the sample does not raise it."""

    name: str
    answer: str
    question: Question | None


def render_table_mapping(survey: TableSurvey, charset: str = UTF_8) -> str:
    """Return the text of the mapping that keeps a sample's reading. charset: if no client's file has it."""
    rule, answers = survey.rule, list(list_saved_answers(survey))
    source = survey.source
    head = {"format": source.format, "message": "trades", **name_answer_mappings(source.format)}
    layout = source.layout if source.is_document else {"columns": survey.file.headings}
    layout = layout if charset == UTF_8 else {"encoding": charset, **layout}
    lines = [
        *(f"{name} = {format_toml(one)}" for name, one in head.items()),
        "",
        *render_layout(layout, source.remarks),
    ]
    lines += ["", "[table]", f'key = "{rule.key}"', f'files = "{rule.files}"']
    lines += tomli_w.dumps(
        rule.model_dump(include={"paths", "funds", "envelope"}, exclude_defaults=True)
    ).splitlines()
    lines += ["", "[table.lists]", *_render(rule.lists)] if rule.lists else []
    lines += ["", "[table.columns]", *_render(rule.columns)]
    lines += ["", "[table.constants]", *_render(rule.constants or {}), "", "[table.answers]"]
    for name, answer, question in answers:
        comment = f" # {question.name!r}" if question and question.name != name else ""
        lines.append(f"{format_toml(name)} = {format_toml(answer)}{comment}")
    if set(survey.questions).difference(
        *map(list_open_questions, survey.files)
    ):  # the reader's own stop it anyway
        lines.insert(0, UNFINISHED)
    return "\n".join([*lines, ""])


def list_saved_answers(survey: TableSurvey) -> Iterator[MappingAnswer]:
    """Yield the answers for later files. A proposed date or fund is taken from each file anew."""
    questions = {key: one for file in survey.files for key, one in file.form.questions.items()}
    answers, seen = {key: one for file in survey.files for key, one in file.form.answers.items()}, set[str]()
    # One sample may prove a unit that another leaves open.
    open_in_some = {
        key for file in survey.files for key, one in file.form.questions.items() if not one.proposed
    }
    for key, answer in answers.items():
        question = questions[key]
        is_proved = answer == question.proposed == AS_WRITTEN and key not in open_in_some
        is_plain = question.scope is Scope.UNIT and is_proved
        is_general = question.evidence in ("", question.subject) or answer == PER_TRADE  # in any market
        name = question.name if is_general else key
        if question.scope is not Scope.COLUMN and not is_plain and name not in seen:
            is_of_file = question.scope is Scope.FILE and question.proposed == answer
            yield MappingAnswer(name, AS_PROPOSED if is_of_file else answer, question)
        seen.add(name)
    asked = {one.name for one in questions.values()}
    for name, answer in survey.rule.answers.items():
        is_needless = name == COUNTERPARTY and COUNTERPARTY in survey.file.layout.columns
        if name not in asked and not name.startswith(COLUMN_OF) and not is_needless:
            yield MappingAnswer(name, answer, None)


def _render(settings: Mapping[str, str]) -> Iterator[str]:
    return (f"{format_toml(name)} = {format_toml(value)}" for name, value in settings.items())


def try_table(raw: bytes, client: TableClient, parser: MessageParser) -> MappingTrial:
    """Show each cell of a file beside the value that the node reads."""
    [(native, name), *_] = client.settings.reads.items()
    if client.settings.blotter:
        readings = _iter_blotter_rows(raw, client, parser)
    else:
        readings = iter_trades(client.read_file(raw, parser.directory.state))
    return _build_trial(readings, native, f"{client.settings.mappings}/{name}")


def try_stated_table(raw: bytes, chosen: LoadedMapping) -> MappingTrial:
    """Show a file as `try_table` does, but without a node: codes stand as they are written."""
    readings = ((one, map(_hide_placeholder, cells)) for one, cells in iter_trades(chosen.decode(raw)))
    return _build_trial(readings, chosen.mapping.message, chosen.name)


def _hide_placeholder(cell: MappingTrialField) -> MappingTrialField:
    is_code = cell.value and cell.canonical in (COUNTERPARTY, SECURITY, ACCOUNT)
    return cell.model_copy(update={"value": cell.text}) if is_code else cell


def _build_trial(readings: Iterable[_Reading], native: str, mapping: str) -> MappingTrial:
    messages = list[MappingTrialMessage]()
    for one, cells in readings:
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
                silent=isinstance(one, LeftOutRows),
                fields=(*cells, *map(build_problem_field, problems)),
            )
        )
    return MappingTrial(
        mappings=(mapping,), messages=tuple(messages), rejected=sum(one.rejected for one in messages)
    )


def iter_trades(messages: Iterable[NativeMessage]) -> Iterator[_Reading]:
    """Yield each trade, rejection and skipped row of a table, with its cells."""
    for one in messages:
        if isinstance(one, TableTrade):
            rows = [row for part in one.parts for row in part.sources]
            yield one, _iter_cells(one.file, rows, dict(_pair_rows_with_funds(one.parts)))
        elif isinstance(one, LeftOutRows):
            yield from _iter_left_out(one.lines)
        else:
            yield one, ()


def _iter_blotter_rows(raw: bytes, client: TableClient, parser: MessageParser) -> Iterator[_Reading]:
    file = client.open_file(raw, parser.directory.state)
    if not isinstance(file, LinkFile) or file.blotter is None or file.problems:
        yield NativeMessage("", {}, tuple(file.problems if isinstance(file, LinkFile) else file)), ()
        return
    asked, errors = (defaultdict[int | None, list[Problem]](list) for _ in range(2))
    for line, problem in file.iter_blotter_questions():
        asked[line].append(problem)
    for error in file.blotter.errors:
        errors[error.line].append(file.describe(error))
    problems = errors | asked  # a row's errors may only follow from its open question
    for row in file.blotter.read:
        own = tuple(problems.pop(row.line, ()))
        yield NativeMessage("", {}, own, line=locate_line("", row.line)[1]), _iter_cells(file, [row])
    yield from ((NativeMessage("", {}, tuple(one)), ()) for one in problems.values())


def _iter_left_out(lines: Iterable[int]) -> Iterator[_Reading]:
    return ((LeftOutRows("", {}, line=locate_line("", one)[1], lines=[one]), ()) for one in lines)


def _pair_rows_with_funds(drafts: Iterable[Draft]) -> Iterator[tuple[int, FundFigures]]:
    """Yield the id of each row that states one fund alone, with the amounts that the node sends for it."""
    for draft in drafts:
        funds = {one.account.code: one for message in draft.messages for one in getattr(message, "funds", ())}
        codes = Counter(code for _, code, _ in draft.shares)
        rows = Counter(id(row) for row, _, _ in draft.shares)
        for row, code, _ in draft.shares:
            if code in funds and codes[code] == rows[id(row)] == 1:
                yield id(row), funds[code]


def _find_sent_value(row: Row, meaning: str, fund: FundFigures | None) -> object:
    """Return a cell's value as the node sends it. A table may sign its amounts as cash flows."""
    value = row.values.get(meaning)
    if meaning not in AMOUNTS or not isinstance(value, Decimal):
        return value
    if fund is not None and meaning not in FEES and (sent := AMOUNTS[meaning].read(fund)) is not None:
        return sent
    return abs(value)


def _iter_cells(
    file: LinkFile, rows: Iterable[Row], funds: Mapping[int, FundFigures] = MappingProxyType({})
) -> Iterator[MappingTrialField]:
    for row in rows:
        for at, meaning in file.layout.assigned.items():
            if row.source.record and not (at and row.source.cells[at].text):
                continue  # the document has no such value
            heading, line = locate_line(file.headings[at], row.line)
            is_total = at in file.layout.table.block_totals
            yield MappingTrialField(
                line=line,
                native=heading,
                text=row.source.cells[at].written or row.source.cells[at].text,
                canonical="" if meaning == IGNORED else f"{meaning} (sum)" if is_total else meaning,
                value="" if is_total else format_value(_find_sent_value(row, meaning, funds.get(id(row)))),
                problem="",
                unused=meaning == IGNORED,
            )
