"""The home screen of a third party, such as a trust bank: the latest trades copied to it, and cash."""

from dataclasses import dataclass
from datetime import date, datetime
from functools import partial

from node.api.shown_trades import TRADES_MAX
from node.clients.reading_rights import Right, Rights
from node.inspection.view import View as Store
from node.page.cash_view import DayCash, cash_page
from node.page.sources import Sources
from node.page.trade_lists import Line, lines
from node.page.views import Reader, Shown
from node.trade_index.asked import Search
from node.trade_index.cash import DateRange
from node.trade_index.index import TradeIndex

SHOWN = 20


@dataclass(frozen=True, slots=True)
class HeardPage:
    """The data of a third party's home screen. institution: whose trades they are.

    day: the latest trade date reported to it, if any. trades, agreed: counts, up to TRADES_MAX. cash: from
    today on.
    """

    institution: str
    day: date | None
    trades: int
    agreed: int
    latest: tuple[Line, ...]
    cash: tuple[DayCash, ...]


async def heard(sources: Sources, reader: Reader) -> Shown:
    """Show a third party's home screen."""
    rights = reader.rights
    question = partial(heard_page, rights, sources.now())
    found = await sources.ask_together(("heard", rights.client, rights.institution), question)
    return Shown("heard.html", {"page": found, "most": TRADES_MAX})


def heard_page(rights: Rights, at: datetime, store: Store, index: TradeIndex) -> HeardPage:
    """Build a third party's home screen from the latest trade date reported to it."""
    first = lines(rights, Search(limit=1), store, index).lines
    if not first:
        return HeardPage("", None, 0, 0, (), ())
    day = first[0].trade_date
    found = lines(rights, Search(traded=DateRange(day, day), limit=TRADES_MAX), store, index).lines
    cash = cash_page(rights, None, at, store, index) if Right.CASH in rights.allowed else None
    return HeardPage(
        institution=store.name_of(rights.institution),
        day=day,
        trades=len(found),
        agreed=sum(not line.is_open for line in found),
        latest=found[:SHOWN],
        cash=(*cash.shown, *cash.others) if cash else (),
    )
