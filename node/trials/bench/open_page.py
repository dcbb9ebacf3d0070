"""The web page of a benchmarked node, in its own process as under a daemon."""

import asyncio
import pickle
import subprocess
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path

import psutil

from adapters.child_process import PYTHON_STOP_SECONDS, python_command
from node.consortium.network.network_file import Network
from node.consortium.setup.node_folder import NODE_FILE, write_node, write_toml_data
from node.consortium.setup.page_settings import PageSettings
from node.consortium.setup.settings import NodeSettings, load_settings
from node.core.store.archived_days import read_store
from node.core.store.store import STORE_FILE
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.trials.ports import claim_ports
from node.workflow.users.sessions import PageSessions, Way

HOST = "127.0.0.1"
SECONDS_MAX = 120.0
READER = "reader"
MEGABYTE = 1_000_000


@dataclass(slots=True)
class BenchPage:
    """A benchmarked page's server process. opened_processor_seconds: of the first view after a cold start."""

    process: psutil.Process
    port: int
    cookies: str = ""
    opened_processor_seconds: float = 0.0

    @property
    def processor_seconds(self) -> float:
        """The CPU time that the page's process has used so far."""
        times = self.process.cpu_times()
        return times.user + times.system

    def fetch(self, path: str) -> None:
        """Request a path of the page. Raises ConnectionError if it answers with an error."""
        with _connected(self.port) as connection:
            connection.request("GET", path, headers={"Cookie": self.cookies})
            reply = connection.getresponse()
            reply.read()
        if reply.status >= HTTPStatus.BAD_REQUEST:
            raise ConnectionError(f"the page answers {reply.status}")


def with_page(settings: NodeSettings, network: Network, institution: str, folder: Path) -> NodeSettings:
    """Write a node folder with the web page enabled and one user; return its settings."""
    (port,) = claim_ports(1)
    paged = settings.model_copy(update={"page": PageSettings(port=port)})
    (folder / "keys").mkdir(parents=True)
    write_node(folder, network, paged, "")
    add_reader(folder, institution)
    return load_settings(folder / NODE_FILE)


def add_reader(folder: Path, institution: str) -> None:
    """Add the user as whom a benchmark signs in to a node folder."""
    (folder / "people").mkdir(mode=0o700)
    write_toml_data(folder / "people" / f"{READER}.toml", {"full_name": "Reader", "institution": institution})


def fill_index(settings: NodeSettings, network: Network) -> float:
    """Bring the index up to date, and return the CPU time used."""
    began = time.thread_time()
    with TradeIndex(settings.data_folder) as index:
        is_whole = False
        while not is_whole:
            with closing(read_store(settings.data_folder / STORE_FILE)) as store:
                store.execute("BEGIN")
                is_whole = index.catch_up(StoreReader(settings, network, store), 1).is_whole
    return time.thread_time() - began


@asynccontextmanager
async def open_page(settings: NodeSettings, network: Network) -> AsyncIterator[BenchPage]:
    """Serve the web page within the context, and time its first view."""
    assert settings.page is not None
    port = settings.page.port
    with _served(settings, network) as process:
        page = BenchPage(psutil.Process(process.pid), port)
        await asyncio.to_thread(_wait_for, port, process)
        cookie = PageSessions(settings.data_folder).begin(READER, Way.ADDRESS)
        page.cookies = f"yakujo-{port}={cookie}; language=en"
        before = page.processor_seconds
        await asyncio.to_thread(page.fetch, "/")
        page.opened_processor_seconds = page.processor_seconds - before
        yield page


@contextmanager
def _served(settings: NodeSettings, network: Network) -> Iterator[subprocess.Popen[bytes]]:
    """Start the page's process as node.web.page.child does, discarding its log."""
    command, environment = python_command("node.web.page.server")
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=environment
    ) as process:
        assert process.stdin is not None
        try:
            process.stdin.write(pickle.dumps((settings, network.model_dump_json())))
            process.stdin.flush()
            yield process
            process.stdin.close()
            with suppress(subprocess.TimeoutExpired):
                process.wait(PYTHON_STOP_SECONDS)
        finally:
            process.kill()


def _wait_for(port: int, process: subprocess.Popen[bytes]) -> None:
    until = time.monotonic() + SECONDS_MAX
    while True:
        with suppress(OSError), _connected(port) as connection:
            connection.connect()
            return
        if process.poll() is not None or time.monotonic() > until:
            raise TimeoutError(
                "the web page's process did not start: run the benchmark again when the machine is less busy"
            )
        time.sleep(0.05)


def _connected(port: int) -> closing[HTTPConnection]:
    return closing(HTTPConnection(HOST, port, timeout=SECONDS_MAX))
