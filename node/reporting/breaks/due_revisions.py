"""Decide what corrected rules or calendars ask of an agreed trade: an amendment, a payment, or nothing."""

from collections.abc import Iterator
from datetime import datetime
from typing import Final, NamedTuple

from canonical.release.recalculation import Recalculation
from canonical.result import Result
from canonical.settlement.next_step import Standing
from node.consortium.network_state.market_rules import clock_for_security
from node.core.store import decrypted_table
from node.pipeline.history.trade_results import iter_results
from node.pipeline.settlement.records import load_instructions
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.recalculations import recalculate_trade
from node.reporting.inspection.store_reader import StoreReader

SETTLED_REMARK: Final = "Already settled"
"""The remark of a refusal that is no objection. Only a firm's own providers read its custodian's reports."""


class DueRevision(NamedTuple):
    """An agreed trade that the present rules or calendars would change.

    has_moved: a custodian has reported that some of it has settled. is_settled: that, or the counterparty
    says so, or its settlement date has passed. is_refused: a firm has refused this very change.
    """

    recalculation: Recalculation
    has_moved: bool
    is_settled: bool
    is_refused: bool


def find_due_revision(view: StoreReader, trade: TradeSummary, at: datetime) -> DueRevision | None:
    """Return how a trade would change at a moment; None if it would not.

    Many custodians report no settlement, so a trade past its date counts as settled. If it has failed
    instead, its instructions still have the old amounts, and the same difference will be owed.
    """
    found = recalculate_trade(view, trade)
    if found is None or not found.differs:
        return None
    clock = clock_for_security(view.register.now, trade.isin, trade.trade_date, trade.market_country)
    is_past = clock.at(at).date() > max(one.terms.settlement_date for one in (found.old, found.new))
    has_moved, remarks = _has_moved(view, trade), set(_iter_refusals(view, trade, found))
    is_settled = has_moved or is_past or SETTLED_REMARK in remarks
    if is_settled and found.new_date is not None:  # what has settled keeps its date, and so its interest
        found = recalculate_trade(view, trade, keeps_date=True)
    if found is None or not found.differs:
        return None
    return DueRevision(found, has_moved, is_settled, is_refused=bool(remarks - {SETTLED_REMARK}))


def _has_moved(view: StoreReader, trade: TradeSummary) -> bool:
    return any(
        one.standing is Standing.SETTLED or one.progress.has_moved
        for lei in (trade.broker, trade.investor)
        for records in load_instructions(view.connection, lei, trade.id).values()
        for one in records
    )


def _iter_refusals(view: StoreReader, trade: TradeSummary, found: Recalculation) -> Iterator[str]:
    """Yield the remark of each refusal of a request for this recalculation."""
    connection = view.connection
    for result in map(Result.model_validate_json, list(iter_results(connection, trade.id))):
        if result.change is None or not result.change.refused:
            continue
        request = result.block.sources[0]
        sent = (one.messages for one in decrypted_table.submissions_of(connection, request.raw))
        asked = (each for each in sent if any(one.reference == request.reference for one in each))
        if any(map(found.is_asked_by, asked)):
            answers = decrypted_table.submissions_at(connection, result.position)
            yield next((one.remarks for each in answers for one in each.messages if one.remarks), "")
