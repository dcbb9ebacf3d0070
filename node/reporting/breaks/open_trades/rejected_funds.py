"""Find the funds of an open trade that one side has rejected."""

from collections.abc import Iterable

from canonical.identifiers import FundAccount
from canonical.result import FundState
from node.reporting.breaks.open_trades.reasons import REFUSING


def list_rejected_funds(funds: Iterable[FundState]) -> list[FundAccount]:
    """List the accounts for which a side, or the trust bank, has rejected the figures or the allocation."""
    rejected = (one for one in funds if any(each.field in REFUSING for each in one.differences))
    return list(dict.fromkeys(one.account for one in rejected))
