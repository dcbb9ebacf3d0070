"""Reads a broker's block as it is booked, where an execution report states it.

The report has the exact average and the last fill's venue. Neither says that the two firms disagree: the
confirmations are still compared with the allocation, figure by figure.
"""

from decimal import Decimal

from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.executions import list_reports
from canonical.contracts.matching.v6.features import Feature
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.storage import Values
from canonical.trade import Terms


def read_booked_terms(book: Book, side: TradeSide, investor: TradeSide | None = None) -> Terms:
    """Return a side's terms, with the confirmation's venue, else the allocation's, instead of a report's."""
    if not book.has(Feature.BOOKED_VENUE) or side.terms.venue is None or not list_reports(side.headers):
        return side.terms
    stated = [one.terms.venue for one in reversed(side.headers) if one.funds]
    venue = next(filter(None, (*stated, investor and investor.terms.venue)), side.terms.venue)
    return side.terms if venue == side.terms.venue else side.terms.model_copy(update={"venue": venue})


def read_booked_block(
    book: Book, side: TradeSide, block: Values | None, allocated: Values | None = None
) -> Values | None:
    """Return a side's block at the booked price, if that is the reported average rounded.

    The booked price is that of the broker's own allocation report, else that of the investor's block
    (`allocated`), else that of the single confirmations.
    """
    if block is None or not book.has(Feature.ROUNDED_AVERAGE) or not list_reports(side.headers):
        return block
    own = next((one.block for one in reversed(side.headers) if one.block and one.funds), None)
    booked = own or allocated or side.find_fund_price()
    if booked is None:
        return block
    if booked["price"] == block["price"]:
        is_rounded = _is_gross_rounded(book, side, block, booked)
    else:
        confirmed = side.find_fund_price() or {}  # only the confirmations may state the decimals
        stated = confirmed | booked if confirmed.get("price") == booked["price"] else booked
        is_rounded = book.fits_average(side.terms, block, stated, side)
    if not is_rounded:
        return block
    return {name: one for name, one in block.items() if name != "gross"} | {"price": booked["price"]}


def _is_gross_rounded(book: Book, side: TradeSide, block: Values, booked: Values) -> bool:
    """Return whether two gross amounts at one price differ only as the fills' sum does from its average."""
    if "gross" not in block or booked.get("gross", block["gross"]) == block["gross"]:
        return False
    (ours, _, currency), (theirs, _, other) = (one["gross"].partition(" ") for one in (block, booked))
    bound = Decimal(block["quantity"]).scaleb(-book.get_price_decimals(side.terms, side))
    return currency == other and abs(Decimal(ours) - Decimal(theirs)) < bound
