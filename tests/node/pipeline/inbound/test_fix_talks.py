"""Conversations between a broker and an asset manager on FIX: tests/golden/fix_talks (see its README).

All are played at once in one network, each on a trade date of its own.
"""

from pathlib import Path

import pytest
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import Scene, running, two_nodes
from scenes.nodes.worker_comparison import decide_twice
from scenes.trading.scripted_conversations import ScriptedConversation, failures_of

from canonical.contracts import NEWEST

FOLDER = Path(__file__).parents[3] / "golden" / "fix_talks"
PATHS = sorted(FOLDER.glob("*.talk"))
CLIENTS = {
    "broker": ("sp1", "broker"),
    "manager": ("sp2", "fix"),
    "custodian": ("sp2", "rival"),
}  # SP, and the name of the client there


def scene_of(folder: Path, contract: str = NEWEST) -> Scene:
    """A broker and an asset manager on FIX, each at an SP of its own."""
    scene = two_nodes(folder, MemoryLedger())
    copies = {"allocation_instruction": "J", "investor_calculation": "J"}
    reads = {name: name for name in ("8", "AE", "AS", "AK", "P", "AT")}
    scene.sp1.clients = (client("broker", reads=reads, copies=copies),)
    copies = {"execution_notice": "AS", "confirmation": "AK"}
    third = {"institution": INVESTOR, "format": "fix", "mappings": "fix44", "drop_copy": True}
    third |= {"reads": {}, "copies": {"confirmation": "AK"}}
    scene.sp2.clients = (client("fix", copies=copies), client("rival", **third))
    for node in scene.nodes.values():
        node.network = founded(SERVED, contract, also=("F3",), agreeing=OPEN_FIGURES)
    return scene


async def test_conversations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Each FIX client is understood and gets usable answers, also from a node with match workers."""
    decided, scene = decide_twice(monkeypatch), scene_of(tmp_path)
    scene.sp1.make_workers = scene.sp2.make_workers = build_worker_factory(2, reads=True)
    talks = [ScriptedConversation(path, number) for number, path in enumerate(PATHS)]
    async with running(scene):
        failures = await failures_of(scene, talks, CLIENTS)
    assert failures == {}
    assert decided.entries > len(PATHS)
    assert decided.slow_queries() == {}


async def test_an_execution_and_its_report_are_corrected_separately(tmp_path: Path):
    talks = [ScriptedConversation(one, n) for n, one in enumerate(sorted(FOLDER.glob("matching6/*.talk")))]
    async with running(scene_of(tmp_path, NEWEST)) as scene:
        assert await failures_of(scene, talks, CLIENTS) == {}


def test_each_conversation_promises_something():
    """A conversation without an expectation tests nothing."""
    assert len(PATHS) > 30
    assert [
        path.stem for number, path in enumerate(PATHS) if not ScriptedConversation(path, number).expects
    ] == []
