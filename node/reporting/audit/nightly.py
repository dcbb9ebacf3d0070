"""Run a scrub (an integrity check of the archive) once a day, at a set time in the network's time zone.

The clock is polled each minute, so the scrub runs exactly once even if the machine slept or the clock was
changed. A node that was down at that time runs the scrub when it starts.
"""

import asyncio
import sqlite3
import threading
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from contextvars import copy_context
from datetime import date, datetime, time
from functools import partial
from pathlib import Path
from typing import NoReturn
from zoneinfo import ZoneInfo

import structlog
from pydantic import ValidationError

from adapters.clock import current_time
from adapters.messages import CodedText
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.base.private_file import write_private
from node.core.store.alarms import raise_alarm
from node.core.store.store import STORE_FILE, Store, StoreError, read_store
from node.reporting.audit.scrub import Follow, OpenBlock, ScrubFinding, ScrubReport, ScrubRotation, scrub
from node.reporting.audit.scrub_verifier import build_verifier

REPORT_FILE = "scrub.json"
GENTLE_SHARE = 0.25  # fraction of the time that the scrub may use
_MINUTE = 60.0
_ONE_DAY = 1

log = structlog.get_logger(__name__)

Job = Callable[[], Awaitable[ScrubReport]]
Alarm = Callable[[ScrubReport], Awaitable[None]]


async def scrub_nightly(settings: NodeSettings, network: Network, store: Store) -> None:
    """Scrub the archive every night until cancelled, and raise an alarm on findings."""
    path = settings.data_folder / STORE_FILE

    async def job() -> ScrubReport:
        verifier = partial(build_verifier, network)
        return await scrub_in_background(path, verifier, (read_report(settings.data_folder), verifier))

    async def alarm(report: ScrubReport) -> None:
        of_store = [one for one in report.findings if one.old_day is None]
        if not of_store:
            return  # node.operations.backup.archive_alarms raises the alarm for archived days
        count, first = report.found - len(report.findings) + len(of_store), of_store[0].text
        text = CodedText("alarm_scrub", count=count, first=first)
        await store.write(lambda connection: raise_alarm(connection, "scrub", text))

    await run_nightly(settings.data_folder, settings.scrub_at, ZoneInfo(network.time_zone), job, alarm)


async def run_nightly(
    data_folder: Path,
    at: time,
    zone: ZoneInfo,
    job: Job,
    alarm: Alarm,
    *,
    clock: Callable[[], datetime] = current_time,
    minute: float = _MINUTE,
) -> NoReturn:
    """Run `job` daily at `at` in `zone`, save its report, and call `alarm` if it has findings.

    clock, minute: the current time and the polling interval in seconds; tests replace them.
    """
    last = read_report(data_folder)
    done = last.began.astimezone(zone).date() if last else None
    while True:
        now = clock().astimezone(zone)
        if is_due(now, at, done):
            done = now.date()
            await _scrubbed(data_folder, job, alarm)
        await asyncio.sleep(minute)


def is_due(now: datetime, at: time, done: date | None) -> bool:
    """Return whether today's scrub is due. now: local time. done: the date of the last run.

    A last run dated tomorrow (the clock was set back over midnight) counts as done. A date further ahead
    comes from a wrong clock, and is ignored.
    """
    ahead = (done - now.date()).days if done is not None else None
    return now.time() >= at and (ahead is None or ahead < 0 or ahead > _ONE_DAY)


def read_report(data_folder: Path) -> ScrubReport | None:
    """Read the report of the last nightly scrub; None if there is none."""
    try:
        return ScrubReport.model_validate_json((data_folder / REPORT_FILE).read_bytes())
    except (OSError, ValidationError):
        return None


class _EndedError(Exception):
    """Raised to abandon a scrub when the node stops."""


Reader = Callable[[sqlite3.Connection], tuple[OpenBlock, Follow]]
"""Factory for the callbacks that decode and verify blocks, given the scrub's connection."""
ReaderFrom = Callable[[sqlite3.Connection, int], tuple[OpenBlock, Follow]]
"""A Reader for the blocks from a ledger position on."""


async def scrub_in_background(
    path: Path, reader: Reader, in_turn: tuple[ScrubReport | None, ReaderFrom] | None = None
) -> ScrubReport:
    """Scrub a store in a throttled thread. Raises StoreError.

    in_turn: read only the archived days that follow those of this report. On cancellation, wait until the
    thread has released the store, so that the caller can close it.
    """
    ended = threading.Event()
    reading: list[sqlite3.Connection] = []

    def rest(seconds: float) -> None:
        if ended.wait(seconds * (1 / GENTLE_SHARE - 1)):
            raise _EndedError

    def work() -> ScrubReport:
        with closing(read_store(path)) as connection:
            reading.append(connection)
            open_block, follow = reader(connection)
            rotation = in_turn and ScrubRotation(in_turn[0])
            later = in_turn and partial(in_turn[1], connection)
            return scrub(
                connection, open_block, follow=follow, rest=rest, rotation=rotation, verifier_at=later
            )

    working = asyncio.get_running_loop().run_in_executor(None, copy_context().run, work)
    try:
        return await asyncio.shield(working)
    except asyncio.CancelledError:
        ended.set()
        for connection in tuple(reading):
            with suppress(sqlite3.ProgrammingError):  # already closed
                connection.interrupt()
        await asyncio.wait([working])
        working.exception()  # retrieve the expected exception, so that asyncio does not log it
        raise


async def _scrubbed(data_folder: Path, job: Job, alarm: Alarm) -> None:
    """Run the scrub and save its report. A failure to run counts as a finding."""
    try:
        report = await job()
    except (StoreError, OSError, sqlite3.Error) as error:
        report = _not_done(str(error))
    try:
        await asyncio.to_thread(partial(write_private, data_folder / REPORT_FILE, _as_json(report)))
    except OSError as error:
        log.warning("scrub_report_not_saved", reason=error.strerror)
    if not report.found:
        log.info("scrub", blocks=report.blocks, entries=report.entries, seconds=report.seconds)
        return
    first = report.findings[0]
    log.error("scrub_found_damage", findings=report.found, sequence=first.sequence, first=first.text)
    await alarm(report)


def _as_json(report: ScrubReport) -> bytes:
    return report.model_dump_json(indent=2).encode()


def _not_done(reason: str) -> ScrubReport:
    finding = ScrubFinding(sequence=None, text=f"the store cannot be read: {reason}")
    nothing = ScrubReport(
        began=current_time(), seconds=0, blocks=0, entries=0, bytes=0, messages=0, findings=(), found=1
    )
    return nothing.model_copy(update={"findings": (finding,)})
