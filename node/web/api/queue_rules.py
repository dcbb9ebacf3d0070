"""The work queue's rule changes: those that wait, declined ones, and those that a market calls for."""

from collections.abc import Iterator
from datetime import date, datetime, time, timedelta

from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.market_drift import list_cycle_departures
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.queue_models import QueueCause, QueuedProposal, QueueItem
from node.reporting.breaks.queue.queue_item_builder import END_OF_DAY, NO_NAME, QueueItemBuilder
from node.reporting.inspection.rule_proposals import (
    RULE_SIGNATURE,
    list_declined,
    list_pending_signatures,
    list_rule_proposals,
)


def list_rule_changes(builder: QueueItemBuilder, today: date) -> Iterator[QueueItem]:
    """Yield one item for each change. The counterparty's is due before it starts, or today."""
    view = builder.view
    waiting = list_pending_signatures(view, builder.institution, today)
    for own in waiting:
        yield builder.without_trade(
            from_microseconds(own.action.at),
            QueueCause.RULES,
            key=f"proposal-{own.id}",
            reference=own.anchor,
            title=words("mandate_queue_waits", person=own.person, name=view.name_of(own.counterparty)),
            step=words("advice_approval"),
            proposal=QueuedProposal(
                id=own.id, act=RULE_SIGNATURE, person=own.action.person, full_name=own.person
            ),
        )
    for one in list_rule_proposals(view, builder.institution, today):
        if not one.is_signed and all(own.anchor != one.id for own in waiting):
            start = one.act.from_trade_date
            yield builder.without_trade(
                datetime.combine(max(start - timedelta(days=1), today), time(12), view.zone),
                QueueCause.RULES,
                key=f"rules-{one.id}",
                reference=one.id,
                title=words("queue_rules_signed", name=view.name_of(one.counterparty), day=start),
                step=words("advice_rules"),
            )
    yield from _list_refusals(builder, today)


def _list_refusals(builder: QueueItemBuilder, today: date) -> Iterator[QueueItem]:
    view, firm = builder.view, builder.institution
    for proposal, refusal in list_declined(view, firm, today):
        key = build_item_key("rules", refusal.act.note)
        if refusal.act.institution != firm and not filter_dismissed(view.connection, firm, [key]):
            yield builder.without_trade(
                datetime.combine(today, time(12), view.zone),
                QueueCause.RULES,
                key=key,
                reference=proposal.id,
                title=words("mandate_queue_declined", name=view.name_of(refusal.act.institution)),
                step=words("mandate_advice_declined"),
                dismissible=key,
            )


def list_cycle_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield an item for each market that leaves a signed settlement cycle behind, due on the day before."""
    view, firm = builder.view, builder.institution
    today = builder.at.astimezone(view.zone).date()
    for sides, departures in list_cycle_departures(view.network_state, {firm}, today).items():
        name = view.name_of(sides[1] if sides[0] == firm else sides[0])
        for one in departures or ():  # the node has an alarm for rules that it cannot read
            key = build_item_key("rules", *sides, str(one.since), str(one.signed_days), *one.markets)
            markets = join_words("join_comma", map(untranslated, one.markets))
            facts = {"name": name, "markets": markets, "days": one.days, "signed": one.signed_days}
            yield builder.without_trade(
                builder.at,
                QueueCause.RULES,
                deadline=datetime.combine(one.since - timedelta(days=1), END_OF_DAY, view.zone),
                key=key,
                dismissible=key,
                reference=NO_NAME,
                title=words("queue_cycle_departs", day=one.since.isoformat(), **facts),
                step=words("advice_cycle_departs", signed=one.signed_days),
                link="/rules",
            )
