"""Decide which security a trade is in, for messages, mappings, the API and uploads alike.

Each stated code has candidates. Everything else that the trade states narrows them, and a single one is
accepted. No market is assumed.

- A listing market, or a main exchange as venue, leaves the candidates of that market or of its country's main
  exchanges. A market given by name, country or vendor's code (LN) leaves those of that country.
- XOFF leaves all. So does a trading platform or unknown market, but the trade must then state its currency.
- A vendor's suffix (VOD LN, AAPL.O) leaves those of its country, unless the whole code is imported. European
  RICs must be imported.
- A currency leaves those listed in it, and a second code those that have both.
- The type ADR leaves US ISINs, a bond no share, and a derivative nothing. A preferred share leaves no US
  ticker of up to four letters, unless its imported name says preferred or ADR. Nor may it have the ISIN of
  such a ticker, if that is its issuer's first share.
- A country or name leaves those that fit. A market outweighs both, unless the name is another candidate's. A
  currency other than EUR outweighs only the country.

Japan is preferred only by a mapping that reads `japan_code` and defaults to yen. BRK.B, BRK/B and BRK B are
one code. So is BRK-B for classes A to C, unless its first part is a US ticker: BAC-B may be a preferred
share. In Sweden and Denmark, VOLVB SS also finds VOLV B.

Another security's ticker passes beside an ISIN that may be a bond, the same share after a split, or a
namesake whose ticker is not imported. It also passes if the ISIN is imported without a ticker, and the trade
states that ISIN's name and not the name of the ticker's former holder.

An ISIN alone gives a currency only if it is listed at home, and in one currency. The listing's market is
never added to a trade, because matching compares that field with the counterparty's.
"""

import re
from collections.abc import Iterable, Sequence
from datetime import date
from typing import Final, NamedTuple

from adapters.mapping.converters.market_names import find_country
from adapters.messages import CodedText
from canonical.security import SecurityKind
from canonical.settlement.instruction import QuantityType
from node.consortium.securities.descriptions import SENIOR_NAME, compare_names, read_product
from node.consortium.securities.directory import CODE_LENGTHS, Candidate, SecurityDirectory
from node.consortium.securities.markets import (
    HOME_CURRENCIES,
    JAPAN,
    find_ric_country,
    get_code_area,
    get_country,
    list_countries,
    split_vendor_code,
)
from node.consortium.securities.record import BY_MARKET, CUSIP, Listing, fold_code
from node.consortium.securities.venues import YEN, is_abroad, is_in_japan

ISIN, OTHER = "isin", "other"  # schemes beside those of `SecurityScheme`
UNDECIDED: Final = ("security_code_ambiguous", "security_code_needs_market", "security_market_unknown")
"""The causes for a known code that needs a market or currency."""
CONTESTED: Final = "security_code_contested"
"""The cause for a code that several securities have in one market, until a dated import decides."""
CONTRADICTED: Final = ("security_fact_differs", "security_product_unsupported")
"""The causes for a known code that does not fit the rest of its trade."""

_JAPANESE_FORM: Final = re.compile(r"[1-9][0-9A-Z]{3}[0-9]?")
_FOREIGN_SYMBOL: Final = re.compile(
    r"[0-9]{1,6}(?:\.(?:HK|TWO?|SE|KL|K[SQ])| (?:HK|TT|AB|MK|KS)(?: Equity)?)"
)
_PAN_EUROPEAN: Final = ("CHIX", "BATE", "TRQX")
_NO_MARKET: Final = ("", "XOFF", "XXXX", "XOTC", "OTC", "SMART", "N/A", "-")
_EURO: Final = "EUR"  # many markets trade in it, so it confirms none
_US_SHARE: Final = re.compile(r"US\w{6}[0-9]{4}")  # the CUSIP of a bond has a letter in its issue number
_FIRST_SHARE: Final = re.compile(r"US\w{6}10")  # the issue number of an issuer's first share
_PREFERRED: Final = re.compile(r"(?i)(ps|pfd|preferred)\b")  # its US ticker has a suffix or fifth letter
_NAMED_MAX: Final = 3  # candidates in a rejection


class StatedCode(NamedTuple):
    """One code of a security. market: the MIC or country of its field. field: where the sender wrote it."""

    scheme: str
    code: str
    market: str = ""
    field: str = ""


class StatedFacts(NamedTuple):
    """All that a trade states about its security besides codes, as written.

    market: of the listing. venue: of the execution. country: of the listing or the issuer. product: a type.
    """

    day: date = date.max
    market: str = ""
    venue: str = ""
    currency: str = ""
    country: str = ""
    name: str = ""
    product: str = ""

    @property
    def place(self) -> str:
        """The market, or the venue if that says more."""
        places = [one for one in (self.market, self.venue) if one.upper() not in _NO_MARKET]
        return min(places, key=lambda one: not (list_countries(one) or _is_exchange(one)), default="")


class Resolution(NamedTuple):
    """The security that some codes name. by: those that identify it. listings: those that a ticker has.

    faults: the codes that name another security or, without an ISIN, the one that identifies none.
    """

    isin: str = ""
    by: tuple[StatedCode, ...] = ()
    listings: tuple[Listing, ...] = ()
    faults: tuple[tuple[StatedCode, CodedText], ...] = ()

    @property
    def is_by_japan_code(self) -> bool:
        """Whether a Japanese code has identified the security."""
        return any(one.is_japanese for one in self.listings)

    @property
    def cause(self) -> str:
        """The code of the first fault's text; empty if there is none."""
        return self.faults[0][1].code if self.faults else ""


def resolve_security(
    directory: SecurityDirectory, codes: Sequence[StatedCode], facts: StatedFacts
) -> Resolution:
    """Identify a security by its codes, the main one first. Unknown codes pass beside a known one."""
    if codes and read_product(facts.product) == "derivative":
        return _reject(codes[0], CodedText("security_product_unsupported", stated=facts.product))
    unique = {one: isin for one in codes if (isin := _find_unique(directory, one, facts.day))}
    if unique:
        found = Resolution(next(iter(unique.values())), tuple(unique))
        if _lacks_receipt(found.isin, facts.product) or _is_common(directory, found.isin, facts.product):
            return _contradict(found.by[0], found.isin, facts.product)
    elif not (found := _choose(directory, codes, facts)).isin:
        return found
    others = [
        one
        for one in codes
        if unique.get(one, found.isin) != found.isin
        or (one not in found.by and _names_another(directory, one, found.isin, codes, facts))
    ]
    faults = tuple((one, CodedText("security_codes_differ", isin=found.isin)) for one in others)
    return found._replace(faults=faults) if faults else found


def find_currency(directory: SecurityDirectory, found: Resolution, facts: StatedFacts) -> str:
    """Return the only currency in which a security is listed for a trade; else empty."""
    listings = [
        listing
        for listing in directory.list_codes(found.isin)
        if listing.currency and listing.covers(facts.day)
    ]
    # The codes conflict, and the currency of a listing without a code would excuse another's ticker.
    if found.faults and not any(listing.code for listing in listings):
        return ""

    if countries := _list_trade_countries(found, facts):
        local = _list_local_listings(listings, countries, found)
        # The currency of another market says nothing about this trade.
        if not local:
            return ""
        # A security may have a ticker for each currency, so the stated ticker's own listings come first.
        of_ticker = [listing for listing in found.listings if listing.currency]
        return _get_only_currency(of_ticker or local)

    # A ticker of no known country may be that of any market.
    if found.listings:
        return ""
    # Without a ticker or market, a listing abroad says nothing: the home market's list may not be imported.
    home = found.isin[:2]
    if any(get_country(listing.market) == home or listing.market in _NO_MARKET for listing in listings):
        return _get_only_currency(listings)
    return ""


def _list_trade_countries(found: Resolution, facts: StatedFacts) -> set[str]:
    """List the countries of a trade's ticker, or else of its stated market or country."""
    of_ticker = {
        Candidate(found.isin, listing).country or find_ric_country(listing.code) for listing in found.listings
    }
    if countries := of_ticker - {""}:
        return countries
    place = facts.place or facts.country
    if of_place := list_countries(place):
        return set(of_place)
    # An exchange of no known country stands for itself, as in `get_country`.
    return {place} if is_abroad(place) else set()


def _list_local_listings(
    listings: Sequence[Listing], countries: set[str], found: Resolution
) -> list[Listing]:
    """Keep the listings in a trade's countries. Those without a market need a sign that they belong there."""
    local = [listing for listing in listings if get_country(listing.market) in countries]
    is_at_home = found.isin[:2] in countries
    ticker_has_market = any(listing.market for listing in found.listings)
    currencies = {listing.currency for listing in listings}
    ticker_fits_currency = bool(found.listings) and currencies == set(map(HOME_CURRENCIES.get, countries))
    if is_at_home or ticker_has_market or ticker_fits_currency:
        local += [listing for listing in listings if listing.market in _NO_MARKET]
    return local


def _get_only_currency(listings: Sequence[Listing]) -> str:
    currencies = {listing.currency for listing in listings}
    return currencies.pop() if len(currencies) == 1 else ""


def _find_unique(directory: SecurityDirectory, stated: StatedCode, day: date) -> str:
    """Return the ISIN for a code that is unique in all markets."""
    if stated.scheme == ISIN or directory.accepts(stated.code):
        return stated.code
    return (
        directory.find_by_code(stated.scheme, stated.code, day=day) if stated.scheme in CODE_LENGTHS else ""
    )


def _choose(directory: SecurityDirectory, codes: Sequence[StatedCode], facts: StatedFacts) -> Resolution:
    """Choose among the candidates of tickers and exchange codes, when no code is unique in all markets."""
    if not codes:
        return Resolution()
    sign = find_foreign_sign(codes, facts)
    fitting = {
        code: _narrow(_list_candidates(directory, code, facts.day), code, facts, sign) for code in codes
    }

    # An unknown code may be of the issuer's bond, so no ticker stands in for it. A Japanese code does.
    unknown = _list_unknown_codes(codes, is_main_known=bool(fitting[codes[0]]))
    if unknown:
        for code, candidates in fitting.items():
            fitting[code] = [candidate for candidate in candidates if candidate.listing.is_japanese]
    main = next((code for code in codes if fitting[code]), None)
    if main is None:
        return _reject(unknown[0], _explain_unknown(unknown[0], sign))

    left = _keep_shared(fitting[main], fitting.values())
    namesakes = _list_candidates(directory, main, facts.day)
    objections = {
        candidate: _find_objection(directory, candidate, main, facts, namesakes) for candidate in left
    }
    unopposed = [candidate for candidate in left if not objections[candidate]]
    # The code is known, but the rest of the trade describes another security.
    if not unopposed:
        return _contradict(main, left[0].isin, objections[left[0]])
    return _accept_single(unopposed, main, facts, sign)


def _list_unknown_codes(codes: Sequence[StatedCode], *, is_main_known: bool) -> list[StatedCode]:
    """List the unknown codes for which no ticker stands in. An unknown further ticker is not among them."""
    # A known CUSIP or SEDOL would have identified the security already.
    if national := [code for code in codes if code.scheme in CODE_LENGTHS]:
        return national
    return [code for code in codes if code.scheme == OTHER or (code == codes[0] and not is_main_known)]


def _keep_shared(candidates: list[Candidate], by_code: Iterable[list[Candidate]]) -> list[Candidate]:
    """Keep the candidates that the other codes name too. `_names_another` judges a code that shares none."""
    for others in by_code:
        isins = {other.isin for other in others}
        if shared := [candidate for candidate in candidates if candidate.isin in isins]:
            candidates = shared
    return candidates


def _accept_single(left: Sequence[Candidate], main: StatedCode, facts: StatedFacts, sign: str) -> Resolution:
    """Accept the only security that is left, unless the sender's own may be one that is not imported."""
    found = Resolution(left[0].isin, (main,), tuple(one.listing for one in left))
    if (rivals := name_claimants(left)) and len({one.listing.key for one in left}) == 1:
        return _reject(main, CodedText(CONTESTED, securities=rivals))
    if any(one.isin != found.isin for one in left):
        names = sorted({f"{one.isin} {one.listing.market}".strip() for one in left})[:_NAMED_MAX]
        return _reject(main, CodedText("security_code_ambiguous", securities=", ".join(names)))
    if found.is_by_japan_code or any(_is_placed(one, main, facts) for one in left):
        return found
    if not (sign or find_country(facts.country)) and _JAPANESE_FORM.fullmatch(main.code):
        return _reject(main, CodedText("security_code_needs_market", isin=found.isin))
    if facts.place and not facts.currency:
        return _reject(main, CodedText("security_market_unknown", isin=found.isin, stated=facts.place))
    return found


def name_claimants(candidates: Sequence[Candidate]) -> str:
    """Name the securities that contest a code; empty if market or currency tells all of them apart."""
    isins = {one.isin for one in candidates if any(_are_rivals(one, other) for other in candidates)}
    return ", ".join(sorted(isins)[:_NAMED_MAX])


def _are_rivals(one: Candidate, other: Candidate) -> bool:
    if one.isin == other.isin or one.listing.key != other.listing.key:
        return False
    currencies = {_get_currency(one), _get_currency(other)}
    return len(currencies) == 1 or None in currencies


def _find_objection(
    directory: SecurityDirectory,
    candidate: Candidate,
    code: StatedCode,
    facts: StatedFacts,
    namesakes: Sequence[Candidate],
) -> str:
    """Return the stated product, currency, name or country that rules out a candidate; else empty.

    namesakes: all holders of the code, in any market.
    """
    if _is_other_product(directory, candidate, facts.product):
        return facts.product
    others = [other for other in namesakes if other.isin != candidate.isin]
    # The currency points to another holder of the code.
    if not _may_trade_in(candidate, facts.currency) and facts.currency in map(_get_currency, others):
        return facts.currency
    if _is_other_name(directory, candidate, code, facts, others):
        return facts.name
    if _is_other_country(candidate, code, facts):
        return facts.country
    return ""


def _is_other_product(directory: SecurityDirectory, candidate: Candidate, product: str) -> bool:
    """Return whether a trade is in a receipt, bond or preferred share, and the candidate is not."""
    is_share = _find_kind(directory, candidate.isin) is SecurityKind.SHARE
    if _lacks_receipt(candidate.isin, product):
        return True
    # A bond may be sent under its issuer's ticker. A Japanese code names a single issue.
    if is_share and not candidate.listing.is_japanese and read_product(product) == "debt":
        return True
    return _lacks_preference(directory, candidate, product)


def _is_other_name(
    directory: SecurityDirectory,
    candidate: Candidate,
    code: StatedCode,
    facts: StatedFacts,
    others: Sequence[Candidate],
) -> bool:
    """Return whether the stated name rules out a candidate. others: the other holders of its code."""
    name = facts.name
    # A name that repeats the code adds nothing.
    if not name or name.upper() == code.code:
        return False
    differs = _lacks_receipt(candidate.isin, name) or _has_name(directory, candidate.isin, name) is False
    if not differs:
        return False
    # A currency excuses only a name that begins with the ticker: Tesco's receipts trade in dollars, as does
    # New York's TSCO.
    is_ticker = _currency_names_market(facts) and name.upper().startswith(f"{code.code} ")
    # Where the market is certain, the name may be a brand. It then counts only if it is another holder's.
    if _is_placed(candidate, code, facts) or is_ticker or candidate.listing.is_japanese:
        return any(_has_name(directory, other.isin, name) for other in others)
    return True


def _is_other_country(candidate: Candidate, code: StatedCode, facts: StatedFacts) -> bool:
    """Return whether the stated country rules out a candidate."""
    # CN is China here, although it is also a vendor's code for Canada.
    countries = {find_country(facts.country)} - {""} or list_countries(facts.country)
    if not countries or candidate.country in countries or candidate.isin[:2] in countries:
        return False
    # The country may be the issuer's, so a market or a currency outweighs it.
    return not (_is_placed(candidate, code, facts) or _currency_names_market(facts))


def _currency_names_market(facts: StatedFacts) -> bool:
    return facts.currency not in ("", _EURO)


def _is_placed(one: Candidate, code: StatedCode, facts: StatedFacts) -> bool:
    """Return whether the trade, or the code itself, names the market of a candidate."""
    has_suffix = not one.area or split_vendor_code(fold_code(code.code)) is not None
    return has_suffix or _is_in(one, code.market or facts.place)


def _is_in(one: Candidate, place: str) -> bool:
    return one.area == get_code_area(place) or one.country in list_countries(place)


def _lacks_receipt(isin: str, text: str) -> bool:
    return read_product(text) == "adr" and not isin.startswith("US")


def _find_kind(directory: SecurityDirectory, isin: str) -> SecurityKind | QuantityType | None:
    terms = directory.find_terms(isin)
    return terms.kind if terms else directory.find_quantity_type(isin)


def _has_name(directory: SecurityDirectory, isin: str, name: str) -> bool | None:
    """Return whether a name may be a security's; None if master data cannot tell."""
    known = directory.get(isin)
    results = {compare_names(name, one or "") for one in (known.name, known.english_name)} if known else ()
    return True if True in results else False if False in results else None


def _reject(code: StatedCode, cause: CodedText) -> Resolution:
    return Resolution(faults=((code, cause),))


def _contradict(code: StatedCode, isin: str, stated: str) -> Resolution:
    return _reject(code, CodedText("security_fact_differs", isin=isin, stated=stated))


def find_foreign_sign(codes: Sequence[StatedCode], facts: StatedFacts) -> str:
    """Return the market, symbol or currency that rules out a Japanese code; else empty."""
    places = facts.market, facts.venue
    symbols = (one.code for one in codes if one.scheme in BY_MARKET and _FOREIGN_SYMBOL.fullmatch(one.code))
    named = (one for one in places if len(one) > 1 and JAPAN not in (list_countries(one) or {JAPAN}))
    return (
        next(filter(is_abroad, places), "")
        or next(symbols, "")
        or ("" if facts.currency == YEN or any(map(is_in_japan, places)) else next(named, facts.currency))
    )


def _list_candidates(directory: SecurityDirectory, stated: StatedCode, day: date) -> list[Candidate]:
    return directory.list_candidates(stated.code, day) if stated.scheme in BY_MARKET else []


def _narrow(found: list[Candidate], stated: StatedCode, facts: StatedFacts, sign: str) -> list[Candidate]:
    """Keep the candidates in the stated market, or else those that venue and currency allow.

    sign: from `find_foreign_sign`.
    """
    # Other Asian exchanges have codes like Tokyo's. Only a field for Japanese codes outweighs a foreign sign.
    if sign and not is_in_japan(stated.market):
        found = [candidate for candidate in found if not candidate.listing.is_japanese]
    place = stated.market or facts.place
    if local := _keep_in_place(found, place):
        return _prefer_currency(local, facts.currency)
    # The trade names a market or country, and no candidate is there.
    if stated.market or list_countries(place) or _is_exchange(facts.market):
        return []
    # An exchange of no known country may give the code to another issuer.
    if _is_exchange(facts.venue) and not _currency_names_market(facts):
        return []
    # The place says nothing about the listing, so the currency decides.
    return [candidate for candidate in found if _may_trade_in(candidate, facts.currency)]


def _keep_in_place(candidates: list[Candidate], place: str) -> list[Candidate]:
    """Keep the candidates whose code is valid in a market, or else those of its country."""
    areas = "", get_code_area(place)  # a vendor's code has no area, and is valid anywhere
    if in_market := [candidate for candidate in candidates if candidate.area in areas]:
        return in_market
    return [candidate for candidate in candidates if _is_in(candidate, place)]


def _prefer_currency(candidates: list[Candidate], currency: str) -> list[Candidate]:
    """Keep the candidates that are listed in a currency; all if none is."""
    if not currency:
        return candidates
    listed = [candidate for candidate in candidates if candidate.listing.currency == currency]
    if not listed:
        return candidates
    # A rival that was imported without a currency may trade in it too, so the code stays contested.
    return [
        candidate
        for candidate in candidates
        if any(candidate is other or _are_rivals(candidate, other) for other in listed)
    ]


def _is_exchange(place: str) -> bool:
    return is_abroad(place) and place not in _PAN_EUROPEAN


def _get_currency(one: Candidate) -> str | None:
    return one.listing.currency or HOME_CURRENCIES.get(one.country)


def _may_trade_in(one: Candidate, currency: str) -> bool:
    own = _get_currency(one)
    return currency in ("", own) or one.listing.is_japanese or (own is None and currency != YEN)


def _explain_unknown(stated: StatedCode, sign: str) -> CodedText:
    if stated.scheme in CODE_LENGTHS:
        return CodedText("security_code_unlisted", scheme=stated.scheme.upper())
    return CodedText("security_code_abroad", sign=sign) if sign else CodedText("security_code_unknown")


def _lacks_preference(directory: SecurityDirectory, one: Candidate, product: str) -> bool:
    """Return whether a trade in a preferred share has the US ticker of a common one."""
    if not (_PREFERRED.match(product) and one.country == "US" and re.match("[A-Z]{1,4}$", one.listing.code)):
        return False
    name = known.name if (known := directory.get(one.isin)) else ""
    return not (SENIOR_NAME.search(name) or read_product(name) == "adr")


def _is_common(directory: SecurityDirectory, isin: str, product: str) -> bool:
    """Return whether a trade in a preferred share has an ISIN that is certainly a common share's.

    The ticker alone would not prove that: a list of holdings may give a preferred share its issuer's.
    """
    listed = (Candidate(isin, one) for one in directory.list_codes(isin)) if _FIRST_SHARE.match(isin) else ()
    return any(_lacks_preference(directory, one, product) for one in listed)


def _names_another(
    directory: SecurityDirectory,
    stated: StatedCode,
    isin: str,
    codes: Sequence[StatedCode],
    facts: StatedFacts,
) -> bool:
    """Return whether a further code cannot be of this ISIN."""
    # A US or Canadian ISIN contains its CUSIP, so even an unknown CUSIP can be checked.
    if stated.scheme == CUSIP and len(stated.code) == CODE_LENGTHS[CUSIP]:
        return isin.startswith(("US", "CA")) and stated.code.upper() not in isin

    # A preferred share may be sent under the ticker of its issuer's common share.
    holders = [
        holder
        for holder in _list_candidates(directory, stated, facts.day)
        if holder.isin == isin or not _lacks_preference(directory, holder, facts.product)
    ]
    # No other security has the code. An unknown code, such as a SEDOL, may be a second listing's.
    if all(holder.isin == isin for holder in holders):
        return False
    # The fault is then in the ISIN, and not in this code.
    if not directory.accepts(isin):
        return False

    sign = find_foreign_sign(codes, facts)
    fitting = _narrow(holders, stated, facts, sign)
    # The security shares the code with others, so only the market can speak against it.
    if any(holder.isin == isin for holder in holders):
        return _market_names_another(fitting, stated, isin, facts)
    # A Japanese code names a single issue, so nothing excuses another security's.
    has_japanese_holder = any(holder.listing.is_japanese for holder in holders)
    if has_japanese_holder and _is_stated_as_japan_code(directory, stated, isin, codes, facts):
        return True
    return _ticker_names_another(directory, fitting, stated, isin, facts, sign)


def _market_names_another(
    fitting: Sequence[Candidate], stated: StatedCode, isin: str, facts: StatedFacts
) -> bool:
    """Return whether a code that the ISIN has somewhere is another security's in the trade's market."""
    if any(holder.isin == isin for holder in fitting):
        return False
    # Venues in the euro area also trade shares that are listed elsewhere.
    return any(_is_placed(holder, stated, facts) and _get_currency(holder) != _EURO for holder in fitting)


def _is_stated_as_japan_code(
    directory: SecurityDirectory,
    stated: StatedCode,
    isin: str,
    codes: Sequence[StatedCode],
    facts: StatedFacts,
) -> bool:
    """Return whether the sender means a code as Japanese, and not as another exchange's of the same form."""
    # Its field is for another market's codes.
    if get_code_area(stated.market) not in ("", JAPAN):
        return False
    # Its field, or a suffix as in 7203.T, names Japan.
    if stated.market or not stated.code.isalnum():
        return True
    # A bare code is Japanese if the trade is. A foreign market or symbol rules that out; a currency does not.
    has_japanese_place = is_in_japan(facts.market) or is_in_japan(facts.venue)
    is_japanese_trade = directory.is_japanese(isin) or facts.currency == YEN or has_japanese_place
    return is_japanese_trade and not find_foreign_sign(codes, facts._replace(currency=""))


def _ticker_names_another(
    directory: SecurityDirectory,
    holders: Sequence[Candidate],
    stated: StatedCode,
    isin: str,
    facts: StatedFacts,
    sign: str,
) -> bool:
    """Return whether a ticker that only other securities have contradicts an ISIN. holders: fit the trade."""
    own = [
        Candidate(isin, listing)
        for listing in directory.list_codes(isin)
        if listing.scheme not in CODE_LENGTHS
    ]
    ticker_areas = {candidate.area for candidate in own if candidate.listing.code}
    # The security has a ticker of its own where the stated one is valid.
    if ticker_areas and any(holder.area in ("", *ticker_areas) for holder in holders):
        return True
    # Japan has no tickers, so SONY may be just a name.
    if directory.is_japanese(isin) and not sign:
        holders = [holder for holder in holders if _is_placed(holder, stated, facts)]
    # A bond may be sent under its issuer's ticker.
    if may_be_debt(directory, isin, facts):
        return False

    for holder in holders:
        # The caller has found that the code is not meant as Japanese.
        if holder.listing.is_japanese:
            continue
        # A security without a ticker may have taken this one over since the last import.
        if not ticker_areas and _may_succeed(directory, isin, holder.isin, facts):
            continue
        # The trade names the market in which the ticker is the holder's.
        if _is_placed(holder, stated, facts):
            return True
        # No other market is left in which the security could have the same ticker.
        if not _may_be_namesake(directory, isin, own, holder, facts):
            return True
    return False


def may_be_debt(directory: SecurityDirectory, isin: str, facts: StatedFacts) -> bool:
    """Return whether a security's type, or else its ISIN or its trade, suggests that it is no share."""
    if kind := _find_kind(directory, isin):
        return kind not in (SecurityKind.SHARE, SecurityKind.FUND)  # a warrant has its issuer's ticker too
    is_us_bond = isin.startswith("US") and not _US_SHARE.fullmatch(isin)
    return is_us_bond or isin.startswith("XS") or read_product(facts.product) == "debt"


def _may_succeed(directory: SecurityDirectory, isin: str, holder: str, facts: StatedFacts) -> bool:
    """Return whether an ISIN without a ticker may have taken over that of `holder` since the last import.

    After a split it has the same issuer. If the ticker has gone to another issuer, the trade must name that.
    """
    if _has_name(directory, isin, facts.name) and _has_name(directory, holder, facts.name) is False:
        return True
    length = len("US037833" if isin.startswith("US") else "GB")
    kind, new, old = _find_kind(directory, isin), directory.get(isin), directory.get(holder)
    has_same_name = bool(new and old and new.name and new.name.casefold() == old.name.casefold())
    return isin[:length] == holder[:length] and (
        not kind or (has_same_name and kind is _find_kind(directory, holder))
    )


def _may_be_namesake(
    directory: SecurityDirectory, isin: str, own: Sequence[Candidate], holder: Candidate, facts: StatedFacts
) -> bool:
    """Return whether a security may have another's ticker in a market whose tickers are not imported."""
    markets = [one for one in own if one.area] or [Candidate(isin, Listing("", "", isin[:2]))]
    known = {holder.area, *(one.area for one in own if one.listing.code)}
    if not directory.is_listed(isin) and _find_kind(directory, holder.isin) is SecurityKind.FUND:
        return isin[:2] not in known  # an ETF's twin in London trades in dollars too
    is_euro = facts.currency == _EURO and _find_kind(directory, isin) is not SecurityKind.FUND
    return any(one.area not in known and (is_euro or _get_currency(one) == facts.currency) for one in markets)
