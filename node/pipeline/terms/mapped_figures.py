"""Arithmetic on a mapped block or fund before it is validated. Callers set a decimal context."""

from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.tax_default import TAX
from canonical.amounts import DIGITS_MAX
from canonical.currencies import MINOR_UNITS
from canonical.trade import Figure, Side

# For a charge that is no amount: "unit", "rate" (the client writes 0.01 for 1 %), "percent" (it writes 1).
# Mappings set this next to the charge.
COMMISSION_BY, BY = "@commission_by", "@by"
BY_UNIT: Final = "unit"

_ZERO: Final = Decimal(0)


@dataclass(frozen=True, slots=True)
class MappedFigures:
    """A block or fund of a mapped document, with the side and bond factor of its trade."""

    part: Tree
    side: str
    factor: Decimal

    @property
    def is_usable(self) -> bool:
        """Whether it has the figures to calculate with. Validation reports those that are wrong."""
        price = self.part.get("price")
        if not isinstance(price, dict) or price.get("currency") not in MINOR_UNITS:
            return False
        numbers = (self.part.get("quantity"), price.get("value"), get_amount(self.part, "gross"))
        return all(isinstance(one, Decimal) and one.adjusted() < DIGITS_MAX for one in numbers)

    @property
    def direction(self) -> int:
        """1 if charges raise the net amount, and -1 if they lower it."""
        return 1 if self.side == Side.BUY else -1

    @property
    def unit(self) -> Decimal:
        """The minor unit of the price's currency."""
        return Decimal(1).scaleb(-MINOR_UNITS[self.part["price"]["currency"]])

    @property
    def units(self) -> Decimal:
        """Quantity x factor."""
        return self.factor * Decimal(self.part["quantity"])

    @property
    def value(self) -> Decimal:
        """Quantity x factor x price."""
        return self.units * Decimal(self.part["price"]["value"])

    @property
    def gross(self) -> Decimal:
        """The stated gross amount, else the value."""
        return get_amount(self.part, "gross") or self.value

    @property
    def gross_from_net(self) -> Decimal:
        """The stated net amount without accrued interest, commission, tax and fees."""
        part = self.part
        charges = self.to_amount(part, "commission", COMMISSION_BY) + get_amount(part, TAX)
        charges += sum(self.to_amount(fee, "charge", BY) for fee in part.get("fees", ()))
        return get_amount(part, "net") - get_amount(part, "accrued") - charges * self.direction

    def to_amount(self, holder: Tree, name: str, basis: str) -> Decimal:
        """Return a charge as an unrounded amount. basis: the key that marks it as per unit or as a rate."""
        amount, by = get_amount(holder, name), holder.get(basis)
        return amount * (Decimal(self.part["quantity"]) if by == BY_UNIT else self.gross) if by else amount


def get_amount(holder: Tree, name: str) -> Decimal:
    """Return a mapped amount; zero if it is missing."""
    money = holder.get(name)
    amount = money.get("amount") if isinstance(money, dict) else None
    return amount if isinstance(amount, Decimal) else _ZERO


def mark_derived(fund: Tree, *figures: Figure) -> None:
    """Record that the node calculated some figures of a fund."""
    if marked := {*fund.get("derived", ()), *figures}:
        fund["derived"] = tuple(one for one in Figure if one in marked)


def read_amounts(fund: Tree) -> dict[Figure, Decimal]:
    """Return the amounts of a fund that the node can derive, for comparing them before and after."""
    names = (Figure.COMMISSION, Figure.CONSUMPTION_TAX, Figure.ACCRUED, Figure.NET)
    fees = sum((get_amount(fee, "charge") for fee in fund.get("fees", ())), _ZERO)
    return {Figure.FEES: fees, **{name: get_amount(fund, name) for name in names}}
