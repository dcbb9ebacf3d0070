"""Turn a fund's charges per unit or as a rate into amounts, and derive its tax and net amount.

A net amount is derived only if the message's figures and the rules that cover the trade determine it.

A zero under MiscFeeType (139) 2 means that there is no consumption tax, but a zero under 7 does not. With the
tax's `level = "account"`, a fund's parts in one message are taxed together. Otherwise each part is taxed by
itself, even with `level = "block"`. If the net amount is stated, a charge per unit or as a rate is rounded up
or down to fit it.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from itertools import product
from typing import Final, NamedTuple

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.machine_values import hundredth_of_price
from adapters.mapping.rules.tax_default import TAX, states_tax
from adapters.messages import CodedText
from canonical.amounts import plain, total
from canonical.calculation.arithmetic import EXACT, gross_of, net_of, rounded, spread
from canonical.currencies import MINOR_UNITS
from canonical.rules.rounding import Mode
from canonical.rules.spread import By, Remainder
from canonical.trade import Side
from node.pipeline.terms.amount_flags import COMMISSION_CURRENCY, FACTOR, PRICE, AmountFlags, Flag
from node.pipeline.terms.mapped_figures import BY, BY_UNIT, COMMISSION_BY
from node.pipeline.terms.trade_rules import TradeRules

_ZERO: Final = Decimal(0)
_LIKELY_CENTS: Final = Decimal("0.02")  # of the gross amount: a higher charge per unit is probably in cents


class _Charge(NamedTuple):
    """A commission or fee. money: its place in the document. exact: its amount before rounding."""

    money: Tree
    by: str
    exact: Decimal


@dataclass(frozen=True, slots=True)
class AmountDeriver:
    """Completes the funds of one document. minor_unit: of its prices, such as GBX.

    block: the block's figures, if any. Its only fund takes its gross amount, if that rounds to the price.
    """

    terms: Tree
    covering: TradeRules
    factor: Decimal
    flags: AmountFlags
    minor_unit: str
    block: Tree

    def complete(self, fund: Tree) -> str:
        """Fill in a fund's amounts; return the cause of any doubt. A stated net amount gets no tax."""
        bys = [fund.pop(COMMISSION_BY, ""), *(fee.pop(BY, "") for fee in fund.get("fees", ()))]
        if not self._has_inputs(fund):
            fund.setdefault("net", fund.get("commission"))  # placeholder: only the missing input is reported
            return ""
        currency, gross = fund["price"]["currency"], self._gross(fund, fund["price"]["value"])
        commission = fund.setdefault("commission", {"amount": _ZERO, "currency": currency})
        stated = [commission, *(fee.get("charge") for fee in fund.get("fees", ()))]
        bases = {"": Decimal(1), BY_UNIT: fund["quantity"]}
        charges = [
            _Charge(money, by, EXACT.multiply(money["amount"], bases.get(by, gross)))
            for money, by in zip(stated, bys, strict=True)
            if money is not None
        ]
        if "net" in fund:
            return self._fit_to_net(fund, charges, gross)
        _round_charges(fund, charges, self.covering.charge_rounding or Mode.DOWN)
        cause = self._add_tax(fund) or self._check_charges(fund, charges, gross) or self._check_gross(fund)
        fund["net"] = {"amount": self._add_up(fund, charges, gross), "currency": currency}
        return self.covering.unusable or cause

    def check_block_gross(self, funds: Sequence[Tree]) -> str:
        """Return the cause if the funds miss the block's gross amount by more than the agreed rounding."""
        if not all(self._has_inputs(one) and self._get_block_gross(one) is not None for one in funds):
            return ""
        decimals = self.covering.rules.average_price.decimals + (2 if "bond" in self.terms else 0)
        quantity = total([one["quantity"] for one in funds])
        bound = quantity.scaleb(-decimals) + Decimal(len(funds)).scaleb(-_decimals(funds[0]))
        derived = total([self._gross(one, one["price"]["value"]) for one in funds])
        stated = self.block["gross"]["amount"]
        if quantity != self.block.get("quantity") or abs(stated - derived) <= bound:
            return ""
        if not derived / 2 < stated < derived * 2:
            return ""  # left to the checks of price and amount units
        return CodedText("derive_block_gross", stated=plain(stated), derived=plain(derived))

    def _get_block_gross(self, fund: Tree) -> Decimal | None:
        gross = self.block.get("gross") or {}  # None if it is summed from funds that state none
        return gross.get("amount") if gross.get("currency") == fund["price"]["currency"] else None

    def _has_inputs(self, fund: Tree) -> bool:
        return (
            isinstance(fund.get("quantity"), Decimal)
            and isinstance(fund.get("price"), dict)
            and self.terms.get("side") in list(Side)
            and isinstance(self.terms.get("trade_date"), date)
        )

    def _gross(self, fund: Tree, price: Decimal) -> Decimal:
        stated: Decimal | None = fund.get("gross", {}).get("amount")
        if stated is not None:
            return stated
        units = EXACT.multiply(fund["quantity"], self.factor)
        whole = self._get_block_gross(fund) if fund["quantity"] == self.block.get("quantity") else None
        step = Decimal(1).scaleb(min(-4 if "bond" in self.terms else -2, int(price.as_tuple().exponent)))
        if whole is not None and abs(whole - units * price) <= units * step + Decimal(1).scaleb(
            -_decimals(fund)
        ):
            return whole
        return gross_of(units, price, _decimals(fund), self.covering.rules.gross)

    def _add_up(self, fund: Tree, charges: list[_Charge], gross: Decimal) -> Decimal:
        tax, accrued = (fund.get(name, {}).get("amount", _ZERO) for name in (TAX, "accrued"))
        return net_of(
            Side(self.terms["side"]), gross, total([tax, *(one.money["amount"] for one in charges)]), accrued
        )

    def _fit_to_net(self, fund: Tree, charges: list[_Charge], gross: Decimal) -> str:
        """Round the charges, also from cents per unit, as the net amount shows; else return the cause."""
        usual = self.covering.charge_rounding or Mode.DOWN
        # Without an exact gross amount, the odd unit may come from its rounding instead.
        is_exact = "gross" in fund or gross == fund["quantity"] * self.factor * fund["price"]["value"]
        in_cents = [one._replace(exact=one.exact.scaleb(-2)) if one.by == BY_UNIT else one for one in charges]
        has_cents = _decimals(fund) and all(one.exact >= 1 for one in charges if one.by == BY_UNIT)
        modes = (usual, Mode.HALF_UP, Mode.UP, Mode.DOWN) if is_exact else ()
        for reading, mode in product((charges, in_cents) if has_cents else (charges,), modes):
            _round_charges(fund, reading, mode)
            if self._add_up(fund, charges, gross) == fund["net"]["amount"]:
                return ""
        _round_charges(fund, charges, usual)
        excess = self._add_up(fund, charges, gross) - fund["net"]["amount"]
        per_unit = total([one.money["amount"] for one in charges if one.by == BY_UNIT])
        left = per_unit - (excess if self.terms["side"] == Side.BUY else -excess)
        if per_unit / 200 < left < per_unit / 50:
            return CodedText("derive_hundredfold_charge", charge=plain(per_unit), left=plain(left))
        return ""

    def _add_tax(self, fund: Tree) -> str:
        if states_tax(fund):
            return ""
        rules, rate = self.covering.rules.consumption_tax, self.covering.tax_rate
        taxed = self._sum_taxed(fund)
        tax = rounded(EXACT.multiply(taxed, rate or _ZERO), _decimals(fund), rules.rounding)
        fund[TAX] = {"amount": tax, "currency": fund["price"]["currency"]}
        return CodedText("derive_tax_unknown") if taxed and rate is None else ""

    def _sum_taxed(self, fund: Tree) -> Decimal:
        is_taxed = self.covering.rules.taxes_fee
        fees = (
            fee["charge"] for fee in fund.get("fees", ()) if "charge" in fee and is_taxed(fee.get("kind"))
        )
        return total([one["amount"] for one in (fund["commission"], *fees)])

    def tax_together(self, parts: Sequence[Tree]) -> None:
        """Derive the tax of one fund's completed parts in one sum, and spread it as the calculation does."""
        if len(parts) == 1 or not all(self._has_inputs(one) and one["quantity"] > 0 for one in parts):
            return
        rules, decimals = self.covering.rules.consumption_tax, _decimals(parts[0])
        exact = EXACT.multiply(total(map(self._sum_taxed, parts)), self.covering.tax_rate or _ZERO)
        quantities = [one["quantity"] for one in parts]
        gross = [self._gross(one, one["price"]["value"]) for one in parts]
        weights = gross if rules.spread.by is By.GROSS else quantities
        if exact <= 0 or min(weights) < 0:
            return
        whole, unit = rounded(exact, decimals, rules.rounding), Decimal(1).scaleb(-decimals)
        taxes = spread(whole, weights, quantities, unit, rules.spread.remainder or Remainder.LARGER_FRACTION)
        for part, tax in zip(parts, taxes, strict=True):
            added = EXACT.subtract(tax, part[TAX]["amount"])
            part["net"]["amount"] = net_of(Side(self.terms["side"]), part["net"]["amount"], added, _ZERO)
            part[TAX]["amount"] = tax

    def _check_charges(self, fund: Tree, charges: list[_Charge], gross: Decimal) -> str:
        is_read = "disclosed" in fund and "9" not in self.flags.texts("139")  # the tax may be flagged
        flag = self.flags.find(Flag.CHARGES_INCLUDED) or (
            "" if is_read else self.flags.find(Flag.FEE_INCLUDED)
        )
        if flag and any(one.exact for one in charges):
            return CodedText("derive_against_flag", flag=flag)
        may_be_pence = self.minor_unit and not self.flags.texts(COMMISSION_CURRENCY)
        for one in charges:
            limit = _ZERO if may_be_pence else gross * _LIKELY_CENTS
            if one.by == BY_UNIT and _decimals(fund) and one.exact > limit:
                return CodedText("derive_charge_unit")
            if self.covering.charge_rounding is None and one.money["amount"] != one.exact:
                return CodedText("derive_charge_rounding", charge=plain(one.exact))
        return ""

    def _check_gross(self, fund: Tree) -> str:
        """Return the cause if a bond's factor or price does not determine the amounts."""
        if "bond" not in self.terms:
            return ""
        if self.factor != 1 and (flag := self.flags.find(Flag.FACTOR_IN_PRICE)):
            return CodedText("derive_against_flag", flag=flag)
        if (
            self.factor == 1
            and not self.flags.numbers(FACTOR)
            and (flag := self.flags.find(Flag.NEEDS_FACTOR))
        ):
            return CodedText("derive_no_factor", flag=flag)
        kept = fund["price"]["value"]
        for stated in self.flags.numbers(PRICE):
            if hundredth_of_price(stated) == kept and self._gross(fund, stated / 100) != self._gross(
                fund, kept
            ):
                return CodedText("derive_fine_price")
        return ""


def _round_charges(fund: Tree, charges: list[_Charge], mode: Mode) -> None:
    for one in charges:
        if one.by:
            one.money["amount"] = rounded(one.exact, _decimals(fund), mode)


def _decimals(fund: Tree) -> int:
    return MINOR_UNITS.get(fund["price"]["currency"], 0)
