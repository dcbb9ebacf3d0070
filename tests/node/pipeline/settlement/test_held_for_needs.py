"""A node holds what a depository would reject, and says once what an SSI lacks."""

from datetime import date

import pytest
from scenes.messages.messages import fix
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.detail_markets import market
from scenes.settlement.instructed_custodians import list_sent_to, settled
from scenes.stores.store_reader import open_reader
from ssi_proposals import JONES, SMITH, SUZUKI, TANAKA, asked, proposed

from adapters.clock import current_time
from canonical.contracts import NEWEST
from node.consortium.setup.profiles import SettlementProfile
from node.daemon.profile_checks import describe_needs
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}
NET = "154=2000000"
CREST = {"place": "CRSTGB22", "stamp_duty": "CRST/GBSX"}
OF_FUND = {"agent": "CUSTJPJT", "account": "A1", "participant": "C01AB"}
OF_BROKER = {"agent": "AGNTJPJT", "account": "B1"}


def build_scene(folder, *needs, kind="share"):
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker", "fix"]}, SERVED, has_ssis=False)
    calendar = {"name": "JPX", "first": date(2026, 1, 1), "last": date(2099, 12, 31)}
    plan = {"replicas": 1, "markets": [market(*needs).model_dump()], "calendars": [calendar]}
    plan["securities"] = [{"isin": "JP3633400001", "name": "Example", "kind": kind}]
    node = scene.sp1
    node.network = founded(SERVED, NEWEST, plan=plan)
    node.desk = ActionDispatcher(node.settings, node.network)
    node.clients = (*node.clients, build_custodian())
    return scene


def build_custodian(**profile):
    settings = custodian_settings("mt", {}, institution=INVESTOR)
    return settings.model_copy(update={"profiles": (SettlementProfile(**profile),)})


async def restart_with(scene, **profile):
    await scene.sp1.stop()
    scene.sp1.clients = (*scene.sp1.clients[:-1], build_custodian(**profile))
    await scene.sp1.start()
    await scene.settled()


async def approve(scene, people, **ssi):
    await scene.settled()
    change = await proposed(scene.sp1, people[0], **ssi)
    await asked(scene.sp1, people[1], "answer details", change=change, approves="Y")
    await scene.settled()


async def send(scene, client: str, raw: bytes):
    """Send a message, with a settlement date that is yet to come."""
    fields = (one.split("=") for one in raw.decode().split("\x01")[2:-2])
    await scene.sp1.arrives(client, fix(*((tag, "20991125" if tag == "64" else one) for tag, one in fields)))
    await scene.settled()


async def agree_at_crest(scene, of_broker, block="6=2", price="6=2"):
    await approve(scene, (TANAKA, SUZUKI), own=OF_FUND, **CREST)
    await approve(scene, (SMITH, JONES), own=of_broker, **CREST)
    await send(scene, "fix", allocation(price, NET))
    await send(scene, "broker", report(block, NET))


def read_queue(scene, lei):
    with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
        items = WorkQueueReader(lei).read(view, index, current_time(), 60).items
    items = [one for one in items if one.group != "settlement-market"]  # the sample share is Japanese
    return [f"{one.title.en} {one.summary.en if one.summary else ''}" for one in items]


async def test_a_trade_waits_for_its_place_of_trade_and_both_firms_are_told(tmp_path):
    async with running(scene := build_scene(tmp_path, "venue")):
        await agree_at_crest(scene, OF_BROKER | {"participant": "686"})
        assert list_sent_to(scene.sp1, "custodian") == []
        [own], [other] = read_queue(scene, INVESTOR), read_queue(scene, BROKER)
        assert "CRSTGB22 needs the place of trade" in own
        assert "place of trade is missing" not in own
        assert "place of trade is missing" in other
        assert scene.sp1.rows("SELECT key FROM alarm WHERE key LIKE 'release%'") == []
        await send(scene, "broker", report("6=2|30=XLON", NET, head="755=A2|71=1|795=A1|796=1"))
        await send(scene, "fix", affirmed("A2"))
        assert list_sent_to(scene.sp1, "custodian", r":23G:\S+|:94B:\S+") == [
            ":23G:NEWM",
            ":94B::TRAD//EXCH/XLON",
        ]
        assert read_queue(scene, INVESTOR) == read_queue(scene, BROKER) == []


async def test_a_missing_number_holds_until_the_broker_supplies_it(tmp_path):
    async with running(scene := build_scene(tmp_path)):
        await agree_at_crest(scene, OF_BROKER, "6=2|30=XLON")
        assert "participant number of the broker's agent" in settled(scene.sp1)[0].why[0][0]
        [gap] = read_queue(scene, BROKER)
        assert "1 SSI for CRSTGB22 has no valid participant number" in gap
        with open_reader(scene.sp1) as view:
            (is_warning, ssis), (_, custodian) = describe_needs(view.settings, view.network_state)
        assert is_warning
        assert 'waive it with `needs = ["venue", "stamp_duty"]`' in ssis
        assert custodian.startswith("client custodian: ")
        assert "CRSTGB22 (participant, venue, stamp_duty)" in custodian

        await approve(scene, (SMITH, JONES), own=OF_BROKER | {"participant": "686"}, **CREST)
        await send(scene, "broker", report("6=2|30=XLON", NET, head="755=A2|71=1|795=A1|796=1"))
        await send(scene, "fix", affirmed("A2"))
        assert list_sent_to(scene.sp1, "custodian", r":23G:\S+|:95R:\S+") == [
            ":23G:NEWM",
            ":95R::DEAG/CRST/686",
        ]
        assert read_queue(scene, INVESTOR) == read_queue(scene, BROKER) == []


async def test_a_waiver_releases_and_a_new_need_leaves_a_sent_instruction_alone(tmp_path):
    async with running(scene := build_scene(tmp_path)):
        await agree_at_crest(scene, OF_BROKER)
        assert list_sent_to(scene.sp1, "custodian") == []
        await restart_with(scene, needs=())
        assert list_sent_to(scene.sp1, "custodian") == ["NEWM"]
        await restart_with(scene)
        assert list_sent_to(scene.sp1, "custodian") == ["NEWM"]
        assert not settled(scene.sp1)[0].is_stuck
        await send(scene, "broker", report("6=2", NET, head="755=A2|71=2|795=A1|796=1"))
        await send(scene, "fix", allocation("6=2", NET, head="70=J2|71=2|72=J1|626=1|796=1"))
        assert list_sent_to(scene.sp1, "custodian") == ["NEWM", "CANC"]


async def test_what_a_market_requires_of_an_ssi_is_one_item_and_holds_nothing(tmp_path):
    async with running(scene := build_scene(tmp_path, "investor_cash_agent", "investor_cash_account")):
        await approve(scene, (TANAKA, SUZUKI), own=OF_FUND)
        await approve(scene, (SMITH, JONES), own=OF_BROKER)
        before = read_queue(scene, INVESTOR)
        await send(scene, "fix", allocation("6=2", NET))
        await send(scene, "broker", report("6=2", NET))
        assert list_sent_to(scene.sp1, "custodian") == ["NEWM"]
        [gap] = before
        assert "cash agent, cash account" in gap
        assert (read_queue(scene, INVESTOR), read_queue(scene, BROKER)) == (before, [])
        cash = {"cash_agent": "CUSTJPJT", "cash_account": "C1"}
        await approve(scene, (TANAKA, SUZUKI), own=OF_FUND | cash, since="2021-01-01")
        assert not any("cash" in one for one in read_queue(scene, INVESTOR))


@pytest.mark.parametrize(
    ("kind", "price", "written"),
    [("share", "6=2", [":23G:NEWM", "STAM/CRST/GBSX"]), ("government_bond", "6=200|423=1", [":23G:NEWM"])],
)
async def test_a_government_bond_takes_no_stamp_status_from_the_ssi(tmp_path, kind, price, written):
    async with running(scene := build_scene(tmp_path, kind=kind)):
        await agree_at_crest(scene, OF_BROKER | {"participant": "686"}, f"{price}|30=XLON", price)
        assert list_sent_to(scene.sp1, "custodian", r":23G:\S+|STAM\S+") == written
