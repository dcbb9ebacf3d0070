"""A settlement date on a closed day holds both providers' instructions until a person decides."""

import itertools
import re
from contextlib import closing

import pytest
import pytest_asyncio
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import in_folder, running, until
from scenes.page.acting_firms import firms
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.replanning import assert_plans_at_rest
from scenes.trading.amended_trades import answer, figures, report
from scenes.trading.trades import message

from node.consortium.setup.shipped_markets import with_shipped_markets
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.replica.assembly import business_date
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.work_queue import WorkQueueQuery, load_work_queue
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms"]
FUNDS, NUMBERS = tuple(f"P{number}" for number in range(20)), itertools.count()
CONFIRM = "It settles on this date"
LABOUR_DAY, THANKSGIVING, SATURDAY = "2026-11-23", "2026-11-26", "2026-11-28"  # Japan's; that of the US
GOOD_FRIDAY, EASTER_MONDAY = "2027-03-26", "2027-03-29"
ACCENTURE = {"isin": "IE00B4BNMY34", "currency": "USD", "venue": "XNYS"}
TREASURY = {"isin": "US91282CJL63", "currency": "USD", "bond": True, "price": "0.99"}
HONG_KONG = {"isin": "HK0388045442", "currency": "HKD", "venue": "XHKG"}
SECURITIES = [
    {"isin": "JP3633400001", "kind": "share"},
    *({"isin": one["isin"], "kind": "share"} for one in (ACCENTURE, HONG_KONG)),
    {"isin": TREASURY["isin"], "kind": "government_bond"},
]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    found = in_folder(tmp_path_factory.mktemp("closed"), MemoryLedger(), {})
    for node in found.nodes.values():
        node.network = founded(SERVED, also=FUNDS, plan=with_shipped_markets({"securities": SECURITIES}))
    for node, lei in ((found.sp1, BROKER), (found.sp2, INVESTOR)):
        node.clients = (custodian_settings("mt", {"MT548": "MT548"}, institution=lei),)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        yield found
        await assert_plans_at_rest(found)


class Trade:
    """A trade in a position of its own."""

    def __init__(self, scene, **terms):
        number = next(NUMBERS)
        self.scene, self.name, self.quantity = scene, f"S{number}", 600 + number * 100
        self.terms = {
            "funds": [f"P{number} {self.quantity}"],
            "quantity": str(self.quantity),
            "links": {"client_order": f"O{number}"},
            **terms,
        }

    async def play(self, *steps):
        for party, messages, *_ in steps:
            node, lei = (self.scene.sp1, BROKER) if party == "broker" else (self.scene.sp2, INVESTOR)
            parsed = tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in messages)
            raw = encode_staff_messages(parsed).replace(b'"jasdec"', b'"proprietary"')
            await node.arrives(staff_name(lei), raw)
            await self.scene.settled()

    async def agree(self, day):
        terms = self.terms | {"settlement_date": day}
        await self.play(figures(f"J{self.name}", **terms), report(self.name, **terms))

    def instructed(self):
        """The settlement dates that the broker's custodian has got, and those of the manager's."""
        query = "SELECT bytes FROM delivery WHERE client = 'custodian'"
        texts = (raw.decode() for node in (self.scene.sp1, self.scene.sp2) for (raw,) in node.rows(query))
        own = (one for one in texts if re.search(rf"SETT//(UNIT|FAMT)/{self.quantity},", one))
        return [re.search(r"98A::SETT//(\d+)", one)[1] for one in own]

    async def expect(self, day):
        await until(lambda: self.instructed() == [day.replace("-", "")] * 2)

    def queue(self, firm):
        """The firm's queue items that ask about the date."""
        trade = firm.trade(self.name).trade
        with closing(firm.node.reading()) as connection:
            view = StoreReader(firm.node.settings, firm.node.network, connection)
            items = load_work_queue(view, person("system", firm.lei).rights, WorkQueueQuery()).items
        return [one for one in items if one.trade and one.trade.id == trade and "closed" in one.title.en]


async def test_one_firms_confirmation_on_the_page_releases_both_sides(scene, firms):
    trade = Trade(scene)
    await trade.agree(LABOUR_DAY)
    assert trade.instructed() == []
    for firm in firms.values():
        [item] = trade.queue(firm)
        assert item.title.en.startswith("The market is closed on the settlement date, 2026-11-23")
        assert "2026-11-23は市場の休業日" in item.title.ja
    assert await firms[BROKER].press(trade.name, CONFIRM) == "done"
    await trade.expect(LABOUR_DAY)
    assert CONFIRM not in (await firms[INVESTOR].open(trade.name))[1]
    assert trade.queue(firms[INVESTOR]) == []


async def test_the_api_confirms_a_holiday_of_the_place_of_trade(scene, firms):
    trade, firm = Trade(scene, **ACCENTURE), firms[INVESTOR]
    await trade.agree(THANKSGIVING)
    assert trade.instructed() == []
    assert [one.trade.market for one in trade.queue(firm)] == ["United States"]
    assert "confirm_date" in str(await firm.api("GET", trade.name))
    await firm.api("POST", trade.name, {"act": (await firm.open(trade.name))[1][CONFIRM][1]})
    await trade.expect(THANKSGIVING)


async def test_a_correction_is_instructed_only_with_an_open_day(scene, firms):
    trade = Trade(scene)
    await trade.agree(LABOUR_DAY)
    for old, new, day in ((trade.name, "C1", SATURDAY), ("C1", "C2", "2026-11-30")):
        assert trade.instructed() == []
        await trade.play(
            report(new, **trade.terms, settlement_date=day, replaces=old), answer("manager", new)
        )
    await trade.expect("2026-11-30")
    assert CONFIRM not in (await firms[INVESTOR].open("C2"))[1]


@pytest.mark.parametrize(
    ("terms", "day"),
    [({}, THANKSGIVING), (ACCENTURE, EASTER_MONDAY), (TREASURY, GOOD_FRIDAY), (HONG_KONG, LABOUR_DAY)],
)
async def test_a_day_that_is_not_known_to_be_closed_holds_nothing(scene, terms, day):
    trade = Trade(scene, **terms)
    await trade.agree(day)
    await trade.expect(day)
