"""Tell whether a message states any fund's amount, in the fields that its mapping reads them from."""

from collections.abc import Iterator
from typing import Final

from adapters.mapping.base.paths import Tree, find, parse_path
from adapters.mapping.rules.rules import HERE, GroupRule, MappingFile
from canonical.fund_amounts import FUND_AMOUNTS

_AMOUNTS: Final = frozenset((*FUND_AMOUNTS, "settlement_amount", "charge"))


def states_amounts(mapping: MappingFile, native: Tree) -> bool:
    """Return whether any fund has a value, even zero, for any amount or fee."""
    places = (at for group in mapping.group if group.to == "funds" for at in _iter_places(group))
    return any(text for at in places for _, text in find(native, parse_path(at)))


def _iter_places(group: GroupRule, holder: str = "") -> Iterator[str]:
    holder += "" if group.at == HERE else f"{group.at}/"
    for rule in group.field:
        if rule.reads and rule.to_paths[0][0].name in _AMOUNTS:
            yield from (holder + at for at in rule.at)
    for inner in group.group:
        yield from _iter_places(inner, holder)
