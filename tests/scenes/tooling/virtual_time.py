"""Virtual time for in-process nodes: it stands still while there is work, and jumps to the next timer.

A run of many seconds then takes a fraction of one, and takes the same course under any load. Stores and the
nodes' background work run on the loop instead of in threads. Only while the test itself waits for a thread or
a child process, such as a command, does time pass at the real rate.

The first node that starts on a loop switches it over, unless the test is marked `real_time`.
"""

import asyncio
import threading
import time
from collections import deque
from collections.abc import Callable, Coroutine
from contextvars import ContextVar, copy_context
from functools import partial
from typing import Any

from adapters.clock import SYSTEM_CLOCK, Clock, use_clock
from node.core.store.store import Store

IN_NODE = ContextVar("in a node", default=False)
_thread = threading.local()


class VirtualTime:
    """The time of one event loop. inline: whether the test's own thread work also runs on the loop."""

    is_enabled = True
    date_offset = 0  # microseconds from the machine's clock to the test's: see fixed_date.py

    def __init__(self, loop: Any, start: float, *, inline: bool = False) -> None:
        self._loop, self._inline = loop, inline
        self._state: tuple[float, float | None] = (start, None)  # and since when it passes at the real rate
        self._epoch = _read_wall_time() - round(start * 1e6)
        self._last_reading = 0
        self._threads: list[asyncio.Future] = []
        self._children: list[asyncio.SubprocessTransport] = []
        loop.virtual_time, loop.time = self, self.seconds
        loop._selector.select = partial(self._select, loop._selector.select)
        loop.run_in_executor = partial(self._run_in_executor, loop.run_in_executor)
        loop.subprocess_exec = partial(self._start_child, loop.subprocess_exec)
        loop.shutdown_default_executor = partial(self._join_threads, loop.shutdown_default_executor)

    def seconds(self) -> float:
        """Return the loop's time."""
        now, since = self._state
        return now if since is None else now + time.monotonic() - since

    def microseconds(self) -> int:
        """Return the wall time. No two readings are equal, as on a real clock."""
        self._last_reading = max(self._last_reading + 1, self._epoch + round(self.seconds() * 1e6))
        return self._last_reading

    def monotonic(self) -> float:
        """Return the loop's time, likewise never twice."""
        return (self.microseconds() - self._epoch) / 1e6

    def begin_at(self, microseconds: int) -> None:
        """Set the wall time, before anything has read it."""
        self._epoch = microseconds - round(self.seconds() * 1e6)

    def _select(self, select, timeout):
        self._threads = [one for one in self._threads if not one.done()]
        self._children = [one for one in self._children if one.get_returncode() is None]
        if self._threads or self._children or timeout is None:
            assert not self._inline, "everything waits, and nothing will ever happen"
            self._state = (self.seconds(), time.monotonic())
            return select(timeout)
        ready = select(0)
        self._state = (self.seconds() + (0 if ready else timeout), None)
        return ready

    def _run_in_executor(self, run_in_thread, executor, work, *values):
        if not self._inline and not (IN_NODE.get() and executor is None):
            self._threads.append(run_in_thread(executor, self._run_on_this_clock, work, *values))
            return self._threads[-1]
        future = self._loop.create_future()
        try:
            finish = partial(future.set_result, work(*values))
        except Exception as error:  # noqa: BLE001 - passed to the caller, as from a thread
            finish = partial(future.set_exception, error)
        self._loop.call_soon(lambda: future.done() or finish())  # other tasks get a turn, as with a thread
        return future

    def _run_on_this_clock(self, work, *values):
        _thread.time = self
        try:
            with use_clock(LOOP_CLOCK):
                return work(*values)
        finally:
            _thread.time = None

    async def _start_child(self, start, *values, **named):
        transport, protocol = await start(*values, **named)
        self._children.append(transport)
        return transport, protocol

    async def _join_threads(self, join, *values, **named):
        """Wait for the executor's threads in real time: newer Pythons limit that wait by a loop timer."""
        joined = self._loop.create_future()
        self._threads.append(joined)
        try:
            await join(*values, **named)
        finally:
            joined.set_result(None)


def begin() -> None:
    """Switch the running loop to virtual time, unless the test is marked `real_time`."""
    if VirtualTime.is_enabled and _current() is None:
        loop = asyncio.get_running_loop()
        VirtualTime(loop, loop.time())


def _current() -> VirtualTime | None:
    return getattr(asyncio._get_running_loop(), "virtual_time", None) or getattr(_thread, "time", None)


def _read_wall_time() -> int:
    return SYSTEM_CLOCK.microseconds() + VirtualTime.date_offset


LOOP_CLOCK = Clock(
    microseconds=lambda: found.microseconds() if (found := _current()) else _read_wall_time(),
    monotonic=lambda: found.monotonic() if (found := _current()) else SYSTEM_CLOCK.monotonic(),
    uptime=lambda: found.monotonic() if (found := _current()) else SYSTEM_CLOCK.uptime(),
)
"""The clock of all tests: the running loop's virtual time, or else real time on the test's date."""


class InlineWriter:
    """Replaces a store's queue and thread. It commits all pending jobs together, after `delay` seconds."""

    def __init__(self, store: Store, delay: Callable[[], float] = lambda: 0.0) -> None:
        self._store, self._delay = store, delay
        self.waiting: deque[Any] = deque()
        store._jobs = store._thread = self

    def put(self, job: Any) -> None:
        """Queue a job; None is the last."""
        if not self.waiting:
            self._store._loop.call_later(self._delay(), self.join, context=self._context)
        self.waiting.append(job)
        if job is None:
            self.join()

    def get(self) -> Any:
        """Take the next job."""
        return self.waiting.popleft()

    def empty(self) -> bool:
        """Return whether no job is queued."""
        return not self.waiting

    def start(self) -> None:
        """Prepare the open store."""
        self._context = copy_context()
        self._store._connection.execute("PRAGMA synchronous = OFF")  # no disk fails here

    def join(self) -> None:
        """Run all queued jobs."""
        while self.waiting and (batch := self._store._batch()) is not None:
            self._store._work_off(batch)


async def open_store_inline(store: Store, open_store=Store.__aenter__) -> Store:
    """Replace `Store.__aenter__`: in virtual time, a store writes on the loop."""
    if _current() is not None and not isinstance(store._jobs, InlineWriter):
        InlineWriter(store)
    return await open_store(store)


class NumberedTask(asyncio.Task[Any]):
    """A task whose place in a set depends on when it was made."""

    made = 0

    def __init__(self, *values: Any, **named: Any) -> None:
        NumberedTask.made += 1
        self._number = NumberedTask.made
        super().__init__(*values, **named)

    def __hash__(self) -> int:
        return self._number


class VirtualLoop(asyncio.SelectorEventLoop):
    """A loop for simulations that must repeat exactly: its time starts at 0, and it has no threads at all."""

    def __init__(self) -> None:
        super().__init__()
        VirtualTime(self, 0.0, inline=True)
        NumberedTask.made = 0
        self.set_task_factory(lambda loop, coro, **named: NumberedTask(coro, loop=loop, **named))


def run(main: Coroutine[Any, Any, Any]) -> Any:
    """Run a coroutine to its end in a virtual loop."""
    with use_clock(LOOP_CLOCK), asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main)
