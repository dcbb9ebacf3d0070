"""Runs one asyncio task per client, each started and stopped without disturbing the others.

tasks = ClientTasks(serve)        serve(client) runs until it is cancelled
await tasks.run()                 until cancelled; ends with the first error of any
tasks.begin(names)                also before `run`
await tasks.end(names)
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from typing import Any

UNBROKEN_SECONDS_MAX = 5.0


class ClientTasks:
    """A task group with one task per client. what: the prefix of the task names.

    unbroken: a lock per client. `end` waits a few seconds for it, so that work in progress can finish.
    """

    def __init__(self, what: str, serve: Callable[[str], Coroutine[Any, Any, None]]) -> None:
        self._what = what
        self._serve = serve
        self._group: asyncio.TaskGroup | None = None
        self._tasks: dict[str, asyncio.Task[None] | None] = {}
        self.unbroken: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    def __contains__(self, client: str) -> bool:
        return client in self._tasks

    async def run(self) -> None:
        """Run all clients' tasks until cancelled, or until one raises."""
        try:
            async with asyncio.TaskGroup() as self._group:
                self.start(list(self._tasks))
                await asyncio.Event().wait()
        finally:
            self._group = None

    def start(self, clients: Iterable[str]) -> None:
        """Start a task for each of these clients, which must not have one yet."""
        for client in clients:
            name = f"{self._what} {client}"
            running = self._group.create_task(self._serve(client), name=name) if self._group else None
            self._tasks[client] = running

    async def end(self, clients: Iterable[str]) -> None:
        """Cancel the tasks of these clients and wait for them to finish."""
        await asyncio.gather(*(self._end(client) for client in clients if client in self._tasks))

    async def _end(self, client: str) -> None:
        task, lock = self._tasks[client], self.unbroken[client]
        if task is not None:
            with suppress(TimeoutError):
                async with asyncio.timeout(UNBROKEN_SECONDS_MAX):
                    await lock.acquire()
            task.cancel()
            await asyncio.wait({task})
        del self._tasks[client], self.unbroken[client]
