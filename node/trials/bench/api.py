"""Benchmark of an API client's latency while another client keeps requesting statistics.

Both clients are separate processes that query a complete node. The quick client runs alternately alone and
beside the slow one, so that both cases meet the same machine load.
"""

import asyncio
import http.client
import multiprocessing
import time
from collections.abc import AsyncIterator, Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from multiprocessing.synchronize import Event
from pathlib import Path
from statistics import median
from threading import Thread
from typing import Annotated, Any

from pydantic import Field
from rich.console import Console

from adapters.links.http.access import generate_token, token_digest
from adapters.links.http.limits import CALLS_PER_CLIENT_MAX
from adapters.links.http.settings import HttpLinkSettings
from node.consortium.setup.settings import ApiSettings, ClientSettings, NodeSettings
from node.core.store.statements import declare
from node.core.store.store import Store, fetch_all
from node.trials.bench.pipeline import pass_through, running
from node.trials.bench.report import BenchFigures, build_table, format_figure
from node.trials.bench.scene import BenchNetwork, Messages, make_scene, settings_of
from node.trials.bench.servers import ledger_and_store, servers
from node.trials.ports import claim_ports

TRADES, QUICK_TRADES = 200, 10
REQUESTS, QUICK_REQUESTS = 50, 3
PAUSE_SECONDS = 0.02  # a client may send 50 requests a second
SLOW_PATH = "/v1/statistics"
RATIO_MAX = 2


class ApiBenchOptions(BenchFigures):
    """Options of the API benchmark. runs: rounds, each with and without the slow client.

    quick: a smoke test. folder: for temporary files; None for the system's temporary folder.
    """

    runs: Annotated[int, Field(ge=1, le=100)] = 5
    folder: Path | None = None
    quick: bool = False


class PathFigures(BenchFigures):
    """One API path's latency alone and beside the slow client: medians, and the range of the ratio."""

    path: str
    alone_milliseconds: float
    beside_milliseconds: float
    beside_to_alone_ratio: float
    lowest_ratio: float
    highest_ratio: float


class ApiBenchReport(BenchFigures):
    """The API benchmark's report. slow_answers: the slow client's responses, with their median time."""

    measured: str
    runs: int
    trades: int
    paths: tuple[PathFigures, ...]
    slow_answers: int
    slow_answer_seconds: float
    seconds: float


@dataclass(frozen=True, slots=True)
class _Client:
    """An API client's port and token."""

    port: int
    token: str

    def seconds(self, connection: http.client.HTTPConnection, path: str) -> float:
        """Time one request."""
        began = time.perf_counter()
        connection.request("GET", path, headers={"Authorization": f"Bearer {self.token}"})
        reply = connection.getresponse()
        reply.read()
        assert reply.status == http.HTTPStatus.OK, f"{path}: status {reply.status}"
        return time.perf_counter() - began

    def connection(self) -> http.client.HTTPConnection:
        """Open a new connection to the API."""
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)


async def measure_api(
    folder: Path, options: ApiBenchOptions, progress: Callable[[str], None]
) -> dict[str, Any]:
    """Run the API benchmark, and return its report's fields except the total duration."""
    trades, requests, runs = (
        (QUICK_TRADES, QUICK_REQUESTS, 1) if options.quick else (TRADES, REQUESTS, options.runs)
    )
    progress(f"a node with {trades} trades")
    async with _node(folder, trades) as (slow, quick, trade):
        paths = ("/v1/answers", f"/v1/trades/{trade}")
        found: dict[str, list[tuple[float, float]]] = {path: [] for path in paths}
        waits: list[float] = []
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:

            async def asked(path: str) -> float:
                took = await asyncio.wrap_future(process.submit(_time_requests, quick, path, requests))
                return median(took)

            await asked(paths[0])  # wait for the API process to start
            for number in range(runs):
                progress(f"round {number + 1} of {runs}")
                for path in paths:
                    alone = await asked(path)
                    async with _run_slow_client(slow, waits):
                        found[path].append((alone, await asked(path)))
    return {
        "measured": f"a client that sends one request after the other to a node, alone and beside a client"
        f" that has {CALLS_PER_CLIENT_MAX} requests for {SLOW_PATH} open all the time",
        "runs": runs,
        "trades": trades,
        "paths": tuple(_figures(path, times) for path, times in found.items()),
        "slow_answers": len(waits),
        "slow_answer_seconds": median(waits),
    }


def print_api_report(report: ApiBenchReport, console: Console) -> None:
    """Print the API benchmark's report, one row for each path."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    title = f"Median of {report.runs} rounds, {report.trades} trades; the ratio is to be at most {RATIO_MAX}"
    found = build_table(title, "path", "alone, ms", "beside the other, ms", "ratio", "range")
    for row in report.paths:
        times = format_figure(row.alone_milliseconds), format_figure(row.beside_milliseconds)
        spread = f"{format_figure(row.lowest_ratio)} to {format_figure(row.highest_ratio)}"
        found.add_row(row.path, *times, format_figure(row.beside_to_alone_ratio), spread)
    console.print(found)
    slow = f"{report.slow_answers} answers, {format_figure(report.slow_answer_seconds)} s each"
    console.print(f"the other client: {slow}", soft_wrap=True)
    console.print(f"{report.seconds:.0f} seconds in all", soft_wrap=True)


def _figures(path: str, times: list[tuple[float, float]]) -> PathFigures:
    ratios = [beside / alone for alone, beside in times]
    return PathFigures(
        path=path if path.count("/") <= 2 else f"{path.rpartition('/')[0]}/{{name}}",  # noqa: PLR2004 - /v1/answers
        alone_milliseconds=1e3 * median(alone for alone, _ in times),
        beside_milliseconds=1e3 * median(beside for _, beside in times),
        beside_to_alone_ratio=median(ratios),
        lowest_ratio=min(ratios),
        highest_ratio=max(ratios),
    )


@asynccontextmanager
async def _node(folder: Path, trades: int) -> AsyncIterator[tuple[_Client, _Client, str]]:
    """Run a node with `trades` confirmed trades; yield two API clients and a trade of both."""
    scene, (port,) = make_scene(folder, 1), claim_ports(1)
    clients = [_Client(port, generate_token()) for _ in scene.clients]
    async with AsyncExitStack() as stack:
        server = await stack.enter_async_context(servers(folder, 1))
        ledger, store = await stack.enter_async_context(ledger_and_store(folder, server, 1))
        settings = _settings(scene, folder, clients)
        link = await stack.enter_async_context(running(scene, folder, store, ledger, settings))
        await pass_through(link, store, list(Messages().pairs(trades)))
        yield clients[0], clients[1], _trade(store)


def _settings(scene: BenchNetwork, folder: Path, clients: list[_Client]) -> NodeSettings:
    """Build node settings with an extra API client for each institution."""
    own = [
        ClientSettings(
            name=f"{one.name}-api",
            institution=one.institution,
            format="canonical",  # pyright: ignore[reportArgumentType] - the form used in client files
            mappings="canonical",
            reads={"submission": "canonical"},
            link=HttpLinkSettings(token_sha256=(token_digest(client.token),)),
        )
        for one, client in zip(scene.clients, clients, strict=True)
    ]
    api = ApiSettings(port=clients[0].port)
    return settings_of(scene, folder).model_copy(update={"api": api, "clients": (*scene.clients, *own)})


def _trade(store: Store) -> str:
    query = "SELECT trade FROM outcome WHERE trade IS NOT NULL LIMIT 1"
    return str(store.read(lambda connection: fetch_all(connection, declare(query, "outcome")))[0][0])


def _time_requests(client: _Client, path: str, requests: int) -> list[float]:
    """Send `requests` requests and return the seconds of each."""
    connection, took = client.connection(), []
    for _ in range(requests):
        took.append(client.seconds(connection, path))
        time.sleep(PAUSE_SECONDS)
    connection.close()
    return took


@asynccontextmanager
async def _run_slow_client(client: _Client, waits: list[float]) -> AsyncIterator[None]:
    """Run the slow client within the context, and add its response times to `waits`."""
    context = multiprocessing.get_context("spawn")
    is_over, has_begun, told = context.Event(), context.Event(), context.SimpleQueue()
    process = context.Process(target=_ask_slowly, args=(client, is_over, has_begun, told))
    process.start()
    try:
        await asyncio.to_thread(has_begun.wait)
        yield
    finally:
        is_over.set()
        waits += await asyncio.to_thread(told.get)
        await asyncio.to_thread(process.join)


def _ask_slowly(client: _Client, is_over: Event, has_begun: Event, told: Any) -> None:
    took: list[float] = []

    def ask() -> None:
        connection = client.connection()
        try:
            while not is_over.is_set():
                took.append(client.seconds(connection, SLOW_PATH))
                has_begun.set()
        finally:  # even if the node fails, which fails the report
            has_begun.set()
            connection.close()

    threads = [Thread(target=ask) for _ in range(CALLS_PER_CLIENT_MAX)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    told.put(took)
