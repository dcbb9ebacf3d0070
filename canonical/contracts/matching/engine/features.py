"""The decisions in which later matching versions differ from matching/6, whose code they share.

A released version's decisions never change, so every change stands behind one of these flags. The code asks
`book.has(Feature.X)`, and never for a version's number. The modules' docstrings specify the features.

Versions 1 to 6 each have their own code. A copy for every further version would have to be mended in several
places, so later versions freeze their decisions and not their bytes.
"""

from enum import Enum, auto
from typing import Final


class Feature(Enum):
    """A decision that matching/6 does not make."""

    MARKET_COUNTRY = auto()
    AS_STATED = auto()
    ROUNDED_AVERAGE = auto()
    BOOKED_VENUE = auto()
    SPLIT_ORDER = auto()
    COMBINED_ORDERS = auto()
    ORDER_IN_BLOCKS = auto()
    LATER_REPORT = auto()
    REVISED_RULES = auto()
    SLICES_BY_PRICE = auto()
    CROSSING_REALLOCATION = auto()
    PART_TARIFFS = auto()
    STAYS_CALCULATED = auto()
    ACCEPTED_AMOUNTS = auto()
    UNNAMED_ORDERS = auto()
    CROSSING_PRICE = auto()
    LINES = auto()
    DRAFTS = auto()
    NEEDLESS = auto()
    ORDER_TOTALS = auto()
    RULES_AT_ONCE = auto()
    CARRIED_FIELDS = auto()
    LINKED_PLACES = auto()
    DAILY_DEADLINES = auto()
    CHARGE_KINDS = auto()
    ALLOCATED_AMOUNTS = auto()
    TAXED_FEES = auto()
    UNOWNED_ORDERS = auto()
    COMBINED_AVERAGE = auto()
    FEE_TOLERANCE = auto()
    EQUAL_BOOKS = auto()
    SAME_TRADE = auto()
    FUND_RECORDS = auto()
    LIMITS_BY_FUND = auto()
    WHOLE_CENTS = auto()


FIRST_VERSION: Final = {
    # The terms record the country of a trade's market, which then selects its deadlines.
    Feature.MARKET_COUNTRY: 7,
    # A message keeps its sender's symbol, security code and preliminary commissions, for copies.
    Feature.AS_STATED: 7,
    # The booked price stands for an execution report's average, if it is that average rounded.
    Feature.ROUNDED_AVERAGE: 7,
    # An execution report's venue, which is that of its last fill, yields to the booked one.
    Feature.BOOKED_VENUE: 7,
    # Several allocations of one order are one trade, and a confirmation may cite any of them.
    Feature.SPLIT_ORDER: 7,
    # The execution reports of the orders that one allocation names are one block.
    Feature.COMBINED_ORDERS: 7,
    # An execution report leaves the matching once several blocks of its order add up to it.
    Feature.ORDER_IN_BLOCKS: 7,
    # An order's later execution report takes the place of its pending request to amend the trade.
    Feature.LATER_REPORT: 7,
    # Rules may start today or earlier, and an agreed trade keeps those signed before its agreement. The flag
    # is read when rules are signed (`RulesVersions.signed_at`), so that a vote back reprices no trade.
    Feature.REVISED_RULES: 7,
    # The price tells an order's slices apart, however many there are.
    Feature.SLICES_BY_PRICE: 7,
    # A confirmation that follows the investor's reallocation leaves the block's quantity as it is.
    Feature.CROSSING_REALLOCATION: 7,
    # Each part selects its tariff by fund, price, and the order format that either party states.
    Feature.PART_TARIFFS: 7,
    # A party that has left its amounts to the calculation still does so after a recalculation.
    Feature.STAYS_CALCULATED: 7,
    # Under `confirm_by_acceptance`, the broker's acceptance of an allocation confirms the amounts in it.
    Feature.ACCEPTED_AMOUNTS: 7,
    # All open execution reports of a deal are one block, if they equal an allocation that names no order.
    Feature.UNNAMED_ORDERS: 7,
    # An allocation may follow the broker's corrected block while the confirmations have the old price.
    Feature.CROSSING_PRICE: 7,
    # An allocation takes the open confirmations that equal its lines, wherever they were grouped.
    Feature.LINES: 8,
    # Each firm's pending changes to an agreed trade are its draft, and equal drafts agree.
    Feature.DRAFTS: 8,
    # Cancelling or accepting a message that has ended gets a receipt, and replacing it is a new message.
    Feature.NEEDLESS: 8,
    # Execution reports are a control total for the blocks of their order, and only the broker ends them.
    Feature.ORDER_TOTALS: 8,
    # Signed rules reach the open trades without a further message.
    Feature.RULES_AT_ONCE: 8,
    # A fund's conditions have an open list of fields that matching carries and never compares.
    Feature.CARRIED_FIELDS: 8,
    # Two linked depositories, or two BICs of one, are no difference (canonical.depositories).
    Feature.LINKED_PLACES: 8,
    # A trade date has its market's deadlines, even if nothing settles on it.
    Feature.DAILY_DEADLINES: 8,
    # Fees and charges of unknown kind agree by their total, and each firm's instruction has its own kinds.
    Feature.CHARGE_KINDS: 8,
    # The amounts in an MT514 are the asset manager's own figures. Only the sender's node reads this flag.
    Feature.ALLOCATED_AMOUNTS: 8,
    # Each fee of the rules may say whether it bears consumption tax. The flag is read when rules are signed.
    Feature.TAXED_FEES: 8,
    # A message may have an order number of unknown owner, which never separates the two parties' sides.
    Feature.UNOWNED_ORDERS: 8,
    # While the calculation confirms, the allocated price may be the rounded average of several reports.
    Feature.COMBINED_AVERAGE: 8,
    # Fees may match within a tolerance. An earlier version reads such a tolerance as exact.
    Feature.FEE_TOLERANCE: 8,
    # A message joins a trade only by a reference or by equal figures, and a consent equals the same message.
    Feature.EQUAL_BOOKS: 9,
    # Prices within the tolerance pair, and only a citation or a repetition joins an agreed trade.
    Feature.SAME_TRADE: 10,
    # A large block's single confirmations have their own records, and are decided one by one.
    Feature.FUND_RECORDS: 10,
    # A block that has the same tolerance as a fund may differ in its gross amount as much as all its funds.
    Feature.LIMITS_BY_FUND: 10,
    # No price is explained by a rounding to fewer decimals than its currency has.
    Feature.WHOLE_CENTS: 10,
}
"""The first version with each feature."""


def has_feature(contract: str | None, feature: Feature) -> bool:
    """Return whether a matching version, by its name or id, has a feature. None: matching is stopped."""
    number = (contract or "").partition(":")[0].partition("/")[2]
    return number.isdecimal() and int(number) >= FIRST_VERSION[feature]
