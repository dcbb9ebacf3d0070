"""Read an institution's breaks of the day from a running node."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

from node.core.store.archived_days import read_store
from node.core.store.store import STORE_FILE
from node.reporting.breaks.base.models import Today
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from scenes.nodes.scene import Node

AT = datetime(2026, 11, 20, 6, 36, tzinfo=UTC)


@contextmanager
def viewed(node: Node) -> Iterator[StoreReader]:
    connection = read_store(node.folder / STORE_FILE)
    try:
        connection.execute("BEGIN")
        yield StoreReader(node.settings, node.network, connection)
    finally:
        connection.close()


def day_of(node: Node, institution: str, at: datetime = AT) -> Today:
    with TradeIndex(node.folder) as index, viewed(node) as view:
        return summarize_day(view, index, institution, None, at)
