"""Enter a broker's reports into the book, and publish the totals that its trades must be checked against."""

import sqlite3
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from decimal import Decimal

from adapters.mapping.standards.execution_reports import Shares
from canonical.journal.entry import Line, add_lines
from canonical.message import Confirmation
from node.core.store.errors import ArchivedDayError
from node.pipeline.executions.book import list_order_days, place_in_book, read_reported_day, save_placed
from node.pipeline.executions.controls import find_misfit, is_published, publish_change, publish_total
from node.pipeline.executions.notices import find_day_notice, find_notice, list_bookings, read_lines
from node.pipeline.executions.placement import DoubtfulReport, PlacedReport, is_same_order
from node.pipeline.executions.records import NOTHING, Execution, OrderDay, read_order


class BookKeeper:
    """Writes what one arrival of a client adds to the book. raw: that arrival.

    A day whose archive is missing is passed over, since its trades are settled or cancelled.
    """

    def __init__(self, connection: sqlite3.Connection, client: str, raw: int) -> None:
        self._connection, self._client, self._raw = connection, client, raw

    def enter(self, report: Execution, *, is_notice: bool = False) -> None:
        """Store a report. is_notice: a notice has its totals, or is about to."""
        with suppress(ArchivedDayError):
            if not isinstance(placed := place_in_book(self._connection, report, self._client), PlacedReport):
                return
            before, after = placed.before, placed.after
            if after.total is not None and placed.entries:
                after = after._replace(is_published=self._publish(report, before, after, after.total))
            # The notice itself tells of an order that has no other report.
            if before.is_stored or not is_notice or report.is_change or report.is_multi_day:
                self._save(replace(placed, after=after))

    def hold(self, rejected: Execution) -> None:
        """Hold the trades that a rejected report would change, also those that are booked later."""
        for own, total in list_concerned(self._connection, rejected):
            if total is not None and total != own.total:
                publish_change(self._connection, own, rejected, total)
            # Its totals are unreadable or unchanged, and there is no notice to object to.
            elif find_day_notice(self._connection, own) is None:
                publish_change(self._connection, own, rejected, NOTHING)

    def check_confirmed(
        self, confirmed: Sequence[Confirmation], decimals: int, *, sends_reports: bool
    ) -> None:
        """Check confirmations against their order's size and fills. decimals: those of an agreed average.

        sends_reports: their client may have sent a report that is only on the ledger.
        """
        connection, order, day = self._connection, read_order(confirmed[0]), confirmed[0].terms.trade_date
        # The other orders of a block supply shares too.
        if max(len(order.numbers), len(order.client_numbers)) != 1 or not (lines := read_lines(confirmed)):
            return
        with suppress(ArchivedDayError):
            days = list_order_days(connection, order)
            same = [one for one in days if day in one.days and is_same_order(order, one.order) and one.total]
            notice = find_notice(connection, order, day) if sends_reports and not same else None
            if notice is not None and not notice.has_funds:
                same = [read_reported_day(connection, notice).after]
            # A client order may be split among several of the broker's.
            if len(same) == 1:
                part = add_lines(lines)
                self._check_part(same[0], part._replace(step=max(part.step, Decimal(1).scaleb(-decimals))))

    def _check_part(self, own: OrderDay, part: Line) -> None:
        if not own.has_ended:
            after = own._replace(confirmed=own.confirmed + part.quantity)
            # The running sum includes replaced confirmations, so it only says when to add up those in force.
            if own.size and after.confirmed > own.size and not own.is_published:
                after = after._replace(is_published=self._check_size(after))
            self._save(PlacedReport(own, after))
        elif (misfit := find_misfit(own, part)) is not None:
            publish_total(self._connection, own, misfit, changes="")
            publish_total(self._connection, own, own.total or NOTHING)  # the rest may still be booked
            self._save(PlacedReport(own, own._replace(is_published=True)))

    def _check_size(self, own: OrderDay) -> bool:
        """Publish a working order's total if more is confirmed than was ordered; return whether it is."""
        bookings = (one for day in own.days for one in list_bookings(self._connection, own.order, day))
        lines = [line for one in bookings if one.orders <= {*own.order.client_numbers} for line in one.lines]
        if not lines or (misfit := find_misfit(own, add_lines(lines))) is None:
            return False
        publish_total(self._connection, own, misfit, changes="")
        return True

    def _publish(self, report: Execution, before: OrderDay, after: OrderDay, total: Shares) -> bool:
        """Publish a day's total unless a notice checks all its trades. Return whether the ledger has it."""
        connection, was_published = self._connection, is_published(self._connection, before)
        if report.is_change:
            notice = None if was_published else find_day_notice(connection, before)
            booked = (one for day in before.days for one in list_bookings(connection, before.order, day))
            if notice is not None and not notice.has_funds and not any(one.is_agreed for one in booked):
                return False
            publish_change(connection, before._replace(order=after.order, days=after.days), report, total)
            return True
        if was_published and after.last == report.exec_id:
            publish_total(connection, after, total)
        elif before.total is None and not after.has_ended and after.size:  # it may be confirmed already
            return self._check_size(after)
        return was_published

    def _save(self, placed: PlacedReport) -> None:
        save_placed(self._connection, self._client, self._raw, placed)


def list_concerned(
    connection: sqlite3.Connection, rejected: Execution
) -> list[tuple[OrderDay, Shares | None]]:
    """List the days that a rejected report would change, each with the total that it would get."""
    with suppress(ArchivedDayError):
        verdict = place_in_book(connection, rejected)
        if isinstance(verdict, DoubtfulReport):
            # An end that only repeats the totals says nothing against the trade.
            return [
                (own, total)
                for own, total in verdict.between
                if rejected.is_change or total not in (None, own.total)
            ]
        if isinstance(verdict, PlacedReport) and rejected.is_change:
            return [(verdict.before, verdict.after.total if rejected.total else None)]
    return []
