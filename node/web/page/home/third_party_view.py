"""The home screen of a third party, such as a trust bank: the latest trades copied to it, and cash."""

from dataclasses import dataclass
from datetime import date, datetime
from functools import partial

from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchQuery
from node.web.api.trade_models import TRADES_MAX
from node.web.page.reports.cash_view import DayCash, build_cash_page
from node.web.page.shell.sources import PageData
from node.web.page.shell.trade_lists import TradeLine, search_trade_lines
from node.web.page.shell.views import Viewer, ViewResult

SHOWN = 20


@dataclass(frozen=True, slots=True)
class ThirdPartyPage:
    """The data of a third party's home screen. institution: whose trades they are.

    day: the latest trade date reported to it, if any. trades, agreed: counts, up to TRADES_MAX. cash: from
    today on.
    """

    institution: str
    day: date | None
    trades: int
    agreed: int
    latest: tuple[TradeLine, ...]
    cash: tuple[DayCash, ...]


async def show_third_party_home(sources: PageData, reader: Viewer) -> ViewResult:
    """Show a third party's home screen."""
    rights = reader.rights
    question = partial(build_third_party_page, rights, sources.now())
    found = await sources.query_cached(
        ("heard", rights.client, rights.institution), question, reader.language
    )
    return ViewResult("third_party.html", {"page": found, "most": TRADES_MAX})


def build_third_party_page(
    rights: AccessRights, at: datetime, store: StoreReader, index: TradeIndex
) -> ThirdPartyPage:
    """Build a third party's home screen from the latest trade date reported to it."""
    first = search_trade_lines(rights, SearchQuery(limit=1), store, index).lines
    if not first:
        return ThirdPartyPage("", None, 0, 0, (), ())
    day = first[0].trade_date
    found = search_trade_lines(
        rights, SearchQuery(traded=DateRange(day, day), limit=TRADES_MAX), store, index
    ).lines
    cash = build_cash_page(rights, None, at, store, index) if Permission.CASH in rights.allowed else None
    return ThirdPartyPage(
        institution=store.name_of(rights.institution),
        day=day,
        trades=len(found),
        agreed=sum(not line.is_open for line in found),
        latest=found[:SHOWN],
        cash=(*cash.shown, *cash.others) if cash else (),
    )
