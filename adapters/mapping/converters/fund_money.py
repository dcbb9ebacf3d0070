"""Converters for a fund's money: derived amounts, directions of payment, currencies and units of price."""

from decimal import Decimal
from typing import Any

from adapters.mapping.base.currency import MARKET_CURRENCIES, MINOR_PRICE_UNITS
from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.machine_values import hundredth_of_price
from canonical.amounts import difference, plain, total
from canonical.currencies import MINOR_UNITS
from canonical.problems import Rule
from canonical.settlement.instruction import Movement
from canonical.trade import Side


def write_gross(value: Any, _: object) -> str:
    """Format a single-fund confirmation's gross amount: as given, else derived from net and charges.

    The inverse of the net amount's definition (FIX 154), so it is exact. A buy's net holds the charges, a
    sell's lacks them; accrued interest is in both.
    """
    [fund] = value["funds"]
    if "gross" in fund:
        return plain(fund["gross"]["amount"])
    listed = (
        fund["commission"],
        fund.get("consumption_tax"),
        *(one["charge"] for one in fund.get("fees", ())),
    )
    charges = total(one["amount"] for one in listed if one)  # a copy may omit a tax of zero
    signed = charges if value["terms"]["side"] == Side.BUY else charges.copy_negate()
    return plain(difference(fund["net"]["amount"], total((signed, fund.get("accrued", {}).get("amount", 0)))))


def write_nonnegative_gross(value: Any, _: object) -> str | None:
    """Format a fund's gross amount; None if a wrong net amount makes it negative."""
    text = write_gross(value, None)
    return None if text.startswith("-") else text


def write_unsigned_amount(value: Any, _: object) -> str:
    """Format an amount of money without its sign; the direction is written separately."""
    return plain(abs(value["amount"]))


def write_cash_direction(value: Any, _: object) -> str:
    """Return "pays" or "receives" for a fund's net amount: after a small sale the fund may pay.

    For a settlement instruction, the direction is that of the instructing firm.
    """
    if "movement" in value:
        buys, net = value["movement"] == Movement.RECEIVE, value["net"]
    else:
        [fund] = value["funds"]
        buys, net = value["terms"]["side"] == Side.BUY, fund["net"]
    return "pays" if buys is (net["amount"] >= 0) else "receives"


def write_accrued_direction(value: Any, _: object) -> str | None:
    """Return "pays" or "receives" for a fund's negative accrued interest; None for any other."""
    [fund] = _calculated(value) if "calculated" in value else value["funds"]
    if fund.get("accrued", {}).get("amount", 0) >= 0:
        return None
    return "receives" if value["terms"]["side"] == Side.BUY else "pays"


def _calculated(answer: Any) -> list[Any]:
    return [each["figures"] for each in answer["calculated"]]


def write_rate_direction(value: Any, _: object) -> str | None:
    """Return whether a settlement amount is the net amount times its rate, or divided by it."""
    if "rate" not in value:
        return None
    return "multiply" if value["rate"]["quoted_currency"] == value["net"]["currency"] else "divide"


def read_currency(text: str, _: RuleOptions) -> str:
    """Decode the currency of a payment. Nobody pays in a minor unit, so GBX stands for GBP."""
    code = MINOR_PRICE_UNITS.get(text) or (text.upper() if text.islower() else text)
    code = MARKET_CURRENCIES.get(code, code)
    if code not in MINOR_UNITS:
        raise ConversionError(Rule.UNKNOWN_CODE, "not an ISO 4217 currency: send its three letters")
    return code


def check_same_currency(found: Any, _: RuleOptions) -> None:
    """Raise where several places name different currencies. A minor unit counts as its currency."""
    codes = [found] if isinstance(found, str) else [str(code) for place in found for code in place]
    if len({MINOR_PRICE_UNITS.get(code, code) for code in codes}) > 1:
        raise ConversionError(
            Rule.STRUCTURE, "the fields that state the currency differ: correct one of them"
        )


def from_minor_unit(kind: str, value: Decimal, options: RuleOptions) -> Decimal:
    """Convert a price from a minor unit. An amount stays as it is, and must not itself be marked so."""
    if kind == "value":
        return hundredth_of_price(value)
    if options.is_own:
        text = f"only a price may be in {options.minor_unit}: send this amount in {options.currency}"
        raise ConversionError(Rule.UNSUPPORTED, text)
    return value


def write_percent_price(value: Any, _: object) -> str:
    """Format a price in percent, also one that has been quoted in the client's unit already."""
    return plain(value.get("@canonical", value["value"]) * 100)
