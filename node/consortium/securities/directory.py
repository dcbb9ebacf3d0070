"""Look up securities among the voted ones and in the provider's cross-reference.

A voted name, kind or coupon counts before an imported one. A code that fits two securities identifies none.
"""

from collections.abc import Iterable
from datetime import date
from functools import cached_property, lru_cache
from typing import Final, NamedTuple
from unicodedata import normalize

from stdnum.isin import calc_check_digit

from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.security_codes import read_security_code
from canonical.identifiers import Instrument, is_isin, is_japan_code
from canonical.security import Coupon, SecurityKind, SecurityTerms
from canonical.settlement.instruction import QuantityType
from node.consortium.network.network_file import Network, Security
from node.consortium.securities.cross_reference import CrossReference
from node.consortium.securities.markets import JAPAN, get_code_area, get_country, split_vendor_code
from node.consortium.securities.record import CUSIP, LOCAL, SEDOL, Listing, fold_code, shorten_japan_code

CODE_LENGTHS: Final = {CUSIP: 9, SEDOL: 7}

_ISIN_PREFIXES: Final = {  # by the length of the code from which the ISIN is built
    9: ("US", "CA", "BM", "KY", "VG", "BS", "MH", "PA", "PR"),
    7: ("GB00", "IE00", "JE00", "GG00", "IM00"),
}
_CACHED_MAX: Final = 16_384


class Candidate(NamedTuple):
    """A security that a code may name, with the listing that has the code."""

    isin: str
    listing: Listing

    @property
    def area(self) -> str:
        """Where the code is valid; empty for a vendor's code, which includes its market."""
        return get_code_area(self.listing.market)

    @property
    def country(self) -> str:
        """The country of the listing, or of a vendor's suffix; empty if it has neither."""
        vendor = None if self.listing.market else split_vendor_code(fold_code(self.listing.code))
        return vendor[1] if vendor else get_country(self.listing.market)


class SecurityDirectory:
    """The securities of one network and one revision of the cross-reference: see `NetworkState.securities`.

    A `day` is a trade date; by default the codes without an end count.
    """

    def __init__(self, network: Network, imported: CrossReference) -> None:
        self.network, self.imported = network, imported
        self.revision = imported.read_revision()
        self._get_record = lru_cache(_CACHED_MAX)(imported.get)
        self._list_records = lru_cache(_CACHED_MAX)(imported.list_by_code)

    @property
    def has_imports(self) -> bool:
        """Whether the cross-reference has any security."""
        return self.revision.serial > 0

    def is_listed(self, isin: str) -> bool:
        """Return whether an ISIN is voted or imported."""
        return isin in self.network.by_isin or self._get_record(isin) is not None

    def accepts(self, isin: str) -> bool:
        """Return whether a text is an ISIN that may be traded."""
        return isin in self.network.by_isin or is_isin(isin)

    def get(self, isin: str, day: date = date.max) -> Security | None:
        """Return all that is known of a security; None if it is not listed."""
        voted, record = self.network.by_isin.get(isin), self._get_record(isin)
        if record is None:
            return voted
        terms = self.find_terms(isin)
        return Security(
            isin=isin,
            japan_code=self.get_japan_code(isin, day),
            name=(voted and voted.name) or record.name,
            english_name=(voted and voted.english_name) or record.english_name or None,
            kind=terms.kind if terms else None,
            coupon=terms.coupon if terms else None,
        )

    def find_terms(self, isin: str) -> SecurityTerms | None:
        """Return a security's kind and coupon; None if its kind is unknown."""
        voted = self.network.by_isin.get(isin)
        if voted is not None and voted.kind is not None:
            return _build_terms(isin, voted.kind, voted.coupon)
        return self.find_imported_terms(isin)

    def find_imported_terms(self, isin: str) -> SecurityTerms | None:
        """Return the terms that travel with a trade, because the ledger has none."""
        voted, record = self.network.by_isin.get(isin), self._get_record(isin)
        if record is None or not record.kind or (voted and voted.kind):
            return None
        return _build_terms(isin, record.kind, record.coupon or None)

    def find_quantity_type(self, isin: str) -> QuantityType | None:
        """Return how a security is counted, if a list gives a type that is no kind, such as "warrant"."""
        record = self._get_record(isin)
        if record is None or not record.quantity_type or self.find_terms(isin):
            return None
        return QuantityType(record.quantity_type)

    def list_codes(self, isin: str) -> tuple[Listing, ...]:
        """Return a security's imported codes and markets, of all dates."""
        record = self._get_record(isin)
        return record.listings if record is not None else ()

    def get_japan_code(self, isin: str, day: date = date.max) -> str | None:
        """Return a security's Japanese code."""
        own = [one for one in self.list_codes(isin) if one.is_japanese]
        voted = self.get_voted_japan_code(isin)
        if voted and all(one.code != shorten_japan_code(voted) for one in own):
            return voted
        return next((one.code for one in own if one.covers(day)), None)

    def get_voted_japan_code(self, isin: str) -> str | None:
        """Return the Japanese code that the members have voted."""
        voted = self.network.by_isin.get(isin)
        return _read_japan_code(voted.japan_code) if voted and voted.japan_code else None

    def is_japanese(self, isin: str) -> bool:
        """Return whether a security has a Japanese ISIN or voted code, or is listed only in Japan."""
        if isin.startswith(JAPAN) or self.get_voted_japan_code(isin):
            return True
        return {get_code_area(one.market) for one in self.list_codes(isin) if one.market} == {JAPAN}

    def build_instrument(self, isin: str, day: date) -> Instrument:
        """Return a security as the ledger names it."""
        return _build_instrument(isin, self.get_japan_code(isin, day))

    def find_by_code(self, scheme: str, code: str, market: str | None = None, day: date = date.max) -> str:
        """Return the ISIN for a code of a `SecurityScheme`; else empty. A local code needs its market."""
        if scheme in CODE_LENGTHS:
            return self.find_by_national_code(code, day) if len(code) == CODE_LENGTHS[scheme] else ""
        area = get_code_area(market or "")
        return _only(one.isin for one in self.list_candidates(code, day) if one.area in ("", area))

    def list_candidates(self, code: str, day: date) -> list[Candidate]:
        """List the securities that have a ticker, an exchange's code or a vendor's code, in any market."""
        spellings, found = self._list_spellings(code), []
        if self.has_imports:
            # CUSIPs, SEDOLs and Japanese codes have lookups of their own.
            found = [
                Candidate(isin, listing)
                for spelling in spellings
                for isin, listing in self._list_holders(spelling)
                if listing.code and listing.covers(day)
                if listing.scheme not in CODE_LENGTHS and not listing.is_japanese
            ]
        if isin := self.find_by_japan_code(code, day):
            found.append(Candidate(isin, Listing(LOCAL, code, JAPAN)))
        # A code that is known as a whole is not taken apart.
        return found or self._list_by_vendor_suffix(code, day)

    def _list_spellings(self, code: str) -> Iterable[str]:
        """List the ways to write a code, the given way first. Firms differ in how they mark a share class."""
        root, mark, share_class = code[:-2], code[-2:-1], code[-1:]
        # BRK.B is BRK/B and BRK B.
        marks = "./ " if mark in (".", "/", " ") else ""
        # So is BRK-B, unless its root is a US ticker: BAC-B, beside BAC, may be a preferred share.
        if mark in (".", "/", " ", "-") and share_class in "ABC":
            root_countries = {get_country(listing.market) for _, listing in self._list_holders(root)}
            if "US" not in root_countries:
                marks = "./ -"
        classes = (root + other_mark + share_class for other_mark in marks)
        return dict.fromkeys((code, code.replace(".", "/"), code.replace("/", "."), *classes))

    def _list_by_vendor_suffix(self, code: str, day: date) -> list[Candidate]:
        """List the holders of the ticker in a code such as "VOD LN", in the country of its suffix."""
        vendor = split_vendor_code(fold_code(code))
        if vendor is None:
            return []
        ticker, country = vendor
        found = self.list_candidates(ticker, day)
        # In Sweden and Denmark a vendor joins the class to the ticker: VOLVB SS is VOLV B.
        if country in ("SE", "DK") and ticker[-1] in "ABC":
            found += self.list_candidates(f"{ticker[:-1]} {ticker[-1]}", day)
        return [candidate for candidate in found if candidate.country == country]

    def find_by_japan_code(self, code: str, day: date = date.max) -> str:
        """Return the ISIN for a Japanese code; else empty."""
        voted = self.find_voted(code)
        if not self.has_imports:
            return voted
        own = [(isin, one) for isin, one in self._list_holders(shorten_japan_code(code)) if one.is_japanese]
        undated = {voted} - {"", *(isin for isin, _ in own)}
        return _only((*undated, *(isin for isin, one in own if one.covers(day))))

    def find_voted(self, japan_code: str) -> str:
        """Return the voted ISIN for a Japanese code; else empty."""
        known, short = self._by_japan_code, shorten_japan_code(japan_code)
        return known.get(japan_code) or known.get(short) or known.get(f"{short}0", "")

    def find_by_national_code(self, code: str, day: date = date.max) -> str:
        """Return the ISIN with which a CUSIP or SEDOL is imported, or the only listed one containing it."""
        holders = self._list_holders(code)
        if own := [(isin, one) for isin, one in holders if CODE_LENGTHS.get(one.scheme) == len(code)]:
            return _only(isin for isin, one in own if one.covers(day))
        return _only(filter(self.is_listed, _list_containing_isins(code.upper())))

    def is_code(self, code: str) -> bool:
        """Return whether a text is an imported code in any market."""
        return bool(self._list_records(code) or self.list_candidates(code, date.max))

    def _list_holders(self, code: str) -> list[tuple[str, Listing]]:
        records, wanted = self._list_records(code), fold_code(code)
        return [(one.isin, own) for one in records for own in one.listings if fold_code(own.code) == wanted]

    @cached_property
    def _by_japan_code(self) -> dict[str, str]:
        coded = (one for one in self.network.securities if one.japan_code)
        return {code: one.isin for one in coded if (code := _read_japan_code(one.japan_code or ""))}


def _only(isins: Iterable[str]) -> str:
    found = set(isins)
    return found.pop() if len(found) == 1 else ""


@lru_cache(_CACHED_MAX)
def _list_containing_isins(code: str) -> tuple[str, ...]:
    prefixes = _ISIN_PREFIXES.get(len(code), ()) if code.isascii() and code.isalnum() else ()
    return tuple(prefix + code + calc_check_digit(prefix + code) for prefix in prefixes)


@lru_cache(_CACHED_MAX)  # building one validates its codes again
def _build_instrument(isin: str, japan_code: str | None) -> Instrument:
    return Instrument(isin=isin, japan_code=japan_code)


@lru_cache(_CACHED_MAX)
def _build_terms(isin: str, kind: str, coupon: Coupon | str | None) -> SecurityTerms:
    parsed = Coupon.model_validate_json(coupon) if isinstance(coupon, str) else coupon
    return SecurityTerms(isin=isin, kind=SecurityKind(kind), coupon=parsed)


def _read_japan_code(text: str) -> str | None:
    """Return a voted Japanese code, accepting vendor forms (7203.T); None if it is invalid."""
    if is_japan_code(text):
        return text
    try:
        code = read_security_code(normalize("NFKC", text).strip(), RuleOptions())
    except ConversionError:
        return None
    return code if is_japan_code(code) else None
