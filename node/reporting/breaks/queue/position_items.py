"""The questions that hold a trade's instructions, and the two trades of a position side by side."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from canonical.amounts import plain
from canonical.contracts.facade import account_key
from canonical.release.finding import DUPLICATE, LATE_RELEASE
from node.core.store.archive_table import count_entries
from node.pipeline.history.agreed_trades import load_last_revision
from node.pipeline.history.trade_names import name_trade
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.trade_notes.clearance import (
    Clearance,
    find_trade,
    list_cancelled_late_trades,
    list_open_requests,
)
from node.pipeline.trade_view.own_terms import role_in
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.queue_models import ComparedFund, ComparedTrade, QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade

FUNDS_MAX: Final = 10  # of each trade; those that both have come first
LATE_GROUP: Final = f"settlement-{LATE_RELEASE}"


def list_question_items(builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
    """Yield the questions that the firm must answer, even if it instructs elsewhere. only: a trade's id."""
    view, lei = builder.view, builder.institution
    for one in list_due_questions(builder, only):
        trade = read_indexed_trade(view.connection, find_trade(view.connection, one, one.trade), lei)
        if trade is None:
            continue
        earlier = find_trade(view.connection, one, one.earlier) if one.earlier else None
        compared = compare_trades(view, lei, earlier, trade.id) if earlier else ()
        name = name_trade(view.connection, earlier, role_in(trade, lei)) if earlier else ""
        code = f"late_{one.subject}" if one.question == LATE_RELEASE else one.question
        yield builder.for_trade(
            trade,
            QueueCause.SETTLEMENT,
            due_by_cut_off=True,
            key=f"{one.question}-{one.topic}",
            group=f"settlement-{one.question}",
            title=words(f"question_{code}", reference=name, day=one.subject),
            step=words(f"question_{one.question}_step"),
            compared=compared or None,
            cited=((name, earlier),) if earlier else (),
        )


def list_cancelled_late_items(builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
    """Yield the cancelled trades whose manual instruction may still be live. only: a trade's id."""
    connection, lei = builder.view.connection, builder.institution
    for name in list_cancelled_late_trades(connection, lei, trade=only):
        if (trade := read_indexed_trade(connection, name, lei)) is not None:
            key = build_item_key("late-cancelled", trade.id)
            yield builder.for_trade(
                trade,
                QueueCause.SETTLEMENT,
                due_by_cut_off=True,
                key=key,
                dismissible=key,
                group="settlement-late-cancelled",
                title=words("late_cancelled"),
                step=words("late_cancelled_step"),
            )


def list_due_questions(builder: QueueItemBuilder, trade: str = "") -> list[Clearance]:
    """List the firm's open questions, or those about one trade, until the day after they are due."""
    since = builder.at.date() - timedelta(days=1)
    return list(list_open_requests(builder.view.connection, builder.institution, trade=trade, since=since))


def find_earlier_trade(view: StoreReader, lei: str, trade: str) -> tuple[str, bool] | None:
    """Return the trade for which this one waits, and whether this one may be its duplicate."""
    for one in list_open_requests(view.connection, lei, trade=trade):
        if one.earlier is not None:
            return find_trade(view.connection, one, one.earlier), True
    for *_, last in load_instructions(view.connection, lei, trade).values():
        for finding in last.hold.findings if last.hold is not None else ():
            if finding.is_of_position and (other := dict(finding.values).get("trade")):
                return other, finding.code == DUPLICATE
    return None


def compare_trades(view: StoreReader, lei: str, *names: str) -> tuple[ComparedTrade, ...]:
    """Describe trades as they were last agreed; none if one of them cannot be read."""
    end = count_entries(view.connection)
    read = (
        (read_indexed_trade(view.connection, one, lei), load_last_revision(view.connection, one, end))
        for one in names
    )
    pairs = [(trade, record) for trade, record in read if trade is not None and record is not None]
    if len(pairs) < len(names):
        return ()
    shared = set[str].intersection(
        *({account_key(one.account) for one in record.funds} for _, record in pairs)
    )
    found = list[ComparedTrade]()
    for trade, record in pairs:
        references = (trade.broker_references, trade.investor_references)
        own, theirs = references if trade.broker == lei else references[::-1]
        funds = sorted(
            record.funds, key=lambda one: (account_key(one.account) not in shared, one.account.code)
        )
        found.append(
            ComparedTrade(
                id=trade.id,
                status=trade.status,
                your_references=tuple(own[:FUNDS_MAX]),
                their_references=tuple(theirs[:FUNDS_MAX]),
                since=trade.since,
                quantity=plain(record.block.quantity),
                price=plain(record.block.price.value),
                settlement_date=record.terms.settlement_date,
                funds=tuple(
                    ComparedFund(
                        account=one.account.code,
                        quantity=plain(one.quantity),
                        net=plain(one.net.amount),
                        currency=one.net.currency,
                    )
                    for one in funds[:FUNDS_MAX]
                ),
                more_funds=max(0, len(funds) - FUNDS_MAX),
            )
        )
    return tuple(found)
