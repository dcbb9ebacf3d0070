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
  ticker of up to four letters, unless its imported name says preferred or ADR.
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
from collections.abc import Sequence
from datetime import date
from typing import Final, NamedTuple

from adapters.mapping.market_names import find_country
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
        if _lacks_receipt(found.isin, facts.product):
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
    """Return the only currency in which a security is listed for a trade; else empty.

    Without a ticker or market, a listing abroad says nothing: the home market's list may not be imported.
    """
    every = [one for one in directory.list_codes(found.isin) if one.currency and one.covers(facts.day)]
    if found.faults and not any(one.code for one in every):  # its currency would excuse another's ticker
        return ""
    areas = {Candidate(found.isin, one).country or find_ric_country(one.code) for one in found.listings}
    place = facts.place or facts.country
    areas = (areas - {""}) or set(list_countries(place) or filter(is_abroad, [place]))
    own = [one for one in every if get_country(one.market) in (areas or {found.isin[:2]})]
    is_local = {one.currency for one in every} == {HOME_CURRENCIES.get(one) for one in areas}
    if any(one.market or is_local for one in found.listings) or not areas or found.isin[:2] in areas:
        own += (one for one in every if one.market in _NO_MARKET)
    named = [one for one in found.listings if one.currency]
    currencies = {one.currency for one in named or (own if areas else every)}
    return currencies.pop() if own and len(currencies) == 1 and (areas or not found.listings) else ""


def _find_unique(directory: SecurityDirectory, stated: StatedCode, day: date) -> str:
    """Return the ISIN for a code that is unique in all markets."""
    if stated.scheme == ISIN or directory.accepts(stated.code):
        return stated.code
    return (
        directory.find_by_code(stated.scheme, stated.code, day=day) if stated.scheme in CODE_LENGTHS else ""
    )


def _choose(directory: SecurityDirectory, codes: Sequence[StatedCode], facts: StatedFacts) -> Resolution:
    """Choose among the candidates of tickers and exchange codes.

    A ticker does not stand in for an unknown main code, CUSIP or SEDOL: that may be of the issuer's bond.
    """
    if not codes:
        return Resolution()
    sign = find_foreign_sign(codes, facts)
    fitting = {one: _narrow(_list_candidates(directory, one, facts.day), one, facts, sign) for one in codes}
    unknown = [one for one in codes if one.scheme in CODE_LENGTHS] or [
        one for one in codes if one.scheme == OTHER or (one == codes[0] and not fitting[one])
    ]
    if unknown:
        fitting = {code: [one for one in own if one.listing.is_japanese] for code, own in fitting.items()}
    if (main := next((one for one in codes if fitting[one]), None)) is None:
        return _reject(unknown[0], _explain_unknown(unknown[0], sign))
    left = fitting[main]
    for others in fitting.values():
        left = [one for one in left if any(one.isin == other.isin for other in others)] or left
    namesakes = _list_candidates(directory, main, facts.day)
    objections = {one: _find_objection(directory, one, main, facts, namesakes) for one in left}
    if all(objections.values()):
        return _contradict(main, left[0].isin, objections[left[0]])
    return _accept_single([one for one in left if not objections[one]], main, facts, sign)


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
    one: Candidate,
    code: StatedCode,
    facts: StatedFacts,
    namesakes: Sequence[Candidate],
) -> str:
    """Return the stated product, currency, name or country that rules out a candidate; else empty.

    A country may be the issuer's and a name a brand, so neither counts against a stated market.
    A currency outweighs only a country: Tesco's receipts trade in dollars, as does New York's TSCO.
    """
    is_share = _find_kind(directory, one.isin) is SecurityKind.SHARE and not one.listing.is_japanese
    if _lacks_receipt(one.isin, facts.product) or (is_share and read_product(facts.product) == "debt"):
        return facts.product
    if _lacks_preference(directory, one, facts.product):
        return facts.product
    others = [other for other in namesakes if other.isin != one.isin]
    if not _may_trade_in(one, facts.currency) and facts.currency in map(_get_currency, others):
        return facts.currency
    is_confirmed = _is_placed(one, code, facts) or facts.currency not in ("", _EURO)
    if facts.name and facts.name.upper() != code.code:
        differs = _lacks_receipt(one.isin, facts.name) or _has_name(directory, one.isin, facts.name) is False
        is_ticker = is_confirmed and facts.name.upper().startswith(f"{code.code} ")
        is_open = not (_is_placed(one, code, facts) or is_ticker or one.listing.is_japanese)
        if differs and (is_open or any(_has_name(directory, other.isin, facts.name) for other in others)):
            return facts.name
    countries = {find_country(facts.country)} - {""} or list_countries(facts.country)
    is_elsewhere = countries and countries.isdisjoint((one.country, one.isin[:2]))
    return facts.country if is_elsewhere and not is_confirmed else ""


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
    """Keep the candidates in the stated market, or else those that venue and currency allow."""
    if sign and not is_in_japan(stated.market):
        found = [one for one in found if not one.listing.is_japanese]
    place = stated.market or facts.place
    there = [one for one in found if one.area in ("", get_code_area(place))]
    there = there or [one for one in found if _is_in(one, place)]
    if there or stated.market or list_countries(place) or _is_exchange(facts.market):
        exact = [one for one in there if one.listing.currency == facts.currency != ""]
        return [one for one in there if any(one is own or _are_rivals(one, own) for own in exact)] or there
    if _is_exchange(facts.venue) and facts.currency in ("", _EURO):  # it may give the code to another issuer
        return []
    return [one for one in found if _may_trade_in(one, facts.currency)]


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


def _names_another(
    directory: SecurityDirectory,
    stated: StatedCode,
    isin: str,
    codes: Sequence[StatedCode],
    facts: StatedFacts,
) -> bool:
    """Return whether a further code cannot be of this ISIN.

    An unknown SEDOL may be a second listing's, and a bond or preferred share may have its issuer's ticker.
    """
    if stated.scheme == CUSIP and len(stated.code) == CODE_LENGTHS[CUSIP]:
        return isin.startswith(("US", "CA")) and stated.code.upper() not in isin
    found = _list_candidates(directory, stated, facts.day)
    found = [one for one in found if one.isin == isin or not _lacks_preference(directory, one, facts.product)]
    if all(one.isin == isin for one in found) or not directory.accepts(isin):
        return False
    sign = find_foreign_sign(codes, facts)
    fitting = _narrow(found, stated, facts, sign)
    if any(one.isin == isin for one in found):  # European venues also trade shares that are listed elsewhere
        return all(one.isin != isin for one in fitting) and any(
            _is_placed(one, stated, facts) and _get_currency(one) != _EURO for one in fitting
        )
    if any(one.listing.is_japanese for one in found) and get_code_area(stated.market) in ("", JAPAN):
        is_home = directory.is_japanese(isin) or facts.currency == YEN
        is_home = is_home or is_in_japan(facts.market) or is_in_japan(facts.venue)
        is_marked = stated.market or not stated.code.isalnum()
        if is_marked or (is_home and not find_foreign_sign(codes, facts._replace(currency=""))):
            return True
    own = [Candidate(isin, one) for one in directory.list_codes(isin) if one.scheme not in CODE_LENGTHS]
    areas = {one.area for one in own if one.listing.code}
    if areas and any(one.area in ("", *areas) for one in fitting):
        return True
    if directory.is_japanese(isin) and not sign:  # Japan has no tickers, so SONY may be just a name
        fitting = [one for one in fitting if _is_placed(one, stated, facts)]
    return not may_be_debt(directory, isin, facts) and any(
        _is_placed(one, stated, facts) or not _may_be_namesake(directory, isin, own, one, facts)
        for one in fitting
        if not one.listing.is_japanese and (areas or not _may_succeed(directory, isin, one.isin, facts))
    )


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
