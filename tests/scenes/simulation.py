"""Run a simulation plan with real nodes, an in-memory ledger and virtual time, until nothing is pending."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path

from crashes import CrashError, CrashPoint, Death, VirtualStore
from inline_workers import judged_by
from memory_ledger import MemoryLedger
from network_setup import client
from scene import PACE, Node, Scene, in_folder
from simulation_plan import CLIENTS, NEXT_DAY, PlannedMessage, SimulationPlan

from node.core.store.store import StoreError
from node.pipeline.publishing.unconfirmed_blocks import TABLES

LOOK_SECONDS = 1.0
PATIENCE_SECONDS = 1_000.0  # of virtual time

Trace = list[tuple[float, str]]

# As others see the store of a block's author: a block under way, or read back a moment ago.
_ON_DISK = " UNION ".join(f"SELECT 1 FROM {table} WHERE block = ?1" for table in (*TABLES, "archive"))  # noqa: S608 - our own words


class TracedLedger(MemoryLedger):
    """An in-memory ledger that records when each block is appended, and checks that it is allowed.

    trace: the time, name and author of each block. bodies: each block's body, by the same name.
    """

    def __init__(self, plan: SimulationPlan) -> None:
        super().__init__(plan.faults, plan.chance("ledger"))
        self.trace: Trace = []
        self.bodies: dict[str, bytes] = {}
        self.nodes: dict[str, Node] = {}

    async def append(self, block: bytes, message_id: str, read: int | None = None) -> int:
        """See MemoryLedger."""
        numbered = message_id.rpartition("-")[0]  # the digest after it is of bytes that hold fresh keys
        self.trace.append((asyncio.get_running_loop().time(), numbered))
        sp = numbered.rpartition("-")[0]
        assert self.nodes[sp].rows(_ON_DISK, block), "a block is published that its author may lose"
        assert self.bodies.setdefault(numbered, block) == block, "two blocks were published under one number"
        return await super().append(block, message_id, read)


async def live(plan: SimulationPlan, folder: Path) -> tuple[Scene, Trace]:
    """Let a plan run its course; the nodes are stopped in the end."""
    ledger = TracedLedger(plan)
    clients = {sp: [CLIENTS[lei] for lei in institutions] for sp, institutions in plan.served.items()}
    rules = {} if plan.wait is None else {"provisional_after_seconds": plan.wait}
    scene = in_folder(folder, ledger, {}, plan.served, **rules)
    ledger.nodes = scene.nodes
    async with AsyncExitStack() as stack:
        group = await stack.enter_async_context(asyncio.TaskGroup())
        for sp, node in scene.nodes.items():
            node.clients = tuple(client(name, backup=plan.backup) for name in clients[sp])
            node.pace = replace(PACE, look=0.5, stagger=0.1)
            judging = plan.chance(f"judges of {sp}")
            count, takes = judging.choice([0, 1, 3]), partial(judging.choice, [0.0, 0.0, 0.1])
            node.make_workers = judged_by(count, takes=takes)
            living = group.create_task(_keep_alive(node, plan.deaths[sp], plan), name=f"watch {sp}")
            stack.callback(living.cancel)
            group.create_task(_turn(node, plan.turns[sp]), name=f"calendar {sp}")
        sending = [
            group.create_task(_send_all(scene.nodes[sp], name, sends), name=f"{name} at {sp}")
            for (sp, name), sends in plan.sends.items()
        ]
        await asyncio.wait(sending)
        await _settled(scene)
        if any(node.alarms() for node in scene.nodes.values()):
            await asyncio.sleep(10)  # a member was silent for long: the alarm ends with its next signature
            await _settled(scene)
    return scene, ledger.trace


async def _keep_alive(node: Node, deaths: Sequence[tuple[Death, float]], plan: SimulationPlan) -> None:
    """Start a node again each time that it dies; at last it lives on."""
    chance = plan.chance(f"store of {node.sp}")
    try:
        for (at, moment), pause in (*deaths, ((0, CrashPoint.BEFORE), 0.0)):
            node.make_store = partial(VirtualStore, chance=chance, at=at, moment=moment)
            try:
                await node.start()
            except* CrashError:
                pass  # before it was ready
            errors = await _end_of(node)
            if any(not isinstance(error, CrashError) for error in errors):
                raise BaseExceptionGroup(f"{node.sp} ended otherwise", errors)
            await asyncio.sleep(pause)
    finally:
        await node.stop()


async def _end_of(node: Node) -> list[BaseException]:
    assert node.task is not None
    await asyncio.wait({node.task})
    return await node.ended()


async def _turn(node: Node, after: float) -> None:
    await asyncio.sleep(after)
    node.today = NEXT_DAY


async def _send_all(node: Node, name: str, sends: Sequence[PlannedMessage]) -> None:
    """Send as a client does: in order, and the same again until it was taken."""
    for sent in sends:
        await asyncio.sleep(sent.after)
        while not await _was_taken(node, name, sent):  # noqa: ASYNC110 - a client tries again and again
            await asyncio.sleep(0.05)


async def _was_taken(node: Node, name: str, sent: PlannedMessage) -> bool:
    if node.link.receive is None:
        return False
    try:
        await node.arrives(name, sent.raw, sent.origin)
    except StoreError:
        return False
    return True


async def _settled(scene: Scene) -> None:
    async with asyncio.timeout(PATIENCE_SECONDS):
        while not all(_runs(node) for node in scene.nodes.values()) or not scene.is_settled():  # noqa: ASYNC110 - stores tell nobody
            await asyncio.sleep(LOOK_SECONDS)


def _runs(node: Node) -> bool:
    return node.task is not None and not node.task.done()


def accepted(plan: SimulationPlan) -> Mapping[tuple[str, str], Sequence[PlannedMessage]]:
    """What each client's node has taken, each once: the transport may say the same again."""
    return {at: list({sent.origin: sent for sent in sends}.values()) for at, sends in plan.sends.items()}
