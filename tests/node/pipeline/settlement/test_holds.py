"""A hold is shown to both sides, ends by itself, and is neither lost nor invented by a replay."""

import asyncio
import shutil
from datetime import date, timedelta
from pathlib import Path
from unittest.mock import patch

import pytest
from inherited_store import state
from instructed_trade import consented
from scenes.ledger import forged_blocks, rule_agreements
from scenes.ledger.forged_blocks import act, delegate, publish_entries
from scenes.ledger.rule_agreements import agreement, document, sealed
from scenes.messages.messages import fix, report
from scenes.messages.native_messages import amended, response, split
from scenes.nodes.dispatch_faults import losing_records, without_records
from scenes.nodes.instructing_node import FIRMS, CustodianBooks, build_scene, send, within
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, identity_of, keys_of, lei
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.page.break_views import AT, day_of, viewed
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import agreed, custodian, list_sent_to, settled, with_custodians
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.trading.touch_lists import list_causes

from canonical.message import Role
from canonical.rules import Rules
from node.consortium.network.act import AdmitInstitution
from node.consortium.network.network_file import Institution, Relationship
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.host_state import RESTORING
from node.pipeline.settlement.checks.release_gate import ReleaseGate
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

NEW = lei("TESTNEWBROKER")
# From matching/6 on such a trade is a break, and never reaches the release check.
UNCOMPARED = {"contract": "matching/5", "compare": {"fund": {"commission": "NUFM", "net": "NUFM"}}}
HELD = (
    "Your custodian was not instructed. "
    "The net amount would be 57,005,691, but the asset manager has agreed only to 56,972,601."
)


@pytest.fixture
def scene(request: pytest.FixtureRequest, tmp_path: Path) -> Scene:
    """Both sides instruct, under rules that match any commission."""
    request.getfixturevalue("earlier_intake")
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, **UNCOMPARED)
    scene.sp1.clients += (custodian_settings("mt", {"MT548": "MT548"}, institution=BROKER),)
    scene.sp2.clients += (custodian("custodian", ()),)
    return scene


async def rest(scene: Scene) -> None:
    """Let the nodes' periodic work run too."""
    await scene.settled()
    await asyncio.sleep(3 * PACE.look)
    await scene.settled()


async def agree_unproven(scene: Scene) -> None:
    await scene.sp1.arrives("broker", report("B-1", commission="90000"))
    await scene.sp2.arrives("iso", split("block-and-two-funds"))
    await rest(scene)


async def restore(scene: Scene, node: Node) -> None:
    await node.stop()
    shutil.rmtree(node.folder)
    restore_store(node.folder)
    await node.start()
    await until(lambda: not node.rows("SELECT 1 FROM setting WHERE name = ?", RESTORING))
    await rest(scene)


def held(node: Node) -> list[str]:
    return [one.account for one in settled(node) if one.hold is not None]


def count_sent(node: Node, amount: str) -> int:
    return sum(one.client == "custodian" and amount.encode() in one.raw for one in node.link.sent)


def amounts(node: Node) -> list[str]:
    return list_sent_to(node, "custodian", r":19A::SETT//JPY(\d+)")


@pytest.mark.smoke
async def test_a_hold_outlasts_restart_and_restore_and_ends_with_an_amendment(scene: Scene):
    async with running(scene):
        await agree_unproven(scene)
        await scene.sp1.stop()
        await scene.sp1.start()
        await restore(scene, scene.sp2)
        for node, firm in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
            assert amounts(node) == ["28486300"]
            assert [one.title.en for one in day_of(node, firm).settlement] == [HELD]
            assert list(node.alarms()) == [f"release check/{firm}"]
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await rest(scene)
        await restore(scene, scene.sp2)
        for node in (scene.sp1, scene.sp2):
            assert (amounts(node), node.alarms()) == (["28486300", "56972603"], {})
        assert list_causes(scene.sp1, BROKER) == list_causes(scene.sp2, INVESTOR) == ["held"]


@pytest.mark.usefixtures("earlier_intake")
async def test_a_firm_that_instructs_by_other_means_sees_its_counterpartys_hold(tmp_path: Path):
    served = {**SERVED, "sp2": (*SERVED["sp2"], BROKER)}
    scene = in_folder(tmp_path, MemoryLedger(), {"sp2": ["broker", "iso"]}, served, **UNCOMPARED)
    scene.sp2.clients += (custodian("custodian", ()),)
    async with running(scene):
        await scene.sp2.arrives("broker", report("B-1", commission="90000"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await rest(scene)
        assert [one.title.en for one in day_of(scene.sp2, BROKER).settlement] == [HELD.partition(". ")[2]]
        assert not scene.sp2.rows("SELECT 1 FROM clearance WHERE note ->> 'question' = 'failed_check'")


async def test_so_does_one_at_another_provider_until_the_trade_is_amended(scene: Scene):
    scene.sp1.clients = scene.sp1.clients[:-1]

    def read_queue(at=AT) -> list[str]:
        with viewed(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
            return [
                one.title.en for one in WorkQueueReader(BROKER).read(view, index, at, seconds_max=60).items
            ]

    async with running(scene):
        await agree_unproven(scene)
        assert (read_queue(), read_queue(AT + timedelta(days=30))) == ([HELD.partition(". ")[2]], [])
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await rest(scene)
        assert read_queue() == []


async def test_a_hold_survives_a_host_that_died_before_it_could_record_it(scene: Scene):
    async with running(scene):
        await rest(scene)
        with losing_records():
            await agree_unproven(scene)
        await restore(scene, scene.sp2)
        assert (held(scene.sp2), amounts(scene.sp2)) == (["F1"], ["28486300"])


@pytest.mark.starts_at(TRADE_DAY)  # a replay treats earlier days differently
async def test_a_replay_does_not_hold_what_a_release_without_the_check_sent(scene: Scene):
    with without_records(), patch.object(ReleaseGate, "check", return_value=[]):
        async with running(scene):
            await agree_unproven(scene)
    async with running(scene):
        await restore(scene, scene.sp2)
        assert held(scene.sp2) == []
        assert count_sent(scene.sp2, "57005691") == 1, "it is not repeated"
        assert [key.partition("/")[0] for key in scene.sp2.alarms()] == ["instruction differs"]
        await consented(scene, amended("B-2", "B-1"), "B-2")
        assert list_sent_to(scene.sp2, "custodian")[-1] == "CANC"


async def test_an_upgrade_lists_a_live_instruction_that_fails_the_check(scene: Scene):
    async with running(scene):
        with patch.object(ReleaseGate, "check", return_value=[]):
            await agree_unproven(scene)
        scene.sp2.change(
            "INSERT INTO inherited_instruction (reference, upto) SELECT reference, latest FROM instruction"
        )
        await rest(scene)
        [wrong] = [one.reference for one in settled(scene.sp2) if one.account == "F1"]
        assert list(scene.sp2.alarms()) == [f"instruction differs/{wrong}"]
        [item] = day_of(scene.sp2, INVESTOR).settlement
        assert "not what both sides stated" in item.title.en
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM", "NEWM"]
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await rest(scene)
        assert (list_sent_to(scene.sp2, "custodian")[2:], scene.sp2.alarms()) == (["CANC"], {})


async def agree_during_outage(scene: Scene, confirmation: bytes) -> None:
    await scene.sp2.arrives("iso", split("block-and-two-funds"))
    await rest(scene)
    await scene.sp2.stop()
    await scene.sp1.arrives("broker", confirmation)
    await rest(scene)


async def test_a_trade_agreed_after_a_host_without_the_check_died_is_checked(scene: Scene):
    with without_records():
        async with running(scene):
            await agree_during_outage(scene, report("B-1", commission="90000"))
    shutil.rmtree(scene.sp2.folder)
    restore_store(scene.sp2.folder)
    async with running(scene):
        for _ in range(2):
            await restore(scene, scene.sp2)
            assert (held(scene.sp2), amounts(scene.sp2)) == (["F1"], ["28486300"])
        await consented(scene, amended("B-2", "B-1"), "B-2")
        await rest(scene)
        assert (amounts(scene.sp2), count_sent(scene.sp2, "57005691")) == (["28486300", "56972603"], 0)


async def test_a_restore_with_other_settings_checks_the_receiver_of_new_instructions(scene: Scene):
    async with running(scene):
        await agree_during_outage(scene, report("B-1"))
        manager, bank = scene.sp2.clients
        scene.sp2.clients = (manager, bank.model_copy(update={"bic": "ASMGJPJT"}))
        await restore(scene, scene.sp2)
        assert (held(scene.sp2), amounts(scene.sp2)) == (["F1", "F2"], [])


async def test_a_hold_is_in_the_work_queue_of_the_api(scene: Scene):
    async with running(scene):
        await agree_unproven(scene)
        with viewed(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
            [item] = WorkQueueReader(INVESTOR).read(view, index, AT, seconds_max=60).items
        assert item.title.en == HELD
        assert item.step.en.startswith("One side amends the trade with the right net amount")


@pytest.mark.parametrize("is_late", [False, True])
async def test_signed_rules_end_a_hold_until_the_settlement_date(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, is_late: bool
):
    rules = Rules.model_validate({"compare": within(5, "broker")})
    firm = Institution(
        lei=NEW, name="New", bic="NEWBJPJT", role=Role.BROKER, identity_key=identity_of(NEW).public_text
    )
    related = Relationship(broker=NEW, investor=INVESTOR, rules=rules)
    scene = build_scene(tmp_path, ())
    node, now = scene.sp1, int(AT.timestamp()) * 1_000_000
    node.keys, node.clock = keys_of("sp1", (BROKER, INVESTOR, RIVAL, NEW)), lambda: now
    node.clients, scene.has_ssis = (node.clients[1],), False
    monkeypatch.setattr(forged_blocks, "network", lambda: node.network)
    monkeypatch.setattr(rule_agreements, "network", lambda: node.network)
    monkeypatch.setattr(rule_agreements, "BROKER", NEW)
    monkeypatch.setitem(FIRMS, "broker", NEW)
    async with running(scene):
        await publish_entries(scene, node, act(AdmitInstitution(institution=firm, relationships=(related,))))
        await publish_entries(scene, node, delegate(NEW, "sp1", 1))
        await node.stop()
        await node.start()
        await send(scene, "manager", state("calculation", "J1", "F1 1000 commission=1001", broker=NEW))
        await send(scene, "broker", state("confirmation", "S1", "F1 1000", broker=NEW))
        await rest(scene)
        now += is_late * 7 * 86_400_000_000
        named = document(rules, date(2026, 12, 1))
        await publish_entries(scene, node, sealed(named, ("sp1", NEW), ("sp1", INVESTOR)))
        books = CustodianBooks(scene)
        for signer, number in ((NEW, 2), (INVESTOR, 1)):
            assert [one.hold.findings[0].code for one in settled(node)] == ["unsigned"]
            assert await books.receive() == []
            await publish_entries(scene, node, agreement(signer, named, date(2026, 12, 1), number))
        await rest(scene)
        assert [one.amount for one in await books.receive()] == ([] if is_late else [1_001_100])
        titles = [one.title.en for one in day_of(node, INVESTOR).settlement]
        assert any("still held after its settlement date" in one for one in titles) is is_late


@pytest.mark.parametrize("funds", [["F1"], ["F1", "F3"], ["F1", "F2"]])
async def test_an_instruction_without_a_custodian_leaves_once_after_a_restore(scene: Scene, funds: list[str]):
    async with running(scene):
        await with_custodians(scene.sp2, custodian=["F1"])
        await agreed(scene, "B-1")
        await rest(scene)
        scene.sp2.clients = (scene.sp2.clients[0], custodian("custodian", funds))
        await restore(scene, scene.sp2)
        assert held(scene.sp2) == ([] if "F2" in funds else ["F2"])
        await with_custodians(scene.sp2, custodian=["F1", "F2"])
        await rest(scene)
        assert (held(scene.sp2), amounts(scene.sp2)) == ([], ["56972601", "28486300"])


async def test_a_standby_takes_over_the_holds(scene: Scene, tmp_path: Path):
    broker, bank = scene.sp1.clients
    scene.sp1.clients = (broker, bank.model_copy(update={"funds": ("F1",)}))
    async with two_hosts(tmp_path, scene) as hosts:
        await enabled(hosts)
        await agree_unproven(scene)
        await take_over(hosts, hosts.a, hosts.b)
        await rest(scene)
        assert {f"release check/{BROKER}", f"custodian missing/{BROKER}"} <= hosts.b.alarms().keys()
        assert amounts(hosts.b) == []
        await hosts.b.arrives("broker", amended("B-2", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await rest(scene)
        assert amounts(hosts.b) == ["56972603"]


@pytest.mark.parametrize(("day", "rejections"), [("20261125", 0), ("20261127", 1)])
async def test_a_repeated_confirmation_must_have_the_agreed_date(scene: Scene, day: str, rejections: int):
    fields = (
        "35=AK 49=BROKER 56=YAKUJO 34=2 52=20261120-06:32:00.000 664=K-9 666=0 773=2 665=4 453=1 "
        "448=ASMGJPJT 447=B 452=9 73=1 11=B-1 60=20261120-06:32:00.000 75=20261120 55=[N/A] "
        "48=JP3633400001 22=4 711=0 555=0 80=10000 54=1 15=JPY 862=1 528=A 863=10000 79=F2 6=2845.5 "
        f"381=28455000 118=28486300 64={day} 12=28455 13=3 136=1 137=2845 139=9"
    )
    async with running(scene):
        await agreed(scene, "B-1")
        await scene.sp1.arrives("broker", fix(*(one.partition("=")[::2] for one in fields.split())))
        await scene.settled()
        assert len(list_sent_to(scene.sp1, "broker", "is agreed for settlement on 2026-11-25")) == rejections
        assert len(list_sent_to(scene.sp1, "broker", "664=K-9.*940=3")) == 1 - rejections
