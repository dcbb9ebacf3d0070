"""The diagnosis of a break as data: why two sides' figures differ. It is worded only when reported."""

from datetime import date
from enum import StrEnum
from typing import Annotated

from pydantic import Field

from canonical.amounts import FeeKind
from canonical.base import Canonical

FIGURES = (
    "quantity",
    "price",
    "gross",
    "commission",
    "consumption_tax",
    "fees",
    "accrued",
    "net",
    "settlement_amount",
)
"""The fields that are numbers."""

ESTIMATED = " estimated"
"""The ending of an exchange rate that no side states, and that the amounts give only roughly."""

ACCOUNTS_NAMED_MAX = 100
CAUSES_MAX = 60
CHOICES_MAX = 6
CONVENTIONS_NAMED_MAX = 3
CLOSED_NAMED_MAX = 20  # no ten business days have more holidays among them


class Kind(StrEnum):
    """The kind of a cause."""

    EXPLAINED = "explained"
    """A convention reproduces each side's figure, and the two conventions differ."""
    FOLLOWS = "follows"
    """Both sides compute alike, from figures that already differ."""
    EXCHANGED = "exchanged"
    """Two funds have each other's figure."""
    STATED = "stated"
    """The two sides state different things that nobody computes, such as the security."""
    UNEXPLAINED = "unexplained"
    """No convention reproduces the figure of at least one side."""
    NOT_COMPUTED = "not_computed"
    """The rules or the messages do not have enough to compute the figure."""


class Aspect(StrEnum):
    """A respect in which calculation conventions can differ. The comments list each one's values.

    They are in the order of calculation: two conventions diverge at the first aspect in which they differ.
    """

    ENTRY = "entry"  # as_given, transposed: two digits that stand side by side have changed places
    TIMES = "times"  # 1; 2: booked twice
    UNIT = "unit"  # 1; 100, 1000: in lots, in thousands; 0.01: written without its decimal point
    # of a bond's price also percent: the percentage is taken for a price per unit
    DAYS = "days"  # 0 to 10, from trade to settlement
    CALENDAR = "calendar"  # business_days, weekdays: holidays are not observed, all_days
    PRICE = "price"  # rounded, unrounded: of what an amount is computed
    CHARGED = "charged"  # yes, no, in_commission; other_side: as for the other side of the trade
    FACTOR = "factor"  # applied, none
    EX_DIVIDEND = "ex_dividend"  # ex, cum
    DAY_COUNT = "day_count"  # those of canonical/calculation/day_count.py
    DAYS_ACCRUED = "days_accrued"
    HALF_YEAR = "half_year"  # half_coupon, by_days: what 183 days earn in Japan
    PER_FACE = "per_face"  # total; or face amount, decimals and rounding mode, such as "100 7 down"
    FEE_RULE = "fee_rule"  # the name of a rule that does not cover the trade
    OMITTED = "omitted"  # the name of a rule that is left out
    EXEMPTION = "exemption"  # applied, none
    THRESHOLD = "threshold"  # none; or above, from, block and the amount, such as "above 10000"
    DATED_BY = "dated_by"  # trade_date, settlement_date
    DATED_RATE = "dated_rate"  # since (current), until (old), from (later), such as "until 2025-03-31 0.3 %"
    EXCHANGE_RATE = "exchange_rate"  # such as "USD/JPY 150.25", or "USD/JPY 150.25 estimated"
    CONVERTED = "converted"  # net, parts; inverted: multiplied in place of divided, or the reverse
    TARIFF = "tariff"  # order format and market, such as "algorithmic XTKS"; "any" for each that is not named
    RATE = "rate"  # a part of one
    BASE = "base"  # gross, sum_of_funds, unrounded; commission, commission_and_fees, unrounded_commission
    # of a transaction tax: trade; net_purchases: on fewer whole shares; less: any lower amount
    BANDS = "bands"  # whole, marginal
    BAND = "band"  # own, lower, higher; of_block: the block's; on_border: a border's amount in the higher
    MINIMUM = "minimum"  # applied, none; of_block: the funds have none, the block has
    MAXIMUM = "maximum"  # applied, none
    DISCOUNT = "discount"  # applied, none
    DISCOUNTED = "discounted"  # first, last: before or after minimum and maximum
    TAX = "tax"  # added, included: the commission holds its tax; taken_out: the rate holds it
    LEVEL = "level"  # fund, block, account
    DECIMALS = "decimals"
    ROUNDING_UNIT = "rounding_unit"  # an amount
    ROUNDING = "rounding"  # the modes of canonical/rules/rounding.py
    SPREAD_BY = "spread_by"  # quantity, gross
    REMAINDER = "remainder"  # those of canonical/rules/spread.py
    PARTS = "parts"  # all; without_tax, without_fees, without_commission, without_accrued, gross_alone
    SIGN = "sign"  # own, reversed: charges are added to a sale, or taken off a purchase


CHAIN = tuple(Aspect)


class Choice(Canonical):
    """A side's value for one aspect of a calculation."""

    agreed: bool
    """Whether this is the value in the agreed rules."""
    aspect: Aspect
    value: str
    """The side's method, such as `down` for the aspect `rounding`."""


class Convention(Canonical):
    """One way to compute a figure."""

    choices: Annotated[tuple[Choice, ...], Field(max_length=CHOICES_MAX)] = ()
    """Where it departs from the rules or from the counterparty. Without any, it follows the agreed rules."""


class View(Canonical):
    """One side's figure, and the ways in which it may have been computed."""

    figure: str
    """This side's figure for the first fund of the cause. Empty if it has stated none."""
    conventions: Annotated[tuple[Convention, ...], Field(max_length=CONVENTIONS_NAMED_MAX)] = ()
    """The conventions that reproduce the side's figures equally well, the most customary first."""
    others: Annotated[int, Field(ge=0)] = 0
    """How many further conventions reproduce them."""


class Cause(Canonical):
    """The cause of a difference in one field."""

    kind: Kind
    field: str
    """The compared field that differs, or `account`."""
    block: bool = False
    """Whether the field differs in the block trade."""
    accounts: Annotated[tuple[str, ...], Field(max_length=ACCOUNTS_NAMED_MAX)] = ()
    """The funds in which the field differs for this reason, in order."""
    more_accounts: Annotated[int, Field(ge=0)] = 0
    """How many further funds `accounts` omits."""
    fee: FeeKind | None = None
    """The kind of fee, if the field is `fees`."""
    currency: str | None = None
    """The currency, if the field is an amount."""
    broker: View
    """How the broker came to its figure."""
    investor: View
    """How the asset manager came to its figure."""
    parts_at: Aspect | None = None
    """The first aspect of the calculation in which the two sides differ."""
    follows: tuple[str, ...] = ()
    """Earlier fields that explain this difference."""
    closed: Annotated[tuple[date, ...], Field(max_length=CLOSED_NAMED_MAX)] = ()
    """The holidays that one side counts as business days."""
    in_percent: bool | None = None
    """True if the figures are a bond's prices per unit of face amount, which texts show in percent. From
    matching/5 on."""


class Diagnosis(Canonical):
    """The causes of a break in the order of calculation, beginning where the sides first diverge."""

    causes: Annotated[tuple[Cause, ...], Field(min_length=1, max_length=CAUSES_MAX)]
    more_causes: Annotated[int, Field(ge=0)] = 0
    """How many causes were left out."""
    funds: Annotated[int, Field(ge=0)]
    """How many funds either side has stated."""
    funds_looked_at: Annotated[int, Field(ge=0)]
    """How many of those funds were examined."""

    def cause_of(self, field: str, account: str | None) -> Cause | None:
        """The first cause of one difference; account: None for the block."""
        return next(iter(self.causes_of(field, account)), None)

    def causes_of(self, field: str, account: str | None) -> tuple[Cause, ...]:
        """Return all causes of one difference: fees have one for each kind."""
        return tuple(
            cause
            for cause in self.causes
            if cause.field == field and (cause.block if account is None else account in cause.accounts)
        )
