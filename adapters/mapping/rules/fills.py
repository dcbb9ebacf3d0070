"""Distinguishes a partial fill from the execution notice for a whole order."""

from decimal import Decimal, InvalidOperation
from functools import cached_property

from adapters.mapping.base.paths import Getter, Tree, compile_getter, parse_path
from adapters.mapping.base.rule_base import MappingModel, Place, Places

NOTHING = Decimal(0)


class FillsRule(MappingModel):
    """The native places of an order's quantities, by which a partial fill is recognised.

    A notice of a single fill is not yet a block trade, so the node only records and acknowledges it. A value
    that is no number counts as zero.
    """

    done: Places
    """The native place of the quantity that the message reports."""
    ordered: Place
    """The native place of the order's whole quantity."""
    before: Place
    """The native place of the quantity that was executed before this message."""
    left: Place
    """The native place of the quantity that is still open."""

    @cached_property
    def _getters(self) -> tuple[Getter, ...]:
        places = (*self.done, self.ordered, self.before, self.left)
        return tuple(compile_getter(parse_path(place)) for place in places)

    def is_fill(self, native: Tree) -> bool:
        """Return whether a message reports only part of its order.

        It does if a quantity is still open or was executed earlier. Some senders include this message in
        `before`: the two then exceed the order.
        """
        *stated, ordered, before, left = (_quantity(get(native)) for get in self._getters)
        done = next(filter(None, stated), NOTHING)
        return left > NOTHING or (before > NOTHING and before + done <= ordered)


def _quantity(found: object) -> Decimal:
    try:
        quantity = Decimal(found) if isinstance(found, str) else NOTHING
    except InvalidOperation:
        return NOTHING
    return quantity if quantity.is_finite() else NOTHING
