"""Find the tariff that two firms have signed, and calculate a message's funds by it."""

from datetime import date

from canonical.amounts import total
from canonical.calculation.calculation import Calculation, calculate
from canonical.calculation.deal import Deal, deal_of
from canonical.market import market_of
from canonical.message import Confirmation, InvestorCalculation
from canonical.rules import Rules
from canonical.rules.charges import Level
from canonical.rules.spread import Remainder
from canonical.trade import BlockFigures
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.rules_consent import are_rules_signed
from node.consortium.network_state.rules_history import LATEST
from node.consortium.network_state.state import NetworkState


def calculate_alone(
    state: NetworkState, message: Confirmation | InvestorCalculation, block: BlockFigures | None = None
) -> Calculation | None:
    """Calculate one message's funds; None if a charge depends on their block, and that is not given."""
    terms, funds = message.terms, message.funds
    rules = find_signed_tariff(
        state, (message.broker.lei or "", message.investor.lei or ""), terms.trade_date
    )
    if rules is None or not funds:
        return None
    network, price = state.now, funds[0].price
    rules = read_for_currency(rules, network, terms.trade_date, price.currency)
    if (market := market_of(network.markets, terms)) is not None:
        rules = market.rules_on(terms.trade_date, rules, network.calendars)
    if block is None and any(
        one and one.level is Level.BLOCK for one in (rules.commission, rules.consumption_tax, *rules.fees)
    ):
        return None
    block = block or BlockFigures(quantity=total(one.quantity for one in funds), price=price)
    security = terms.security_terms or network.security_terms.get(terms.instrument.isin or "")
    if not isinstance(deal := deal_of(terms, block, funds, security), Deal):
        return None
    found = calculate(deal, rules, Remainder.LARGER_FRACTION, calendars=network.calendars)
    return found if isinstance(found, Calculation) else None


def awaits_brokers_terms(rules: Rules, message: Confirmation | InvestorCalculation) -> bool:
    """Return whether the choice of a tariff depends on a term that an investor leaves to its broker."""
    if rules.commission is None or not isinstance(message, InvestorCalculation):
        return False
    lacks_venue = message.terms.market is None and any(one.venue for one in rules.commission.tariffs)
    return lacks_venue or (message.terms.order_format is None and rules.names_order_format)


def find_signed_tariff(state: NetworkState, sides: tuple[str, str], day: date) -> Rules | None:
    """Return the rules of a trade date, if they are readable, signed by both firms, and have a tariff."""
    if state.agreed.missing(*sides) or (rules := state.rules_for(*sides, day)).commission is None:
        return None
    return rules if are_rules_signed(state, *sides, day, LATEST) else None
