"""Read what a FIX ExecutionReport (8) says about its order, beside the block trade that a mapping reads.

These fields mean the same at every firm, so no mapping names them. Nothing is validated here: a value that
cannot be read counts as absent.
"""

import re
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from decimal import Decimal
from enum import StrEnum, auto
from typing import Final, NamedTuple

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.machine_values import fix_time_to_iso
from canonical.security import YEARS

TRADE_DATE_FIELD, CITED_FIELD = "75", "19"
"""The fields at which a report is rejected if its day, or the fill that it cites, is in doubt."""
_NUMBER: Final = re.compile(r"[0-9]{1,18}(\.[0-9]{0,12})?")
_NO_NUMBER: Final = ("", "NONE", "MANUAL")
_CLOSED, _DAY_ENDED = ("2", "4", "C"), ("3", "B")  # filled, cancelled, expired; done for day, calculated
_FILLS: Final = ("", "1", "2", "F")
_ENDS: Final = ("3", "4", "B", "C")
_AMENDMENTS: Final = ("5", "D")  # replaced, restated
_DAY_FIELDS: Final = ("424", "425", "426")
_SMALLEST_QUANTITY: Final = Decimal("0.000001")
_CHARACTERS_MAX: Final = 64


class ReportKind(StrEnum):
    """The event that a report is about."""

    FILL = auto()
    END = auto()  # the order or its day has ended, without a further fill
    BUST = auto()
    CORRECTION = auto()
    STATUS = auto()


class Shares(NamedTuple):
    """A quantity at a price, or at an average price. The price is 0 if it is not stated."""

    quantity: Decimal
    price: Decimal


class NativeReport(NamedTuple):
    """A report in its sender's units.

    client_orders: ClOrdID and OrigClOrdID. last: LastQty and LastPx. total: CumQty and AvgPx. day_total:
    DayCumQty and DayAvgPx, which describe the day of sending. size: OrderQty. has_ended: nothing more is
    filled today. is_closed: nor on a later day.
    """

    kind: ReportKind
    cites: str = ""
    order: str = ""
    client_orders: tuple[str, ...] = ()
    is_dated: bool = True
    time: datetime | None = None
    last: Shares | None = None
    total: Shares | None = None
    day_total: Shares | None = None
    size: Decimal | None = None
    has_ended: bool = True
    is_closed: bool = False
    is_multi_day: bool = False


def read_report(fields: Tree) -> NativeReport:
    """Read the fields of an execution report."""
    status, day_total = _read_text(fields, "39"), _read_shares(fields, "425", "426")
    orders = [_read_text(fields, tag) for tag in ("37", "11", "41")]
    order, *client_orders = ("" if one in _NO_NUMBER else one for one in orders)
    has_ended = status in (*_CLOSED, *_DAY_ENDED) or _read_number(fields, "151") == 0
    return NativeReport(
        kind=_read_kind(fields, has_ended=has_ended),
        cites=_read_text(fields, CITED_FIELD),
        order=order,
        client_orders=tuple(dict.fromkeys(filter(None, client_orders))),
        is_dated=TRADE_DATE_FIELD in fields,
        time=_read_time(fields),
        last=_read_shares(fields, "32", "31"),
        total=_read_shares(fields, "14", "6"),
        day_total=day_total,
        size=_read_number(fields, "38"),
        has_ended=has_ended,
        is_closed=status in _CLOSED,
        is_multi_day=day_total is not None or _read_text(fields, "59") in ("1", "6"),
    )


def restate_as_ended(message: NativeMessage, report: NativeReport) -> NativeMessage:
    """Return a report as that of an ended order, since a mapping reads the terms of no other.

    If nothing is executed, it becomes a bust, which has the parties and the security too.
    """
    is_empty = report.total is None or not report.total.quantity
    dropped = ("20", *(() if report.day_total and report.day_total.quantity else _DAY_FIELDS))
    fields = {tag: value for tag, value in message.fields.items() if tag not in dropped}
    if is_empty and (report.total is not None or report.kind is ReportKind.STATUS):
        return replace(message, fields=fields | {"150": "H", "20": "1", "39": "4", "151": "0", "14": "0"})
    return replace(message, fields=fields | {"150": "3", "39": "3", "151": "0"})


def _read_kind(fields: Tree, *, has_ended: bool) -> ReportKind:
    event, transaction = _read_text(fields, "150"), _read_text(fields, "20")
    if event == "H" or transaction == "1":
        return ReportKind.BUST
    if event == "G" or transaction == "2":
        return ReportKind.CORRECTION
    if transaction == "3":
        return ReportKind.STATUS
    if event in _FILLS:
        return ReportKind.FILL
    # A corporate action restates the totals in new shares, which are not those of the trade.
    is_reduced = event in _AMENDMENTS and has_ended and _read_text(fields, "378") != "0"
    has_shares = _read_number(fields, "14") != 0 and _read_number(fields, "425") != 0
    return ReportKind.END if has_shares and (event in _ENDS or is_reduced) else ReportKind.STATUS


def _read_text(fields: Tree, tag: str) -> str:
    return value.strip()[:_CHARACTERS_MAX] if isinstance(value := fields.get(tag), str) else ""


def _read_number(fields: Tree, tag: str) -> Decimal | None:
    return Decimal(text) if _NUMBER.fullmatch(text := _read_text(fields, tag)) else None


def _read_shares(fields: Tree, quantity: str, price: str) -> Shares | None:
    size = _read_number(fields, quantity)
    if size is None or size % _SMALLEST_QUANTITY:
        return None
    return Shares(size, _read_number(fields, price) or Decimal(0))


def _read_time(fields: Tree) -> datetime | None:
    with suppress(ValueError):
        moment = datetime.fromisoformat(fix_time_to_iso(_read_text(fields, "60")) or "")
        return moment if moment.year in YEARS else None
    return None
