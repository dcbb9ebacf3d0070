"""Process the lines of custodians' statements. A single answer is a statement of one line.

A line about one of our instructions goes on the ledger like a single answer, if it says anything new. Other
lines stay in the received bytes, which only this provider has. A line that is absent means nothing, so each
page is processed as it comes.
"""

import re
import sqlite3
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import islice
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

import structlog

from adapters.bounded_problem import build_problem
from adapters.clock import current_time, epoch_microseconds
from adapters.statement import NO_REFERENCE, StatementLine
from canonical.amounts import plain
from canonical.problems import Problem, Rule
from canonical.settlement.allegement import AllegementReport, SettlementAllegement
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.cancellation_reasons import reports_replacement
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.lifecycle import State
from canonical.settlement.statement import ReportTime, has_ended
from node.core.store import outbox_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedCustodianResponse
from node.pipeline.clients.statement_lines import (
    PREPARED,
    ParsedStatement,
    ParsedStatementLine,
    reject_in_statement,
)
from node.pipeline.funds.custodians import BIC_OF_BANK
from node.pipeline.history.message_state import MessageState, record_message
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.records.notes import CustodianResponseNote
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.settlement.status.allegements import StoredAllegement, receive_allegement
from node.pipeline.settlement.status.custodian_responses import (
    check_cancelled_terms,
    find_own_instruction,
    prepare_answer,
    queue_answer,
    queue_custodian_response,
)
from node.pipeline.statements.statement_doubles import (
    EQUALS_MAX,
    InstructionFinder,
    PossibleDouble,
    can_be_doubled,
    record_double,
)
from node.pipeline.statements.statement_postings import find_edition, take_posting
from node.pipeline.statements.statement_records import StatementRecords
from node.pipeline.statements.statement_statuses import PendingLine

_OWN_FORM: Final = re.compile(r"Y[A-Z0-9]{15}", re.IGNORECASE)  # of the references that the nodes give
_UNKNOWN: Final = "no instruction of yours has this reference: name the one that your answer is about"

log = structlog.get_logger(__name__)


class _ReportedLine(NamedTuple):
    """A line with its answer, if that is readable. statement: the same for all lines of one."""

    line: StatementLine
    answer: CustodianAnswer | None
    statement: str
    as_of: ReportTime | None
    is_posting: bool


class StatementProcessor:
    """Stores what statements say. Every step can be repeated, as after a crash. Writer thread only."""

    def __init__(self, parser: Callable[[], MessageParser], deliveries: DeliveryRouter) -> None:
        self._parser, self._deliveries = parser, deliveries
        self._queued = _QueuedAnswers()
        self._finders = dict[str, tuple[object, InstructionFinder]]()  # by client, with their statement

    def begin_batch(self) -> None:
        """Forget the outbox, which changes between transactions."""
        self._queued = _QueuedAnswers()

    def take(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: int,
        item: ParsedStatement | ParsedStatementLine,
    ) -> DirectReply | None:
        """Process a line, or the page after its lines; return the rejection of a line that is unreadable."""
        records = StatementRecords(connection, client.name, raw)
        if isinstance(item, ParsedStatement):
            if item.allegement is not None:
                self._take_allegement(connection, client, item.allegement)
            self._record_page(records, client, item)
            return None
        page = item.page
        # A posting by trade date or contract proves no settlement.
        if page.has_postings and not page.proves_settlement:
            return None
        reported = _ReportedLine(item.line, item.read.answer, page.statement, page.as_of, page.has_postings)
        record = self._identify(records, client, reported)
        if not isinstance(record, InstructionRecord):
            return reject_in_statement(client, page, item.source, [record], item.line) if record else None
        if page.has_postings and not client.settings.statements_only:
            _review_settlement(records, record, item)
        elif item.read.answer is None:
            problems = [
                build_problem(
                    field=f"{item.line.place} ({one.field})", value=one.value, rule=one.rule, text=one.text
                )
                for one in item.read.problems
            ]
            return reject_in_statement(client, item.page, item.source, problems, item.line)
        elif problem := check_cancelled_terms(record, item.read.answer, item.read.confirms):
            return reject_in_statement(client, page, item.source, [problem], item.line)
        else:
            self._take_own_line(records, client, record, item)
        return None

    def take_single(
        self, connection: sqlite3.Connection, client: Client, raw: int, item: ParsedCustodianResponse
    ) -> Problem | None:
        """Process a single answer; return a problem if it does not fit an instruction of its sender's."""
        answer, line = (
            item.answer,
            item.line or StatementLine("", "", {}, None, is_settlement=True, problems=()),
        )
        line = replace(
            line,
            reference="" if answer.about.upper() == NO_REFERENCE else answer.about,
            is_settlement=line.is_settlement and not item.is_claim,
        )
        is_posting = answer.settled is not None
        as_of = None if is_posting else ReportTime.parse(item.echo.get(PREPARED, ""))
        reported = _ReportedLine(line, answer, f"{raw} {item.source}", as_of, is_posting)
        record = self._identify(StatementRecords(connection, client.name, raw), client, reported)
        if not isinstance(record, InstructionRecord):
            return record
        if problem := check_cancelled_terms(record, answer, item.confirms):
            return problem
        queue_custodian_response(connection, client, record, item)
        return None

    def _identify(
        self, records: StatementRecords, client: Client, reported: _ReportedLine
    ) -> InstructionRecord | Problem | None:
        """Return the instruction that a line is about. None means other business, which may be a double."""
        connection, reference = records.connection, reported.line.reference
        # A claim or corporate action may cite the instruction that it follows from, and must not change it.
        if not reported.line.is_settlement:
            return None
        if reference and (record := find_own_instruction(connection, self._deliveries, client, reference)):
            return record
        self._take_other_line(records, client, reported)
        # The answer may be mistyped, or be about an instruction that was lost or went to another bank.
        if _OWN_FORM.fullmatch(reference) or (reference and find_instruction(connection, reference)):
            return Problem(field="about", value=reference, rule=Rule.UNKNOWN_REFERENCE, text=_UNKNOWN)
        return None

    def _take_allegement(
        self, connection: sqlite3.Connection, client: Client, allegement: SettlementAllegement
    ) -> None:
        sender = (client.settings.bic or "")[:BIC_OF_BANK] or client.name
        report = AllegementReport(
            custodian=client.name, sender=sender, received=epoch_microseconds(), allegement=allegement
        )
        received = StoredAllegement(current_time(self._get_zone()).date(), report)
        receive_allegement(connection, self._parser().directory.state.now, client.institution.lei, received)

    def _record_page(self, records: StatementRecords, client: Client, item: ParsedStatement) -> None:
        if item.page is not None and item.page.has_postings and client.settings.statements_only:
            find_edition(records, item.page)
        if item.page is not None and item.page.is_last:
            self._finders.pop(client.name, None)
        key, echo = (item.source, client.name, MessageState.RECORDED), {"@message": item.message}
        record_message(records.connection, *key, mapping="", echo=echo, raw=records.raw)
        log.info("statement_received", client=client.name, type=item.message[:35], lines=item.lines)

    def _take_own_line(
        self, records: StatementRecords, client: Client, record: InstructionRecord, item: ParsedStatementLine
    ) -> None:
        """Queue the answer that a line about one of our instructions adds, if any."""
        connection, read = records.connection, item.read
        assert read.answer is not None, "the caller has checked it"
        confirms = read.confirms
        # A reversal may be booked in the opposite direction, with the parties exchanged.
        if read.answer.takes_back and confirms and confirms.movement != record.instruction.movement:
            confirms = replace(confirms, movement=None, delivering=None, receiving=None)
        response = ParsedCustodianResponse(
            "", item.source, {}, read.answer, read.before, confirms, read.quantity
        )
        line = prepare_answer(connection, client, record, response)
        answers = (*record.answers, *self._queued.list_about(connection, record))
        if not item.page.has_postings:
            answer = PendingLine(records, record, answers, item.page, self._get_zone()).take(line)
        else:
            answer = take_posting(records, item, line, answers) if line.settled is not None else None
        if answer is not None:
            queue_answer(connection, record.institution, answer)

    def _take_other_line(self, records: StatementRecords, client: Client, item: _ReportedLine) -> None:
        """Record a line of other origin if it equals one of our instructions, or has ended."""
        line, answer, terms = item.line, item.answer, item.line.terms
        reference = line.reference or next(iter(line.custodian_references.values()), "")
        if not reference and terms is None:
            return
        # The custodian's own reference comes first: it may give all faxes one placeholder as the owner's.
        name = f"other {next(iter(line.custodian_references.values()), reference)}"
        if not reference and terms is not None:
            name += " ".join(plain(one) if isinstance(one, Decimal) else str(one) for one in terms)
        double = PossibleDouble((), reference or NO_REFERENCE, item.is_posting, 0, item.as_of)
        # The successors of a replaced line can double our instruction as the line itself could.
        if answer and (answer.takes_back or has_ended(answer.statuses)) and not reports_replacement(answer):
            record_double(records, name, double)
        elif equal := tuple(islice(self._iter_doubled(records.connection, client, item), EQUALS_MAX)):
            record_double(records, name, double._replace(instructions=equal))
            if double.has_settled:  # the posting takes the place of the pending line
                record_double(records, name, PossibleDouble((), double.other_reference))

    def _iter_doubled(
        self, connection: sqlite3.Connection, client: Client, item: _ReportedLine
    ) -> Iterator[str]:
        """Yield the instructions that equal a line, and have settled or still can."""
        if item.line.terms is None:
            return
        statement = (item.statement, item.as_of)
        if client.name not in self._finders or self._finders[client.name][0] != statement:
            counterparties = self._parser().partners(client.institution)
            self._finders[client.name] = statement, InstructionFinder(client.institution.lei, counterparties)
        day = item.as_of.day if item.as_of else current_time(self._get_zone()).date()
        for reference in self._finders[client.name][1].iter_equal(connection, item.line.terms, day):
            if (record := find_instruction(connection, reference)) is not None and can_be_doubled(record):
                yield reference

    def _get_zone(self) -> ZoneInfo:
        return ZoneInfo(self._parser().directory.network.time_zone)


def _review_settlement(
    records: StatementRecords, record: InstructionRecord, item: ParsedStatementLine
) -> None:
    """Record a posting of a cancelled instruction for which no confirmation has come, or its reversal."""
    if record.progress.state is State.CANCELLED and not record.progress.has_moved:
        own, is_reversal = record.instruction.reference, item.read.answer and item.read.answer.takes_back
        record_double(records, own, PossibleDouble(() if is_reversal else (own,), has_settled=True))
        record_double(records, own, PossibleDouble(()))


class _QueuedAnswers:
    """The answers that await their place on the ledger. Valid within one transaction."""

    def __init__(self) -> None:
        self._last = 0
        self._rows = defaultdict[str, list[int]](list)

    def list_about(
        self, connection: sqlite3.Connection, record: InstructionRecord
    ) -> Sequence[CustodianAnswer]:
        """List those about an instruction or its cancellation, in order."""
        for row, about in outbox_table.list_answered_references(connection, self._last):
            self._rows[about].append(row)
            self._last = row
        own = record.instruction.reference
        rows = sorted((*self._rows.get(own, ()), *self._rows.get(cancellation_reference(own), ())))
        bodies = (outbox_table.read_body(connection, row) for row in rows)
        return [CustodianResponseNote.model_validate_json(body).answer for body in bodies]
