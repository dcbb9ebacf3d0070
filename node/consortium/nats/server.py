"""The embedded nats-server that the daemon supervises: one member of the cluster that orders blocks.

The server is restarted whenever it exits, unless it is fenced. Before each start the watchdog
(node.consortium.watchdog.own_server) may inspect its store, repair it, or prevent the start.

Stopping the server must not delay other members' clients. So it gets SIGUSR2 (lame duck mode) 3 s before
SIGTERM, which alone hands over too late on a slow network. `STREAM.LEADER.STEPDOWN` would not move the
cluster's leadership, and the server could be elected again.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Self

import structlog
from tenacity import AsyncRetrying, retry_if_exception_type, stop_after_attempt, wait_fixed

from node.consortium.nats.config import USER, NatsServerSettings, render_server_config, settings_problems
from node.consortium.nats.process import (
    NatsProcess,
    NatsServerError,
    ServerMissingError,
    ServerSettingsError,
    ServerStartError,
    find_nats_binary,
)
from node.core.base.private_file import load_or_create_secret, write_private
from node.core.ledger.ledger import LedgerError

__all__ = [
    "EmbeddedServer",
    "NatsServerError",
    "ServerMissingError",
    "ServerSettingsError",
    "ServerStartError",
    "find_nats_binary",
]

READY_SECONDS = 120.0  # a large store is slow to load
SETTLED_SECONDS = 3.0  # after this uptime an exit has an outside cause: restart at once
RESTART_SECONDS_MIN, RESTART_SECONDS_MAX = 0.2, 30.0
START_ATTEMPTS = 3

log = structlog.get_logger(__name__)


async def _nothing() -> None:
    """Do nothing: the default hook."""


class EmbeddedServer:
    """A nats-server that is restarted whenever it exits; use with `async with`.

    settings: validated on entry. before_start: awaited before each start, which is abandoned on LedgerError,
    NatsServerError or OSError. after_start: likewise, once it responds. restarts: their count. trouble: why
    the last start failed; None after a success.
    """

    def __init__(
        self,
        settings: NatsServerSettings,
        before_start: Callable[[], Awaitable[None]] = _nothing,
        after_start: Callable[[], Awaitable[None]] = _nothing,
    ) -> None:
        self.settings = settings
        self._before_start = before_start
        self._after_start = after_start
        self._process: NatsProcess | None = None
        self._supervision: asyncio.Task[None] | None = None
        self._open = asyncio.Event()
        self._open.set()
        self._ready = False
        self.user = USER
        self.password = ""
        self.url = f"nats://127.0.0.1:{settings.client_port}"
        self.monitoring = f"http://127.0.0.1:{settings.monitor_port}"
        self.restarts = 0
        self.trouble: str | None = None

    async def __aenter__(self) -> Self:
        """Start the server and wait until it answers; raises NatsServerError, or as `before_start` does."""
        settings = self.settings
        for problem in settings_problems(settings):
            raise ServerSettingsError(problem)
        settings.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        settings.directory.chmod(0o700)
        self.password = load_or_create_secret(settings.directory / "client.password")
        self._process = NatsProcess(await find_nats_binary(settings), self._write_config())
        await self._process.stop_orphan()
        try:
            await self._start_at_last(self._process)
        except BaseException:
            await self._process.stop()
            raise
        supervision = self._supervise(self._process)
        self._supervision = asyncio.create_task(supervision, name=f"nats-server {settings.name}")
        return self

    def _write_config(self) -> Path:
        config = self.settings.directory / "nats.conf"
        write_private(config, render_server_config(self.settings, self.password).encode())
        return config

    async def _start_at_last(self, process: NatsProcess) -> None:
        """Start the server, retrying if it exits at once: the cause may be transient."""
        attempts = AsyncRetrying(
            retry=retry_if_exception_type(ServerStartError),
            stop=stop_after_attempt(START_ATTEMPTS),
            wait=wait_fixed(RESTART_SECONDS_MIN),
            reraise=True,
        )
        async for attempt in attempts:
            with attempt:
                await process.stop()
                await self._start(process)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._supervision is not None:
            self._supervision.cancel()
            with suppress(asyncio.CancelledError):
                await self._supervision
        if self._process is not None:
            if self.settings.routes and self._ready:
                await self._process.hand_over()
            await self._process.stop()

    @property
    def pid(self) -> int | None:
        """The process id of the running server; None while there is none."""
        return self._process.pid if self._process is not None else None

    @property
    def ready(self) -> bool:
        """Whether the server is running and has responded since its last start."""
        return self._ready and self.pid is not None

    def reload(self) -> bool:
        """Reload the server's certificates without dropping connections; False if it is not running."""
        self._write_config()
        if self._process is None or not self.ready:
            return False
        self._process.reload()
        return True

    async def reconfigure(self, settings: NatsServerSettings, *, restart: bool) -> None:
        """Apply other settings by a reload or a restart. On an OSError the old ones stay in effect."""
        before = self.settings
        try:
            if restart:
                await self.fence()
            self.settings = settings
            self.reload()
        except OSError:
            self.settings = before
            raise
        finally:
            if restart:
                self.unfence()

    async def fence(self) -> None:
        """Stop the server, and keep it stopped until `unfence`."""
        self._open.clear()
        if self._process is not None:
            await self._process.stop()

    def unfence(self) -> None:
        """Allow a fenced server to be restarted, after `before_start` has run."""
        self._open.set()

    async def _supervise(self, process: NatsProcess) -> None:
        """Restart the server whenever it exits, backing off if it keeps exiting."""
        pause = RESTART_SECONDS_MIN
        while True:
            lived = await _lifetime(process)
            pause = RESTART_SECONDS_MIN if lived >= SETTLED_SECONDS or not self._open.is_set() else pause
            if self._open.is_set():
                last = process.last_log_line()
                log.warning("nats_server_restarting", lived_seconds=round(lived), last=last)
                await asyncio.sleep(pause)
                pause = min(2 * pause, RESTART_SECONDS_MAX)
            await self._open.wait()
            self.restarts += 1
            try:
                await self._start(process)
            except (LedgerError, NatsServerError, OSError) as error:
                self.trouble = str(error)
                log.error("nats_server_start_failed", reason=self.trouble)  # noqa: TRY400 - no traceback needed
                await process.stop()

    async def _start(self, process: NatsProcess) -> None:
        self._ready = False
        await self._before_start()
        if self._open.is_set():  # nobody has fenced it meanwhile
            await process.start(self._greets, READY_SECONDS)
            await self._after_start()
            self._ready, self.trouble = True, None

    async def _greets(self) -> None:
        assert self._process is not None, "it is made before it is started"
        await self._process.wait_for_greeting(self.settings.name, self.settings.client_port)


async def _lifetime(process: NatsProcess) -> float:
    """Wait for the process to exit; return the seconds waited, or 0 if it is not running."""
    if process.pid is None:
        return 0.0
    loop = asyncio.get_running_loop()
    began = loop.time()
    await process.wait()
    return loop.time() - began
