"""Reads a table from a client's link: each trade becomes canonical messages, or is rejected."""

import hashlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date
from functools import cached_property
from typing import Final

from stdnum import bic

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.table import Table
from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import MappingResult, read_reference
from adapters.mapping.rules.table_rule import TableRule
from adapters.messages import CodedText
from canonical.message import Cancellation, Kind, Message
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from node.pipeline.tables.base.contract import TableContract, load_contract
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.blotters.blotter import read_blotter_table
from node.pipeline.tables.columns import declarations
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER, SECURITY, is_bic, is_lei
from node.pipeline.tables.columns.layout import Layout, list_headings
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    FIELDS,
    IGNORED,
    PRICE,
    QUANTITY,
    REFERENCE,
    SIDE,
    TRADE_DATE,
    VERSION,
)
from node.pipeline.tables.columns.sheets import SHEET_COLUMN, locate_line
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.documents.columns import apply_mapping
from node.pipeline.tables.reader import TableTrades, read_trades
from node.pipeline.tables.rows.drafts import KINDS, Draft
from node.pipeline.tables.rows.faulty_rows import FaultyRows, identifies_deal, list_sure_terms
from node.pipeline.tables.standing_answers import OF_ONE_FILE, StandingAnswers, locate_column
from node.pipeline.terms.code_lookup import try_validate

_NEEDED: Final = (REFERENCE, ACTION, COUNTERPARTY, TRADE_DATE, SIDE, SECURITY, PRICE, ACCOUNT, QUANTITY)
_UNKNOWN: Final = {
    "unknown_fund": (Rule.UNKNOWN_ACCOUNT, "account.code"),
    "unknown_counterparty": (Rule.UNKNOWN_PARTY, "counterparty"),
    **dict.fromkeys(
        ("unknown_security", "code_abroad", "code_contested"), (Rule.UNKNOWN_INSTRUMENT, "terms.instrument")
    ),
}
_RULES: Final = {
    "missing": Rule.REQUIRED,
    "_differ": Rule.SUM,
    "too_": Rule.TOO_LARGE,
    "no_table": Rule.EMPTY,
    "no_records": Rule.EMPTY,
    "nothing_to": Rule.UNKNOWN_REFERENCE,
    **dict.fromkeys(
        (
            "maybe_repeated",
            "_used",
            "_rejected",
            "mentions",
            "_omitted",
            "cancel",
            "_version",
            "_consent",
            "change_",
            "keys_",
        ),
        Rule.NOT_ALLOWED,
    ),
}
MAY_REVERSE: Final = (
    "minus",
    "negative",
    "sign_of_side",
    "action_code",
    "status",
    "row_void",
    "row_struck",
    "mentions",
    "column",
)
_LACKING: Final = ("heading_missing", "column_missing")
_OPTIONS_SHOWN: Final = 8


class LinkFile:
    """One table, read by a mapping's [table]. headings: the sample's. problems: those of the whole file.

    blotter: its rows, if it is read as one. It then has no drafts. skipped: the lines that are left out.
    """

    def __init__(
        self,
        table: Table,
        raw: bytes,
        known: MasterDataLookup,
        rule: TableRule,
        *,
        headings: Sequence[str] | None,
        today: date,
        is_blotter: bool = False,
    ) -> None:
        contract = replace(
            load_contract(rule), is_blotter=is_blotter, sampled=headings or list_headings(table)
        )
        self.layout, self.form, faults = _open_layout(
            table, known, rule, contract, sampled=headings, today=today
        )
        self.headings = self.layout.headings
        self.blotter = read_blotter_table(self.layout, raw) if is_blotter and not faults else None
        self.drafts, errors, self.skipped, self.identities = (
            TableTrades([], faults, (), {}) if faults or is_blotter else read_trades(self.layout, raw)
        )
        self._raw, self._faults = raw, faults
        self._groups = defaultdict[int, list[Draft]](list)
        for draft in (one for one in self.drafts if one.group):
            self._groups[draft.group].append(draft)
        asked = [build_question_problem(one, None) for one in self.form.unanswered[None].values()]
        self.problems = [*map(self.describe, faults), *asked] or [*map(self.describe, errors)]

    @cached_property
    def marks(self) -> tuple[str, ...]:
        """Digests of the securities and of the prices in all rows. A corrected cell leaves one of them."""
        rows, columns = self.layout.table.trade_rows, self.layout.columns
        texts = (
            [row.cells[at].text for at in columns[one] for row in rows]
            for one in (SECURITY, PRICE)
            if one in columns
        )
        return tuple(hashlib.sha256(repr(one).encode()).hexdigest()[:16] for one in texts)

    def read_partly(self) -> list[Draft]:
        """Read what a file that only lacks columns says of its trades, which are all rejected."""
        # Without headings, the columns may have moved. A blotter changes no trade.
        is_readable = self.layout.table.header and not self.layout.contract.is_blotter
        if not (is_readable and self._faults and all(one.code in _LACKING for one in self._faults)):
            return []
        drafts, _, _, self.identities = read_trades(self.layout, self._raw)
        return [one for one in drafts if one.successor is None]

    def list_parts(self, draft: Draft) -> Sequence[Draft]:
        """List the drafts that are accepted or rejected together with one, including that one."""
        return self._groups.get(draft.group, (draft,))

    def read(self, draft: Draft) -> MappingResult:
        """Return a trade's messages or problems. A correction may have the number of the trade itself."""
        known, terms = self.layout.known, draft.terms
        document: Tree = {
            known.own.role.value: {"lei": known.own.lei},
            known.other.value: {"lei": terms.get(COUNTERPARTY)},
            "reference": draft.reference,
        }
        if self.identities[draft.line].is_change:
            document["cancels" if draft.cancels else "replaces"] = draft.target

        problems = self._list_block_problems(draft)
        if problems and draft.row_keys:  # the client knows its rows' keys, but no generated reference
            document["reference"] = draft.row_keys[0]
        # Rows that are marked as new and cite an earlier trade may add to it or replace it.
        if terms[ACTION] == NEW and draft.target != draft.reference and ACTION in self.layout.columns:
            problems.append(self.describe(Finding("new_cites", draft.line, self.layout.column(EARLIER))))
        messages = self._build_messages(draft, document)
        are_valid = bool(messages) and all(messages)
        if not problems and not are_valid:
            problems.append(self.describe(Finding("bad_reference", draft.line)))

        kinds = tuple(message.kind for message in draft.messages) or KINDS[known.own.role][:1]
        return MappingResult(
            () if problems else tuple(filter(None, messages)),
            tuple(problems[:PROBLEMS_PER_MESSAGE_MAX]),
            read_reference(document),
            terms.get(TRADE_DATE),
            (Kind.CANCELLATION,) if draft.cancels else kinds,
            document,
        )

    def _list_block_problems(self, draft: Draft) -> list[Problem]:
        """List the problems of all parts of a draft's block, each once."""
        problems = [problem for part in self.list_parts(draft) for problem in self._list_problems(part)]
        if problems:
            return list(dict.fromkeys(problems))
        # Sound rows are rejected too if a faulty row may be theirs: the block would lack a fund.
        if line := self.find_stopping_line(draft):
            values = {"line": str(locate_line("", line)[1])}
            return [self.describe(Finding("block_rejected", draft.line, values=values))]
        return []

    def _build_messages(self, draft: Draft, document: Tree) -> Sequence[Message | None]:
        """Return a draft's messages. A change takes the document's references, and is None if invalid."""
        if draft.cancels:
            return [try_validate(Cancellation, document)]
        if self.identities[draft.line].is_change:
            return [
                try_validate(type(message), message.model_dump() | document) for message in draft.messages
            ]
        return draft.messages

    def is_nameless(self, draft: Draft) -> bool:
        """Tell whether rows have no number or key under which they could be rejected alone."""
        is_keyed = draft.group and REFERENCE not in self.layout.columns and not self.problems
        return REFERENCE not in draft.terms and not is_keyed

    def stops_file(self, draft: Draft) -> bool:
        """Tell whether a fault in some rows rejects the whole file, because their deal is unknown."""
        is_identified = not self.problems and all(
            identifies_deal(self.layout, draft, row) for row in draft.rows
        )
        return self.is_nameless(draft) and not is_identified and (draft.can_be_trade or bool(self.problems))

    def find_stopping_line(self, draft: Draft) -> int | None:
        """Return the line of a faulty row that may belong to a draft's block, if there is one."""
        return self._faulty_rows.find_line([row for part in self.list_parts(draft) for row in part.rows])

    @cached_property
    def _faulty_rows(self) -> FaultyRows:
        found = FaultyRows(self.layout)
        for draft in (one for one in self.drafts if one.can_be_trade):
            found.add_shifted(draft.rows)
            for row in () if self.layout.table.paths else draft.sources:
                questions = self.form.unanswered[row.line].values()
                for asked in (one for one in questions if one.scope is Scope.COLUMN):
                    found.add_stray_cell(row, row.source.cells[locate_column(asked)].text)
            if REFERENCE in draft.terms or draft.successor or not self._list_problems(draft):
                continue
            may_change = self._may_change(draft)
            for row in draft.rows:
                terms = list_sure_terms(self.layout, draft, row, may_change=may_change)
                found.add(row, terms, has_key=not self.is_nameless(draft))
        return found

    def may_change(self, draft: Draft) -> bool:
        """Tell whether rows change an earlier trade, or are rejected because they may reverse one."""
        return draft.can_be_trade and any(map(self._may_change, self.list_parts(draft)))

    def _may_change(self, draft: Draft) -> bool:
        doubts = {one.topic for row in draft.sources for one in self.form.unanswered[row.line].values()}
        doubts |= {one.code for one in draft.errors}
        is_marked = any(row.values[ACTION] != NEW for row in draft.rows)
        return is_marked or self.identities[draft.line].is_change or not doubts.isdisjoint(MAY_REVERSE)

    def iter_last_versions(self) -> Iterator[tuple[Draft, str]]:
        """Yield each number's last version, with a digest of all cells that identifies a resend."""
        earlier = dict[int, str]()
        # A group is represented by its last part that states figures.
        main = (max(parts, key=lambda one: (not one.cancels, one.line)) for parts in self._groups.values())
        drafts = (*(one for one in self.drafts if not one.group), *main)
        for draft in sorted(drafts, key=lambda one: len(self.identities[one.line].history)):
            rows = [row for part in self.list_parts(draft) for row in (*part.sources, *part.removed)]
            cells = [
                sorted(zip(self.headings, (one.written or one.text for one in row.source.cells), strict=True))
                for row in (sorted(rows, key=lambda one: one.line) if draft.group else rows)
            ]
            if self.layout.table.paths:  # its empty columns depend on the file's other trades
                stamps = self._list_stamps(draft)
                cells = [[one for one in row if one[1] and one[0] not in stamps] for row in cells]
                cells.append([(ACTION, row.values[ACTION]) for row in rows])  # the envelope may state it
                # A later file may return to earlier figures, so a correction's time is part of it.
                if VERSION not in self.layout.columns:
                    cells += (
                        [(VERSION, row.values[VERSION])]
                        for row in rows
                        if VERSION in row.values and row.values[ACTION] == AMEND
                    )
            digest = hashlib.sha256(f"{earlier.get(draft.line, '')}{cells!r}".encode()).hexdigest()
            if (later := draft.successor) and later.terms.get(REFERENCE) == draft.terms.get(REFERENCE):
                earlier[later.line] = digest
            else:
                yield draft, digest

    def _list_stamps(self, draft: Draft) -> set[str]:
        """List the envelope's unread paths, such as a message ID, which a resend may change.

        Without a number they may be all that tells two equal trades apart. A rejection may be about them.
        """
        if REFERENCE not in draft.terms or any(map(self._list_problems, self.list_parts(draft))):
            return set()
        unread = (self.headings[at] for at in self.layout.columns.get(IGNORED, ()))
        return {one for one in unread if one.startswith("/")}

    def _list_problems(self, draft: Draft) -> list[Problem]:
        """List a trade's problems. Its errors may only follow from an open question, which goes first."""
        errors = [*map(self.describe, draft.errors)]
        asked = [
            build_question_problem(one, row.line)
            for row in (*draft.sources, *draft.removed)
            for one in self.form.unanswered[row.line].values()
            if not (draft.cancels and one.topic == "minus")  # its side is stated, and its sign is not read
        ]
        if asked and not draft.can_be_trade:
            return [*self.problems] or asked
        unknown = {one.rule for one in errors} & {Rule.UNKNOWN_INSTRUMENT, Rule.UNKNOWN_ACCOUNT}
        if (
            unknown
            and draft.cancels
            and COUNTERPARTY in draft.terms
            and (draft.group or REFERENCE in draft.terms)
        ):
            return [*self.problems] or asked  # it must end its trade now, not wait for the code
        return [*self.problems] or (errors if Rule.UNKNOWN_INSTRUMENT in unknown else asked or errors)

    def iter_blotter_questions(self) -> Iterator[tuple[int, Problem]]:
        """Yield the open questions about a blotter's rows by line, unless an error names the same cell."""
        unanswered = self.form.unanswered
        for row in self.blotter.read if self.blotter else ():
            for one in (unanswered[row.line] | unanswered[(row.block or row).line]).values():
                is_sign = (one.topic, row.values[ACTION]) == ("minus", CANCEL)  # a reversal's is not read
                if not is_sign and one.topic not in declarations.TOPICS:
                    yield row.line, build_question_problem(one, row.line)

    def describe(self, finding: Finding) -> Problem:
        """Turn a finding into a problem at the client's own heading and cell."""
        return describe_cell(self.layout, self.headings, finding)


def _open_layout(
    table: Table,
    known: MasterDataLookup,
    rule: TableRule,
    contract: TableContract,
    *,
    sampled: Sequence[str] | None,
    today: date,
) -> tuple[Layout, StandingAnswers, tuple[Finding, ...]]:
    """Apply a mapping to a table, and find its faults. sampled: the sample's headings."""
    table = _restore_case(table, (*(sampled or ()), *rule.columns))
    headings = list_headings(table)
    fields = {at: rule.columns[one] for at, one in enumerate(headings) if one in rule.columns}
    meanings = {at: FIELDS.get(one, one) for at, one in fields.items()}
    if table.paths:
        table, meanings = apply_mapping(table, rule, meanings)
    table = replace(
        table, kept=table.kept | {at for at, one in meanings.items() if one in (*_NEEDED, VERSION)}
    )
    order = {one: at for at, one in enumerate(dict.fromkeys((*(sampled or ()), *headings)))}
    form = StandingAnswers(
        rule.answers, meanings, dict(enumerate(order[one] for one in headings)), is_sample=sampled is None
    )
    layout = Layout(table, known, form, today, contract)
    return layout, form, (*_check_header(table, rule, sampled or headings),) or (*layout.faults(),)


def _check_header(table: Table, rule: TableRule, sampled: Sequence[str]) -> Iterator[Finding]:
    """Find missing columns. Without a header, the positions count too."""
    if table.paths:  # a document omits an empty value together with its name
        return
    headings = list_headings(table)
    for heading, field in rule.columns.items():
        if heading not in (*headings, SHEET_COLUMN) and field != IGNORED:
            yield Finding("heading_missing", values={"heading": heading})
    old, new = ([one for one in each if one != SHEET_COLUMN] for each in (sampled, headings))
    if old != new and not table.header:
        yield Finding("headings_changed")


def describe_cell(layout: Layout, headings: Sequence[str], finding: Finding) -> Problem:
    """Turn a finding into a problem at a table's own heading and cell."""
    row, at = layout.table.rows_by_line.get(finding.line or 0), finding.column
    if row is None or at is None:
        return build_finding_problem(finding)
    return build_finding_problem(finding, headings[at], row.cells[at].text)


def _restore_case(table: Table, saved: Sequence[str]) -> Table:
    """Spell the headings as the mapping does, so that its columns and answers apply in any letter case."""
    if table.paths:
        return table
    stated = {cell.text for row in table.header for cell in row.cells}
    parts = {part for one in saved for part in (one, *one.split(" / "))}
    missing = {one.casefold(): one for one in sorted(parts - stated)}
    spelled = {one: one if one in parts else missing.get(one.casefold(), one) for one in stated}
    header = (
        replace(row, cells=tuple(replace(cell, text=spelled[cell.text]) for cell in row.cells))
        for row in table.header
    )
    return replace(table, header=tuple(header))


def build_finding_problem(finding: Finding, heading: str = "", cell: str = "") -> Problem:
    """Turn a finding into a problem with the text that the page shows."""
    if own := finding.problem:
        rule, path, text, heading = own.rule, own.path, own.text, heading or own.field
    else:
        usual = next((rule for word, rule in _RULES.items() if word in finding.code), Rule.MALFORMED)
        rule, path = _UNKNOWN.get(finding.code, (usual, ""))
        values = {
            name: CodedText(str(one)) if name == "meaning" else one for name, one in finding.values.items()
        }
        text, cell = CodedText(f"upload_{finding.code}", **values), cell or str(values.get("stated", ""))
        if rule is Rule.UNKNOWN_PARTY:  # only a local code may be the client's own for a known firm
            path += ".lei" if is_lei(cell) else ".bic" if is_bic(cell) and bic.is_valid(cell) else ".local"
    field, line = locate_line(heading or ("row" if finding.line else "file"), finding.line)
    return build_problem(field=field, value=cell, rule=rule, text=text, path=path, line=line)


def build_question_problem(question: Question, line: int | None) -> Problem:
    """Turn an open question into a problem that says how to answer it."""
    if question.scope is Scope.COLUMN:
        text = CodedText("upload_column_open")
    else:
        asked = CodedText(f"ask_{question.topic}", subject=question.subject)
        text = CodedText("upload_question_of_file", question=asked)
        if question.topic not in OF_ONE_FILE:
            options = "|".join(one.value for one in question.options[:_OPTIONS_SHOWN])
            text = CodedText("upload_question_open", question=asked, name=question.name, options=options)
    heading = question.subject if question.scope in (Scope.COLUMN, Scope.UNIT) else "row" if line else "file"
    field, line = locate_line(heading or f"column {int(question.evidence.split()[0]) + 1}", line)
    return build_problem(field=field, value=question.example, rule=Rule.UNSUPPORTED, text=text, line=line)
