"""Choose the country whose market a trade belongs to. Its dates, deadlines and SSIs all follow from that.

The ISIN names only the issuer's country: Accenture is Irish, trades in New York, and settles there on T+1.
The evidence, the strongest first:

1. A bond belongs to the market in which it was issued, wherever it is traded. Only its cycle may follow
   the venue: see `venue_cycles`.
2. The venue, if it is in a known country. XOFF and pan-European venues such as CHIX say nothing.
3. The stated listing (FIX 207).
4. The listings in master data that are in the trade's currency.
5. The currency, if only one market trades in it.

Where the evidence leaves several countries, all are returned. Their caller must not guess among them.

That happens to a share in USD with a foreign ISIN and no venue or listing, and to one without a venue that is
listed in two markets in the trade's currency. It also happens to a share in its home currency, other than
USD, on a foreign exchange without a known listing. A British bond without a kind has one market, but no
certain date while gilts settle earlier than other bonds.
"""

from typing import Final

from canonical.security import SecurityKind
from canonical.trade import Terms
from node.consortium.securities.directory import Candidate, SecurityDirectory
from node.consortium.securities.markets import HOME_CURRENCIES, JAPAN, list_countries
from node.consortium.securities.resolver import StatedFacts, may_be_debt

NO_COUNTRY: Final = "XX"
"""Stands for a foreign market that cannot be named."""
INTERNATIONAL: Final = "XS"
"""The ISIN prefix of the bonds that are issued at Euroclear Bank and Clearstream, in any currency."""

_US, _LONDON, _DOLLAR, _EURO = "US", "GB", "USD", "EUR"
_SMALL_EURO: Final = "BG CY EE HR LT LU LV MT SI SK"
_CURRENCIES: Final = HOME_CURRENCIES | dict.fromkeys(_SMALL_EURO.split(), "EUR")
_OWN_CURRENCY_ONLY: Final = (_US, JAPAN)  # so BATS in pounds means Cboe Europe, not the US exchange
_SEGMENTS: Final = {
    **dict.fromkeys(("XLOM", "XLOD", "AQSE"), _LONDON),
    **dict.fromkeys(("XETA", "XETB", "XETS", "FRAA", "FRAB"), "DE"),
    **dict.fromkeys(("FINR", "FINN", "FINC", "FINY", "EPRL", "LTSE", "UBSA", "MSPL", "SGMT", "JPMX"), _US),
}
"""Segments, reporting facilities and dark pools of one country, under which nothing is listed."""


def choose_countries(securities: SecurityDirectory, isin: str, facts: StatedFacts) -> tuple[str, ...]:
    """Return the country of a trade's market, or each that it may be. `facts.country` is the listing's."""
    home, currency = isin[:2], facts.currency
    if not isin or (home == JAPAN and currency == "JPY" and not (facts.place or facts.country)):
        return (home,)
    if may_be_debt(securities, isin, facts):
        return (home,)
    stated = _read_places(facts)
    # Dollars prove no home market: London trades depositary receipts with US ISINs in them.
    if _CURRENCIES.get(home) == currency != _DOLLAR:
        abroad = [one for one in stated if not is_currency_of(one, currency)]
        if not abroad:
            return (home,)
        is_listed = abroad[0] in (_read_listing(facts), *_list_listings(securities, isin, facts))
        return (abroad[0],) if is_listed else (home, abroad[0])
    return stated or _list_listings(securities, isin, facts) or _follow_currency(home, currency)


def list_trade_countries(securities: SecurityDirectory, terms: Terms, currency: str) -> tuple[str, ...]:
    """Return the country that intake has recorded for a trade; without one, those that it may have."""
    if terms.market_country is not None:
        return (terms.market_country,)
    return choose_countries(securities, terms.instrument.isin or "", describe_terms(terms, currency))


def describe_terms(terms: Terms, currency: str) -> StatedFacts:
    """Return all that a trade's terms state about its security besides codes."""
    places, product = (terms.listing_market or "", terms.venue or ""), "a bond" if terms.bond else ""
    return StatedFacts(terms.trade_date, *places, currency, terms.market_country or "", product=product)


def find_settlement_country(countries: tuple[str, ...], isin: str, currency: str) -> str:
    """Return the country whose SSI a trade takes: its market's, if it is in that currency; else the ISIN's.

    A depositary receipt that London trades in dollars does not settle with London's SSI for pounds.
    """
    fitting = [one for one in countries if is_currency_of(one, currency)]
    return fitting[0] if len(fitting) == 1 and isin[:2] not in countries else isin[:2]


def find_stated_country(terms: Terms, currency: str) -> str:
    """Return the country whose SSI a trade takes by its terms alone, which no later import can change."""
    isin = terms.instrument.isin or ""
    if terms.market_country is not None:
        return find_settlement_country((terms.market_country,), isin, currency)
    if _is_stated_debt(terms) or is_currency_of(isin[:2], currency):
        return isin[:2]
    return find_settlement_country(_read_places(describe_terms(terms, currency)), isin, currency)


def find_euro_listing(terms: Terms, currency: str, securities: SecurityDirectory | None = None) -> str:
    """Return the euro country in which a share from the euro area is listed; empty unless it is certain.

    Such a trade belongs to its ISIN's market, but can settle in either country, as a Dutch share in Paris.
    securities: None to judge by the terms alone, which no later import can change.
    """
    isin, facts = terms.instrument.isin or "", describe_terms(terms, currency)
    if currency != _EURO or not is_currency_of(isin[:2], currency):
        return ""
    # A bond settles where it was issued, wherever it is listed.
    if _is_stated_debt(terms) or (securities is not None and may_be_debt(securities, isin, facts)):
        return ""
    found = _read_places(facts) or (_list_listings(securities, isin, facts) if securities is not None else ())
    return found[0] if len(found) == 1 and is_currency_of(found[0], currency) else ""


def is_traded_outside(country: str, terms: Terms, currency: str) -> bool:
    """Return whether a security is from another country, and its stated venue or listing is too."""
    stated = _read_places(describe_terms(terms, currency))
    return bool(stated) and country not in (*stated, (terms.instrument.isin or "")[:2])


def _is_stated_debt(terms: Terms) -> bool:
    kind = terms.security_terms.kind if terms.security_terms else None
    return terms.bond is not None or kind not in (None, SecurityKind.SHARE, SecurityKind.FUND)


def is_currency_of(country: str, currency: str) -> bool:
    """Return whether a currency is a country's own."""
    return _CURRENCIES.get(country) == currency


def have_same_currency(one: str, other: str) -> bool:
    """Return whether two countries are known to be in one currency area."""
    return one in _CURRENCIES and is_currency_of(other, _CURRENCIES[one])


def list_currency_countries(currency: str) -> tuple[str, ...]:
    """List the countries whose own currency this is."""
    return tuple(country for country, own in HOME_CURRENCIES.items() if own == currency)


def _read_places(facts: StatedFacts) -> tuple[str, ...]:
    """Return the country of the venue or stated listing; both if the currency speaks against the venue."""
    venue, listing = locate_place(facts.venue, facts.currency), _read_listing(facts)
    if venue and is_currency_of(listing, facts.currency):
        return (listing,) if is_currency_of(venue, facts.currency) else (listing, venue)
    return (venue or listing,) if venue or listing else ()


def _read_listing(facts: StatedFacts) -> str:
    return locate_place(facts.market, facts.currency) or facts.country


def locate_place(place: str, currency: str) -> str:
    """Return the country of a venue or listing; empty if it is unknown, or cannot trade in the currency."""
    named = [_SEGMENTS[place]] if place in _SEGMENTS else list_countries(place) if place else ()
    fitting = [one for one in named if not currency or is_currency_of(one, currency)]
    found = fitting or [one for one in named if one not in _OWN_CURRENCY_ONLY]
    return found[0] if len(found) == 1 else ""


def _list_listings(securities: SecurityDirectory, isin: str, facts: StatedFacts) -> tuple[str, ...]:
    """List the countries of a security's listings in the trade's currency.

    A listing without a currency is in its country's. If no other is in dollars, one in London may be.
    """
    current = (one for one in securities.list_codes(isin) if one.covers(facts.day))
    listed = {(locate_place(one.market, "") or Candidate(isin, one).country, one.currency) for one in current}
    found = {
        country
        for country, currency in listed
        if country in _CURRENCIES and (currency or _CURRENCIES[country]) == facts.currency
    }
    if not found and facts.currency == _DOLLAR and (_LONDON, "") in listed:
        return (_LONDON,) if isin.startswith(_US) or len(listed) == 1 else ()
    return tuple(sorted(found))


def _follow_currency(home: str, currency: str) -> tuple[str, ...]:
    """Return the markets that trade in a currency. Many funds and receipts trade in dollars in London."""
    countries = list_currency_countries(currency)
    if not currency or is_currency_of(home, currency) or not (countries or home in _CURRENCIES):
        return (home,)
    if currency == _DOLLAR:
        return tuple(dict.fromkeys((_US, _LONDON, home)))
    return countries or (NO_COUNTRY,)
