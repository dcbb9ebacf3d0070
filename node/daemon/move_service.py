"""The tasks with which a running node follows firms' moves, and takes part in them."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final

from node.core.store.internal_errors import keep_running
from node.daemon.move_context import MoveContext
from node.daemon.move_source import respond
from node.daemon.move_target import MoveTarget
from node.daemon.reload import OperatorResult
from node.operations.firm_move.channel import MoveError

PREPARE_MOVE: Final = "prepare move"
COMPLETE_MOVE: Final = "complete move"
_ANSWER_SECONDS: Final = 5.0


class MoveService:
    """Runs moves in the background, since one may outlast its command. applied: set after new blocks."""

    def __init__(self, node: MoveContext, applied: asyncio.Event) -> None:
        self._node, self._applied = node, applied
        self._group = asyncio.TaskGroup()
        self._work: dict[str, tuple[tuple[str, int], asyncio.Task[OperatorResult]]] = {}

    async def run(self) -> None:
        """Respond to other nodes, and open and close links as the ledger says, until cancelled."""
        serve = partial(self._node.channel.serve, partial(respond, self._node))
        async with self._group:
            self._group.create_task(self._keep_running("move requests", serve), name="move requests")
            await self._keep_running("moves", self._follow)

    async def _keep_running(self, name: str, task: Callable[[], Awaitable[None]]) -> None:
        """Restart a task after any error but the store's: the node's other firms must not stop."""
        await keep_running(self._node.settings.data_folder, name, task, fatal=())

    async def _follow(self) -> None:
        node, seen = self._node, None
        await node.caught_up.wait()  # a replay passes through moves that have long ended
        while True:
            self._applied.clear()
            if (last := node.state.moves.last) is not seen:
                seen = last
                await node.reloader.follow_moves()
            await self._applied.wait()

    async def advance(self, word: str, lei: str, run: int) -> OperatorResult:
        """Start or await a part of a move; the result is empty while it goes on. run: the command's id."""
        asked, task = self._work.get(lei, (None, None))
        if task is None or (task.done() and asked != (word, run)):
            asked, task = (word, run), self._group.create_task(self._carry_out(word, lei), name="move")
            self._work[lei] = asked, task
        await asyncio.wait({task}, timeout=_ANSWER_SECONDS)
        return task.result() if task.done() and asked == (word, run) else OperatorResult()

    async def _carry_out(self, word: str, lei: str) -> OperatorResult:
        target, is_first = MoveTarget(self._node, lei), word == PREPARE_MOVE
        try:
            await self._node.guard(target.prepare() if is_first else target.complete())
        except MoveError as error:
            return OperatorResult(refused=tuple(str(error).splitlines()))
        return OperatorResult(done=(f"the move of {lei} is {'prepared' if is_first else 'complete'}",))
