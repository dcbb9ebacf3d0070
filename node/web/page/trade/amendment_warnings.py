"""Warn both sides of an amendment that would not settle, before they ask for it or consent to it."""

from calendar import SATURDAY
from datetime import date
from itertools import chain
from typing import NamedTuple

from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.trade_view.dry_run import try_messages
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.available_actions import AvailableActions, would_reopen
from node.workflow.trade_actions.offers import TradeAction
from node.workflow.trade_actions.restatement import Stating


class AmendmentWarnings(NamedTuple):
    """An amendment's risks. reopens: the trade becomes a break. closed_day: it moves to no business day."""

    reopens: bool = False
    closed_day: date | None = None


def find_amendment_warnings(
    view: StoreReader, lei: str, found: AvailableActions, typed: TradeAction | None
) -> AmendmentWarnings | None:
    """Check the amendment that a user has typed, or else the counterparty's request; None without one."""
    state = found.standing
    if state is None or state.agreed is None or not (typed or state.asked):
        return None
    if typed is not None:
        reopens = try_messages(
            view.connection, view.network_state, lei, typed.groups, with_consent=True
        ).is_break
    else:
        reopens = any(would_reopen(view, lei, one) for one in found.offers)
    messages, terms = chain(*typed.groups) if typed else state.asked, state.agreed.terms
    days = {one.terms.settlement_date for one in messages if isinstance(one, Stating)}
    for day in sorted(days - {terms.settlement_date}):
        other = next(one.lei or "" for one in state.parties if one.lei != lei)
        known = MasterDataLookup(view.network_state, lei)
        calendar = known.find_calendar(other, terms, state.agreed.block.price.currency)
        if not (calendar.is_open(day) if calendar and calendar.covers(day) else day.weekday() < SATURDAY):
            return AmendmentWarnings(reopens, day)
    return AmendmentWarnings(reopens)
