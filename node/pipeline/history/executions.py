"""Find the execution reports that an ExecID may mean. It and the OrderID may both recur on another day."""

import sqlite3
from datetime import date
from typing import Final

from canonical.contracts.facade import relationship
from canonical.identifiers import LinkKind
from canonical.message import ExecutionNotice, Message
from node.pipeline.history.by_reference import find_pending_submissions, find_submissions
from node.pipeline.history.sides import find_linked_sides

ORDER_LINKS: Final = (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER)
_STEM_CHARACTERS: Final = 50  # leaves room for a date and a number
_DAYS_MAX: Final = 5  # a change of an older trade must state its date


def add_trade_date(execution: str, day: date) -> str:
    """Return the reference of a report whose ExecID is taken, such as E1-20270803."""
    return f"{execution[:_STEM_CHARACTERS]}-{day:%Y%m%d}"


def list_notices_named(connection: sqlite3.Connection, broker: str, reference: str) -> list[ExecutionNotice]:
    """List a broker's notices with a reference, to any counterparty, the latest first."""
    sent = (one for messages in find_submissions(connection, reference, broker) for one in messages)
    return [one for one in sent if isinstance(one, ExecutionNotice) and one.reference == reference]


def list_executions(
    connection: sqlite3.Connection, parties: tuple[str, str], order: str, execution: str
) -> list[ExecutionNotice]:
    """List the notices with an OrderID and an ExecID, one for each trade date. parties: broker, investor."""
    sides = find_linked_sides(connection, relationship(*parties), LinkKind.BROKER_ORDER, order)
    pending = (one for each in find_pending_submissions(connection, order, parties[0]) for one in each)
    days = {one.terms.trade_date for one in sides}
    days |= {one.terms.trade_date for one in pending if isinstance(one, ExecutionNotice)}
    recent = sorted(days, reverse=True)[:_DAYS_MAX]
    found = dict[date, ExecutionNotice]()
    for name in (*(add_trade_date(execution, day) for day in recent), execution):
        for one in list_notices_named(connection, parties[0], name):
            if one.investor.lei == parties[1] and order in list_orders(one, LinkKind.BROKER_ORDER):
                found.setdefault(one.terms.trade_date, one)
    return [*found.values()]


def list_cited(
    connection: sqlite3.Connection, change: Message, order: str, execution: str
) -> list[ExecutionNotice]:
    """List the notices that a bust or correction may cite: those with its ClOrdID, if there are any."""
    found = list_executions(
        connection, (change.broker.lei or "", change.investor.lei or ""), order, execution
    )
    return [one for one in found if not is_other_order(change, one)] or found


def is_other_order(one: Message, other: Message) -> bool:
    """Return whether two reports have different order numbers of the broker, or of the client."""
    pairs = ((list_orders(one, kind), list_orders(other, kind)) for kind in ORDER_LINKS)
    return any(ours and theirs and ours.isdisjoint(theirs) for ours, theirs in pairs)


def list_orders(report: Message, kind: LinkKind) -> set[str]:
    """List a report's order numbers of one kind."""
    return {link.value for link in report.links if link.kind is kind}
