"""Converters that read a security's ISIN or Japanese code."""

import re

from adapters.mapping.converter import ConversionError, RuleOptions
from adapters.mapping.human_input import restore_code
from canonical.problems import Problem, Rule

IDENTIFIED_ISIN = "@identified isin"
"""The context key for the ISIN that the caller has found from a CUSIP, a SEDOL or an alternative code."""

_ISIN = re.compile(r"[A-Z]{2}[A-Z0-9]{9}[0-9]")
_SECURITY = re.compile(r"([0-9][0-9A-Z]{3}[0-9]?)(?:\.T| J[PT](?: Equity)?|\s+[^\0-\x7f].*)?")


def read_security_code(text: str, _: RuleOptions) -> str:
    """Decode a Japanese security code, also from 7203.T, 7203 JP, 7,203 or 7203 トヨタ."""
    found = _SECURITY.fullmatch(restore_code(text))
    if found is None:
        advice = "write the ISIN in its own field" if _ISIN.fullmatch(text) else "send that, or the ISIN"
        raise ConversionError(Rule.MALFORMED, f"not a Japanese security code such as 7203: {advice}")
    return found[1]


def read_security(text: str, options: RuleOptions) -> dict[str, str]:
    """Decode a security from a field that holds an ISIN or a Japanese code."""
    return {"isin": text} if _ISIN.fullmatch(text) else {"japan_code": read_security_code(text, options)}


def is_about_security(problem: Problem) -> bool:
    """Return whether a problem concerns the code of a trade's security."""
    return problem.path.startswith("terms.instrument")
