"""The table "To affirm": the counterparty's trades that wait for a guest or a member, with their figures.

It is the review of a bulk action, which node.web.page.queue.bulk_view sends. So it does not refresh itself.
"""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Final, NamedTuple

from adapters.links.http.call import HttpRequest, HttpResponse, see_other
from canonical.amounts import plain, total
from canonical.result import TradeStatus
from canonical.trade import FundFigures
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.permissions import Permission
from node.pipeline.settlement.checks.advance_answers import MARKS_MAX, read_stated_trade
from node.pipeline.trade_view.own_terms import role_in
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.base.values import format_price
from node.reporting.breaks.open_trades.reasons import Kind
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.queue.queue_table import load_queue
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import Previews, fetch_previews
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, PreviewRequest, Viewer, ViewResult
from node.web.page.trade.actions_view import ActionButton, describe_action
from node.web.page.trade.fund_figures import field_label, field_order
from node.workflow.action_handlers.both_sides import review_for
from node.workflow.trade_actions.bulk import (
    BulkAction,
    Exclusion,
    IncludedTrade,
    find_own_trade,
    total_by_currency,
)
from node.workflow.trade_actions.cancellations import REASON_CHARACTERS_MAX

PATH: Final = "/affirm"
ROWS_MAX: Final = 100  # each costs a dry run
RESULT_SECONDS = 10.0
_POLL_SECONDS, _INDEX_SECONDS = 0.2, 2.0
_AFFIRMING: Final = (Act.AFFIRM, Act.CONFIRM)


class SimilarTrade(NamedTuple):
    """A trade that a row may duplicate. mark: see node.pipeline.settlement.checks.advance_answers."""

    trade: TradeSummary
    mark: str


@dataclass(frozen=True, slots=True)
class AffirmRow:
    """A trade that can be affirmed."""

    item: QueueItem
    trade: TradeSummary
    security: Words
    effect: ActionButton
    similar: tuple[SimilarTrade, ...]

    @property
    def breaches(self) -> tuple[str, ...]:
        """The fields whose figures do not follow the agreed rules."""
        return self.effect.breaches.fields

    @property
    def is_ticked(self) -> bool:
        """Whether the row is affirmed unless the user says otherwise."""
        return not (self.breaches or self.similar)

    @property
    def marks(self) -> str:
        """The answer that this is a further trade."""
        return " ".join(one.mark for one in self.similar)

    @property
    def request(self) -> PreviewRequest:
        """The affirmation. Its name changes with the trade's figures, so only those shown are affirmed."""
        return "act", {"trade": self.item.key, "offer": self.effect.offer.name, "further": self.marks}

    @property
    def funds(self) -> list[tuple[str, dict[str, str]]]:
        """Each fund's code, with its figures by field."""
        return [(code, dict(zip(self.effect.fields, rest, strict=True))) for code, *rest in self.effect.lines]


class OtherRow(NamedTuple):
    """A trade that cannot be affirmed as it is, such as a block without funds."""

    item: QueueItem
    trade: TradeSummary
    security: Words
    why: Exclusion


def views(sources: PageData, asking: ActionClient) -> tuple[PageView, ...]:
    """Return the view of the table. A user who may not act sees only what awaits approval."""
    return (PageView(PATH, Permission.INSTITUTION, partial(_show, sources, asking)),)


def awaits_answer(item: QueueItem) -> bool:
    """Return whether an item's trade lacks only one side's answer. One that is still processed does not."""
    return item.proposal is None and item.group.partition("-")[0] in (Kind.ONE_SIDED, Kind.WORD)


async def _show(
    sources: PageData, asking: ActionClient, _: HttpRequest, reader: Viewer
) -> ViewResult | HttpResponse:
    table = await build_affirm_table(sources, asking, reader)
    is_done = reader.person.may(Permission.ACT) and not (table.values["rows"] or table.values["others"])
    return see_other("/") if is_done and not reader.is_sponsor else table


async def build_affirm_table(
    sources: PageData, asking: ActionClient, reader: Viewer, only: Collection[str] = ()
) -> ViewResult:
    """Build the table with its previews. only: the ids of the selected trades; empty for all."""
    queue = await load_queue(sources, reader, is_fresh=True)
    waiting = [one for one in queue.items if awaits_answer(one) and (not only or one.key in only)]
    waiting = waiting if reader.person.may(Permission.ACT) else []
    items = sorted(waiting, key=lambda one: (not one.to_affirm, one.day, one.reference))[:ROWS_MAX]
    found = await sources.ask(
        lambda store, index: list(_review(store, index, reader, items)), reader.language
    )
    rows = sorted((one for one in found if isinstance(one, AffirmRow)), key=lambda one: one.is_ticked)
    previews = Previews()
    for some in ([one for one in rows if not one.breaches], [one for one in rows if one.breaches]):
        previews |= await fetch_previews(asking, reader, {one.item.key: one.request for one in some})
    fields = sorted({field for row in rows for field in row.effect.fields}, key=field_order)
    ticked = total_by_currency(one for row in rows if row.is_ticked for one in row.effect.amounts)
    currencies = sorted({one.currency for row in rows for one in row.effect.amounts})
    proposed = [one.trade.id for one in queue.items if one.trade and one.proposal]
    values = {
        "rows": rows,
        "others": [one for one in found if isinstance(one, OtherRow)],
        "columns": {field: field_label(field) for field in fields},
        "totals": dict.fromkeys(currencies) | {one.currency: one for one in ticked},
        "previews": previews,
        "more": len(waiting) - len(items),
        "proposed": proposed,
        "elsewhere": queue.count - len(waiting) - len(proposed),
        "reason_max": REASON_CHARACTERS_MAX,
        "price_of": _format_price,
        "fault": "",
    }
    return ViewResult("affirm.html", values)


async def count_unagreed(sources: PageData, reader: Viewer, trades: Sequence[str]) -> int:
    """Wait briefly for affirmed trades to be agreed, and count those that have no confirmation yet."""

    def count(store: StoreReader, _: TradeIndex) -> int:
        found = (find_own_trade(store, reader.rights, one) for one in trades)
        return sum(one is not None and one.is_open for one in found)

    loop = asyncio.get_running_loop()
    end = loop.time() + RESULT_SECONDS
    while (left := await sources.ask(count)) and loop.time() < end:  # noqa: ASYNC110 - another process writes
        await asyncio.sleep(_POLL_SECONDS)
    return left


def _review(
    store: StoreReader, index: TradeIndex, reader: Viewer, items: Sequence[QueueItem]
) -> Iterator[AffirmRow | OtherRow]:
    """Read each trade's terms together with its action: the queue's items may be older."""
    lei, securities = reader.rights.institution, SecurityNames(store.network_state)
    finder = _SimilarTradeFinder(store, index, lei, items)
    reviewed = review_for(store, reader.person, BulkAction.ACCEPT, [one.key for one in items])
    for item, one in zip(items, reviewed, strict=True):
        if one.trade is None:
            continue
        label = partial(securities.label, one.trade.isin, one.trade.japan_code)
        security = Words(en=label("en"), ja=label())
        if isinstance(one, IncludedTrade) and one.offer.act in _AFFIRMING and one.offer.funds:
            effect = describe_action(store, one.standing, one.offer)
            yield AffirmRow(item, one.trade, security, effect, finder.find(one.trade))
        else:
            why = Exclusion.NOT_POSSIBLE if isinstance(one, IncludedTrade) else one.why
            yield OtherRow(item, one.trade, security, why)


def _format_price(trade: TradeSummary) -> str:
    return format_price(plain(trade.price), is_bond=trade.bond is not None) if trade.price else "–"


class _SimilarTradeFinder:
    """Finds the open and agreed trades from which the position rule cannot tell a trade apart."""

    def __init__(self, store: StoreReader, index: TradeIndex, lei: str, items: Sequence[QueueItem]) -> None:
        self._lei, self._read = lei, cache(partial(read_stated_trade, store.connection))
        self._positions = defaultdict[tuple[object, ...], list[TradeSummary]](list)
        index.catch_up(store, _INDEX_SECONDS)
        for day in {one.day for one in items}:
            for one in reversed(index.list_day(lei, day, only_open=False)):
                is_cancelled = one.status in (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)
                if not is_cancelled and one.rejected_by is None:
                    self._positions[_name_position(one)].append(one)

    def find(self, trade: TradeSummary) -> tuple[SimilarTrade, ...]:
        role, found = role_in(trade, self._lei), list[SimilarTrade]()
        for one in (one for one in self._positions[_name_position(trade)] if one.id != trade.id):
            own, other = self._read(trade.id, role), self._read(one.id, role)
            if own and other and own.may_duplicate(other):
                found.append(SimilarTrade(_add_figures(one, other.confirmed), own.build_mark(other)))
        return tuple(found[:MARKS_MAX])


def _add_figures(trade: TradeSummary, funds: Sequence[FundFigures]) -> TradeSummary:
    """Give a trade without a block its single confirmations' total quantity, and their price if it is one."""
    if trade.quantity is not None or not funds:
        return trade
    prices = {one.price.value for one in funds}
    quantity = total(one.quantity for one in funds)
    return replace(trade, quantity=quantity, price=prices.pop() if len(prices) == 1 else None)


def _name_position(trade: TradeSummary) -> tuple[object, ...]:
    return trade.broker, trade.investor, trade.side, trade.isin or trade.japan_code, trade.trade_date
