"""A match worker finds a trade's latest result without reading the hundreds that a large block has."""

from collections.abc import Callable
from contextlib import closing
from datetime import date
from pathlib import Path
from sqlite3 import Connection

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.stores.plain_store import open_sqlite

from canonical.identifiers import Instrument
from canonical.result import BlockState, Result, Status, TradeStatus
from canonical.trade import Side, Terms
from node.core.store import outcome_table
from node.core.store.store import open_store
from node.pipeline.match_workers.recording_connection import open_recording

DAY, LAST = date(2026, 11, 20), 1_000


def build_result(position: int) -> Result:
    terms = Terms(
        side=Side.BUY, instrument=Instrument(isin="JP3633400001"), trade_date=DAY, settlement_date=DAY
    )
    return Result(
        id=f"{position:032x}",
        position=position,
        contract="matching/8",
        broker=BROKER,
        investor=INVESTOR,
        trade="T",
        status=TradeStatus.PENDING,
        terms=terms,
        block=BlockState(status=Status.UNMATCHED),
    )


def count_steps(path: Path, results: int, read: Callable[[Connection], object]) -> int:
    """Count the instructions of SQLite's virtual machine for a query about a trade with so many results."""
    open_store(path).close()
    with closing(open_sqlite(path)) as store, store:
        rows = (build_result(LAST - number) for number in range(results))
        store.executemany(
            "INSERT INTO outcome VALUES (?, ?, 'result', 'T', 'PEND', ?, '')",
            [(one.id, one.position, one.model_dump_json()) for one in rows],
        )
        store.execute("INSERT INTO said VALUES (?, ?, 'consent', NULL, '', 'sp1', x'')", (LAST + 1, INVESTOR))
    steps = list[None]()
    with closing(open_recording(path)) as connection, connection.transaction():
        read(connection)  # which plans the query
        connection.set_progress_handler(lambda: steps.append(None), 1)
        read(connection)
    return len(steps)


@pytest.mark.parametrize(
    "read",
    [
        pytest.param(lambda one: next(outcome_table.results_with_finality(one, "T")), id="latest"),
        pytest.param(lambda one: outcome_table.previous_result(one, build_result(LAST)), id="previous"),
        pytest.param(lambda one: outcome_table.change_request_before(one, "T", "consent"), id="request"),
        pytest.param(lambda one: outcome_table.last_status(one, "T"), id="status"),
    ],
)
def test_earlier_results_are_not_read(tmp_path: Path, read: Callable[[Connection], object]):
    few, many = (count_steps(tmp_path / f"{count}.db", count, read) for count in (10, 200))
    assert 0 < many < 2 * few
