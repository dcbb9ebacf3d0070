"""Master data of a security that matching/5 calculates with: its kind and its coupon terms."""

from datetime import date, timedelta
from decimal import Decimal
from typing import Annotated, Literal, LiteralString

from pydantic import model_validator

from canonical.amounts import WRITTEN, Exact
from canonical.base import Canonical, Term
from canonical.identifiers import Isin
from canonical.problems import Rule, violation

COUPON_PERCENT_MAX = 100
FIRST_PERIOD_DAYS_MAX = 731  # a long first period is less than two annual ones
YEARS = range(1900, 2300)

_DECEMBER, _DECEMBER_DAYS = 12, 31


class SecurityKind(Term):
    """The kind of a security. It decides the settlement cycle, and whether a quantity is a face amount."""

    SHARE = "share"
    FUND = "fund"  # units of an ETF, a REIT or another fund
    GOVERNMENT_BOND = "government_bond"
    CORPORATE_BOND = "corporate_bond"

    @property
    def is_bond(self) -> bool:
        """Whether quantities are face amounts, and prices are quoted in percent."""
        return self in (SecurityKind.GOVERNMENT_BOND, SecurityKind.CORPORATE_BOND)


class AccrualConvention(Term):
    """A market's method for accrued interest: its day count and its rounding."""

    JAPAN = "japan"  # actual/365, cut per 100 yen; at most half the annual coupon
    US_TREASURY = "us_treasury"  # actual/actual, rounded per 1,000 dollars
    GILT = "gilt"  # actual/actual, negative in the ex-dividend period
    ACTUAL_ACTUAL = "actual/actual"  # ICMA: Bunds and most euro corporates
    ACTUAL_365 = "actual/365"
    ACTUAL_360 = "actual/360"
    THIRTY_360 = "30/360"  # bond basis
    THIRTY_360_US = "30/360us"  # with the rule for the end of February
    THIRTY_E_360 = "30e/360"


class Coupon(Canonical):
    """The terms of a fixed coupon.

    A bond that matures on the last day of a month pays on the last days of months, unless its first coupon is
    on another day.
    """

    percent: Annotated[Decimal, Exact(decimals=6), WRITTEN]
    """The yearly interest, in percent of the face amount."""
    frequency: Literal[1, 2, 4, 12]
    """The number of payments a year."""
    convention: AccrualConvention
    """The day count and rounding of accrued interest."""
    maturity: date
    """Coupon dates are counted back from this date."""
    dated: date | None = None
    """The day from which interest accrues."""
    first_coupon: date | None = None
    """The first payment, if the first period is long."""

    @model_validator(mode="after")
    def _plausible(self) -> "Coupon":
        text: LiteralString
        if self.percent > COUPON_PERCENT_MAX:
            raise violation(Rule.OUT_OF_RANGE, "the coupon is in percent a year: write 1.5 for 1.5 %")
        if any(day and day.year not in YEARS for day in (self.maturity, self.dated, self.first_coupon)):
            raise violation(Rule.OUT_OF_RANGE, "a date is not between 1900 and 2299: check its year")
        if self.dated is not None and self.dated >= self.maturity:
            raise violation(Rule.DATE_ORDER, "the dated date is not before maturity: correct one of the two")
        if self.first_coupon is None:
            return self
        if self.dated is None:
            raise violation(Rule.REQUIRED, "a first coupon needs the dated date, from which it accrues")
        if not self.dated < self.first_coupon <= self.maturity:
            text = (
                "the first coupon must be after the dated date, and no later than maturity: correct the dates"
            )
            raise violation(Rule.DATE_ORDER, text)
        if (self.first_coupon - self.dated).days > FIRST_PERIOD_DAYS_MAX:
            text = "the first coupon is more than two years after the dated date: correct one of the two"
            raise violation(Rule.OUT_OF_RANGE, text)
        if self.first_coupon not in self.regular_dates_around(self.first_coupon - timedelta(days=1)):
            text = (
                "the first coupon is not a whole number of periods before maturity: check both dates and "
                "the frequency; an odd last period is not supported"
            )
            raise violation(Rule.UNSUPPORTED, text)
        return self

    def regular_dates_around(self, day: date) -> tuple[date, date]:
        """Return the last regular coupon date up to `day`, and the next. Holidays do not move them."""
        step = 12 // self.frequency
        months = (12 * (self.maturity.year - day.year) + self.maturity.month - day.month) // step * step
        if self._before_maturity(months) > day:
            months += step
        return self._before_maturity(months), self._before_maturity(months - step)

    def _before_maturity(self, months: int) -> date:
        year, month = divmod(12 * self.maturity.year + self.maturity.month - 1 - months, 12)
        last = days_in_month(year, month + 1)
        at_month_end = is_month_end(self.maturity) and is_month_end(self.first_coupon or self.maturity)
        return date(year, month + 1, last if at_month_end else min(self.maturity.day, last))


def is_month_end(day: date) -> bool:
    """Return whether a day is the last of its month."""
    return day.day == days_in_month(day.year, day.month)


def days_in_month(year: int, month: int) -> int:
    """Return the length of a month."""
    return _DECEMBER_DAYS if month == _DECEMBER else (date(year, month + 1, 1) - date(year, month, 1)).days


class SecurityTerms(Canonical):
    """The master data of one security, as the matching gets it."""

    isin: Isin
    """The trade's security."""
    kind: SecurityKind | None = None
    coupon: Coupon | None = None
    """The terms from which accrued interest is calculated. Absent if it cannot be calculated."""

    @model_validator(mode="after")
    def _only_bonds_have_coupons(self) -> "SecurityTerms":
        if self.coupon is not None and self.kind is not None and not self.kind.is_bond:
            raise violation(Rule.NOT_ALLOWED, "only a bond has coupon terms: correct the kind of security")
        return self

    @property
    def is_bond(self) -> bool:
        """Whether its kind or its coupon terms make it a bond."""
        return self.coupon is not None or (self.kind is not None and self.kind.is_bond)
