"""History is judged as it was judged: by restored nodes, later readers and audits."""

import shutil
from pathlib import Path

import pytest
from scenes.ledger.access_grants import grants
from scenes.ledger.forged_blocks import act, delegate, found_on, publish_entries
from scenes.ledger.versions import (
    FIRST,
    ONLY_FIRST,
    activate,
    contracts,
    names,
    read,
    restarted,
    send_trade,
    vote,
)
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, keys_of
from scenes.nodes.scene import Scene, in_folder, running
from scenes.stores.audits import own

from node.consortium.network.act import StopContract
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.pipeline.replica.assembly import build_handlers
from node.reporting.audit.audit import audit


@pytest.fixture
def scene(tmp_path: Path, monkeypatch) -> Scene:
    return found_on(FIRST.name, in_folder(tmp_path, MemoryLedger()), monkeypatch)


async def history(scene: Scene) -> None:
    """Trades under one contract, another, the first again, and what a stop has left to the second."""
    await send_trade(scene, 1)
    await vote(scene, activate(), "sp1", "sp2")
    await send_trade(scene, 2)
    await vote(scene, activate(FIRST), "sp2", "sp3")
    await send_trade(scene, 3)
    await vote(scene, act(StopContract()), "sp3")
    await send_trade(scene, 4)
    await vote(scene, activate(), "sp2", "sp3")
    await scene.settled()
    assert names(scene.sp1) == [f"matching/{n}" for n in (8, 8, 9, 9, 8, 8, 9, 9)]


async def test_a_restored_node_decides_history_as_it_was_decided(scene: Scene):
    """Each entry by the contract of its position."""
    async with running(scene):
        await history(scene)
        before = read(scene.sp1)
        await scene.sp1.stop()
        shutil.rmtree(scene.sp1.folder)
        restore_store(scene.sp1.folder)
        await scene.sp1.start()
        await scene.settled()
        after = read(scene.sp1)
        assert all(after[name] == before[name] for name in ("decided", "outcome", "said", "state"))


async def test_a_later_reader_decides_history_as_it_was_decided(tmp_path: Path, monkeypatch):
    """With its last granted secret, the reader decides all entries, each by its own contract."""
    clients = {"sp1": ["broker"], "sp2": ["investor"], "sp3": ["investor"]}
    scene = found_on(FIRST.name, in_folder(tmp_path, MemoryLedger(), clients), monkeypatch)
    scene.sp3.keys = keys_of("sp3", (INVESTOR,))
    async with running(scene):
        await scene.settled()
        await history(scene)
        await publish_entries(scene, scene.sp1, delegate(INVESTOR, "sp3", 1))
        await publish_entries(scene, scene.sp2, *grants(scene.sp1))
        await send_trade(scene, 5)  # whose secret follows on those that were granted
        assert read(scene.sp3)["decided"] == read(scene.sp1)["decided"]
        assert read(scene.sp3)["state"] == read(scene.sp1)["state"]


async def test_a_later_reader_that_lacks_a_contract_waits_for_it(tmp_path: Path, monkeypatch):
    """The node decides the entries that it can, in order, and the rest once it has the contract."""
    clients = {"sp1": ["broker"], "sp2": ["investor"], "sp3": ["investor"]}
    scene = found_on(FIRST.name, in_folder(tmp_path, MemoryLedger(), clients), monkeypatch)
    scene.sp3.keys, scene.sp3.make_handlers = keys_of("sp3", (INVESTOR,)), ONLY_FIRST
    async with running(scene):
        await scene.settled()
        await history(scene)
        await publish_entries(scene, scene.sp1, delegate(INVESTOR, "sp3", 1))
        await publish_entries(scene, scene.sp2, *grants(scene.sp1))
        await send_trade(scene, 5)  # whose secret follows on those that were granted
        assert [one[0] for one in read(scene.sp3)["decided"]] == [one[0] for one in contracts(scene.sp1)[:2]]
        await restarted(scene.sp3, make_handlers=build_handlers)
        await scene.settled()
        assert read(scene.sp3)["decided"] == read(scene.sp1)["decided"]
        assert read(scene.sp3)["state"] == read(scene.sp1)["state"]


async def test_an_audit_decides_history_as_it_was_decided(scene: Scene):
    """Also that of a node that is halted: what it has not decided is no finding."""
    scene.sp2.make_handlers = ONLY_FIRST
    async with running(scene):
        await send_trade(scene, 1)
        await vote(scene, activate(), "sp1", "sp3")
        await send_trade(scene, 2)
    whole = await audit(scene.sp1.folder / STORE_FILE, scene.sp1.network, own("sp1"))
    assert (whole.findings, whole.checked["decisions"]) == ((), 4)
    halted = await audit(scene.sp2.folder / STORE_FILE, scene.sp1.network, own("sp2"))
    assert (halted.findings, halted.checked["decisions"]) == ((), 2)
    assert "lacked the matching version" in halted.relationships[0].reason
