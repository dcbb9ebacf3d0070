"""Decide a trade's outcome for one firm: what is agreed, what is live, who acts next and by when."""

from calendar import SATURDAY
from collections.abc import Iterable
from typing import NamedTuple

from canonical.amounts import plain
from canonical.guest_ids import is_guest_id
from canonical.message import Kind
from canonical.result import TradeStatus
from node.pipeline.history.trade_results import find_last
from node.pipeline.settlement.fund_status import list_settlement_statuses
from node.pipeline.trade_view.own_terms import find_record, role_in
from node.reporting.breaks.bilingual_text import join_words, words
from node.reporting.breaks.conflict_items import list_trade_items
from node.reporting.breaks.delays import list_delays
from node.reporting.breaks.dismissals import filter_dismissed
from node.reporting.breaks.models import (
    Acts,
    AgreedTerms,
    FirmOutcome,
    OpenCause,
    SettlementState,
    SettlementSummary,
    WaitsFor,
    Words,
)
from node.reporting.breaks.open_trade import OTHER
from node.reporting.breaks.position_items import list_question_items
from node.reporting.breaks.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue_models import QueueCause, QueueItem, total_by_currency
from node.reporting.breaks.revision_items import build_revision_item
from node.reporting.breaks.settlement_fails import CHASED, CUSTODIAN
from node.reporting.breaks.statement_items import list_statement_items
from node.reporting.breaks.trade_settlement import read_settlement
from node.reporting.breaks.unlinked_rejections import build_rejection_item
from node.reporting.breaks.unresolved_rejections import list_trade_rejections
from node.reporting.breaks.unsettled_items import UnsettledItems
from node.reporting.breaks.waiting_items import list_waiting_items
from node.reporting.trade_index.trades import IndexedTrade

_STATEMENTS = (
    Kind.EXECUTION_NOTICE,
    Kind.ALLOCATION_INSTRUCTION,
    Kind.CONFIRMATION,
    Kind.INVESTOR_CALCULATION,
)
_AT_REST = (SettlementState.NONE, SettlementState.CANCELLED)
_AS_AGREED = (*_AT_REST, SettlementState.INSTRUCTED, SettlementState.SETTLED)


class NextStep(NamedTuple):
    """The state of a trade in one sentence, who acts next, and how. Named as in `TradeExplanation`."""

    reason: Words
    acts: Acts | None = None
    whose: Words | None = None
    step: Words | None = None


def decide_outcome(
    builder: QueueItemBuilder, trade: IndexedTrade, cause: OpenCause | None, approvals: Iterable[QueueItem]
) -> tuple[NextStep, FirmOutcome]:
    """Return a trade's next step and outcome. cause: its break, or its first settlement exception."""
    settlement = read_settlement(builder.view.connection, builder.institution, trade.id)
    if cause is not None:
        step = NextStep(cause.title, cause.acts, cause.whose, cause.step)
    else:
        step = _find_pending(builder, trade, settlement) or NextStep(_describe_end(builder, trade))
    kind = QueueCause.OTHER if trade.is_open else QueueCause.SETTLEMENT
    deadlines = [builder.find_deadline(trade, kind)] if step.acts else []
    items = [] if trade.is_open else _list_items(builder, trade, approvals)
    if items and (cause is None or cause.acts is Acts.THEY or items[0].conflict):
        item = items[0]
        step = NextStep(item.title, Acts.YOU, words("party_you"), item.step)
        if item.cause is not QueueCause.SETTLEMENT:
            step = step._replace(
                reason=words("outcome_open_item", ended=words(f"ended_{trade.status}"), item=item.title)
            )
    elif cause is not None and cause.whose in CHASED and not trade.is_open and deadlines[0] <= builder.at:
        step = step._replace(acts=Acts.YOU, whose=words("party_you"))  # the firm must chase, as in its queue
    return step, FirmOutcome(
        waits_for=classify_turn(step.acts, step.whose),
        turn=words(f"outcome_turn_{step.acts}", party=step.whose) if step.acts else None,
        due=min([*deadlines, *(one.deadline for one in items)], default=None),
        agreed=_read_agreed(builder, trade),
        settlement=settlement,
    )


def classify_turn(acts: Acts | None, whose: Words | None) -> WaitsFor:
    """Return the group of the party that acts next."""
    if acts is not Acts.THEY:
        return WaitsFor.US if acts is not None else WaitsFor.NOBODY
    return WaitsFor.CUSTODIAN if whose == CUSTODIAN else WaitsFor.THEM


def _list_items(
    builder: QueueItemBuilder, trade: IndexedTrade, approvals: Iterable[QueueItem]
) -> list[QueueItem]:
    """List the work queue's open items about a trade, other than a break or settlement exception."""
    view, lei = builder.view, builder.institution
    items = (
        *approvals,
        *list_trade_items(builder, trade),
        *list_question_items(builder, trade.id),
        *list_waiting_items(builder, trade),
        *(build_rejection_item(builder, one, {}) for one in list_trade_rejections(view, lei, trade)),
        *filter(None, [build_revision_item(builder, trade)]),
        *list_statement_items(builder, trade.id),
        *UnsettledItems().list_items(builder, trade.id),
    )
    return [one for one in items if not filter_dismissed(view.connection, lei, [one.dismissible or one.key])]


def _find_pending(
    builder: QueueItemBuilder, trade: IndexedTrade, settlement: SettlementSummary
) -> NextStep | None:
    """Find what is left of a trade without a break or exception. Only a known good state leaves nothing."""
    view, lei, state = builder.view, builder.institution, settlement.state
    if trade.status is TradeStatus.UNKNOWN:
        return None
    ended = words(f"ended_{trade.status}")
    for delay in list_delays(view, lei, trade.trade_date, 0, trade.id):
        return NextStep(ended, delay.acts, delay.whose, delay.step)
    if state in (_AS_AGREED if trade.status is TradeStatus.MATCH_AGREED else _AT_REST):
        return None
    if state is SettlementState.SENDING:
        return NextStep(
            join_words("join_sentences", (ended, words("outcome_undelivered"))), Acts.THEY, CUSTODIAN
        )
    funds = list_settlement_statuses(view.connection, lei, trade.id)
    known = [one.hold.known_as or "" for one in funds if one.hold is not None]
    if state is SettlementState.MANUAL and known and all(known):
        reason = join_words("join_sentences", (ended, words("outcome_known_as", references=", ".join(known))))
        return NextStep(reason, Acts.YOU, words("party_you"), words("outcome_known_as_step"))
    code = "outcome_by_hand" if state is SettlementState.MANUAL else "outcome_unfinished"
    reason = join_words("join_sentences", (ended, words(code, state=settlement.label)))
    return NextStep(reason, Acts.YOU, words("party_you"), words(f"{code}_step"))


def _describe_end(builder: QueueItemBuilder, trade: IndexedTrade) -> Words:
    """Describe a trade that needs nobody. Some markets settle on a weekend, so that only earns a warning."""
    if trade.status is TradeStatus.MATCH_AGREED and trade.settlement_date.weekday() >= SATURDAY:
        return words("agreed_for_weekend", day=trade.settlement_date.isoformat())
    reader, ended = role_in(trade, builder.institution), words(f"ended_{trade.status}")
    if is_guest_id(builder.institution) and trade.status in (
        TradeStatus.MATCH_AGREED,
        TradeStatus.CANCEL_AGREED,
    ):
        return words(f"outcome_guest_{trade.status}", ended=ended)  # it instructs its custodian itself
    last = find_last(builder.view.connection, trade.id) if trade.status is TradeStatus.CANCELLED else None
    if last is not None and last.cancelled_by is OTHER[reader]:
        own = (one for one in last.block.sources if one.author is reader)
        if kept := next((one for one in own if one.kind in _STATEMENTS), None):
            return words("ended_by_other_side", reference=kept.reference)
    return ended if trade.status is TradeStatus.UNKNOWN else words("outcome_nobody", ended=ended)


def _read_agreed(builder: QueueItemBuilder, trade: IndexedTrade) -> AgreedTerms | None:
    record = find_record(builder.view.connection, trade)
    if record is None:
        return None
    return AgreedTerms(
        side=record.terms.side,
        quantity=plain(record.block.quantity),
        price=plain(record.block.price.value),
        currency=record.block.price.currency,
        settlement_date=record.terms.settlement_date,
        net=total_by_currency((fund.paid.currency, fund.paid.amount) for fund in record.funds),
    )
