"""The offers of cures that are data and not rules: an alias, an SSI, a column's declaration or a calendar.

Each leads to the screen that has that data, where two people change it. Only the provider can add a
security, a calendar or a link's code for a counterparty, so those offers state its command instead.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import islice
from typing import Final
from urllib.parse import urlencode

from canonical.result import TradeStatus
from canonical.settlement.standing_details import StandingDetail
from node.consortium.securities.markets import HOME_CURRENCIES
from node.pipeline.settlement.details.ssi_gaps import get_place, load_gaps, select_current
from node.pipeline.ssis.ssi import list_ssis
from node.pipeline.ssis.ssi_input import format_ssi, mark_ssi
from node.reporting.breaks.agreed_trades.ssi_holds import (
    SsiHold,
    list_asked_trades,
    list_held_trades,
    list_ssi_holds,
)
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import CureKind, CureOffer, QueueCause, QueueItem
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.unlinked_rejections import QUESTIONS_PATH
from node.reporting.breaks.queue.waiting_items import describe_fund_step
from node.reporting.breaks.rejections.rejections import build_rejection_key
from node.reporting.breaks.touches.cures import CURES
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.unknown_codes import list_awaited_codes
from node.reporting.trade_index.index import TradeIndex
from node.workflow.uploads.rejected_messages import CurableRejection, MissingData, list_rejected

HELD_MAX: Final = 100  # trades that are searched for a missing SSI; the others follow as these go on
_FUNDS_NAMED_MAX: Final = 10
_REREADING_PATH: Final = f"{QUESTIONS_PATH}#rejected"
_MARKET_FILES: Final = {
    "AUD": ("sydney", "australia"),
    "CAD": ("toronto", "canada"),
    "CHF": ("zurich", "switzerland"),
    "DKK": ("copenhagen", "denmark"),
    "EUR": ("t2", "euro-area"),
    "GBP": ("london", "london"),
    "HKD": ("hongkong", "hong-kong"),
    "JPY": ("jpx", "tokyo"),
    "NOK": ("oslo", "norway"),
    "SEK": ("stockholm", "sweden"),
    "USD": ("us", "united-states"),
    "XS": ("t2", "international"),
}
"""The calendar and the market in conf/markets, by the market's currency, or else its ISIN prefix."""


@dataclass(slots=True)
class _Stopped:
    """The messages that lack the same data."""

    count: int = 0
    items: list[str] = field(default_factory=list)
    clients: set[str] = field(default_factory=set)


def list_data_offers(
    builder: QueueItemBuilder, index: TradeIndex, items: Mapping[str, QueueItem]
) -> list[CureOffer]:
    """List one offer for each missing piece of data behind a queue's items."""
    view, lei = builder.view, builder.institution
    keys = {one.dismissible: one.key for one in items.values() if one.cause is QueueCause.REJECTED}
    rejected = [
        (one, key)
        for one in (list_rejected(view, lei) if keys else ())
        if (key := keys.get(build_rejection_key(one.id)))
    ]
    return [
        *(_build_offer(view, lei, *one) for one in _group(view, lei, rejected).items()),
        *_list_rereadings(rejected),
        *_list_ssi_offers(builder, index, items),
    ]


def point_to_rereading(items: Mapping[str, QueueItem], offers: Iterable[CureOffer]) -> dict[str, QueueItem]:
    """Return the items, with the rejections that can be read again no longer asking for a resend."""
    keys = {key for one in offers if one.link == _REREADING_PATH for key in one.items}
    text = words("offer_reread_item")
    update = {
        "title": text,
        "summary": text,
        "step": words("offer_reread_item_step"),
        "link": _REREADING_PATH,
    }
    return {key: one.model_copy(update=update) if one.key in keys else one for key, one in items.items()}


def list_provider_offers(view: StoreReader, lei: str) -> list[CureOffer]:
    """List the offers for a firm's messages that only its provider can accept."""
    groups = _group(view, lei, ((one, "") for one in list_rejected(view, lei)))
    return [offer for one in groups.items() if (offer := _build_offer(view, lei, *one)).link is None]


def _group(
    view: StoreReader, lei: str, rejected: Iterable[tuple[CurableRejection, str]]
) -> dict[MissingData, _Stopped]:
    """Group a firm's waiting and rejected messages by what they lack. rejected: with their items' keys."""
    groups = defaultdict[MissingData, _Stopped](_Stopped)
    for one in list_awaited_codes(view, lei):
        missing = MissingData(TouchCause(f"unknown_{one.kind}"), one.code, one.investor, one.scheme)
        key = build_item_key("waiting", one.kind, one.investor, one.scheme, one.code)
        groups[missing] = _Stopped(one.count, [key], set(one.clients))
    for message, key in rejected:
        for missing in message.missing:
            # A link's questions are answered together.
            is_question = missing.cause is TouchCause.UNDECLARED_CELL
            group = groups[missing._replace(subject=message.place.client) if is_question else missing]
            group.count += 1
            group.items.append(key)
            group.clients.add(message.place.client)
    return groups


def _build_offer(view: StoreReader, lei: str, missing: MissingData, stopped: _Stopped) -> CureOffer:
    step, link = _describe_step(view, lei, missing, ", ".join(sorted(stopped.clients)))
    other = missing.investor if missing.investor not in ("", lei) else None
    return CureOffer(
        key=build_item_key("cure", *missing),
        cause=missing.cause,
        kind=CURES[missing.cause] or CureKind.ALIAS,
        title=words(f"offer_{missing.cause}", subject=missing.subject or "?"),
        step=step,
        count=stopped.count,
        counterparty=other and view.name_of(other),
        counterparty_lei=other,
        items=tuple(stopped.items),
        link=link,
    )


def _describe_step(
    view: StoreReader, lei: str, missing: MissingData, clients: str
) -> tuple[Words, str | None]:
    """Return the cure for some missing data, and the screen on which the firm can make it."""
    cause, subject, investor, scheme = missing
    if cause is TouchCause.UNDECLARED_CELL:
        return words("offer_declare"), QUESTIONS_PATH
    if cause is TouchCause.UNKNOWN_FUND:
        return describe_fund_step(view, lei, subject, scheme or "proprietary", investor)
    if cause is TouchCause.UNKNOWN_SECURITY:
        return words("offer_import_security"), None
    if cause is TouchCause.NO_CALENDAR:
        if files := _MARKET_FILES.get(HOME_CURRENCIES.get(subject, subject)):
            return words("offer_adopt_market", calendar=files[0], market=files[1]), None
        return words("offer_write_market"), None
    if lei in view.network_state.guests.enabled:
        return words(
            "waiting_add_guest"
        ), f"/settings/guests/new?{urlencode({'code': subject, 'scheme': scheme})}"
    return words("offer_add_counterparty", clients=clients), None


def _list_rereadings(rejected: Iterable[tuple[CurableRejection, str]]) -> Iterator[CureOffer]:
    """Yield an offer for the rejected trades whose cause has been cured since. Its screen judges each."""
    groups = defaultdict[TouchCause, list[str]](list)
    for one, key in rejected:
        if one.deal is not None:
            groups[one.cause].append(key)
    for cause, keys in groups.items():
        yield CureOffer(
            key=build_item_key("cure", "reread", cause),
            cause=cause,
            kind=CURES[cause] or CureKind.ALIAS,
            title=words("offer_reread"),
            step=words("offer_reread_step"),
            count=len(keys),
            items=tuple(keys),
            link=_REREADING_PATH,
        )


def _list_ssi_offers(
    builder: QueueItemBuilder, index: TradeIndex, items: Mapping[str, QueueItem]
) -> Iterator[CureOffer]:
    """Yield an offer for each market in which an instruction is held for the firm's SSI, or its guest's."""
    view, lei = builder.view, builder.institution
    groups = defaultdict[tuple[str, ...], list[tuple[str, str, SsiHold]]](list)
    for trade, item, hold in _list_holds(builder, index, items):
        groups[hold.owner, hold.market, *hold.fields].append((trade, item, hold))
    for key, found in groups.items():
        holds = [hold for _, _, hold in found]
        first = holds[0]
        if first.ssi is None:
            title, step, form = _describe_missing_ssi(holds)
        else:
            title, step, form = _describe_incomplete_ssi(builder, first, first.ssi)
        guest = first.owner if first.owner != lei else None
        trades = frozenset(trade for trade, _, _ in found)
        yield CureOffer(
            key=build_item_key("cure", "ssi", *key),
            cause=TouchCause.MISSING_SSI if first.ssi is None else TouchCause.HELD,
            kind=CureKind.SSI,
            title=title,
            step=step,
            count=len(trades),
            trades=trades,
            counterparty=guest and view.name_of(guest),
            counterparty_lei=guest,
            items=tuple(dict.fromkeys(item for _, item, _ in found if item)),
            link=f"/settings/guests/edit?{urlencode({'id': guest})}"
            if guest
            else f"/settlement?{urlencode(form)}#change",
        )


def _list_holds(
    builder: QueueItemBuilder, index: TradeIndex, items: Mapping[str, QueueItem]
) -> Iterator[tuple[str, str, SsiHold]]:
    """Yield each SSI that holds a trade, after the trade's id and the key of its item, if it has one."""
    view, lei, connection, today = (
        builder.view,
        builder.institution,
        builder.view.connection,
        builder.at.date(),
    )
    failing = [
        (one.trade.id, one) for one in items.values() if one.cause is QueueCause.SETTLEMENT and one.trade
    ]
    network = view.network_state.now
    gaps = (
        load_gaps(connection, lei, today, network, network.by_lei[lei].role) if lei in network.by_lei else ()
    )
    holds_others = any(one.is_blocking for one in gaps)
    if not failing and not holds_others:
        return
    asked = list_asked_trades(connection, lei, today - timedelta(days=1))
    held = asked | list_held_trades(connection, lei)
    for trade, item in islice((one for one in failing if one[0] in held), HELD_MAX):
        for hold in list_ssi_holds(view, lei, trade, item.currency or "", is_asked=trade in asked):
            yield trade, item.key, hold
    # An SSI without its depository's needs holds only the counterparty, so the trade is no item here.
    unlisted = sorted(asked - {trade for trade, _ in failing}) if holds_others else []
    for name, indexed in index.find_trades(lei, unlisted[:HELD_MAX]).items():
        if indexed.status is TradeStatus.MATCH_AGREED:
            holds = list_ssi_holds(view, lei, name, indexed.currency or "", is_asked=True)
            yield from ((name, "", hold) for hold in holds if hold.ssi is not None)


def _describe_missing_ssi(holds: Sequence[SsiHold]) -> tuple[Words, Words, dict[str, str]]:
    """Return the title, the step and the query that fills in the form of a new SSI."""
    funds, market = sorted({one.traded.account for one in holds} - {""}), holds[0].market
    since = min(one.traded.settles for one in holds)
    form = {"market": market, "account": (*funds, "")[0], "since": str(since)}
    step = words("offer_add_fund_ssis", funds=_name_funds(funds)) if funds else words("offer_add_ssi")
    return words("offer_missing_ssi", subject=market), step, form


def _describe_incomplete_ssi(
    builder: QueueItemBuilder, hold: SsiHold, ssi: StandingDetail
) -> tuple[Words, Words, dict[str, str]]:
    """Return the title, the step and the query that opens an SSI at the field that holds instructions."""
    names = join_words("join_comma", (words(f"details_{one}") for one in hold.fields))
    # Another fund's SSI with the same gap would hold that fund's first trade in this market.
    book = select_current(list_ssis(builder.view.connection, hold.owner), builder.at.date())
    alike = (
        one for one in book if not one.is_end and (one.market, get_place(one)) == (ssi.market, get_place(ssi))
    )
    incomplete = (one for one in alike if not all(format_ssi(one)[name] for name in hold.fields))
    funds = sorted({one.account for one in (ssi, *incomplete) if one.account})
    step = (
        words("offer_complete_fund_ssis", funds=_name_funds(funds)) if funds else words("offer_complete_ssi")
    )
    form = {"like": mark_ssi(ssi), "fields": " ".join(hold.fields)}
    return words("offer_incomplete_ssi", subject=hold.market, fields=names), step, form


def _name_funds(funds: Sequence[str]) -> str:
    return ", ".join(funds[:_FUNDS_NAMED_MAX]) + (", …" if funds[_FUNDS_NAMED_MAX:] else "")
