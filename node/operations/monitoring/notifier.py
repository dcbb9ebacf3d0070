"""Poll a node's alarms, and send notices of changes until each receiver has accepted or rejected them."""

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
from node.operations.monitoring.notices import (
    AlarmNotice,
    NoticeQueue,
    defer_notice,
    mark_delivered,
    queue_notices,
)
from node.operations.monitoring.receivers import (
    NoticeDeliveryError,
    RecipientsRefusedError,
    Send,
    build_recipient_senders,
    build_senders,
)
from node.operations.monitoring.status_sampler import StatusSampler
from node.reporting.inspection.failed_notices import (
    NoticeFailure,
    read_notice_failures,
    write_notice_failures,
)
from node.reporting.inspection.status import NodeStatus

BOOK_FILE = "notices.json"
LOOK_SECONDS = 5.0
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 5.0, 300.0

log = structlog.get_logger(__name__)


async def run_notifier(settings: NodeSettings, time_zone: str, sampler: StatusSampler) -> None:
    """Send alarm notices until cancelled; return at once if no receiver is configured."""
    if receivers := build_senders(settings.alarms, time_zone):
        path = settings.data_folder / BOOK_FILE
        single = build_recipient_senders(settings.alarms, time_zone)
        await AlarmNotifier(settings.sp, path, receivers, sampler.without_counts(), recipients=single).run()
    else:
        write_notice_failures(settings.data_folder, {})


class AlarmNotifier:
    """Sender of alarm notices, with retries. path: its state file. pause: the first retry delay.

    recipients: a mail that only some of them have accepted is retried for each of the others alone.
    """

    def __init__(
        self,
        sp: str,
        path: Path,
        receivers: dict[str, Send],
        sampler: StatusSampler,
        *,
        recipients: dict[str, Send] | None = None,
        look: float = LOOK_SECONDS,
        pause: float = PAUSE_SECONDS_MIN,
    ) -> None:
        self._sp = sp
        self._path = path
        self._receivers = receivers
        self._sampler = sampler
        self._look_seconds = look
        self._pause = pause
        self._recipients = recipients or {}
        self._failures = read_notice_failures(path.parent)
        book = _read(path)
        # A restart may have corrected the settings. A receiver without a queue gets all active alarms.
        waiting = {name: some for name, some in book.waiting.items() if some or name not in self._failures}
        self._book = book.model_copy(update={"waiting": waiting})
        self._turn = asyncio.Lock()

    async def run(self) -> None:
        """Poll the alarms and send notices until cancelled."""
        await self._note_results(dict.fromkeys(self._failures))
        async with asyncio.TaskGroup() as group:
            group.create_task(self._look(), name="alarms for people")
            for name, send in (self._receivers | self._recipients).items():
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
        deferred = {name: some for name, some in book.waiting.items() if name in self._recipients}
        book = queue_notices(book, list_current_alarms(status), self._receivers, self._sp, current_time())
        return book.model_copy(update={"waiting": book.waiting | deferred})

    async def _send(self, name: str, send: Send) -> None:
        """Send one receiver's notices in order, retrying with backoff."""
        pause = self._pause
        while True:
            waiting = self._book.waiting.get(name, ())
            if not waiting:
                await asyncio.sleep(min(1.0, self._look_seconds))
                continue
            if await self._attempt(name, send, waiting[0]):
                pause = self._pause
                await self._change(partial(mark_delivered, receiver=name, notice=waiting[0]))
            else:
                await asyncio.sleep(pause)
                pause = min(2 * pause, PAUSE_SECONDS_MAX)

    async def _attempt(self, name: str, send: Send, notice: AlarmNotice) -> bool:
        """Send a notice once, and return whether it leaves the receiver's queue."""
        refused = dict[str, NoticeDeliveryError]()
        try:
            await send(notice)
        except RecipientsRefusedError as error:
            refused = error.refused
        except NoticeDeliveryError as error:
            await self._note_results({name: error})
            return error.is_permanent
        log.info("notification_sent", by=name, about=notice.about, state=notice.state)
        for address in (one for one in refused if not refused[one].is_permanent):
            await self._change(partial(defer_notice, receiver=address, notice=notice))
        tried = (name, *self._recipients) if name == "mail" else (name,)
        await self._note_results({one: refused.get(one) for one in tried})
        return True

    async def _note_results(self, results: dict[str, NoticeDeliveryError | None]) -> None:
        """Log the receivers' failures, and keep them for `yakujo status`. None ends a failure."""
        async with self._turn:
            failures = {name: one for name, one in self._failures.items() if name not in results}
            for name, error in results.items():
                if error is not None:
                    log.warning(
                        "notification_failed", by=name, reason=str(error), again=not error.is_permanent
                    )
                    failures[name] = NoticeFailure(str(error), error.is_permanent)
            if failures != self._failures:
                try:
                    await asyncio.to_thread(write_notice_failures, self._path.parent, failures)
                    self._failures = failures
                except OSError as unsaved:
                    log.warning("notification_history_not_saved", reason=unsaved.strerror)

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
