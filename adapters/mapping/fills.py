"""Distinguishes a partial fill from the execution notice for a whole order."""

from decimal import Decimal, InvalidOperation
from functools import cached_property

from adapters.mapping.paths import Getter, Tree, compile_getter, parse_path
from adapters.mapping.rule_base import MappingModel, Place, Places

NOTHING = Decimal(0)


class FillsRule(MappingModel):
    """The native paths of an order's quantities, to detect partial fills. Non-numbers count as zero.

    done: the quantity in this message. ordered, before, left: the order's total, the quantity executed before
    this message, and the quantity still open.
    """

    done: Places
    ordered: Place
    before: Place
    left: Place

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
