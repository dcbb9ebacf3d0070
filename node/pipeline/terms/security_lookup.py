"""Resolve the security of a canonical message to the form that goes on the ledger."""

from datetime import date
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.messages import CodedText
from canonical.identifiers import Instrument
from canonical.message import Message
from canonical.problems import Problem, Rule
from canonical.trade import Terms
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.markets import JAPAN
from node.consortium.securities.record import LOCAL
from node.consortium.securities.resolver import ISIN, StatedCode, StatedFacts, resolve_security
from node.consortium.securities.trade_market import choose_countries, describe_terms, locate_place

_UNKNOWN: Final = "not a security of this network: check the code, or have the security added"


def resolve_terms(
    securities: SecurityDirectory, message: Message, terms: Terms, problems: list[Problem]
) -> Terms:
    """Return terms with the ISIN, the Japanese code, the imported kind and the market, or add a problem."""
    parts = (getattr(message, "block", None), *getattr(message, "funds", ())[:1])
    currency = next((one.price.currency for one in parts if one is not None), "")
    facts = describe_terms(terms, currency)
    found = resolve_instrument(securities, terms.instrument, facts._replace(country=""))
    if isinstance(found, Problem):
        problems.append(found)
        return terms
    isin = found.isin or ""
    country, *others = choose_countries(securities, isin, facts)
    known = {
        "instrument": found,
        "security_terms": securities.find_imported_terms(isin),
        "market_country": None if others or isin.startswith(country) else country,
    }
    return terms.model_copy(update=known)


def resolve_instrument(
    securities: SecurityDirectory, stated: Instrument, facts: StatedFacts
) -> Instrument | Problem:
    """Identify a security by all its codes. An unknown Japanese code passes beside an ISIN that has none."""
    isin, japan_code = stated.isin or "", stated.japan_code or ""
    if stated.codes or not isin:
        resolved = resolve_security(
            securities, list_codes(stated.model_dump(exclude_none=True), JAPAN), facts
        )
        for code, cause in resolved.faults:
            is_unlisted = not stated.codes and cause.code == "security_code_unknown"
            return _problem(code.field, code.code, _UNKNOWN if is_unlisted else cause)
        isin = resolved.isin
    field, value = ("isin", isin) if stated.isin or stated.codes else ("japan_code", japan_code)
    if not securities.accepts(isin):
        return _problem(field, value, _UNKNOWN)
    found = securities.build_instrument(isin, facts.day)
    by_code = securities.find_by_japan_code(japan_code, facts.day) if japan_code else isin
    if by_code != isin and (by_code or found.japan_code):
        return _problem(field, value, CodedText("security_codes_differ", isin=isin))
    return found


def list_codes(instrument: Tree, market: str = "") -> list[StatedCode]:
    """List the codes that identify a mapped instrument. market: that of its `japan_code`, if certain."""
    found = [StatedCode(ISIN, instrument["isin"], field="isin")] if "isin" in instrument else []
    found += (
        StatedCode(one.get("scheme", ""), one.get("code", ""), one.get("market", ""), f"codes/{number}/code")
        for number, one in enumerate(instrument.get("codes", ()))
    )
    if not found and "japan_code" in instrument:
        return [StatedCode(LOCAL, instrument["japan_code"], market, "japan_code")]
    return found


def read_facts(terms: Tree) -> StatedFacts:
    """Return the date and markets of mapped terms."""
    return StatedFacts(get_trade_date(terms), terms.get("listing_market") or "", terms.get("venue") or "")


def note_listing(terms: Tree, isin: str, place: str, currency: str) -> None:
    """Give mapped terms the country of a foreign listing that is stated in any way, such as "NYSE" or "N"."""
    if (country := locate_place(place, currency)) and not isin.startswith(country):
        terms["market_country"] = country


def get_currency(document: Tree) -> str:
    """Return the currency of a mapped trade; empty if it has no price."""
    parts = (document.get("block", {}), *document.get("funds", ()))
    return next((part["price"].get("currency", "") for part in parts if "price" in part), "")


def get_trade_date(terms: Tree) -> date:
    """Return the day by which the codes of mapped terms are resolved. A bad date is reported elsewhere."""
    day = terms.get("trade_date")
    return day if isinstance(day, date) else date.max


def _problem(field: str, value: str, text: str) -> Problem:
    path = f"terms/instrument/{field}"
    return build_problem(field=path, value=value[:64], rule=Rule.UNKNOWN_INSTRUMENT, text=text, path=path)
