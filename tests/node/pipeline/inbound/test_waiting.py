"""A message with an unknown code waits, and then goes on once and in order, or is rejected for good."""

import asyncio
import re
import shutil
from pathlib import Path

import pytest
from scenes.messages.iso_messages import fund, head
from scenes.messages.messages import block, file, fix, fragment, report
from scenes.messages.mt_messages import allocation, confirmation, list_mt_deliveries
from scenes.messages.native_messages import amended, broker_cancellation, cancellation, taken
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client
from scenes.nodes.scene import DAY, Node, Scene, in_folder, running, two_nodes
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.stores.archiving import Archiver
from scenes.stores.store_reader import open_reader
from scenes.trading.touch_lists import read_touches
from waiting_views import add_fund, in_new_fund, queue_of, rejected, submitted, until_waiting

from adapters.clock import current_time, epoch_microseconds
from canonical.contracts import NEWEST
from node.cli.why import explain_unknown_reference
from node.operations.recovery.restore import restore_store
from node.operations.securities.importer import ImportOptions, import_securities
from node.pipeline.inbound.unknown_codes import gate
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.inspection.status import read_node_status
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

WAITS = {"unknown_code_wait_seconds": 3600}


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = two_nodes(tmp_path, MemoryLedger(), contract=NEWEST)
    made.sp1.clients = (client("broker", reads={"AS": "AS", "8": "8"}, **WAITS),)
    made.sp2.clients = (*(client(name, **WAITS) for name in ("investor", "iso", "fix")), client("rival"))
    return made


@pytest.mark.smoke
async def test_both_sides_go_on_once_the_fund_is_added(scene: Scene):
    async with running(scene):
        await scene.sp1.arrives("broker", in_new_fund(report("B-1")))
        await scene.sp2.arrives(
            "investor", file(block("A-1", order="B-1", fund="F9"), block("A-2", security="6758"))
        )
        await until_waiting(scene, scene.sp1, 1)
        await until_waiting(scene, scene.sp2, 1)
        assert submitted(scene.sp2) == ["A-2"]
        [answer] = (one.raw for one in scene.sp1.link.to("broker") if b"755=B-1" in one.raw)
        assert re.search(rb"\x0187=3\x01.*58=pending: F9 not known yet", answer)
        assert b"\x0188=" not in answer
        [ours], [theirs] = queue_of(scene.sp2, INVESTOR), queue_of(scene.sp1, BROKER)
        assert (ours.reference, theirs.reference) == ("A-1", "B-1")
        assert (
            ours.link == theirs.link == f"/settings/funds/new?code=F9&investor={INVESTOR}&scheme=proprietary"
        )
        assert queue_of(scene.sp2, RIVAL) == []
        assert ("unknown_fund", "F9") in [(one.cause, one.subject) for one in read_touches(scene.sp1, BROKER)]
        await add_fund(scene, scene.sp1)
        await until_waiting(scene, scene.sp2, 0)
        assert b"MAGR" in scene.sp1.link.to("broker")[-1].raw
        assert submitted(scene.sp2) == ["A-2", "A-1"]
        touches = [(one.reference, one.cause) for one in read_touches(scene.sp2, INVESTOR) if one.trade]
        assert touches == [("A-1", "unknown_fund"), ("A-2", "unsent")]
        assert queue_of(scene.sp2, INVESTOR) == []


async def test_today_and_why_name_the_code_and_the_remedy(scene: Scene):
    async with running(scene):
        await scene.sp2.arrives("investor", file(block("A-1", fund="F9")))
        await until_waiting(scene, scene.sp2, 1)
        with open_reader(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
            assert "waits for unknown codes (F9)" in explain_unknown_reference(view, [INVESTOR], "A-1")
            assert "F9" not in explain_unknown_reference(view, [RIVAL], "A-1")
            queue = WorkQueueReader(INVESTOR).read(view, index, current_time(), 60)
            [group] = summarize_day(view, index, INVESTOR, DAY, current_time(), queue=queue).queued
        assert group.step.en.startswith("Add the fund.")


async def test_only_a_sound_message_of_a_client_with_the_setting_waits(scene: Scene, monkeypatch):
    monkeypatch.setattr(gate, "WAITING_MAX", 1)
    async with running(scene):
        await scene.sp2.arrives("rival", file(block("OFF", fund="F9")))
        await scene.sp2.arrives("investor", file(block("WRONG", fund="F9").replace("2026/11/25", "soon")))
        await scene.sp2.arrives("investor", file(block("TYPO", security="9984").replace("5691,", "5x,")))
        await scene.sp2.arrives("investor", file(block("SOUND", fund="F9"), block("OVER", fund="F9")))
        await until_waiting(scene, scene.sp2, 1)
        assert sorted(rejected(scene.sp2)) == ["OFF", "OVER", "TYPO", "WRONG"]
        await add_fund(scene, scene.sp2)
        assert submitted(scene.sp2) == ["SOUND"]


async def test_later_messages_about_the_trade_stay_behind_it_and_its_resend(scene: Scene):
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1", fund="F8")))
        await scene.sp2.arrives("fix", taken("B-1", "0"))
        await scene.settled()
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1", fund="F9")))
        await scene.settled()
        assert submitted(scene.sp2) == []
        await add_fund(scene, scene.sp2)
        first, _ = submitted(scene.sp2)
        assert first == "A-1"


@pytest.mark.parametrize("named", ["B-1", "B-2"])
@pytest.mark.parametrize("last", [broker_cancellation, amended])
async def test_a_successor_of_a_waiting_correction_applies_to_the_original(scene: Scene, named: str, last):
    async with running(scene):
        for raw in (report("B-1"), in_new_fund(amended("B-2", "B-1")), last("B-3", named)):
            await scene.sp1.arrives("broker", raw)
        await until_waiting(scene, scene.sp1, 0)
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1", commission="56912")))
        await add_fund(scene, scene.sp1)
        assert (submitted(scene.sp1), rejected(scene.sp1)) == (["B-1", "B-3"], [])
        statuses = {status for (status,) in scene.sp1.rows("SELECT status FROM delivery")}
        assert statuses & {"matched", "cancelled"} == {"matched" if last is amended else "cancelled"}


@pytest.mark.parametrize("is_added_meanwhile", [False, True])
async def test_a_message_is_rejected_at_its_deadline_for_good(scene: Scene, *, is_added_meanwhile: bool):
    node = scene.sp1
    async with running(scene):
        await node.arrives("broker", in_new_fund(report("B-1")))
        await until_waiting(scene, node, 1)
        await node.stop()
        if is_added_meanwhile:
            await add_fund(scene, scene.sp2)
        node.clock = lambda: epoch_microseconds() + 3601 * 10**6
        await node.start()
        await until_waiting(scene, node, 0)
        assert b"\x0187=1\x01" in node.link.to("broker")[-1].raw
        assert b"its deadline" in node.link.to("broker")[-1].raw
        await add_fund(scene, node)
        node.clock = epoch_microseconds
        await restart(node, "lost")
        await until_waiting(scene, node, 0)
        assert (submitted(node), rejected(node)) == ([], ["B-1"])


async def restart(node: Node, store: str) -> None:
    """Restart a node. store: kept, salvaged or lost."""
    await node.stop()
    if store == "lost":
        shutil.rmtree(node.folder)
    if store != "kept":
        restore_store(node.folder)
    await node.start()


@pytest.mark.parametrize("store", ["kept", "salvaged", "lost"])
async def test_a_restore_loses_and_revives_nothing(scene: Scene, store: str):
    node = scene.sp1
    fragments = [fragment("F1", 20000, is_last=False), fragment("F2", 10000, is_last=True)]
    async with running(scene):
        for number, raw in enumerate((*fragments, *fragments, report("B-2"), report("B-3"))):
            await node.arrives("broker", in_new_fund(raw), f"file-{number}")
        await until_waiting(scene, node, 3)
        await node.arrives("broker", broker_cancellation("B-4", "B-2"))
        await until_waiting(scene, node, 2)
        await restart(node, store)
        await add_fund(scene, node)
        await restart(node, store)
        await until_waiting(scene, node, 0)
        assert (submitted(node), rejected(node)) == (["B-1", "B-3"], [])
        assert node.rows("SELECT 1 FROM part UNION SELECT 2 FROM raw WHERE state = 'held'") == []


async def test_the_standby_takes_over_waiting_messages(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp1.clients = (client("broker", **WAITS),)
    async with two_hosts(tmp_path, scene) as hosts:
        await enabled(hosts)
        for raw in (report("B-1"), report("B-2"), broker_cancellation("B-3", "B-2")):
            await hosts.a.arrives("broker", in_new_fund(raw))
        await until_waiting(scene, hosts.a, 1)
        await take_over(hosts, hosts.a, hosts.b)
        await add_fund(scene, hosts.b)
        assert submitted(hosts.b) == ["B-1"]


@pytest.mark.parametrize("store", ["kept", "lost"])
async def test_a_block_in_parts_waits_for_one_fund_and_is_cancelled_whole(scene: Scene, store: str):
    node, by_block = scene.sp2, cancellation("X", "K2").replace(b"InstgPtyTxId", b"BlckId")
    async with running(scene):
        for name in ("K1", "K2"):
            for raw in (head(name), fund(1, name).replace(b">F1<", b">F9<"), fund(2, name)):
                await node.arrives("iso", raw)
        await until_waiting(scene, node, 2)
        await node.arrives("iso", cancellation("X", "K2-0") if store == "kept" else by_block)
        await until_waiting(scene, node, 1)
        await restart(node, store)
        await add_fund(scene, node)
        assert (submitted(node), rejected(node)) == (["K1-0"], [])
        assert node.rows("SELECT 1 FROM part") == []


async def test_a_file_is_not_archived_while_one_of_its_trades_waits(scene: Scene):
    archiver = Archiver(scene.sp2)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1"), block("A-2", fund="F9")))
        await scene.sp2.arrives("investor", file(block("A-3", security="6758")))
        await until_waiting(scene, scene.sp2, 1)
        assert await archiver.archive()
        await add_fund(scene, scene.sp2)
        assert (submitted(scene.sp2)[-2:], rejected(scene.sp2)) == (["A-3", "A-2"], [])


async def test_unknown_securities_are_shown_to_the_operator_and_go_on_after_an_import(scene: Scene):
    node, codes = scene.sp1, ("55=9433|15=JPY", "55=AAPL|207=XNAS|15=USD", "55=0700|207=XHKG|15=HKD")
    async with running(scene):
        for number, code in enumerate(codes):
            fields = (
                f"35=8|49=B|56=Y|34=1|52=20261120-06:31:00|37=O{number}|17=E{number}|150=F|39=2|54=1|{code}"
                "|38=100|14=100|151=0|6=900|75=20261120|64=20261125|453=1|448=ASMGJPJT|447=B|452=9"
            )
            await node.arrives("broker", fix(*(tuple(one.split("=")) for one in fields.split("|"))))
        await scene.settled()
        assert node.rows("SELECT text FROM refused") == []
        await until_waiting(scene, node, 3)
        assert re.search(rb"35=Q.*127=A.*58=pending: 9433", node.link.to("broker")[0].raw)
        (path := node.folder / "list.csv").write_text(
            "ISIN,Ticker,MIC\nJP3496400007,9433,XTKS\nUS0378331005,AAPL,XNAS\nKYG875721634,0700,XHKG\n"
        )
        with open_reader(node) as view:
            status = read_node_status(view)
            import_securities(path, node.folder, view.network_state.securities, ImportOptions(since=DAY))
        assert [one.code for one in status.unknown_codes] == ["9433", "AAPL", "0700"]
        assert any("9433" in one and "yakujo data securities import" in one for one in status.findings)
        await until_waiting(scene, node, 0)
        assert (len(submitted(node)), rejected(node)) == (3, [])


@pytest.mark.parametrize("at_once", [False, True])
@pytest.mark.parametrize("second", [broker_cancellation, amended])
async def test_a_resend_does_not_revive_a_superseded_message(scene: Scene, second, *, at_once: bool):
    node, first, then = scene.sp1, in_new_fund(report("B-1")), second("B-2", "B-1")
    async with running(scene):
        for number, batch in enumerate(([first, then], [first]) if at_once else ([first], [then], [first])):
            await asyncio.gather(
                *(node.arrives("broker", raw, f"{number}-{n}") for n, raw in enumerate(batch))
            )
            await scene.settled()
        await add_fund(scene, node)
        await restart(node, "lost")
        for raw, text in ((first, "superseded by B-2"), (report("B-1"), "replaced or cancelled by B-2")):
            await scene.settled()
            before = len(node.link.sent)
            await node.arrives("broker", raw, text)
            await scene.settled()
            assert any(text.encode() in one.raw for one in node.link.sent[before:])
        assert submitted(node) == (["B-2"] if second is amended else [])


@pytest.mark.parametrize(
    ("between", "standing", "text"),
    [
        ([amended("B-2", "B-1")], ["B-2"], b"correct B-2 instead"),
        ([in_new_fund(amended("B-2", "B-1")), in_new_fund(amended("B-3", "B-2"))], ["B-3"], b"correct B-3"),
        ([broker_cancellation("B-2", "B-1")], [], b"was cancelled by B-2"),
    ],
    ids=["corrected", "chain", "cancelled"],
)
async def test_a_late_correction_is_no_new_trade(scene: Scene, between, standing, text):
    async with running(scene):
        for raw in (in_new_fund(report("B-1")), *between, amended("B-9", "B-1")):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        await add_fund(scene, scene.sp1)
        assert (submitted(scene.sp1), rejected(scene.sp1)) == (standing, ["B-9"])
        assert any(text in one.raw for one in scene.sp1.link.to("broker"))


async def test_a_correction_that_overtakes_its_original_is_one_trade(scene: Scene):
    async with running(scene):
        for raw in (amended("B-2", "B-1"), report("B-1")):
            await scene.sp1.arrives("broker", in_new_fund(raw))
            await scene.settled()
        await add_fund(scene, scene.sp1)
        assert (submitted(scene.sp1), rejected(scene.sp1)) == (["B-2"], [])


@pytest.mark.parametrize("store", ["kept", "lost"])
async def test_an_expired_message_can_be_resent_unless_it_was_corrected(scene: Scene, store: str):
    node = scene.sp1
    async with running(scene):
        for name in ("B-1", "B-3"):
            await node.arrives("broker", in_new_fund(report(name)))
        await until_waiting(scene, node, 2)
        node.clock = lambda: epoch_microseconds() + 3601 * 10**6
        await restart(node, "kept")
        await until_waiting(scene, node, 0)
        await node.arrives("broker", amended("B-2", "B-1"))
        await add_fund(scene, node)
        await restart(node, store)
        await until_waiting(scene, node, 0)
        for name in ("B-1", "B-3"):
            await node.arrives("broker", in_new_fund(report(name)), f"again-{name}")
        await scene.settled()
        assert submitted(node) == ["B-2", "B-3"]


@pytest.mark.parametrize("store", ["kept", "lost"])
async def test_a_fund_that_is_cancelled_while_its_block_waits_stays_cancelled(scene: Scene, store: str):
    node = scene.sp2
    async with running(scene):
        for raw in (head("K1"), fund(1, "K1").replace(b">F1<", b">F9<"), fund(2, "K1")):
            await node.arrives("iso", raw)
        await until_waiting(scene, node, 1)
        await node.arrives("iso", cancellation("X", "K1-2"))
        await scene.settled()
        await restart(node, store)
        await until_waiting(scene, node, 1)
        await node.arrives("iso", fund(2, "K1"), "again")
        await add_fund(scene, node)
        assert submitted(node) == []
        await node.arrives("iso", fund(2, "K1").replace(b"K1-2", b"K1-9"))
        await scene.settled()
        assert submitted(node) == ["K1-0"]


@pytest.mark.parametrize("order", ["321", "312", "132"])
async def test_a_correction_that_overtakes_another_is_rejected_and_can_be_resent(scene: Scene, order: str):
    node, chain = scene.sp1, {"1": report("B-1"), "2": amended("B-2", "B-1"), "3": amended("B-3", "B-2")}
    async with running(scene):
        for number in order:
            await node.arrives("broker", in_new_fund(chain[number]))
            await scene.settled()
        await add_fund(scene, node)
        assert submitted(node) == ["B-2"]
        assert any(re.search(rb"\x0187=1\x01.*before B-2", one.raw) for one in node.link.to("broker"))
        await node.arrives("broker", in_new_fund(chain["3"]), "again")
        await scene.settled()
        assert submitted(node) == ["B-2", "B-3"]


def unlinked(raw: bytes, corrects: str = "") -> bytes:
    """Return an MT message in the fund F9, which links only to the message that it corrects."""
    link = f":16R:LINK\r\n:20C::PREV//{corrects}\r\n:16S:LINK\r\n" if corrects else ""
    return re.sub(rb"(?s):16R:LINK.*:16S:LINK\r\n", link.encode(), raw).replace(b"SAFE//F1", b"SAFE//F9")


async def test_an_mt515_correction_that_overtakes_its_original_pairs(scene: Scene):
    scene.sp1.clients, scene.sp2.clients = (client("mt-broker", **WAITS),), (client("mt"),)
    async with running(scene):
        for name, corrects in (("C-2", "C-1"), ("C-1", "")):
            await scene.sp1.arrives("mt-broker", unlinked(confirmation(name, "F1"), corrects))
            await scene.settled()
        await add_fund(scene, scene.sp1)
        await scene.sp2.arrives("mt", unlinked(allocation("A-1", "F1")))
        await scene.settled()
        assert any("RELA//A-1" in one and "TRRF//C-2" in one for one in list_mt_deliveries(scene.sp2, "mt"))


async def test_a_correction_that_overtook_its_original_can_be_cancelled(scene: Scene):
    async with running(scene):
        for raw in (in_new_fund(amended("B-2", "B-1")), report("B-1"), broker_cancellation("B-3", "B-2")):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        await add_fund(scene, scene.sp1)
        assert (submitted(scene.sp1), rejected(scene.sp1)) == ([], [])
        assert any(b"B-2 is cancelled" in one.raw for one in scene.sp1.link.to("broker"))


def correcting_fragment(account: str, quantity: int, *, is_last: bool) -> bytes:
    """Return a fragment of B-2, which replaces B-1."""
    raw = fragment(account, quantity, is_last=is_last).replace(b"B-1", b"B-2")
    return in_new_fund(raw.replace(b"\x0171=0", b"\x0171=1\x01795=B-1\x01796=99"))


@pytest.mark.parametrize(
    ("steps", "live"),
    [("first", ["B-1"]), ("first wrong", ["B-1"]), ("first last", ["B-2"]), ("first cancel last", [])],
)
async def test_only_a_complete_and_valid_correction_supersedes(scene: Scene, steps: str, live: list[str]):
    node = scene.sp1
    messages = {
        "first": correcting_fragment("F1", 20000, is_last=False),
        "last": correcting_fragment("F2", 10000, is_last=True),
        "wrong": correcting_fragment("F1", 20000, is_last=True),
        "cancel": broker_cancellation("B-3", "B-1"),
    }
    async with running(scene):
        for raw in (in_new_fund(report("B-1")), *(messages[step] for step in steps.split())):
            await node.arrives("broker", raw)
            await scene.settled()
        await add_fund(scene, node)
        assert submitted(node) == live
        assert bool(node.rows("SELECT 1 FROM part")) == (steps == "first")


@pytest.mark.parametrize("change", [broker_cancellation, amended])
async def test_a_change_of_an_accepted_message_does_not_wait_behind_its_order(scene: Scene, change):
    async with running(scene):
        for raw in (report("B-1"), in_new_fund(report("B-2", order="B-1"))):
            await scene.sp1.arrives("broker", raw)
        ordered = change("B-3", "B-1").replace(b"857=0\x0154", b"857=0\x0173=1\x0111=B-1\x0154")
        await scene.sp1.arrives(
            "broker", fix(*(one.split("=") for one in ordered.decode().split("\x01")[2:-2]))
        )
        await until_waiting(scene, scene.sp1, 1)
        assert submitted(scene.sp1) == ["B-1", "B-3"]


async def test_consent_does_not_wait_behind_another_trade_of_the_order(scene: Scene):
    async with running(scene):
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1")))
        for raw in (report("B-1"), amended("B-2", "B-1")):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        await scene.sp2.arrives("investor", file(block("A-2", order="B-1", fund="F9")))
        await scene.sp2.arrives("fix", taken("B-2", "0"))
        await until_waiting(scene, scene.sp2, 1)
        assert (len(submitted(scene.sp2)), rejected(scene.sp2)) == (2, [])


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        (["F|55=9433|14=100", "G|19=E0|55=7203|14=200"], ["E1"]),
        (["F|55=7203|14=100", "G|19=E0|55=9433|14=200", "H|19=E1|55=9433|14=0"], ["E0", "E2"]),
    ],
)
async def test_a_later_execution_report_supersedes_the_waiting_one(scene: Scene, reports, expected):
    async with running(scene):
        for number, own in enumerate(reports):
            fields = (
                f"35=8|49=B|56=Y|34=1|52=20261120-06:31:00|37=O1|17=E{number}|150={own}|39=2|54=1"
                "|151=0|6=900|75=20261120|64=20261125|453=1|448=ASMGJPJT|447=B|452=9"
            )
            await scene.sp1.arrives("broker", fix(*(tuple(one.split("=")) for one in fields.split("|"))))
            await until_waiting(scene, scene.sp1, int("9433" in own and own[0] != "H"))
        assert (submitted(scene.sp1), rejected(scene.sp1)) == (expected, [])


async def test_a_waiting_correction_warns_that_its_original_is_in_force(scene: Scene):
    async with running(scene):
        for raw in (report("B-1"), in_new_fund(amended("B-2", "B-1"))):
            await scene.sp1.arrives("broker", raw)
        await until_waiting(scene, scene.sp1, 1)
        assert any(b"B-1 stays in force" in one.raw for one in scene.sp1.link.to("broker"))
        assert "original stays in force" in str(queue_of(scene.sp1, BROKER))


async def test_another_order_cannot_take_a_waiting_reference(scene: Scene):
    async with running(scene):
        for raw in (in_new_fund(report("B-1")), report("B-1", order="O-2")):
            await scene.sp1.arrives("broker", raw)
        await until_waiting(scene, scene.sp1, 1)
        assert any(re.search(rb"87=1.*another order", one.raw) for one in scene.sp1.link.to("broker"))
        await add_fund(scene, scene.sp1)
        assert submitted(scene.sp1) == ["B-1"]


async def test_a_set_of_another_day_does_not_mix_with_the_waiting_one(scene: Scene):
    node, parts = scene.sp2, (head(), fund(1).replace(b">F1<", b">F9<"), fund(2))
    async with running(scene):
        for raw in (*parts, *(one.replace(b">2026-11-20<", b">2026-11-19<") for one in parts)):
            await node.arrives("iso", raw)
            await scene.settled()
        await add_fund(scene, node)
        assert submitted(node) == ["K1-0"]
        assert sorted(rejected(node)) == ["K1-0", "K1-1(20261119)", "K1-2"]
        assert sum(b"use a new block reference" in one.raw for one in node.link.to("iso")) == 3
        assert node.rows("SELECT 1 FROM part") == []


@pytest.mark.parametrize("store", ["kept", "lost"])
async def test_a_set_is_not_completed_with_a_part_whose_correction_waits(scene: Scene, store: str):
    node = scene.sp2
    async with running(scene):
        for raw in (head(), fund(1), fund(1).replace(b">F1<", b">F9<"), fund(2)):
            await node.arrives("iso", raw)
            await scene.settled()
        await restart(node, store)
        assert submitted(node) == []
        await add_fund(scene, node)
        assert (submitted(node), rejected(node)) == (["K1-0"], [])
        assert node.rows("SELECT instr(expand(submission), '\"F9\"') > 0 FROM said") == [(1,)]
