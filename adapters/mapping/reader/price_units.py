"""Prices in a client's own unit: in percent of a bond's face amount, or in a minor unit such as pence.

A canonical price is always that of one unit, in an ISO 4217 currency. Amounts are never converted.
"""

from collections.abc import Iterator
from decimal import Decimal
from typing import Any, Final

from adapters.mapping.base.currency import MINOR_PRICE_UNITS
from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.rules import FieldRule, MappingFile, RuleLevel
from canonical.amounts import plain

PRICE_BY: Final = "@price_by"
"""The place that says how all prices of a message are quoted, in both directions."""
PERCENT, PER_UNIT = "percent", "unit"
PRICE_UNIT: Final = "@price_unit"
"""When writing: the code of the minor unit that the prices are in. An echo holds that code, or PERCENT."""
MINOR_UNITS_WANTED: Final = "@minor_units"
"""When writing: the codes of the minor units in which the client wants prices. The first that fits counts."""
PERCENT_UNWANTED: Final = "@percent_unwanted"
"""When writing: the client has not asked for prices in percent, so its own layout keeps prices per unit."""
NO_PRICE_TYPE: Final = "@no_price_type"
"""When writing: the mapping's price type does not reach the client, so prices stay per unit."""

_STANDARDS: Final = ("fix", "swift_mt", "iso20022")  # these prescribe percent for bonds
_ISO_CODES_ONLY: Final = "swift_mt"  # SWIFT's network rejects any other currency code


def stated_minor_unit(mapping: MappingFile, fields: Tree) -> str:
    """Return the code of the minor unit in which a native message gives its prices; empty if none."""
    own = (get(fields) for get in mapping.price_currency_getters)
    code = next(filter(None, own), None) or mapping.currency.get(fields) or mapping.currency.default
    return code if isinstance(code, str) and code in MINOR_PRICE_UNITS else ""


def quote_prices(mapping: MappingFile, document: Tree) -> Tree:
    """Return a document to write, with its prices in the client's unit.

    A mapping that cannot name the unit keeps canonical prices: its client would misread any other.
    """
    if "bond" in document.get("terms", ()) and writes_price_type(mapping) and not document.get(NO_PRICE_TYPE):
        if writes_percent(mapping, is_wanted=not document.get(PERCENT_UNWANTED)):
            return {**_quoted(document, ""), PRICE_BY: PERCENT}
        if "factor" in document["terms"]["bond"]:  # the amounts make no sense without it
            return document
        return {**document, "terms": {**document["terms"], "bond": {}}}
    default = mapping.currency.default
    is_fixed = default in MINOR_PRICE_UNITS
    wanted = (*((default,) if is_fixed else ()), *document.get(MINOR_UNITS_WANTED, ()))
    if not wanted or "bond" in document.get("terms", ()) or mapping.format == _ISO_CODES_ONLY:
        return document
    currencies = set(_price_currencies(document))
    code = next((code for code in wanted if {MINOR_PRICE_UNITS[code]} == currencies), "")
    if not code or not (_writes_price_currency(mapping) or (code == default and not mapping.currency.at)):
        return document
    return {**_quoted(document, code), PRICE_UNIT: code}


def writes_percent(mapping: MappingFile, *, is_wanted: bool) -> bool:
    """Return whether a mapping writes a bond's price in percent. is_wanted: the client has asked for that."""
    return (is_wanted or mapping.format in _STANDARDS) and writes_price_type(mapping)


def writes_price_type(mapping: MappingFile) -> bool:
    """Return whether a mapping tells its client that a price is in percent."""
    return any(PRICE_BY in rule.to for rule in _written_rules(mapping, mapping))


def _writes_price_currency(mapping: MappingFile) -> bool:
    return any(
        PRICE_UNIT in rule.to
        or rule.to[0].endswith("price/currency")
        or bool(rule.currency and rule.to[0].endswith("price"))
        for rule in _written_rules(mapping, mapping)
    )


def _written_rules(mapping: MappingFile, level: RuleLevel) -> Iterator[FieldRule]:
    """Yield the rules whose field reaches the client: an own layout may lack an inherited rule's column."""
    columns = mapping.layout.get("columns")
    yield from (rule for rule in level.fields_written if columns is None or rule.at[0] in columns)
    for group in level.group:
        if group.writes:
            yield from _written_rules(mapping, group)


def _is_price(name: str, value: Any) -> bool:
    return name == "price" and isinstance(value, dict) and "value" in value and "currency" in value


def _price_currencies(value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        for name, part in value.items():
            yield from (part["currency"],) if _is_price(name, part) else _price_currencies(part)
    elif isinstance(value, list | tuple):
        for part in value:
            yield from _price_currencies(part)


def _quoted(value: Any, code: str) -> Any:
    """Copy a tree with every price times 100. code: of the minor unit; empty for percent."""
    if isinstance(value, list | tuple):
        return type(value)(_quoted(part, code) for part in value)
    if not isinstance(value, dict):
        return value
    return {
        name: _hundredfold(part, code) if _is_price(name, part) else _quoted(part, code)
        for name, part in value.items()
    }


def _hundredfold(price: Tree, code: str) -> Tree:
    quoted = {
        "value": Decimal(plain(price["value"].scaleb(2))),
        "currency": code or price["currency"],
        "@canonical": price["value"],
        **({PRICE_UNIT: code} if code else {PRICE_BY: PERCENT}),
    }
    decimals = price.get("decimals", 0) - 2
    return {**quoted, "decimals": decimals} if decimals >= 0 else quoted
