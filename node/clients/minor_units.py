"""Advice for prices in a minor unit, such as GBX: changing the code alone makes them 100 times too high."""

import re
from typing import Final, NamedTuple

from canonical.problems import Problem, Rule


class MinorUnit(NamedTuple):
    """The hundredth of a currency in which a market quotes, and the whole unit, in English and Japanese."""

    currency: str
    minor: str
    major: str
    minor_ja: str
    major_ja: str


_PENCE = MinorUnit("GBP", "pence", "pounds", "ペンス", "ポンド")
_RAND_CENTS = MinorUnit("ZAR", "cents", "rand", "セント", "ランド")
_AGOROT = MinorUnit("ILS", "agorot", "shekels", "アゴラ", "シェケル")
_US_CENTS = MinorUnit("USD", "cents", "dollars", "セント", "ドル")
_EURO_CENTS = MinorUnit("EUR", "cents", "euros", "セント", "ユーロ")

QUOTED_IN_MINOR_UNITS: Final = {unit.currency: unit for unit in (_PENCE, _RAND_CENTS, _AGOROT)}
"""The currencies whose exchanges quote shares in the minor unit."""

_BY_CODE: Final = {
    **dict.fromkeys(("GBX", "GBx", "gbx", "GBp"), _PENCE),
    **dict.fromkeys(("ZAC", "ZAc", "zac", "ZAX", "ZAr"), _RAND_CENTS),
    **dict.fromkeys(("ILA", "ILa", "ila", "ILX", "ILs"), _AGOROT),
    **dict.fromkeys(("USX", "USc", "USd"), _US_CENTS),
    **dict.fromkeys(("EUX", "EUc", "EUr"), _EURO_CENTS),
}
_CODE: Final = re.compile(rf"(?<![A-Za-z])({'|'.join(_BY_CODE)})(?![A-Za-z])")
_ABOUT_CURRENCY: Final = re.compile(r"currenc|ccy", re.IGNORECASE)


def with_minor_unit_advice(problem: Problem) -> Problem:
    """Replace the text of a problem with a currency code that stands for a minor unit."""
    unit = minor_unit_in(problem)
    if unit is None:
        return problem
    text = (
        f"{unit.minor} are no ISO 4217 currency: send {unit.currency}, with the price divided by 100"
        f" and all amounts in {unit.major}"
    )
    return problem.model_copy(update={"text": text})


def minor_unit_in(problem: Problem) -> MinorUnit | None:
    """Return the minor unit whose code a problem is about; None for other problems."""
    found = _CODE.search(problem.value) if problem.rule in (Rule.UNKNOWN_CODE, Rule.MALFORMED) else None
    if found is None or not _ABOUT_CURRENCY.search(f"{problem.text} {problem.field} {problem.path}"):
        return None
    return _BY_CODE[found[1]]
