"""Mark the trades whose history may have a touch, so that nobody has to read the history of all others.

A mark only selects: node.reporting.breaks.touches.trade_touches decides what counts, and for which firm.
"""

import json
import sqlite3
from collections.abc import Sequence
from datetime import time
from typing import Final

from canonical.result import TradeStatus
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.network_state.market_rules import clock_for_security
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.trade_results import filter_exceptional
from node.pipeline.settlement.records.holds import WAS_HELD
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index_entry import IndexEntry, LedgerTimeCache

PASSING: Final = 15 * 60 * 1_000_000
"""The microseconds that firms' systems and nodes get to end a state without a person."""

_WITH_INSTRUCTION: Final = f"""SELECT value ->> 0 FROM json_each(?) AS asked WHERE EXISTS (
    SELECT 1 FROM instruction WHERE institution IN (asked.value ->> 1, asked.value ->> 2)
    AND trade = asked.value ->> 0 AND (standing NOT IN ('instructed', 'settled') OR {WAS_HELD} OR EXISTS (
        SELECT 1 FROM custodian_answer AS answered, json_each(answered.answer, '$.statuses') AS status
        WHERE answered.institution = instruction.institution AND about = instruction.reference
        AND status.value ->> 'stage' NOT IN ('accepted', 'processing', 'matched'))))
"""  # noqa: S608 - a constant


def filter_eventful(view: StoreReader, entries: Sequence[IndexEntry]) -> set[str]:
    """Return the trades that had a break, a hold or an objection, or that changed after their day."""
    store, trades = view.connection, [one.summary for one in entries]
    sides = json.dumps([(one.id, one.broker, one.investor) for one in trades])
    rows = fetch_all(store, declare(_WITH_INSTRUCTION, "instruction", texts=1), sides)
    found = {name for (name,) in rows} | filter_exceptional(store, (one.id for one in trades))
    times = LedgerTimeCache(store)
    for entry in entries:
        trade = entry.summary
        changed = times.at(trade.changed) if trade.changed is not None else 0
        # A cancelled trade's summary no longer says when it began.
        has_waited = changed > entry.since + PASSING or trade.status is TradeStatus.CANCELLED
        if entry.would_fail or (has_waited and changed > find_day_end(view, trade)):
            found.add(trade.id)
    return found


def find_day_end(view: StoreReader, trade: TradeSummary) -> int:
    """Return the end of a trade's date in its market, in microseconds since 1970."""
    clock = clock_for_security(view.network_state.now, trade.isin, trade.trade_date, trade.market_country)
    return to_microseconds(clock.moment(trade.trade_date, time.max))


def write_mark(index: sqlite3.Connection, number: int, day: int | None) -> None:
    """Mark a trade under a new version. day: its trade date; None removes the mark."""
    if day is None:
        index.execute("DELETE FROM eventful WHERE number = ?", (number,))
    else:
        index.execute("INSERT OR REPLACE INTO eventful VALUES (?, ?, random())", (number, day))
