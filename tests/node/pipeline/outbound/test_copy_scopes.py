"""A client whose file is restricted gets nothing from its queue that it may no longer read."""

import asyncio
import re
from contextlib import closing
from pathlib import Path

import pytest
from scenes.messages.messages import report
from scenes.messages.native_messages import amended, broker_cancellation, response, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import OPEN_FIGURES, client
from scenes.nodes.scene import Scene, running, two_nodes

from node.core.store import delivery_table
from node.core.store.store import STORE_FILE, open_store

AGREED = {"drop_copy": "agreed", "reads": {}, "copies": {"confirmation": "AK"}, "result": "AU.agreed"}
AT_ONCE = AGREED | {"drop_copy": True, "result": ""}
OWN = {"copies": {"confirmation": "AK"}}
FIRST, SECOND, OPEN = "|664=B-1/1|", "|664=B-1/2|", "|664=B-9/1|"


def build_bank(settings: dict):
    return client("fix", **settings).model_copy(update={"name": "bank"})


async def change_file(scene: Scene, settings: dict) -> None:
    await scene.sp2.stop()
    scene.sp2.clients = (*scene.sp2.clients[:-1], build_bank(settings))
    await scene.sp2.start()
    await asyncio.sleep(1)


def build_scene(folder: Path, settings: dict) -> Scene:
    """Build a scene in which the bank is not connected, and a second bank is."""
    scene = two_nodes(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, agreeing=OPEN_FIGURES)
    scene.sp2.clients += (build_bank(AGREED).model_copy(update={"name": "other"}), build_bank(settings))
    scene.sp2.link.away.add("bank")
    return scene


async def trade(scene: Scene) -> None:
    """Agree on B-1, and leave B-9 open. The nodes do not come to rest while a copy waits."""
    await scene.sp1.arrives("broker", report("B-1"))
    await asyncio.sleep(1)
    await scene.sp2.arrives("iso", split("block-and-two-funds"))
    await asyncio.sleep(1)
    await scene.sp1.arrives("broker", report("B-9", isin="JP3435000009"))
    await asyncio.sleep(1)


async def connect(scene: Scene) -> list[str]:
    scene.sp2.link.away.clear()
    await scene.settled()
    assert scene.sp2.alarms() == {}
    return [one.raw.decode().replace("\x01", "|") for one in scene.sp2.link.to("bank")]


def list_found(texts: list[str], *words: str) -> list[str]:
    return [word for text in texts for word in words if word in text and "|35=AK|" in text]


@pytest.mark.parametrize(
    ("files", "confirmed", "results"),
    [
        ([AGREED, AGREED], [FIRST, SECOND], 2),
        ([AGREED, AGREED | {"funds": ["F1"]}], [FIRST], 1),
        (
            [AGREED, AGREED | {"funds": ["F1"]}, AGREED | {"funds": ["F2"]}, AGREED | {"funds": ["F1"]}],
            [FIRST],
            1,
        ),
        ([AGREED, AGREED | {"result": ""}], [FIRST, SECOND], 0),
        ([AGREED, AGREED | {"copies": {}}], [], 2),
        ([AT_ONCE, AGREED], [FIRST, SECOND], 2),
        ([AT_ONCE | {"result": "AU.agreed"}, AT_ONCE], [FIRST, SECOND, OPEN], 0),
        ([AT_ONCE, AT_ONCE | {"copies": {"execution_notice": "8"}}], [], 0),
        ([AGREED, AT_ONCE], [FIRST, SECOND], 0),
        ([OWN, AGREED], [FIRST, SECOND], 2),
        ([AT_ONCE, OWN], [FIRST, SECOND, OPEN], 0),
    ],
)
async def test_the_queue_follows_the_clients_file(tmp_path: Path, files, confirmed, results):
    async with running(scene := build_scene(tmp_path, files[0])):
        await trade(scene)
        others = scene.sp2.rows("SELECT * FROM delivery WHERE client <> 'bank'")
        for one in files[1:]:
            await change_file(scene, one)
        texts = await connect(scene)
        assert list_found(texts, FIRST, SECOND, OPEN) == confirmed
        assert sum("|35=AU|" in text for text in texts) == results
        assert any("28486300" in text for text in texts) == (SECOND in confirmed)
        assert scene.sp2.rows("SELECT * FROM delivery WHERE client <> 'bank'") == others


async def test_a_delivered_copy_is_not_repeated_and_a_rewritten_one_can_be_resent(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, AGREED)):
        await trade(scene)
        scene.sp2.change(
            "UPDATE delivery SET delivered = queued + 1"
            " WHERE number = (SELECT MIN(number) FROM delivery WHERE client = 'bank')"
        )
        await change_file(scene, AGREED | {"result": ""})
        assert list_found(await connect(scene), FIRST, SECOND) == [SECOND]
    with closing(open_store(scene.sp2.folder / STORE_FILE)) as connection:
        events = delivery_table.list_with_trades(connection, ["bank"], 0, 1000, 1000)
        assert len(events) == 2, "a stream of events leaves out the withdrawn copies"
        for _ in range(2):
            assert delivery_table.queue_again(connection, "bank", 0, "", as_new=True) == 2
            delivery_table.mark_all_delivered(connection)


@pytest.mark.parametrize(("copies", "count"), [({"confirmation": "AK"}, 2), ({"execution_notice": "8"}, 0)])
async def test_a_cancellation_stays_with_the_copies_that_it_ends(tmp_path: Path, copies, count):
    async with running(scene := build_scene(tmp_path, AT_ONCE | {"result": "AU.agreed"})):
        await scene.sp1.arrives("broker", report("B-1"))
        await asyncio.sleep(1)
        await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await asyncio.sleep(1)
        await change_file(scene, AT_ONCE | {"copies": copies})
        assert sum("|666=2|" in text for text in await connect(scene)) == count


async def test_a_client_that_now_gets_only_agreed_trades_gets_each_revision(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, AT_ONCE)):
        await trade(scene)
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))
        await asyncio.sleep(1)
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await asyncio.sleep(1)
        await change_file(scene, AGREED)
        found = [re.findall(r"\|(35=\w+|664=[^|]+|666=.)", one) for one in await connect(scene)]
        others = (one.raw.decode() for one in scene.sp2.link.to("other"))
        assert found == [re.findall("\x01(35=\\w+|664=[^\x01]+|666=.)", one) for one in others]
        assert any("666=1" in one for one in found)


async def test_the_cancellation_of_an_agreed_trade_stays_with_its_confirmations(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, AGREED | {"result": ""})):
        await trade(scene)
        await connect(scene)
        scene.sp2.link.away.add("bank")
        await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await asyncio.sleep(1)
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await asyncio.sleep(1)
        await change_file(scene, AT_ONCE)
        assert ["|666=2|" in text for text in await connect(scene)] == [False, False, True, True]


async def test_a_standby_that_gets_the_file_later_keeps_the_rewritten_copies(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, AGREED)):
        await trade(scene)
        [(recorded,)] = scene.sp2.rows("SELECT value FROM setting WHERE name = 'copy scope/bank'")
        for _ in range(2):
            scene.sp2.change("UPDATE setting SET value = ? WHERE name = 'copy scope/bank'", recorded)
            await change_file(scene, AGREED | {"funds": ["F1"]})
        assert list_found(await connect(scene), FIRST, SECOND) == [FIRST]


@pytest.mark.parametrize(
    ("edit", "settings"),
    [("delivered = queued - 1", AGREED), ("id = replace(id, '-copy-', '-staff-')", AT_ONCE)],
    ids=["held back for a backup", "of its firm's staff"],
)
async def test_a_firms_own_copies_do_not_reach_a_third_party(tmp_path: Path, edit, settings):
    async with running(scene := build_scene(tmp_path, OWN)):
        await trade(scene)
        scene.sp2.change(f"UPDATE delivery SET {edit} WHERE client = 'bank'")  # noqa: S608 - constants
        await change_file(scene, settings)
        assert await connect(scene) == []
        assert scene.sp2.rows("SELECT DISTINCT status FROM delivery WHERE client = 'bank'") == [
            ("withdrawn",)
        ]


def test_instructions_and_a_clients_own_answers_are_no_copies(tmp_path: Path):
    rows = {
        "copy-0": ("copy", "", "confirmation", "theirs", None),
        "held-0": ("copy", "", "confirmation", "theirs", 9),
        "of-staff-0": ("copy", "", "confirmation", "theirs", None),
        "drop-0": ("copy", "result", "agreed", "", None),
        "alleged-0": ("result", "result", "alleged", "theirs", None),
        "delivered-0": ("copy", "", "confirmation", "theirs", 11),
        "answer-0": ("result", "result", "agreed", "own", None),
        "rejection-0": ("refusal", "", "refused", "unread", None),
        "instruction-0": ("result", "result", "new instruction", "theirs", None),
    }
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        connection.execute("PRAGMA foreign_keys = OFF")
        connection.execute("INSERT INTO submission VALUES ('own', 'bank', '', '{}', 1, '', '')")
        for name, (*about, delivered) in rows.items():
            delivery_table.insert(connection, (name, "bank", *about, b"-", 10, delivered))
        found = delivery_table.list_unsent_copies(connection, "bank")
    assert [(one.id, one.is_of_counterparty, one.is_waiting) for one in found] == [
        ("copy-0", True, True),
        ("held-0", True, False),
        ("of-staff-0", False, True),
        ("drop-0", True, True),
        ("alleged-0", False, True),
    ]


@pytest.mark.parametrize(
    ("consents", "confirmed"), [(False, [FIRST, SECOND]), (True, [])], ids=["refused", "cancelled"]
)
async def test_a_copy_waits_for_a_request_to_cancel_its_trade(tmp_path: Path, consents, confirmed):
    async with running(scene := build_scene(tmp_path, AGREED)):
        await trade(scene)
        await scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await asyncio.sleep(1)
        assert await connect(scene) == []
        await scene.sp2.arrives("iso", response("X-1", "AFFI" if consents else "NAFI", ExctgPtyTxId="B-2"))
        await asyncio.sleep(1)
        texts = await connect(scene)
        assert (list_found(texts, FIRST, SECOND), bool(texts)) == (confirmed, not consents)
