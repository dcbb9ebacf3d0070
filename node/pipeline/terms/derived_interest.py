"""Add the accrued interest to a fund whose net amount the node derives, or say why it cannot be known."""

from collections.abc import Sequence
from datetime import date, timedelta
from decimal import Decimal

from adapters.mapping.base.paths import Tree
from adapters.mapping.reader.bond_terms import EX_COUPON
from adapters.messages import CodedText
from canonical.amounts import DIGITS_MAX
from canonical.calculation.accrued import Accrual, accrual_on
from canonical.calculation.arithmetic import EXACT
from canonical.calendar import Calendar
from canonical.currencies import MINOR_UNITS
from canonical.problems import Problem
from canonical.security import Coupon
from node.pipeline.terms.amount_flags import (
    ACCRUED_RATE,
    COUPON_RATE,
    DAYS_ACCRUED,
    EX_DATE,
    AmountFlags,
    Flag,
)
from node.pipeline.terms.bonds import read_factor


def add_accrued(
    fund: Tree, document: Tree, coupon: Coupon | None, calendars: Sequence[Calendar], flags: AmountFlags
) -> str:
    """Calculate a fund's unstated interest from master data; return the cause if it stays in doubt."""
    terms = document["terms"]
    flat, stated = flags.find(Flag.NO_INTEREST_ADDED), fund.get("accrued", {}).get("amount")
    ex_coupon = flags.find(Flag.EX_COUPON) or ("ex-coupon" if EX_COUPON in terms else "")
    # The sender's own figure is never replaced.
    if stated is not None:
        return _check_stated_interest(stated, flat, ex_coupon)
    # Only a bond accrues interest, and none is added to a bond that trades flat.
    is_bond = "bond" in terms or "per_piece" in terms
    if flat or not is_bond:
        return ""
    # A missing or invalid date is reported by itself; date.max stands in after a bad trade date.
    day = terms.get("settlement_date")
    if not isinstance(day, date) or day == date.max:
        return ""
    # The calculation needs a coupon and a face amount. Without them, only a bond without interest passes.
    if coupon is None or "per_piece" in terms:
        may_have_interest = ex_coupon or _bears_interest(terms, flags)
        return CodedText("derive_no_coupon") if may_have_interest else ""

    accrual = accrual_on(coupon, day, calendars)
    if isinstance(accrual, Problem):
        return accrual.text
    if cause := _find_contradiction(accrual, terms, flags, ex_coupon):
        return cause
    # An invalid quantity or currency is reported by itself.
    face, currency = fund.get("quantity"), fund.get("price", {}).get("currency")
    if isinstance(face, Decimal) and currency in MINOR_UNITS and face.adjusted() < DIGITS_MAX:
        amount = accrual.amount(EXACT.multiply(face, read_factor(document)), MINOR_UNITS[currency])
        fund["accrued"] = {"amount": amount, "currency": currency}
    return ""


def _check_stated_interest(amount: Decimal, flat: str, ex_coupon: str) -> str:
    """Return the cause if stated interest contradicts a flag. flat, ex_coupon: as stated; else empty."""
    # Zero leaves the net amount the same under any flag.
    if not amount:
        return ""
    # The message both states interest and says that none is added.
    if flat:
        return CodedText("derive_against_flag", flag=flat)
    # Ex coupon, the seller owes the interest, so a positive amount may have lost its sign.
    if amount > 0 and ex_coupon:
        return CodedText("derive_against_flag", flag=ex_coupon)
    return ""


def _bears_interest(terms: Tree, flags: AmountFlags) -> bool:
    """Return whether a bond may have accrued interest: unless the message says that it has none."""
    days = terms.get("bond", {}).get("days_accrued")
    if days is not None:
        return bool(days)
    if flags.numbers((*COUPON_RATE, *ACCRUED_RATE, *DAYS_ACCRUED)):
        return True
    return not (flags.find(Flag.ZERO_COUPON) or any(map(flags.texts, COUPON_RATE)))


def _find_contradiction(accrual: Accrual, terms: Tree, flags: AmountFlags, ex_coupon: str) -> str:
    """Return the cause if the message describes other interest than the coupon in master data gives."""
    day, percent = terms["settlement_date"], accrual.coupon.percent
    since = day - timedelta(days=accrual.days)
    ex_dates = (
        f"{EX_DATE}={one}" for one in flags.texts(EX_DATE) if f"{since:%Y%m%d}" < one <= f"{day:%Y%m%d}"
    )
    flag = flags.find(Flag.CUM_COUPON) if accrual.days < 0 else ex_coupon or next(ex_dates, "")
    if flag := flag or flags.find(Flag.IRREGULAR_COUPON) or (flags.find(Flag.ZERO_COUPON) if percent else ""):
        return CodedText("derive_against_flag", flag=flag)
    days = (*flags.numbers(DAYS_ACCRUED), abs(terms["bond"].get("days_accrued") or accrual.days))
    rates = flags.numbers(COUPON_RATE)  # senders write 6 % as 6 or as 0.06
    if any(one != abs(accrual.days) for one in days) or any(percent not in (one, one * 100) for one in rates):
        return CodedText("derive_other_interest", days=accrual.days, percent=f"{percent.normalize():f}")
    return ""
