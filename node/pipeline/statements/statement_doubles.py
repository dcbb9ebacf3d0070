"""Find and record the lines of a custodian's statements by which a trade may settle twice.

Either the custodian still lists an instruction that is cancelled here, whose replacement may have left. Or a
line of other origin equals one of our instructions, as when a desk has also sent it by fax. Only the
custodian can tell, so the firm's work queue asks a person, and nothing is cancelled or held.

A line equals an instruction that has settled or still can if account, security, direction, quantity and trade
date are the same. Without a trade date, the settlement date is compared. Its item ends when a statement
reports the line as cancelled, rejected or reversed, or when our instruction is cancelled. The item of a
cancelled instruction ends with the custodian's cancellation, reversal or confirmation. A user can dismiss
either.
"""

import datetime
import json
import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Final, NamedTuple

from pydantic import TypeAdapter

from adapters.statement import LineTerms
from canonical.settlement.answer import Stage
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.statement import Order, ReportTime, has_stage
from node.core.store.position_key import digest_position
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.settlement.records.holds import HoldReason
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.statements.statement_records import StatementRecords, list_labelled

EQUALS_MAX: Final = 5  # instructions that are recorded for one line
_TRADE_DAYS_MAX: Final = 14  # before its settlement date, for a line without a trade date
_OPEN: Final = "@possible double"
_Position = dict[tuple[str, Decimal], list[tuple[str, datetime.date]]]


class PossibleDouble(NamedTuple):
    """A line that may settle a trade twice. instructions: ours; none once the line has ended.

    other_reference: the name of a line of other origin; None if the line is our cancelled instruction.
    answers: how many that instruction had by then. as_of: of a pending line of other origin.
    """

    instructions: tuple[str, ...]
    other_reference: str | None = None
    has_settled: bool = False
    answers: int = 0
    as_of: ReportTime | None = None


_DOUBLE: Final = TypeAdapter(PossibleDouble)


def record_double(records: StatementRecords, name: str, double: PossibleDouble) -> None:
    """Store the latest report about a line. name: the same in all statements that list it."""
    stored = records.load("double", name, double.has_settled)
    last = _DOUBLE.validate_json(stored) if stored else None
    if last is not None and last.as_of is not None and double.as_of is not None:
        order = double.as_of.compare(last.as_of)
        # A statement by status may list a cancelled transaction under its last matching status too.
        if order is Order.EARLIER or (order is Order.SAME and not last.instructions):
            return
    # The period of a posting may be reported again after its reversal.
    if double == last or (last is not None and double.has_settled and not last.instructions):
        return
    label = _OPEN if double.instructions else ""
    records.save(_DOUBLE.dump_json(double).decode(), "double", name, double.has_settled, label=label)


def end_double(records: StatementRecords, name: str) -> None:
    """Record that the custodian reports one of our instructions as cancelled, if it had listed it as live."""
    if records.load("double", name, False) is not None:  # noqa: FBT003 - a part of the key
        record_double(records, name, PossibleDouble(()))


def list_doubles(connection: sqlite3.Connection, client: str) -> Iterator[tuple[str, PossibleDouble]]:
    """Yield a key and the record of each of a custodian's lines that it has not reported as ended."""
    return ((key, _DOUBLE.validate_json(text)) for key, text in list_labelled(connection, client, _OPEN))


def find_exposed(connection: sqlite3.Connection, double: PossibleDouble) -> InstructionRecord | None:
    """Load the instruction that a line may still double; None if that danger has passed."""
    for record in filter(None, (find_instruction(connection, one) for one in double.instructions)):
        if double.other_reference is not None:
            if can_be_doubled(record):
                return record
        # An instruction that is live again, or has settled, is in the queue by its own state.
        elif record.progress.state is State.CANCELLED:
            later = (one for answer in record.answers[double.answers :] for one in answer.statuses)
            if double.has_settled or not has_stage(later, Stage.CANCELLED):
                return record
    return None


def can_be_doubled(record: InstructionRecord) -> bool:
    """Return whether an instruction has settled or still can. A dismissed one is sent by other means."""
    if record.hold is not None and record.hold.reason is HoldReason.DISMISSED:
        return False
    return not record.progress.is_dead or record.progress.has_moved


class InstructionFinder:
    """Finds a firm's instructions by a line's terms. It reads each position once, for one statement."""

    def __init__(self, lei: str, counterparties: Sequence[str]) -> None:
        self._lei, self._counterparties = lei, counterparties
        self._positions = dict[tuple[str, str, datetime.date], _Position]()

    def iter_equal(
        self, connection: sqlite3.Connection, terms: LineTerms, day: datetime.date
    ) -> Iterator[str]:
        """Yield those with the line's account, security, direction and quantity. day: the statement's.

        The trade date must be equal too or, if the line states none, the settlement date.
        """
        last = (terms.settlement_date or day).toordinal()
        before = map(datetime.date.fromordinal, range(max(1, last - _TRADE_DAYS_MAX), last + 1))
        for traded in [terms.trade_date] if terms.trade_date else before:
            key = terms.movement.value, terms.security, traded
            if key not in self._positions:
                self._positions[key] = self._load(connection, *key)
            for reference, due in self._positions[key].get((terms.account, terms.quantity), ()):
                if terms.trade_date or terms.settlement_date in (None, due):
                    yield reference

    def _load(
        self, connection: sqlite3.Connection, movement: str, security: str, day: datetime.date
    ) -> _Position:
        keys = [digest_position(self._lei, one, movement, security, str(day)) for one in self._counterparties]
        query = """SELECT expand(instruction) FROM main.instruction
            WHERE position_key IN (SELECT value FROM json_each(?))"""
        found: _Position = defaultdict(list)
        for (text,) in fetch_all(connection, declare(query, "instruction"), json.dumps(keys)):
            one = SettlementInstruction.model_validate_json(text)
            found[one.own_account, one.quantity].append((one.reference, one.terms.settlement_date))
        return found
