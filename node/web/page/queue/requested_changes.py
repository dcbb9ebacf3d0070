"""Today's columns for a request to amend an agreed trade: its main change, as the consent shows it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import chain
from typing import Final

from canonical.amounts import plain, total
from node.consortium.setup.page_settings import Act
from node.pipeline.history.trade_results import read_progress
from node.reporting.breaks.base.open_trade import OTHER
from node.reporting.breaks.base.queue_models import ColumnValues, QueueItem
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.trade.change_tables import sum_net_change
from node.workflow.trade_actions.offers import PartyTradeState, TradeAction
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.trade_actions.preview import FigureChange, list_changes

READ_MAX: Final = 100  # new requests in one reading of the queue; the others follow in later ones
_TERMS: Final = ("side", "instrument", "currency", "quantity", "price", "trade_date", "settlement_date")


class RequestedChanges:
    """Reader of one firm's pending amendments, which reads each only once. Not thread-safe."""

    def __init__(self, institution: str) -> None:
        self._institution = institution
        self._known: dict[tuple[str, object], ColumnValues | None] = {}

    def fill_columns(self, view: StoreReader, items: Sequence[QueueItem]) -> Iterator[QueueItem]:
        """Yield the items, those of an amendment with their columns."""
        trades = [one.key for one in items if one.is_amendment and one.trade]
        progress = read_progress(view.connection, trades) if trades else {}
        stamps = [(name, progress.get(name)) for name in trades]
        self._known = {one: self._known[one] for one in stamps if one in self._known}
        for stamp in [one for one in stamps if one not in self._known][:READ_MAX]:
            try:
                if (state := load_party_state(view, self._institution, stamp[0])) is not None:
                    self._known[stamp] = _compare_request(state)
            except ValueError as error:  # such as an amount with too many digits
                view.report_error(
                    f"reading the request of trade {stamp[0]}", "Today lacks its figures", error
                )
                self._known[stamp] = None
        for item in items:
            values = self._known.get((item.key, progress.get(item.key)))
            yield item if values is None else item.model_copy(update={"columns": values})


def _compare_request(state: PartyTradeState) -> ColumnValues | None:
    """Compare the agreed and the requested value. The latter is in the column of the firm that asks."""
    is_own = not state.asked
    if is_own:
        own = tuple(chain.from_iterable(state.own_groups))
        state = replace(state, role=OTHER[state.role], their_messages=own, asked=state.requested)
    changes = list_changes(state, TradeAction(Act.CONSENT, (), revised=state.adopted))
    if (values := _select_change(changes)) is None:
        return None
    if is_own:
        return replace(values, yours=values.theirs, theirs=values.yours, captions=("requested", "agreed"))
    return replace(values, captions=("agreed", "requested"))


def _select_change(changes: Sequence[FigureChange]) -> ColumnValues | None:
    """Choose a term, from which the amounts follow; else the net amounts in total; else the first change."""
    term = next((one for field in _TERMS for one in changes if one.field == field), None)
    nets = [one for one in changes if one.account and one.field == "net"]
    if term is None and nets and sum_net_change(changes) is not None:
        before = total(Decimal(one.before or 0) for one in nets)
        after = total(Decimal(one.after or 0) for one in nets)
        return ColumnValues("net", plain(before), plain(after), nets[0].account, _count_funds(nets) - 1)
    if (first := term or next(iter(changes), None)) is None:
        return None
    more = _count_funds([one for one in changes if one.field == first.field]) - 1
    return ColumnValues(first.field, first.before, first.after, first.account, more)


def _count_funds(changes: Sequence[FigureChange]) -> int:
    return len({one.account for one in changes})
