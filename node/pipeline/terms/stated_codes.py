"""Collect all the codes and facts that a message states about its security, and apply the resolver's result.

The fields of FIX, MT and ISO 20022 are read here, whichever mapping a client uses.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from typing import Any, Final

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.currency import CURRENCY_OF_OTHER_PARTS, MINOR_PRICE_UNITS
from adapters.mapping.base.paths import Tree, compile_getter, parse_path
from adapters.mapping.converters.human_input import parse_market_code
from adapters.mapping.converters.security_codes import IDENTIFIED_ISIN, OWN_CODE, is_about_security
from adapters.mapping.reader.spelling_variants import NO_VALUE
from adapters.mapping.reader.steps import normalize_currency
from adapters.mapping.rules.rules import MappingFile
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import SecurityScheme
from canonical.problems import Problem, Rule
from node.consortium.securities.descriptions import read_product
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.markets import JAPAN, list_countries
from node.consortium.securities.resolver import (
    CONTESTED,
    CONTRADICTED,
    ISIN,
    OTHER,
    UNDECIDED,
    StatedCode,
    StatedFacts,
    find_currency,
    find_foreign_sign,
    resolve_security,
)
from node.consortium.securities.venues import YEN
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS
from node.pipeline.terms.security_lookup import list_codes, read_facts

_CUSIP, _SEDOL = SecurityScheme.CUSIP.value, SecurityScheme.SEDOL.value
_LOCAL, _SYMBOL = SecurityScheme.LOCAL.value, SecurityScheme.TICKER.value
_FIX_SCHEMES: Final = {
    "1": _CUSIP,
    "2": _SEDOL,
    "3": JAPAN,
    "4": ISIN,
    "8": _LOCAL,
    **dict.fromkeys(("", "5", "A"), _SYMBOL),
}
_MT_SCHEMES: Final = {"US": _CUSIP, "CA": _CUSIP, "GB": _SEDOL, "JP": JAPAN, "TS": _SYMBOL}
_ISO_SCHEMES: Final = {
    **dict.fromkeys(("CUSP", "CUSIP"), _CUSIP),
    **dict.fromkeys(("SEDL", "SEDOL"), _SEDOL),
    **dict.fromkeys(("SICC", "QUIC", "QUICK", "JPX", "TSE"), JAPAN),
    **dict.fromkeys(("TIKR", "RICC", "BLOM"), _SYMBOL),
    **_MT_SCHEMES,
}
_ISIN_FIELDS: Final = ("48", "CONFDET/35/isin", "ORDRDET/35/isin", "FinInstrmId/ISIN")  # mappings read these
_TICKER: Final = re.compile(r"[A-Z]{1,6}(?:[ .-].*)?")
_MT_CODE_LINE: Final = re.compile(r"^/([A-Z]{2})/([^/\s]+)$", re.MULTILINE)
_MARKETS: Final = {  # the fields of the listing market, and of the venue
    kind: [[compile_getter(parse_path(at)) for at in places.split()] for places in pair]
    for kind, pair in {
        "fix": ("207", "30"),
        "swift_mt": (
            "CONFDET/FIA/94PLIS ORDRDET/FIA/94PLIS",
            "CONFDET/94TRAD/text ORDRDET/94TRAD/text",
        ),
        "iso20022": ("FinInstrmAttrbts/PlcOfListg/MktIdrCd", "TradDtls/PlcOfTrad/Id/MktIdrCd"),
    }.items()
}
_MAPPED_FACTS: Final = {name: f"@security_{name}" for name in ("market", "country", "name", "product")}


class SecurityReading:
    """Identifies one message's security: provisionally from its fields, and finally once it is mapped.

    A mapping needs the ISIN and the currency to read a message, but only the mapped message has the trade
    date by which codes are resolved. So the caller maps it again if `complete` has changed `context`.
    is_debt: the message states a face amount or a price in percent.
    stated_currency: empty if the message has none.
    """

    def __init__(
        self,
        mapping: MappingFile,
        parts: Sequence[NativeMessage],
        directory: SecurityDirectory,
        *,
        is_debt: bool,
    ) -> None:
        self._directory, self._default = directory, mapping.currency.default
        self._codes = list_stated_codes(mapping, parts)
        self.markets = _read_markets(mapping.format, parts[0].fields)
        self.stated_currency, self._listed_currency = _read_currency(mapping, parts), ""
        market, venue = (one and (parse_market_code(one) or one) for one in self.markets)
        currency = self.stated_currency or self._default
        currency = MINOR_PRICE_UNITS.get(currency) or normalize_currency(currency)
        self._facts = StatedFacts(date.max, market, venue, currency if currency in MINOR_UNITS else "")
        if describe := _DESCRIBERS.get(mapping.format):
            self._facts = describe(self._facts, parts[0].fields)
        if is_debt:
            self._facts = self._facts._replace(product="a bond")
        self._found = resolve_security(directory, self._codes, self._facts)

    @property
    def codes(self) -> Sequence[StatedCode]:
        """The codes in a standard's fields, the main one first."""
        return self._codes

    @property
    def context(self) -> dict[str, str]:
        """The ISIN and the currency, where a mapping would not find them by itself."""
        found = {CURRENCY_OF_OTHER_PARTS: self._listed_currency} if self._listed_currency else {}
        is_unread = any(one in self._codes and not _is_read(one) for one in self._found.by)
        if is_unread and not self._found.is_by_japan_code:
            found[IDENTIFIED_ISIN] = self._found.isin
        return found

    def complete(self, document: Tree, given: Mapping[str, str]) -> list[Problem]:
        """Replace the mapped codes by their ISIN, and note the client's own."""
        terms = document.get("terms", {})
        instrument = terms.get("instrument", {})
        mapped = list_codes(instrument)
        stated: dict[str, Any] = {
            name: str(document[at]) for name, at in _MAPPED_FACTS.items() if document.get(at)
        }
        self._facts = self._facts._replace(**stated)
        if stated or self._directory.has_imports or instrument.keys() != {"isin"}:
            self._resolve([one for one in mapped if one.code != given.get(IDENTIFIED_ISIN)], terms)
        found = self._found
        if not found.isin:
            return self._reject(mapped)
        if found.faults:
            return [_blame_mapped(one, cause) for one, cause in found.faults if one not in self._codes]
        if "codes" in instrument:
            del instrument["codes"]
            instrument["isin"] = found.isin
            own = next(one for one in mapped if one.scheme != ISIN)
        elif found.is_by_japan_code or any(one.code == found.isin for one in found.by):
            return []
        else:
            terms["instrument"], own = {"isin": instrument.get("isin", found.isin)}, found.by[0]
        if own not in self._codes or not self._directory.is_japanese(found.isin):
            document[OWN_CODE] = f"{found.isin} {own.scheme} {own.code}"
        return []

    def _resolve(self, mapped: Sequence[StatedCode], terms: Tree) -> None:
        """Resolve the message's codes together with those that only its mapping has found."""
        own = [one for one in mapped if not any(_covers(other, one) for other in self._codes)]
        day, market, venue, *_ = read_facts(terms)
        facts = self._facts._replace(
            day=day, market=self._facts.market or market, venue=self._facts.venue or venue
        )
        lacks_currency = not self.stated_currency and self._default in ("", YEN)
        if lacks_currency and (self._codes or all(one.field != "japan_code" for one in own)):
            facts = facts._replace(currency="")  # yen counts only for a layout's column of Japanese codes
        self._found = resolve_security(self._directory, [*own, *self._codes], facts)
        listed = find_currency(self._directory, self._found, facts) if lacks_currency else ""
        self._listed_currency = "" if listed in (self._default, *QUOTED_IN_MINOR_UNITS) else listed

    def _reject(self, mapped: Sequence[StatedCode]) -> list[Problem]:
        """Reject a mapped code that would pass without its message. Unknown codes are reported later."""
        for one, (_, cause) in zip(mapped, self._found.faults, strict=False):
            is_foreign = one.field == "japan_code" and (
                cause.code == "security_code_abroad" or find_foreign_sign(self._codes, self._facts)
            )
            is_ticker = one.scheme == _SYMBOL and (self._codes or self._facts.place)
            if cause.code in (*UNDECIDED, CONTESTED, *CONTRADICTED) or is_foreign or is_ticker:
                return [_blame_mapped(one, cause)]
        return []

    def explain(self, problems: tuple[Problem, ...]) -> tuple[Problem, ...]:
        """Add the codes that conflict to a mapping's problems, or blame the code that is unknown."""
        faults = [one for one in self._found.faults if one[0] in self._codes]
        if self._found.isin:
            is_joined = all(map(_is_read, self._found.by))  # joining the parts compares their ISINs
            return (*(_problem(*one) for one in faults if not (is_joined and _is_read(one[0]))), *problems)
        for code, cause in faults if any(map(is_about_security, problems)) else ():
            if code.scheme in (_CUSIP, _SEDOL) or _TICKER.fullmatch(code.code) or cause.code in CONTRADICTED:
                return (_problem(code, cause), *(one for one in problems if not is_about_security(one)))
        return problems


def list_stated_codes(mapping: MappingFile, parts: Sequence[NativeMessage]) -> list[StatedCode]:
    """List the security's codes in a standard's fields, the main one first."""
    read = _READERS.get(mapping.format)
    stated = (one for part in parts for one in read(part.fields)) if read else ()
    return list(dict.fromkeys(one for one in stated if one.code not in ("", "[N/A]")))


def _is_read(stated: StatedCode) -> bool:
    return stated.scheme == ISIN and stated.field in _ISIN_FIELDS


def _covers(stated: StatedCode, mapped: StatedCode) -> bool:
    """Return whether a mapped code only repeats a field, or a symbol without its suffix."""
    if mapped.scheme in (_CUSIP, _SEDOL) or stated.scheme == OTHER:
        return stated[:2] == mapped[:2]
    return re.fullmatch(r"(\.\w+| J[PT].*)?", stated.code.removeprefix(mapped.code)) is not None


def _read_currency(mapping: MappingFile, parts: Sequence[NativeMessage]) -> str:
    getters = (*mapping.price_currency_getters, mapping.currency.get)
    stated = (str(get(part.fields) or "") for part in parts for get in getters)
    return next((one.strip() for one in stated if one and one not in NO_VALUE), "")


def _describe_iso(facts: StatedFacts, fields: Tree) -> StatedFacts:
    return facts._replace(name="".join(_text(one, "Desc") for one in _entries(fields, "FinInstrmId")))


def _describe_mt(facts: StatedFacts, fields: Tree) -> StatedFacts:
    parts = (*_entries(fields, "CONFDET"), *_entries(fields, "ORDRDET"))
    text = "\n".join(_text(one, "description") for part in parts for one in _entries(part, "35"))
    return facts._replace(name=" ".join(_MT_CODE_LINE.sub("", text).split()))


def _describe_fix(facts: StatedFacts, fields: Tree) -> StatedFacts:
    route, product = _text(fields, "100"), _text(fields, "167")
    # Engines send CS for any share.
    if product in ("", "CS") and _text(fields, "461").startswith(("EP", "EF")):
        product = "preferred"
    if not facts.place and list_countries(route) and (len(route) > len("SG") or "15" not in fields):
        facts = facts._replace(venue=route)  # two letters may also be a broker's initials
    return facts._replace(
        country=_text(fields, "470"),
        name=_text(fields, "107") or _text(fields, "106"),
        product="" if read_product(product) == "derivative" else product,  # the mapping decides on these
    )


def _read_markets(format_kind: str, fields: Tree) -> list[str]:
    """Return the listing market and the venue as a message writes them; each empty if it does not."""
    return [
        next(filter(None, (_read_market(get(fields)) for get in getters)), "")
        for getters in _MARKETS.get(format_kind, ([], []))
    ]


def _read_market(found: object) -> str:
    if isinstance(found, dict):  # MT's place of listing, which may be no exchange
        return _text(found, "text") if found.get("code") == "EXCH" else ""
    return found.strip() if isinstance(found, str) else ""


def _read_fix(fields: Tree) -> Iterator[StatedCode]:
    yield _code("48", _FIX_SCHEMES.get(_text(fields, "22"), OTHER), _text(fields, "48"))
    for number, entry in enumerate(_entries(fields, "454"), start=1):
        yield _code(f"454[{number}]/455", _FIX_SCHEMES.get(_text(entry, "456"), OTHER), _text(entry, "455"))
    if "455" in fields:  # FIX 4.2 has no such group
        yield _code("455", _FIX_SCHEMES.get(_text(fields, "456"), OTHER), _text(fields, "455"))
    symbol, suffix = _text(fields, "55"), _text(fields, "65")  # a suffix names another class of shares
    yield _code("55", _SYMBOL, f"{symbol}.{suffix}" if suffix and symbol[:1].isalpha() else symbol)


def _read_mt(fields: Tree) -> Iterator[StatedCode]:
    for name in ("CONFDET", "ORDRDET"):
        for field in (one for sequence in _entries(fields, name) for one in _entries(sequence, "35")):
            yield _code(f"{name}/35/isin", ISIN, _text(field, "isin"))
            first = _text(field, "issuer"), _text(field, "code")
            for issuer, code in (first, *_MT_CODE_LINE.findall(_text(field, "description"))):
                yield _code(f"{name}/35/code", _MT_SCHEMES.get(issuer, issuer or _LOCAL), code)


def _read_iso(fields: Tree) -> Iterator[StatedCode]:
    for security in _entries(fields, "FinInstrmId"):
        yield _code("FinInstrmId/ISIN", ISIN, _text(security, "ISIN"))
        for number, other in enumerate(_entries(security, "OthrId"), start=1):
            kind = next((_text(one, "Cd") or _text(one, "Prtry") for one in _entries(other, "Tp")), "")
            yield _code(f"FinInstrmId/OthrId[{number}]/Id", _ISO_SCHEMES.get(kind, OTHER), _text(other, "Id"))


def _code(field: str, source: str, code: str) -> StatedCode:
    """Build a stated code. source: its scheme, or the country of a local code."""
    return (
        StatedCode(_LOCAL, code, source, field) if source.isupper() else StatedCode(source, code, "", field)
    )


_READERS: Final = {"fix": _read_fix, "swift_mt": _read_mt, "iso20022": _read_iso}
_DESCRIBERS: Final = {"fix": _describe_fix, "swift_mt": _describe_mt, "iso20022": _describe_iso}


def _entries(tree: Tree, name: str) -> list[Tree]:
    found: Any = tree.get(name)
    return [one for one in (found if isinstance(found, list) else (found,)) if isinstance(one, dict)]


def _text(tree: Tree, name: str) -> str:
    found = tree.get(name)
    return found.strip() if isinstance(found, str) else ""


def _blame_mapped(mapped: StatedCode, text: str) -> Problem:
    place, rule = f"terms/instrument/{mapped.field}", Rule.UNKNOWN_INSTRUMENT
    return build_problem(field=place, path=place.replace("/", "."), rule=rule, text=text)


def _problem(stated: StatedCode, text: str) -> Problem:
    rule = Rule.UNKNOWN_INSTRUMENT
    return build_problem(field=stated.field, value=stated.code, rule=rule, text=text, path="terms.instrument")
