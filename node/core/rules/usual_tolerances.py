"""A firm's usual tolerances, and the tolerances that two firms' limits allow together.

A firm without a list sets no limit. A firm with one accepts no more than the default in what it leaves out,
except that amounts add up: its limit for the net amount also bounds the parts that it does not name, and the
limits of its parts add up to that of an unnamed net amount.
"""

from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Final

from pydantic import BaseModel, ConfigDict

from canonical.rules.tolerance import Holder
from node.core.rules.rule_cures import ROUNDED_FIELDS, RoundingTolerance, RuleCure, merge_tolerances

ANY_CURRENCY: Final = ""
_PARTS: Final = tuple(field for field in ROUNDED_FIELDS if field != "net")
_PLACES: Final = (
    ("block", "price"),
    ("block", "gross"),
    *(("fund", one) for one in ("price", *ROUNDED_FIELDS)),
)

_Defaults = Mapping[tuple[str, str, str], Decimal]  # by currency, level and field


class StatedLimit(BaseModel):
    """The largest difference that a firm accepts in some fields. currency: may be ANY_CURRENCY."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    fields: tuple[str, ...]
    currency: str
    limit: Decimal

    def is_exception_to(self, other: "StatedLimit") -> bool:
        """Return whether this row covers only a part of what another covers."""
        is_within = set(self.fields) <= set(other.fields) and other.currency in (self.currency, ANY_CURRENCY)
        return is_within and (self.fields, self.currency) != (other.fields, other.currency)


class UsualTolerances(BaseModel):
    """A firm's list. holds: whose figures settle within the limits; None if the firm does not say."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    limits: tuple[StatedLimit, ...]
    holds: Holder | None = None

    @property
    def currencies(self) -> set[str]:
        """The currencies that the rows name."""
        return {one.currency for one in self.limits} - {ANY_CURRENCY}

    def is_exceeded_by(self, cure: RuleCure) -> bool:
        """Return whether some terms contradict a row of the list."""
        if cure.tolerances and self.holds not in (None, cure.holds):
            return True
        limits = ((one.limit, self.find_stated(one.currency, one.field)) for one in cure.tolerances)
        return any(stated is not None and limit > stated for limit, stated in limits)

    def find_stated(self, currency: str, field: str) -> Decimal | None:
        """Return the limit of the most specific row for a field; of several, the strictest."""
        rows = [
            one for one in self.limits if field in one.fields and one.currency in (currency, ANY_CURRENCY)
        ]
        specific = (one for one in rows if not any(other.is_exception_to(one) for other in rows))
        return min((one.limit for one in specific), default=None)


def combine_tolerances(
    lists: Sequence[UsualTolerances], default: Iterable[RoundingTolerance], currencies: Iterable[str]
) -> tuple[RoundingTolerance, ...]:
    """Return the stricter limit of each field and currency. Without any list, that is the default.

    currencies: all that get a tolerance; a row for any currency applies to each.
    """
    default = merge_tolerances(default)
    if not lists:
        return default
    unlimited = (
        RoundingTolerance(one, *place, Decimal("Infinity")) for one in currencies for place in _PLACES
    )
    return narrow_tolerances(unlimited, lists, default)


def narrow_tolerances(
    proposed: Iterable[RoundingTolerance],
    lists: Sequence[UsualTolerances],
    default: Iterable[RoundingTolerance],
) -> tuple[RoundingTolerance, ...]:
    """Cut some tolerances down to what each list allows. default: for what a list leaves out."""
    defaults = {one[:3]: one.limit for one in default}
    narrowed = (
        one._replace(limit=min([one.limit, *(_find_limit(usual, defaults, *one[:3]) for usual in lists)]))
        for one in proposed
    )
    return merge_tolerances(one for one in narrowed if one.limit)


def _find_limit(
    usual: UsualTolerances, defaults: _Defaults, currency: str, level: str, field: str
) -> Decimal:
    """Return the largest difference that one firm accepts."""
    if (stated := usual.find_stated(currency, field)) is not None:
        return stated
    default = defaults.get((currency, level, field), Decimal(0))
    # A net amount differs only because a part does, and its own limit still bounds the money.
    if field in _PARTS and (net := usual.find_stated(currency, "net")) is not None:
        return net
    # A part's difference reaches the net amount, where the default would undo the part's limit.
    if field == "net":
        parts = (usual.find_stated(currency, one) for one in _PARTS)
        return max(default, sum(filter(None, parts), Decimal(0)))
    return default
