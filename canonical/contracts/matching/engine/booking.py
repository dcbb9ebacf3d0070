"""Reads a broker's block as it is booked, where an execution report states it.

The report has the exact average and the last fill's venue. Neither says that the two firms disagree: the
confirmations are still compared with the allocation, figure by figure.

A rounded average is no difference. The booked price is that of the broker's allocation report, else that of
the allocation. It stands for the reported average if the two differ by less than one unit of its last
decimal. It has the decimals that a message states (FIX 74), else `average_price.decimals` of the rules (4 by
default, of the percentage for a bond), and never fewer than are written. The report may be the rounded one
instead, if it shows at least the rules' decimals.

The report's gross amount may differ as much as that rounding explains. An allocation report at the rounded
price joins the report's side. The venue is the confirmation's, else the allocation's.

Neither rule applies while the calculation confirms for the broker. The report is then the broker's only
statement, and the asset manager alone would choose the price, or the venue that selects the tariff.

Several reports in one block state no common average. From `matching/8` on (`COMBINED_AVERAGE`), the
calculation therefore takes the allocated price if it is their average rounded up or down. The decimals are
those of the rules, or of a report or the allocation if that has more; FIX 74 does not count. So 700 at
10.1234 and 300 at 11 agree with 10.3863 or 10.3864, and not with 10.39.
"""

from decimal import Decimal

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import count_decimals, list_reports, sum_blocks
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Values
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


def read_combined_block(
    book: Book, side: TradeSide, block: Values | None, allocated: Values | None
) -> Values | None:
    """Return the block of several reports at the allocated price, if that is their average rounded.

    The broker has stated no average, and will confirm none. So the investor cannot choose the precision
    (FIX 74): it is that of the signed rules, or of a price that has more decimals.
    """
    if block is None or allocated is None or not book.has(Feature.COMBINED_AVERAGE):
        return block
    if len(list_reports(side.headers)) <= 1:
        return block
    reported = [one.block for one in list_reports([each.stated for each in side.statements]) if one.block]
    # An agreed amendment has set another price, which is then exact.
    if block["price"] != sum_blocks(reported)["price"]:
        return block
    decimals = max(book.get_price_decimals(side.terms, side), *map(count_decimals, (*reported, allocated)))
    # The reports' averages are rounded themselves, so the true one may round to either neighbour.
    is_rounded = abs(Decimal(block["price"]) - Decimal(allocated["price"])).scaleb(decimals) < 1
    return block | {"price": allocated["price"]} if is_rounded else block


def _is_gross_rounded(book: Book, side: TradeSide, block: Values, booked: Values) -> bool:
    """Return whether the rounding of an average price explains why two gross amounts differ.

    Fills of 100 at 1,000 and 200 at 1,001 cost 300,200. At their average of 1,000.67, the 300 shares cost
    300,201. With two decimals, any difference below 300 x 0.01 is rounding.
    """
    if "gross" not in block or booked.get("gross", block["gross"]) == block["gross"]:
        return False
    (ours, _, currency), (theirs, _, other) = (one["gross"].partition(" ") for one in (block, booked))
    bound = Decimal(block["quantity"]).scaleb(-book.get_price_decimals(side.terms, side))
    return currency == other and abs(Decimal(ours) - Decimal(theirs)) < bound
