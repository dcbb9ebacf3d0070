"""List the work queue's breaks, rejected messages and settlement exceptions."""

import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from decimal import Decimal
from functools import partial
from typing import Any, Final

from canonical.guest_ids import is_guest_id
from canonical.problems import Rule
from canonical.release.finding import CONFLICT
from node.core.store.instruction_table import list_undelivered_trades
from node.pipeline.settlement.fund_status import list_settlement_statuses
from node.pipeline.trade_view.store_snapshot import StoreMarks, StoreSnapshot
from node.reporting.breaks.bilingual_text import join_words, words
from node.reporting.breaks.break_groups import DAYS, MONEY
from node.reporting.breaks.break_texts import field_name
from node.reporting.breaks.day_summary import build_viewer
from node.reporting.breaks.delays import list_delays
from node.reporting.breaks.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.fail_texts import describe_fail
from node.reporting.breaks.models import Acts, FigurePair, OpenCause, OpenRow, WaitsFor
from node.reporting.breaks.open_trade import BreakViewer, OpenTrade, RejectionSummary
from node.reporting.breaks.open_trade_reader import OpenTradeReader
from node.reporting.breaks.outcome import classify_turn
from node.reporting.breaks.position_items import compare_trades, list_due_questions
from node.reporting.breaks.queue_item_builder import QueueItemBuilder, gross_amount
from node.reporting.breaks.queue_models import ColumnValues, QueueCause, QueueItem
from node.reporting.breaks.reasons import REFUSING, UNSENT, Kind
from node.reporting.breaks.rejected_funds import list_rejected_funds
from node.reporting.breaks.settlement_fails import CHASED, SettlementIssue, fail_key, find_settlement_issues
from node.reporting.breaks.trade_settlement import read_settlement
from node.reporting.breaks.unknown_answers import describe_unknown_answer
from node.reporting.breaks.unlinked_rejections import (
    build_rejection_item,
    describe_files,
    describe_rejection,
)
from node.reporting.breaks.unresolved_rejections import UnresolvedRejections
from node.reporting.breaks.values import subtract_values
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade

UNDELIVERED_MAX: Final = 500  # trades listed; an alarm covers a custodian's link that is down
_CAUSES_BY_KIND: Final[Mapping[str, QueueCause]] = {
    Kind.REFUSED: QueueCause.REJECTED,
    Kind.REJECTED: QueueCause.REFUSED,
    Kind.OVER: QueueCause.FUNDS,
    **dict.fromkeys(UNSENT, QueueCause.UNSENT),
    **dict.fromkeys((Kind.CANCEL_ASKED, Kind.AMEND_ASKED, Kind.BOTH_ASKED), QueueCause.CONSENT),
}
_CAUSES_BY_FIELD: Final = {
    "quantity": QueueCause.QUANTITY,
    "price": QueueCause.PRICE,
    "account": QueueCause.FUNDS,
    **dict.fromkeys(DAYS, QueueCause.DATES),
    **dict.fromkeys((*MONEY, "gross", "fees", "net", "settlement_amount"), QueueCause.CHARGES),
}


def list_break_items(
    builder: QueueItemBuilder,
    listed: Sequence[IndexedTrade],
    facts: OpenTradeReader,
    rejected: UnresolvedRejections,
    *,
    with_waiting: bool,
) -> Iterator[QueueItem]:
    """Yield each open trade that needs the institution or is overdue, and each other rejection."""
    view, institution = builder.view, builder.institution
    trades, files = facts.of(view, institution, listed, builder.at), describe_files(rejected.messages)
    indexed, details = {one.id: one for one in listed}, {one.id: one for one in trades}
    placed = set[str]()
    for cause in facts.causes.of(
        trades, build_viewer(view, institution), sys.maxsize, on_error=view.report_error
    ):
        rows = defaultdict[str, list[OpenRow]](list)
        for row in cause.rows:
            rows[row.trade].append(row)
        if cause.acts is Acts.THEY:
            yield from _list_overdue(builder, cause, ((indexed[name], own) for name, own in rows.items()))
        for name, own in rows.items() if with_waiting or cause.acts is not Acts.THEY else ():
            fields, kind = _describe_break(cause, own), _classify(cause, own[0])
            if cause.acts is Acts.THEY:
                fields["waits_for"] = WaitsFor.THEM
            elif kind is QueueCause.REJECTED and (refusal := details[name].refusal) is not None:
                fields |= describe_rejection(refusal, files)
                placed.add(refusal.key)
            elif kind is QueueCause.REFUSED:
                fields |= _describe_rejected_funds(indexed[name], details[name])
            elif kind is QueueCause.UNSENT:
                fields["to_affirm"] = details[name].is_confirmed_alone or cause.key.startswith(Kind.WORD)
            yield builder.for_trade(indexed[name], kind, **fields)
    yield from (
        build_rejection_item(builder, one, files) for one in rejected.messages if one.key not in placed
    )


def _list_overdue(
    builder: QueueItemBuilder, cause: OpenCause, trades: Iterable[tuple[IndexedTrade, Sequence[OpenRow]]]
) -> Iterator[QueueItem]:
    """Yield the trades that still wait for somebody else after their trade date and their deadline."""
    kind = cause.key.partition("-")[0]
    if kind in (Kind.HELD, Kind.PROCESSING):  # the providers' alarms cover that
        return
    title = words(
        "queue_overdue_unsent" if kind == Kind.ONE_SIDED else "queue_overdue_other", cause=cause.title
    )
    texts: dict[str, Any] = {
        "title": title,
        "step": words("advice_overdue"),
        "summary": None if kind == Kind.ONE_SIDED else title,
    }
    if kind in (Kind.ONE_SIDED, Kind.WORD) and is_guest_id(cause.counterparty_lei):
        texts = {"title": words("queue_overdue_guest"), "step": words("advice_overdue_guest")}
    for trade, rows in trades:
        if trade.rejected_by is None and builder.has_day_ended(trade, trade.trade_date):
            item = builder.for_trade(trade, QueueCause.OVERDUE, **texts, **_describe_columns(cause, rows))
            if item.overdue:
                yield item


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
    by_field = _CAUSES_BY_FIELD.get((row.field or "").removeprefix("total_"), QueueCause.OTHER)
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
        fields |= {"figure": figure, "more_figures": len(rows) - 1, "note": row.note}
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


class SettlementItems:
    """Lister of settlement exceptions. Not thread-safe.

    A trade past its settlement date that needs nobody here is skipped until it or an instruction changes.
    """

    def __init__(self) -> None:
        self._idle: dict[str, IndexedTrade] = {}
        self._marks: StoreMarks | None = None

    def list_items(
        self, builder: QueueItemBuilder, failing: Sequence[IndexedTrade], rejected: UnresolvedRejections
    ) -> list[QueueItem]:
        """List the institution's exceptions and unconfirmed cancellations, unless they were dismissed."""
        view, snapshot = builder.view, StoreSnapshot(builder.view.connection)
        changed = snapshot.instructed_since(self._marks) if self._marks is not None else {}
        viewer = build_viewer(view, builder.institution)
        due = [one for one in failing if one.id in changed or self._idle.get(one.id) != one]
        found = [item for trade in due for item in _list_fails(builder, trade, viewer)]
        found += (*_list_manual_changes(builder), *_list_unknown_answers(builder, rejected.answers))
        dismissed = filter_dismissed(view.connection, builder.institution, (one.key for one in found))
        items = [one for one in found if one.key not in dismissed]
        needed, before = {one.trade.id for one in items if one.trade}, builder.at.date() - timedelta(days=1)
        self._idle = {one.id: one for one in failing if one.id not in needed and one.settlement_date < before}
        self._marks = snapshot.known
        return items


def _list_fails(builder: QueueItemBuilder, trade: IndexedTrade, viewer: BreakViewer) -> Iterator[QueueItem]:
    """Yield one item with all of a trade's exceptions. Only a failed or manual one can be dismissed."""
    find = partial(find_settlement_issues, builder.view, trade, viewer, builder.institution)
    found = list(find(is_late=False))
    issues = [one for one in found if one.acts is not Acts.THEY or one.finding is not None or one.is_held]
    if found and not issues and builder.has_day_ended(trade, trade.settlement_date):
        issues = list(find(is_late=True))  # the instruction has failed, and the other side must be chased
    ssi = describe_fail("fail_contradicted_ssi"), describe_fail("fail_contradicted_guest_ssi")
    issues = [one for one in issues if one.text not in ssi]  # ssi_items lists each of these instructions
    # So does conflict_items with a conflict, at both firms.
    issues = [one for one in issues if one.finding is None or one.finding.code != CONFLICT]
    if issues and list_due_questions(builder, trade.id):  # each has an item of its own
        issues = [
            one
            for one in issues
            if not (one.finding and one.finding.needs_clearance and one.acts is Acts.YOU)
        ]
    item = _build_fail_item(builder, trade, issues) if issues else None
    if item is not None and all(one.whose in CHASED for one in issues) and not item.overdue:
        yield item
    elif item is not None:
        is_manual = all(one.finding is not None and one.finding.is_manual for one in issues)
        can_dismiss = is_manual or builder.has_day_ended(trade, trade.settlement_date)
        yield item.model_copy(
            update={"dismissible": item.key if can_dismiss else None, "waits_for": WaitsFor.US}
        )


def list_settlement_waits(builder: QueueItemBuilder, failing: Iterable[IndexedTrade]) -> Iterator[QueueItem]:
    """Yield the trades whose settlement waits for the counterparty or a custodian."""
    view, lei = builder.view, builder.institution
    viewer = build_viewer(view, lei)
    for trade in (one for one in failing if not builder.has_day_ended(one, one.settlement_date)):
        found = find_settlement_issues(view, trade, viewer, lei, is_late=False)
        if issues := [one for one in found if one.acts is Acts.THEY]:
            yield _build_fail_item(builder, trade, issues)
    fields: dict[str, Any] = {
        "title": words("outcome_undelivered"),
        "step": None,
        "group": "settlement-sending",
    }
    for name in list_undelivered_trades(view.connection, lei, UNDELIVERED_MAX):
        if (unsent := read_indexed_trade(view.connection, name, lei)) is not None:
            yield builder.for_trade(
                unsent, QueueCause.SETTLEMENT, due_by_cut_off=True, waits_for=WaitsFor.CUSTODIAN, **fields
            )


def _build_fail_item(
    builder: QueueItemBuilder, trade: IndexedTrade, issues: Sequence[SettlementIssue]
) -> QueueItem:
    view, lei = builder.view, builder.institution
    waits = (dict(one.finding.values) for one in issues if one.finding and one.finding.is_of_position)
    earlier = next((one["trade"] for one in waits if "trade" in one), None)
    texts = list({one.text.identity: one.text for one in issues}.values())
    return builder.for_trade(
        trade,
        QueueCause.SETTLEMENT,
        key=build_item_key("settlement", trade.id, str(trade.changed), *(one.identity for one in texts)),
        group=fail_key(trade.investor if trade.broker == lei else trade.broker, texts[0]),
        columns=_compare_settlement(builder, trade, issues),
        compared=(earlier and compare_trades(view, lei, earlier, trade.id)) or None,
        title=join_words("join_sentences", (one.title for one in texts)),
        step=texts[0].step or (words("advice_their_fail") if issues[0].acts is Acts.THEY else None),
        note=read_settlement(view.connection, lei, trade.id).summary,
        waits_for=min((classify_turn(one.acts, one.whose) for one in issues), key=list(WaitsFor).index),
    )


def _compare_settlement(
    builder: QueueItemBuilder, trade: IndexedTrade, issues: Sequence[SettlementIssue]
) -> ColumnValues | None:
    """Return the first settlement detail in which the sides differ, or a figure that a custodian reports."""
    for one in issues:
        if one.field is not None and (one.yours or one.theirs):
            return ColumnValues(one.field, one.yours, one.theirs, one.account)
    if all(one.field or one.finding or one.acts is not Acts.YOU for one in issues):
        return None  # holds and missing details can be many, and need no further query
    for fund in list_settlement_statuses(builder.view.connection, builder.institution, trade.id):
        for name, confirmed, instructed in fund.discrepancies:
            if name in ("amount", "quantity", *DAYS):
                field, captions = "net" if name == "amount" else name, ("instructed", "confirmed")
                return ColumnValues(field, instructed, confirmed, fund.account, captions=captions)
    return None


def _list_manual_changes(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield the trades that changed after the institution instructed them by hand."""
    view = builder.view
    for cause in list_delays(view, builder.institution, date(2000, 1, 1), sys.maxsize):
        for row in cause.rows if cause.acts is Acts.YOU else ():
            if (trade := read_indexed_trade(view.connection, row.trade, builder.institution)) is not None:
                key = build_item_key("manual", trade.id, str(trade.changed))
                texts: dict[str, Any] = {"title": cause.title, "step": cause.step, "note": cause.text}
                yield builder.for_trade(
                    trade, QueueCause.SETTLEMENT, key=key, dismissible=key, group=cause.key, **texts
                )


def _list_unknown_answers(
    builder: QueueItemBuilder, answers: Iterable[tuple[str, RejectionSummary]]
) -> Iterator[QueueItem]:
    zone = builder.view.zone
    for custodian, one in answers:
        about = next(problem.value for problem in one.problems if problem.rule is Rule.UNKNOWN_REFERENCE)
        cause = describe_unknown_answer(custodian, builder.institution, about, one.at.astimezone(zone))
        texts = {"title": cause.title, "step": cause.step, "group": cause.key}
        yield builder.without_trade(
            one.at, QueueCause.SETTLEMENT, key=one.key, dismissible=one.key, reference=about, **texts
        )
