"""Find the counterparty's figures that an action would adopt although they break the agreed rules."""

from collections.abc import Iterator

from adapters.clock import current_time
from node.consortium.network_state.rules_consent import are_rules_signed
from node.consortium.network_state.rules_history import LATEST
from node.consortium.setup.page_settings import Act
from node.pipeline.trade_view.dry_run import calculate_trade
from node.reporting.breaks.open_trade_reader import read_open_trade
from node.reporting.breaks.reasons import CauseFinding, classify_cause, is_wrong
from node.reporting.breaks.recalculations import recalculate_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade
from node.web.trade_actions.offers import ACCEPTING, TradeAction

_BY_RULES = (CauseFinding.OFF_RULES, CauseFinding.FEE_MISSING, CauseFinding.FEE_EXTRA, CauseFinding.EXPLAINED)


def list_rule_breaches(view: StoreReader, lei: str, trade: str, offer: TradeAction) -> tuple[str, ...]:
    """Name the fields in which the figures that a firm would accept depart from the rules."""
    is_adopting = offer.act in (*ACCEPTING, Act.PAIR, Act.CONSENT)
    if not is_adopting or (listed := read_indexed_trade(view.connection, trade, lei)) is None:
        return ()
    found = read_open_trade(view, lei, listed, current_time())
    causes = (one for each in (found.diagnosis, found.unaffirmed) if each for one in each.causes)
    fields = [
        one.field
        for one in causes
        if classify_cause(one) in _BY_RULES
        and is_wrong(one, one.investor if lei == found.broker else one.broker)
    ]
    sides, state = (found.broker, found.investor), view.register
    is_signed = not state.agreed.missing(*sides) and are_rules_signed(state, *sides, found.trade_date, LATEST)
    if is_signed and state.rules_for(*sides, found.trade_date).commission is not None:
        fields += _check_commission(view, listed, offer)
    return tuple(dict.fromkeys(fields))


def _check_commission(view: StoreReader, trade: IndexedTrade, offer: TradeAction) -> Iterator[str]:
    """Compare with the signed tariff: the matching diagnoses nothing while only one side has figures."""
    calculation = calculate_trade(view.connection, view.register, trade.id)
    due = {(one.account, one.quantity, one.price): one for one in (calculation.funds if calculation else ())}
    corrected = recalculate_trade(view, trade)  # an agreed trade is calculated by the rules that it keeps
    parts = corrected.new.parts if corrected is not None and corrected.differs else ()
    revised = {(one.figures.account, one.figures.quantity, one.figures.commission) for one in parts}
    if any(
        due.get((one.account, one.quantity, one.price), one).commission != one.commission
        and (one.account, one.quantity, one.commission) not in revised
        for one in offer.funds
    ):
        yield "commission"
