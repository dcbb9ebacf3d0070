"""A firm says with its signature that it has not instructed some trades, before new rules agree them."""

import pytest
from scenes.nodes.network_setup import BROKER
from scenes.page.acting_firms import firms
from scenes.page.page_users import person
from scenes.trading.amended_trades import answer, report
from scenes.trading.corrected_tariffs import AT_10, Case, case, nets, scene
from scenes.trading.late_trades import SEND, YESTERDAY, agree_by_rules, expect, items, open_breaks

from adapters.clock import epoch_microseconds
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.reporting.trade_index.file import INDEX_FILE
from node.workflow.action_handlers.late_answers import answer_in_advance

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["case", "firms", "scene"]
PLAN = {}


async def say_not_instructed(case, lei):
    tools, user = case.firms[lei].node.desk._tools, person("suzuki", lei, "approve")
    await tools.store.write(lambda connection: answer_in_advance(connection, user, [case.name]))
    tools.queued.set()
    await case.scene.settled()


async def test_the_answer_covers_only_its_firm_and_its_trades(case, scene, firms):
    unnamed = Case(scene, firms)
    await open_breaks(case, unnamed, **YESTERDAY)
    await say_not_instructed(case, BROKER)
    await agree_by_rules(case, unnamed)
    await expect(case, BROKER, AT_10)
    assert [len(await items(one, lei)) for one in (case, unnamed) for lei in firms] == [0, 1, 1, 1]


async def test_the_answer_survives_a_restart_and_the_loss_of_the_store(case, scene, firms):
    await open_breaks(case, **YESTERDAY)
    for lei in firms:
        await say_not_instructed(case, lei)
    for firm in firms.values():
        await firm.node.stop()
    for path in (one for name in (STORE_FILE, INDEX_FILE) for one in scene.sp2.folder.glob(f"{name}*")):
        path.unlink()
    restore_store(scene.sp2.folder)
    for firm in firms.values():
        await firm.node.start()
    await case.read_custodians()
    await agree_by_rules(case)
    assert list(map(nets, await case.read_custodians())) == [AT_10, AT_10]


async def test_an_answer_goes_stale_unless_it_has_released_its_trade(case, scene, firms):
    released = Case(scene, firms)
    await open_breaks(released, **YESTERDAY)
    for lei in firms:
        await say_not_instructed(released, lei)
    await agree_by_rules(released)
    await open_breaks(case, **YESTERDAY)
    await say_not_instructed(case, BROKER)
    for node in scene.nodes.values():
        node.clock = lambda: epoch_microseconds() + 3_601_000_000
    await agree_by_rules(case)
    assert await case.read_custodians() == [[], []]
    assert await firms[BROKER].press(case.name, SEND) == "done"
    await expect(case, BROKER, AT_10)

    await released.read_custodians()
    funds = [f"{one} commission=0" for one in released.funds]
    await released.play(
        report("C1", funds, replaces=released.sent, **released.terms), answer("manager", "C1")
    )
    assert list(map(nets, await released.confirm_cancellations())) == [["56910000", "28455000"]] * 2
