"""Give each report a reference of its own on the ledger.

FIX asks that an ExecID be unique only within a day, but matching takes a firm's reference only once. If
another day's report has the ExecID E1, a report of 3 August 2027 gets the reference E1-20270803. A resend
arrives at the same reference. Answers to the broker have its own ExecID.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from itertools import count
from typing import Final

from canonical.message import ExecutionNotice, Kind, Message
from node.core.store import decrypted_table
from node.pipeline.executions.reader import load_execution
from node.pipeline.executions.records import Execution, read_order
from node.pipeline.history.message_state import list_echoes
from node.pipeline.history.pending_submissions import find_pending

_STEM_CHARACTERS: Final = 50  # leaves room for a date and a number


def choose_reference(connection: sqlite3.Connection, report: Message, execution: Execution) -> str:
    """Return a report's ExecID, with its trade date if another report has that reference."""
    if not execution.days:
        return report.reference

    def is_free(name: str) -> bool:
        if (holder := find_holder(connection, report, name, of_any_kind=execution.is_change)) is None:
            return True
        return not _is_other_report(report, execution, holder[0], find_record(connection, holder[1]))

    return next(filter(is_free, _iter_names(report.reference, execution.days[0])))


def add_trade_date(exec_id: str, day: date) -> str:
    """Return the reference of a report whose ExecID is taken, such as E1-20270803."""
    return f"{exec_id[:_STEM_CHARACTERS]}-{day:%Y%m%d}"


def find_holder(
    connection: sqlite3.Connection, report: Message, name: str, *, of_any_kind: bool = False
) -> tuple[Message, str] | None:
    """Find the broker's accepted message with a reference, or else the first queued one, with its source.

    of_any_kind: a notice or a cancellation, since a change may become either.
    """
    kinds = (Kind.EXECUTION_NOTICE, Kind.CANCELLATION) if of_any_kind else (report.kind,)
    broker, investor = report.broker.lei or "", report.investor.lei or ""
    queued = [
        one for one in find_pending(connection, broker, name) if one.messages[0].investor.lei == investor
    ]
    for each in (*decrypted_table.accepted_with(connection, name, broker, investor), *reversed(queued)):
        for one in each.messages:
            if one.reference == name and one.kind in kinds:
                return one, each.source
    return None


def find_record(connection: sqlite3.Connection, source: str) -> Execution | None:
    """Find the record of a submitted report; None unless this node has read it."""
    return next(filter(None, map(load_execution, list_echoes(connection, source))), None)


def _iter_names(exec_id: str, day: date) -> Iterator[str]:
    yield exec_id
    yield (dated := add_trade_date(exec_id, day))
    yield from (f"{dated}-{number}" for number in count(2))  # corrections of one trade date span several days


def _is_other_report(
    report: Message, execution: Execution, holder: Message, record: Execution | None
) -> bool:
    """Return whether a reference's holder may be another day's report. Otherwise matching compares them."""
    # A bust or correction has the date of its trade, and not that of the day that has issued its ExecID.
    if record is not None and (execution.is_change or record.is_change):
        return not execution.repeats(record.content, record.sent_on)
    is_other_order = execution.order.has_other_numbers(read_order(holder))
    if not isinstance(report, ExecutionNotice) or not isinstance(holder, ExecutionNotice):
        return is_other_order or report.kind is not holder.kind
    is_other_day = report.terms.trade_date != holder.terms.trade_date
    if execution.is_change:
        return is_other_order or is_other_day or report.block != holder.block
    if is_other_order:
        return is_other_day or holder.replaces is not None
    # Order numbers may recur too. But a resend without a date of its own may have got one from its time.
    return is_other_day and (execution.is_dated or report.block != holder.block)
