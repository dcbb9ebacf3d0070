"""Bring a submitted message into the canonical form: its numbers, and the values that any format may omit.

A message that has the canonical form already stays as it is.
"""

import json
import re
from collections.abc import Iterator, Sequence
from datetime import date
from decimal import Decimal
from functools import cache
from typing import Any, Final, get_args

from pydantic import ValidationError
from pydantic_core import to_jsonable_python

from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import Completer
from adapters.mapping.rules.tax_default import TAX
from canonical.amounts import plain
from canonical.base import Canonical
from canonical.identifiers import Party
from canonical.message import CLASSES, Role
from canonical.problems import Problem
from canonical.trade import BlockFigures, FundFigures, Terms

DERIVED: Final = re.compile(r"terms\.settlement_date|funds\.[0-9]+\.net")
"""The paths of the values that follow from the others and the signed rules."""

_DIGITS: Final = re.compile(r"[+-]?(?=\.?[0-9])[0-9]{0,40}(\.[0-9]{0,40})?")
_EXPONENT: Final = re.compile(rf"{_DIGITS.pattern}([eE][+-]?[0-9]{{1,2}})?")


class JsonFraction(float):
    """A JSON number with a point or an exponent. digits: as they were written, so that none is lost."""

    def __init__(self, digits: str) -> None:
        self.digits = digits


def normalize_numbers(value: Any, layouts: tuple[Any, ...] = tuple(CLASSES.values())) -> Any:
    """Return a message with each decimal as its canonical text. Anything unreadable is left to validation."""
    if isinstance(value, list):
        return [normalize_numbers(one, layouts) for one in value]
    if isinstance(value, dict):
        fields = _list_number_fields(layouts)
        return {
            name: normalize_numbers(one, fields[name]) if name in fields else one
            for name, one in value.items()
        }
    if Decimal not in layouts or isinstance(value, bool):
        return value
    # An exponent in a text comes from a spreadsheet, which has dropped digits. Java writes one in a number.
    if isinstance(value, JsonFraction):
        return plain(Decimal(value.digits)) if _EXPONENT.fullmatch(value.digits) else value
    return plain(Decimal(value)) if isinstance(value, int | str) and _DIGITS.fullmatch(str(value)) else value


@cache
def _list_number_fields(layouts: tuple[Any, ...]) -> dict[str, tuple[Any, ...]]:
    """Return the fields of these classes that are or may hold decimals, each with its classes."""
    found = dict[str, tuple[Any, ...]]()
    for layout in layouts:
        for name, field in getattr(layout, "model_fields", {}).items():
            if inner := tuple(_iter_layouts(field.annotation)):
                found[name] = tuple(dict.fromkeys((*found.get(name, ()), *inner)))
    return found


def _iter_layouts(annotation: Any) -> Iterator[Any]:
    if annotation is Decimal or hasattr(annotation, "model_fields"):
        yield annotation
    for inner in get_args(annotation):
        yield from _iter_layouts(inner)


def fill_omissions(message: Tree, derive: Completer) -> Sequence[Problem]:
    """Fill in a message's omitted values as the mappings do; return the problems at canonical paths."""
    terms, block, listed = (message.get(name) for name in ("terms", "block", "funds"))
    if not isinstance(terms, dict):
        return ()
    funds = [one for one in listed if isinstance(one, dict)] if isinstance(listed, list) else []
    for fund in funds:
        if fund.get("price") is None and isinstance(block, dict):
            fund["price"] = block.get("price")
    is_whole = terms.get("settlement_date") is not None and all(one.get("net") is not None for one in funds)
    problems = () if is_whole else _derive(message, funds, derive)
    # A stated net amount gets no tax: an omitted charge is zero.
    for fund in funds:
        fund.update({name: _build_zero(fund) for name in ("commission", TAX) if fund.get(name) is None})
    return problems


def _derive(message: Tree, funds: Sequence[Tree], derive: Completer) -> Sequence[Problem]:
    """Add the settlement date and the net amounts, unless a value that they follow from is invalid."""
    try:
        document = {role.value: _read(Party, message.get(role.value)) for role in Role}
        document["terms"] = _read(Terms, message["terms"], settlement_date=date.max.isoformat())
        if message.get("block") is not None:
            document["block"] = _read(BlockFigures, message["block"])
        read = [
            _read(FundFigures, one, **dict.fromkeys(("commission", TAX, "net"), _build_zero(one)))
            for one in funds
        ]
    except ValidationError:  # the validation of the whole message reports it
        return ()
    problems = derive(document | {"funds": read})
    for stated, completed in ((message["terms"], document["terms"]), *zip(funds, read, strict=True)):
        added = {
            name: one for name, one in completed.items() if stated.get(name) is None or name == "derived"
        }
        stated.update(_write(added))
    return problems


def _read(layout: type[Canonical], stated: Any, **stand_ins: Any) -> Tree:
    """Return a valid part as a mapping reads it. stand_ins: for the required fields that it may omit."""
    omitted = {name: one for name, one in stand_ins.items() if stated.get(name) is None}
    valid = layout.model_validate_json(json.dumps(stated | omitted if omitted else stated))
    return valid.model_dump(exclude_none=True, exclude=set(omitted))


def _write(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _write(one) for name, one in value.items()}
    return plain(value) if isinstance(value, Decimal) else to_jsonable_python(value)


def _build_zero(fund: Tree) -> Tree | None:
    """Return zero in the currency of a fund's amounts; None if it states none."""
    stated = (fund.get(name) for name in ("net", "price"))
    currency = next((one.get("currency") for one in stated if isinstance(one, dict)), None)
    return {"amount": "0", "currency": currency} if currency else None
