"""Group a work queue's equal causes, and offer the cure of each once."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta
from typing import Final

from node.core.rules.rule_cures import format_limits
from node.core.store.archived_days import skip_if_unreadable
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.open_trade import OpenTrade
from node.reporting.breaks.base.queue_models import CureOffer, QueueItem
from node.reporting.breaks.base.touch_causes import Touch
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.touches.cures import CURES, name_cause
from node.reporting.breaks.touches.rule_offers import RuleOffer, get_recent_days, list_rule_offers
from node.reporting.breaks.touches.touches import TouchesPendingError, TouchReader
from node.reporting.inspection.rule_proposals import list_pending_signatures, list_rule_proposals
from node.reporting.trade_index.index import TradeIndex
from node.web.api.data_offers import list_data_offers

_HISTORY_AGE_MAX: Final = timedelta(minutes=1)


class CureOffers:
    """Lister of one firm's offers. Open trades count at once, and past touches within a minute."""

    def __init__(self) -> None:
        self._reader = TouchReader()
        self._touches: Sequence[Touch] = ()
        self._read_at: datetime | None = None

    def list_offers(
        self,
        builder: QueueItemBuilder,
        index: TradeIndex,
        items: Mapping[str, QueueItem],
        open_trades: Sequence[OpenTrade],
        seconds_max: float,
    ) -> tuple[CureOffer, ...]:
        """List the offers, the most frequent cause first."""
        view, lei, at = builder.view, builder.institution, builder.at
        today = at.astimezone(view.zone).date()
        if self._read_at is None or abs(at - self._read_at) > _HISTORY_AGE_MAX:
            with skip_if_unreadable(view.connection), suppress(TouchesPendingError):  # tried again next time
                days = get_recent_days(today)
                self._touches = self._reader.read(view, index, lei, days, at, seconds_max=seconds_max)
                self._read_at = at
        rules = list(
            list_rule_offers(view, index, lei, today, open_trades=open_trades, touches=self._touches)
        )
        offers = (
            *(_describe(builder, rules, today) if rules else ()),
            *list_data_offers(builder, index, items),
        )
        return tuple(sorted(offers, key=lambda one: (-one.count, one.key)))


def _describe(builder: QueueItemBuilder, offers: Sequence[RuleOffer], today: date) -> Iterator[CureOffer]:
    view, lei = builder.view, builder.institution
    # A relationship has only one next version, so a pending change comes before any other.
    pending = {one.counterparty: one.id for one in list_rule_proposals(view, lei, today)}
    pending |= {one.counterparty: one.anchor for one in list_pending_signatures(view, lei, today)}
    for one in offers:
        anchor, kind = pending.get(one.counterparty), CURES[one.cause]
        assert kind is not None, "only a cause with a cure has an offer"
        yield CureOffer(
            key=one.key,
            cause=one.cause,
            kind=kind,
            title=name_cause(one.cause),
            step=words("cure_step_pending") if anchor else _describe_step(one),
            count=len(one.trades),
            trades=one.trades,
            counterparty=view.name_of(one.counterparty),
            counterparty_lei=one.counterparty,
            items=tuple(trade.id for trade in one.open_trades),
            link=f"/rules#{anchor}" if anchor else _link_screen(one),
        )


def _link_screen(offer: RuleOffer) -> str:
    if offer.document is None:
        return f"/rules/tariffs/{offer.counterparty}?step={offer.cure.agreeing[0]}&since={offer.since}"
    return f"/habits/{offer.key}"


def _describe_step(offer: RuleOffer) -> Words:
    if offer.document is None:
        return words(f"cure_step_tariff_{offer.cure.agreeing[0]}")
    if offer.cure.agreeing:
        return words(f"cure_step_{offer.cure.agreeing[0]}")
    largest = {one.currency: one.limit for one in sorted(offer.cure.tolerances, key=lambda one: one.limit)}
    return words("cure_step_tolerance", amounts=format_limits(largest))
