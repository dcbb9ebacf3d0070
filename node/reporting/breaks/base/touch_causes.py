"""The definition of a touch: a rejection, break, hold, question or manual step that was due from a person.

A trade that only waits before its deadline has none. A trade without a touch has gone straight through.
"""

from dataclasses import dataclass
from datetime import date
from enum import StrEnum
from typing import NamedTuple

from node.pipeline.trade_view.trade_summary import TradeSummary


class TouchCause(StrEnum):
    """The reason why a person had to act. Each has a row in the table of cures."""

    # Rejected or waiting messages
    UNKNOWN_FUND = "unknown_fund"
    UNKNOWN_SECURITY = "unknown_security"
    UNKNOWN_COUNTERPARTY = "unknown_counterparty"
    UNDECLARED_CELL = "undeclared_cell"  # a table has a value or a form that its firm has not declared
    NO_CALENDAR = "no_calendar"  # a settlement date cannot be derived for a market
    REJECTED = "rejected"  # any other fault of a message
    # Breaks
    ROUNDING = "rounding"  # the diagnosis explains the difference by the firms' ways of rounding
    CHARGES = "charges"
    QUANTITY = "quantity"
    PRICE = "price"
    FUNDS = "funds"
    DATES = "dates"
    OTHER_TERMS = "other_terms"
    PAIRING = "pairing"  # a trade has several counterparts, or may have been sent twice
    REFUSED = "refused"  # the counterparty or the trust bank does not accept the trade
    # Holds and questions
    MISSING_SSI = "missing_ssi"
    HELD = "held"  # any other hold of an instruction
    CUSTODIAN = "custodian"  # a custodian has rejected an instruction, or has not matched or settled it
    POSSIBLE_DUPLICATE = "possible_duplicate"
    LATE_RELEASE = "late_release"
    # Steps that a person took, or that were missing at the deadline
    UNSENT = "unsent"
    UNCONFIRMED = "unconfirmed"
    UNAFFIRMED = "unaffirmed"
    CONSENT = "consent"
    MANUAL_CHANGE = "manual_change"  # an amendment, a cancellation or a recalculation on the page


@dataclass(frozen=True, slots=True)
class Touch:
    """One cause of work on one trade or rejected message, as one firm knows it.

    counterparty: an LEI; empty if a rejected message names no known one. day: the trade date, or else the
    day of arrival. trade: its id; None for a message that belongs to no trade. reference: the firm's own.
    subject: what equal touches share, such as the unknown code, the market or the currency.
    """

    cause: TouchCause
    counterparty: str
    day: date
    trade: str | None
    reference: str
    subject: str = ""


class Incident(NamedTuple):
    """An event in the history of a trade or message. is_passing: it seems to have ended without a person."""

    cause: TouchCause
    subject: str = ""
    is_passing: bool = False

    def for_trade(self, trade: TradeSummary, institution: str) -> Touch:
        """Return the incident as a firm's touch of a trade."""
        sides = ((trade.broker, trade.broker_references), (trade.investor, trade.investor_references))
        (_, own), (other, theirs) = sides if trade.broker == institution else sides[::-1]
        reference = next(iter((*own, *theirs)), trade.id)
        return Touch(self.cause, other, trade.trade_date, trade.id, reference, self.subject)
