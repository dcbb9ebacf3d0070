"""Commands, API, index and statistics agree on how a trade stands, whatever was last replied to a message."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, network
from scenes.stores.trade_days import TradeDays, calculated, noticed

from canonical.contracts import NEWEST
from canonical.result import TradeStatus
from node.consortium.setup.settings import ExternalLedger, NodeSettings
from node.core.store.archived_days import read_store
from node.core.store.connections import connect
from node.core.store.store import STORE_FILE
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.history.trade_results import has_changed_since
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import list_trades
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade
from node.web.api.trade_models import TradeShown
from node.web.api.trades import load_trade_details

OTHER_FIGURES = ("F1 20000 commission=50000", "F2 10000")
AFFIRMATION = {"affirmation": "U-1", "answers": "B-1", "affirmed": True}


class OneTrade:
    """A store with one trade, all of whose results are final."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.days = TradeDays(folder / STORE_FILE)
        self.days._contract.contract = NEWEST

    def say(self, sender: str, *messages: dict[str, Any]) -> int:
        """Submit messages that cause a result, unless they are the first; return their position."""
        position = self.days.submit(sender, *messages, at="09:00:00")
        assert position == 0 or self.days.count_last_results()
        self.days.write_state()
        with closing(connect(self.days.path)) as store:
            store.execute("INSERT INTO decided VALUES (?, x'00', '', 'final', 0, 'matching/3:')", (position,))
        return position

    @contextmanager
    def view(self) -> Iterator[StoreReader]:
        """Open the store for reading."""
        nowhere = ExternalLedger(kind="external", servers=("-",), user="-", password_file=Path("/unused"))
        settings = NodeSettings(sp="sp1", data_folder=self.folder, ledger=nowhere)
        with closing(read_store(self.days.path)) as connection:
            yield StoreReader(settings, network(), connection)

    def read(self) -> tuple[TradeShown, IndexedTrade]:
        """Return the trade from the API and the index, having checked that all readers agree."""
        with self.view() as view, TradeIndex(self.folder) as index:
            (row,) = list_trades(view)
            shown = load_trade_details(view, AccessRights("client", BROKER, frozenset(Permission)), row.trade)
            index.catch_up(view, 60)
            (indexed,) = index.list_day(BROKER, row.trade_date, only_open=False)
            assert read_indexed_trade(view.connection, row.trade, BROKER) == indexed
        for name in ("status", "funds_matched", "funds_total", "changed"):
            assert getattr(row, name) == getattr(shown.trade, name) == getattr(indexed, name)
        assert (row.block, row.differing) == (shown.trade.block, shown.trade.differing)
        return shown, indexed

    def would_fail(self) -> bool:
        """Return whether the index lists the trade among those that would not settle."""
        _, indexed = self.read()
        with TradeIndex(self.folder) as index:
            return bool(index.list_failing(BROKER, indexed.trade_date))


@pytest.fixture
def trade(tmp_path: Path) -> OneTrade:
    return OneTrade(tmp_path)


def repeated(fund: str) -> dict[str, Any]:
    """Return a confirmation of a single fund that the broker's report has confirmed already."""
    return {"confirmation": "K-1", "block": False, "links": {"client_order": "1"}, "funds": [fund]}


def funds_of(shown: TradeShown) -> list[tuple[str, str]]:
    return [(fund.account.code, fund.status) for fund in shown.funds]


def test_other_figures_after_an_affirmation_change_nothing(trade: OneTrade):
    trade.say(BROKER, *noticed("1"))
    agreed = trade.say(INVESTOR, AFFIRMATION)
    figures = trade.days.report().model_dump(include={"total"})
    trade.say(INVESTOR, *calculated("1", funds=OTHER_FIGURES))
    shown, _ = trade.read()
    assert (shown.trade.status, shown.trade.differing) == (TradeStatus.MATCH_AGREED, ())
    assert funds_of(shown) == [("F1", "MACH"), ("F2", "MACH")]
    assert trade.days.report().model_dump(include={"total"}) == figures != {}
    with trade.view() as view:
        assert has_changed_since(view.connection, shown.trade.trade, agreed - 1)
        assert not has_changed_since(view.connection, shown.trade.trade, agreed)


def test_a_repeated_fund_hides_neither_the_others_nor_their_differing_details(trade: OneTrade):
    trade.say(BROKER, *noticed("1", funds=("F1 20000", "F2 10000 investor_account=111")))
    trade.say(INVESTOR, *calculated("1", funds=("F1 20000", "F2 10000 investor_account=222")))
    trade.say(BROKER, repeated("F1 20000"))
    assert funds_of(trade.read()[0]) == [("F1", "MACH"), ("F2", "MTOL")]
    assert trade.would_fail()


def test_differing_details_in_a_repeated_fund_are_shown(trade: OneTrade):
    trade.say(BROKER, *noticed("1"))
    trade.say(INVESTOR, *calculated("1", funds=("F1 20000 investor_account=222", "F2 10000")))
    assert not trade.would_fail()
    trade.say(BROKER, repeated("F1 20000 investor_account=111"))
    shown, _ = trade.read()
    assert funds_of(shown) == [("F1", "MTOL"), ("F2", "MACH")]
    assert shown.trade.differing == ("fund F1: investor_account",)
    assert trade.would_fail()


def test_a_change_request_stays_open_after_a_reply(trade: OneTrade):
    trade.say(BROKER, *noticed("1"))
    trade.say(INVESTOR, AFFIRMATION)
    trade.say(BROKER, {"cancellation": "X-1", "cancels": "B-1"})
    trade.say(INVESTOR, *calculated("1", funds=OTHER_FIGURES))
    shown, indexed = trade.read()
    assert (indexed.status, indexed.is_open) == (TradeStatus.CHANGE_REQUESTED, True)
    assert (shown.change.by, shown.change.cancels) == ("broker", True)


def test_a_trade_is_open_again_when_only_the_later_side_cancels(trade: OneTrade):
    trade.say(BROKER, *noticed("1"))
    trade.say(INVESTOR, *calculated("1", funds=OTHER_FIGURES))
    trade.say(INVESTOR, {"cancellation": "X-1", "cancels": "A-1"})
    _, indexed = trade.read()
    assert (indexed.status, indexed.senders, indexed.is_open) == (TradeStatus.UNMATCHED, {"broker"}, True)
    trade.say(BROKER, {"cancellation": "X-2", "cancels": "B-1"})
    _, indexed = trade.read()
    assert (indexed.status, indexed.is_open) == (TradeStatus.CANCELLED, False)


@pytest.mark.parametrize("name", ["T-1", "注文1", "]}{[", '"', "\\", '","reference":"', "x" * 60])
def test_any_reference_is_read_back(trade: OneTrade, name: str):
    trade.say(BROKER, *noticed(name))
    trade.say(INVESTOR, *calculated(name))
    _, indexed = trade.read()
    assert indexed.status is TradeStatus.MATCH_AGREED
    assert (indexed.broker_references, indexed.investor_references) == ((f"B-{name}",), (f"A-{name}",))
    assert indexed.amount == 56_972_601 + 28_486_300
