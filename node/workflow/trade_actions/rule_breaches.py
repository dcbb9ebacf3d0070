"""Find the figures that an action would send or agree to, although they break the agreed rules."""

from collections.abc import Iterator
from decimal import Decimal
from itertools import chain
from typing import Final, NamedTuple

from adapters.clock import current_time
from canonical.amounts import total
from canonical.release.tariff_departures import TariffComparison, compare_with_tariff
from node.consortium.setup.page_settings import Act
from node.pipeline.terms.tariff_amounts import calculate_alone, find_signed_tariff
from node.pipeline.trade_view.dry_run import try_messages
from node.reporting.breaks.open_trades.open_trade_reader import read_open_trade
from node.reporting.breaks.open_trades.reasons import CHARGES, CauseFinding, classify_cause, is_wrong
from node.reporting.breaks.open_trades.signed_tariff import calculate_by_tariff
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade
from node.workflow.trade_actions.offers import ACCEPTING, PartyTradeState, TradeAction
from node.workflow.trade_actions.preview import list_own_after
from node.workflow.trade_actions.restatement import Calculated, figures_by_account

_BY_RULES = (CauseFinding.OFF_RULES, CauseFinding.FEE_MISSING, CauseFinding.FEE_EXTRA, CauseFinding.EXPLAINED)
_ADOPTING: Final = (*ACCEPTING, Act.PAIR, Act.CONSENT)


class RuleBreaches(NamedTuple):
    """An action's breaches of the rules. departures: the funds whose charges are not the signed tariff's.

    adopted: the fields in which it takes over counterparty figures that break the rules.
    """

    adopted: tuple[str, ...] = ()
    departures: tuple[TariffComparison, ...] = ()

    @property
    def fields(self) -> tuple[str, ...]:
        """All fields that break the rules; empty if the action follows them."""
        return tuple(dict.fromkeys((*self.adopted, *(one.field for one in self.departures))))

    @property
    def excess(self) -> Decimal:
        """The amount that the funds are charged beyond the tariff; negative if they are charged less."""
        return total(one.excess for one in self.departures)


def find_rule_breaches(view: StoreReader, state: PartyTradeState, offer: TradeAction) -> RuleBreaches:
    """Check the figures that an action leaves a trade with. Every screen and the API show the result."""
    if offer.act not in (*_ADOPTING, Act.CORRECT):
        return RuleBreaches()
    lei = getattr(offer.groups[0][0], state.role.value).lei
    if (trade := read_indexed_trade(view.connection, state.trade, lei)) is None:
        return RuleBreaches()
    departures = _list_departures(view, lei, trade, state, offer)
    if offer.act is Act.CORRECT:
        return RuleBreaches(departures=departures)
    fields = (*_iter_diagnosed(view, lei, trade), *(one.field for one in departures))
    return RuleBreaches(tuple(dict.fromkeys(fields)), departures)


def _list_departures(
    view: StoreReader, lei: str, trade: IndexedTrade, state: PartyTradeState, offer: TradeAction
) -> tuple[TariffComparison, ...]:
    """Compare with the tariff after a dry run, since the action may change quantities and prices too."""
    if find_signed_tariff(view.network_state, (trade.broker, trade.investor), trade.trade_date) is None:
        return ()
    is_request = state.is_agreed and offer.act is Act.CORRECT
    run = try_messages(view.connection, view.network_state, lei, offer.groups, with_consent=is_request)
    calculation = calculate_by_tariff(view, trade, run)
    messages = _list_resulting(state, offer)
    if calculation is not None:
        funds = offer.funds if state.is_agreed else [fund for one in messages for fund in one.funds]
        any_price = run.agrees and not state.waits  # it must not show whether typed figures are withheld ones
        compared = list(compare_with_tariff(funds, calculation, any_price=any_price))
    else:  # such as the first of several single confirmations
        alone = ((one.funds, calculate_alone(view.network_state, one)) for one in messages)
        compared = [one for funds, found in alone if found for one in compare_with_tariff(funds, found)]
    return tuple(one for one in compared if one.departs)


def _list_resulting(state: PartyTradeState, offer: TradeAction) -> list[Calculated]:
    """List the messages whose figures an action settles. In an open trade these include the matched funds."""
    if state.is_agreed:
        sides = [state.asked or tuple(chain(*offer.groups))]
    else:
        sides = (
            [state.their_messages]
            if offer.act in ACCEPTING
            else [list_own_after(state, offer), state.their_messages]
        )
    return [one for one in next(filter(figures_by_account, sides), ()) if isinstance(one, Calculated)]


def _iter_diagnosed(view: StoreReader, lei: str, trade: IndexedTrade) -> Iterator[str]:
    """Yield the fields in which the last result blames the counterparty, by rules that still apply."""
    found = read_open_trade(view, lei, trade, current_time())
    for one in (cause for each in (found.diagnosis, found.unaffirmed) if each for cause in each.causes):
        is_current = not (found.tariff.is_outdated and one.field in CHARGES)
        theirs = one.investor if lei == found.broker else one.broker
        if is_current and classify_cause(one) in _BY_RULES and is_wrong(one, theirs):
            yield one.field
