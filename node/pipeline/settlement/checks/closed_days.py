"""Hold an instruction that would settle on a day on which its market is closed, until a person confirms it.

Such a date is usually a mistake that both sides' systems share, and the custodian would reject or move it.
It may also be right, as on a holiday that was lifted. So each instructing firm is asked, and one answer
releases both sides. A day counts as closed only if that is certain: nothing is held without a calendar.

For example, both sides count two weekdays from 29 December and state 31 December, when Tokyo is closed.

At Euroclear Bank, Clearstream Luxembourg or a depository in the currency's country, it is enough that the
currency's market is open. For an XS bond only that market counts. An answer lasts until the date changes.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from typing import Final

from canonical.calendar import calendar_named
from canonical.depositories import BRIDGE, find_depository
from canonical.market import market_for
from canonical.release.finding import CLOSED_DAY, Finding, Supplier, build_finding
from canonical.result import Result
from canonical.rules.timetable import Settlement
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.markets import JAPAN
from node.consortium.securities.resolver import may_be_debt
from node.consortium.securities.trade_market import (
    INTERNATIONAL,
    describe_terms,
    list_currency_countries,
    list_trade_countries,
)
from node.pipeline.trade_notes.clearance import find_cleared_position, request_clearance, start_request

_FRIDAY: Final = 4
_FIXED_US_HOLIDAYS: Final = ((1, 1), (6, 19), (7, 4), (11, 11), (12, 25))


def check_closed_day(
    connection: sqlite3.Connection, state: NetworkState, result: Result, new: SettlementInstruction
) -> Iterator[Finding]:
    """Yield a finding, and ask the instruction's owner, unless a party has confirmed the date."""
    if not state.now.calendars or not _is_closed(state, new):
        return
    day = new.terms.settlement_date.isoformat()
    request = start_request(connection, result, new, new.role, CLOSED_DAY, day)
    if find_cleared_position(connection, request) < 0:
        request_clearance(connection, request)
        yield build_finding(CLOSED_DAY, Supplier(new.role.value), day=day)


def _is_closed(state: NetworkState, new: SettlementInstruction) -> bool:
    """Return whether the settlement date is closed in each country in which the instruction may settle."""
    countries = _list_settling_countries(state, new)
    # Without a country no calendar applies, and a doubt must not hold a sound trade.
    if not countries:
        return False

    # The date may be right if one of the countries is open, or has no calendar.
    if not all(_is_closed_in(state.now, country, new) for country in countries):
        return False

    # US bonds settle over Fedwire, which is open on some holidays of the exchanges.
    terms = new.terms
    facts = describe_terms(terms, new.trade_net.currency)
    is_debt = may_be_debt(state.securities, terms.instrument.isin or "", facts)
    return not (is_debt and any(_is_fedwire_open(country, terms.settlement_date) for country in countries))


def _list_settling_countries(state: NetworkState, new: SettlementInstruction) -> tuple[str, ...]:
    """List the countries of which one must be open for an instruction to settle; none if that is unknown."""
    isin, places = new.terms.instrument.isin or "", (new.place or "", new.own_depository or "")
    markets = list_trade_countries(state.securities, new.terms, new.trade_net.currency)
    paying = list_currency_countries(new.net.currency)

    # An international bond has no home country, so only its payment needs an open day.
    if isin.startswith(INTERNATIONAL):
        return paying
    # An international depository ignores the market's holidays, and so does one in the currency's country.
    # There, an open day for the payment is enough. Both sides' places count, so that both sides agree.
    if any(_is_international(place) or place[4:6] in paying for place in places):
        # A currency of no known country has no calendar. Of several countries, the first stands for all.
        if not paying:
            return ()
        return (*markets, paying[0])
    return markets


def _is_international(place: str) -> bool:
    known = find_depository(place)
    return known is not None and known.link == BRIDGE


def _is_closed_in(network: Network, country: str, new: SettlementInstruction) -> bool:
    """Return whether a country's calendar closes the settlement date. Beyond its range, weekends do."""
    terms, day = new.terms, new.terms.settlement_date
    market = market_for(network.markets, terms.instrument.isin or "", terms.trade_date, country)
    name = market.calendar if market is not None else Settlement().calendar if country == JAPAN else ""
    calendar = calendar_named(network.calendars, name) if country else None
    return calendar is not None and not calendar.is_open(day)


def _is_fedwire_open(country: str, day: date) -> bool:
    """Return whether only the US exchanges close: on Good Friday, and before a holiday on a Saturday."""
    return country == "US" and day.weekday() == _FRIDAY and (day.month, day.day) not in _FIXED_US_HOLIDAYS
