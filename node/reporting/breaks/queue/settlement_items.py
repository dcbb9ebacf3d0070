"""The work queue's items for instructions that are held, undelivered, failing or not cancelled."""

import sys
from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Any, Final

from canonical.problems import Rule
from canonical.release.finding import CONFLICT
from canonical.result import TradeStatus
from node.core.store.instruction_table import is_withdrawn
from node.pipeline.history.agreed_trades import find_agreed
from node.pipeline.history.trade_names import name_trade
from node.pipeline.settlement.records.holds import list_left_to_firm
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.pipeline.trade_view.own_terms import role_in
from node.pipeline.trade_view.store_snapshot import StoreMarks, StoreSnapshot
from node.reporting.breaks.agreed_trades.fail_texts import describe_fail
from node.reporting.breaks.agreed_trades.settlement_fails import (
    CHASED,
    SettlementIssue,
    classify_turn,
    fail_key,
    find_settlement_issues,
)
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement, read_settlement_state
from node.reporting.breaks.agreed_trades.unknown_answers import describe_unknown_answer
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.dismissals import build_item_key, drop_dismissed
from node.reporting.breaks.base.models import Acts, OpenCause, SettlementState, WaitsFor, Words
from node.reporting.breaks.base.open_trade import BreakViewer, RejectionSummary
from node.reporting.breaks.base.queue_models import ColumnValues, QueueCause, QueueItem
from node.reporting.breaks.open_trades.break_groups import DAYS
from node.reporting.breaks.open_trades.delays import list_delays
from node.reporting.breaks.open_trades.open_trade_reader import build_viewer
from node.reporting.breaks.queue.position_items import compare_trades, list_due_questions
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade

UNDELIVERED_MAX: Final = 500  # trades listed; an alarm covers a custodian's link that is down
SENDING_GROUP: Final = "settlement-sending"
LINK_ENDS: Final = words("party_link")  # the fault of a link that is down may be at either end
_UNWRITTEN_GROUP: Final = "delayed-instruction"
_STUCK: Final = (SettlementState.FAILING, SettlementState.CANCELLING, SettlementState.HELD)


class ExceptionItems:
    """Lister of settlement exceptions. Not thread-safe.

    A trade past its settlement date that needs nobody here is skipped until it or an instruction changes.
    """

    def __init__(self) -> None:
        self._idle: dict[str, IndexedTrade] = {}
        self._marks: StoreMarks | None = None

    def list_items(self, builder: QueueItemBuilder, failing: Sequence[IndexedTrade]) -> list[QueueItem]:
        """List the firm's exceptions, whoever must act, unless they were dismissed."""
        view, snapshot = builder.view, StoreSnapshot(builder.view.connection)
        changed = snapshot.instructed_since(self._marks) if self._marks is not None else {}
        viewer = build_viewer(view, builder.institution)
        due = [one for one in failing if one.id in changed or self._idle.get(one.id) != one]
        found = filter(None, (_judge_settlement(builder, trade, viewer) for trade in due))
        items = drop_dismissed(view.connection, builder.institution, found)
        needed, before = {one.trade.id for one in items if one.trade}, builder.at.date() - timedelta(days=1)
        self._idle = {one.id: one for one in failing if one.id not in needed and one.settlement_date < before}
        self._marks = snapshot.known
        return items


def _judge_settlement(
    builder: QueueItemBuilder, trade: IndexedTrade, viewer: BreakViewer
) -> QueueItem | None:
    """Return one item with a trade's exceptions, and decide whose it is."""
    find = partial(find_settlement_issues, builder.view, trade, viewer, builder.institution)
    found = list(find(is_late=False))
    if not found:
        return _build_unexplained_item(builder, trade)
    issues = _drop_listed_elsewhere(builder, trade, found)
    if not issues:
        return None

    is_past = builder.has_day_ended(trade, trade.settlement_date)
    own = [issue for issue in issues if issue.acts is not Acts.THEY or issue.finding or issue.is_held]
    # The firm's instruction is with its custodian, and the counterparty has until settlement to mend its own.
    if not own and not is_past:
        return _build_fail_item(builder, trade, issues)
    # After that date, a problem that the custodian still reports is a fail, and the firm must chase it.
    own = own or _drop_listed_elsewhere(builder, trade, find(is_late=True))
    if not own:
        return None

    item = _build_fail_item(builder, trade, own)
    # A custodian or a provider knows what is asked of it, so the firm can wait for a while.
    if all(issue.whose in CHASED for issue in own) and not builder.is_time_to_chase(trade, item.deadline):
        return item
    # All else is the firm's at once: a counterparty may not know that an instruction is held for it.
    is_manual = all(issue.finding is not None and issue.finding.is_manual for issue in own)
    return _hand_to_firm(item, can_dismiss=is_manual or is_past)


def is_awaited_exception(item: QueueItem) -> bool:
    """Return whether an item is a hold or a cancellation that waits for a custodian or the provider."""
    return item.key.startswith("settlement-") and item.awaited in CHASED


def _hand_to_firm(item: QueueItem, *, can_dismiss: bool) -> QueueItem:
    update = {"waits_for": WaitsFor.US, "dismissible": item.key if can_dismiss else None}
    return item.model_copy(update=update)


def _drop_listed_elsewhere(
    builder: QueueItemBuilder, trade: IndexedTrade, found: Iterable[SettlementIssue]
) -> list[SettlementIssue]:
    """Leave out outdated SSIs, conflicts and the firm's questions, which have items of their own."""
    outdated = describe_fail("fail_contradicted_ssi"), describe_fail("fail_contradicted_guest_ssi")
    issues = [issue for issue in found if issue.text not in outdated]
    issues = [issue for issue in issues if issue.finding is None or issue.finding.code != CONFLICT]
    if any(map(_is_question, issues)) and list_due_questions(builder, trade.id):
        return [issue for issue in issues if not _is_question(issue)]
    return issues


def _is_question(issue: SettlementIssue) -> bool:
    return issue.finding is not None and issue.finding.needs_clearance and issue.acts is Acts.YOU


def _build_unexplained_item(builder: QueueItemBuilder, trade: IndexedTrade) -> QueueItem | None:
    """Return an item for an agreed trade that is stuck without a known cause. It must not look finished."""
    if trade.status is not TradeStatus.MATCH_AGREED:
        return None
    state = read_settlement_state(builder.view.connection, builder.institution, trade.id)
    if state not in _STUCK:
        return None
    item = builder.for_trade(
        trade,
        QueueCause.SETTLEMENT,
        key=build_item_key("settlement", trade.id, str(trade.changed), state),
        title=words("outcome_unfinished", state=words(f"outcome_{state}")),
        step=words("outcome_unfinished_step"),
    )
    return _hand_to_firm(item, can_dismiss=builder.has_day_ended(trade, trade.settlement_date))


def _build_fail_item(
    builder: QueueItemBuilder, trade: IndexedTrade, issues: Sequence[SettlementIssue]
) -> QueueItem:
    view, lei = builder.view, builder.institution
    waits = (dict(one.finding.values) for one in issues if one.finding and one.finding.is_of_position)
    others = list(dict.fromkeys(one["trade"] for one in waits if "trade" in one))
    texts = list({one.text.identity: one.text for one in issues}.values())
    other = trade.investor if trade.broker == lei else trade.broker
    first = min(issues, key=lambda issue: list(WaitsFor).index(classify_turn(issue.acts, issue.whose)))
    return builder.for_trade(
        trade,
        QueueCause.SETTLEMENT,
        key=build_item_key("settlement", trade.id, str(trade.changed), *(one.identity for one in texts)),
        group=fail_key(other, texts[0]),
        columns=_compare_settlement(builder, trade, issues),
        compared=(others and compare_trades(view, lei, others[0], trade.id)) or None,
        cited=tuple((name_trade(view.connection, one, role_in(trade, lei)), one) for one in others),
        title=join_words("join_sentences", (one.title for one in texts)),
        step=texts[0].step or (words("advice_their_fail") if issues[0].acts is Acts.THEY else None),
        note=read_settlement(view.connection, lei, trade.id).summary,
        waits_for=classify_turn(first.acts, first.whose),
        awaited=(first.whose or untranslated(view.name_of(other))) if first.acts is Acts.THEY else None,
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


def list_undelivered_items(builder: QueueItemBuilder, trades: Iterable[str]) -> Iterator[QueueItem]:
    """Yield the items of trades whose instructions wait for a custodian's link."""
    for trade in _read_trades(builder, trades):
        item = builder.for_trade(
            trade,
            QueueCause.SETTLEMENT,
            due_by_cut_off=True,
            key=build_item_key("sending", trade.id, str(trade.changed)),
            group=SENDING_GROUP,
            title=words("outcome_undelivered"),
            step=None,
            waits_for=WaitsFor.CUSTODIAN,
            awaited=LINK_ENDS,
        )
        yield _chase_provider(builder, trade, item)


def list_delay_items(builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
    """Yield the trades whose instruction is set aside, or that changed after one by hand. only: an id."""
    for cause in list_delays(builder.view, builder.institution, date(2000, 1, 1), sys.maxsize, only):
        texts: dict[str, Any] = {"title": cause.title, "step": cause.step, "note": cause.text}
        trades = _read_trades(builder, (row.trade for row in cause.rows))
        if cause.acts is Acts.YOU:
            for trade in trades:
                key = build_item_key("manual", trade.id, str(trade.changed))
                yield builder.for_trade(
                    trade, QueueCause.SETTLEMENT, key=key, dismissible=key, group=cause.key, **texts
                )
        elif cause.key.startswith(_UNWRITTEN_GROUP):
            yield from (_build_set_aside_item(builder, trade, cause, texts) for trade in trades)


def _build_set_aside_item(
    builder: QueueItemBuilder, trade: IndexedTrade, cause: OpenCause, texts: dict[str, Any]
) -> QueueItem:
    connection = builder.view.connection
    item = builder.for_trade(
        trade,
        QueueCause.SETTLEMENT,
        due_by_cut_off=True,
        key=build_item_key("set-aside", trade.id, str(trade.changed)),
        group=cause.key,
        waits_for=WaitsFor.THEM,
        awaited=cause.whose,
        **texts,
    )
    # The error came before any instruction was stored, so every fund lacks one.
    is_unstored = read_settlement_state(connection, builder.institution, trade.id) is SettlementState.NONE
    if is_unstored and (agreed := find_agreed(connection, trade.id)):
        amounts = tuple((fund.paid.currency, fund.paid.amount) for fund in agreed.funds)
        item = item.model_copy(update={"uninstructed": amounts})
    return _chase_provider(builder, trade, item)


def _chase_provider(builder: QueueItemBuilder, trade: IndexedTrade, item: QueueItem) -> QueueItem:
    """Make an unsent message the firm's item once its cut-off is near."""
    if not builder.is_time_to_chase(trade, item.deadline):
        return item
    item = item.model_copy(update={"step": words("advice_undelivered")})
    return _hand_to_firm(item, can_dismiss=builder.has_day_ended(trade, trade.settlement_date))


def list_manual_items(builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
    """Yield the trades that the operator has left to the firm, until their settlement date. only: an id."""
    since = builder.at.date() - timedelta(days=1)
    names = list_left_to_firm(builder.view.connection, builder.institution, since, only)
    for trade in _read_trades(builder, names):
        if trade.status is TradeStatus.MATCH_AGREED:
            key = build_item_key("by-hand", trade.id)
            yield builder.for_trade(
                trade,
                QueueCause.SETTLEMENT,
                key=key,
                dismissible=key,
                group="settlement-manual",
                title=describe_manual(builder, trade.id),
                step=words("advice_by_hand"),
            )


def describe_manual(builder: QueueItemBuilder, trade: str) -> Words:
    """Say that the provider does not send a trade's instruction, and whether the firm has taken it over."""
    connection = builder.view.connection
    funds = list_settlement_statuses(connection, builder.institution, trade)
    is_taken_over = any(one.is_dismissed and is_withdrawn(connection, one.reference) for one in funds)
    return words("outcome_taken_over" if is_taken_over else "outcome_by_hand")


def _read_trades(builder: QueueItemBuilder, names: Iterable[str]) -> Iterator[IndexedTrade]:
    return filter(
        None, (read_indexed_trade(builder.view.connection, name, builder.institution) for name in names)
    )


def list_unknown_answer_items(
    builder: QueueItemBuilder, answers: Iterable[tuple[str, RejectionSummary]]
) -> Iterator[QueueItem]:
    """Yield the custodians' answers that name no instruction of the firm."""
    zone = builder.view.zone
    for custodian, one in answers:
        about = next(problem.value for problem in one.problems if problem.rule is Rule.UNKNOWN_REFERENCE)
        cause = describe_unknown_answer(custodian, builder.institution, about, one.at.astimezone(zone))
        texts = {"title": cause.title, "step": cause.step, "group": cause.key}
        yield builder.without_trade(
            one.at, QueueCause.SETTLEMENT, key=one.key, dismissible=one.key, reference=about, **texts
        )
