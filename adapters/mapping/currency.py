"""The rule of a mapping that says where a message has its currency."""

from functools import cached_property

from adapters.mapping.paths import Getter, getter, parse_path
from adapters.mapping.places import AnyPlaces, Rule

OF_OTHER_PARTS = "@currency of other parts"
"""Given with a message that states no currency, where another message of the same trade does."""


class CurrencyRule(Rule):
    """The currency of all prices and amounts without one of their own. at: the first that has one counts."""

    at: AnyPlaces = ()
    default: str = ""

    @cached_property
    def get(self) -> Getter:
        """Return the getter of the field at `at`."""
        getters = [getter(parse_path(at)) for at in self.at]
        if len(getters) == 1:
            return getters[0]
        return lambda tree: next(filter(None, (get(tree) for get in getters)), None)
