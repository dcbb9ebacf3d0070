"""Compare a block's net amount with those of its accounts, or apply it if they have none (FIX 118 and 154).

Without its own, an account's net amount follows from its quantity, price and charges. Any excess in the
block's amount is unlisted charges: a single account gets them, but they cannot be split among several. If the
client states no charges, they are taken as commission and the tax on it.
"""

from collections.abc import Sequence
from datetime import date
from decimal import Decimal
from typing import Any

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.tax_default import states_tax
from adapters.messages import CodedText
from canonical.amounts import plain, total
from canonical.calculation.arithmetic import EXACT, rounded
from canonical.currencies import MINOR_UNITS
from canonical.problems import Problem, Rule
from canonical.rules import Rules
from canonical.rules.rounding import Mode
from canonical.trade import Side
from node.pipeline.terms.bonds import BLOCK_NET, read_factor
from node.pipeline.terms.scale import StatedAmount, describe_scale_error
from node.pipeline.terms.trade_rules import TradeRules

_NEAR = (0, 1, -1)  # units by which the rounding of the tax moves the commission
_ROUNDED_PER_FUND = 2  # gross amount and tax, each by less than the smallest unit of its currency


def check_block_net_scale(document: Tree, whole: Tree) -> Sequence[Problem]:
    """Report a block net amount in another unit than quantity x price, which cannot be commission."""
    block, side = document.get("block", {}), document.get("terms", {}).get("side")
    if not _has_value(block) or block["price"].get("currency") != whole["currency"]:
        return ()
    funds = document.get("funds", ())
    stated = [fund.get(name) for fund in funds for name in ("commission", "consumption_tax")]
    charges = _sum_of([*stated, *(fee.get("charge") for fund in funds for fee in fund.get("fees", ()))])
    added = _sum_of([fund.get("accrued") for fund in funds]) + (charges if side == Side.BUY else -charges)
    value = block["quantity"] * read_factor(document) * block["price"]["value"]
    text = describe_scale_error(StatedAmount("net", whole["amount"], whole["currency"], value, added))
    return (build_problem(field=BLOCK_NET, path="block.net", rule=Rule.SUM, text=text),) if text else ()


def check_block_net_sum(document: Tree, whole: Tree) -> Sequence[Problem]:
    """Report a block net amount that is not the sum of those that the funds state, which would settle."""
    funds, stated = document.get("funds", ()), whole["amount"]
    if not stated or not funds or not all(_has_value(fund) and fund.get("net") for fund in funds):
        return ()  # zero is a filler, and a missing field is reported separately
    # One fragment of a message has the total of all.
    if total([fund["quantity"] for fund in funds]) != document.get("block", {}).get("quantity"):
        return ()
    # The total may be in the currency in which the funds settle, which is converted with other roundings.
    if any("settlement_amount" in fund or fund["net"]["currency"] != whole["currency"] for fund in funds):
        return ()
    nets = _sum_of([fund["net"] for fund in funds])
    # A system may round each of the block's amounts once.
    rounding = Decimal(sum(map(_count_roundings, funds))).scaleb(-MINOR_UNITS.get(whole["currency"], 0))
    if abs(stated - nets) <= rounding:
        return ()
    text = CodedText("block_net_not_sum", total=plain(nets))
    return (build_problem(field=BLOCK_NET, path="block.net", rule=Rule.SUM, text=text),)


def _count_roundings(fund: Tree) -> int:
    """Count the rounded amounts in a fund's net amount: the gross amount, and each charge or interest."""
    charges = [fund.get(name) for name in ("commission", "consumption_tax", "accrued")]
    charges += (fee.get("charge") for fee in fund.get("fees", ()))
    return 1 + sum(bool(_sum_of([one])) for one in charges)


def _sum_of(amounts: Sequence[Tree | None]) -> Decimal:
    return sum((one["amount"] for one in amounts if one and "amount" in one), Decimal(0))


def apply_block_net(
    document: Tree, whole: Tree, given: Sequence[Tree], covering: TradeRules
) -> Sequence[Problem]:
    """Give a single fund the block's net amount; for several, report if theirs do not add up to it.

    given: the funds without a net amount, as the client sent them. covering: gives the tax on commission.
    """
    funds, terms = document["funds"], document.get("terms", {})
    is_sound = terms.get("side") in list(Side) and isinstance(terms.get("trade_date"), date)
    if not is_sound or not all(map(_has_value, funds)):
        return ()  # the missing field is reported separately
    nets = total([fund["net"]["amount"] for fund in funds])
    rounding = Decimal(_ROUNDED_PER_FUND * len(funds)).scaleb(-MINOR_UNITS.get(whole["currency"], 0))
    beyond = EXACT.subtract(EXACT.subtract(whole["amount"], nets), _lost_in_price(document))
    follows = abs(beyond) <= rounding
    if len(funds) == 1:
        funds[0]["net"] = whole
        if not follows and not _has_charges(given[0]):
            charges = beyond if terms["side"] == Side.BUY else -beyond
            rate = Decimal(0) if states_tax(given[0]) else covering.tax_rate
            may_be_interest = "bond" in terms and "accrued" not in funds[0]
            if rate is not None and not may_be_interest and charges < nets:
                funds[0].update(_commission_in(charges, whole["currency"], rate, covering.rules))
        elif not follows and "consumption_tax" in given[0]:
            funds[0]["consumption_tax"] = given[0]["consumption_tax"]
    elif not follows:
        text = f"the accounts add up to {plain(nets)}: give each its own commission, taxes and net amount"
        return (Problem(field=BLOCK_NET, path="funds.0.net", rule=Rule.SUM, text=text),)
    return ()


def _has_charges(fund: Tree) -> bool:
    return bool(fund.get("fees")) or any(
        fund.get(name, {}).get("amount") for name in ("commission", "consumption_tax")
    )


def _commission_in(charges: Decimal, currency: str, rate: Decimal, rules: Rules) -> Tree:
    """Split total charges into commission and its tax; empty if no split adds up."""
    decimals = MINOR_UNITS.get(currency, 0)
    near = rounded(charges / (1 + rate), decimals, Mode.DOWN)
    for units in _NEAR:
        commission = EXACT.add(near, Decimal(units).scaleb(-decimals))
        tax = rounded(EXACT.multiply(commission, rate), decimals, rules.consumption_tax.rounding)
        if commission > 0 and EXACT.add(commission, tax) == charges:
            return {
                "commission": {"amount": commission, "currency": currency},
                "consumption_tax": {"amount": tax, "currency": currency},
            }
    return {}


def _has_value(fund: Tree) -> bool:
    price: Any = fund.get("price")
    return isinstance(fund.get("quantity"), Decimal) and isinstance(price, dict)


def _lost_in_price(document: Tree) -> Decimal:
    """Return the block's gross amount minus the funds' quantity x price, which may be rounded."""
    gross = document.get("block", {}).get("gross")
    if gross is None:
        return Decimal(0)
    values = [EXACT.multiply(fund["quantity"], fund["price"]["value"]) for fund in document["funds"]]
    return EXACT.subtract(gross["amount"], EXACT.multiply(total(values), read_factor(document)))
