"""A trade's old figures are not instructed while an unknown code delays their correction."""

import asyncio
import shutil
from pathlib import Path

import pytest
from scenes.ledger.new_codes import import_sedol
from scenes.messages.messages import fix, report
from scenes.messages.mt_messages import allocation
from scenes.messages.native_messages import affirmed, amended, broker_cancellation, split, taken
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.page.break_views import day_of
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import custodian, list_sent_to

from adapters.clock import epoch_microseconds
from canonical.contracts import NEWEST
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.host_state import RESTORING

OLD, NEW = ["28486300", "56972601"], ["28486300", "56972603"]
TOYOTA = ("JP3633400001", "6900643")


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger(), {"sp2": ["iso", "fix"]}, contract=NEWEST)
    made.sp1.clients = (
        client("broker", reads={"AS": "AS", "8": "8"}, unknown_code_wait_seconds=3600),
        custodian_settings("mt", {"MT548": "MT548"}, institution=BROKER),
    )
    return made


def by_sedol(raw: bytes) -> bytes:
    """Return a FIX message that names its security by a SEDOL, which the node lacks."""
    fields = (one.split("=", 1) for one in raw.decode().split("\x01")[2:-2])
    codes = {"55": "[N/A]", "48": TOYOTA[1], "22": "2"}
    return fix(*((tag, codes.get(tag, value)) for tag, value in fields))


async def rest(scene: Scene) -> None:
    """Let the nodes' periodic work run too."""
    for _ in range(2):
        await asyncio.sleep(3 * PACE.look)
        await scene.settled()


async def send(scene: Scene, node: Node, name: str, *messages: bytes) -> None:
    for raw in messages:
        await node.arrives(name, raw)
        await rest(scene)


async def agree_original(scene: Scene, node: Node) -> None:
    await send(scene, node, "broker", report("B-1"), by_sedol(amended("B-2", "B-1")))
    await send(scene, scene.sp2, "iso", split("block-and-two-funds"))


async def add_code(scene: Scene, node: Node) -> None:
    import_sedol(node, *TOYOTA)
    await until(lambda: not node.rows("SELECT 1 FROM waiting_message"))
    await rest(scene)


async def restart(scene: Scene, store: str) -> None:
    await scene.sp1.stop()
    if store == "lost":
        shutil.rmtree(scene.sp1.folder)
    if store != "kept":
        restore_store(scene.sp1.folder)
    await scene.sp1.start()
    await until(lambda: not scene.sp1.rows("SELECT 1 FROM setting WHERE name = ?", RESTORING))
    await rest(scene)


def amounts(node: Node) -> list[str]:
    return sorted(list_sent_to(node, "custodian", r":19A::SETT//JPY(\d+)"))


@pytest.mark.parametrize("store", ["kept", "salvaged", "lost"])
async def test_the_hold_lasts_until_the_counterparty_consents(scene: Scene, store: str):
    node = scene.sp1
    async with running(scene):
        await agree_original(scene, node)
        await restart(scene, store)
        [item] = day_of(node, BROKER).settlement
        assert "The broker has objected to the agreed figures of B-1" in item.title.en
        assert scene.sp2.rows("SELECT 1 FROM clearance WHERE note ->> 'earlier' = 'B-1'")
        assert (item.acts, amounts(node)) == ("you", [])
        await add_code(scene, node)
        await restart(scene, store)
        assert amounts(node) == []
        await send(scene, scene.sp2, "fix", taken("B-2", "0"))
        assert (amounts(node), node.alarms()) == (NEW, {})


@pytest.mark.parametrize(
    ("last", "answer", "expected"),
    [(amended, "0", NEW), (amended, "1", OLD), (broker_cancellation, "0", [])],
)
async def test_a_superseding_message_keeps_the_hold_until_its_answer(scene: Scene, last, answer, expected):
    async with running(scene):
        await agree_original(scene, scene.sp1)
        await send(scene, scene.sp1, "broker", last("B-3", "B-2"))
        assert amounts(scene.sp1) == []
        await send(scene, scene.sp2, "fix", taken("B-3", answer))
        assert (amounts(scene.sp1), scene.sp1.alarms()) == (expected, {})


async def test_a_correction_that_expires_goes_on_holding_as_an_objection(scene: Scene):
    async with running(scene):
        await agree_original(scene, scene.sp1)
        assert amounts(scene.sp1) == []
        scene.sp1.clock = lambda: epoch_microseconds() + 3601 * 10**6
        await restart(scene, "kept")
        await until(lambda: not scene.sp1.rows("SELECT 1 FROM waiting_message"))
        await rest(scene)
        [item] = day_of(scene.sp1, BROKER).settlement
        assert "The broker has objected to the agreed figures of B-1" in item.title.en
        assert amounts(scene.sp1) == []


async def test_the_correction_of_another_trade_holds_nothing(scene: Scene):
    async with running(scene):
        correction = by_sedol(amended("B-6", "B-5").replace(b"\x0111=B-1", b"\x0111=B-5"))
        await send(scene, scene.sp1, "broker", report("B-1"), report("B-5"), correction)
        await send(scene, scene.sp2, "iso", split("block-and-two-funds"))
        assert amounts(scene.sp1) == OLD


@pytest.mark.parametrize("is_requested", [False, True])
async def test_the_standby_keeps_the_hold(scene: Scene, tmp_path: Path, *, is_requested: bool):
    async with two_hosts(tmp_path, scene) as hosts:
        await enabled(hosts)
        await agree_original(scene, hosts.a)
        if is_requested:
            await add_code(scene, hosts.a)
        await take_over(hosts, hosts.a, hosts.b)
        await rest(scene)
        await add_code(scene, hosts.b)
        assert amounts(hosts.b) == []
        await send(scene, scene.sp2, "fix", taken("B-2", "0"))
        assert amounts(hosts.b) == NEW


@pytest.mark.usefixtures("earlier_intake")
async def test_a_correction_that_the_agreed_trade_rules_out_holds_it_beyond_its_deadline(tmp_path: Path):
    """Before matching/6, one MT514 of an agreed set cannot be replaced."""
    rules = {"contract": "matching/5", "agreeing": {"own_figures_first": False}}
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"]}, **rules)
    node = scene.sp2
    node.clients = (client("mt", unknown_code_wait_seconds=3600), client("fix"))
    node.clients += (custodian("custodian", ()),)
    link = b":16R:LINK\r\n:20C::PREV//A-2\r\n:16S:LINK\r\n:16S:GENL"
    later = allocation("A-3", "F2", 2, 2).replace(b"UNIT/10000", b"UNIT/9000").replace(b":16S:GENL", link)
    later = later.replace(b"ISIN JP3633400001", b"/GB/6900643")
    async with running(scene):
        await send(scene, node, "mt", allocation("A-1", "F1", 1, 2), allocation("A-2", "F2", 2, 2), later)
        await send(scene, scene.sp1, "broker", report("B-1"))
        await send(scene, node, "fix", affirmed("B-1"))
        import_sedol(node, *TOYOTA)
        await until(lambda: not node.rows("SELECT 1 FROM waiting_message UNION SELECT 1 FROM part"))
        await rest(scene)
        assert amounts(node) == []
        [item] = day_of(node, INVESTOR).settlement
        assert "The asset manager has objected to the agreed figures of A-1" in item.title.en
        assert item.step.en.startswith("The asset manager confirms the agreed figures")
        await node.stop()
        node.clock = lambda: epoch_microseconds() + 3601 * 10**6
        await node.start()
        await rest(scene)
        assert amounts(node) == []
