"""What the index gives: trades in lists, and how far it is filled."""

from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal

from node.inspection.trade_summary import TradeSummary


@dataclass(frozen=True, slots=True)
class IndexedTrade(TradeSummary):
    """A trade's released summary, with the two values that only the index works out."""

    amount: Decimal | None  # the net of all funds by the side that sent first; else the gross amount
    since: datetime  # ledger time of the first message


@dataclass(frozen=True, slots=True)
class Filled:
    """How far the index is filled. complete_from: the trade date from which on all is in; None: all is in."""

    complete_from: date | None

    @property
    def is_whole(self) -> bool:
        """Whether all trades of the store are in."""
        return self.complete_from is None
