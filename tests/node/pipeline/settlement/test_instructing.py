"""A custodian is instructed once for each fund when both sides agree, and is notified of changes."""

import re
from contextlib import closing
from pathlib import Path

import pytest
from scenes.messages.messages import report
from scenes.messages.native_messages import amended, broker_cancellation, response, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians, find_matches, status
from scenes.trading.trades import message

from canonical.identifiers import FundAccount
from canonical.message import Cancellation
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.trades import load_trade_details
from node.workflow.action_handlers.dispatcher import ActionDispatcher


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    """Both sides have a custodian that reads SWIFT MT."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    reads = {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"}
    for node, name in ((scene.sp1, "broker"), (scene.sp2, "iso")):
        custodian = custodian_settings("mt", reads, institution=client(name).institution)
        node.clients = (*node.clients, custodian)
    return scene


def utis(scene: Scene) -> list[set[str | None]]:
    """Collect the UTIs that the API shows to each side, and those in the asset manager's answers."""
    found: list[set[str | None]] = []
    for node, institution in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
        with closing(node.reading()) as connection:
            view = StoreReader(node.settings, node.network, connection)
            shown = load_trade_details(
                view, AccessRights("client", institution, frozenset(Permission)), "B-1"
            )
            assert shown is not None
            found.append({fund.uti for fund in shown.funds})
    answers = scene.sp2.rows("SELECT bytes FROM delivery WHERE client = 'iso'")
    return [*found, {uti for (raw,) in answers for uti in re.findall(r"<UnqTxIdr>(\w+)<", raw.decode())}]


async def test_a_repeated_confirmation_is_instructed_once(scene: Scene):
    """The broker may resend it before both sides agree; the fund's securities must not move twice."""
    async with running(scene):
        custodians = Custodians(scene)
        for _ in range(2):
            await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        assert find_matches(r":36B::SETT//UNIT/(\d+),", await custodians.take_new("sp1")) == [
            "20000",
            "10000",
        ]


def read_statuses(scene: Scene, trade: str):
    """Return the settlement status of each fund of a trade, as the asset manager reads it."""
    with closing(scene.sp2.reading()) as connection:
        return list_settlement_statuses(connection, client("iso").institution, trade)


@pytest.mark.smoke
async def test_each_fund_of_an_agreed_trade_is_instructed_once_by_each_side(scene: Scene):
    async with running(scene):
        custodians = Custodians(scene)
        await scene.sp1.arrives("broker", report("B-1"))
        assert await custodians.take_new("sp1") == []
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        receives, delivers = await custodians.take_new("sp2"), await custodians.take_new("sp1")
        print("\n".join(receives))
        assert find_matches(r"\{2:I(\d+)", receives) == ["541", "541"]
        assert find_matches(r"\{2:I(\d+)", delivers) == ["543", "543"]
        assert find_matches(r":19A::SETT//(\S+)", receives) == ["JPY56972601,", "JPY28486300,"]
        assert find_matches(r":20U::TRRF//(\S+)", receives) == find_matches(r":20U::TRRF//(\S+)", delivers)
        assert len({*find_matches(r":20C::SEME//(\S+)", receives + delivers)}) == 4
        named = {*find_matches(r":20U::TRRF//(\S+)", receives)}
        assert (len(named), utis(scene)) == (2, [named] * 3)

        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        assert await custodians.take_new("sp2") == []
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        cancels = await custodians.take_new("sp2")
        print("\n".join(cancels))
        assert find_matches(r":23G:(\S+)", cancels) == ["CANC"]  # the figures of one fund have changed
        assert find_matches(r":20C::PREV//(\S+)", cancels) == find_matches(r":20C::SEME//(\S+)", receives)[:1]

        cancellation = find_matches(r":20C::SEME//(\S+)", cancels)[0]
        await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
        anew = await custodians.take_new("sp2")
        assert find_matches(r":23G:(\S+)", anew) == ["NEWM"]
        assert find_matches(r":19A::SETT//(\S+)", anew) == ["JPY56972603,"]
        assert find_matches(r":20U::TRRF//(\S+)", anew) == find_matches(r":20U::TRRF//(\S+)", receives)[:1]
        assert utis(scene) == [named] * 3  # the same through the change

        [first, _] = find_matches(r":20C::SEME//(\S+)", receives)
        await scene.sp2.arrives(
            "custodian", status(find_matches(r":20C::SEME//(\S+)", anew)[0], "MTCH//NMAT")
        )
        assert await custodians.take_new("sp2") == []
        trade = scene.sp2.rows("SELECT trade FROM instruction WHERE reference = ?", first)[0][0]
        assert [(one.account, one.standing, one.stage) for one in read_statuses(scene, trade)] == [
            ("F1", "instructed", "unmatched"),
            ("F2", "instructed", None),
        ]

        await scene.sp1.arrives("broker", broker_cancellation("B-3", "B-2"))
        assert await custodians.take_new("sp2") == []
        await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B-3"))
        rest = await custodians.take_new("sp2")
        standing = [
            *find_matches(r":20C::SEME//(\S+)", anew),
            *find_matches(r":20C::SEME//(\S+)", receives)[1:],
        ]
        assert find_matches(r":20C::PREV//(\S+)", rest) == standing


async def test_a_trade_that_is_agreed_by_withdrawing_a_fund_is_instructed_without_it(scene: Scene):
    for node in scene.nodes.values():
        node.network = founded(SERVED, also=("F3",))
        node.desk = ActionDispatcher(node.settings, node.network)  # lets staff send canonical messages
    common = {"broker": BROKER, "investor": INVESTOR, "links": {"client_order": "1"}}
    confirmation = {"confirmation": "K-1", "block": False, "funds": ("F1 20000", "F2 10000", "F3 500")}
    figures = message({**common, "calculation": "A-1", "funds": ("F1 20000", "F2 10000")})
    parties = {"broker": figures.broker, "investor": figures.investor}
    withdrawal = Cancellation(reference="K-2", cancels="K-1", account=FundAccount(code="F3"), **parties)
    confirmed, stated = (
        encode_staff_messages((one,)).replace(b'"jasdec"', b'"proprietary"')
        for one in (message({**common, **confirmation}), figures)
    )
    async with running(scene):
        await scene.sp1.arrives(staff_name(BROKER), confirmed)
        await scene.sp2.arrives(staff_name(INVESTOR), stated)
        await scene.settled()
        assert scene.sp2.rows("SELECT account FROM instruction") == []
        await scene.sp1.arrives(staff_name(BROKER), encode_staff_messages((withdrawal,)))
        await scene.settled()
        [(trade,)] = scene.sp2.rows("SELECT trade FROM outcome WHERE status = 'MAGR'")
        with closing(scene.sp2.reading()) as connection:
            due = [
                (fund.account, fund.quantity)
                for fund in list_settlement_statuses(connection, INVESTOR, trade)
            ]
        assert due == [("F1", 20000), ("F2", 10000)]
