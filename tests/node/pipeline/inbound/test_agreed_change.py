"""After match agreed a client asks for a change in its own format, and the other consents in its own."""

from pathlib import Path

import pytest
from change_requests import HEADER, amended, answer, read_last_answer
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.messages import block, file, report
from scenes.nodes.instructing_node import build_scene, send
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, running, two_nodes
from scenes.page.break_views import day_of
from scenes.trading.amended_trades import single


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    return two_nodes(tmp_path, MemoryLedger())


async def agreed(scene: Scene) -> None:
    await scene.sp1.arrives("broker", report("B-1"))
    await scene.settled()
    await scene.sp2.arrives("investor", file(block("A-1", order="B-1")))
    await scene.settled()


def confirmation(
    name: str, account: str, quantity: int, commission: int, replaces: str = "", *, action: int = 1
) -> bytes:
    """A broker's Confirmation (FIX AK) of one fund."""
    gross, tax = quantity * 28455 // 10, quantity * 28455 // 100_000
    head = f"664={name}|666={action}|772={replaces}" if replaces else f"664={name}|666=0"
    terms = "73=1|11=B-1|54=1|55=[N/A]|48=JP3633400001|22=4|6=2845.5|15=JPY|453=1|448=ASMGJPJT|447=B|452=9"
    dates = "75=20261120|60=20261120-07:00:00.000|64=20261125"
    fund = f"773=2|665=4|862=1|528=A|863={quantity}|79={account}|80={quantity}|381={gross}"
    money = f"12={commission}|13=3|118={gross + commission + tax}|136=1|137={tax}|138=JPY|139=9"
    session = "35=AK|49=BROKER|56=YAKUJO|34=5|52=20261120-07:00:00.000"
    return fix_bytes(f"{session}|{head}|{terms}|{dates}|{fund}|{money}|")


async def test_an_amendment_holds_with_one_message_of_the_other_side(scene: Scene):
    async with running(scene):
        await agreed(scene)
        await scene.sp2.arrives("investor", amended("A-2", "A-1", 2846))
        await scene.settled()
        assert "訂正申請中" in read_last_answer(scene.sp2, "investor")
        asked = read_last_answer(scene.sp1, "broker")
        assert "|87=3|" in asked
        assert "the asset manager asks to amend it by A-2: consent or reject" in asked
        await scene.sp1.arrives("broker", answer("A-2", "0"))
        await scene.settled()
        assert ",一致," in read_last_answer(scene.sp2, "investor")
        assert [s for (s,) in scene.sp1.rows("SELECT status FROM outcome WHERE kind = 'result'")] == [
            "MAGR",
            "CREQ",
            "MAGR",
        ]
        state = "SELECT * FROM state ORDER BY key"
        assert scene.sp1.rows(state) == scene.sp2.rows(state)


async def test_a_corrected_confirmation_is_agreed_by_a_row_of_a_file(scene: Scene):
    """The broker has confirmed each fund by itself, and nobody but the investor has stated the block."""
    for node in scene.nodes.values():
        node.network = founded(SERVED)
    async with running(scene):
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1")))
        await scene.settled()
        for said in (
            ("K-1", "F1", 20000, 56910),
            ("K-2", "F2", 10000, 28455),
            ("K-3", "F2", 10000, 28456, "K-2"),
        ):
            await scene.sp1.arrives("broker", confirmation(*said))
            await scene.settled()
        assert "訂正同意依頼" in read_last_answer(scene.sp2, "investor")
        await scene.sp2.arrives("investor", f"{HEADER}C-1,同意,K-3,,19999{',' * 12}\r\n".encode("cp932"))
        await scene.settled()
        assert [s for (s,) in scene.sp1.rows("SELECT status FROM outcome WHERE kind = 'result'")][-3:] == [
            "MAGR",
            "CREQ",
            "MAGR",
        ]


async def test_a_refused_amendment_changes_nothing(scene: Scene):
    async with running(scene):
        await agreed(scene)
        await scene.sp2.arrives("investor", amended("A-2", "A-1", 2846))
        await scene.settled()
        await scene.sp1.arrives("broker", answer("A-2", "1"))
        await scene.settled()
        assert "訂正不同意" in read_last_answer(scene.sp2, "investor")
        await scene.sp2.arrives("investor", amended("A-3", "A-1", 2847))
        await scene.settled()
        assert "訂正申請中" in read_last_answer(scene.sp2, "investor")


async def test_a_request_to_cancel_one_confirmation_names_its_fund(scene: Scene):
    async with running(scene):
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1")))
        await scene.sp1.arrives("broker", confirmation("C-1", "F1", 20000, 56910))
        await scene.sp1.arrives("broker", confirmation("C-2", "F2", 10000, 28455))
        await scene.settled()
        await scene.sp1.arrives("broker", confirmation("C-3", "F2", 10000, 28455, "C-2", action=2))
        await scene.settled()
        assert "the request cancels fund F2" in read_last_answer(scene.sp2, "investor")
        await scene.sp1.arrives("broker", confirmation("C-4", "F2", 10000, 28456))
        await scene.settled()
        assert "C-4 was sent as a new confirmation" in read_last_answer(scene.sp2, "investor")


async def test_cancelling_a_pending_amendment_says_what_it_does(tmp_path: Path):
    async with running(two_nodes(tmp_path, MemoryLedger())) as scene:
        await scene.sp2.arrives("investor", file(block("A-1", order="B-1")))
        for raw in (
            confirmation("C-1", "F1", 20000, 56910),
            confirmation("C-2", "F2", 10000, 28455),
            confirmation("C-3", "F2", 10000, 28456, "C-2"),
            confirmation("C-4", "F2", 10000, 28456, "C-3", action=2),
        ):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        assert "the request cancels fund F2" in read_last_answer(scene.sp2, "investor")


async def test_a_late_cancellation_says_that_the_trade_is_cancelled(scene: Scene):
    async with running(scene):
        await scene.sp1.arrives("broker", confirmation("C-1", "F1", 20000, 56910))
        for name in ("C-2", "C-3"):
            await scene.settled()
            await scene.sp1.arrives("broker", confirmation(name, "F1", 20000, 56910, "C-1", action=2))
        await scene.settled()
        assert "its trade is already cancelled" in read_last_answer(scene.sp1, "broker")
        assert scene.sp1.rows("SELECT reference FROM refused") == []


@pytest.mark.usefixtures("earlier_intake")
async def test_an_affirmed_confirmation_without_a_block_awaits_the_allocation(tmp_path: Path):
    """From matching/8 on, it is agreed without one."""
    async with running(build_scene(tmp_path, "AB", "matching/7")) as scene:
        await send(scene, "broker", *single("K", "A 600").messages)
        await send(scene, "manager", {"affirmation": "U", "answers": "K", "affirmed": True})
        await scene.settled()
        assert "You have not fully allocated 1 trade" in day_of(scene.sp1, INVESTOR).model_dump_json()
