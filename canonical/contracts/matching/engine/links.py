"""Compares the orders, executions and blocks that two sides or messages name.

An order number of unknown owner is a client order, with a second link that says which party has stated it.
It pairs with an equal number of either party. It contradicts only another such number from the same party,
since those come from one system. Messages have such links only with `Feature.UNOWNED_ORDERS`.

Execution reports are combined or shared only for a number that is the client's.
"""

from collections.abc import Iterable
from typing import Final

from canonical.contracts.matching.engine.storage import LinksByKind
from canonical.identifiers import UNOWNED_ORDERS, LinkKind

ORDER_LINKS: Final = (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER)  # an order may have several blocks
_EXECUTION: Final = LinkKind.EXECUTION.value
_CLIENT_ORDER: Final = LinkKind.CLIENT_ORDER.value


def list_shared_kinds(ours: LinksByKind, theirs: LinksByKind) -> list[str]:
    """List the kinds of link in which both name the same thing."""
    shared = [kind for kind, values in ours.items() if not values.isdisjoint(theirs.get(kind, ()))]
    if not (_has_unowned(ours) or _has_unowned(theirs)):
        return shared
    for one, other in ((ours, theirs), (theirs, ours)):
        if not _collect_unowned(one).isdisjoint(other.get(LinkKind.BROKER_ORDER, ())):
            shared.append(LinkKind.BROKER_ORDER)
    return [kind for kind in shared if kind not in UNOWNED_ORDERS]


def contradict(ours: LinksByKind, theirs: LinksByKind) -> bool:
    """Return whether both name an order or a block, and not the same. A block has many executions."""
    for kind, values in ours.items():
        if kind in theirs and kind != _EXECUTION and values.isdisjoint(theirs[kind]):
            if is_comparable(kind, ours, theirs):
                return True
    return False


def is_other_order(ours: LinksByKind, theirs: LinksByKind) -> bool:
    """Return whether both name orders of the same kind, and have none in common."""
    kinds = [kind for kind in (*ORDER_LINKS, *UNOWNED_ORDERS) if kind in ours and kind in theirs]
    can_tell = any(is_comparable(kind, ours, theirs) for kind in kinds)
    return can_tell and all(ours[kind].isdisjoint(theirs[kind]) for kind in kinds)


def without_unowned(names: LinksByKind) -> LinksByKind:
    """Return some links without the order numbers of unknown owner."""
    if not _has_unowned(names):
        return names
    known = {**names, _CLIENT_ORDER: names.get(_CLIENT_ORDER, frozenset()) - _collect_unowned(names)}
    return {kind: values for kind, values in known.items() if values and kind not in UNOWNED_ORDERS}


def is_comparable(kind: str, ours: LinksByKind, theirs: LinksByKind) -> bool:
    """Return whether different values of a kind of link mean different things."""
    return kind != _CLIENT_ORDER or (kind in without_unowned(ours) and kind in without_unowned(theirs))


def _has_unowned(names: LinksByKind) -> bool:
    return not names.keys().isdisjoint(UNOWNED_ORDERS)


def _collect_unowned(names: LinksByKind) -> frozenset[str]:
    return frozenset(value for kind in UNOWNED_ORDERS for value in names.get(kind, ()))


def filter_unowned(links: Iterable[str]) -> list[str]:
    """List the links that mark an order number's owner as unknown."""
    return [link for link in links if link.startswith(UNOWNED_ORDERS)]


def list_possible_orders(links: Iterable[str]) -> list[str]:
    """List the broker's orders that the numbers of unknown owner among some links may be."""
    return [f"{LinkKind.BROKER_ORDER}/{link.partition('/')[2]}" for link in filter_unowned(links)]


def filter_orders(links: Iterable[str]) -> list[str]:
    """List the links that name an order."""
    return [link for link in links if link.partition("/")[0] in ORDER_LINKS]


def name_orders(links: Iterable[str]) -> list[str]:
    """List each order once, sorted: by the investor's numbers if there are any, else by the broker's."""
    named = sorted(set(filter_orders(links)))
    return [one for one in named if one.startswith(ORDER_LINKS[0])] or named
