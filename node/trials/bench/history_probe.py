"""One run of the history benchmark on an aged node: a backup, a business day, and a restore.

Each run has a fresh process, so that the start and the memory are those of a daemon. Times are processor time
in milliseconds, without the interpreter's imports.
"""

import asyncio
import os
import shutil
import time
from collections.abc import Awaitable, Callable
from datetime import datetime
from functools import partial
from pathlib import Path
from statistics import median
from typing import Final
from zoneinfo import ZoneInfo

import psutil
from structlog.testing import capture_logs

from adapters.messages import CodedText
from node.consortium.network.loader import load_network
from node.consortium.setup.data_folder import server_folder
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import NodeSettings, load_settings
from node.core.base.garbage_collection import rare_collections
from node.core.store.alarms import clear_alarm, raise_alarm
from node.daemon.catch_up import catch_up
from node.daemon.compose import DEFAULT_INTERVALS
from node.daemon.usage_records import update_counts
from node.operations.backup.create import take_backup
from node.operations.backup.locator_copies import LAG_SHARE, RECORD_FILE
from node.operations.backup.restore import restore_node_folder
from node.operations.backup.vault import KEYS_KEPT, Vault
from node.operations.monitoring.notices import AlarmNotice
from node.operations.monitoring.notifier import AlarmNotifier
from node.operations.monitoring.status_sampler import StatusSampler
from node.operations.recovery.backup_start import restore_node_store
from node.reporting.inspection.heartbeat import delete_heartbeat, read_heartbeat
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import open_reader
from node.trials.bench.aged_node import ARCHIVE, VAULT, pass_day, run_bench_node, wait_for_keys
from node.trials.bench.open_page import MEGABYTE, fill_index, open_page
from node.trials.bench.pipeline import RUN_SECONDS_MAX, RunningNode

REPEATS: Final = 7  # of the status and the notice, which take milliseconds
WARM_UP: Final = 8  # messages that are not timed: they load the mappings and make the day's secrets


def probe_node(node: Path, messages: int, after: int) -> dict[str, float]:
    """Measure an aged node. after: a number above that of all its trades."""
    settings, scratch = load_settings(node / NODE_FILE), node.with_name("scratch")
    vault = scratch / VAULT
    with rare_collections():
        figures = _time_backups(settings, node, vault)
        figures |= asyncio.run(_run_day(settings, messages, after))
        figures["restore"] = _restore(settings, vault, scratch / "restored")
    shutil.rmtree(scratch)
    return figures


def _time_backups(settings: NodeSettings, node: Path, vault: Path) -> dict[str, float]:
    """Time a backup that copies the locator, and tonight's. The nightly figure is the mean of a cycle."""
    records = {path: path.read_bytes() for path in settings.data_folder.glob(f"{RECORD_FILE}-*")}
    times = []
    for must_copy in (True, False):
        # Each backup adds to the vault as it was before the last night.
        shutil.rmtree(vault, ignore_errors=True)
        shutil.copytree(node.with_name(VAULT), vault, copy_function=os.link)
        for path in records if must_copy else ():
            path.unlink()
        began = _processor_ms()
        take_backup(settings, node, vault, None)
        times.append(_processor_ms() - began)
        for path, content in records.items():
            path.write_bytes(content)
    (longest, tonight), days = times, len(list(node.with_name(ARCHIVE).iterdir()))
    return {"backup": tonight + (longest - tonight) * min(1, LAG_SHARE / days), "longest_backup": longest}


def _processor_ms() -> float:
    """Return the processor time of this process and its children, such as the nats-server."""
    own = psutil.Process()
    ended = own.cpu_times()
    running = sum(sum(child.cpu_times()[:2]) for child in own.children())
    return 1e3 * float(time.process_time() + ended.children_user + ended.children_system + running)


async def _run_day(settings: NodeSettings, messages: int, after: int) -> dict[str, float]:
    network = load_network(settings.network_file)
    today = datetime.now(ZoneInfo(network.time_zone)).date()
    delete_heartbeat(settings.data_folder)
    began = _processor_ms()
    async with run_bench_node(settings, DEFAULT_INTERVALS) as running:
        figures = {"start": _processor_ms() - began}
        await wait_for_keys(running.store, today)
        await pass_day(running, today, WARM_UP, after=after)
        seconds = await pass_day(running, today, messages, after=after + WARM_UP)
        figures["message"] = 1e3 * seconds / (messages // 2 * 2)
        figures["memory"] = psutil.Process().memory_full_info().uss / MEGABYTE
        await update_counts(running.store, settings.data_folder, settings.sp)
        figures["status"] = await _median(lambda: asyncio.to_thread(_time_status, settings))
        with capture_logs():  # its alarms are not real
            figures["notice"] = await _median(partial(_time_notice, running))
        await asyncio.to_thread(fill_index, settings, network)
        async with open_page(settings, network) as page:
            figures["first_view"] = 1e3 * page.opened_processor_seconds
    return figures


async def _median(measure: Callable[[], Awaitable[float]]) -> float:
    return median([await measure() for _ in range(REPEATS)])


def _time_status(settings: NodeSettings) -> float:
    began = time.thread_time()
    with open_reader(settings) as view:
        read_node_status(view)
    return 1e3 * (time.thread_time() - began)


async def _time_notice(running: RunningNode) -> float:
    """Return the processor time from raising an alarm until a receiver has its notice."""
    settings, received, key = running.settings, asyncio.Event(), f"benchmark/{time.monotonic_ns()}"

    async def receive(notice: AlarmNotice) -> str:
        if notice.about == key:
            received.set()
        return "received"

    book, sampler = settings.data_folder / "bench-notices.json", StatusSampler(settings).without_counts()
    notifier = AlarmNotifier(settings.sp, book, {"bench": receive}, sampler, look=0.02)
    async with asyncio.timeout(RUN_SECONDS_MAX), asyncio.TaskGroup() as group:
        while read_heartbeat(settings.data_folder) is None:  # noqa: ASYNC110 - a file has no event
            await asyncio.sleep(0.05)
        began, text = time.process_time(), CodedText("alarm_sealing_failed", reason="a benchmark")
        await running.store.write(partial(raise_alarm, key=key, text=text))
        task = group.create_task(notifier.run(), name="notices")
        await received.wait()
        seconds = time.process_time() - began
        task.cancel()
    await running.store.write(partial(clear_alarm, key=key))
    return 1e3 * seconds


def _restore(settings: NodeSettings, vault: Path, folder: Path) -> float:
    """Restore the backup and replay the day since. The archived days are still there, on their own disk."""
    (key,) = (settings.data_folder / KEYS_KEPT).iterdir()
    began = _processor_ms()
    written = restore_node_folder(Vault(vault, key.read_bytes()), None, folder)
    restored = load_settings(folder / NODE_FILE)
    report = restore_node_store(restored)
    took = _processor_ms() - began
    assert not written.findings, written.findings
    assert report.backup_sequence is not None, report.backup_not_used
    shutil.copytree(server_folder(settings), server_folder(restored))  # in place of the other members
    began = _processor_ms()
    head = asyncio.run(catch_up(restored, lambda *_: None))
    assert head.sequence > report.backup_sequence, "the day's blocks were replayed"
    return took + _processor_ms() - began
