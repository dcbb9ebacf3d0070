"""A node that waits for a contract shows that in its status, and above each trace."""

from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import act
from scenes.ledger.versions import FIRST, ONLY_FIRST, SECOND, activate, restarted, send_trade, vote
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.stores.store_reader import open_reader

from node.cli.market_clock import MarketClock
from node.cli.options import make_console
from node.cli.trace_summary import print_timeline, print_trace_summary
from node.consortium.network.act import StopContract
from node.pipeline.contracts.matching_status import (
    ContractWait,
    NodeState,
    derive_node_state,
    find_matching_wait,
)
from node.pipeline.replica.assembly import build_handlers
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.trade_trace import TraceNotFoundError, trace


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    return in_folder(tmp_path, MemoryLedger(), contract=FIRST.name)


def waits(node: Node) -> ContractWait | None:
    with open_reader(node) as view:
        return find_matching_wait(view.connection, view.network_state.contracts, node.head().size)


async def test_a_node_that_lacks_a_contract_says_which(scene: Scene, capsys: pytest.CaptureFixture[str]):
    """Status has a separate state with the whole id, and trace explains why a trade has no result."""
    scene.sp2.make_handlers = ONLY_FIRST
    async with running(scene):
        await send_trade(scene, 1)
        assert waits(scene.sp2) is None
        await vote(scene, activate(), "sp1", "sp3")
        await send_trade(scene, 2)
        found = waits(scene.sp2)
        assert found is not None
        assert (found.contract, found.submissions) == (SECOND.id, 2)
        assert (derive_node_state(found, running=True), derive_node_state(None, running=True)) == (
            NodeState.LACKS_CONTRACT,
            NodeState.RUNNING,
        )
        assert waits(scene.sp1) is None
        with open_reader(scene.sp2) as view:
            assert read_node_status(view).waits == found
            assert read_node_status(view).state is NodeState.NOT_RUNNING  # no process holds this folder
            capsys.readouterr()
            print_trace_summary(make_console(), trace(view, "A-1"), {})
            told = capsys.readouterr().out
            assert f"needed: the release that has {SECOND.id}" in told
            assert "2 submissions are waiting for matching" in told
            print_timeline(make_console(), trace(view, "A-2"), MarketClock("Asia/Tokyo"))
            assert "on its way to the ledger, or not decided yet" in capsys.readouterr().out
            with pytest.raises(TraceNotFoundError, match="this node lacks matching version matching/9"):
                trace(view, "report 2")
        await restarted(scene.sp2, make_handlers=build_handlers)
        await scene.settled()
        assert waits(scene.sp2) is None


async def test_contracts_that_are_stopped_are_a_state_too(scene: Scene):
    async with running(scene):
        await send_trade(scene, 1)
        await vote(scene, act(StopContract(reason="a test")), "sp1")
        await send_trade(scene, 2)
        for node in (scene.sp1, scene.sp2):
            found = waits(node)
            assert found is not None
            assert (found.contract, found.submissions) == (None, 2)
            assert derive_node_state(found, running=True) is NodeState.CONTRACTS_STOPPED
        await vote(scene, activate(FIRST), "sp1", "sp2")
        assert waits(scene.sp1) is None
