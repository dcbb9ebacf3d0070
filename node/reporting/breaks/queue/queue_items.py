"""List the work queue's breaks and rejected messages."""

import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import Any, Final

from canonical.guest_ids import is_guest_id
from canonical.result import TradeStatus
from node.pipeline.trade_view.own_terms import role_in
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Acts, FigurePair, OpenCause, OpenRow, WaitsFor, Words
from node.reporting.breaks.base.open_trade import OpenTrade
from node.reporting.breaks.base.queue_models import ColumnValues, QueueCause, QueueItem
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.base.values import subtract_values
from node.reporting.breaks.open_trades.break_texts import field_name
from node.reporting.breaks.open_trades.causes import BreakFinder
from node.reporting.breaks.open_trades.mismatch_cause import classify_fields
from node.reporting.breaks.open_trades.open_trade_reader import build_viewer
from node.reporting.breaks.open_trades.reasons import REFUSING, UNSENT, Kind
from node.reporting.breaks.open_trades.rejected_funds import list_rejected_funds
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder, gross_amount
from node.reporting.breaks.queue.unlinked_rejections import (
    describe_files,
    describe_rejection,
    list_rejection_items,
)
from node.reporting.breaks.rejections.unresolved_rejections import UnresolvedRejections
from node.reporting.trade_index.trades import IndexedTrade

_CAUSES_BY_TOUCH: Final[Mapping[str, QueueCause]] = {
    TouchCause.QUANTITY: QueueCause.QUANTITY,
    TouchCause.PRICE: QueueCause.PRICE,
    TouchCause.FUNDS: QueueCause.FUNDS,
    TouchCause.DATES: QueueCause.DATES,
    TouchCause.CHARGES: QueueCause.CHARGES,
    TouchCause.ROUNDING: QueueCause.CHARGES,  # the item's `recurring` tells them apart
}
_CAUSES_BY_KIND: Final[Mapping[str, QueueCause]] = {
    Kind.REFUSED: QueueCause.REJECTED,
    Kind.REJECTED: QueueCause.REFUSED,
    Kind.OVER: QueueCause.FUNDS,
    **dict.fromkeys(UNSENT, QueueCause.UNSENT),
    **dict.fromkeys((Kind.CANCEL_ASKED, Kind.AMEND_ASKED, Kind.BOTH_ASKED), QueueCause.CONSENT),
}


def list_break_items(
    builder: QueueItemBuilder,
    listed: Sequence[IndexedTrade],
    trades: Sequence[OpenTrade],
    causes: BreakFinder,
    rejected: UnresolvedRejections,
    *,
    with_waiting: bool,
) -> Iterator[QueueItem]:
    """Yield an item for each open trade, and for each other rejection.

    trades: the details of `listed`. with_waiting: false leaves out the trades that wait for others, unless
    they have been agreed.
    """
    view, institution = builder.view, builder.institution
    files = describe_files(rejected.messages)
    indexed, details = {one.id: one for one in listed}, {one.id: one for one in trades}
    placed = set[str | None]()
    for cause in causes.of(trades, build_viewer(view, institution), sys.maxsize, on_error=view.report_error):
        rows = defaultdict[str, list[OpenRow]](list)
        for row in cause.rows:
            rows[row.trade].append(row)
        for name, own in rows.items():
            trade = indexed[name]
            is_wanted = with_waiting or trade.status is TradeStatus.CHANGE_REQUESTED
            if is_wanted or cause.acts is not Acts.THEY or _must_chase(builder, cause, trade):
                item = build_break_item(builder, cause, own, trade, details[name], files=files)
                placed.add(item.dismissible)
                yield item
    yield from list_rejection_items(
        builder, [one for one in rejected.messages if one.key not in placed], files
    )


def build_break_item(
    builder: QueueItemBuilder,
    cause: OpenCause,
    rows: Sequence[OpenRow],
    trade: IndexedTrade,
    details: OpenTrade,
    *,
    files: Mapping[int, Words],
) -> QueueItem:
    """Build an open trade's item, and decide whose it is. rows: the trade's own among its cause's."""
    if cause.acts is Acts.THEY and _must_chase(builder, cause, trade):
        fields = _describe_overdue(cause) | _describe_columns(cause, rows)
        return builder.for_trade(trade, QueueCause.OVERDUE, awaited=cause.whose, **fields)
    fields, kind = _describe_break(cause, rows), _classify(cause, rows[0])
    if cause.acts is Acts.THEY:
        fields |= {"waits_for": WaitsFor.THEM, "awaited": cause.whose}
    elif kind is QueueCause.REJECTED and details.refusal is not None:
        fields |= describe_rejection(details.refusal, files)
        if role_in(trade, builder.institution) not in trade.senders and details.refusal.reference:
            fields["reference"] = details.refusal.reference
    elif kind is QueueCause.REFUSED:
        fields |= _describe_rejected_funds(trade, details)
    elif kind is QueueCause.UNSENT:
        fields["to_affirm"] = details.is_confirmed_alone or cause.key.startswith(Kind.WORD)
    return builder.for_trade(trade, kind, **fields)


def _must_chase(builder: QueueItemBuilder, cause: OpenCause, trade: IndexedTrade) -> bool:
    """Return whether a trade has waited so long for another party that it is the firm's item."""
    # The firm has said that the trade is not its own.
    if trade.rejected_by is not None:
        return False
    # An agreed trade is not instructed while a change awaits consent, and would miss its cut-off.
    if builder.list_uninstructed(trade, QueueCause.OVERDUE):
        return builder.is_time_to_chase(trade, builder.find_deadline(trade, QueueCause.OVERDUE))
    # The providers' alarms cover these.
    if cause.key.partition("-")[0] in (Kind.HELD, Kind.PROCESSING):
        return False
    if not builder.has_day_ended(trade, trade.trade_date):
        return False
    return builder.find_deadline(trade, QueueCause.OVERDUE) <= builder.at


def _describe_overdue(cause: OpenCause) -> dict[str, Any]:
    kind = cause.key.partition("-")[0]
    if kind in (Kind.ONE_SIDED, Kind.WORD) and is_guest_id(cause.counterparty_lei):
        return {
            "title": words("queue_overdue_guest"),
            "step": words("advice_overdue_guest"),
            "awaits_guest": True,
        }
    if kind == Kind.ONE_SIDED:
        return {"title": words("queue_overdue_unsent", cause=cause.title), "step": words("advice_overdue")}
    title = words("queue_overdue_other", cause=cause.title)
    return {"title": title, "step": words("advice_overdue"), "summary": title}


def _describe_rejected_funds(trade: IndexedTrade, details: OpenTrade) -> dict[str, Any]:
    """Name the rejected funds and their value, unless they are the whole trade."""
    quantity = Decimal(details.rejected_quantity or 0)
    if quantity in (0, trade.quantity):
        return {}
    accounts = ", ".join(one.code for one in list_rejected_funds(details.funds))
    return {
        "note": words("queue_only_funds", accounts=accounts),
        "amount": gross_amount(replace(trade, quantity=quantity)),
    }


def _classify(cause: OpenCause, row: OpenRow) -> QueueCause:
    by_field = _CAUSES_BY_TOUCH.get(cause.touch or classify_fields([row.field or ""]), QueueCause.OTHER)
    return _CAUSES_BY_KIND.get(cause.key.partition("-")[0], by_field)


def _describe_break(cause: OpenCause, rows: Sequence[OpenRow]) -> dict[str, Any]:
    fields: dict[str, Any] = {
        "group": cause.key,
        "title": cause.title,
        "step": cause.step,
        "recurring": cause.habit,
    }
    row = rows[0]
    if row.field is not None and row.field not in REFUSING:
        name = field_name(row.field)
        figure = FigurePair(
            account=row.account, field=row.field, name=name, yours=row.yours, theirs=row.theirs
        )
        fields |= {"figure": figure, "more_figures": len(rows) - 1, "note": row.note, "brief": cause.brief}
        fields["difference"] = subtract_values(row.field, row.theirs, row.yours)
    return fields | _describe_columns(cause, rows)


def _describe_columns(cause: OpenCause, rows: Sequence[OpenRow]) -> dict[str, Any]:
    """Return an open trade's values for the page's columns."""
    row, kind = rows[0], cause.key.partition("-")[0]
    if row.field is not None and row.field not in REFUSING:
        return {"columns": ColumnValues(row.field, row.yours, row.theirs, row.account, len(rows) - 1)}
    if kind in (Kind.ONE_SIDED, Kind.CANCEL_ASKED) and row.quantity is not None:
        # The side that must act lacks an unsent trade, but still has one that the other wants to cancel.
        is_ours = (cause.acts is Acts.THEY) == (kind == Kind.ONE_SIDED)
        yours, theirs = (row.quantity, None) if is_ours else (None, row.quantity)
        return {"columns": ColumnValues("quantity", yours, theirs)}
    return {"is_amendment": kind == Kind.AMEND_ASKED}
