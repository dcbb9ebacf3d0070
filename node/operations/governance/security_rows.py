"""Convert a row of a list of securities, as people type it, to the structure of a network file."""

import re
import unicodedata
from collections.abc import Callable, Mapping
from datetime import date
from decimal import Decimal
from typing import Any, Final

from adapters.mapping.converters.human_input import (
    explain_bad_number,
    normalize_number,
    parse_typed_date,
    restore_code,
)
from adapters.mapping.reader.spelling_variants import NO_VALUE
from canonical.security import AccrualConvention, SecurityKind

COUPON_COLUMNS: Final = {
    "percent": "coupon",
    "frequency": "frequency",
    "convention": "convention",
    "maturity": "maturity",
    "dated": "dated",
    "first_coupon": "first_coupon",
}
"""The column of each field of a coupon."""
SECURITY_COLUMNS: Final = ("isin", "japan_code", "name", "english_name", "kind", *COUPON_COLUMNS.values())

_REQUIRED: Final = ("coupon", "frequency", "convention", "maturity")
_NUMBER: Final = re.compile(r"[0-9]+(?:\.[0-9]*)?|\.[0-9]+")
_KINDS: Final = {
    **{kind.value.replace("_", ""): kind for kind in SecurityKind},
    **dict.fromkeys(("equity", "stock", "株式"), SecurityKind.SHARE),
    **dict.fromkeys(("etf", "reit", "投資信託"), SecurityKind.FUND),
    "国債": SecurityKind.GOVERNMENT_BOND,
    "社債": SecurityKind.CORPORATE_BOND,
}
_CONVENTIONS: Final = {
    **{one.value.replace("_", ""): one for one in AccrualConvention},
    **{one.value.replace("actual", "act"): one for one in AccrualConvention if "actual" in one.value},
}
_FREQUENCIES: Final = {
    word: times
    for times, name in ((1, "annual"), (2, "semiannual"), (4, "quarterly"), (12, "monthly"))
    for word in (str(times), f"{times}.0", f"年{times}回", name)
}


def convert_security_row(cells: Mapping[str, str]) -> tuple[dict[str, Any], dict[str, str]]:
    """Return a row as a security's table, and the errors by column. Empty cells are left out."""
    cells = {
        column: "" if text in NO_VALUE and column in _PARSERS else text for column, text in cells.items()
    }
    values: dict[str, Any] = {}
    errors: dict[str, str] = {}
    for column, parse in _PARSERS.items():
        try:
            if cells[column]:
                values[column] = parse(cells[column])
        except ValueError as error:
            errors[column] = f"{cells[column]!r}: {error}"
    table = {"isin": cells["isin"], "name": cells["name"]}
    table |= {name: values[name] for name in ("japan_code", "english_name", "kind") if name in values}
    if not any(cells[column] for column in COUPON_COLUMNS.values()):
        return table, errors
    needed = f"it is empty, and coupon terms need {', '.join(_REQUIRED)}: fill in all of them, or none"
    errors |= {column: needed for column in _REQUIRED if not cells[column]}
    coupon = {name: values[column] for name, column in COUPON_COLUMNS.items() if column in values}
    return {**table, "coupon": coupon}, errors


def _parse_percent(text: str) -> Decimal:
    typed = unicodedata.normalize("NFKC", text).removesuffix("%")
    if "," in typed:  # 0,050 would be read as 50
        raise ValueError("use a decimal point, not a comma")
    digits = normalize_number(typed)
    if digits.startswith("-"):
        raise ValueError("a coupon cannot be negative: write the annual percentage, such as 0.8")
    if not _NUMBER.fullmatch(digits):
        raise ValueError(explain_bad_number(digits))
    return Decimal(digits)


def _parse_maturity(text: str) -> date:
    """Parse a date that may lie beyond the years of trades, as that of a century bond does."""
    late = re.fullmatch(r"(2[12][0-9]{2})([-/]?)([0-9]{2})\2([0-9]{2})", text)
    return date(int(late[1]), int(late[3]), int(late[4])) if late else parse_typed_date(text)


def _choice_parser(choices: Mapping[str, object]) -> Callable[[str], object]:
    """Return a parser of one of `choices`, whatever its case, width, spaces, hyphens and underscores."""

    def parse(text: str) -> object:
        word = re.sub(r"[\s_-]", "", unicodedata.normalize("NFKC", text)).casefold()
        if word not in choices:
            raise ValueError(f"write one of {', '.join(map(str, dict.fromkeys(choices.values())))}")
        return choices[word]

    return parse


_PARSERS: Final[Mapping[str, Callable[[str], object]]] = {
    "japan_code": restore_code,
    "english_name": str,
    "kind": _choice_parser(_KINDS),
    "coupon": _parse_percent,
    "frequency": _choice_parser(_FREQUENCIES),
    "convention": _choice_parser(_CONVENTIONS),
    "maturity": _parse_maturity,
    **dict.fromkeys(("dated", "first_coupon"), parse_typed_date),
}
