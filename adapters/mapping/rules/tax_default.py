"""Tell a consumption tax of zero that the sender states from the zero that a mapping's `default` supplies."""

from collections.abc import Callable
from decimal import Decimal
from typing import Any, Final

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.converter import RuleOptions

TAX: Final = "consumption_tax"

_UNSTATED: Final = Decimal(0)  # recognised by identity, so documents need no extra field
_Decoder = Callable[[Any, RuleOptions], Any]


class DefaultText(str):
    """The `default` of a mapping rule, as opposed to the same text in a message."""

    __slots__ = ()


def states_tax(fund: Tree) -> bool:
    """Return whether the sender states a mapped fund's consumption tax, even as zero."""
    return fund.get(TAX, {}).get("amount", _UNSTATED) is not _UNSTATED


def mark_default_zero(decode: _Decoder) -> _Decoder:
    """Wrap the decoder of a tax rule, so that `states_tax` recognises its default."""

    def decode_tax(text: Any, options: RuleOptions) -> Any:
        money = decode(text, options)
        if isinstance(text, DefaultText) and isinstance(money, dict) and not money.get("amount"):
            return {**money, "amount": _UNSTATED}
        return money

    return decode_tax
