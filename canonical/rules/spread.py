"""Rules for dividing a block's quantity and block-level charges among its funds."""

from enum import StrEnum

from canonical.rules.clause import Clause
from canonical.rules.figures import Units


class By(StrEnum):
    """The basis on which a block's charge is spread over its funds."""

    QUANTITY = "quantity"
    GROSS = "gross"


class Remainder(StrEnum):
    """The rule for distributing the units of quantity or money left after truncating all parts."""

    LARGEST_FUND = "largest_fund"  # one fund gets all of them: that with the largest order
    LARGER_FRACTION = "larger_fraction"  # one each, by the fraction that was cut off, the largest first
    LARGER_ORDER = "larger_order"  # one each, by the size of the order
    RECEIPT = "receipt"  # one each, in the order in which the funds are named


class Spread(Clause):
    """The rule for spreading a block's charge over its funds. remainder: None for the version's default."""

    by: By = By.GROSS
    remainder: Remainder | None = None


class Allocation(Clause):
    """The rule for allocating a partly filled block: pro rata to the orders, truncated to lots.

    lot: the trading unit. remainder: which funds get the remaining lots.
    """

    lot: Units | None = None
    remainder: Remainder = Remainder.LARGER_FRACTION
