"""Trade rows for the page's lists and exports, limited to what the user may see."""

from dataclasses import dataclass, replace
from datetime import date, datetime
from decimal import Decimal

from canonical.amounts import plain
from canonical.message import Role
from canonical.result import TradeStatus
from canonical.trade import Side
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.clients.unapplied_messages import BacklogReader
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement_state
from node.reporting.breaks.base.models import SettlementState
from node.reporting.inspection.released_state import read_released_state
from node.reporting.inspection.security_names import SecurityNames, bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchQuery
from node.reporting.trade_index.trades import IndexedTrade
from node.web.api.trade_models import TRADES_MAX, ListedTrade, TradeListQuery
from node.web.api.trades import load_trade_list
from node.web.page.shell.sources import PageData

_AT_ONCE = 2.0  # seconds of index catch-up per query


@dataclass(frozen=True, slots=True)
class TradeLine:
    """A trade's row. ours, theirs: each side's message references. state: the key of its status text."""

    id: str
    trade_date: date
    settlement_date: date
    side: Side
    isin: str
    japan_code: str
    security: str
    quantity: Decimal | None
    price: Decimal | None
    currency: str
    counterparty: str
    ours: tuple[str, ...]
    theirs: tuple[str, ...]
    state: str
    is_open: bool
    matched: int
    funds: int
    amount: Decimal | None = None
    since: datetime | None = None
    english_security: str = ""
    is_bond: bool = False
    settlement: SettlementState | None = None  # None for a third party

    @property
    def percent_price(self) -> Decimal | None:
        """The price in percent of the face amount; None unless the trade is in a bond."""
        return Decimal(plain(self.price.scaleb(2))) if self.is_bond and self.price is not None else None

    def security_in(self, language: str) -> str:
        """Return the security's name for readers of a language."""
        return self.english_security if language == "en" else self.security

    @property
    def name(self) -> str:
        """The trade's display name: its first reference, or else its id."""
        return next(iter((*self.ours, *self.theirs)), self.id)


@dataclass(frozen=True, slots=True)
class TradeLines:
    """One page of trade rows, newest first. next: the `before` of the next page; None on the last."""

    lines: tuple[TradeLine, ...]
    next: int | None


async def wait_for_full_index(sources: PageData) -> None:
    """Wait until the index has all trades, so that an export misses none."""
    while not await sources.ask(lambda store, index: index.catch_up(store, _AT_ONCE).is_whole):
        pass


def search_trade_lines(
    rights: AccessRights, asked: SearchQuery, store: StoreReader, index: TradeIndex
) -> TradeLines:
    """Return one page of the user's trades that match a search. Raises SearchLimitError."""
    securities = SecurityNames(store.network_state)
    if rights.copy_scope is not None:
        return _search_third_party(store, rights, asked, securities)
    found = index.search(rights.institution, asked)
    lines, alone = [], {one.id for one in found.trades if one.status is TradeStatus.UNMATCHED}
    apart = index.filter_near_matched(store, rights.institution, alone) if alone else frozenset[str]()
    backlog = BacklogReader(store.connection, store.settings.clients)
    for trade in found.trades:
        is_broker = trade.broker == rights.institution
        is_silent = (Role.BROKER if is_broker else Role.INVESTOR) not in trade.senders
        line = _line(
            trade,
            trade.id,
            store.name_of(trade.investor if is_broker else trade.broker),
            securities,
            is_broker=is_broker,
        )
        if trade.rejected_by is not None:
            line = replace(
                line, state="state_rejected_own" if is_silent else "state_rejected", is_open=not is_silent
            )
        elif trade.id in apart:
            line = replace(line, state="state_apart")
        elif is_silent and trade.status is TradeStatus.UNMATCHED:
            other = trade.investor if is_broker else trade.broker
            is_received = backlog.may_have_sent(rights.institution, other, trade.isin)
            line = replace(line, state="state_processing" if is_received else "state_unanswered")
        elif trade.status is TradeStatus.CHANGE_REQUESTED and _is_cancellation(store, trade.id):
            line = replace(line, state="state_cancel_asked")
        is_bond = bond_terms_of(store.network_state, trade.isin, trade.bond) is not None
        settlement = read_settlement_state(store.connection, rights.institution, trade.id)
        lines.append(
            replace(line, amount=trade.amount, since=trade.since, is_bond=is_bond, settlement=settlement)
        )
    return TradeLines(tuple(lines), found.next)


def _is_cancellation(store: StoreReader, trade: str) -> bool:
    """Return whether the request that waits for consent would cancel the trade."""
    change = read_released_state(store, trade).change
    return change is not None and change.cancels


def _search_third_party(
    store: StoreReader, rights: AccessRights, asked: SearchQuery, securities: SecurityNames
) -> TradeLines:
    """Search a third party's trades, by date and status only: the index does not know its view."""
    days, limit = asked.traded, min(asked.limit, TRADES_MAX)
    day = days.first if days is not None and days.first == days.last else None
    found = load_trade_list(store, rights, TradeListQuery(trade_date=day, before=asked.before, limit=limit))
    lines = []
    for trade in found.trades:
        is_wanted = not asked.statuses or trade.status in asked.statuses
        is_wanted = is_wanted and asked.settles in (None, trade.settlement_date)
        is_wanted = is_wanted and asked.coming in (None, trade.trade_date, trade.settlement_date)
        if is_wanted and (days is None or days.first <= trade.trade_date <= days.last):
            is_broker = trade.broker_lei == rights.institution
            other = trade.investor if is_broker else trade.broker
            lines.append(_line(trade, trade.trade, other, securities, is_broker=is_broker))
    return TradeLines(tuple(lines), found.next)


def _line(
    trade: IndexedTrade | ListedTrade,
    name: str,
    counterparty: str,
    securities: SecurityNames,
    *,
    is_broker: bool,
) -> TradeLine:
    references = trade.broker_references, trade.investor_references
    ours, theirs = references if is_broker else reversed(references)
    return TradeLine(
        id=name,
        trade_date=trade.trade_date,
        settlement_date=trade.settlement_date,
        side=trade.side,
        isin=trade.isin or "",
        japan_code=trade.japan_code or "",
        security=securities.name(trade.isin or trade.japan_code or "", "ja"),
        english_security=securities.name(trade.isin or trade.japan_code or "", "en"),
        is_bond=trade.bond is not None,
        quantity=Decimal(trade.quantity) if trade.quantity else None,
        price=Decimal(trade.price) if trade.price else None,
        currency=trade.currency or "",
        counterparty=counterparty,
        ours=ours,
        theirs=theirs,
        state=f"state_{trade.status}",
        is_open=trade.status in OPEN,
        matched=trade.funds_matched,
        funds=trade.funds_total,
    )
