"""The mapping rule that locates a message's currency, and the codes of minor units such as pence."""

from functools import cached_property
from typing import Final

from adapters.mapping.base.paths import Getter, compile_getter, parse_path
from adapters.mapping.base.rule_base import AnyPlaces, MappingModel

CURRENCY_OF_OTHER_PARTS = "@currency of other parts"
"""The context key for a currency from another message of the trade, or from the security's listing."""

MINOR_PRICE_UNITS: Final = {
    **dict.fromkeys(("GBX", "GBx", "gbx", "GBp"), "GBP"),
    **dict.fromkeys(("ZAC", "ZAc", "zac", "ZAX"), "ZAR"),
    **dict.fromkeys(("ILA", "ILa", "ila"), "ILS"),
}
"""The codes in which exchanges quote prices, each a hundredth of its ISO 4217 currency."""

MARKET_CURRENCIES: Final = {"CNH": "CNY"}
"""Traders' codes that ISO 4217 lacks. Offshore renminbi is paid as CNY."""


class CurrencyRule(MappingModel):
    """The default currency of a message's prices and amounts.

    It may be a minor unit such as GBX, which applies to prices alone.
    """

    at: AnyPlaces = ()
    """The native place of the currency. Of several places, the first that has a value counts."""
    default: str = ""
    """The currency if no message of the trade has one at that place."""

    @cached_property
    def get(self) -> Getter:
        """Return the getter of the field at `at`."""
        getters = [compile_getter(parse_path(at)) for at in self.at]
        if len(getters) == 1:
            return getters[0]
        return lambda tree: next(filter(None, (get(tree) for get in getters)), None)
