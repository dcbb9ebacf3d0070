"""Converters that read a security's ISIN, CUSIP, SEDOL or Japanese code."""

import re
from typing import Any

from stdnum import cusip
from stdnum.gb import sedol

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.human_input import restore_code
from canonical.problems import Problem, Rule

IDENTIFIED_ISIN = "@identified isin"
"""The context key for the ISIN that the caller has found from a CUSIP, a SEDOL or an alternative code."""
OWN_CODE = "@own_code"
"""In a document and its echo: the ISIN, then scheme and code by which the client named the security."""

_ISIN = re.compile(r"[A-Z]{2}[A-Z0-9]{9}[0-9]")
_NATIONAL = re.compile(r"[A-Z0-9]{6,8}[0-9]")
_TICKER = re.compile(r"(?=.*[A-Z])[A-Z0-9][A-Z0-9&]{0,9}(?:[ ./-][A-Za-z]{0,6}){0,3}")
_SECURITY = re.compile(r"([0-9][0-9A-Z]{3}[0-9]?)(?:\.T| J[PT](?: Equity)?|\s+[^\0-\x7f].*)?")


def read_security_code(text: str, _: RuleOptions) -> str:
    """Decode a Japanese security code, also from 7203.T, 7203 JP, 7,203 or 7203 トヨタ."""
    found = _SECURITY.fullmatch(restore_code(text))
    if found is None:
        advice = "write the ISIN in its own field" if _ISIN.fullmatch(text) else "send that, or the ISIN"
        raise ConversionError(Rule.MALFORMED, f"not a Japanese security code such as 7203: {advice}")
    return found[1]


def read_security(text: str, options: RuleOptions) -> dict[str, Any]:
    """Decode a security from a field that holds an ISIN, a CUSIP, a SEDOL, a ticker or a Japanese code."""
    if scheme := detect_scheme(text):
        return {"codes": [{"scheme": scheme, "code": text}]}
    if _TICKER.fullmatch(text) and not _SECURITY.fullmatch(text):
        return {"codes": [{"scheme": "ticker", "code": text}]}
    return {"isin": text} if _ISIN.fullmatch(text) else {"japan_code": read_security_code(text, options)}


def detect_scheme(text: str) -> str:
    """Return "cusip" or "sedol" if a code has that length and check digit; else empty."""
    if not _NATIONAL.fullmatch(text):
        return ""
    return "cusip" if cusip.is_valid(text) else "sedol" if sedol.is_valid(text) else ""


def with_own_code(document: Tree, noted: str) -> Tree:
    """Add the client's own code to an answer or copy, if that is about the same security."""
    isin, scheme, code = noted.split(" ", 2)
    terms = document.get("terms", {})
    if terms.get("instrument", {}).get("isin") != isin:
        return document
    instrument = {**terms["instrument"], "codes": [{"scheme": scheme, "code": code}]}
    return {**document, "terms": {**terms, "instrument": instrument}}


def is_about_security(problem: Problem) -> bool:
    """Return whether a problem concerns the code of a trade's security."""
    return problem.path.startswith("terms.instrument")
