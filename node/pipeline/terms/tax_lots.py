"""Sum an account that a FIX allocation lists once for each tax lot, as the rows of a table are summed.

Entries of NoAllocs (78) are one fund's lots if they differ only in quantities, amounts and descriptions. The
sum has the first lot's IndividualAllocID (467). Any other repeated account stays, and is rejected unless its
prices differ. An entry that is repeated by mistake makes the accounts exceed the block's quantity.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.rules import MappingFile, RuleLevel
from canonical.amounts import plain, total

_ALLOCATIONS: Final = (("fix", "J"), ("fix", "AS"))
_ACCOUNTS, _ACCOUNT, _QUANTITY, _ALLOCATION_ID, _COMMISSION = "78", "79", "80", "467", "12"
_AMOUNTS: Final = frozenset((_QUANTITY, "119", "154", "159", "737", "741", "742"))
_PRICES: Final = ("153", "366")
_CHARGES: Final = {"136": "137", "2653": "2654"}  # the groups of fees and commissions, with their amounts
_DESCRIPTIONS: Final = frozenset(("161", "360", "361", "989", "1752", "1753", "1754", "1755"))
"""AllocText, a second id, and a lot's id, purchase date, purchase price and cost basis."""
_FIRST_CUSTOM_TAG: Final = 5000
_NUMBER: Final = re.compile(r"-?[0-9]{1,20}(\.[0-9]{0,20})?")


def sum_tax_lots(mapping: MappingFile | None, parts: Sequence[NativeMessage]) -> Sequence[NativeMessage]:
    """Return a message's parts with one entry for the lots of each account."""
    # Only the block's quantity tells a further lot from a repeated one.
    if (
        mapping is None
        or (mapping.format, mapping.message) not in _ALLOCATIONS
        or "53" not in parts[0].fields
    ):
        return parts
    entries = [one for part in parts for one in _list_entries(part.fields, _ACCOUNTS)]
    ids = [one[_ALLOCATION_ID] for one in entries if _ALLOCATION_ID in one]
    # An allocation ID that occurs twice is one allocation, and no further lot.
    if len({one.get(_ACCOUNT) for one in entries}) == len(entries) or len(set(ids)) < len(ids):
        return parts
    read, lots = set(_iter_tags(mapping)), dict[str, list[Tree]]()
    for number, entry in enumerate(entries):
        quantity = entry.get(_QUANTITY)
        is_lot = _is_number(quantity) and Decimal(str(quantity)) > 0
        lots.setdefault(_describe_fund(entry, read) if is_lot else str(number), []).append(entry)
    sums = {id(each[0]): _add_lots(each) for each in lots.values()}

    def restate(part: NativeMessage) -> NativeMessage:
        own = _list_entries(part.fields, _ACCOUNTS)
        kept = [sums[id(one)] for one in own if id(one) in sums]
        return replace(part, fields={**part.fields, _ACCOUNTS: kept}) if own else part

    return [restate(part) for part in parts]


def _list_entries(level: Any, group: str) -> list[Tree]:
    return [one for one in level.get(group, ()) if isinstance(one, dict)]


def _iter_tags(level: RuleLevel) -> Iterator[str]:
    """Yield the numbers that a mapping's rules mention, which include all tags that it reads."""
    for rule in level.field:
        yield from re.findall("[0-9]+", f"{rule.at} {rule.when}")
    for group in level.group:
        yield from _iter_tags(group)


def _describe_fund(entry: Tree, read: set[str]) -> str:
    """Return all that the lots of one fund must share. read: the tags that the mapping reads."""
    shared = dict[str, object]()
    for tag, value in entry.items():
        is_description = tag in _DESCRIPTIONS or (tag.isdecimal() and int(tag) >= _FIRST_CUSTOM_TAG)
        if tag == _ALLOCATION_ID or (is_description and tag not in read):
            continue
        if _is_amount(entry, tag):
            shared[tag] = None  # all lots must state it, or the sum would lack a part
        elif tag in _CHARGES:
            shared |= {tag: rates} if (rates := _split_charges(entry, tag)[1]) else {}
        else:
            shared[tag] = plain(Decimal(value)) if tag in _PRICES and _is_number(value) else value
    return repr(sorted(shared.items()))


def _is_amount(entry: Tree, tag: str) -> bool:
    """Return whether a field can be added up. A commission per unit or in percent cannot."""
    is_absolute = tag in _AMOUNTS or (tag == _COMMISSION and entry.get("13", "3") == "3")
    return is_absolute and _is_number(entry[tag])


def _split_charges(entry: Tree, group: str) -> tuple[list[Tree], list[Tree]]:
    """Split a group's charges into the amounts and, by MiscFeeBasis (891), the rates."""
    amounts, rates = list[Tree](), list[Tree]()
    for one in _list_entries(entry, group):
        (amounts if one.get("891", "0") == "0" and _is_number(one.get(_CHARGES[group])) else rates).append(
            one
        )
    return amounts, rates


def _add_lots(lots: Sequence[Tree]) -> Tree:
    first = lots[0]
    if len(lots) == 1:
        return first
    summed = first | {tag: _add(lots, tag) for tag in first if _is_amount(first, tag)}
    for group, tag in _CHARGES.items():
        by_kind = dict[str, list[Tree]]()
        for charge in (one for lot in lots for one in _split_charges(lot, group)[0]):
            by_kind.setdefault(repr(sorted((charge | {tag: None}).items())), []).append(charge)
        if amounts := [each[0] | {tag: _add(each, tag)} for each in by_kind.values()]:
            summed[group] = [*amounts, *_split_charges(first, group)[1]]
    return summed


def _add(levels: Sequence[Tree], tag: str) -> str:
    return plain(total(Decimal(one[tag]) for one in levels))


def _is_number(value: object) -> bool:
    return isinstance(value, str) and _NUMBER.fullmatch(value) is not None
