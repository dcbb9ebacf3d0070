"""Link a block trade to all the orders that it fills, if its message can list several (FIX 73).

Each party lists them in its own sequence, or only those that it knows. Any order that both name pairs the two
sides.
"""

from collections.abc import Iterable, Iterator

from pydantic import TypeAdapter, ValidationError

from adapters.mapping.paths import Tree
from canonical.identifiers import LinkKind, Reference

ORDERS = "@orders"  # mappings put all client orders beside the first one, for this alone
_NO_ORDER = ("MANUAL", "NONE", "")
_ORDERS_MAX = 14  # a message holds 20 links, and names other things too
_REFERENCE: TypeAdapter[str] = TypeAdapter(Reference)


def add_order_links(document: Tree) -> None:
    """Add a link for each order in a document; of too many, the first 14 in sorted order."""
    said = list(dict.fromkeys(_references(document.pop(ORDERS, None) or ())))
    links = document.get("links", [])
    if all(any(link.get("value") == value for link in links) for value in said):
        return  # as of most: the mapping has read the first one
    kept = said if len(said) <= _ORDERS_MAX else sorted(said)[:_ORDERS_MAX]
    others = [link for link in links if link.get("kind") != LinkKind.CLIENT_ORDER]
    document["links"] = [*({"kind": LinkKind.CLIENT_ORDER, "value": value} for value in kept), *others]


def _references(said: Iterable[str]) -> Iterator[str]:
    """Those that are sound. What is wrong with the first one is told where that is read."""
    for text in said:
        try:
            value = _REFERENCE.validate_python(text)
        except ValidationError:
            continue
        if value not in _NO_ORDER:
            yield value
