"""Store the book's records, and load the candidates for `place`.

Each record is a recorded row of its client (node.pipeline.history.message_state), so it is replicated,
restored, moved and destroyed with the message that has last changed it. An order whose only report has become
its notice needs no row. The ledger's notices and bookings fill in what no row says: such orders, another
provider's, and those of an earlier release.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import suppress
from datetime import date, timedelta
from typing import Final

from pydantic import TypeAdapter

from adapters.mapping.standards.execution_reports import ReportKind
from canonical.identifiers import LinkKind
from canonical.journal.entry import name_security
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.executions.ledger_names import add_trade_date, find_record
from node.pipeline.executions.notices import BlockNotice, find_notice, list_linked_terms, list_named
from node.pipeline.executions.placement import PlacedReport, Verdict, is_same_order, place
from node.pipeline.executions.reader import read_notice
from node.pipeline.executions.records import (
    DayCandidate,
    Entry,
    Execution,
    Order,
    OrderDay,
    digest,
    open_day,
    read_order,
)
from node.pipeline.history.message_state import read_local_echoes, save_echo

_FIELD: Final = "@book"
_NOTED_FILL: Final = "@fill"  # its hour, and its trade date if it has one
_ORDER_DAY, _ENTRY = TypeAdapter(OrderDay), TypeAdapter(Entry)
_DAYS_MAX: Final = 10  # with one number. An older trade is found by its cited fill, or by its stated date
_ENTRIES_MAX: Final = 30  # with one ExecID
_RENAMED_DAYS: Final = 8  # before a change, on which its fill's notice is looked for under a dated reference
_NAMED: Final = f"""SELECT echo ->> '$."{_FIELD}"' FROM main.submission
    WHERE reference = ? AND reference <> '' ORDER BY rowid DESC LIMIT ?"""  # noqa: S608 - a constant
_KEYED: Final = f"""SELECT echo ->> '$."{_FIELD}"' FROM main.submission
    WHERE source = ? ORDER BY raw DESC LIMIT 1"""  # noqa: S608 - a constant


def place_in_book(connection: sqlite3.Connection, report: Execution, client: str = "") -> Verdict:
    """Load all that a report may be about, and place it. This changes nothing. client: its sender."""
    broker = report.order.broker
    days = {one.key: one for one in list_order_days(connection, report.order)}
    namesakes, cited = _list_entries(connection, broker, report.exec_id), list[Entry]()
    if report.is_change:
        entries = (one for one in _list_entries(connection, broker, report.cites) if not one.is_bust)
        # A second correction cites the first.
        cited = [
            _ENTRY.validate_json(_read(connection, one.changes) or _ENTRY.dump_json(one)) for one in entries
        ]
    for key in {one.order_day for one in cited} | {
        one.order_day for one in namesakes if one.content == report.content
    }:
        if key not in days and (text := _read(connection, key)):
            days[key] = _ORDER_DAY.validate_json(text)
    # A change with new numbers needs the other days of its fill's order too.
    for own in [one for one in days.values() if report.is_change and one.is_multi_day]:
        days |= {one.key: one for one in list_order_days(connection, own.order)}
    is_undated_end = report.kind is ReportKind.END and not report.is_dated
    if report.is_change or is_undated_end or (report.is_multi_day and report.day_total is None):
        _LedgerDays(connection, report, days).complete(cited, namesakes, client)
    with_fill = [DayCandidate(days[one.order_day], one) for one in reversed(cited) if one.order_day in days]
    others = days.keys() - {one.order_day for one in cited}
    return place(
        report, [*with_fill, *(DayCandidate(one) for key, one in days.items() if key in others)], namesakes
    )


def list_order_days(connection: sqlite3.Connection, order: Order) -> list[OrderDay]:
    """List the last stored days that have one of an order's numbers."""
    keys = (key for name in _name_numbers(order) for key in _list(connection, name, _DAYS_MAX))
    texts = (_read(connection, key) for key in dict.fromkeys(keys))
    return [_ORDER_DAY.validate_json(one) for one in texts if one]


def save_placed(connection: sqlite3.Connection, client: str, raw: int, placed: PlacedReport) -> None:
    """Store a placed report. raw: its arrival."""

    def save(key: str, name: str, text: str) -> None:
        save_echo(connection, key, client, {_FIELD: text}, raw=raw, reference=name)

    before, after = placed.before, placed.after._replace(is_stored=True)
    known = set(_name_numbers(before.order)) if before.is_stored else set[str]()
    for name in (one for one in _name_numbers(after.order) if one not in known):
        save(digest(name, after.key), name, after.key)
    save(after.key, f"order day {after.key[:32]}", _ORDER_DAY.dump_json(after).decode())
    for entry in placed.entries:
        save(
            entry.key, _name("execution", after.order.broker, entry.exec_id), _ENTRY.dump_json(entry).decode()
        )


def read_reported_day(connection: sqlite3.Connection, notice: BlockNotice) -> PlacedReport:
    """Read the day of an order that is known from its notice, with that notice's own entry."""
    stated, record = read_notice(notice.sent), find_record(connection, notice.source)
    is_first = record is not None and not record.is_change and record.days == stated.days
    placed = place(record if record and is_first else stated._replace(kind=ReportKind.END), ())
    assert isinstance(placed, PlacedReport), "a notice has a date and shares"
    day = placed.after._replace(total=stated.total, is_multi_day=record.is_multi_day if record else None)
    return PlacedReport(day, day, placed.entries)


class _LedgerDays:
    """Adds the days that the ledger and the outbox tell of to the stored ones."""

    def __init__(self, connection: sqlite3.Connection, report: Execution, days: dict[str, OrderDay]) -> None:
        self._connection, self._report, self._days = connection, report, days
        self._in_force = dict[str, BlockNotice]()

    def complete(self, cited: list[Entry], namesakes: list[Entry], client: str) -> None:
        """Add the days, the notices that have the cited ExecID, and one that is the report itself."""
        report = self._report
        for order, day in dict.fromkeys(self._iter_numbered()):
            self._add(order, day)
        for notice in self._iter_cited() if report.is_change else ():
            own = self._add(read_order(notice.sent), notice.sent.terms.trade_date)
            if own is not None and own.total is not None and all(one.order_day != own.key for one in cited):
                entries = read_reported_day(self._connection, notice).entries
                cited += (one._replace(exec_id=report.cites, order_day=own.key) for one in entries)
        for day in self._list_noted_days(client) if report.is_change and not cited else ():
            if (own := self._add(report.order, day)) is not None:
                cited.append(Entry(report.cites, own.key))
        for key, notice in self._in_force.items():
            # Another provider has submitted this very change.
            stated = read_notice(notice.sent)
            is_same = (
                _has_exec_id(notice, report.exec_id) and stated.total == self._days[key].total == report.total
            )
            is_foreign = stated.is_change and find_record(self._connection, notice.source) is None
            if report.is_change and is_same and (is_foreign or report.is_marked):
                namesakes.append(Entry(report.exec_id, key, report.content, report.sent_on))

    def _iter_numbered(self) -> Iterator[tuple[Order, date]]:
        """Yield the order and day of each report or booking that has one of the report's numbers."""
        own = self._report.order
        for link in reversed(own.links) if own.investor else ():
            every = list_linked_terms(self._connection, own, link)
            recent = sorted({one.trade_date for one in every})[-_DAYS_MAX:]
            numbers = ((link.value,), ()) if link.kind is LinkKind.BROKER_ORDER else ((), (link.value,))
            for terms in (one for one in every if one.trade_date in (*recent, *self._report.days)):
                yield (
                    Order(own.broker, own.investor, name_security(terms), terms.side, *numbers),
                    terms.trade_date,
                )

    def _iter_cited(self) -> Iterator[BlockNotice]:
        report = self._report
        days = {*report.days, *(one.days[0] for one in self._days.values())}
        days |= {one - timedelta(days=back) for one in report.days[:1] for back in range(_RENAMED_DAYS)}
        for name in (report.cites, *(add_trade_date(report.cites, one) for one in sorted(days))):
            named = list_named(self._connection, report.order.broker, name) if report.cites else ()
            yield from (one for one in named if not one.has_funds)

    def _list_noted_days(self, client: str) -> list[date]:
        """List the stated dates of the cited partial fill, as stores before the book have noted them."""
        report, found = self._report, set[date]()
        for number in report.order.numbers:
            name = f"fill {digest(number, report.cites)[:32]}"
            for noted in read_local_echoes(self._connection, client, name, _NOTED_FILL).values():
                with suppress(ValueError):
                    found.add(date.fromisoformat(noted.partition(" ")[2]))
        return sorted(found)

    def _add(self, order: Order, day: date) -> OrderDay | None:
        """Add an order's day, or bring a stored one up to date with another provider's notice."""
        own = self._find(order, day)
        if own is not None and own.key in self._in_force:
            return own
        notice = find_notice(self._connection, order, day)
        if notice is None or notice.has_funds:
            own = own or open_day(order, (day,))
            return self._days.setdefault(own.key, own)
        # Both firms have cancelled its trade, so a correction with another date reports that day's.
        if notice.is_released and self._report.kind is ReportKind.CORRECTION and day not in self._report.days:
            self._days.pop(own.key if own else "", None)
            return None
        reported = read_reported_day(self._connection, notice).after
        own = own or self._find(reported.order, day)
        if own is not None and own.is_stored:
            is_foreign = reported.is_multi_day is None and not _has_exec_id(notice, own.last)
            is_newer = own.total is None or (is_foreign and not own.is_published)
            reported = (
                own._replace(total=reported.total, last=reported.last, has_ended=True) if is_newer else own
            )
        elif own is not None:
            del self._days[own.key]
        self._days[reported.key], self._in_force[reported.key] = reported, notice
        return reported

    def _find(self, order: Order, day: date) -> OrderDay | None:
        return next(
            (one for one in self._days.values() if day in one.days and is_same_order(order, one.order)), None
        )


def _has_exec_id(notice: BlockNotice, exec_id: str) -> bool:
    return any((one.kind, one.value) == (LinkKind.EXECUTION, exec_id) for one in notice.sent.links)


def _list_entries(connection: sqlite3.Connection, broker: str, exec_id: str) -> list[Entry]:
    texts = _list(connection, _name("execution", broker, exec_id), _ENTRIES_MAX) if exec_id else ()
    return [_ENTRY.validate_json(one) for one in texts]


def _name_numbers(order: Order) -> list[str]:
    kinds = (("order", order.numbers), ("client order", order.client_numbers))
    return [_name(kind, order.broker, one) for kind, numbers in kinds for one in numbers]


def _name(kind: str, broker: str, value: str) -> str:
    return f"{kind} {digest(broker, value)[:32]}"


def _list(connection: sqlite3.Connection, name: str, limit: int) -> list[str]:
    return [text for (text,) in fetch_all(connection, declare(_NAMED, "submission"), name, limit) if text]


def _read(connection: sqlite3.Connection, key: str) -> str:
    """Read a record. If several of a broker's clients have changed it, the latest arrival's counts."""
    return (
        next((text for (text,) in fetch_all(connection, declare(_KEYED, "submission"), key)), "")
        if key
        else ""
    )
