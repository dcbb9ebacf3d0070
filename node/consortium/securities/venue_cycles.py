"""The settlement cycle that the law of a bond's venue prescribes.

A bond belongs to the market in which it was issued. But from 11 October 2027, a trade on a venue of the EEA
or the United Kingdom settles on T+1, while XS bonds keep T+2 off venues. The number of days is that of the
venue's market, so the members' vote on a market changes both its shares and these bonds.

| bond | venue | cycle |
|---|---|---|
| European or XS | in the EEA or the United Kingdom | that market's; in doubt if the network lacks it |
| any other | the same | in doubt: it may settle outside Europe, where that law does not reach |
| any | in Switzerland | in doubt: its T+1 is no law |
| any | in another country, or none by its code (XOFF) | its own |
| XS | unknown, or not stated | in doubt |
| any other | the same | its own |
"""

from collections.abc import Iterable
from datetime import date
from typing import Final

from canonical.market import Market, market_for
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.resolver import StatedFacts, may_be_debt
from node.consortium.securities.trade_market import INTERNATIONAL, locate_place

_SINCE: Final = date(2027, 10, 11)
_EEA: Final = "AT BE BG CY CZ DE DK EE ES FI FR GR HR HU IE IS IT LI LT LU LV MT NL NO PL PT RO SE SI SK"
_BOUND: Final = frozenset((*_EEA.split(), "GB"))
_SWISS: Final = "CH"
_SETTLED_IN_EUROPE: Final = _BOUND | {INTERNATIONAL, "EU"}
_BOND_VENUES: Final = {"XLUX": "LU", "EMTF": "LU", "MOTX": "IT", "XMOT": "IT", "ETLX": "IT"}
_OFF_VENUE: Final = ("XOFF", "XXXX", "XOTC", "SINT")


def find_bond_cycle(
    securities: SecurityDirectory, markets: Iterable[Market], isin: str, facts: StatedFacts, own_days: int
) -> int | None:
    """Return the business days after which a bond trade settles; None if they are in doubt.

    own_days: by the bond's market or the signed rules. They stay for a share, whose market follows its venue.
    """
    day, venue = facts.day, facts.venue
    if day < _SINCE or own_days <= 1 or venue in _OFF_VENUE or not may_be_debt(securities, isin, facts):
        return own_days
    country, home = _BOND_VENUES.get(venue) or locate_place(venue, facts.currency), isin[:2]
    if not country:
        return None if home == INTERNATIONAL else own_days
    if country not in _BOUND:
        return None if country == _SWISS != home else own_days
    market = market_for(markets, country, day) if home in _SETTLED_IN_EUROPE else None
    return None if market is None else min(own_days, market.settlement_days(day))
