"""Publish a working order's totals once the broker has busted or corrected one of its fills.

Such a report changes no execution notice, since the order has none yet. The totals are a control for the
journal (canonical.journal.working_orders), and the matching never sees them. Each later fill of it updates
them. The fills of all other orders stay off the ledger. Totals whose trade date is open count on each day
that it may be.
"""

import sqlite3
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import date
from decimal import Decimal, InvalidOperation
from typing import Final

from pydantic import TypeAdapter, ValidationError

from canonical.amounts import Quantity
from canonical.identifiers import LinkKind
from canonical.journal.entry import OrderTotal, name_security
from canonical.journal.objections import shorten_digest
from canonical.message import Cancellation, ExecutionNotice, Message, Role
from canonical.release.arithmetic import price_step
from canonical.submission import Submission
from node.core.store.errors import ArchivedDayError
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import ControlValues, load_control_values
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.clients.open_orders import OpenOrder, build_order_key
from node.pipeline.inbound.steps.cumulative_reports import find_changed_notice, is_correction
from node.pipeline.inbound.steps.late_reports import list_days_of_fills
from node.pipeline.trade_notes.clearance import Clearance, request_clearance
from node.pipeline.trade_notes.objections import OBJECTION, list_order_totals

_QUANTITY: Final[TypeAdapter[Decimal]] = TypeAdapter(Quantity)
_AS_COMPLETE: Final = {"150": "G", "39": "2", "151": "0"}
"""A mapping reads the totals only of a complete order. As a fill, it would be rejected at night."""


class OrderTotalPublisher:
    """Publishes the totals of one client's orders."""

    def __init__(self, connection: sqlite3.Connection, parser: MessageParser, client: Client) -> None:
        self._connection, self._parser, self._client = connection, parser, client

    def take_change(self, ready: ParsedSubmission, rewritten: object) -> None:
        """Publish the totals of a bust or correction that reaches no notice, and is dropped or rejected."""
        report = ready.submission.messages[0]
        if isinstance(rewritten, Submission) or not self._client.is_cumulative(ready.name):
            return
        if isinstance(report, Cancellation) or is_correction(report, ready.echo):
            with suppress(ArchivedDayError):  # the trades of an archived day are settled or cancelled
                for day, dated in self._iter_dated(ready.name, report, ready.echo):
                    if find_changed_notice(self._connection, dated, ready.echo) is None:
                        self._publish(day, dated, ready.echo, is_change=True)

    def take_fill(self, fill: OpenOrder) -> None:
        """Publish the totals of a fill that follows a change of its order, or that is one itself."""
        if fill.report is None:
            return
        client, fields = self._client, fill.report.fields
        is_change = fields.get("150") in ("G", "H") or fields.get("20") in ("1", "2")
        earlier = list_order_totals(self._connection, client.institution.lei, fill.key)
        if not earlier and not is_change:
            return
        complete = replace(fill.report, fields={**fields, **_AS_COMPLETE})
        echo = client.echo(fill.name, fill.report)
        reports = self._parser.check(client, fill.name, (complete,), fill.source).messages[:1]
        for day, report in (each for one in reports for each in self._iter_dated(fill.name, one, echo)):
            # An OrderID may recur on the next day.
            totals = [one.total for one in earlier if one.total and one.settlement_date == day]
            # The totals from before a bust would cover the void trade again.
            is_marked = client.format.read_sending(fill.report).is_marked
            is_outdated = any(
                report.reference == one.changes or (is_marked and echo.get("60", "") <= one.time)
                for one in totals
            )
            if is_change or (totals and not is_outdated):
                self._publish(day, report, echo, is_change=is_change)

    def _iter_dated(
        self, name: str, report: Message, echo: Mapping[str, str]
    ) -> Iterator[tuple[date, Message]]:
        """Yield each day that a report's fills may count for, and the report with that date."""
        for day in list_days_of_fills(
            self._connection, self._client, self._parser.directory, name, report, echo
        ):
            if isinstance(report, ExecutionNotice):
                terms = report.terms.model_copy(update={"trade_date": day})
                yield day, report.model_copy(update={"terms": terms})
            else:
                yield day, report

    def _publish(self, day: date, report: Message, echo: Mapping[str, str], *, is_change: bool) -> None:
        broker, investor = report.broker.lei or "", report.investor.lei or ""
        # A third party does not speak for the firm. A note without a delegation would never leave.
        if self._client.settings.drop_copy or not self._parser.speaks_for(broker):
            return
        if (total := _read_total(report, echo, is_change=is_change)) is None:
            return
        note = Clearance(
            institution=broker,
            broker=broker,
            investor=investor,
            role=Role.BROKER,
            question=OBJECTION,
            trade=total.order,
            subject=shorten_digest(f"{day} {report.reference}"),  # a resend is the same note
            position=0,
            settlement_date=day,
            is_answer=True,
            total=total,
        )
        request_clearance(self._connection, note)


def _read_total(report: Message, echo: Mapping[str, str], *, is_change: bool) -> OrderTotal | None:
    """Read a report's totals; None if it does not identify its order and security."""
    if isinstance(report, ExecutionNotice):
        terms = report.terms
        stated = ControlValues(isin=name_security(terms), side=terms.side)
        quantity, price = report.block.quantity, report.block.price.value
        step = price_step(report.block.price, report.terms)
    else:  # nothing is left, and the cancellation of a notice has no terms of its own
        stated = load_control_values(echo)
        quantity = price = step = Decimal(0)
    security, side = stated.isin, stated.side
    orders = tuple(one.value for one in report.links if one.kind is LinkKind.CLIENT_ORDER)
    key = build_order_key(echo, next(iter(orders), ""))
    if not (key and security and side):
        return None
    return OrderTotal(
        order=key,
        reference=report.reference,
        changes=echo.get("19", report.reference)[:64] if is_change else None,
        time=echo.get("60", "")[:32],
        security=security,
        side=side,
        orders=orders,
        quantity=quantity,
        price=price,
        step=step,
        busted=_read_busted(echo),
    )


def _read_busted(echo: Mapping[str, str]) -> Decimal | None:
    """Return the LastQty (32) of a bust. No mapping has validated it."""
    if echo.get("150") == "H" or echo.get("20") == "1":
        with suppress(InvalidOperation, ValidationError):
            return _QUANTITY.validate_python(Decimal(echo.get("32", "")))
    return None
