"""Find the funds of an open trade that one side has rejected, and the quantity that they hold."""

from collections.abc import Iterable
from decimal import Decimal

from canonical.amounts import plain, total
from canonical.contracts.facade import Book, Half, account_key, half_key, sides_of_pair
from canonical.contracts.state import Working
from canonical.identifiers import FundAccount
from canonical.result import FundState
from node.reporting.breaks.reasons import REFUSING
from node.reporting.inspection.store_reader import StoreReader


def list_rejected_funds(funds: Iterable[FundState]) -> list[FundAccount]:
    """List the accounts for which a side, or the trust bank, has rejected the figures or the allocation."""
    rejected = (one for one in funds if any(each.field in REFUSING for each in one.differences))
    return list(dict.fromkeys(one.account for one in rejected))


def read_rejected_quantity(view: StoreReader, trade: str, funds: Iterable[FundState]) -> str | None:
    """Return the total quantity of a trade's rejected funds; None if it has none."""
    accounts = [account_key(one) for one in list_rejected_funds(funds)]
    half = view.record(half_key(trade), Half) if accounts else None
    if half is None:
        return None
    book = Book(Working(view.state))
    broker, investor = sides_of_pair(book, half, book.other(half))
    shares = (one for key in accounts for one in broker.shares.get(key) or investor.shares.get(key) or [])
    return plain(total(Decimal(one.figures.quantity) for one in shares))
