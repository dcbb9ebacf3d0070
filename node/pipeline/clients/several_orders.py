"""Link a block trade to all the orders that it fills, if its message can list several (FIX 73).

Each party lists them in its own sequence, or only those that it knows. Any order that both name pairs the two
sides.
"""

from collections.abc import Iterable, Iterator

from pydantic import TypeAdapter, ValidationError

from adapters.mapping.paths import Tree
from canonical.identifiers import LinkKind, Reference

ORDERS = "@orders"  # all client order references; set by mappings for this module only
_NO_ORDER = ("MANUAL", "NONE", "")
_ORDERS_MAX = 14  # a message holds 20 links, not all of them orders
_REFERENCE: TypeAdapter[str] = TypeAdapter(Reference)


def add_order_links(document: Tree) -> None:
    """Add a link for each order in a document; of too many, the first 14 in sorted order."""
    said = list(dict.fromkeys(_references(document.pop(ORDERS, None) or ())))
    links = document.get("links", [])
    if all(any(link.get("value") == value for link in links) for value in said):
        return  # the usual case: the mapping has read the first order
    kept = said if len(said) <= _ORDERS_MAX else sorted(said)[:_ORDERS_MAX]
    others = [link for link in links if link.get("kind") != LinkKind.CLIENT_ORDER]
    document["links"] = [*({"kind": LinkKind.CLIENT_ORDER, "value": value} for value in kept), *others]


def _references(said: Iterable[str]) -> Iterator[str]:
    """Yield the valid order references. An invalid first one is reported by its mapping rule."""
    for text in said:
        try:
            value = _REFERENCE.validate_python(text)
        except ValidationError:
            continue
        if value not in _NO_ORDER:
            yield value
