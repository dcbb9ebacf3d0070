"""The columns of a tariff table, and the text of its cells as clerks read and type them.

A rate always carries its unit: 0.1 could be a fraction, a percentage or basis points, a hundredfold apart.

A unit in the heading, such as `Rate (bp)`, applies to bare numbers. An Excel cell that shows 0.85%
is 0.85%. `100万円`, `1.5億円` and `3 cents` are read, but `1億5000万円`, a decimal comma, and 1.000
between semicolons are rejected. An amount such as `USD 1.00` limits its tariff to that currency, if
neither the tariff nor the rules have one. Fund codes that contain a comma are written as a JSON
list: `["A,1", "B"]`.
"""

import json
import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from enum import StrEnum
from typing import Final

from adapters.formats.delimited.cell_errors import is_error
from adapters.formats.delimited.cells import normalize_cell
from adapters.formats.delimited.dialect import plain_name
from adapters.formats.delimited.hints import DOLLARS, find_hints
from adapters.mapping.converters.human_input import is_dash, is_ditto, normalize_number
from adapters.messages import LANGUAGES, TEXTS, CodedText
from canonical.amounts import plain
from canonical.currencies import MINOR_UNITS
from canonical.rules.charges import Bands, Discounted
from canonical.security import SecurityKind
from canonical.trade import OrderFormat
from node.core.rules.description import format_number

CONDITIONS: Final = ("funds", "order_format", "currency", "price_below")
BAND_COLUMNS: Final = ("above", "rate", "per_share", "flat")
LIMITS: Final = ("minimum", "maximum", "maximum_rate")
SCOPE_LISTS: Final = ("securities", "except_securities", "venues", "except_venues")
FURTHER: Final = ("applied", "discount_percent", "discounted", "kinds", *SCOPE_LISTS, "venue")
TARIFF_COLUMNS: Final = (*CONDITIONS, *LIMITS, *FURTHER)
COLUMNS: Final = (*CONDITIONS, *BAND_COLUMNS, *LIMITS, *FURTHER)
"""Each column is named like its field of `Tariff` or `Band`."""

AMOUNTS: Final = ("price_below", "above", "per_share", "flat", "minimum", "maximum")
RATES: Final = ("rate", "maximum_rate", "discount_percent")
CHOICES: Final[Mapping[str, type[StrEnum]]] = {
    "order_format": OrderFormat,
    "applied": Bands,
    "discounted": Discounted,
}
UNIT: Final = re.compile(r"%|bps?", re.IGNORECASE)
SCALE: Final = re.compile(r"(?:[百千]?万|[千億])円?|cents?|¢|セント", re.IGNORECASE)
"""A unit of an amount that is a multiple or a part of its currency."""

_POWERS_OF_TEN: Final = {"百": 2, "千": 3, "万": 4, "億": 8}
_WITH_CENTS: Final = DOLLARS | {"EUR", "ZAR"}
_NUMBER: Final = r"[0-9]{1,18}(?:\.[0-9]{0,18})?|\.[0-9]{1,18}"
_RATE: Final = re.compile(rf"({_NUMBER}) *({UNIT.pattern})?", re.IGNORECASE)
_NO_GROUPING: Final = re.compile(r"\D*0\d*\s*[,，、'’]")  # 0,005 is no five with a separator
_SEPARATOR: Final = re.compile(r"[,;、，；\r\n]")
_NUMBER_CHARACTERS_MAX: Final = 60
_ORDER_FORMATS_IN_FILES: Final = {
    "プログラム": "program",
    "通常": "basic",
    "裁量": "discretionary",
    "アルゴ": "algorithmic",
    "自己": "principal",
}


class CellError(ValueError):
    """A cell cannot be read. text: the cause and the remedy."""

    def __init__(self, text: CodedText) -> None:
        super().__init__(text)
        self.text = text


def parse_cell(column: str, text: str, currency: str) -> object:
    """Return the value of a filled cell. currency: the only one that an amount may name. Raises CellError."""
    if is_error(text) or is_ditto(text):
        raise CellError(CodedText("tariff_bad_placeholder"))
    if column in AMOUNTS:
        return _parse_amount(text, currency)
    if column in RATES:
        return _parse_rate(text).scaleb(2 if column == "discount_percent" else 0)
    if column in CHOICES:
        return parse_choice(text, CHOICES[column])
    if column == "kinds":
        return tuple(parse_choice(one, SecurityKind) for one in _split(text))
    if column == "funds":
        return parse_funds(text)
    code = unicodedata.normalize("NFKC", text).upper()
    return tuple(_SEPARATOR.sub(" ", code).split()) if column in SCOPE_LISTS else code


def find_currency(amounts: Iterable[str]) -> str:
    """Return the first currency that some amounts name; empty if none does. A bare $ names none."""
    return next((code for one in amounts if (code := find_hints(one).currency) in MINOR_UNITS), "")


def _parse_amount(text: str, currency: str) -> Decimal:
    """Return an amount in its currency's main unit: 1,000,000 for 100万円, and 0.03 for 3 cents."""
    text = text.replace("￠", "¢")
    scale = SCALE.search(text)
    if scale is None or scale.end() < len(text):
        return _parse_number(text, currency)
    power = sum(_POWERS_OF_TEN.get(one, 0) for one in scale[0])
    if (scale[0].endswith("円") and currency != "JPY") or not (power or currency in _WITH_CENTS):
        raise CellError(CodedText("tariff_bad_amount"))
    return Decimal(plain(_parse_number(text[: scale.start()], "").scaleb(power or -2)))


def _parse_number(text: str, currency: str) -> Decimal:
    is_readable = len(text) <= _NUMBER_CHARACTERS_MAX and not _NO_GROUPING.match(text)
    digits = normalize_number(text, currency) if is_readable else ""
    if not re.fullmatch(_NUMBER, digits):
        raise CellError(CodedText("tariff_bad_amount"))
    return Decimal(digits)


def _parse_rate(text: str) -> Decimal:
    """Return a rate as a fraction. Only zero needs no unit."""
    found = _RATE.fullmatch(unicodedata.normalize("NFKC", text))
    if found is None:
        raise CellError(CodedText("tariff_bad_rate"))
    number, unit = Decimal(found[1]), found[2]
    if number and not unit:
        raise CellError(CodedText("tariff_bad_unit"))
    rate = number.scaleb(-2 if unit == "%" else -4)
    if rate > 1:
        raise CellError(CodedText("tariff_bad_high_rate"))
    return rate


def parse_choice(text: str, choices: type[StrEnum]) -> StrEnum:
    """Return the choice that a text names, by its code or its label in any language. Raises CellError."""
    name = plain_name(_ORDER_FORMATS_IN_FILES.get(text, text))
    for one in choices:
        if name in (one.value, *(plain_name(label_choice(one, language)) for language in LANGUAGES)):
            return one
    english, japanese = (", ".join(label_choice(one, language) for one in choices) for language in LANGUAGES)
    raise CellError(CodedText("tariff_bad_choice", english=english, japanese=japanese))


def parse_funds(text: str) -> tuple[object, ...]:
    """Return the codes in a list that `format_funds` or a clerk wrote. Raises CellError."""
    if not text.startswith('["'):
        return _split(text)
    try:
        return tuple(json.loads(text))
    except (ValueError, RecursionError) as error:
        raise CellError(CodedText("tariff_bad_list")) from error


def _split(text: str) -> tuple[str, ...]:
    return tuple(filter(None, map(str.strip, _SEPARATOR.split(text))))


def format_cell(column: str, value: object, language: str, *, in_percent: bool) -> str:
    """Write a value so that `parse_cell` reads it back. in_percent: else `rate` is in basis points."""
    match value:
        case Decimal() if column == "rate" and not in_percent:
            return f"{plain(value.scaleb(4))} bp"
        case Decimal() if column in RATES:
            return f"{plain(value if column == 'discount_percent' else value.scaleb(2))}%"
        case Decimal():
            return format_number(value)
        case StrEnum():
            return label_choice(value, language)
        case tuple() if column == "funds":
            return format_funds(value)
        case tuple():
            return ", ".join(format_cell(column, one, language, in_percent=in_percent) for one in value)
    return str(value)


def format_funds(codes: Sequence[str]) -> str:
    """Join fund codes with commas. Codes that would be read back differently are written as a JSON list."""
    text = ", ".join(codes)
    is_special = text.startswith('["') or is_dash(text) or is_ditto(text) or is_error(text)
    is_plain = not is_special and _split(normalize_cell(text)) == tuple(codes)
    return text if is_plain else json.dumps(list(codes))


def label_choice(choice: StrEnum, language: str) -> str:
    """Return the label of an order format, level, rounding mode or other choice in the rules."""
    return TEXTS[language][f"rule_value_{type(choice).__name__.lower()}_{choice}"]
