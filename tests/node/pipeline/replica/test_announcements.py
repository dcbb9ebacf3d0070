"""Members announce their capabilities, and a rebuilt ledger gives no UTI or reference a second meaning."""

import re
import shutil
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.messages.native_messages import amended, response
from scenes.nodes.inline_workers import ALONE, build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.scene import Node, Scene, in_folder, running, two_nodes, until
from scenes.settlement.instructed_custodians import agreed, custodian, status

from node.consortium.network_state.replay import load_network_state
from node.core.ledger.entry import _DECODERS as DECODERS
from node.core.ledger.entry import EntryKind
from node.pipeline.publishing.suspension import list_outdated_nodes
from node.pipeline.replica import lookahead
from node.pipeline.replica.announcements import AnnouncementHandler
from node.pipeline.replica.assembly import build_handlers
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_trace import trace


def list_outdated(node: Node) -> list[str]:
    with closing(node.reading()) as connection:
        return list_outdated_nodes(connection, load_network_state(connection, node.network))


async def test_a_member_that_upgrades_last_learns_what_its_earlier_release_skipped(tmp_path: Path):
    scene = two_nodes(tmp_path, MemoryLedger())
    try:
        await scene.sp1.start()
        await scene.settled()
        await scene.sp1.stop()
        with patch.dict(DECODERS), patch.object(AnnouncementHandler, "announce"):  # as before 0.6.0
            del DECODERS[EntryKind.CAPABILITIES]
            await scene.sp2.start()
            await scene.settled()
            await scene.sp2.stop()
        assert list_outdated(scene.sp2) == ["sp1", "sp2"]
    finally:
        await scene.sp1.stop()
    async with running(scene):
        await scene.settled()
        await until(lambda: list_outdated(scene.sp1) == list_outdated(scene.sp2) == [])
        await scene.settled()
        head = scene.sp1.head()
    async with running(scene):
        await scene.settled()
        assert scene.sp1.head() == head, "a restart announces nothing"


def instructed(node: Node) -> list[tuple[str, str]]:
    """Return reference and UTI of each new instruction that the custodian has got."""
    texts = (one.raw.decode() for one in node.link.sent if one.client == "custodian")
    pattern = r"(?s):20C::SEME//(\w+)\s+:23G:NEWM.*:20U::TRRF//(\w+)"
    return [pair for text in texts for pair in re.findall(pattern, text)]


def shown_utis(node: Node, reference: str) -> set[str]:
    with closing(node.reading()) as connection:
        found = trace(StoreReader(node.settings, node.network, connection), reference)
    return {uti for funds in found.utis.values() for uti in funds.values()}


async def amend(scene: Scene) -> None:
    """Amend F1 of the first trade, up to its new instruction."""
    await scene.sp1.arrives("broker", amended("B-9", "B-1"))
    await scene.settled()
    await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-9"))
    await scene.settled()
    cancellation = [one.id for one in scene.sp2.link.sent if one.client == "custodian"][-1].partition("-")[0]
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
    await scene.settled()


def in_generation_from(size: int):
    def make_handlers(*parts):
        handlers = build_handlers(*parts)
        handlers.own.announcements.generation_start = size
        return handlers

    return make_handlers


@pytest.mark.parametrize("has_workers", [False, True])
async def test_two_histories_from_one_backup_share_only_the_identifiers_in_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, has_workers: bool
):
    """Both histories have the same entries at the same positions, so only the salts tell them apart."""
    live, backup = tmp_path / "live", tmp_path / "backup"
    scene = in_folder(live, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    scene.sp2.clients += (custodian("custodian", ["F1", "F2"]),)
    async with running(scene):
        await agreed(scene, "B-1")
    shutil.copytree(live, backup)
    before, size, blocks = instructed(scene.sp2), scene.sp2.head().size, scene.ledger._blocks
    histories, trades, scene.has_ssis = [], [], False
    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    for _ in range(2):
        shutil.rmtree(live)
        shutil.copytree(backup, live)
        scene.ledger = MemoryLedger()
        scene.ledger._blocks = list(blocks)
        for node in scene.nodes.values():
            node.ledger, node.make_handlers = scene.ledger, in_generation_from(size)
            node.make_workers = build_worker_factory(2) if has_workers else ALONE
            node.link.sent.clear()
        async with running(scene):
            await amend(scene)
            await agreed(scene, "B-2")
        histories.append(found := instructed(scene.sp2))
        trades.append(scene.sp2.rows("SELECT DISTINCT trade FROM instruction ORDER BY 1"))
        assert len(found) == 3
        assert found[0][1] == before[0][1], "an amended trade keeps its UTI"
        answers = b"".join(one.raw for one in scene.sp2.link.sent if one.client == "iso").decode()
        assert all(uti in answers for _, uti in found)
        for node in (scene.sp1, scene.sp2):
            assert shown_utis(node, "B-1") == {uti for _, uti in before}
            assert shown_utis(node, "B-2") == {uti for _, uti in found[1:]}
    assert trades[0] == trades[1]
    references, utis = zip(*before, *histories[0], *histories[1], strict=True)
    assert (len(set(references)), len(set(utis))) == (2 + 3 + 3, 2 + 2 + 2)
