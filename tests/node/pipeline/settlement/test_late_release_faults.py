"""New rules reach old trades once, and the guard's answers last, across restarts, restores and days."""

from contextlib import closing

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.nodes.scene import until
from scenes.page.acting_firms import firms
from scenes.stores.audits import own
from scenes.trading.amended_trades import NEAR, WITH_BANK
from scenes.trading.corrected_tariffs import AT_10, Case, case, scene
from scenes.trading.late_trades import (
    KEEP,
    SEND,
    YESTERDAY,
    agree_by_rules,
    agree_late,
    count_results,
    decided,
    expect,
    items,
    open_breaks,
    sign,
)
from scenes.trading.trades import message

from adapters.clock import epoch_microseconds
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.pipeline.clients.staff import encode_staff_messages
from node.pipeline.replica.reminders import DeadlineMonitor
from node.reporting.audit.audit import audit
from node.reporting.stats.outcome_counter import count_each_trade
from node.reporting.trade_index.file import INDEX_FILE

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["case", "firms", "scene"]
PLAN = {}
RESULTS = "SELECT outcome, agreed FROM outcome WHERE kind = 'result' ORDER BY position, id"
DAY_MICROSECONDS = 86_400_000_000


@pytest.fixture(autouse=True)
def small_portions(monkeypatch):
    """In every test, because a restored node replays the entries of the earlier ones."""
    monkeypatch.setattr("canonical.contracts.matching.engine.rematch.SIDES_MAX", 1)


async def test_nodes_that_stop_after_the_signature_apply_it_in_portions(case, scene, firms, monkeypatch):
    cases, nodes = (case, Case(scene, firms), Case(scene, firms)), (scene.sp1, scene.sp2)
    await open_breaks(*cases[:2], **YESTERDAY)
    await open_breaks(cases[2], trade_date="2026-11-10", settlement_date="2026-11-12")
    with monkeypatch.context() as paused:
        paused.setattr(DeadlineMonitor, "_list_rematches", lambda *_: [])
        await sign(case, NEAR)
        for node in nodes:
            await node.stop()
    for node in nodes:
        await node.start()
    await until(lambda: all(firm.status(one.name) == "MAGR" for one in cases for firm in firms.values()))
    assert await case.read_custodians() == [[], []]
    assert [count_results(one) for one in cases] == [[2, 2]] * 3
    assert (await audit(scene.sp1.folder / STORE_FILE, scene.sp1.network, own("sp1"))).findings == ()
    with closing(scene.sp1.reading()) as connection:
        counted = count_each_trade(connection, scene.sp1.network)
    assert all(counted[one.name].agreed for one in cases)
    assert scene.sp1.rows(RESULTS) == scene.sp2.rows(RESULTS)


async def test_a_restored_node_keeps_an_answer_and_an_open_question(case, scene, firms):
    asked, firm = Case(scene, firms), firms[INVESTOR]
    await agree_late(case, asked)
    await firm.press(case.name, KEEP)
    await expect(case, INVESTOR, [])
    await firm.node.stop()
    for path in (one for name in (STORE_FILE, INDEX_FILE) for one in firm.node.folder.glob(f"{name}*")):
        path.unlink()
    restore_store(firm.node.folder)
    await firm.node.start()
    await scene.settled()
    assert scene.sp1.rows(RESULTS) == scene.sp2.rows(RESULTS)
    assert (len(await items(case, INVESTOR)), len(await items(asked, INVESTOR))) == (0, 1)
    assert "instructed this trade itself" in (await firm.open(case.name))[0]
    await asked.read_custodians()  # the restored store numbers its deliveries anew
    assert await firm.press(asked.name, SEND) == "done"
    await expect(asked, INVESTOR, AT_10)


async def test_a_trust_banks_affirmation_does_not_release_a_late_trade(case, scene, firms):
    reads = {"format": "canonical", "mappings": "canonical", "reads": {"submission": "canonical"}}
    trust_bank = client("investor", **reads, drop_copy="agreed", copies={}, result="canonical")
    await scene.sp2.stop()
    scene.sp2.clients += (trust_bank.model_copy(update={"name": "bank"}),)
    await scene.sp2.start()
    await open_breaks(case, rules=WITH_BANK, **YESTERDAY)
    await agree_by_rules(case, rules=NEAR | WITH_BANK, status="PEND")
    words = {"affirmation": "T1", "answers": case.sent, "affirmed": True}
    await scene.sp2.arrives(
        "bank", encode_staff_messages((message(words | {"broker": BROKER, "investor": INVESTOR}),))
    )
    assert (await case.read_custodians(), firms[BROKER].status(case.name)) == ([[], []], "MAGR")
    assert await firms[BROKER].press(case.name, SEND) == "done"
    await expect(case, BROKER, AT_10)


async def test_the_question_outlasts_the_settlement_date(case, scene, firms):
    await agree_late(case, trade_date="2026-11-10", settlement_date="2026-11-12")
    await firms[INVESTOR].press(case.name, KEEP)
    await decided(case, INVESTOR)
    for node in scene.nodes.values():
        node.clock = lambda: epoch_microseconds() + 4 * DAY_MICROSECONDS
    await sign(case, {})  # advances the ledger's time, and has all holds checked again
    assert (await case.read_custodians(), len(await items(case, BROKER))) == ([[], []], 1)
    assert await firms[BROKER].press(case.name, SEND) == "done"
    await expect(case, BROKER, AT_10)
