"""Reject a bust or correction that would not change the report with the execution that it cites.

ExecRefID (19) names the execution that is wrong, but the totals replace the report of the stated order, day
and asset manager. If that is another report, the broker may mean either: it may be correcting the date, or
its engine may date every message today. So nothing is replaced, and the rejection holds the cited trade.
"""

import sqlite3
from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import date
from typing import Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.identifiers import LinkKind
from canonical.journal.stances import Stance, StanceKind
from canonical.message import ExecutionNotice, Message
from canonical.problems import Rule
from canonical.submission import Submission
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import reject_valid_message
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
    read_stated_day,
)
from node.pipeline.inbound.steps.late_reports import is_undated, list_days_of_execution
from node.pipeline.inbound.steps.rewrite_types import RewriteContext

_EXECUTION, _CORRECTED_EXECUTION = "17", "19"
_CHANGES: Final = (("150", "G"), ("150", "H"), ("20", "1"), ("20", "2"))
_BUSTS: Final = (("150", "H"), ("20", "1"))


class Place(NamedTuple):
    """The asset manager, OrderID (37) and trade date by which a report replaces another."""

    investor: str
    order: str
    day: date | None


def check_cited_execution(sent: RewriteContext, submission: Submission) -> Submission | DirectReply:
    """Pass a bust or correction on, unless it misses the execution that it cites."""
    change, echo = submission.messages[0], sent.ready.echo
    cited, orders = echo.get(_CORRECTED_EXECUTION), list_orders(change, LinkKind.BROKER_ORDER)
    if not (cited and orders) or echo.items().isdisjoint(_CHANGES):
        return submission
    found = find_changed_notice(sent.connection, change, echo)
    target = found.sent if found else None
    dated = change if isinstance(change, ExecutionNotice) else target
    own = Place(
        change.investor.lei or "", min(orders), dated.terms.trade_date if dated else read_stated_day(echo)
    )
    if missed := _list_missed(sent, change, own, cited):
        text = CodedText(
            "cites_other_report", reference=missed[0].reference, day=str(missed[0].terms.trade_date)
        )
        # The totals of a multi-day order may include the cited fill.
        if target and not is_other_order(change, target) and target.block != getattr(change, "block", None):
            missed.append(target)
        return _reject(sent, cited, text, missed)
    if target and _keeps_busted_shares(change, target, echo):
        return _reject(sent, cited, CodedText("bust_keeps_quantity"), [target])
    return submission


def _list_missed(sent: RewriteContext, change: Message, own: Place, cited: str) -> list[ExecutionNotice]:
    """List the reports in force that may have the cited execution, and that the change does not reach."""
    places = dict.fromkeys(_iter_places(sent, change, own, cited))
    # An ExecID recurs, and only a date of its own shows which day's execution the change means.
    if own in places and not is_undated(sent.client, sent.ready.name, sent.ready.echo):
        return []
    found = (_find_report(sent.connection, change, one) for one in places if one != own)
    return [one for one in found if one is not None]


def _iter_places(sent: RewriteContext, change: Message, own: Place, cited: str) -> Iterator[Place]:
    """Yield where the cited ExecID was reported for the change's order, as a report or as an earlier fill."""
    connection, broker = sent.connection, change.broker.lei or ""
    notices = list_executions(connection, (broker, own.investor), own.order, cited)
    for name in (cited, *([add_trade_date(cited, own.day)] if own.day else ())):
        notices += list_notices_named(connection, broker, name)
    for notice in notices:
        for order in list_orders(notice, LinkKind.BROKER_ORDER):
            place = Place(notice.investor.lei or "", order, notice.terms.trade_date)
            if _is_same_order(change, own, notice, place):
                yield place
    for day in list_days_of_execution(
        connection, sent.client, sent.parser.directory, change, sent.ready.echo
    ):
        place = own._replace(day=day)
        report = _find_report(connection, change, place)
        if report is None or _is_same_order(change, own, report, place):
            yield place


def _is_same_order(change: Message, own: Place, report: ExecutionNotice, place: Place) -> bool:
    """Return whether a report is of the change's order. Each number recurs, so most of them must agree."""
    ours, theirs = (list_orders(one, LinkKind.CLIENT_ORDER) for one in (change, report))
    if ours.isdisjoint(theirs) and ((ours and theirs) or own.order != place.order):
        return False
    return sum(one != other for one, other in zip(own, place, strict=True)) <= 1


def _find_report(connection: sqlite3.Connection, change: Message, place: Place) -> ExecutionNotice | None:
    found = find_order_notice(connection, (change.broker.lei or "", place.investor), place.order, place.day)
    return found.sent if found and not found.is_released else None


def _keeps_busted_shares(change: Message, target: ExecutionNotice, echo: Mapping[str, str]) -> bool:
    """Return whether a bust repeats the quantity of the very report whose execution it cancels."""
    cited = echo[_CORRECTED_EXECUTION]
    # With the cited ExecID as its own, it may be the resend of a bust that has become the report.
    if echo.items().isdisjoint(_BUSTS) or cited == echo.get(_EXECUTION):
        return False
    is_same = isinstance(change, ExecutionNotice) and change.block.quantity == target.block.quantity
    return is_same and cited in list_orders(target, LinkKind.EXECUTION)


def _reject(sent: RewriteContext, cited: str, text: CodedText, held: list[ExecutionNotice]) -> DirectReply:
    problem = build_problem(field=_CORRECTED_EXECUTION, value=cited, rule=Rule.STRUCTURE, text=text)
    objections = tuple(Stance(StanceKind.CORRECTS, one.reference) for one in held)
    reply = reject_valid_message(sent.client, sent.ready, problem)
    return replace(reply, objections=objections, has_resolved_objections=True)
