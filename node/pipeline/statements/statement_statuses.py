"""Turn a pending line about one of our instructions into an answer, if it is new and not outdated.

A line is outdated if its statement is older than an answer, or than another statement that lists the
instruction. A line without a time is also outdated by any answer of its date but a receipt. An answer's time
is its :98a::PREP, else its arrival in the network's zone. Of several statuses, the trade shows the most
urgent one.
"""

import datetime
import json
import sqlite3
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple
from zoneinfo import ZoneInfo

from pydantic import TypeAdapter

from adapters.statement import StatementPage
from canonical.settlement.answer import STATUSES_MAX, CustodianAnswer, CustodianStatus, Stage
from canonical.settlement.cancellation_reasons import reports_replacement
from canonical.settlement.identifiers import release_reference
from canonical.settlement.lifecycle import State, progress_of
from canonical.settlement.statement import (
    POSTING_PREFIX,
    STATUS_PREFIX,
    Order,
    ReportTime,
    can_outdate,
    has_ended,
    has_stage,
    list_current,
    merge_statuses,
)
from node.core.store.archive_table import read_time_at
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.statement_lines import ABOUT, PREPARED
from node.pipeline.settlement.records.records import InstructionRecord, load_responses
from node.pipeline.statements.statement_doubles import PossibleDouble, end_double, record_double
from node.pipeline.statements.statement_records import StatementRecords


class _Listing(NamedTuple):
    """The latest statement that has listed an instruction, changed or not, and its statuses so far."""

    as_of: ReportTime
    statuses: tuple[CustodianStatus, ...]


_LISTING = TypeAdapter(_Listing)


class PendingLine:
    """A pending line, with the instruction that it names. answers: all earlier ones, also queued ones."""

    def __init__(
        self,
        records: StatementRecords,
        record: InstructionRecord,
        answers: Sequence[CustodianAnswer],
        page: StatementPage,
        zone: ZoneInfo,
    ) -> None:
        assert page.as_of is not None, "a page without a date is rejected"
        self._records, self._record, self._answers = records, record, answers
        self._as_of, self._is_whole, self._zone = page.as_of, page.is_whole, zone
        self._replay = partial(
            progress_of, record.instruction, is_cancel_requested=record.is_cancel_requested
        )

    def take(self, line: CustodianAnswer) -> CustodianAnswer | None:
        """Record the line, and return the answer for the ledger; None if the line changes nothing."""
        answer = self._take_if_current(line)
        # No later status outdates a replacement: it may be a successor's, or only say "already cancelled".
        if answer is None and reports_replacement(line) and not any(map(reports_replacement, self._answers)):
            return replace(line, reference=STATUS_PREFIX + self._as_of.format())
        return answer

    def _take_if_current(self, line: CustodianAnswer) -> CustodianAnswer | None:
        """Record the line and return its answer, unless it is repeated or a later report outdates it."""
        stored = self._records.load("listed", line.about)
        last = _LISTING.validate_json(stored) if stored else None
        order = self._as_of.compare(last.as_of) if last is not None else Order.LATER
        # A later statement has listed the instruction. If its status was unchanged, only this record says so.
        if order in (Order.EARLIER, Order.UNKNOWN):
            return None
        beside = last.statuses if last is not None and order is Order.SAME else ()
        listed = tuple(dict.fromkeys((*beside, *line.statuses)))[-STATUSES_MAX:]
        if listed != beside:
            self._records.save(
                _LISTING.dump_json(_Listing(self._as_of, listed)).decode(), "listed", line.about
            )
        # The statement was sent again. It must not undo what has come since, such as a partial settlement.
        elif all(any(one in answer.statuses for answer in self._answers) for one in line.statuses):
            return None

        self._review_double(line, listed)
        answer = self._find_change(line, beside)
        if answer is None:
            return None
        outdating = [one for one in self._answers if can_outdate(one, line.statuses)]
        # Without a time, a statement may be older than any answer of its day. The next one will be later.
        return None if {Order.EARLIER, Order.UNKNOWN} & set(self._compare(outdating)) else answer

    def _review_double(self, line: CustodianAnswer, listed: Sequence[CustodianStatus]) -> None:
        """Record that the custodian still lists a cancelled instruction as live, or no longer does."""
        own = self._record.instruction.reference
        if has_stage(listed, Stage.CANCELLED) or (line.about == own and has_ended(listed)):
            end_double(self._records, own)
        elif line.about == own and self._record.progress.state is State.CANCELLED:
            cancellations = [one for one in self._answers if has_stage(one.statuses, Stage.CANCELLED)]
            # Its replacement may settle too, so a person is asked unless the statement is provably older.
            if Order.EARLIER not in self._compare(cancellations):
                record_double(self._records, own, PossibleDouble((own,), answers=len(self._answers)))

    def _find_change(
        self, line: CustodianAnswer, beside: Sequence[CustodianStatus]
    ) -> CustodianAnswer | None:
        """Return an answer with all statuses that are in force after the line, if it changes them."""
        before = self._replay(self._answers)
        # No status changes a settled instruction: only a reversal does.
        if before.state is State.SETTLED:
            return None
        current = list_current(one for one in self._answers if one.about == line.about)
        kept = [one for one in current if one in beside] if self._is_whole else current
        # A page that only repeats a status replaces none: the others may follow on the next page.
        if all(one in kept for one in line.statuses):
            statuses = merge_statuses((), kept)
        else:
            statuses = merge_statuses(kept, line.statuses, beside)
        answer = replace(line, reference=STATUS_PREFIX + self._as_of.format(), statuses=tuple(statuses))
        is_new = any(one not in current for one in line.statuses)
        return answer if is_new or self._replay((*self._answers, answer)) != before else None

    def _compare(self, answers: Sequence[CustodianAnswer]) -> Iterator[Order]:
        """Yield how the statement's time compares with that of each answer."""
        for answer in answers:
            if answer.settled is not None and answer.reference.startswith(POSTING_PREFIX):
                # The rest of a partial settlement is pending on the day of its posting.
                is_earlier = self._as_of.day < (answer.settled.settled_on or self._as_of.day)
                yield Order.EARLIER if is_earlier else Order.LATER
            elif answer.reference.startswith(STATUS_PREFIX):
                if (time := ReportTime.parse(answer.reference.removeprefix(STATUS_PREFIX))) is not None:
                    yield self._as_of.compare(time)
            else:
                yield from map(self._as_of.compare, self._list_times(answer))

    def _list_times(self, answer: CustodianAnswer) -> list[ReportTime]:
        """List when a single answer was prepared. Without that, its arrival or its ledger time stands in."""
        connection = self._records.connection
        if arrivals := _list_arrivals(connection, self._records.client, answer):
            return [ReportTime.parse(prepared or "") or self._convert(at) for prepared, at in arrivals]
        stored = load_responses(connection, self._record.institution, self._record.instruction.reference)
        return [
            self._convert(read_time_at(connection, one.position)) for one in stored if one.answer == answer
        ]

    def _convert(self, microseconds: int) -> ReportTime:
        moment = datetime.datetime.fromtimestamp(microseconds // 1_000_000, self._zone)
        return ReportTime(moment.date(), moment.time())


def _list_arrivals(
    connection: sqlite3.Connection, client: str, answer: CustodianAnswer
) -> list[tuple[str | None, int]]:
    """List the stated time of preparation and the time of arrival of each message with an answer."""
    query = f"""SELECT echo, received FROM submission CROSS JOIN raw ON raw.id = submission.raw
        WHERE submission.client = ? AND reference = ? AND reference <> '' AND fate = 'recorded'
        AND echo ->> '$."{ABOUT}"' IN (?, ?)"""  # noqa: S608 - a constant
    statement = declare(query, "submission raw")
    rows = fetch_all(
        connection, statement, client, answer.reference, answer.about, release_reference(answer.about)
    )
    return [(json.loads(echo).get(PREPARED), received) for echo, received in rows]
