"""Matching tolerances: the industry's six tolerance codes (DTCC CTM, level 2).

A seventh, TELL, is only for settlement details, which by default are reported but never prevent a match.
"""

from decimal import Decimal
from enum import StrEnum
from typing import Annotated, Any, ClassVar, LiteralString

from pydantic import Field, model_validator

from canonical.amounts import Currency
from canonical.problems import Rule, violation
from canonical.rules.clause import Clause
from canonical.rules.figures import Deviation, Percent


class Code(StrEnum):
    """A tolerance code. Limits are inclusive."""

    EXCT = "EXCT"  # equal
    PTOL = "PTOL"  # within a percentage of the larger figure
    PTMX = "PTMX"  # the same, and within an absolute maximum
    MNMX = "MNMX"  # the broker's figure at most so far below or above the investor's
    NUFM = "NUFM"  # not used
    CPOP = "CPOP"  # both sides must give it; whatever they give
    TELL = "TELL"  # both sides hear what differs, and match all the same


class Holder(StrEnum):
    """The party whose figure applies when two unequal figures match within tolerance."""

    INVESTOR = "investor"
    BROKER = "broker"
    CALCULATION = "calculation"  # the shared one's


_NEEDED: dict[Code, tuple[str, ...]] = {
    Code.EXCT: (),
    Code.PTOL: ("percent",),
    Code.PTMX: ("percent", "maximum"),
    Code.MNMX: ("below", "above"),
    Code.NUFM: (),
    Code.CPOP: (),
    Code.TELL: (),
}
_BOUNDS = ("percent", "maximum", "below", "above")


class CurrencyLimits(Clause):
    """A tolerance's absolute limits for trades in one currency. They mean the same as in Tolerance."""

    currency: Currency
    maximum: Deviation | None = None
    below: Deviation | None = None
    above: Deviation | None = None


def _get_limits(clause: Clause) -> dict[str, Decimal]:
    return {name: limit for name in _BOUNDS[1:] if (limit := getattr(clause, name)) is not None}


class Tolerance(Clause):
    """The tolerance for one field. A document may write the code alone: `quantity = "EXCT"`."""

    SINCE_MATCHING_6: ClassVar[tuple[str, ...]] = ("by_currency",)

    code: Code = Code.EXCT
    """The kind of tolerance."""
    percent: Percent | None = None
    """The allowed difference in percent of the larger magnitude, so that it is symmetric."""
    maximum: Deviation | None = None
    """An absolute limit in addition to the percentage."""
    below: Deviation | None = None
    """How far the broker's figure may be below the asset manager's."""
    above: Deviation | None = None
    """How far the broker's figure may be above the asset manager's."""
    holds: Holder = Holder.INVESTOR
    """Whose figure settles if the two are unequal."""
    by_currency: Annotated[tuple[CurrencyLimits, ...], Field(min_length=1)] | None = None
    """The limits for trades in other currencies than that of the rules, one entry for each."""

    @model_validator(mode="before")
    @classmethod
    def _code_alone(cls, value: Any) -> Any:
        if isinstance(value, dict) and isinstance(listed := value.get("by_currency"), list):
            return value | {"by_currency": tuple(listed)}  # strict reading of the ledger takes no list
        return {"code": value} if isinstance(value, str) else value

    @model_validator(mode="after")
    def _complete(self) -> "Tolerance":
        given = tuple(name for name in _BOUNDS if getattr(self, name) is not None)
        if given != _NEEDED[self.code]:
            text: LiteralString = "{code} needs {needed}, but has {given}"
            needed = " and ".join(_NEEDED[self.code]) or "no limits"
            raise violation(
                Rule.NOT_ALLOWED, text, code=self.code.value, needed=needed, given=", ".join(given) or "none"
            )
        listed = self.by_currency or ()
        if any(not self.limits or _get_limits(one).keys() != self.limits.keys() for one in listed):
            raise violation(
                Rule.NOT_ALLOWED, "each entry of by_currency needs the same absolute limits as its code"
            )
        if len({one.currency for one in listed}) < len(listed):
            raise violation(Rule.DUPLICATE, "by_currency names a currency twice: give it once")
        return self

    @property
    def limits(self) -> dict[str, Decimal]:
        """The absolute limits, by name."""
        return _get_limits(self)

    def for_currency(self, currency: str) -> "Tolerance | None":
        """Return this tolerance with the limits that it lists for a currency; None if it lists none."""
        listed = next((one for one in self.by_currency or () if one.currency == currency), None)
        return self.model_copy(update={**_get_limits(listed), "by_currency": None}) if listed else None

    @property
    def compares(self) -> bool:
        """Whether different values can prevent a match."""
        return self.code not in (Code.NUFM, Code.CPOP, Code.TELL)

    @property
    def allows_deviation(self) -> bool:
        """Whether unequal figures can match."""
        return self.code in (Code.PTOL, Code.PTMX, Code.MNMX, Code.TELL)


EXACT = Tolerance()
NOT_USED = Tolerance(code=Code.NUFM)
TOLD = Tolerance(code=Code.TELL)


def yen(limit: int) -> Tolerance:
    """Build a tolerance of plus or minus `limit`, inclusive."""
    return Tolerance(code=Code.MNMX, below=Decimal(limit), above=Decimal(limit))
