"""An added node serves firms like any other, and gives its provider no more weight."""

from contextlib import closing
from pathlib import Path

from added_nodes import add_node, publish_acts
from governance_acts import delegate, revoke
from memory_ledger import MemoryLedger
from messages import block, file, report
from network_setup import INVESTOR, client
from scene import Node, Scene, in_folder, outcomes, running

from adapters.clock import epoch_microseconds
from node.consortium.network_state.ledger_time import read_ledger_time

HOUR = 3_600_000_000


async def agree_across_nodes(scene: Scene) -> Node:
    """Agree a trade between the broker on sp1 and the investor on sp1-b; return that node."""
    added = await add_node(scene, "sp1-b", (INVESTOR,), [client("investor")])
    await publish_acts(scene, added, delegate(INVESTOR, "sp1-b", 1), revoke(INVESTOR, "sp2", 2))
    await scene.sp1.arrives("broker", report("B-1"))
    await added.arrives("investor", file(block("A-1", order="B-1")))
    await scene.settled()
    assert outcomes(added)[-1][4] == "MAGR"
    assert outcomes(added) == outcomes(scene.sp1)
    return added


async def test_three_fast_clocks_of_one_provider_do_not_move_ledger_time(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"]})) as scene:
        for node in (scene.sp1, await agree_across_nodes(scene), await add_node(scene, "sp1-c")):
            node.clock = lambda: epoch_microseconds() + HOUR
        await scene.sp1.arrives("broker", report("B-2"))
        await scene.settled()
        with closing(scene.sp3.reading()) as connection:
            assert 0 < read_ledger_time(connection) <= epoch_microseconds()
