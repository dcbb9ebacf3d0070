"""Reads a client's sample table with the operator's answers, and finds all questions that remain.

One question can hide the next: no row is read while the price's column is unknown. So the sample is read
again with assumed answers until no new question appears. Nothing that was assumed is saved.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Final, NamedTuple

from pydantic import ValidationError

from adapters.formats.delimited.column_names import find_meaning
from adapters.formats.delimited.date_patterns import is_date_pattern
from adapters.formats.delimited.recogniser import ColumnChoiceError, locate_choices
from adapters.formats.delimited.table import RowKind, Table
from adapters.layout import SampleColumn
from adapters.mapping.rules.table_rule import TableRule
from adapters.messages import TEXTS
from canonical.message import Role
from node.onboarding.mapping_tools.draft_options import AnswerError, DraftOptions
from node.onboarding.new_client.contract_questions import (
    ACTION_QUESTION,
    COLUMN_OF,
    NO_COLUMN,
    PARTY_QUESTION,
    list_contract_questions,
    list_missing_fields,
    list_optional_questions,
    list_possible_figures,
    prove_version_column,
    suggest_fields,
)
from node.onboarding.new_client.document_shape import FUNDS, RECORDS
from node.onboarding.new_client.likely_answers import (
    is_refuted,
    list_needless,
    propose_answer,
    quote_evidence,
)
from node.onboarding.new_client.proved_columns import prove_answers
from node.onboarding.new_client.question_file import UNANSWERED
from node.onboarding.new_client.sample_source import flatten_funds, read_samples
from node.pipeline.tables.answered_file import COLUMN_PREFIX, add_answers
from node.pipeline.tables.base.contract import ANY_VALUE_IS_NEW
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.questions import Question, Questionnaire, Scope
from node.pipeline.tables.columns import declarations
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.columns.layout import BLOCK_ACCOUNT, list_headings
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    BLOCK_QUANTITY,
    CHARGES,
    COMMISSION,
    FIELDS,
    IGNORED,
    NET,
    QUANTITY_OF,
    REFERENCE,
    VERSION,
    name_field,
)
from node.pipeline.tables.columns.proposals import has_no_effect, is_copy
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.columns.units import AS_WRITTEN, MINOR, PERCENT, UnitFinder
from node.pipeline.tables.columns.unread import SEND, UNREAD_MEANINGS
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.open_questions import list_open_questions
from node.pipeline.tables.standing_answers import AS_PROPOSED, OF_ONE_FILE
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

CONTRACT_CHOICES: Final = {"key": ("allocation_id", "reference", "none"), "files": ("changes", "state")}
_ROUNDS_MAX: Final = 8
_CODE_CHARACTERS_MAX: Final = 40  # a longer text is no code, and is not kept in the mapping
_OF_ANY_SECURITY: Final = ("action_code", "side_code", "status", BLOCK_ACCOUNT, *declarations.TOPICS)
_NOTATIONS: Final = ("decimal_mark", "date_order", "minus")
_RECORD_TYPE: Final = re.compile(r"[A-Z]{2}\d{2,}")
_PRICE_UNITS: Final = {"major_price": AS_WRITTEN, "minor_price": MINOR, "percent_price": str(PERCENT)}
_SYNONYMS: Final = {
    "broker_side": "side",
    **dict.fromkeys(_PRICE_UNITS, "price"),
    **dict.fromkeys(("isin", "cusip", "sedol", "ticker"), "security"),
    **dict.fromkeys(("broker", "investor"), COUNTERPARTY),
}


class TableSurvey(NamedTuple):
    """A sample as it is read. given: the operator's answers, by name; a column's name is "column:HEADING".

    questions: the open ones. dependent: further ones, which the proposed answers to those would raise.
    optional: those that need no answer, or only after another answer than the proposed one.
    file: the rows of all samples together, which decide the columns. files: each sample by itself.
    without_funds: the LEIs of a broker's asset managers whose funds this provider does not have yet.
    """

    file: LinkFile
    files: Sequence[LinkFile]
    rule: TableRule
    given: Mapping[str, str]
    questions: dict[str, Question]
    dependent: dict[str, Question]
    optional: dict[str, Question]
    source: TableSource
    without_funds: frozenset[str]


class _Reading(NamedTuple):
    """The samples under some answers, as in `TableSurvey`."""

    file: LinkFile
    files: Sequence[LinkFile]
    rule: TableRule


class TableSample:
    """A client's samples, by name. counterparty: the LEI for files that name none. Raises SampleError."""

    def __init__(
        self,
        samples: Mapping[str, bytes],
        known: MasterDataLookup,
        counterparty: str,
        today: date,
        *,
        is_blotter: bool = False,
        source: TableSource | None = None,
    ) -> None:
        self._is_blotter, self._known, self._today = is_blotter, known, today
        self._source = source or TableSource()
        self._raws = samples
        self.is_document = self._source.is_document
        self._samples = read_samples(samples, known, self._source)
        self._table = _join_rows([table for table, _ in self._samples])
        self._defaults = self._source.rule.answers | ({COUNTERPARTY: counterparty} if counterparty else {})

    def drop_false_funds(self) -> None:
        """Read each record as one row, if its own account is a registered fund, and its list names none."""
        funds, paths = f"{self._source.rule.funds}/", self._table.paths
        columns = [(paths[one.index], one) for one in self._table.columns] if funds != "/" else []
        inner = [one for path, one in columns if f"{path}/".startswith(funds)]
        outer = [one for _, one in columns if one not in inner]
        may_name_funds = any(
            find_meaning(one.name) == ACCOUNT or any(map(self._known.fund, set(one.values))) for one in inner
        )
        has_fund = any(all(map(self._known.fund, set(one.values))) for one in outer)
        if has_fund and not may_name_funds and any(find_meaning(one.name) == BLOCK_QUANTITY for one in outer):
            self._source = flatten_funds([*self._raws.values()], self._source)
            self._samples = read_samples(self._raws, self._known, self._source)
            self._table = _join_rows([table for table, _ in self._samples])

    def name_answers(self, options: DraftOptions) -> dict[str, str]:
        """Return --column and --answer as answers by name. Raises AnswerError, ColumnChoiceError."""
        found = dict[str, str]()
        for field, heading in (one for one in options.columns if one[0] != UNANSWERED):
            found |= self._name_column(field, heading, found)
        # The choice of a field's column overrules that column's own answer.
        for name, answer in sorted(options.answers, key=lambda one: not one[0].startswith(COLUMN_PREFIX)):
            try:
                found |= {} if answer == UNANSWERED else self._name_answer(name, answer, found)
            except ColumnChoiceError as error:
                is_moot = name.startswith(COLUMN_PREFIX) and not self.find_heading(name)
                raise AnswerError(name, answer, str(error), is_moot=is_moot, text=str(error)) from error
        return found

    def find_heading(self, name: str) -> str:
        """Return the exact name of an answer about a column; empty if the sample has no such column."""
        try:
            return min(self._assign(IGNORED, name.removeprefix(COLUMN_PREFIX)))
        except ColumnChoiceError:
            return ""

    def _name_column(self, field: str, heading: str, found: Mapping[str, str]) -> dict[str, str]:
        [(name, assigned)] = self._assign(field, heading).items()
        if found.get(name, assigned) != assigned:
            raise ColumnChoiceError(f"{heading} is assigned twice: keep one")
        return {name: assigned} | self._list_implied_answers(field, name.removeprefix(COLUMN_PREFIX))

    def _name_answer(self, name: str, answer: str, found: Mapping[str, str]) -> dict[str, str]:
        topic, _, subject = name.partition(":")
        if name.startswith(COLUMN_PREFIX):
            return self._name_column(answer, subject, found)
        if topic == COLUMN_OF and answer != NO_COLUMN:
            return self._assign(subject, answer)
        is_general = f"ask_{topic}" in TEXTS["en"] and (topic not in OF_ONE_FILE or answer == AS_PROPOSED)
        if name in CONTRACT_CHOICES:
            if answer not in CONTRACT_CHOICES[name]:
                raise AnswerError(name, answer, f"give {' or '.join(CONTRACT_CHOICES[name])}")
        elif topic == declarations.DATE_PATTERN and not (
            is_date_pattern(answer) or answer == declarations.ERROR.value
        ):
            raise AnswerError(name, answer, "use DD, MM or MMM, and YY or YYYY, each once")
        elif not is_general and name not in (RECORDS, FUNDS):
            fault = "no such question holds for all files: copy a key from the file of questions"
            raise AnswerError(name, answer, fault, is_moot=True)
        return {name: answer}

    def survey(self, given: Mapping[str, str]) -> TableSurvey:
        """Read the sample with some answers. Raises SampleError for one that is invalid."""
        reading = self._read(given)
        unanswered = (asked for file in reading.files for asked in file.form.unanswered.values())
        for question in (one for asked in unanswered for one in asked.values()):
            if (answer := given.get(question.name)) and question.options and not question.accepts(answer):
                choices = ", ".join(one.value for one in question.options)
                raise AnswerError(question.name, answer, f"give one of {choices}")
        questions, further = _list_questions(reading, given), dict[str, Question]()
        tried = reading
        for reads_all in (False, True) if questions else ():
            found, tried = self._explore(reading, given, reads_all=reads_all)
            further = found | further
        questions, further = (
            {name: _withdraw(one) if is_refuted(tried.file, one) else one for name, one in each.items()}
            for each in (questions, further)
        )
        rivals = self._list_rival_units(reading.file, questions | further)
        if ACTION_QUESTION in questions:  # the codes matter only if their column is chosen
            questions = {name: one for name, one in questions.items() if one.topic != "action_code"}
        needless = list_needless(reading.file, questions | further)
        dependent = {name: one for name, one in further.items() if name not in {*questions, *needless}}
        questions = {name: one for name, one in questions.items() if name not in needless}
        optional = {
            name: _complete_question(reading, one)
            for name, one in (rivals | list_optional_questions(reading.file, given)).items()
            if name not in questions | dependent
        }
        managers = (firm.lei for firm in self._known.partners if firm.role is Role.INVESTOR)
        without_funds = frozenset(lei for lei in managers if not self._known.list_funds(lei))
        return TableSurvey(*reading, given, questions, dependent, optional, self._source, without_funds)

    def _explore(
        self, reading: _Reading, given: Mapping[str, str], *, reads_all: bool
    ) -> tuple[dict[str, Question], _Reading]:
        """Return the questions that assumed answers raise, and the reading under all of those answers.

        reads_all: also the supposed charges.
        """
        assumed, found = dict(given), dict[str, Question]()
        for _ in range(_ROUNDS_MAX):
            if not (
                new := {
                    name: one for name, one in _list_questions(reading, assumed).items() if name not in found
                }
            ):
                break
            found |= new
            assumed |= _assume(new, reads_all=reads_all)
            reading = self._read({name: one for name, one in assumed.items() if name not in CONTRACT_CHOICES})
        return found, reading

    def _list_rival_units(self, file: LinkFile, asked: Mapping[str, Question]) -> dict[str, Question]:
        """Ask the unit of each open column that may be the missing price or quantity, or else an amount."""
        layout, found = file.layout, dict[str, Question]()
        for column in layout.table.columns:
            is_open = not layout.meanings[column.index]
            for meaning in list_possible_figures(file, column):
                choice = asked.get(f"{COLUMN_OF}:{name_field(meaning)}")
                # A net amount would prove the unit of a charge, and no charge stands around the records.
                is_needless = NET in layout.columns or file.headings[column.index].startswith("/")
                if meaning == COMMISSION and is_needless:
                    continue
                if is_open or (choice and choice.accepts(file.headings[column.index])):
                    form, meanings = Questionnaire({}), layout.meanings | {column.index: meaning}
                    UnitFinder(layout.table, meanings, self._known, layout.notes, ()).ask(form, column.index)
                    found |= {one.name: one for one in form.open if not one.proposed}
        return {name: one for name, one in found.items() if name not in file.form.saved}

    def _list_implied_answers(self, field: str, heading: str) -> dict[str, str]:
        """Return the answers of a field that also says how its column is read."""
        if (unit := _PRICE_UNITS.get(field)) is None:
            return {"whose_side": "broker"} if field == "broker_side" else {}
        name = declarations.name_column(self._table, list_headings(self._table).index(heading))
        subjects = (name, *(QUOTED_IN_MINOR_UNITS if unit == AS_WRITTEN else ()))
        return {f"price_unit:{one}": unit for one in subjects}

    def _assign(self, field: str, heading: str) -> dict[str, str]:
        headings = [SampleColumn(one, one, ()) for one in list_headings(self._table)]
        heading = _complete_path(heading, self._table.paths)
        fields = [field] if field.startswith(QUANTITY_OF) else [*FIELDS][1:]
        located = locate_choices([(_SYNONYMS.get(field, field), heading)], headings, fields)
        return {COLUMN_PREFIX + name: one for name, one in located.items()}

    def _read(self, given: Mapping[str, str]) -> _Reading:
        """Find the columns, and read the sample under the contract that they allow."""
        answers = {
            name: one for name, one in given.items() if name not in (*CONTRACT_CHOICES, RECORDS, FUNDS)
        }
        shape = self._source.rule.model_dump(include={"paths", "funds", "envelope", "lists"})
        stated = add_answers(TableRule(constants={}, **shape), self._defaults | answers)
        file = self._open(stated, self._table, self._samples[0][1])
        stated = add_answers(stated, dict(_list_ignored_constants(file, stated)))
        if VERSION not in stated.columns.values() and (proved := prove_version_column(file)):
            stated = add_answers(stated, proved)
            file = self._open(stated, self._table, self._samples[0][1])
        for _ in range(_ROUNDS_MAX):
            if (proved_rule := add_answers(stated, prove_answers(file, stated.columns))) == stated:
                break
            file = self._open(stated := proved_rule, self._table, self._samples[0][1])
        columns = dict(_list_columns(file)) | stated.columns
        chosen = {name: given[name] for name in CONTRACT_CHOICES if name in given}
        contract = {
            "constants": dict(_list_constants(file)),
            # A record with a list of funds states its whole trade, so a fund that it omits must not stay.
            "key": REFERENCE
            if stated.funds and REFERENCE in file.layout.columns
            else file.layout.finest_key.value,
            **shape,
            **(chosen if all(file.layout.meanings.values()) else {}),
        }
        try:
            rule = TableRule.model_validate({**contract, "columns": columns, "answers": stated.answers})
        except ValidationError as error:
            fault = error.errors()[0]["msg"].removeprefix("Value error, ")
            name = next((one for one in ("files", "key") if one in chosen and one in fault), "")
            raise AnswerError(name, chosen.get(name, ""), fault, text=fault) from error
        file = self._open(
            rule.model_copy(update={"columns": stated.columns}), self._table, self._samples[0][1]
        )
        if len(self._samples) == 1:
            return _Reading(file, [file], rule)
        # One file can prove how all write their numbers and dates.
        proved = {
            one.name: file.form.answers[key]
            for key, one in file.form.questions.items()
            if one.topic in _NOTATIONS
        }
        files = [self._open(add_answers(rule, proved), *one) for one in self._samples]
        return _Reading(file, files, rule)

    def _open(self, rule: TableRule, table: Table, raw: bytes) -> LinkFile:
        return LinkFile(
            table,
            raw,
            self._known,
            rule,
            headings=None,
            today=self._today,
            is_blotter=self._is_blotter,
        )


def _complete_path(name: str, paths: Sequence[str]) -> str:
    """Return the only path that ends with a name; else the name."""
    ending = [one for one in paths if f"/{one}".replace("@", "").endswith("/" + re.sub(r"\.?@", "", name))]
    return ending[0] if len(ending) == 1 else name


def _join_rows(tables: Sequence[Table]) -> Table:
    """Return the first table with the trade rows of all."""
    first, rows = tables[0], (row for one in tables for row in one.trade_rows)
    if len(tables) == 1:
        return first
    lines = [replace(row, line=line) for line, row in enumerate(rows, start=first.grid.rows[-1].line + 1)]
    grid = replace(first.grid, rows=(*first.grid.rows, *lines))
    return replace(first, grid=grid, body=tuple((RowKind.TRADE, row) for row in lines))


def _list_constants(file: LinkFile) -> Iterator[tuple[str, str]]:
    """Yield each unread column that has one value or none. One value in only some rows marks those rows."""
    values = {one.index: set(one.values) for one in file.layout.table.columns}
    for index, heading in enumerate(file.headings):
        own = values.get(index, {""})
        if (file.layout.assigned.get(index) or IGNORED) in UNREAD_MEANINGS and len(own - {""}) <= 1:
            text = min(own)
            yield heading, text if len(text) <= _CODE_CHARACTERS_MAX else ANY_VALUE_IS_NEW


def _list_columns(file: LinkFile) -> Iterator[tuple[str, str]]:
    """Yield heading and field of the decided columns. Zeros and copies are judged in each file."""
    columns = file.layout.table.columns
    for one in columns:
        meaning = file.layout.assigned[one.index]
        if meaning and not (
            meaning == IGNORED and (has_no_effect(one.name, one.values) or is_copy(one, columns))
        ):
            yield file.headings[one.index], name_field(meaning)


def _list_ignored_constants(file: LinkFile, stated: TableRule) -> Iterator[tuple[str, str]]:
    """Answer for a code such as TR001 that fills a column which the operator ignores. Others still ask."""
    for column in (one for one in file.layout.table.columns if one.index in file.layout.status_columns):
        heading, codes = file.headings[column.index], set(column.values)
        if stated.columns.get(heading) == IGNORED and len(codes) == 1:
            if _RECORD_TYPE.fullmatch(code := codes.pop()):
                yield f"status:{heading}: {code}", SEND


def _list_questions(reading: _Reading, given: Mapping[str, str]) -> dict[str, Question]:
    """List the reader's questions and the contract's, columns first."""
    file, hints, asked = reading.file, suggest_fields(reading.file), dict[str, Question]()
    for sample in reading.files:
        moot = _list_moot(sample)
        asked |= {name: one for name, one in list_open_questions(sample).items() if name not in moot}
    asked |= {name: one for name, one in list_open_questions(file).items() if one.scope is Scope.COLUMN}
    columns = {
        name: replace(one, proposed=hints.get(one.subject, IGNORED))
        for name, one in asked.items()
        if one.scope is Scope.COLUMN
    }
    others = {name: one for name, one in asked.items() if name not in columns}
    questions = columns | {one.name: one for one in list_contract_questions(file, given)} | others
    # The values of a column that may have a field matter only once that is certain.
    headings = [
        one.subject for one in questions.values() if one.scope is Scope.COLUMN and one.proposed != IGNORED
    ]
    doubted = tuple(f"{topic}:{one}: " for one in headings for topic in ("value", "unread"))
    # While a needed column is open, every row looks like no trade, and its constants like statuses.
    needed = {*list_missing_fields(file)}.intersection(one.proposed for one in columns.values())
    doubted += ("status:",) if needed else ()
    questions = {name: one for name, one in questions.items() if not name.startswith(doubted)}
    if any(one.proposed == COUNTERPARTY for one in columns.values()):  # that column's question settles it
        questions.pop(PARTY_QUESTION, None)
    return {name: _complete_question(reading, one) for name, one in questions.items()}


def _complete_question(reading: _Reading, question: Question) -> Question:
    """Give a question its likeliest answer, and the row that raises it if it has no other example."""
    example = question.example or quote_evidence(reading.files, question)
    answer, reason = propose_answer(reading.file, question)
    return replace(question, proposed=answer, example=example, reason=reason if answer else "")


def _withdraw(question: Question) -> Question:
    return replace(question, proposed="", reason="")


def _list_moot(file: LinkFile) -> set[str]:
    """List the questions that only a cancellation's sign raises, or a security that is not imported yet."""
    lines = {row.line: draft for draft in file.drafts for row in draft.sources}
    moot, needed = set[str](), set[str]()
    for line, asked in file.form.unanswered.items():
        draft = lines.get(line or 0)
        is_unknown = draft is not None and any(
            one.code in ("unknown_security", "code_abroad") for one in draft.errors
        )
        for one in asked.values():
            is_sign = draft is not None and draft.cancels and one.topic == "minus"
            (moot if is_sign or (is_unknown and one.topic not in _OF_ANY_SECURITY) else needed).add(one.name)
    return moot - needed


def _assume(questions: Mapping[str, Question], *, reads_all: bool) -> dict[str, str]:
    """Return answers with which the rows can be read."""
    assumed = dict[str, str]()
    for name, question in questions.items():
        answer = question.proposed or next((one.value for one in question.options), "")
        if question.scope is Scope.COLUMN:
            answer = question.proposed or IGNORED
            assumed[name] = answer if reads_all or FIELDS.get(answer) not in CHARGES else IGNORED
        elif question.topic == COLUMN_OF and answer != NO_COLUMN:
            assumed[COLUMN_PREFIX + answer] = question.subject
        else:
            assumed[name] = answer
    return assumed
