"""One trade's outcome for a firm: its verdict in words, what is agreed, and what is live."""

from calendar import SATURDAY
from collections.abc import Iterable
from typing import NamedTuple

from canonical.amounts import plain
from canonical.guest_ids import is_guest_id
from canonical.message import Kind
from canonical.result import TradeStatus
from node.pipeline.history.trade_results import find_last
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.pipeline.trade_view.own_terms import find_record, role_in
from node.reporting.breaks.agreed_trades.settlement_fails import classify_turn
from node.reporting.breaks.agreed_trades.trade_settlement import format_totals, read_settlement
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.dismissals import drop_dismissed
from node.reporting.breaks.base.models import (
    Acts,
    AgreedTerms,
    FirmOutcome,
    OpenCause,
    SettlementState,
    SettlementSummary,
    WaitsFor,
    Words,
)
from node.reporting.breaks.base.open_trade import OTHER, OpenTrade
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, total_by_currency
from node.reporting.breaks.book_texts import describe_difference
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.queue_items import build_break_item
from node.reporting.breaks.queue.revision_items import build_revision_item
from node.reporting.breaks.queue.settlement_items import describe_manual
from node.reporting.breaks.queue.settlement_queue import SettlementQueue
from node.reporting.breaks.queue.unlinked_rejections import build_rejection_item
from node.reporting.breaks.queue.waiting_items import list_waiting_items
from node.reporting.breaks.rejections.unresolved_rejections import list_trade_rejections
from node.reporting.breaks.verdicts import TradeVerdict
from node.reporting.trade_index.trades import IndexedTrade

_STATEMENTS = (
    Kind.EXECUTION_NOTICE,
    Kind.ALLOCATION_INSTRUCTION,
    Kind.CONFIRMATION,
    Kind.INVESTOR_CALCULATION,
)


class NextStep(NamedTuple):
    """The state of a trade in one sentence, who acts next, and how. Named as in `TradeExplanation`."""

    reason: Words
    acts: Acts | None = None
    whose: Words | None = None
    step: Words | None = None


def list_trade_items(
    builder: QueueItemBuilder, trade: IndexedTrade, details: OpenTrade, cause: OpenCause | None
) -> dict[str, QueueItem]:
    """Return the work queue's items about one trade, by key. cause: its break, if it is open."""
    view, lei = builder.view, builder.institution
    settlement = SettlementQueue.list_trade_items(builder, trade)
    if cause is not None:
        items = [build_break_item(builder, cause, cause.rows, trade, details, files={}), *settlement]
    else:
        changes = (
            *list_waiting_items(builder, trade),
            *(build_rejection_item(builder, one, {}) for one in list_trade_rejections(view, lei, trade)),
            *filter(None, [build_revision_item(builder, trade)]),
        )
        items = [*settlement, *drop_dismissed(view.connection, lei, changes)]
    return {item.key: item for item in items}


def describe_outcome(
    builder: QueueItemBuilder, trade: IndexedTrade, cause: OpenCause | None, verdict: TradeVerdict
) -> tuple[NextStep, FirmOutcome]:
    """Put a trade's verdict into words. cause: its break, or its first settlement exception."""
    settlement = read_settlement(builder.view.connection, builder.institution, trade.id)
    if verdict.items:
        step = _describe_verdict(trade, cause, verdict)
    else:
        step = _describe_finished(builder, trade, cause, settlement)
    return step, FirmOutcome(
        waits_for=verdict.waits_for,
        turn=words(f"outcome_turn_{step.acts}", party=step.whose) if step.acts else None,
        due=verdict.due,
        agreed=_read_agreed(builder, trade),
        settlement=settlement,
        book_differences=tuple(item.books.key for item in verdict.items if item.books) or None,
    )


def list_further_steps(items: Iterable[QueueItem], first: NextStep) -> tuple[tuple[Words, Words], ...]:
    """Return the title and the step of each item whose advice a trade's first step leaves out."""
    # The page has cards for proposals, and a link for each difference from the books.
    tasks = (item for item in items if item.proposal is None and item.cause is not QueueCause.BOOKS)
    return tuple(
        dict.fromkeys((item.title, item.step) for item in tasks if item.step and item.step != first.step)
    )


def _describe_verdict(trade: IndexedTrade, cause: OpenCause | None, verdict: TradeVerdict) -> NextStep:
    """Describe the first item, after any differences from the firm's books."""
    sentences = [describe_difference(item.books) for item in verdict.items if item.books]
    others = [item for item in verdict.items if item.cause is not QueueCause.BOOKS]
    if not others:
        reason = join_words("join_sentences", [*sentences, *([cause.title] if cause else [])])
        return NextStep(reason, Acts.YOU, words("party_you"), words("books_step_trade"))
    # A colleague's proposal answers the other items.
    first = next((item for item in others if item.proposal), others[0])
    step = _describe_item(trade, cause, first)
    # The text of a request does not say that the custodian has nothing meanwhile.
    if first.uninstructed and trade.is_open:
        lacking = words("outcome_lacking", amounts=format_totals(first.uninstructed))
        step = step._replace(reason=join_words("join_sentences", (step.reason, lacking)))
    if sentences:
        return step._replace(reason=join_words("join_sentences", [*sentences, step.reason]))
    return step


def _describe_item(trade: IndexedTrade, cause: OpenCause | None, item: QueueItem) -> NextStep:
    if (
        cause is not None
        and item.conflict is None
        and classify_turn(cause.acts, cause.whose) is item.waits_for
    ):
        return NextStep(cause.title, cause.acts, cause.whose, cause.step)
    if cause is not None and (trade.is_open or item.awaited):  # the firm chases what this cause waits for
        reason = cause.title
    elif item.cause is not QueueCause.SETTLEMENT:
        reason = words("outcome_open_item", ended=words(f"ended_{trade.status}"), item=item.title)
    elif item.awaited:
        reason = join_words("join_sentences", (words(f"ended_{trade.status}"), item.title))
    else:
        reason = item.title
    if item.waits_for is WaitsFor.US:
        return NextStep(reason, Acts.YOU, words("party_you"), item.step)
    return NextStep(reason, Acts.THEY, item.awaited, item.step)


def _describe_finished(
    builder: QueueItemBuilder, trade: IndexedTrade, cause: OpenCause | None, settlement: SettlementSummary
) -> NextStep:
    """Describe a trade without an item. Only one that Yakujo has carried through says that all is well."""
    if cause is not None:  # a person has dismissed it, or its settlement date has passed
        return NextStep(cause.title, step=words("outcome_off_queue"))
    if settlement.state is not SettlementState.MANUAL:
        return NextStep(_describe_end(builder, trade))
    ended = words(f"ended_{trade.status}")
    funds = list_settlement_statuses(builder.view.connection, builder.institution, trade.id)
    known = [one.hold.known_as or "" for one in funds if one.hold is not None]
    if known and all(known):
        cause_text, step = words("outcome_known_as", references=", ".join(known)), "outcome_known_as_step"
    else:
        cause_text, step = describe_manual(builder, trade.id), "outcome_by_hand_step"
    return NextStep(join_words("join_sentences", (ended, cause_text)), step=words(step))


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
