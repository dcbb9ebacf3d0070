"""An export that ends early leaves no connection to the trade index open."""

import asyncio
import threading
from pathlib import Path

import pytest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.page.page_views import sources_of

from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.trade_index.index import TradeIndex
from node.web.api.parameters import FundExportQuery
from node.web.api.query_runner import QueryRunner
from node.web.page.reports.api_exports import export_for_api


@pytest.fixture
def is_open(monkeypatch: pytest.MonkeyPatch) -> dict[TradeIndex, bool]:
    """Record each index that the views open, and whether it is still open."""
    states: dict[TradeIndex, bool] = {}

    class RecordedIndex(TradeIndex):
        def __init__(self, data_folder: Path, *, waits: bool) -> None:
            super().__init__(data_folder, waits=waits)
            states[self] = True

        def close(self) -> None:
            super().close()
            states[self] = False

    monkeypatch.setattr("node.web.page.shell.sources.TradeIndex", RecordedIndex)
    return states


async def test_an_export_that_is_never_streamed_closes_the_index(tmp_path: Path, is_open):
    """The server drops the stream after HEAD, and if the client has too many streams."""
    rights = AccessRights("client", INVESTOR, frozenset(Permission))
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        with QueryRunner(scene.sp2.settings, scene.sp2.network, 1, 30.0) as queries:
            await export_for_api(queries, rights, FundExportQuery())
    assert list(is_open.values()) == [False]


async def test_a_query_that_outlasts_its_export_closes_the_index(tmp_path: Path, is_open):
    """A cancelled request cannot stop the thread of its query."""
    started, released = threading.Event(), threading.Event()

    def wait_for_release(*_: object) -> bool:
        started.set()
        return released.wait(60)

    async with running(in_folder(tmp_path, MemoryLedger())) as scene, sources_of(scene.sp2) as (sources, _):
        query = asyncio.create_task(sources.ask(wait_for_release))
        assert await asyncio.to_thread(started.wait, 60)
        sources.close()
        released.set()
        assert await query
        assert list(is_open.values()) == [False]


async def test_closing_the_views_closes_an_idle_index(tmp_path: Path, is_open):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, sources_of(scene.sp2) as (sources, _):
        await sources.ask(lambda *_: None)
        assert list(is_open.values()) == [True]
        sources.close()
        assert list(is_open.values()) == [False]
