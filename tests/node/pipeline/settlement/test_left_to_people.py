"""A change of the SSIs sends no instruction for a trade that people may have settled by hand."""

import shutil
from pathlib import Path

import pytest
from scenes.messages.messages import report
from scenes.messages.native_messages import split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians, find_matches, status
from scenes.tooling.fixed_date import AFTER_SETTLEMENT
from scenes.tooling.waits import until
from ssi_proposals import JONES, OF_BROKER, SMITH, SUZUKI, TANAKA, WITH_BACKUP, asked, proposed

from adapters.clock import epoch_microseconds
from node.operations.recovery.restore import restore_store
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionStatus

DAYS = 2 * 86_400_000_000
STANDING = """
    SELECT number, standing FROM instruction WHERE institution = ? AND account LIKE '%F1' ORDER BY number
"""


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    """The asset manager has a custodian that answers."""
    made = in_folder(
        tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, WITH_BACKUP, has_ssis=False
    )
    for node in made.nodes.values():
        node.network = founded(WITH_BACKUP)
        node.desk = ActionDispatcher(node.settings, node.network)
    custodian = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR)
    made.sp2.clients = (*made.sp2.clients, custodian)
    return made


async def agreed(scene: Scene) -> list[str]:
    """Agree a trade in two funds, and return the messages to the asset manager's custodian."""
    change = await proposed(scene.sp1, SMITH, **OF_BROKER, place=None)
    assert await asked(scene.sp1, JONES, "answer details", change=change, approves="Y") is ActionStatus.DONE
    await scene.settled()
    await scene.sp1.arrives("broker", report("B-1"))
    await scene.sp2.arrives("iso", split("block-and-two-funds"))
    return await Custodians(scene).take_new("sp2")


async def corrected(scene: Scene, account: str) -> None:
    """The asset manager's book has another safekeeping account, also for what was agreed before."""
    own = {"agent": "CUSTJPJT", "account": account}
    change = await proposed(scene.sp2, TANAKA, own=own)
    # Ledger time follows the clocks only once another member has answered the proposal with a checkpoint.
    await until(lambda: scene.sp2.rows("SELECT MAX(time) FROM archive")[0][0] > scene.sp2.clock() - DAYS // 2)
    assert await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y") is ActionStatus.DONE
    await scene.settled()


async def test_a_change_of_ssis_does_not_resend_a_rejected_instruction(scene: Scene):
    """Nor is it resent when the trade is planned again for another of its funds."""
    async with running(scene):
        await scene.settled()
        assert await agreed(scene) == []
        await corrected(scene, "11111")
        custodians = Custodians(scene)
        first, second = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
        await scene.sp2.arrives("custodian", status(first, "IPRC//REJT"))
        await scene.settled()
        await corrected(scene, "22222")
        await scene.sp2.arrives("custodian", status(second, "IPRC//PACK"))
        assert await custodians.take_new("sp2") == []
        assert scene.sp2.rows(STANDING, INVESTOR)[-1] == (2, "refused")


@pytest.mark.starts_at(AFTER_SETTLEMENT)
async def test_a_held_instruction_is_not_sent_after_its_settlement_date(scene: Scene):
    """Otherwise a firm's first SSIs would instruct every trade that was settled by other means."""
    async with running(scene):
        await scene.settled()
        assert await agreed(scene) == []
        assert scene.sp2.rows(STANDING, INVESTOR) == [(1, "incomplete")]
        for node in scene.nodes.values():
            node.clock = lambda: epoch_microseconds() + DAYS
        for account in ("11111", "22222"):
            await corrected(scene, account)
        assert await Custodians(scene).take_new("sp2") == []
        assert scene.sp2.rows(STANDING, INVESTOR) == [(1, "incomplete")]
        await scene.sp2.stop()
        shutil.rmtree(scene.sp2.folder)
        restore_store(scene.sp2.folder)
        await scene.sp2.start()
        await scene.settled()
        assert scene.sp2.rows(STANDING, INVESTOR) == [(1, "incomplete")]  # by the times of the ledger
