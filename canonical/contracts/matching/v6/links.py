"""Compares the orders, executions and blocks that two sides or messages name."""

from collections.abc import Iterable
from typing import Final

from canonical.contracts.matching.v6.storage import LinksByKind
from canonical.identifiers import LinkKind

ORDER_LINKS: Final = (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER)  # an order may have several blocks
_EXECUTION: Final = LinkKind.EXECUTION.value


def list_shared_kinds(ours: LinksByKind, theirs: LinksByKind) -> list[str]:
    """List the kinds of link in which both name the same thing."""
    return [kind for kind, values in ours.items() if not values.isdisjoint(theirs.get(kind, ()))]


def contradict(ours: LinksByKind, theirs: LinksByKind) -> bool:
    """Return whether both name an order or a block, and not the same. A block has many executions."""
    for kind, values in ours.items():
        if kind in theirs and kind != _EXECUTION and values.isdisjoint(theirs[kind]):
            return True
    return False


def is_other_order(ours: LinksByKind, theirs: LinksByKind) -> bool:
    """Return whether both name orders of the same kind, and have none in common."""
    kinds = [kind for kind in ORDER_LINKS if kind in ours and kind in theirs]
    return bool(kinds) and all(ours[kind].isdisjoint(theirs[kind]) for kind in kinds)


def filter_orders(links: Iterable[str]) -> list[str]:
    """List the links that name an order."""
    return [link for link in links if link.partition("/")[0] in ORDER_LINKS]


def name_orders(links: Iterable[str]) -> list[str]:
    """List each order once, sorted: by the investor's numbers if there are any, else by the broker's."""
    named = sorted(set(filter_orders(links)))
    return [one for one in named if one.startswith(ORDER_LINKS[0])] or named
