"""Neither an upgrade nor a restore after it replaces a live instruction: a person decides."""

import shutil
from contextlib import closing
from pathlib import Path

import pytest
from inherited_store import load_scene, state
from scenes.ledger.versions import activate, vote
from scenes.nodes.instructing_node import CustodianBooks, send
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import Scene, running, until
from scenes.settlement.instructed_custodians import status
from scenes.stores.plain_store import open_sqlite

from canonical.message import Role
from node.core.store.store import STORE_FILE
from node.operations.governance.custodian_notes import build_phone_cancellation
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.settlement.checks.inherited_instructions import keep_instruction
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.reporting.breaks.agreed_trades.settlement_exceptions import list_exceptions
from node.reporting.inspection.store_reader import StoreReader

LIVE = "SELECT reference FROM instruction WHERE standing = 'instructed'"


async def upgrade(scene: Scene) -> CustodianBooks:
    """Wait for the review, vote for today's matching, and return what the custodians hold."""
    await scene.settled()
    await vote(scene, activate(), "sp1")
    books = CustodianBooks(scene)
    sent = await books.receive()
    assert (len(sent), books.list_live("TWICE")) == (22, [(1600, 1_597_600)] * 2), "as 0.4.0 has sent them"
    return books


async def restore(scene: Scene) -> None:
    await scene.sp1.stop()
    shutil.rmtree(scene.sp1.folder)
    restore_store(scene.sp1.folder)
    await scene.sp1.start()


def list_alarmed(scene: Scene, books: CustodianBooks) -> list[str]:
    keys = (key.partition("/") for key in scene.sp1.alarms())
    return sorted(books.live[reference].fund for kind, _, reference in keys if kind == "instruction differs")


def find_wrong(books: CustodianBooks, custodian: str) -> str:
    return next(one.reference for one in books.live.values() if one[:2] == (custodian, "TWICE"))


async def test_a_wrong_instruction_is_listed_and_stays_until_a_person_decides(tmp_path: Path):
    async with running(await load_scene(tmp_path)) as scene:
        books = await upgrade(scene)
        wrong = find_wrong(books, "manager")
        await scene.sp1.arrives("manager", status(wrong, "IPRC//PACK"))
        for name in ("S1", "S4"):
            await send(scene, "manager", {"affirmation": f"U-{name}", "answers": name, "affirmed": True})
        assert await books.receive() == []
        assert list_alarmed(scene, books) == ["TWICE", "TWICE"]
        [(trade,)] = scene.sp1.rows("SELECT trade FROM instruction WHERE reference = ?", wrong)
        with closing(scene.sp1.reading()) as connection:
            [fund] = list_settlement_statuses(connection, INVESTOR, trade)
        [item] = list_exceptions(fund, Role.INVESTOR, "Broker")
        assert fund.is_stuck
        assert item.text.title.en.endswith("differs from the agreed trade in: quantity, amount.")
        with closing(open_sqlite(scene.sp1.folder / STORE_FILE)) as connection, connection:
            assert keep_instruction(connection, wrong)
        assert await books.receive() == []
        assert list_alarmed(scene, books) == ["TWICE"]


@pytest.mark.parametrize("is_restored", [False, True])
async def test_the_custodians_cancellation_releases_the_right_instruction(
    tmp_path: Path, *, is_restored: bool
):
    async with running(await load_scene(tmp_path)) as scene:
        books = await upgrade(scene)
        if is_restored:
            await restore(scene)
            assert await books.receive() == []
            assert {name for (name,) in scene.sp1.rows(LIVE)} == books.live.keys()
        await scene.sp1.arrives("manager", status(find_wrong(books, "manager"), "IPRC//CAND"))
        with closing(scene.sp1.reading()) as connection:
            view = StoreReader(scene.sp1.settings, scene.sp1.network, connection)
            entries = build_phone_cancellation(view, find_wrong(books, "broker"), "Ann Lee")
        with closing(open_sqlite(scene.sp1.folder / STORE_FILE)) as connection, connection:
            for entry in entries:
                queue_public(connection, entry)
        await until(lambda: "TWICE" not in list_alarmed(scene, books))
        assert [one[3:6] for one in await books.receive()] == [(None, 1000, 1_000_000)] * 2
        await restore(scene)
        assert await books.receive() == []
        assert "TWICE" not in list_alarmed(scene, books)


async def test_after_a_restore_a_change_cancels_the_instruction_that_is_really_live(tmp_path: Path):
    async with running(await load_scene(tmp_path)) as scene:
        books = await upgrade(scene)
        await restore(scene)
        funds = ("SAME 600 commission=0", "AMENDED 400 commission=0")
        await send(scene, "manager", state("calculation", "J2c", *funds, replaces="J2b"))
        await scene.settled()
        await send(scene, "broker", {"change_response": "Y2c", "answers": "J2c", "agreed": True})
        assert {one.fund for one in await books.receive()} == {"SAME"}
        assert books.list_live("SAME") == [(600, 1_200_000)] * 2
