"""Pass one file from a client's folder to the ledger queue, with a node's link, parser and store.

    python -P one_file.py FILE MAPPINGS MESSAGE TRADES [calls]

The program prints a `FileRun` as JSON or, with "calls", the number of function calls. It also runs against
other releases' code, so it uses only names that they have since 0.9.0.
"""

import asyncio
import itertools
import json
import re
import resource
import shutil
import sqlite3
import sys
import threading
import time
from pathlib import Path
from typing import NamedTuple

from adapters.links.folder.link import build_folder_link
from adapters.links.folder.settings import FolderLinkSettings
from canonical.message import Role
from node.consortium.setup.settings import ClientSettings
from node.core.base.garbage_collection import rare_collections
from node.core.base.logs import LogLevel, configure_logging
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, Store, fetch_all
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.inbound.intake import MessageIntake
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.outbox import remove_all
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.trials.bench.scene import SP, BenchNetwork, make_scene

LOOK_SECONDS = 0.1  # more frequent looks would add to the processor time
POLL_SECONDS = 3_600  # the link finds the file at its first look, and further looks would count as calls
CLIENT = "files"
_BOXES = ("in", "out", "error", "archive")


class FileRun(NamedTuple):
    """The measurements for one file. processor: CPU seconds. memory: the process's peak, in bytes."""

    bytes: int
    seconds: float
    processor: float
    memory: int


def time_file(file: Path, mappings: str, message: str, trades: int) -> FileRun:
    """Time a file that an investor's mapping reads. The node works in the file's folder, and removes it."""
    folder, size = file.parent, file.stat().st_size
    for name in _BOXES:
        (folder / "exchange" / name).mkdir(parents=True)
    file.rename(folder / "exchange" / "in" / "file.csv")
    with rare_collections():
        costs = asyncio.run(_pass_through(folder, mappings, message, trades))
    shutil.rmtree(folder)
    return FileRun(size, *costs)


def count_calls(file: Path, mappings: str, message: str, trades: int) -> int:
    """Count the calls, with built-ins, of the threads that parse and store a file as in `time_file`.

    The main thread is left out: it waits, so its calls depend on the machine's speed.
    """
    calls = itertools.count()

    def count(_frame: object, event: str, _argument: object) -> None:
        if event in {"call", "c_call"}:
            next(calls)

    threading.setprofile(count)
    try:
        time_file(file, mappings, message, trades)
    finally:
        threading.setprofile(None)
    return next(calls)


async def _pass_through(folder: Path, mappings: str, message: str, trades: int) -> tuple[float, float, int]:
    """Return the seconds, CPU seconds and peak memory until a file's trades are queued and it is archived."""
    scene, exchange = make_scene(folder, 1), folder / "exchange"
    settings = _client(scene, exchange, mappings, message)
    clients = {CLIENT: build_client(settings, scene.network, None)}
    parser, changed = MessageParser(MasterDataIndex(scene.network)), asyncio.Event()
    async with Store(folder / SP / STORE_FILE) as store:
        inbound = MessageIntake(lambda: parser, clients, store, DeliveryRouter(SP, clients), changed=changed)
        assert isinstance(settings.link, FolderLinkSettings)
        link = build_folder_link({CLIENT: settings.link}, folder / SP / "links", inbound)
        tasks = [asyncio.create_task(job) for job in (inbound.run(), _take_all(store, changed, inbound))]
        began, processor = time.perf_counter(), time.process_time()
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
        (queued,) = store.read(
            lambda connection: fetch_all(connection, declare("SELECT COUNT(*) FROM submission", "submission"))
        )[0]
        assert queued == trades, f"{queued} of {trades} trades were queued"
    return seconds, processor, memory


async def _take_all(store: Store, changed: asyncio.Event, inbound: MessageIntake) -> None:
    """Stand in for the ledger by draining the queue."""
    while True:
        await changed.wait()
        changed.clear()
        await store.write(remove_all)
        inbound.note_published()


def _is_read(connection: sqlite3.Connection) -> bool:
    return not fetch_all(connection, declare("SELECT 1 FROM raw WHERE state = 'stored' LIMIT 1", "raw"))


def _client(scene: BenchNetwork, exchange: Path, mappings: str, message: str) -> ClientSettings:
    investor = next(each for each in scene.network.institutions if each.role is Role.INVESTOR)
    folders = {f"{name}_folder": exchange / name for name in _BOXES}
    return ClientSettings(
        name=CLIENT,
        institution=investor.lei,
        format="delimited",  # pyright: ignore[reportArgumentType] - the form used in client files
        mappings=mappings,
        reads={message: message},
        link=FolderLinkSettings.model_validate(
            {"pattern": "*.csv", "extension": "csv", "poll_seconds": POLL_SECONDS, **folders}
        ),
    )


def _peak_memory() -> int:
    """Return this process's peak memory. On Linux, getrusage would include that of its parent."""
    status = Path("/proc/self/status")
    if not status.exists():
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss  # macOS counts bytes
    peak = re.search(r"VmHWM:\s+(\d+) kB", status.read_text())
    assert peak is not None, "Linux reports it"
    return 1024 * int(peak[1])


if __name__ == "__main__":
    configure_logging(level=LogLevel.ERROR)
    measure = count_calls if sys.argv[5:] else time_file
    json.dump(measure(Path(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4])), sys.stdout)
