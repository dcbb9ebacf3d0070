"""Put an order's totals on the ledger where no notice can stop a wrong booking.

The totals are a control for the journal (canonical.journal.working_orders), and the matching never sees them.
They are first published when a bust or correction reaches no notice, is in doubt, or a booking does not fit
the order. Each later report of that day then updates them. All other fills stay off the ledger.
"""

import sqlite3
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from decimal import Decimal
from typing import Final

from pydantic import ValidationError

from adapters.mapping.standards.execution_reports import Shares
from canonical.journal.entry import Line, OrderTotal
from canonical.journal.objections import shorten_digest
from canonical.message import Role
from canonical.trade import Side
from node.pipeline.executions.records import NOTHING, Execution, Order, OrderDay, digest
from node.pipeline.executions.totals import add
from node.pipeline.trade_notes.clearance import Clearance, request_clearance
from node.pipeline.trade_notes.objections import OBJECTION, list_order_totals

_SIDES: Final = {Side.BUY: "1", Side.SELL: "2"}  # in the digest of an order, as the ledger has it


def is_published(connection: sqlite3.Connection, own: OrderDay) -> bool:
    """Return whether the ledger has a day's totals, from any provider, or whether they are on their way."""
    if own.is_published:
        return True
    notes = list_order_totals(connection, own.order.broker, _name_order(own.order))
    return any(one.settlement_date in own.days for one in notes)


def publish_change(connection: sqlite3.Connection, own: OrderDay, change: Execution, total: Shares) -> None:
    """Publish a day's total as a change leaves it. own: the day before the change."""
    # A trade without order numbers is known only by the total that it was booked at.
    if own.total is not None and own.total.quantity and not is_published(connection, own):
        publish_total(connection, own, own.total)
    busted = own.total.quantity - total.quantity if own.total else change.busted
    changed = own._replace(last=change.exec_id or own.last, step=change.step or own.step, time=change.time)
    publish_total(connection, changed, total, change.cites or change.exec_id, busted)


def publish_total(
    connection: sqlite3.Connection,
    own: OrderDay,
    total: Shares,
    changes: str | None = None,
    busted: Decimal | None = None,
) -> None:
    """Publish a total, on each day that it may count for. See `OrderTotal` for the last two values."""
    order = own.order
    if not (order.investor and order.security and order.side and own.last):
        return
    stated = OrderTotal(
        order=_name_order(order),
        reference=own.last,
        changes=changes,
        time=f"{own.time:%Y%m%d-%H:%M:%S}" if own.time else "",
        security=order.security,
        side=order.side,
        orders=order.client_numbers,
        quantity=Decimal(0),
        price=Decimal(0),
        step=Decimal(0),
    )
    # Figures that no trade can have cover nothing.
    with suppress(ValidationError):
        if total.quantity > 0 and total.price > 0:
            stated = replace(stated, quantity=total.quantity, price=total.price, step=own.step)
        stated = replace(stated, busted=busted or None)
    for day in own.days:
        request_clearance(connection, _build_note(order, day, stated))


def find_misfit(own: OrderDay, booked: Line) -> Shares | None:
    """Return the total that a booking of an order contradicts, although no fill has changed."""
    total = own.total or NOTHING
    # More fills may follow, but never more than was ordered.
    if not own.has_ended:
        return total if own.size and booked.quantity > own.size else None
    # The matching compares a booking of the whole order with its notice.
    if not own.has_all_fills or booked.quantity >= total.quantity:
        return None
    # Whichever fills make up a part, its average lies between their prices, and so does that of the rest.
    rest = total.quantity - booked.quantity
    highest, lowest = (
        add([own.filled], [Shares(rest, one)]).price for one in (own.prices[0], own.prices[-1])
    )
    nearest = min(max(booked.price, own.prices[0], lowest), own.prices[-1], highest)
    return Shares(booked.quantity, nearest) if abs(nearest - booked.price) >= booked.step else None


def _name_order(order: Order) -> str:
    number: Sequence[str] = order.numbers or order.client_numbers or ("",)
    return f"order {digest(number[0], _SIDES.get(order.side or Side.BUY), order.security)[:32]}"


def _build_note(order: Order, day: date, total: OrderTotal) -> Clearance:
    figures = (total.reference, total.changes, total.quantity.normalize(), total.price.normalize())
    return Clearance(
        institution=order.broker,
        broker=order.broker,
        investor=order.investor,
        role=Role.BROKER,
        question=OBJECTION,
        trade=total.order,
        subject=shorten_digest(f"{day} {figures}"),  # a resend is the same note
        position=0,
        settlement_date=day,
        is_answer=True,
        total=total,
    )
