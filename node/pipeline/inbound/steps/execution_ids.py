"""Tell execution reports apart whose ExecID recurs.

FIX asks that an ExecID be unique only within a day, but matching takes a firm's reference only once. If
another day's report has the ExecID E1, a report of 3 August 2027 gets the reference E1-20270803. A resend
arrives at the same reference. Answers to the broker have its own ExecID.
"""

import sqlite3
from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import date
from itertools import count

from canonical.identifiers import LinkKind
from canonical.message import Cancellation, ExecutionNotice, Message
from canonical.submission import Submission
from node.core.store import decrypted_table
from node.pipeline.history.by_reference import find_pending_submissions
from node.pipeline.history.executions import (
    add_trade_date,
    is_other_order,
    list_executions,
    list_notices_named,
    list_orders,
)
from node.pipeline.inbound.steps.cumulative_reports import (
    find_changed_notice,
    find_order_notice,
    is_correction,
    read_stated_day,
)
from node.pipeline.inbound.unknown_codes.supersession import retarget

_EXECUTION, _CORRECTED_EXECUTION, _ORDER = "17", "19", "37"  # only an execution report echoes its order


def with_unique_execution(
    connection: sqlite3.Connection, submission: Submission, echo: Mapping[str, str]
) -> Submission:
    """Give a report a reference that no other execution has, and let it cite only its own order."""
    report = submission.messages[0]
    if (name := name_execution(connection, report, echo)) != report.reference:
        submission = replace(submission, messages=(replace(report, reference=name), *submission.messages[1:]))
    cited = report.cancels if isinstance(report, Cancellation) else report.replaces
    parties = (report.broker.lei or "", report.investor.lei)
    if cited and list_notices_named(connection, parties[0], cited):
        return retarget(submission, cited, resolve_execution(connection, parties, cited, echo))
    return submission


def name_execution(connection: sqlite3.Connection, report: Message, echo: Mapping[str, str]) -> str:
    """Return a report's reference on the ledger: its ExecID, with its trade date if that is taken."""
    day = report.terms.trade_date if isinstance(report, ExecutionNotice) else read_stated_day(echo)
    if day is None and (busted := find_changed_notice(connection, report, echo)) is not None:
        day = busted.sent.terms.trade_date
    if day is None or not isinstance(report, ExecutionNotice | Cancellation):
        return report.reference
    names = _iter_names(report.reference, day)
    return next(one for one in names if not _is_taken(report, _find_holder(connection, report, one), echo))


def _iter_names(execution: str, day: date) -> Iterator[str]:
    yield execution
    yield (dated := add_trade_date(execution, day))
    yield from (f"{dated}-{number}" for number in count(2))  # corrections of one trade date span several days


def _find_holder(connection: sqlite3.Connection, report: Message, name: str) -> Message | None:
    """Find the broker's accepted message with a reference, or else the first that is on its way."""
    broker, investor = report.broker.lei or "", report.investor.lei or ""
    accepted = [one.messages for one in decrypted_table.accepted_with(connection, name, broker, investor)]
    sent = accepted + [*find_pending_submissions(connection, name, broker, report)][::-1]
    named = (one for each in sent for one in each if (one.reference, one.kind) == (name, report.kind))
    return next(named, None)


def _is_taken(report: Message, holder: Message | None, echo: Mapping[str, str]) -> bool:
    """Return whether a reference's holder may be another day's report. Otherwise matching compares them."""
    if holder is None:
        return False
    # A bust or correction has the date of its trade, and not that of the day that has issued its ExecID.
    if not isinstance(report, ExecutionNotice) or not isinstance(holder, ExecutionNotice):
        return is_other_order(report, holder)
    is_other_day = report.terms.trade_date != holder.terms.trade_date
    if is_correction(report, echo):
        return is_other_order(report, holder) or is_other_day or report.block != holder.block
    if is_other_order(report, holder):
        return is_other_day or holder.replaces is not None
    # Order numbers may recur too. But a resend without a date of its own may have got one from its time.
    return is_other_day and (read_stated_day(echo) is not None or report.block != holder.block)


def find_changed_execution(echo: Mapping[str, str]) -> str:
    """Return the ExecID that a report busts or corrects, even an invalid one; empty for any other message."""
    is_change = echo.get("150") in ("G", "H") or echo.get("20") in ("1", "2")
    return echo.get(_CORRECTED_EXECUTION) or echo.get(_EXECUTION, "") if is_change and _ORDER in echo else ""


def list_undated_rivals(
    connection: sqlite3.Connection, parties: tuple[str, str], echo: Mapping[str, str]
) -> list[str]:
    """List the reports of several days that an invalid bust or correction without a date may mean."""
    if read_stated_day(echo) is not None or not (changed := find_changed_execution(echo)):
        return []
    found = list_executions(connection, parties, echo[_ORDER], changed)
    return [one.reference for one in found] if found[1:] else []


def resolve_execution(
    connection: sqlite3.Connection, parties: tuple[str, str | None], cited: str, echo: Mapping[str, str]
) -> str:
    """Return the reference that a bust or correction means by an ExecID. parties: broker, any known investor.

    Unless the ExecID is that of a notice of its own order and trade date, it means that order's notice.
    """
    if not (order := echo.get(_ORDER)):
        return cited
    day, named = read_stated_day(echo), list_notices_named(connection, parties[0], cited)
    of_order = (one for one in named if order in list_orders(one, LinkKind.BROKER_ORDER))
    if any(day in (None, one.terms.trade_date) for one in of_order):
        return cited
    investors = [parties[1]] if parties[1] else [one.investor.lei or "" for one in named]
    own = (find_order_notice(connection, (parties[0], one), order, day) for one in dict.fromkeys(investors))
    return next((one.reference for one in own if one is not None), cited)
