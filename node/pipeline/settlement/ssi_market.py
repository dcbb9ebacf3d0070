"""Choose an SSI by the market in which a security was traded, and note the markets that lack an SSI.

Listings are read only at intake. The message records the chosen place, which selects the same SSI from then
on, so neither an import nor an upgrade changes a trade's instructions.
"""

import json
import sqlite3
from collections.abc import Iterator, Sequence
from datetime import date
from typing import Final, NamedTuple

from canonical.settlement.annotations import list_parts
from canonical.settlement.approved_details import describe_part, list_fitting
from canonical.settlement.standing_details import StandingDetail, Traded, chosen
from canonical.submission import Submission
from canonical.trade import Terms
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.markets import HOME_CURRENCIES
from node.consortium.securities.trade_market import find_settlement_country, list_trade_countries
from node.core.store.store import read_setting, save_setting
from node.pipeline.settlement.ssi import find_ssis

_PREFIX: Final = "markets without ssi/"
_INTERNATIONAL: Final = ("MGTCBEBE", "CEDELULL", "DAKVDEFF", "INSECHZZ")
"""The depositories that settle other markets' securities in their currencies."""


class UncoveredMarket(NamedTuple):
    """A market whose trades took a general SSI with a place in another country. account: that SSI's key."""

    country: str
    currency: str
    place: str
    account: str


def choose_for_market(
    book: Sequence[StandingDetail], securities: SecurityDirectory, terms: Terms, traded: Traded
) -> StandingDetail | None:
    """Select an SSI like `chosen`, but for a listing abroad prefer one with a place in that market."""
    return choose_for_country(book, _find_country(securities, terms, traded), traded)


def choose_for_country(book: Sequence[StandingDetail], country: str, traded: Traded) -> StandingDetail | None:
    """Select the SSI for a trade that settles in a country, unless it states a place. Raises TwoFitError."""
    found = chosen(book, traded)
    if traded.place or (found is not None and (found.security or found.currency)):
        return found
    if country == (traded.isin or "")[:2]:
        return found
    places = {one.place for one in book if one.place and one.place[4:6] == country}
    there = {place: chosen(book, traded._replace(place=place)) for place in sorted(places)}
    fitting = [one for place, one in there.items() if one is not None and one.place == place]
    return fitting[0] if len(fitting) == 1 else found


def note_uncovered_markets(
    connection: sqlite3.Connection, securities: SecurityDirectory, submission: Submission
) -> None:
    """Note for the sender's work queue each market in which a fund has taken an unsuitable SSI."""
    lei, found = submission.sender, set[UncoveredMarket]()
    for message in submission.messages:
        terms: Terms | None = getattr(message, "terms", None)
        for traded in (describe_part(message, one) for one in list_parts(message) if one.settlement):
            if terms is not None and traded.place and _is_foreign_place(traded.place, traded):
                country = _find_country(securities, terms, traded)
                for ssi in list_fitting(find_ssis(connection, lei, traded.account), traded):
                    if _is_general(ssi) and ssi.place == traded.place:
                        found.add(UncoveredMarket(country, traded.currency, traded.place, ssi.account or ""))
    if found and not found <= (known := _load(connection, lei)):
        save_setting(connection, _PREFIX + lei, json.dumps(sorted(known | found)))


def list_uncovered_markets(connection: sqlite3.Connection, lei: str) -> Iterator[UncoveredMarket]:
    """Yield the noted markets for which a firm has added no SSI since."""
    for one in sorted(_load(connection, lei)):
        traded = Traded(one.account, one.currency, one.country, None, date.max)
        fitting = list_fitting(find_ssis(connection, lei, one.account), traded)
        if any(_is_general(ssi) and ssi.place == one.place for ssi in fitting):
            yield one


def _find_country(securities: SecurityDirectory, terms: Terms, traded: Traded) -> str:
    countries = list_trade_countries(securities, terms, traded.currency)
    return find_settlement_country(countries, traded.isin or "", traded.currency)


def _is_foreign_place(place: str, traded: Traded) -> bool:
    """Return whether a national depository is neither in the issuer's country nor in the currency's."""
    return (
        place[4:6] != (traded.isin or "")[:2]
        and HOME_CURRENCIES.get(place[4:6]) not in (None, traded.currency)
        and not place.startswith(_INTERNATIONAL)
    )


def _is_general(ssi: StandingDetail) -> bool:
    return not (ssi.market or ssi.currency or ssi.security)


def _load(connection: sqlite3.Connection, lei: str) -> set[UncoveredMarket]:
    return {UncoveredMarket(*one) for one in json.loads(read_setting(connection, _PREFIX + lei) or "[]")}
