"""Poll a node's alarms, and send notices of changes until each receiver has accepted them."""

import asyncio
import os
import sqlite3
from collections.abc import Callable
from functools import partial
from pathlib import Path

import structlog
from pydantic import ValidationError

from adapters.clock import current_time
from adapters.errors import YakujoError
from node.consortium.setup.settings import NodeSettings
from node.core.base.private_file import write_private
from node.operations.monitoring.current_alarms import list_current_alarms
from node.operations.monitoring.notices import NoticeQueue, mark_delivered, queue_notices
from node.operations.monitoring.receivers import NoticeDeliveryError, Send, build_senders
from node.operations.monitoring.status_sampler import StatusSampler
from node.reporting.inspection.status import NodeStatus

BOOK_FILE = "notices.json"
LOOK_SECONDS = 5.0
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 5.0, 300.0

log = structlog.get_logger(__name__)


async def run_notifier(settings: NodeSettings, time_zone: str, sampler: StatusSampler) -> None:
    """Send alarm notices until cancelled; return at once if no receiver is configured."""
    if receivers := build_senders(settings.alarms, time_zone):
        path = settings.data_folder / BOOK_FILE
        await AlarmNotifier(settings.sp, path, receivers, sampler.without_counts()).run()


class AlarmNotifier:
    """Sender of alarm notices, with retries. path: its state file. pause: the first retry delay."""

    def __init__(
        self,
        sp: str,
        path: Path,
        receivers: dict[str, Send],
        sampler: StatusSampler,
        *,
        look: float = LOOK_SECONDS,
        pause: float = PAUSE_SECONDS_MIN,
    ) -> None:
        self._sp = sp
        self._path = path
        self._receivers = receivers
        self._sampler = sampler
        self._look_seconds = look
        self._pause = pause
        self._book = _read(path)
        self._turn = asyncio.Lock()

    async def run(self) -> None:
        """Poll the alarms and send notices until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._look(), name="alarms for people")
            for name, send in self._receivers.items():
                group.create_task(self._send(name, send), name=f"notices by {name}")

    async def _look(self) -> None:
        while True:
            try:
                status = await self._sampler.now()
            except (YakujoError, OSError, sqlite3.Error) as error:
                log.warning("alarm_check_failed", reason=str(error))
            else:
                if status.pid == os.getpid():  # before its first heartbeat, the status is the previous run's
                    await self._change(partial(self._noted, status=status))
            await asyncio.sleep(self._look_seconds)

    def _noted(self, book: NoticeQueue, status: NodeStatus) -> NoticeQueue:
        return queue_notices(book, list_current_alarms(status), self._receivers, self._sp, current_time())

    async def _send(self, name: str, send: Send) -> None:
        """Send one receiver's notices in order, retrying with backoff."""
        pause = self._pause
        while True:
            waiting = self._book.waiting.get(name, ())
            if not waiting:
                await asyncio.sleep(min(1.0, self._look_seconds))
                continue
            try:
                await send(waiting[0])
            except NoticeDeliveryError as error:
                log.warning("notification_failed", by=name, reason=str(error), again_seconds=pause)
                await asyncio.sleep(pause)
                pause = min(2 * pause, PAUSE_SECONDS_MAX)
            else:
                log.info("notification_sent", by=name, about=waiting[0].about, state=waiting[0].state)
                pause = self._pause
                await self._change(partial(mark_delivered, receiver=name, notice=waiting[0]))

    async def _change(self, change: Callable[[NoticeQueue], NoticeQueue]) -> None:
        """Save a change to the queue before it takes effect; if that fails, keep it in memory only."""
        async with self._turn:
            book = change(self._book)
            if book != self._book:
                try:
                    await asyncio.to_thread(write_private, self._path, book.model_dump_json().encode())
                except OSError as error:
                    log.warning("notification_history_not_saved", reason=error.strerror)
                self._book = book


def _read(path: Path) -> NoticeQueue:
    try:
        return NoticeQueue.model_validate_json(path.read_bytes())
    except FileNotFoundError:
        return NoticeQueue()
    except (OSError, ValidationError) as error:
        log.warning("notification_history_unreadable", reason=type(error).__name__)
        return NoticeQueue()
