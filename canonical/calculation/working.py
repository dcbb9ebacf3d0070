"""The working of a calculation: its steps, written out so that both sides can repeat them by hand."""

from collections import Counter
from collections.abc import Iterator, Sequence
from decimal import Decimal
from enum import StrEnum
from typing import Annotated

from pydantic import Field

from canonical.amounts import Amount, FeeKind, plain
from canonical.base import Canonical
from canonical.calculation.arithmetic import amounts_in, band_of
from canonical.identifiers import FundAccount
from canonical.rules.charges import Band, Bands, Discounted, FeeRule, Tariff

STEPS_MAX = 50_000
EXACT_DECIMALS_MAX = 10


class StepName(StrEnum):
    """The figure that a step gives."""

    GROSS = "gross"
    COMMISSION = "commission"
    FEE = "fee"
    CONSUMPTION_TAX = "consumption_tax"
    ACCRUED = "accrued"
    NET = "net"


class Step(Canonical):
    """One step in the working of a calculation."""

    account: FundAccount | None = None
    """The fund. Absent for a figure of the block trade."""
    name: StepName
    """The figure that is computed."""
    kind: FeeKind | None = None
    """The kind of a fee."""
    label: str | None = None
    """The fee's name in the rules."""
    of: str
    """The sum or product, written out."""
    exact: str
    """The value before rounding, cut with an ellipsis after 10 decimals."""
    rounded: Amount
    """The value after rounding."""
    rule: str = ""
    """How the value was rounded, or spread over the funds. Empty if there was nothing to round."""


Working = Annotated[tuple[Step, ...], Field(max_length=STEPS_MAX)]


def steps_of_funds(working: Working, accounts: Sequence[FundAccount]) -> list[Working]:
    """The steps of each fund, in their order. accounts: of the funds; one may stand several times.

    Every step is taken for all funds, in the order of the funds, before the next: an account's steps come in
    turns, one for each of its places.
    """
    steps: dict[FundAccount | None, list[Step]] = {}
    for step in working:
        steps.setdefault(step.account, []).append(step)
    turns, places = Counter(accounts), Counter[FundAccount]()
    found = []
    for account in accounts:
        found.append(tuple(steps[account][places[account] :: turns[account]]))
        places[account] += 1
    return found


def exact_text(value: Decimal) -> str:
    """Format a decimal, truncated to 10 decimals with an ellipsis if it has more."""
    whole, point, fraction = plain(value).partition(".")
    return f"{whole}{point}{fraction[:EXACT_DECIMALS_MAX]}{'…' if fraction[EXACT_DECIMALS_MAX:] else ''}"


def tariff_text(tariff: Tariff, gross: Decimal, quantity: Decimal) -> str:
    """Format the formula of a commission: "56910000 x 0.001, at most 50000, less 10 %"."""
    if tariff.applied is Bands.MARGINAL:
        parts = amounts_in(tariff.bands, gross)
        formula = " + ".join(f"{plain(amount)} x {plain(rate)}" for amount, rate in parts) or "0"
    else:
        formula = _parts_text(band_of(tariff.bands, gross), gross, quantity)
    limits = "".join(_limits(tariff))
    less = f", less {plain(tariff.discount_percent)} %" if tariff.discount_percent else ""
    cap = "" if tariff.maximum_rate is None else f", capped at {plain(gross)} x {plain(tariff.maximum_rate)}"
    return formula + (less + limits if tariff.discounted is Discounted.FIRST else limits + less) + cap


def fee_text(fee: FeeRule, gross: Decimal, quantity: Decimal) -> str:
    """Format the formula of a fee, with its minimum and maximum."""
    if fee.threshold is not None and gross <= fee.threshold:
        return f"0, as {plain(gross)} is not above {plain(fee.threshold)}"
    if fee.rates is not None and not (fee.rate or fee.per_share or fee.flat):
        return "0"
    return _parts_text(fee, gross, quantity) + "".join(_limits(fee))


def _parts_text(charged: Band | FeeRule, gross: Decimal, quantity: Decimal) -> str:
    parts = []
    if charged.rate:
        parts.append(f"{plain(gross)} x {plain(charged.rate)}")
    if charged.per_share:
        parts.append(f"{plain(quantity)} x {plain(charged.per_share)}")
    if charged.flat:
        parts.append(plain(charged.flat))
    return " + ".join(parts) or "0"


def _limits(limits: Tariff | FeeRule) -> Iterator[str]:
    if limits.minimum is not None:
        yield f", at least {plain(limits.minimum)}"
    if limits.maximum is not None:
        yield f", at most {plain(limits.maximum)}"
