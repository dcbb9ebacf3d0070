"""Find the unknown codes for which a trade's corrections and cancellations wait."""

import sqlite3
from collections.abc import Iterator, Sequence

from canonical.contracts.facade import Half, relationship
from node.pipeline.history.by_reference import find_submissions
from node.pipeline.history.sides import find_sides_by_reference
from node.pipeline.history.waiting_messages import CorrectedTrade, WaitingMessage
from node.pipeline.trade_view.trade_summary import TradeSummary


def list_delaying_codes(
    connection: sqlite3.Connection, trade: TradeSummary, waiting: Sequence[WaitingMessage]
) -> set[str]:
    """Return the codes of a trade's corrections, and of the messages that these follow. waiting: in order."""
    codes, names = set[str](), set[str]()
    for one in reversed(waiting):
        if not names.isdisjoint(one.outline.names) or _corrects(connection, one, trade):
            codes.update(each.code for each in one.codes)
            names |= one.outline.names
    return codes


def _corrects(connection: sqlite3.Connection, message: WaitingMessage, trade: TradeSummary) -> bool:
    target = message.corrects
    if target is None or (target.broker, target.investor) != (trade.broker, trade.investor):
        return False
    return any(trade.id in (side.id, side.other) for side in _iter_corrected_sides(connection, target))


def _iter_corrected_sides(connection: sqlite3.Connection, trade: CorrectedTrade) -> Iterator[Half]:
    """Yield the sides that have one of the sender's references, of a message or of a fund in it."""
    between = relationship(trade.broker, trade.investor)
    for name in trade.references:
        sides = list(find_sides_by_reference(connection, between, trade.role, name))
        for first, *_ in find_submissions(connection, name, trade.sender) if not sides else ():
            if (first.broker.lei, first.investor.lei) == (trade.broker, trade.investor):
                sides += find_sides_by_reference(connection, between, trade.role, first.reference)
        yield from sides
