"""Matching tolerances: the industry's six tolerance codes (DTCC CTM, level 2).

A seventh, TELL, is only for settlement details, which by default are reported but never prevent a match.
"""

from decimal import Decimal
from enum import StrEnum
from typing import Any, LiteralString

from pydantic import model_validator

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


class Tolerance(Clause):
    """The tolerance for one field. A document may write the code alone: `quantity = "EXCT"`.

    percent: of the larger magnitude, so that it is symmetric. maximum: an absolute limit in addition to the
    percentage. below, above: how far the broker's figure may lie on either side of the investor's. holds:
    whose figure applies if they are unequal.
    """

    code: Code = Code.EXCT
    percent: Percent | None = None
    maximum: Deviation | None = None
    below: Deviation | None = None
    above: Deviation | None = None
    holds: Holder = Holder.INVESTOR

    @model_validator(mode="before")
    @classmethod
    def _code_alone(cls, value: Any) -> Any:
        return {"code": value} if isinstance(value, str) else value

    @model_validator(mode="after")
    def _complete(self) -> "Tolerance":
        given = tuple(name for name in _BOUNDS if getattr(self, name) is not None)
        if given != _NEEDED[self.code]:
            text: LiteralString = "{code} takes {needed}, and {given} is given"
            needed = " and ".join(_NEEDED[self.code]) or "no limits"
            raise violation(
                Rule.NOT_ALLOWED, text, code=self.code.value, needed=needed, given=", ".join(given) or "none"
            )
        return self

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
