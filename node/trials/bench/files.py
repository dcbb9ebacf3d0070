"""Benchmark of the time and memory that a large file needs from a client's folder to the ledger queue.

Each run is a separate process with a node's link, parser and store. The queue is drained at once; `yakujo
bench` measures the ledger's part.
"""

import asyncio
import multiprocessing
import re
import shutil
import sqlite3
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Annotated

from pydantic import Field
from rich.console import Console

from adapters.links.folder.link import build_folder_link
from adapters.links.folder.settings import FolderLinkSettings
from canonical.message import Role
from node.consortium.setup.settings import ClientSettings
from node.core.base.garbage_collection import rare_collections
from node.core.base.logs import LogLevel, configure_logging
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, Store, fetch_all
from node.pipeline.clients.client import Client
from node.pipeline.clients.code_lookup import MasterDataIndex
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.inbound.intake import MessageIntake
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.outbox import remove_all
from node.trials.bench.report import BenchFigures, build_table, format_figure
from node.trials.bench.scene import FUNDS, SP, BenchNetwork, make_scene

ROWS = (10_000, 100_000, 1_000_000)
MEMORY_MEGABYTES_MAX = 200
LOOK_SECONDS = 0.02
CLIENT = "files"

_COLUMNS = (
    *("取引参照番号", "処理区分", "証券会社BIC", "銘柄コード", "売買区分", "約定日", "受渡日", "合計数量"),
    *("平均単価", "ファンドコード", "数量", "手数料", "消費税", "受渡金額"),
)


class FilesOptions(BenchFigures):
    """Options of the large-file benchmark. runs: per size. quick: one run of the smallest size.

    folder: for temporary files; None for the system's temporary folder.
    """

    runs: Annotated[int, Field(ge=1, le=100)] = 5
    folder: Path | None = None
    quick: bool = False


class FileFigures(BenchFigures):
    """The results for files of one size: medians of the runs, range of speed, and peak memory.

    processor_microseconds: CPU time per row, which other programs affect less than elapsed time.
    """

    rows: int
    bytes: int
    seconds: float
    rows_per_second: float
    slowest_rows_per_second: float
    fastest_rows_per_second: float
    processor_microseconds: float
    peak_memory_megabytes: float


class FilesReport(BenchFigures):
    """The large-file benchmark's report, with one entry for each file size."""

    measured: str
    runs: int
    files: tuple[FileFigures, ...]
    seconds: float


def measure_files(folder: Path, options: FilesOptions, progress: Callable[[str], None]) -> dict[str, object]:
    """Run the large-file benchmark, and return its report's fields except the total duration."""
    runs, sizes = (1, ROWS[:1]) if options.quick else (options.runs, ROWS)
    found: dict[int, list[_Run]] = {rows: [] for rows in sizes}
    for number in range(runs):
        for rows in sizes:
            progress(f"run {number + 1} of {runs}: {rows:,} rows")
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
                found[rows].append(process.submit(_run, folder / f"{number}-{rows}", rows).result())
    return {
        "measured": f"CSV files of trades of {FUNDS} rows each, from the client's folder until every trade is"
        " read, judged and queued for the ledger; each run in a process of its own",
        "runs": runs,
        "files": tuple(_figures(rows, of_size) for rows, of_size in found.items()),
    }


def print_files_report(report: FilesReport, console: Console) -> None:
    """Print the large-file benchmark's report, one row for each size."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    title = f"Median of {report.runs} runs; at most {MEMORY_MEGABYTES_MAX} MB of memory"
    found = build_table(
        title, "rows", "MB", "seconds", "rows a second", "range", "processor, µs a row", "peak memory, MB"
    )
    for each_size in report.files:
        spread = f"{each_size.slowest_rows_per_second:,.0f} to {each_size.fastest_rows_per_second:,.0f}"
        figures = (
            each_size.bytes / 1e6,
            each_size.seconds,
            each_size.rows_per_second,
        )
        others = (
            format_figure(each_size.processor_microseconds),
            format_figure(each_size.peak_memory_megabytes),
        )
        found.add_row(f"{each_size.rows:,}", *map(format_figure, figures), spread, *others)
    console.print(found)
    console.print(f"{report.seconds:.0f} seconds in all", soft_wrap=True)


@dataclass(frozen=True, slots=True)
class _Run:
    """The measurements for one file. memory: the process's peak, in bytes."""

    bytes: int
    seconds: float
    processor: float
    memory: int


def _figures(rows: int, runs: list[_Run]) -> FileFigures:
    speeds = [rows / run.seconds for run in runs]
    return FileFigures(
        rows=rows,
        bytes=runs[0].bytes,
        seconds=median(run.seconds for run in runs),
        rows_per_second=median(speeds),
        slowest_rows_per_second=min(speeds),
        fastest_rows_per_second=max(speeds),
        processor_microseconds=1e6 * median(run.processor for run in runs) / rows,
        peak_memory_megabytes=max(run.memory for run in runs) / 1e6,
    )


def _run(folder: Path, rows: int) -> _Run:
    configure_logging(level=LogLevel.WARNING)
    with rare_collections():
        found = asyncio.run(_pass_through(folder, rows))
    shutil.rmtree(folder)
    return found


async def _pass_through(folder: Path, rows: int) -> _Run:
    """Time a file of `rows` rows until all are queued and the file is archived."""
    scene, exchange = make_scene(folder, 1), folder / "exchange"
    settings = _client(scene, exchange)
    clients = {CLIENT: Client(settings, scene.network, None)}
    parser, changed = MessageParser(MasterDataIndex(scene.network)), asyncio.Event()
    async with Store(folder / SP / STORE_FILE) as store:
        inbound = MessageIntake(lambda: parser, clients, store, DeliveryRouter(SP, clients), changed=changed)
        assert isinstance(settings.link, FolderLinkSettings)
        link = build_folder_link({CLIENT: settings.link}, folder, inbound)
        tasks = [asyncio.create_task(job) for job in (inbound.run(), _take_all(store, changed))]
        file = exchange / ".file.csv"
        size = _write(file, rows)
        began, processor = time.perf_counter(), time.process_time()
        file.rename(exchange / "in" / "file.csv")
        tasks.append(asyncio.create_task(link.run(inbound.receive)))
        while not (any(exchange.glob("archive/*")) and store.read(_is_read)):
            await asyncio.sleep(LOOK_SECONDS)
            for task in tasks:
                if task.done():
                    task.result()
        seconds, processor = time.perf_counter() - began, time.process_time() - processor
        memory = _peak_memory()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        (trades,) = store.read(
            lambda connection: fetch_all(connection, declare("SELECT COUNT(*) FROM submission", "submission"))
        )[0]
        assert trades == rows // FUNDS, f"{trades} of {rows // FUNDS} trades were queued"
    return _Run(size, seconds, processor, memory)


async def _take_all(store: Store, changed: asyncio.Event) -> None:
    """Stand in for the ledger by draining the queue."""
    while True:
        await changed.wait()
        changed.clear()
        await store.write(remove_all)


def _is_read(connection: sqlite3.Connection) -> bool:
    return not fetch_all(connection, declare("SELECT 1 FROM raw WHERE state = 'stored' LIMIT 1", "raw"))


def _client(scene: BenchNetwork, exchange: Path) -> ClientSettings:
    investor = next(each for each in scene.network.institutions if each.role is Role.INVESTOR)
    folders = {f"{name}_folder": exchange / name for name in ("in", "out", "error", "archive")}
    return ClientSettings(
        name=CLIENT,
        institution=investor.lei,
        format="delimited",  # pyright: ignore[reportArgumentType] - the form used in client files
        mappings="delimited",
        reads={"allocations": "allocations"},
        link=FolderLinkSettings.model_validate(
            {"pattern": "*.csv", "extension": "csv", "poll_seconds": 0.05, **folders}
        ),
    )


def _write(file: Path, rows: int) -> int:
    """Write trades of `FUNDS` rows each, and return the file's size."""
    with file.open("w", encoding="cp932", newline="") as opened:
        opened.write(",".join(_COLUMNS) + "\r\n")
        for trade in range(rows // FUNDS):
            block = f"T{trade:07},新規,NOMUJPJT,7203,買,2026/11/20,2026/11/25,{1_000 * FUNDS},2845.5"
            opened.writelines(f"{block},FUND{fund:02},1000,2845,284,2848629\r\n" for fund in range(FUNDS))
    return file.stat().st_size


def _peak_memory() -> int:
    """Return this process's peak memory; getrusage would include that of its parent."""
    told = re.search(r"VmHWM:\s+(\d+) kB", Path("/proc/self/status").read_text())
    assert told is not None, "Linux tells it"
    return 1024 * int(told[1])
