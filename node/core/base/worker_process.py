"""Child processes that do part of the node's work and exit with the node.

The node uses WorkerProcess, and the child's `main` calls `run_worker`. They exchange one request and one
response at a time over the child's standard input and output.
"""

import asyncio
import fcntl
import os
import pickle
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO, Final, Protocol

import structlog

from node.core.base.garbage_collection import WITHOUT_TASKS, rare_collections
from node.core.base.logs import capture_library_errors, configure_logging

AGAIN_SECONDS_MIN, AGAIN_SECONDS_MAX = 0.1, 10.0
STOP_SECONDS_MAX = 3.0
ANSWER_SECONDS_MAX = 60.0
_SIZE_BYTES: Final = 8
_BUFFER_BYTES: Final = 4 * 1024 * 1024
_PIPE_BYTES: Final = 1024 * 1024
_LINE_BYTES_MAX: Final = 64 * 1024

log = structlog.get_logger(__name__)


class Worker(Protocol):
    """The interface of a child process that answers the node's requests, as WorkerProcess implements it."""

    @property
    def start_count(self) -> int:
        """The number of times the process has been started."""
        ...

    async def run(self) -> None:
        """Keep the process running until cancelled."""
        ...

    async def ask(self, question: object) -> Any:
        """Send a request to the process and return its response."""
        ...


class WorkerProcess:
    """A child process of the node that is restarted whenever it exits. For use in the event loop only.

    start_count: how often it has been started. A restarted process remembers nothing of earlier requests.
    """

    def __init__(self, module: str, setup: object) -> None:
        self._module = module
        self._setup = setup
        self._process: asyncio.subprocess.Process | None = None
        self.start_count = 0

    async def run(self) -> None:
        """Keep the process running until cancelled, restarting it with a growing delay."""
        loop, pause = asyncio.get_running_loop(), AGAIN_SECONDS_MIN
        while True:
            at = loop.time()
            status = await self._live()
            has_lived = loop.time() - at > AGAIN_SECONDS_MAX
            pause = AGAIN_SECONDS_MIN if has_lived else min(2 * pause, AGAIN_SECONDS_MAX)
            log.error(
                "a process of the node has ended", module=self._module, exit_code=status, again_seconds=pause
            )
            await asyncio.sleep(pause)

    async def ask(self, question: object) -> Any:
        """Send one request at a time and return the response; None if the process is down or exits."""
        process = self._process
        if process is None:
            return None
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            async with asyncio.timeout(ANSWER_SECONDS_MAX):
                process.stdin.write(_framed(question))
                await process.stdin.drain()
                size = int.from_bytes(await process.stdout.readexactly(_SIZE_BYTES), "big")
                return pickle.loads(await process.stdout.readexactly(size))  # noqa: S301 - from the node's own process
        except (ConnectionError, asyncio.IncompleteReadError):
            return None
        except TimeoutError:
            log.error("a process of the node does not answer", module=self._module)  # noqa: TRY400 - see its exit code
            process.kill()
            return None

    async def _live(self) -> int | None:
        process = await start_process(self._module, _BUFFER_BYTES)
        assert process.stdin is not None
        try:
            with suppress(ConnectionError):
                process.stdin.write(_framed(self._setup))
                await process.stdin.drain()
                self.start_count += 1
                self._process = process
            return await process.wait()
        finally:
            self._process = None
            await stop_process(process)


async def start_process(module: str, buffer_bytes: int = _LINE_BYTES_MAX) -> asyncio.subprocess.Process:
    """Run a module as a child process in its own session, so that Ctrl-C reaches only the node.

    buffer_bytes: how much of its output is buffered, which is also the longest line.
    """
    paths = [str(Path(__file__).parents[3]), os.environ.get("PYTHONPATH", "")]
    return await asyncio.create_subprocess_exec(
        sys.executable,
        "-P",  # never import from the current folder, which may hold another release
        "-m",
        module,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        limit=buffer_bytes,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, paths))},
        start_new_session=True,
    )


async def stop_process(process: asyncio.subprocess.Process) -> None:
    """Stop a child process by closing its standard input, and kill it if it does not exit in time."""
    assert process.stdin is not None
    process.stdin.close()
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(STOP_SECONDS_MAX):
                await process.wait()
    finally:
        if process.returncode is None:
            process.kill()
        await process.wait()


def run_worker(make: Callable[[Any], Callable[[Any], object]]) -> None:
    """Answer the node's requests in a child process until EOF. make: builds the handler from the setup."""
    configure_logging()
    capture_library_errors()
    answers = os.fdopen(os.dup(sys.stdout.fileno()), "wb", buffering=0)
    for pipe in (sys.stdin, answers):
        _widen(pipe.fileno())
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # keep stray output out of the responses
    with rare_collections(WITHOUT_TASKS), suppress(EOFError, BrokenPipeError):
        answer = make(_read_frame(sys.stdin.buffer))
        while True:
            left = memoryview(_framed(answer(_read_frame(sys.stdin.buffer))))
            while left:
                left = left[answers.write(left) :]


def _widen(pipe: int) -> None:
    """Enlarge a pipe to hold a whole response, so that neither side blocks in the middle of one."""
    if hasattr(fcntl, "F_SETPIPE_SZ"):  # Linux
        with suppress(OSError):  # this user's pipe buffer quota is used up
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, _PIPE_BYTES)


def _framed(said: object) -> bytes:
    raw = pickle.dumps(said, pickle.HIGHEST_PROTOCOL)
    return len(raw).to_bytes(_SIZE_BYTES, "big") + raw


def _read_frame(source: BinaryIO) -> Any:
    """Read the next message. Raises EOFError at the end, also if the node was killed mid-message."""
    size = int.from_bytes(source.read(_SIZE_BYTES), "big")
    said = source.read(size)
    if not size or len(said) < size:
        raise EOFError
    return pickle.loads(said)  # noqa: S301 - from the node
