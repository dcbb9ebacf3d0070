"""Figures and names as both languages write them."""

from decimal import Decimal

from canonical.amounts import plain
from canonical.calculation.arithmetic import EXACT
from canonical.diagnosis.cause import FIGURES, Aspect, Cause, Choice, Kind, View

ACCOUNTS_WRITTEN_MAX = 3
OF_THE_TRADE = (
    "side",
    "instrument",
    "venue",
    "order_format",
    "currency",
    "trade_date",
    "settlement_date",
    "price",
)
"""Where the block has them, they are the whole trade's, and no fund is named."""


Names = tuple[str, str]
"""What the two are called whose figures differ: the broker's side first."""


def grouped(text: str) -> str:
    """A figure with its thousands set apart; what is none stays as it is."""
    digits, _, currency = text.partition(" ")
    if not digits.lstrip("-").replace(".", "", 1).isdigit():
        return text
    whole, point, fraction = digits.partition(".")
    sign = "-" if whole.startswith("-") else ""  # -0.5 has one, and -0 has none as a number
    return f"{sign}{int(whole.lstrip('-')):,}{point}{fraction}{' ' if currency else ''}{currency}"


def shown(cause: Cause) -> tuple[str, str]:
    """Both figures, numbers with their thousands set apart."""
    texts = cause.broker.figure, cause.investor.figure
    return (grouped(texts[0]), grouped(texts[1])) if cause.field in FIGURES else texts


def named(cause: Cause) -> tuple[tuple[str, ...], int]:
    """The funds that a text names, and how many more there are; none where the trade itself is meant."""
    if cause.block and cause.field in OF_THE_TRADE:
        return (), 0
    accounts = cause.accounts[:ACCOUNTS_WRITTEN_MAX]
    return accounts, len(cause.accounts) - len(accounts) + cause.more_accounts


def parting(cause: Cause, view: View) -> tuple[Choice, ...]:
    """The choices of a side's first convention, but for those that the other side makes too."""
    other = cause.investor if view is cause.broker else cause.broker
    alike = other.conventions[0].choices if other.conventions else ()
    return tuple(choice for choice in view.conventions[0].choices if choice not in alike)


def is_transposed(cause: Cause) -> bool:
    """Whether the two figures are the same but for two neighbouring digits that have changed places."""
    choices = cause.broker.conventions[0].choices if cause.broker.conventions else ()
    return bool(choices) and choices[0].aspect is Aspect.ENTRY


def has_uncompared_inputs(cause: Cause) -> bool:
    """Whether both sides compute a figure alike, and no compared input accounts for the difference.

    An input differs all the same: mostly one that only one side states, such as the gross amount. A cause
    does not record which side that is.
    """
    if cause.kind is Kind.FOLLOWS:
        return not cause.follows
    return cause.kind is Kind.EXPLAINED and cause.parts_at is None and not is_transposed(cause)


def hundredths(choice: Choice, per: int) -> str:
    """A rate as so many parts: of 10,000 for basis points, of 100 for percent."""
    return plain(EXACT.multiply(Decimal(choice.value), Decimal(per)))
