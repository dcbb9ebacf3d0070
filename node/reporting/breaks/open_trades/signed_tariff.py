"""Check an open trade's stated amounts against the tariff that is signed now.

A result's diagnosis cannot tell: it rests on the rules of its time, and looks only at figures that differ.

A charge on the whole block is compared only once all funds are known. If tariffs depend on an order format or
venue that the asset manager does not state, its amounts are compared only once the broker has sent the trade.
"""

import sqlite3
from collections.abc import Iterable

from canonical.calculation.calculation import Calculation
from canonical.diagnosis.cause import Diagnosis
from canonical.message import Confirmation, InvestorCalculation, Message, Role
from canonical.release.tariff_departures import TariffComparison, compare_with_tariff
from canonical.result import Result
from canonical.trade import FundFigures
from node.consortium.network_state.state import NetworkState
from node.pipeline.terms.tariff_amounts import awaits_brokers_terms, calculate_alone, find_signed_tariff
from node.pipeline.trade_view.dry_run import MatchRun, calculate_trade
from node.pipeline.trade_view.sides import is_withheld, read_side
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.base.open_trade import TariffCheck
from node.reporting.breaks.open_trades.reasons import CHARGES
from node.reporting.inspection.store_reader import StoreReader


def check_tariff(view: StoreReader, trade: TradeSummary, result: Result) -> TariffCheck:
    """Find the sides of a break that depart from the tariff, unless its last result tells already."""
    is_outdated = _have_charges_changed(view.network_state, trade, result.position)
    if not (is_outdated or _blames_both(result.diagnosis)):
        return TariffCheck()
    if (calculation := calculate_by_tariff(view, trade)) is None:
        return TariffCheck(is_outdated)
    departing, following = set[Role](), set[Role]()
    for role, funds in read_stated_funds(view.connection, trade.id).items():
        if compared := list(compare_with_tariff(funds, calculation)):
            (departing if any(one.departs for one in compared) else following).add(role)
    return TariffCheck(is_outdated, frozenset(departing), frozenset(following))


def _have_charges_changed(state: NetworkState, trade: TradeSummary, at: int) -> bool:
    """Return whether other charges have been signed for a trade since a position, or may have been."""
    sides, day = (trade.broker, trade.investor), trade.trade_date
    if state.agreed.find_version(sides, day, at) == state.agreed.find_version(sides, day):
        return False
    if state.agreed.missing(*sides):  # commands cannot read signed rules
        return True
    old, new = state.rules_for(*sides, day, at), state.rules_for(*sides, day)
    return any(getattr(old, name) != getattr(new, name) for name in CHARGES)


def _blames_both(diagnosis: Diagnosis | None) -> bool:
    """Return whether the rules reproduce neither side's figure of some charge."""
    return any(
        all(
            not side.conventions or not all(choice.agreed for choice in side.conventions[0].choices)
            for side in (one.broker, one.investor)
        )
        for one in (diagnosis.causes if diagnosis is not None else ())
        if one.field in CHARGES
    )


def calculate_by_tariff(
    view: StoreReader, trade: TradeSummary, after: MatchRun | None = None
) -> Calculation | None:
    """Calculate a trade by the tariff that is signed now, even if it keeps an earlier one; None without one.

    after: a dry run, whose messages then count.
    """
    rules = find_signed_tariff(view.network_state, (trade.broker, trade.investor), trade.trade_date)
    if rules is None:
        return None
    state = after.state if after is not None else None
    return calculate_trade(view.connection, view.network_state, trade.id, rules=rules, state=state)


def list_stated_departures(view: StoreReader, messages: Iterable[Message]) -> list[TariffComparison]:
    """List the funds of an unsent trade whose charges depart from the signed tariff."""
    found = list[TariffComparison]()
    for message in messages:
        if not isinstance(message, Confirmation | InvestorCalculation):
            continue
        sides = message.broker.lei or "", message.investor.lei or ""
        rules = find_signed_tariff(view.network_state, sides, message.terms.trade_date)
        if rules is None or awaits_brokers_terms(rules, message):
            continue
        if (calculation := calculate_alone(view.network_state, message, message.block)) is not None:
            found += (fund for fund in compare_with_tariff(message.funds, calculation) if fund.departs)
    return found


def read_stated_funds(
    connection: sqlite3.Connection, trade: str, viewer: Role | None = None
) -> dict[Role, list[FundFigures]]:
    """Read the amounts that each side states. Withheld ones are left out, except the viewer's own."""
    first = read_side(connection, trade)
    return {
        side.role: [
            fund
            for _, messages in side.list_messages()
            for one in messages
            if isinstance(one, Confirmation | InvestorCalculation)
            and (side.role is viewer or not is_withheld(connection, one))
            for fund in one.funds
        ]
        for side in filter(None, (first, first and read_side(connection, first.other)))
    }
