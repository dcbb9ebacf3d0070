"""Quantities, prices and money: Decimal, finite, limited, never a float and never an exponent.

Every value is kept in one form, without trailing zeros, so that equal values are equal as text too.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from decimal import Context, Decimal, DivisionByZero, Inexact, InvalidOperation, Overflow
from enum import StrEnum
from functools import partial, reduce
from typing import Annotated, Any

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    GetCoreSchemaHandler,
    ValidationInfo,
    model_validator,
)
from pydantic_core import CoreSchema, core_schema

from canonical.base import Canonical
from canonical.currencies import MINOR_UNITS
from canonical.problems import Rule, violation

DIGITS_MAX = 18  # the most that FIX, ISO 20022 (18/5, 18/17) and MT (15d) clients exchange in practice
FEES_MAX = 20
LEAST_MAGNITUDE = -6  # no price is less than a millionth; below, str() of a Decimal would have an exponent

# Sums are exact or a bug: the calling thread's own decimal context has no say in them.
_EXACT = Context(prec=64, traps=[Inexact, InvalidOperation, Overflow, DivisionByZero])

_UNSIGNED = r"(0|0\.[0-9]*[1-9]|[1-9][0-9]*(\.[0-9]*[1-9])?)"
_SIGNED = r"(0|-?(0\.[0-9]*[1-9]|[1-9][0-9]*(\.[0-9]*[1-9])?))"


def plain(value: Decimal) -> str:
    """Format a decimal without exponent, sign of zero or trailing zeros: 2845.50 is "2845.5"."""
    if not value:
        return "0"
    text = format(value, "f")
    return text.rstrip("0").rstrip(".") if "." in text else text


def total(values: Iterable[Decimal]) -> Decimal:
    """Return the exact sum of decimals."""
    return reduce(_EXACT.add, values, Decimal(0))


def difference(left: Decimal, right: Decimal) -> Decimal:
    """Return `left` minus `right`, exactly."""
    return _EXACT.subtract(left, right)


@dataclass(frozen=True, slots=True)
class Exact:
    """The limits of a decimal field. decimals: the most places. signed: may be negative. zero: may be 0."""

    decimals: int
    signed: bool = False
    zero: bool = True

    def __get_pydantic_core_schema__(self, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        """Accept only a Decimal from Python, and only its canonical text from JSON.

        In strict mode, used for data from other nodes, the error does not name the broken limit.
        """
        text = core_schema.str_schema(
            pattern=f"^{_SIGNED if self.signed else _UNSIGNED}$", max_length=DIGITS_MAX + 3
        )
        limited = core_schema.str_schema(pattern=f"^({'|'.join(_limited(self))})$")
        check = partial(_checked, self)
        return core_schema.json_or_python_schema(
            json_schema=core_schema.lax_or_strict_schema(
                lax_schema=core_schema.no_info_after_validator_function(partial(_read, self), text),
                strict_schema=core_schema.no_info_after_validator_function(Decimal, limited),
            ),
            python_schema=core_schema.no_info_after_validator_function(
                check, core_schema.is_instance_schema(Decimal)
            ),
            serialization=core_schema.to_string_ser_schema(when_used="json"),
        )


def _limited(limits: Exact) -> Iterator[str]:
    """Patterns of all texts that a value within limits has, and of no others."""
    sign = "-?" if limits.signed else ""
    if limits.zero:
        yield "0"
    yield rf"{sign}[1-9][0-9]{{0,{DIGITS_MAX - 1}}}"
    for places in range(1, limits.decimals + 1):
        yield rf"{sign}[1-9][0-9]{{0,{DIGITS_MAX - 1 - places}}}\.[0-9]{{{places - 1}}}[1-9]"
    for zeros in range(min(limits.decimals, -LEAST_MAGNITUDE)):
        others = limits.decimals - zeros - 1
        yield rf"{sign}0\.0{{{zeros}}}[1-9]" + (rf"([0-9]{{0,{others - 1}}}[1-9])?" if others else "")


def _read(limits: Exact, digits: str) -> Decimal:
    """The value of a text in the one form that values have."""
    return _checked(limits, Decimal(digits))


def _checked(limits: Exact, value: Decimal) -> Decimal:
    """Validate and normalise a value. Its str() has no exponent: canonical/encoding.py relies on that."""
    digits = str(value)
    if digits.isdigit() and len(digits) <= DIGITS_MAX and digits != "0":
        return value  # fast path: most values are whole numbers
    if not value.is_finite():
        raise violation(Rule.MALFORMED, "not a finite number")
    if not value:
        if limits.zero:
            return Decimal(0)
        raise violation(Rule.OUT_OF_RANGE, "must be more than zero")
    if value < 0 and not limits.signed:
        raise violation(Rule.OUT_OF_RANGE, "must not be negative")
    return Decimal(_within(limits, value))


def _within(limits: Exact, value: Decimal) -> str:
    """The digits of `value`, which is not zero, if there are not too many before and after the point."""
    magnitude = value.adjusted()  # looked at first: 1E+999999 is never written out
    if magnitude >= DIGITS_MAX:
        raise violation(Rule.OUT_OF_RANGE, "has more than {digits} digits", digits=DIGITS_MAX)
    text = plain(value) if magnitude >= -limits.decimals else ""
    whole, _, fraction = text.lstrip("-").partition(".")
    if not text or len(fraction) > limits.decimals:
        raise violation(Rule.DECIMALS, "has more than {decimals} decimals", decimals=limits.decimals)
    if len(whole.lstrip("0")) + len(fraction) > DIGITS_MAX:
        raise violation(Rule.OUT_OF_RANGE, "has more than {digits} digits", digits=DIGITS_MAX)
    if magnitude < LEAST_MAGNITUDE:
        raise violation(Rule.OUT_OF_RANGE, "is less than 0.000001")
    return text


def _decimal(value: Any, info: ValidationInfo) -> Any:
    """Convert a document's integer or text to a Decimal. TOML floats are already parsed as Decimal."""
    if info.mode == "json" or type(value) not in (int, str):
        return value
    try:
        return Decimal(value)
    except InvalidOperation:
        return value


WRITTEN = BeforeValidator(_decimal)
"""Lets a document write a figure as a whole number or as text."""


class _KnownCurrency:
    """A currency of `canonical/currencies.py`."""

    def __get_pydantic_core_schema__(self, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        return core_schema.custom_error_schema(
            core_schema.literal_schema(sorted(MINOR_UNITS)),
            custom_error_type=Rule.UNKNOWN_CODE.value,
            custom_error_message="not an ISO 4217 currency: give its three letters",
        )


Quantity = Annotated[Decimal, Exact(decimals=6, zero=False)]
Rate = Annotated[Decimal, Exact(decimals=10, zero=False)]
UnitPrice = Annotated[Decimal, Exact(decimals=12, zero=False)]
Amount = Annotated[Decimal, Exact(decimals=4, signed=True)]
Currency = Annotated[str, _KnownCurrency()]


class Price(Canonical):
    """A price per unit."""

    value: UnitPrice
    """More than 0, with up to 18 digits. Of these, 12 may be decimals, and 10 before matching/6. A 512th of a
    percent needs 11."""
    currency: Currency
    """An ISO 4217 code."""
    decimals: Annotated[int, Field(ge=0, le=10)] | None = None
    """To how many decimals the price was rounded, if the sender says so: AvgPxPrecision (74) in FIX."""


class Money(Canonical):
    """An amount with no more decimals than its currency has minor units: yen have none."""

    amount: Amount
    currency: Currency
    """An ISO 4217 code."""

    @model_validator(mode="after")
    def _whole_minor_units(self) -> "Money":
        digits = str(self.amount)
        if "." in digits and len(digits.partition(".")[2]) > MINOR_UNITS[self.currency]:
            raise violation(
                Rule.DECIMALS,
                "{currency} has {units} decimals: round the amount as agreed and send it again",
                currency=self.currency,
                units=MINOR_UNITS[self.currency],
            )
        return self


class Charge(Money):
    """Money that is never negative: a gross amount, commission or consumption tax."""

    amount: Annotated[Decimal, Exact(decimals=4)]


def _as_charge(money: Money) -> Money:
    """Give each amount one class, so that equal amounts compare equal: a `Charge` unless it is negative."""
    if money.amount < 0 or isinstance(money, Charge):
        return money
    return Charge(amount=money.amount, currency=money.currency)


SignedCharge = Annotated[Money, AfterValidator(_as_charge)]


class FeeKind(StrEnum):
    """The type of a fee or tax (FIX 139, ISO 20022 OthrAmts, MT :19A::)."""

    REGULATORY = "regulatory"
    EXCHANGE = "exchange"
    STAMP = "stamp"
    LEVY = "levy"
    TRANSACTION_TAX = "transaction_tax"
    TRANSFER = "transfer"
    LOCAL_COMMISSION = "local_commission"
    LOCAL_TAX = "local_tax"
    OTHER = "other"
    RESEARCH = "research"
    WITHHOLDING_TAX = "withholding_tax"
    MARKUP = "markup"  # or markdown, of a broker that trades as principal
    REBATE = "rebate"  # also a discount or a concession
    SHARED_COMMISSION = "shared_commission"  # passed on to a third party


LATER_FEE_KINDS = frozenset(
    (FeeKind.RESEARCH, FeeKind.WITHHOLDING_TAX, FeeKind.MARKUP, FeeKind.REBATE, FeeKind.SHARED_COMMISSION)
)
"""The kinds that matching/6 introduced."""


class Fee(Canonical):
    """One fee or tax besides commission and consumption tax (VAT, GST)."""

    kind: FeeKind
    charge: SignedCharge
    """From matching/6 on, the amount is negative if it is credited to the fund."""


Fees = Annotated[tuple[Fee, ...], Field(max_length=FEES_MAX)]
