"""A restore keeps revised rules. It needs its own nodes, since it checks all earlier instructions again."""

import pytest
from scenes.page.acting_firms import firms
from scenes.trading.corrected_tariffs import (
    case,
    owed,
    scene,
)

from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.reporting.trade_index.file import INDEX_FILE

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["case", "firms", "scene"]


async def test_a_restored_node_keeps_the_rules_and_the_item(case):
    await case.agree("calculated")
    node, before = case.scene.sp2, await case.items()
    await node.stop()
    for path in (one for name in (STORE_FILE, INDEX_FILE) for one in node.folder.glob(f"{name}*")):
        path.unlink()
    restore_store(node.folder)
    await node.start()
    await case.scene.settled()
    assert owed(await case.items()) == owed(before)
    query = "SELECT outcome, agreed FROM outcome WHERE kind = 'result' ORDER BY position, id"
    assert node.rows(query) == case.scene.sp1.rows(query)
