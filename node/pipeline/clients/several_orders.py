"""Link a message to all the orders that it names (FIX 73), and to an order's earlier number (FIX 41).

Each party lists them in its own sequence, or only those that it knows. Any order that both name pairs the two
sides.
"""

from collections.abc import Iterable, Iterator

from pydantic import TypeAdapter, ValidationError

from adapters.mapping.paths import Tree
from canonical.identifiers import ORDERS_MAX, LinkKind, Reference

# Set by mappings for this module only:
ORDERS = "@orders"  # all client order references
BROKER_ORDERS = "@broker_orders"  # all of the broker's, which count if the client's are missing
EARLIER_ORDER = "@earlier_order"  # the client's reference before it replaced or cancelled the order
_NO_ORDER = ("MANUAL", "NONE", "")
_REFERENCE: TypeAdapter[str] = TypeAdapter(Reference)


def add_order_links(document: Tree) -> None:
    """Add a link for each order in a document; of too many, the first `ORDERS_MAX` in sorted order."""
    kind, links = LinkKind.CLIENT_ORDER, document.get("links", [])
    named, by_broker = document.pop(ORDERS, None) or (), document.pop(BROKER_ORDERS, None) or ()
    if earlier := document.pop(EARLIER_ORDER, None):
        named = [*(link.get("value") for link in links if link.get("kind") == kind), earlier]
    said = list(dict.fromkeys(_references(named)))
    if not said:
        kind, said = LinkKind.BROKER_ORDER, list(dict.fromkeys(_references(by_broker)))
    if all(any(link.get("value") == value for link in links) for value in said):
        return  # the usual case: the mapping has read the first order
    kept = said if len(said) <= ORDERS_MAX else sorted(said)[:ORDERS_MAX]
    others = [link for link in links if link.get("kind") != kind]
    document["links"] = [*({"kind": kind, "value": value} for value in kept), *others]


def _references(said: Iterable[str]) -> Iterator[str]:
    """Yield the valid order references. An invalid first one is reported by its mapping rule."""
    for text in said:
        try:
            value = _REFERENCE.validate_python(text)
        except ValidationError:
            continue
        if value not in _NO_ORDER:
            yield value
