"""Instructions follow the stored record, which changes only by consent."""

import re
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from scenes.nodes.instructing_node import CustodianBooks, build_scene, send, within
from scenes.nodes.scene import Scene, running
from scenes.stores.plain_store import open_sqlite
from scenes.trading.random_conversations import TARIFF

from canonical.agreed.record import AgreedTrade, Basis
from node.core.store import outcome_table
from node.core.store.store import STORE_FILE
from node.pipeline.history.agreed_trades import list_revisions

TRADE = {"links": {"common": "T"}, "quantity": "1000", "price": "1000"}
A, B = (600, 600_660), (400, 400_440)
"""Quantity and amount by the tariff: 0.1 percent commission, and 10 percent tax on that."""


def figures(reference: str, *funds: str, **more: Any) -> list[dict[str, Any]]:
    stated = [f"{fund} gross=none" for fund in funds]
    return [{**TRADE, kind: reference, "funds": stated, **more} for kind in ("instruction", "calculation")]


def single(reference: str, fund: str, **more: Any) -> dict[str, Any]:
    return {**TRADE, "confirmation": reference, "block": False, "funds": [fund], **more}


async def confirm_singly(scene: Scene, first: str = "A 600", second: str = "B 400") -> None:
    for one in ({**TRADE, "notice": "N"}, single("KA", first), single("KB", second)):
        await send(scene, "broker", one)
    await scene.settled()


async def send_messages(scene: Scene, party: str, *messages: dict[str, Any]) -> None:
    await send(scene, party, *messages)
    await scene.settled()


def read_revisions(scene: Scene) -> list[AgreedTrade]:
    [(trade,)] = scene.sp1.rows("SELECT DISTINCT trade FROM outcome WHERE status = 'MAGR'")
    with closing(scene.sp1.reading()) as connection:
        return list_revisions(connection, trade)


@pytest.mark.smoke
async def test_a_part_that_is_confirmed_twice_settles_once(tmp_path: Path):
    parts = ("A 600 price=996 commission=0", "A 400 price=1006 commission=0")
    async with running(build_scene(tmp_path, "A")) as scene:
        await send_messages(scene, "manager", *figures("J", *parts))
        await send_messages(scene, "broker", single("K", parts[0]))
        await send_messages(
            scene, "broker", {**TRADE, "notice": "S"}, {**TRADE, "confirmation": "S", "funds": parts}
        )
        assert [one[-3:-1] for one in await CustodianBooks(scene).receive()] == [(1000, 1_000_000)] * 2


async def test_figures_that_an_affirmation_has_overridden_are_not_instructed(tmp_path: Path):
    async with running(build_scene(tmp_path, "AB", commission=TARIFF)) as scene:
        await send_messages(scene, "manager", *figures("J", "A 60", "B 400", quantity="460"))
        await confirm_singly(scene, second="B 400 commission=900")
        await send_messages(scene, "manager", {"affirmation": "U", "answers": "KA", "affirmed": True})
        await send_messages(scene, "broker", {"calculation_request": "C", "about": "N", "adopts": True})
        assert sorted(one[-3:-1] for one in await CustodianBooks(scene).receive()) == [B, B, A, A]


@pytest.mark.parametrize("contract", ["matching/1", "matching/5"])
@pytest.mark.usefixtures("earlier_intake")
async def test_an_amendment_replaces_only_the_instructions_that_it_changes(tmp_path: Path, contract: str):
    async with running(build_scene(tmp_path, "AB", contract)) as scene:
        books = CustodianBooks(scene)
        await send_messages(scene, "manager", *figures("J", "A 600", "B 400"))
        await confirm_singly(scene)
        await books.receive()
        await send_messages(
            scene, "manager", *figures("J2", "A 600", "B 400 commission=0", replaces="J", venue="XTKS")
        )
        await send_messages(scene, "broker", {"change_response": "Y", "answers": "J2", "agreed": True})
        assert {one.fund for one in await books.receive()} == {"B"}
        assert (books.list_live("A"), books.list_live("B")) == ([A, A], [(400, 400_000)] * 2)
        stored = [[fund.paid.amount for fund in one.funds] for one in read_revisions(scene)]
        assert stored == [[600_660, 400_440], [600_660, 400_000]]
        scene.sp1.change("UPDATE outcome SET agreed = NULL")  # as earlier releases have stored them
        assert [[fund.paid.amount for fund in one.funds] for one in read_revisions(scene)] == stored


@pytest.mark.parametrize(
    ("holds", "amount", "basis"),
    [
        ("investor", 600_661, Basis.INVESTOR),
        ("broker", 600_662, Basis.BROKER),
        ("calculation", 600_660, Basis.CALCULATION),
    ],
)
async def test_an_amount_within_tolerance_changes_only_by_consent(
    tmp_path: Path, holds: str, amount: int, basis: Basis
):
    async with running(build_scene(tmp_path, "AB", commission=TARIFF, compare=within(2, holds))) as scene:
        books = CustodianBooks(scene)
        await send_messages(scene, "manager", *figures("J", "A 600 commission=601", "B 400"))
        await confirm_singly(scene, first="A 600 commission=602")
        await books.receive()
        await send_messages(scene, "manager", {"affirmation": "U", "answers": "KA", "affirmed": True})
        await send_messages(scene, "broker", single("KA2", "A 600 commission=0", replaces="KA"))
        await send_messages(scene, "broker", {"cancellation": "X", "cancels": "KA2"})
        assert await books.receive() == []
        await send_messages(scene, "broker", single("KB2", "B 400 commission=0", replaces="KB"))
        await send_messages(scene, "manager", {"change_response": "Y", "answers": "KB2", "agreed": True})
        assert {one.fund for one in await books.receive()} == {"B"}
        assert (books.list_live("A"), books.list_live("B")) == ([(600, amount)] * 2, [(400, 400_000)] * 2)
        first = [min(one.parts, key=lambda part: part.id) for one in read_revisions(scene)]
        assert [one.figures.net.amount for one in first] == [amount] * 2
        assert first[0].basis is basis


async def test_consent_without_a_notice_leaves_the_other_funds_amount(tmp_path: Path):
    async with running(build_scene(tmp_path, "AB", compare=within(2))) as scene:
        await send_messages(scene, "manager", *figures("J", "A 600 commission=601", "B 400"))
        for one in (single("KA", "A 600"), single("KB", "B 400"), single("K2", "B 400 tax=0", replaces="KB")):
            await send_messages(scene, "broker", one)
        await send_messages(scene, "manager", {"change_response": "Y", "answers": "K2", "agreed": True})
        await (books := CustodianBooks(scene)).receive()
        assert (books.list_live("A"), books.list_live("B")) == ([(600, 600_661)] * 2, [(400, 400_400)] * 2)


@pytest.mark.parametrize("first", ["manager", "broker"])
async def test_a_trust_bank_holds_one_confirmation_after_a_cancellation_by_one_side(
    tmp_path: Path, first: str
):
    """The trade is agreed again under its old id or a new one, depending on who sent first."""
    split = {**TRADE, "instruction": "J2", "funds": ["A 1000"], "replaces": "J"}
    opening = {
        "manager": figures("J", "A 1000"),
        "broker": [{**TRADE, "confirmation": "S", "funds": ["A 1000"]}],
    }
    async with running(build_scene(tmp_path, "A")) as scene:
        for party in sorted(opening, key=lambda one: one != first):
            await send_messages(scene, party, *opening[party])
        await send_messages(scene, "manager", split)
        await send_messages(scene, "broker", {"change_response": "Y", "answers": "J2", "agreed": True})
        await send_messages(scene, "manager", {"cancellation": "X", "cancels": "J2"})
        await send_messages(scene, "manager", *figures("J3", "A 1000"))
        copies = scene.sp1.rows("SELECT bytes FROM delivery WHERE client = 'fix' ORDER BY number")
        assert re.findall(rb"\x01666=(\d)", b"".join(raw for (raw,) in copies)) == [b"0", b"2", b"0"]


async def test_a_record_is_erased_with_any_message_that_it_rests_on(tmp_path: Path):
    async with running(build_scene(tmp_path, "AB")) as scene:
        await send_messages(scene, "manager", *figures("J", "A 600", "B 400"))
        await confirm_singly(scene)
    with closing(open_sqlite(scene.sp1.folder / STORE_FILE)) as connection, connection:
        query = "SELECT COUNT(*) FROM outcome WHERE instr(expand(agreed), '600660')"
        assert connection.execute(query).fetchall() == [(1,)]
        connection.execute("CREATE TEMP TABLE gone AS SELECT position, source FROM said ORDER BY 1 LIMIT 1")
        outcome_table.delete_destroyed(connection)
        assert connection.execute(query).fetchall() == [(0,)]
    assert read_revisions(scene) == []
