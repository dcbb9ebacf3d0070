"""Handle cumulative execution reports, each of which replaces the previous one for its order.

A broker sends a report for every fill, correction and end of an order. The first that ends the order is the
block's execution notice. A later one that differs, because a fill was cancelled or the order continued,
replaces that notice; an identical one is dropped.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from typing import NamedTuple

from canonical.contracts.facade import Half, Values, block_values, relationship, without_internals
from canonical.identifiers import LinkKind
from canonical.message import Cancellation, ExecutionNotice, Kind, Message, Role
from canonical.source import Source
from canonical.submission import Submission
from canonical.trade import Terms
from node.pipeline.history.by_reference import find_pending_submissions
from node.pipeline.history.sides import find_linked_sides, list_superseded


class BlockNotice(NamedTuple):
    """The reference, terms and figures of the latest execution notice for an order."""

    reference: str
    terms: Terms
    block: Values


def link_earlier_report(connection: sqlite3.Connection, submission: Submission) -> Submission | None:
    """Point a report at the execution notice that it replaces or cancels; None if it adds nothing.

    A report that cites an earlier one can only change a submitted notice: the order is still open.
    """
    message = submission.messages[0]
    before = _notice_in_force(connection, message)
    if isinstance(message, ExecutionNotice):
        if before is None or before.reference == message.reference:
            return submission if before is not None or message.replaces is None else None
        if (before.terms, before.block) == (message.terms, block_values(message.block)):
            return None
        update = {"replaces": before.reference}
    elif isinstance(message, Cancellation):
        if before is None:
            return None
        update = {"cancels": before.reference}
    else:
        return submission
    told = (message.model_copy(update=update), *submission.messages[1:])
    return submission.model_copy(update={"messages": told})


def _notice_in_force(connection: sqlite3.Connection, message: Message) -> BlockNotice | None:
    """Find the notice in force for a message's order."""
    order = next((link.value for link in message.links if link.kind is LinkKind.BROKER_ORDER), None)
    if order is None:
        return None
    day = message.terms.trade_date if isinstance(message, ExecutionNotice) else None
    return find_order_notice(connection, (message.broker.lei or "", message.investor.lei or ""), order, day)


def find_order_notice(
    connection: sqlite3.Connection, parties: tuple[str, str], order: str, day: date | None
) -> BlockNotice | None:
    """Find an order's notice in force: a pending one first, else on the ledger. parties: broker, investor."""
    for said in _on_the_way(connection, parties, order):
        if isinstance(said, Cancellation):
            return None
        if isinstance(said, ExecutionNotice) and day in (None, said.terms.trade_date):
            return BlockNotice(said.reference, said.terms, block_values(said.block))
    found = [
        notice
        for notice in _notices_on_ledger(connection, relationship(*parties), order)
        if day in (None, notice.terms.trade_date)
    ]
    return found[-1] if found else None


def _on_the_way(connection: sqlite3.Connection, parties: tuple[str, str], order: str) -> Iterator[Message]:
    """Yield the pending messages about an order, latest first."""
    for messages in find_pending_submissions(connection, order, parties[0]):
        if messages[0].investor.lei != parties[1]:
            continue
        for said in reversed(messages):
            if any(link.kind is LinkKind.BROKER_ORDER and link.value == order for link in said.links):
                yield said


def _notices_on_ledger(connection: sqlite3.Connection, between: str, order: str) -> Iterator[BlockNotice]:
    """Yield the notices in force about an order, the oldest first.

    If an allocation report repeats a notice, its figures may be the later ones, but it is never replaced.
    """
    for half in find_linked_sides(connection, between, LinkKind.BROKER_ORDER, order):
        yield from _iter_superseded_notices(half, list_superseded(connection, half))
        reports = {one.source.raw for one in half.statements if one.source.kind is Kind.CONFIRMATION}
        bare = [one for one in half.statements if one.block and one.source.raw not in reports]
        for statement in half.statements if half.role is Role.BROKER else ():
            if statement.source.kind is Kind.EXECUTION_NOTICE and statement.block is not None:
                own = bare[-1] if bare and statement.source.raw in reports else statement
                block = own.block or {}
                is_equal = all(block[name] == statement.block[name] for name in ("quantity", "price"))
                latest = own if is_equal else statement
                yield BlockNotice(own.source.reference, latest.terms, without_internals(latest.block or {}))


def _iter_superseded_notices(side: Half, superseded: list[Source]) -> Iterator[BlockNotice]:
    """Yield the notices that stand for the broker's consent to an amendment, with the amended figures."""
    block = next((one.block for one in side.statements if one.block), None)
    for source in superseded:
        if source.kind is Kind.EXECUTION_NOTICE:
            yield BlockNotice(source.reference, side.terms, without_internals(block or {}))
