"""Nodes without a judge, with one and with several apply one ledger, and come to equal stores."""

import asyncio
import time
from pathlib import Path
from sqlite3 import Connection
from typing import Any

import pytest
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes import inline_workers
from scenes.nodes.inline_workers import InlineWorker, build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client
from scenes.nodes.scene import Node, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings

from node.pipeline.publishing import block_builder
from node.pipeline.replica import lookahead
from node.pipeline.replica.replica import Replica

pytestmark = pytest.mark.real_time  # the writer thread works beside the match workers

SERVED = {"sp1": (BROKER, INVESTOR), "sp2": (INVESTOR, RIVAL), "sp3": (BROKER, INVESTOR, RIVAL)}
JUDGES = {"sp1": 0, "sp2": 1, "sp3": 3}
AT_ALL = (
    "SELECT * FROM said ORDER BY position",
    # Without the records of copies, as the nodes have different clients.
    "SELECT * FROM reference WHERE kind NOT GLOB 'held copy *' ORDER BY reference, position, kind",
    "SELECT * FROM outcome ORDER BY position, rowid",
    "SELECT * FROM journal ORDER BY deal, position",
    "SELECT * FROM state ORDER BY key",
    "SELECT * FROM decided ORDER BY position",
    "SELECT * FROM attested ORDER BY position, sp",
    "SELECT * FROM spoke ORDER BY institution",
    # Without the exposure, which only the sender assesses, and only when it needs it.
    """SELECT reference, institution, trade, account, number, position, instruction, standing, taken_back,
        latest, sender, recipients, dispatched, position_key FROM instruction ORDER BY reference""",
)


class StoredLate:
    """Stores a batch only once match workers have decided the one after it, where that is there.

    ahead: how many were decided so.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.ahead = 0
        self._coming: dict[Replica, Any] = {}
        come, apply = Replica._coming, Replica._apply

        async def coming(replica: Replica, *values: Any) -> Any:
            self._coming[replica] = found = await come(replica, *values)
            return found

        def applied(replica: Replica, connection: Connection, **named: Any) -> Any:
            found = self._coming.pop(replica, None)
            while found is not None and not found.judging.done():
                time.sleep(0.001)
            self.ahead += found is not None and found.judging.result() is not None
            return apply(replica, connection, **named)

        monkeypatch.setattr(Replica, "_coming", coming)
        monkeypatch.setattr(Replica, "_apply", applied)


@pytest.fixture
def scene(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scene:
    """The investor has a second SP. Its custodian is served by the first, a third party at once."""
    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    monkeypatch.setattr(block_builder, "WORTH_A_SECOND", 1)
    made = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["investor", "rival"]}, SERVED)
    custodian = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR)
    hears = client("fix", drop_copy=True, reads={}, copies={"confirmation": "AK"})
    made.sp2.clients = (*made.sp2.clients, custodian, hears)
    made.sp3.clients = (client("investor", backup=True),)
    for sp, count in JUDGES.items():
        made.nodes[sp].make_workers = build_worker_factory(count)
    return made


async def send_all(scene: Scene, investors: Node, reports: list[bytes], *blocks: str) -> None:
    """Send all messages at once, and wait until the nodes are idle. investors: the node that they use."""
    for raw in reports:
        await scene.sp1.arrives("broker", raw)
    if blocks:
        await investors.arrives("investor", file(*blocks))
    await scene.settled()


@pytest.mark.parametrize("late", [False, True])
async def test_all_nodes_come_to_the_same(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, *, late: bool
) -> None:
    """Trades agree, differ, are repeated, refused, corrected and cancelled, with two investors."""
    stored_late = StoredLate(monkeypatch) if late else None
    async with running(scene):
        first = [report("B1"), report("B2", commission="1"), report("B3"), report("B5", isin="JP3435000009")]
        await scene.sp2.arrives("rival", file(block("R4", order="B4")))
        blocks = [block(f"A{number}", order=f"B{number}") for number in (1, 2, 3, 5)]
        await send_all(scene, scene.sp2, [*first, report("B4", investor="RIVLJPJT")], *blocks)
        again = [report("B1"), broker_cancellation("X2", "B2"), broker_cancellation("X3", "B3")]
        await send_all(scene, scene.sp2, again, block("A1", order="B1"))
        await send_all(scene, scene.sp3, [report("B6"), report("C2", order="B2")], block("A6", order="B6"))
        for query in AT_ALL:
            found = [node.rows(query) for node in scene.nodes.values()]
            assert found[0] == found[1] == found[2] != [], query
        statuses = {status for (status,) in scene.sp1.rows("SELECT status FROM outcome WHERE status <> ''")}
        assert {"MAGR", "CANC"} < statuses
        assert scene.sp2.rows("SELECT 1 FROM reference WHERE reference = 'held copy B2'")
        assert len({kind for (kind,) in scene.sp1.rows("SELECT kind FROM outcome")}) > 2
        assert stored_late is None or stored_late.ahead


class MortalJudge(InlineWorker):
    """Ends whenever it has decided a lot; another one takes its place, which knows nothing of it."""

    async def ask(self, question: object) -> object:
        """See WorkerProcess."""
        answer = await super().ask(question)
        self._made.close()
        self._made = None
        self.start_count += 1
        return answer


def pause_replica(monkeypatch: pytest.MonkeyPatch, sp: str) -> asyncio.Event:
    """Let blocks queue up at a node until the returned event is set, and keep batches small."""
    resume, judge = asyncio.Event(), Replica._judged

    async def judged(replica: Replica, batch: Any) -> Any:
        if replica.own._sp == sp:
            await resume.wait()
        return await judge(replica, batch)

    monkeypatch.setattr(Replica, "_judged", judged)
    monkeypatch.setattr(f"{Replica.__module__}.BATCH_BLOCKS_MAX", 3)
    return resume


@pytest.mark.parametrize("judge", [InlineWorker, MortalJudge])
async def test_blocks_that_arrive_together_are_decided_ahead(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, judge: type[InlineWorker]
) -> None:
    """The store has neither side's block yet when the match workers decide the second."""
    monkeypatch.setattr(inline_workers, "InlineWorker", judge)
    stored_late, numbers = StoredLate(monkeypatch), range(24)
    async with running(scene):
        resume = pause_replica(monkeypatch, "sp3")
        for number in numbers:
            before = scene.sp1.head()
            differs = {"commission": "1"} if number % 5 == 1 else {}
            await scene.sp1.arrives("broker", report(f"B{number}", **differs))
            side = scene.sp2 if number % 2 else scene.sp3
            await side.arrives("investor", file(block(f"A{number}", order=f"B{number}")))
            await until(lambda before=before: scene.sp1.head() != before)
        resume.set()
        await send_all(
            scene, scene.sp2, [broker_cancellation(f"X{number}", f"B{number}") for number in numbers[::3]]
        )
        for query in AT_ALL:
            found = [node.rows(query) for node in scene.nodes.values()]
            assert found[0] == found[1] == found[2] != [], query
        assert stored_late.ahead > 1 or judge is MortalJudge
