"""Measure Reports, `yakujo trade stats` and a blotter's comparison on a day of matched trades.

scripts/report_cost.py FOLDER [TRADES]    # FOLDER: a new one. TRADES: 10,000 by default; a tenth differ
"""

import asyncio
import resource
import shutil
import sys
import time
from collections.abc import Iterable
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path

from adapters.clock import current_time
from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.formats.fix.format import FixFormat
from adapters.link import Arrival
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.core.base.logs import LogLevel, configure_logging
from node.core.store.archived_days import read_store
from node.core.store.store import STORE_FILE
from node.pipeline.clients.blotter_folder import UNREAD, BlotterFolder, BlotterOrigin, list_received
from node.reporting.books.results import load_result
from node.reporting.books.tracker import BooksTracker
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.trials.bench.open_page import BenchPage, fill_index, open_page, with_page
from node.trials.bench.pipeline import pass_through, start_node
from node.trials.bench.scene import Messages, make_scene, settings_of
from node.trials.demo.program import find_program

FUNDS, BATCH = 2, 500
COLUMNS = {
    **{"Broker": "counterparty", "Side": "side", "ISIN": "security", "Currency": "currency"},
    **{"Date": "trade_date", "Fund": "account", "Quantity": "quantity", "Price": "price"},
}


async def measure(folder: Path, trades: int) -> None:
    """Match a day's trades, and print the cost of each report on them."""
    scene, messages = make_scene(folder, 1), Messages(FUNDS)
    broker, investor = scene.clients
    settings = settings_of(scene, folder)
    pairs = [*messages.pairs(trades - trades // 10), *messages.pairs(trades // 10, differ=True)]
    async with start_node(scene, folder, settings) as (_, store, link):
        for first in range(0, trades, BATCH):
            await pass_through(link, store, pairs[first : first + BATCH])
    fill_index(settings, scene.network)
    paged = with_page(settings, scene.network, investor.institution, folder / "paged")
    async with open_page(paged, scene.network) as page:
        for name in ("first", "later"):
            print(f"Reports, {name} view: {await asyncio.to_thread(view_reports, page):.2f} s")
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    await find_program(Path(sys.prefix)).run("trade", "stats", folder / "paged")
    print(f"trade stats: {sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before:.2f} s")
    books = settings.model_copy(update={"clients": (*scene.clients, add_blotter_client(folder, investor))})
    compare_blotter(books, scene.network, write_blotter(broker.institution, (own for _, own in pairs)))


def view_reports(page: BenchPage) -> float:
    """Load Reports until it has counted all trades, and return the page's processor seconds."""
    before = page.processor_seconds
    status = HTTPStatus.SERVICE_UNAVAILABLE.value
    while status == HTTPStatus.SERVICE_UNAVAILABLE:
        with closing(HTTPConnection("127.0.0.1", page.port)) as connection:
            connection.request("GET", "/reports", headers={"Cookie": page.cookies})
            response = connection.getresponse()
            status, _ = response.status, response.read()
    assert status == HTTPStatus.OK, status
    return page.processor_seconds - before


def add_blotter_client(folder: Path, investor: ClientSettings) -> ClientSettings:
    """Write the mapping of the asset manager's blotter, and return a client that uses it."""
    mappings = shutil.copytree(Path(__file__).parents[1] / "mappings/delimited", folder / "mappings")
    columns = "\n".join(f'{heading} = "{field}"' for heading, field in COLUMNS.items())
    (mappings / "trades.toml").write_text(
        'answer = ["result"]\nrefusal = ["refusal"]\nformat = "delimited"\nmessage = "trades"\n'
        f"[layout]\ncolumns = {list(COLUMNS)}\n[table.columns]\n{columns}"
    )
    own = {"name": "books", "institution": investor.institution, "format": "delimited", "blotter": {}}
    link = {"kind": "folder", "pattern": "*.csv", "extension": "csv"}
    link |= {f"{one}_folder": str(folder / one) for one in ("in", "out", "error", "archive")}
    return ClientSettings.model_validate(
        own | {"mappings": str(mappings), "reads": {"trades": "trades"}, "link": link}
    )


def write_blotter(broker: str, allocations: Iterable[Arrival]) -> bytes:
    """Write a row for each fund of each allocation."""
    fix, rows = FixFormat(load(get_installed_path())), [",".join(COLUMNS)]
    for trade in (one.fields for each in allocations for one in fix.decode(each.raw)):
        head, funds = f"{broker},Buy,{trade['48']},JPY,{trade['75']}", trade["78"]
        assert isinstance(funds, list), "a repeating group"
        rows += (f"{head},{fund['79']},{fund['80']},{trade['6']}" for fund in funds)
    return "\n".join((*rows, "")).encode()


def compare_blotter(settings: NodeSettings, network: Network, blotter: bytes) -> None:
    """Print the processor time to read a blotter, compare it and record the result."""
    data, lei, now = settings.data_folder, settings.clients[-1].institution, current_time()
    origin = BlotterOrigin(file="books.csv", received=now, client="books")
    BlotterFolder(data, lei).save_file(origin, blotter, UNREAD)
    with closing(read_store(data / STORE_FILE)) as store, TradeIndex(data) as index:
        store.execute("BEGIN")
        view, began = StoreReader(settings, network, store), time.process_time()
        BooksTracker(data, lei).update(view, index, now, list_received(data))
        seconds, result = time.process_time() - began, load_result(view, lei)
    assert result is not None
    assert not result.status.blotters[0].unread, result.status
    print(f"blotter: {seconds:.2f} s, with {len(result.differences)} differences")


if __name__ == "__main__":
    configure_logging(level=LogLevel.WARNING)
    top = Path(sys.argv[1]).absolute()
    top.mkdir()
    asyncio.run(measure(top, int(sys.argv[2]) if sys.argv[2:] else 10_000))
