"""Advice where a minor unit's code cannot be read: changing the code alone multiplies a price by 100."""

import re
from typing import Final

from adapters.messages import CodedText
from canonical.problems import Problem, Rule

QUOTED_IN_MINOR_UNITS: Final = {"GBP": "GBX", "ZAR": "ZAC", "ILS": "ILA"}
"""The currencies whose exchanges quote shares in the minor unit, each with its usual code."""

_BY_CODE: Final = {
    **dict.fromkeys(("GBX", "GBx", "gbx", "GBp"), "GBP"),
    **dict.fromkeys(("ZAC", "ZAc", "zac", "ZAX", "ZAr"), "ZAR"),
    **dict.fromkeys(("ILA", "ILa", "ila", "ILX", "ILs"), "ILS"),
    **dict.fromkeys(("USX", "USc", "USd"), "USD"),
    **dict.fromkeys(("EUX", "EUc", "EUr"), "EUR"),
}
_CODE: Final = re.compile(rf"(?<![A-Za-z])({'|'.join(_BY_CODE)})(?![A-Za-z])")
_ABOUT_CURRENCY: Final = re.compile(r"currenc|ccy", re.IGNORECASE)


def with_minor_unit_advice(problem: Problem) -> Problem:
    """Replace the text of a problem with a currency code that stands for a minor unit."""
    currency = minor_unit_in(problem)
    if currency is None:
        return problem
    text = CodedText("unit_minor_currency", currency=currency, **unit_names(currency))
    return problem.model_copy(update={"text": text})


def unit_names(currency: str) -> dict[str, CodedText]:
    """Name the minor and the major unit of a currency, as parameters of a text."""
    return {unit: CodedText(f"{unit}_{currency}") for unit in ("minor", "major")}


def minor_unit_in(problem: Problem) -> str | None:
    """Return the currency whose minor unit a problem is about; None for other problems."""
    found = _CODE.search(problem.value) if problem.rule in (Rule.UNKNOWN_CODE, Rule.MALFORMED) else None
    if found is None or not _ABOUT_CURRENCY.search(f"{problem.text} {problem.field} {problem.path}"):
        return None
    return _BY_CODE[found[1]]
