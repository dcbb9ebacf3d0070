"""Find the touches of one firm's instructions for a trade. The counterparty's instructions never count."""

import sqlite3
from collections.abc import Iterator, Sequence
from typing import Final

from canonical.result import TradeStatus
from canonical.settlement.answer import CustodianAnswer, Stage
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.settlement.would_fail import Turn, knows_best, lacking, who_acts
from canonical.trade import Terms
from node.consortium.securities.trade_market import find_euro_listing, find_stated_country
from node.core.store.instruction_table import find_row
from node.core.store.store import fetch_all
from node.pipeline.history.trade_results import filter_differing_details, find_current_result
from node.pipeline.settlement.checks.missing_details import list_failing_differences
from node.pipeline.settlement.records.holds import HoldRemedy, find_past_remedy
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.trade_notes.clearance import read_disclosures
from node.reporting.breaks.base.touch_causes import Incident, TouchCause
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.eventful_trades import PASSING
from node.reporting.trade_index.trades import IndexedTrade

_DISCLOSURE: Final = 60 * 1_000_000  # microseconds; a later answer has waited for an approval
_ANSWERS: Final = (
    "SELECT position, answer FROM custodian_answer WHERE institution = ? AND about = ? ORDER BY 1, part"
)


def list_settlement_incidents(view: StoreReader, lei: str, trade: IndexedTrade) -> Iterator[Incident]:
    """Yield the holds and objections of a firm's instructions, also of those that were replaced since."""
    store = view.connection
    for records in load_instructions(store, lei, trade.id).values():
        for place, record in enumerate(records):
            remedy = (record.hold and record.hold.remedy) or find_past_remedy(
                store, record.instruction.reference
            )
            if remedy is HoldRemedy.OTHER:
                yield Incident(TouchCause.HELD)
            elif remedy or record.standing is Standing.INCOMPLETE:
                missing = _name_missing_ssi(view, record.instruction.terms, record.instruction.net.currency)
                yield missing._replace(is_passing=_was_supplied(store, trade, records[place:]))
            if _has_objection(store, record):
                yield Incident(TouchCause.CUSTODIAN)
    if trade.status is TradeStatus.MATCH_AGREED and filter_differing_details(store, [trade.id]):
        result = find_current_result(store, trade.id)
        served = view.network_state.served_by(view.settings.sp)
        if result is not None and any(list_failing_differences(store, result, served)):
            yield _name_missing_ssi(view, result.terms, trade.currency or "")


def _name_missing_ssi(view: StoreReader, terms: Terms, currency: str) -> Incident:
    listing = find_euro_listing(terms, currency, view.network_state.securities)
    return Incident(TouchCause.MISSING_SSI, listing or find_stated_country(terms, currency))


def _was_supplied(
    store: sqlite3.Connection, trade: IndexedTrade, records: Sequence[InstructionRecord]
) -> bool:
    """Return whether the details that the first instruction lacked came without a person."""
    held, last = records[0].instruction, records[-1]
    if last.standing is Standing.INCOMPLETE or (last.hold and last.hold.remedy is HoldRemedy.DETAILS):
        return False
    first, *later = (row.position for one in records if (row := find_row(store, one.instruction.reference)))
    # A further message of the trade brought them.
    supplied = [(one, PASSING) for one in later if one > first]
    # The counterparty's node disclosed an SSI that was approved already. That cannot give the firm's own.
    if all(knows_best(field) is not held.role for field in lacking(held)):
        other = trade.investor if last.institution == trade.broker else trade.broker
        disclosed = [
            one.position for one in read_disclosures(store, trade.id, other).values() if one.ssi.side
        ]
        supplied += [(max(disclosed), _DISCLOSURE)] if disclosed else []
    times = EntryTimes(store)
    return any(times.at(one) - times.at(first) <= allowed for one, allowed in supplied)


def _has_objection(store: sqlite3.Connection, record: InstructionRecord) -> bool:
    """Return whether a custodian refused an instruction, or reported a fault that did not pass."""
    progress = record.progress
    if (
        record.standing in (Standing.REFUSED, Standing.KEPT)
        or progress.discrepancies
        or progress.state is State.REVERSED
    ):
        return True
    times, began = EntryTimes(store), None
    for position, text in fetch_all(store, _ANSWERS, record.institution, record.instruction.reference):
        statuses = CustodianAnswer.model_validate_json(text).statuses
        if began is not None and times.at(position) - began > PASSING:
            return True
        if any(one.stage in (Stage.REFUSED, Stage.FAILING) for one in statuses):
            return True
        # The earlier of two instructions is unmatched until the other arrives.
        if all(who_acts(one) is Turn.NOBODY for one in statuses):
            began = None
        elif began is None:
            began = times.at(position)
    return began is not None and record.standing is Standing.INSTRUCTED
