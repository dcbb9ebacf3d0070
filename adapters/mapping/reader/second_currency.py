"""Build a fund's settlement amount in another currency from what a mapping has read, and check its rate.

No amount is ever derived from a rate, and a rate is kept in the direction in which it was stated.
"""

from collections.abc import Iterator
from decimal import Decimal
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.messages import CodedText
from canonical.currencies import MINOR_UNITS
from canonical.problems import Problem, Rule

AMOUNT: Final = "settlement_amount"
CURRENCY: Final = "@settlement_currency"  # of the settlement amount, where it has a field of its own
RATE_BY: Final = "@rate_by"  # whether the net amount is multiplied or divided by the rate
MULTIPLY, DIVIDE = "multiply", "divide"
ORIGINAL_NET: Final = "@original_net"  # the net amount in the trade's currency, where `net` is converted

_NAMES: Final = frozenset((AMOUNT, CURRENCY, RATE_BY, ORIGINAL_NET))
_ROUNDING: Final = Decimal("0.0001")  # of a rate, or of amounts that are converted one by one
_FAR: Final = Decimal("0.1")  # smaller differences are left to the matching


def restore_trade_currency(document: Tree) -> Iterator[Problem]:
    """Make each net amount that of the trade's currency, where a message gives the converted one first.

    A trade in USD states the net amount 150,000 JPY, and the original amount 1,000 USD. Its net amount
    becomes 1,000 USD, and its settlement amount 150,000 JPY.
    """
    for number, fund in enumerate(document.get("funds", ())):
        if _NAMES.isdisjoint(fund) or not isinstance(net := fund.get("net"), dict):
            continue
        original, stated = fund.pop(ORIGINAL_NET, None), fund.get(AMOUNT, {}).get("net")
        traded, other = fund.get("price", {}).get("currency"), original or stated
        is_converted = other and net["currency"] != traded == other["currency"]
        if is_converted and stated in (None, other, net):
            fund["net"], fund[AMOUNT] = other, {**fund.get(AMOUNT, {}), "net": net}
        elif original and original["amount"] and original != net:
            yield _problem(f"funds/{number}/{ORIGINAL_NET}", "fx_original_amount")


def complete_settlement_amounts(document: Tree) -> Iterator[Problem]:
    """Complete each fund's settlement amount, and drop what only repeats the trade's currency."""
    block = document.get("block", {})
    if block.get("settlement_currency", "") == block.get("price", {}).get("currency"):
        block.pop("settlement_currency", None)
    allocations = document.get("allocations", ())
    for part in allocations:
        if "settlement_currency" in part:
            traded = (part.get("price") or document.get("block", {}).get("price", {})).get("currency")
            if part["settlement_currency"] == traded:
                del part["settlement_currency"]
    for number, fund in enumerate(document.get("funds", ())):
        if not _NAMES.isdisjoint(fund):
            allocated = allocations[number].get("settlement_currency") if number < len(allocations) else None
            yield from _complete(f"funds/{number}", fund, allocated)


def _complete(place: str, fund: Tree, allocated: str | None) -> Iterator[Problem]:
    """Rebuild one fund's settlement amount. allocated: the currency that its allocation carries."""
    stated, by, net = fund.pop(AMOUNT, {}), fund.pop(RATE_BY, ""), fund.get("net")
    paid, rate, named = stated.get("net", {}), stated.get("rate", {}), fund.pop(CURRENCY, None)
    if not isinstance(net, dict):
        return  # reported as missing
    currency, amount = named or paid.get("currency") or net["currency"], paid.get("amount")
    if named and paid.get("currency") not in (None, named, net["currency"]):
        yield _problem(f"{place}/{CURRENCY}", "fx_two_currencies")
    elif currency == net["currency"]:
        if amount and amount != net["amount"]:
            yield _problem(f"{place}/{AMOUNT}/net", "fx_amount_without_currency")
        elif rate.get("value", 1) not in (0, 1):
            yield _problem(f"{place}/{AMOUNT}/rate/value", "fx_rate_without_currency")
    elif not amount and net["amount"]:
        if allocated != currency or rate.get("value"):
            yield _problem(f"{place}/{CURRENCY}", "fx_amount_missing", currency=currency)
    else:
        fund[AMOUNT] = {"net": {"amount": amount or Decimal(0), "currency": currency}}
        if rate.get("value"):
            yield from _add_rate(f"{place}/{AMOUNT}/rate/value", fund, rate, by)


def _add_rate(place: str, fund: Tree, rate: Tree, by: str) -> Iterator[Problem]:
    """Give a rate its two currencies. Where the sender leaves its direction open, the amounts show it.

    With a net amount of 1,000 USD that settles as 150,000 JPY, the rate 150 is in JPY for one USD.
    """
    net, paid, value = fund["net"], fund[AMOUNT]["net"], rate["value"]
    pairs = {MULTIPLY: (net["currency"], paid["currency"]), DIVIDE: (paid["currency"], net["currency"])}
    if "unit_currency" in rate or "quoted_currency" in rate:
        named = rate.get("unit_currency"), rate.get("quoted_currency")
        by = next((name for name, pair in pairs.items() if pair == named), "")
        if not by:
            yield _problem(place, "fx_rate_of_other_currencies")
            return
    results = {MULTIPLY: net["amount"] * value, DIVIDE: net["amount"] / value}
    unit = Decimal(1).scaleb(-MINOR_UNITS.get(paid["currency"], 0))
    off = {name: abs(result - paid["amount"]) - unit for name, result in results.items()}
    by = by or min(off, key=off.__getitem__)
    rounding = abs(paid["amount"]) * _ROUNDING
    if off[by] > rounding >= min(off.values()):
        yield _problem(place, "fx_rate_inverted")
    elif off[by] > abs(paid["amount"]) * _FAR:
        expected = f"{results[by]:.{MINOR_UNITS.get(paid['currency'], 0)}f}"
        yield _problem(place, "fx_rate_does_not_fit", expected=expected, currency=paid["currency"])
    fund[AMOUNT]["rate"] = {"unit_currency": pairs[by][0], "quoted_currency": pairs[by][1], "value": value}


def _problem(place: str, code: str, **values: str) -> Problem:
    text = CodedText(code, **values)
    return build_problem(field=place, path=place.replace("/", "."), rule=Rule.NOT_ALLOWED, text=text)
