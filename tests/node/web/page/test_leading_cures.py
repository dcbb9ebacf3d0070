"""Today leads to the SSI that holds a trade, and to the tariff. A rounding may need nobody."""

import pytest
from lxml import html
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.acting_firms import Desk
from scenes.page.data_cures import accept_ssi, two_users
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.trading.corrected_tariffs import plain
from scenes.trading.touch_lists import list_causes

from canonical.contracts import NEWEST
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.starts_at(TRADE_DAY)
SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}
CREST = {"since": "2026-01-01", "place": "CRSTGB22", "agent": "CUSTJPJT", "safekeeping": "A1"}
COMPLETE = {"participant": "686", "stamp_duty": "CRST/GBSX"}


def build_scene(folder, *, has_ssis=True):
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker", "fix"]}, SERVED, has_ssis=has_ssis)
    node, share = scene.sp1, {"isin": "JP3633400001", "name": "Example", "kind": "share"}
    node.network = founded(SERVED, NEWEST, plan={"replicas": 1, "securities": [share]}, agreeing=OPEN_FIGURES)
    node.desk = ActionDispatcher(node.settings, node.network)
    node.clients = (*node.clients, custodian_settings("mt", {}, institution=INVESTOR))
    return scene


async def send(scene, allocated, confirmed):
    await scene.sp1.arrives("fix", allocated)
    await scene.sp1.arrives("broker", confirmed)
    await scene.settled()


async def list_offers(scene, lei):
    return (await call_operation(scene.sp1, "get_queue", person("system", lei).rights))["cures"]


def charge(commission):
    return f"12={commission}|13=3|154={2_000_000 + commission}"


@pytest.mark.parametrize(("owner", "field"), [(INVESTOR, "stamp_duty"), (BROKER, "participant")])
async def test_a_hold_for_a_field_opens_the_ssi_that_lacks_it(tmp_path, owner, field):
    async with running(scene := build_scene(tmp_path, has_ssis=False)):
        for lei in (INVESTOR, BROKER):
            async with two_users(scene, scene.sp1, lei) as users:
                await accept_ssi(
                    users, "/settlement", **CREST | COMPLETE | ({field: ""} if lei == owner else {})
                )
        await send(scene, allocation("6=2", charge(0)), report("6=2|30=XLON", charge(0)))
        assert list_sent_to(scene.sp1, "custodian") == []
        assert await list_offers(scene, BROKER if owner == INVESTOR else INVESTOR) == []
        [offer] = await list_offers(scene, owner)
        async with two_users(scene, scene.sp1, owner) as users:
            screen = html.fromstring((await users.clerk.get(offer["link"].partition("#")[0])).text)
            assert screen.xpath("//details[@open]//input[@aria-invalid]/@name") == [field]
            assert ("Complete the SSI" in (await users.clerk.get("/reports")).text) is (owner == INVESTOR)
            await accept_ssi(users, offer["link"], **{field: COMPLETE[field]})
        assert list_sent_to(scene.sp1, "custodian", r"STAM/\S+|DEAG/\S+") == [
            "STAM/CRST/GBSX",
            "DEAG/CRST/686",
        ]
        assert await list_offers(scene, owner) == []


@pytest.mark.parametrize(("commission", "released"), [(2000, True), (2001, True), (2002, False)])
async def test_a_firm_that_never_affirms_is_led_to_the_tariff(tmp_path, commission, released):
    async with running(scene := build_scene(tmp_path)), two_users(scene, scene.sp1, INVESTOR) as users:
        await send(
            scene, allocation("6=2", "467=1", head="70=J1|71=0|626=2"), report("6=2", charge(commission))
        )
        [offer] = await list_offers(scene, INVESTOR)
        [form] = html.fromstring((await users.clerk.get(offer["link"])).text).find_class("tariff-editor")
        typed = {"1.rate": "10 bp", "consumption_tax.exempt_funds": "F1", "do": "review"}
        review = plain((await users.clerk.post(form.action, **dict(form.form_values()) | typed)).text)
        assert "The asset manager need not affirm." in review
        assert "A fund can lose at most 5 JPY" in review
        assert ("once both firms have signed: 1." in review) is released


@pytest.mark.parametrize(
    ("apart", "ended_by", "causes"),
    [(1, "system", []), (1, "clerk", ["rounding"]), (50, "system", ["charges"])],
)
async def test_a_rounding_that_a_system_ends_is_no_touch(tmp_path, apart, ended_by, causes):
    async with running(scene := build_scene(tmp_path)), two_users(scene, scene.sp1, INVESTOR) as users:
        await send(scene, allocation("6=2", charge(2000)), report("6=2", charge(2000 + apart)))
        if ended_by == "system":
            await scene.sp1.arrives("fix", affirmed("A1"))
        else:
            desk = Desk(INVESTOR, scene, scene.sp1, users.page, users.clerk, users.approver)
            await desk.press("J1", "Accept these figures")
        await scene.settled()
        assert list_causes(scene.sp1, INVESTOR) == causes
