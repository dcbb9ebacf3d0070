"""A trade that is sent as several messages is held until the last arrives, and is answered once."""

import asyncio
import re
from contextlib import closing
from itertools import permutations
from pathlib import Path

import pytest
from scenes.messages.iso_messages import fund, head
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import client
from scenes.nodes.scene import Scene, in_folder, running, until

from adapters.format import NativeMessage
from adapters.mapping.rules.parts_rule import PartsRule
from canonical.submission import SUBMISSION
from node.core.store.connections import connect
from node.core.store.store import STORE_FILE
from node.pipeline.inbound import part_assembly
from node.pipeline.inbound.multipart import locate_numbered_part
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import StoreReader


@pytest.fixture
def scene(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scene:
    """The SP of a manager that sends setr.027 messages, alone. Funds wait for their block's however long."""
    monkeypatch.setattr(part_assembly, "HEAD_SECONDS", 3600)
    made = in_folder(tmp_path, MemoryLedger(), {"sp2": ["iso"]})
    del made.nodes["sp1"], made.nodes["sp3"]
    return made


@pytest.fixture
def soon(scene: Scene, monkeypatch: pytest.MonkeyPatch) -> None:  # noqa: ARG001 - after it
    """Funds do not wait for the message about their block."""
    monkeypatch.setattr(part_assembly, "HEAD_SECONDS", 0)


def parse_status_advice(raw: bytes) -> tuple[str, str, str]:
    """Which message a status is about, the status, and its words."""
    patterns = (
        r"<InstgPtyTxId>([^<]+)",
        r"<(?:PrcgSts|MtchgSts|CxlPrcgSts)>\s*<(\w+)",
        r"<AddtlRsnInf>([^<]+)",
    )
    found = [re.search(pattern, raw.decode()) for pattern in patterns]
    name, status, text = (match[1] if match else "" for match in found)
    return name, status, text


def list_status_advices(scene: Scene) -> list[tuple[str, str, str]]:
    """List the answers delivered to the manager, in order."""
    return [parse_status_advice(delivery.raw) for delivery in scene.sp2.link.to("iso")]


def states(scene: Scene) -> list[str]:
    return [state for (state,) in scene.sp2.rows("SELECT state FROM raw ORDER BY id")]


def kinds(scene: Scene) -> list[str]:
    return [kind for (kind,) in scene.sp2.rows("SELECT kind FROM outcome ORDER BY position, id")]


@pytest.mark.parametrize("order", list(permutations(range(3))))
async def test_the_parts_may_come_in_any_order(scene: Scene, order: tuple[int, ...]):
    """Held and visible until the last one has come, then one message with one receipt; restarts included."""
    parts = [head(), fund(1), fund(2)]
    async with running(scene):
        for number in order[:2]:
            await scene.sp2.arrives("iso", parts[number])
        await until(lambda: states(scene) == ["held", "held"])
        await scene.sp2.stop()
        await scene.sp2.start()
        await scene.sp2.arrives("iso", parts[order[2]])
        await scene.settled()
        assert states(scene) == ["ordered"] * 3
        assert kinds(scene) == ["receipt"]
        assert {name for name, _, _ in list_status_advices(scene)} == {"K1-0", "K1-1", "K1-2"}
        assert {status for _, status, _ in list_status_advices(scene)} == {"AckdAccptd"}
        assert scene.sp2.rows("SELECT * FROM part") == []


async def test_a_part_sent_again_takes_its_place(scene: Scene):
    """A client corrects a part before the trade is whole: the later figures count."""
    async with running(scene):
        await scene.sp2.arrives("iso", fund(1, ExctgBrkrAmt="1", SttlmAmt="56915692"))
        await scene.sp2.arrives("iso", fund(1))
        await until(lambda: states(scene) == ["answered", "held"])
        for part in (head(), fund(2)):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert kinds(scene) == ["receipt"]
        ((said,),) = scene.sp2.rows("SELECT submission FROM said")
        assert '"56910"' in said
        assert '"56915692"' not in said


async def test_two_trades_are_held_apart(scene: Scene):
    """Parts of other trades in between do not matter."""
    async with running(scene):
        for part in (fund(2, "K2"), head("K1"), fund(1, "K1"), head("K2"), fund(2, "K1"), fund(1, "K2")):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert kinds(scene).count("receipt") == 2
        assert states(scene) == ["ordered"] * 6


async def test_a_wrong_part_is_refused_alone(scene: Scene):
    """By its own reference, whenever it comes; the others wait for the right one."""
    async with running(scene):
        for name, parts in {
            "K1": (head("K1"), fund(1, "K1"), fund(2, "K1", GrssTradAmt="1")),
            "K2": (fund(2, "K2", Unit="many"), head("K2"), fund(1, "K2")),
        }.items():
            for part in parts:
                await scene.sp2.arrives("iso", part)
            await scene.settled()
            assert [about for about, status, _ in list_status_advices(scene) if status == "Rjctd"] == [
                f"{name}-2"
            ]
            scene.sp2.link.sent.clear()
            await scene.sp2.arrives("iso", fund(2, name, TxId=f"{name}-2A"))
            await scene.settled()
            assert {about for about, _, _ in list_status_advices(scene)} == {f"{name}-0", f"{name}-2A"}
            scene.sp2.link.sent.clear()
        assert kinds(scene) == ["receipt", "receipt"]


async def test_a_wrong_correction_leaves_what_it_was_to_correct(scene: Scene):
    """The earlier part was good, and still is."""
    async with running(scene):
        for part in (fund(1), fund(1, TxId="K1-1A", SttlmAmt="7"), head(), fund(2)):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert [about for about, status, _ in list_status_advices(scene) if status == "Rjctd"] == ["K1-1A"]
        assert kinds(scene) == ["receipt"]


async def test_a_block_that_its_funds_do_not_add_up_to(scene: Scene):
    """The block's message is refused, with both sums; the right one alone is enough."""
    async with running(scene):
        for part in (head().replace(b"<Unit>30000", b"<Unit>31000"), fund(1), fund(2)):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        [(name, text)] = [
            (name, text) for name, status, text in list_status_advices(scene) if status == "Rjctd"
        ]
        assert name == "K1-0"
        assert "30000" in text
        await scene.sp2.arrives("iso", head())
        await scene.settled()
        assert kinds(scene) == ["receipt"]


@pytest.mark.usefixtures("soon")
async def test_funds_are_no_trade_beside_a_block_that_contradicts_them(scene: Scene):
    """Nobody knows which of the two is right: the funds wait for the block's message, however long."""
    async with running(scene):
        await scene.sp2.arrives("iso", head().replace(b"<Unit>30000", b"<Unit>31000"))
        for number in (1, 2):
            await scene.sp2.arrives("iso", fund(number))
        await scene.settled()
        await asyncio.sleep(0.3)
        await scene.settled()
        assert kinds(scene) == []
        await scene.sp2.arrives("iso", head())
        await until(lambda: kinds(scene) == ["receipt"])


async def test_a_part_about_another_day(scene: Scene):
    """The one that disagrees with all others is refused: a fund's message, or the block's."""
    async with running(scene):
        for part in (head("K1"), fund(1, "K1").replace(b"2026-11-20", b"2026-11-19"), fund(2, "K1")):
            await scene.sp2.arrives("iso", part)
        for part in (head("K2").replace(b"2026-11-20", b"2026-11-19"), fund(1, "K2"), fund(2, "K2")):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert {about for about, status, _ in list_status_advices(scene) if status == "Rjctd"} == {
            "K1-1",
            "K2-0",
        }


async def test_the_same_parts_again_are_a_duplicate(scene: Scene):
    """A client that is not sure sends all again: done once, answered twice."""
    async with running(scene):
        for part in (head(), fund(1), fund(2)) * 2:
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert sorted(kinds(scene)) == ["receipt", "rejection"]


@pytest.mark.usefixtures("soon")
@pytest.mark.parametrize(
    "counts", [["001/003", "002/003", "003/003"], ["000/003", "001/003", "002/003"], [""] * 3]
)
async def test_messages_that_add_up_are_complete(scene: Scene, counts: list[str]):
    """However they are counted: with the block among them, with one too many, or not at all."""
    async with running(scene):
        for part, count in zip((head(), fund(1), fund(2)), counts, strict=True):
            number, _, total = count.partition("/")
            told = f"<NbCnt><TtlNb><CurInstrNb>{number}</CurInstrNb><TtlOfLkdInstrs>{total}</TtlOfLkdInstrs>"
            told = f"{told}</TtlNb></NbCnt>" if count else ""
            await scene.sp2.arrives("iso", re.sub(rb"(?s)<NbCnt>.*</NbCnt>", told.encode(), part))
        await until(lambda: kinds(scene) == ["receipt"])
        await scene.settled()
        assert [status for _, status, _ in list_status_advices(scene) if status != "AckdAccptd"] == []


@pytest.mark.usefixtures("soon")
async def test_funds_that_are_sent_anew_are_another_trade(scene: Scene):
    """After a cancellation the same name of the block may come with other funds."""
    async with running(scene):
        for part in (fund(1), fund(2)):
            await scene.sp2.arrives("iso", part)
        await until(lambda: kinds(scene) == ["receipt"])
        await scene.sp2.arrives("iso", cancellation("K1"))
        await scene.settled()
        for part in (fund(1, TxId="K1-1A"), fund(2, TxId="K1-2A")):
            await scene.sp2.arrives("iso", part)
        await until(lambda: kinds(scene).count("receipt") == 3)
        assert "rejection" not in kinds(scene)


@pytest.mark.usefixtures("soon")
async def test_a_resent_part_is_answered_with_the_trades_status(scene: Scene):
    """Once all have come, it waits for no others: neither a fund's nor the block's."""
    async with running(scene):
        for part in (head(), fund(1), fund(2)):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        for times, (name, part) in enumerate({"K1-2": fund(2), "K1-0": head()}.items(), start=1):
            scene.sp2.link.sent.clear()
            await scene.sp2.arrives("iso", part)
            await until(lambda times=times: kinds(scene).count("rejection") == times)
            await scene.settled()
            assert {about for about, _, _ in list_status_advices(scene)} == {"K1-0", name}
        assert scene.sp2.rows("SELECT * FROM part") == []


@pytest.mark.usefixtures("soon")
async def test_a_message_about_the_block_that_comes_late(scene: Scene):
    """The funds' messages were enough. The late one is answered with the trade's reference."""
    async with running(scene):
        for part in (fund(1), fund(2)):
            await scene.sp2.arrives("iso", part)
        await until(lambda: kinds(scene) == ["receipt"])
        await scene.sp2.arrives("iso", head())
        await scene.settled()
        assert list_status_advices(scene)[-1] == (
            "K1-0",
            "AckdAccptd",
            "received; K1 is complete, and is the trade's reference",
        )
        assert kinds(scene) == ["receipt"]


def cancellation(of: str, name: str = "C-1") -> bytes:
    """A message that cancels the one with the reference `of`."""
    return (
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:setr.029.001.02"><SctiesTradConfCxl>'
        f"<Id><TxId>{name}</TxId></Id><Refs><Ref><InstgPtyTxId>{of}</InstgPtyTxId></Ref></Refs>"
        "</SctiesTradConfCxl></Document>"
    ).encode()


async def test_one_waiting_message_is_cancelled(scene: Scene):
    """By its own reference, before the trade is whole; another one takes its place."""
    async with running(scene):
        for part in (head(), fund(1), cancellation("K1-1")):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert {name for name, status, _ in list_status_advices(scene) if status == "CxlCmpltd"} == {
            "C-1",
            "K1-1",
        }
        for part in (fund(2), fund(1, TxId="K1-1A")):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert kinds(scene) == ["receipt"]


@pytest.mark.parametrize("of", ["K1-0", "K1"])
async def test_the_blocks_name_takes_all_back(scene: Scene, of: str):
    """The reference of the block's message or the common one cancels all parts, and no other trade."""
    async with running(scene):
        for part in (head(), fund(1), head("K2"), cancellation(of)):
            await scene.sp2.arrives("iso", part)
        await scene.settled()
        assert {name for name, status, _ in list_status_advices(scene) if status == "CxlCmpltd"} == {
            "C-1",
            "K1-0",
            "K1-1",
        }
        assert scene.sp2.rows("SELECT key FROM part") == [("K2",)]


@pytest.mark.usefixtures("soon")
async def test_funds_without_a_message_about_the_block(scene: Scene):
    """The block is their sum, and goes by the name that they share; a missing one is reported once."""
    scene.sp2.clients = (client("iso", missing_after_seconds=0.1),)
    async with running(scene):
        for part in (fund(1), fund(2), fund(2, "K2")):
            await scene.sp2.arrives("iso", part)
        await until(lambda: kinds(scene) == ["receipt"])
        await scene.settled()
        ((said,),) = scene.sp2.rows("SELECT submission FROM said")
        split = SUBMISSION.validate_json(said).messages[0]
        assert (split.reference, split.block.quantity, split.block.gross.amount) == ("K1", 30000, 85365000)
        assert [fund.reference for fund in split.allocations] == ["K1-1", "K1-2"]
        await until(
            lambda: any(name == "K2-2" for name, *_ in list_status_advices(scene))
        )  # the node looks twice a second
        missing = [
            text for name, status, text in list_status_advices(scene) if (name, status) == ("K2-2", "PdgPrcg")
        ]
        assert missing == ["K2 still waits for the block's own message, and part 1 of 2"]
        with closing(connect(scene.sp2.folder / STORE_FILE, "ro")) as connection:
            status = read_node_status(StoreReader(scene.sp2.settings, scene.sp2.network, connection))
        assert any("iso has not sent all messages of K2" in text for text in status.findings)


RULE = PartsRule.model_validate(
    {"key": "K", "number": "N", "total": "T", "head_lacks": "I/X", "joined": [], "same": []}
)
PLACES = [
    ({"K": "k"}, (0, 0)),
    ({"K": "k", "T": "3"}, (0, 3)),
    ({"K": "k", "T": "many"}, (0, 0)),
    ({"K": "k", "I": {"X": {}}, "N": "2", "T": "3"}, (2, 3)),
    ({"K": "k", "I": [{"Y": {}}, {"X": {}}], "N": "2", "T": "3"}, (2, 3)),
    ({"K": "k", "I": [{"Y": {}}], "T": "3"}, (0, 3)),
    ({"K": "k", "I": {"X": {}}, "N": "0", "T": "3"}, None),
    ({"K": "k", "I": {"X": {}}, "N": "4", "T": "3"}, None),
    ({"K": "k", "I": {"X": {}}, "N": "1", "T": "9" * 5000}, None),
    ({"K": "k", "I": {"X": {}}, "N": "1", "T": "1001"}, None),
    ({"K": "k", "I": {"X": {}}, "N": "٣", "T": "٣"}, None),
    ({"K": "k", "I": {"X": {}}, "N": "", "T": ""}, None),
    ({"K": "", "I": {"X": {}}, "N": "1", "T": "3"}, None),
]


@pytest.mark.parametrize(("fields", "expected"), PLACES)
def test_a_part_says_where_it_belongs(fields: dict[str, object], expected: tuple[int, int] | None):
    """Counts that are none, or beyond any message, neither hold anything nor stop the node."""
    place = locate_numbered_part("client", "mapping", RULE, NativeMessage("m", fields))
    assert (place and (place.number, place.total)) == expected


async def test_a_header_from_somebody_else_is_refused(scene: Scene):
    """A firm cannot submit through another firm's connection."""
    async with running(scene):
        for part in (head(), fund(1), fund(2)):
            await scene.sp2.arrives("iso", part.replace(b"<BICFI>ASMGJPJT", b"<BICFI>RIVLJPJT"))
        await scene.settled()
        assert kinds(scene) == []
        refused = [
            name
            for name, status, text in list_status_advices(scene)
            if status == "Rjctd" and "AppHdr/Fr" in text
        ]
        assert refused == ["K1-0"]
