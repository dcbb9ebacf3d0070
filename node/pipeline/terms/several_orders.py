"""Link a message to all the orders that it names (FIX 73), and to an order's earlier number (FIX 41).

Each party lists them in its own sequence, or only those that it knows. Any order that both name pairs the two
sides.
"""

from collections.abc import Iterable, Iterator

from pydantic import TypeAdapter, ValidationError

from adapters.mapping.base.paths import Tree
from canonical.identifiers import ORDERS_MAX, LinkKind, Reference

# Set by mappings for this module only:
ORDERS = "@orders"  # all client order references
BROKER_ORDERS = "@broker_orders"  # all of the broker's
EARLIER_ORDER = "@earlier_order"  # the client's reference before it replaced or cancelled the order
_NO_ORDER = ("MANUAL", "NONE", "")
_REFERENCE: TypeAdapter[str] = TypeAdapter(Reference)


def add_order_links(document: Tree) -> None:
    """Add a link for each order in a document; of too many, the first `ORDERS_MAX` in sorted order.

    The broker's numbers are added too if they fit, because the client's change when an order is replaced.
    """
    named, by_broker = document.pop(ORDERS, None) or (), document.pop(BROKER_ORDERS, None) or ()
    if earlier := document.pop(EARLIER_ORDER, None):
        own = (link for link in document.get("links", []) if link.get("kind") == LinkKind.CLIENT_ORDER)
        named = [*(link.get("value") for link in own), earlier]
    ours, theirs = (list(dict.fromkeys(_references(one))) for one in (named, by_broker))
    if not ours or len(ours) + len(theirs) <= ORDERS_MAX:
        _set_links(document, LinkKind.BROKER_ORDER, theirs)
    _set_links(document, LinkKind.CLIENT_ORDER, ours)


def _set_links(document: Tree, kind: LinkKind, orders: list[str]) -> None:
    links = document.get("links", [])
    if all(any((link.get("kind"), link.get("value")) == (kind, value) for link in links) for value in orders):
        return  # the usual case: the mapping has read the first order
    kept = orders if len(orders) <= ORDERS_MAX else sorted(orders)[:ORDERS_MAX]
    others = [link for link in links if link.get("kind") != kind]
    document["links"] = [*({"kind": kind, "value": value} for value in kept), *others]


def _references(texts: Iterable[str]) -> Iterator[str]:
    """Yield the valid order references. An invalid first one is reported by its mapping rule."""
    for text in texts:
        try:
            value = _REFERENCE.validate_python(text)
        except ValidationError:
            continue
        if value not in _NO_ORDER:
            yield value
