"""Recalculate agreed trades by the rules and calendars in force now, or by a draft of new rules.

A trade that no corrected tariff covers keeps its amounts. An amount in a settlement currency follows at the
agreed rate. Without a rate, or if a bond's new accrued interest cannot be calculated, the firm must send a
replacement itself. Amounts that the firms have left to the calculation stay with it. Otherwise the request
replaces the firm's messages, or adopts the calculation if these cannot hold the new figures.

A trade that was open at the correction and is agreed afterwards is listed too, unless its amounts are less
than half of the correction away from the new ones, as with another rounding. A commission that follows
neither tariff, such as a waived one, is listed, but the bulk review does not tick it in advance.
"""

from functools import partial
from typing import Final

from canonical.agreed.record import AgreedTrade
from canonical.market import market_of
from canonical.release.recalculation import Recalculation, recalculate
from canonical.release.signed_rules import TradeRules
from canonical.rules import Rules
from node.consortium.network.network_file import Network
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.rules_history import LATEST
from node.consortium.network_state.state import NetworkState
from node.pipeline.history.agreed_trades import find_agreed, list_revisions
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.inspection.store_reader import StoreReader

_DEFAULT_CYCLE: Final = Rules().settlement


def recalculate_trade(
    view: StoreReader, trade: TradeSummary, draft: Rules | None = None, *, keeps_date: bool = False
) -> Recalculation | None:
    """Compare a trade with the present rules, or with a draft, under the present calendars.

    Return None if it is not agreed, or if this node cannot read its rules. Without a draft, also if neither
    its rules nor a calendar have changed since its first message. keeps_date: revise only the amounts.
    """
    state, which = view.network_state, (trade.broker, trade.investor)
    if state.agreed.missing(*which):
        return None
    first = state.at(trade.opened)  # the firms worked out the settlement date by its calendars
    if draft is None and not has_revised_rules(state, trade) and state.calendar_history[-1][0] < trade.opened:
        return None
    if (record := find_agreed(view.connection, trade.id)) is None:
        return None
    kept = state.rules_for(*which, record.terms.trade_date, record.rules_as_of)
    latest = draft or state.rules_for(*which, record.terms.trade_date)
    new = _complete_rules(state, record, latest, state.public)
    revise = partial(recalculate, record, new=new, superseded=_list_superseded(view, trade, record))
    found = revise(_complete_rules(state, record, kept, first), keeps_date=keeps_date)
    last = state.at(record.position)
    if not (keeps_date or found.new_date) and last.calendars not in (first.calendars, state.public.calendars):
        return revise(_complete_rules(state, record, kept, last))  # a second correction
    return found


def has_revised_rules(state: NetworkState, trade: TradeSummary) -> bool:
    """Return whether other rules have been signed for a trade since its first message."""
    which = (trade.broker, trade.investor)
    return len({state.agreed.find_version(which, trade.trade_date, at) for at in (trade.opened, LATEST)}) > 1


def _list_superseded(view: StoreReader, trade: TradeSummary, record: AgreedTrade) -> list[TradeRules]:
    """List the rules that were replaced between a trade's first message and its first agreement.

    They no longer count once a revision has had the corrected amounts: any others are then deliberate.
    """
    state, which, day = view.network_state, (trade.broker, trade.investor), record.terms.trade_date
    signed = [at for at, _ in state.agreed.versions(*which) if trade.opened <= at < record.rules_as_of]
    if not signed:
        return []

    def read_rules(position: int) -> TradeRules:
        rules = state.rules_for(*which, day, position)
        return _complete_rules(state, record, rules, state.at(record.position))

    earlier = [one for one in list_revisions(view.connection, trade.id) if one.position < record.position]
    agreed_at, kept = (*earlier, record)[0].position, read_rules(record.rules_as_of)
    found = [rules for at in signed if at < agreed_at and (rules := read_rules(at)) != kept]
    is_corrected = any(not recalculate(one, kept, kept, superseded=found).funds for one in earlier if found)
    return [] if is_corrected else found


def _complete_rules(state: NetworkState, record: AgreedTrade, rules: Rules, network: Network) -> TradeRules:
    """Read rules for a trade's currency and market, with the calendars of one state of the network."""
    terms, currency, calendars = record.terms, record.block.price.currency, network.calendars
    isin, agreed_in = terms.instrument.isin or "", state.at(record.position)
    rules = read_for_currency(rules, network, terms.trade_date, currency)
    is_japanese = currency == "JPY" or bool(terms.instrument.japan_code) or isin.startswith("JP")
    if (market := market_of(agreed_in.markets, terms)) is not None:
        rules = market.rules_on(terms.trade_date, rules, calendars)
    elif rules.settlement == _DEFAULT_CYCLE and not is_japanese:  # the default cycle is Tokyo's
        calendars = tuple(one for one in calendars if one.name != _DEFAULT_CYCLE.calendar)
    security = terms.security_terms or agreed_in.security_terms.get(isin)
    return TradeRules(rules, security=security, calendars=calendars)
