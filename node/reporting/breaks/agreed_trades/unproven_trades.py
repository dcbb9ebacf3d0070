"""Run the release check for a firm that instructs by other means, while its counterparty's node may hold."""

import sqlite3
from collections.abc import Iterator
from datetime import date, timedelta

from canonical.release.finding import Finding
from canonical.result import Result
from canonical.submission import Submission
from node.core.store import decrypted_table, instruction_table, outcome_table
from node.pipeline.history.agreed_trades import states_agreement
from node.pipeline.settlement.checks.release_gate import ReleaseGate
from node.pipeline.trade_notes.clearance import FAILED_CHECK, list_answers, list_failed_checks
from node.pipeline.trade_view.trade_ids import list_halves
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade


def find_unproven_funds(view: StoreReader, trade: IndexedTrade) -> Iterator[tuple[str, Finding]]:
    """Yield account and finding of an agreed trade's unproven funds.

    If neither firm is known to instruct through Yakujo, only a trade that contradicts itself is reported.
    """
    connection, sides = view.connection, (trade.broker, trade.investor)
    results = [one for one in outcome_table.released_results(connection, trade.id) if states_agreement(one)]
    if not results or view.network_state.agreed.missing(*sides):
        return
    is_instructed = any(
        _has_instructions(view, lei, trade.id) or list_answers(connection, trade.id, lei, FAILED_CHECK)
        for lei in sides
    )
    for account, finding in ReleaseGate(view.network_state, _load_earlier).check_funds(
        connection, results[-1]
    ):
        if is_instructed or finding.is_contradiction:
            yield account, finding


def list_held_elsewhere(view: StoreReader, lei: str, today: date) -> Iterator[IndexedTrade]:
    """Yield the unsettled trades that another provider has held, and that a firm instructs by other means."""
    for name in list_failed_checks(view.connection, lei, today - timedelta(days=1)):
        if not _has_instructions(view, lei, name) and (
            trade := read_indexed_trade(view.connection, name, lei)
        ):
            yield trade


def _has_instructions(view: StoreReader, lei: str, trade: str) -> bool:
    return instruction_table.latest_position(view.connection, lei, trade) >= 0


def _load_earlier(connection: sqlite3.Connection, result: Result) -> list[Submission]:
    other = next(iter(list_halves(connection, [result.trade])[1:]), None)
    texts = outcome_table.result_texts_before(connection, result.trade, other, result.position)
    raws = dict[str, None]()
    for earlier in map(Result.model_validate_json, texts):
        sources = (*earlier.block.sources, *(one for fund in earlier.funds for one in fund.sources))
        raws |= dict.fromkeys(one.raw for one in sources)
    return [one for raw in raws for one in decrypted_table.submissions_of(connection, raw, distinct=True)]
