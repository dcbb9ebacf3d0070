"""Lets the consent to a broker's confirmations cover the execution report that only totals them.

An investor that sends nothing but affirmations never hears of a corrected report, and so never answers it.

A correction or bust of an agreed trade's report joins the broker's draft. Reports are cumulative, so only the
last one counts. A bust and a new fill of one of a block's orders are a correction.
"""

from collections.abc import Callable, Sequence
from decimal import Decimal

from canonical.contracts.matching.engine.admission import RejectedError
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import sum_blocks
from canonical.contracts.matching.engine.order_totals import list_report_changes
from canonical.contracts.matching.engine.pending import Request
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Change
from canonical.message import Role


def list_implied(
    book: Book,
    side: TradeSide,
    draft: Sequence[Request],
    try_out: Callable[[TradeSide, Sequence[Change]], Book],
) -> list[Change]:
    """List a draft's changes of reports, if they say nothing that its other requests do not."""
    changes = [one.change for one in draft]
    reports = list_report_changes(book, changes)
    broker = book.find_by_role(side, Role.BROKER)
    if broker is None or not 0 < len(reports) < len(changes):
        return []
    try:
        whole = try_out(side, changes).get(broker.id)
        lines = try_out(side, [one for one in changes if one not in reports]).get(broker.id).lines
    except RejectedError:  # the others depend on a report, such as on a bust that made room for them
        return []
    if whole.lines != lines:
        return []  # a bust cancels funds that the investor has not been asked about
    return reports if not whole.headers or _totals_lines(book, whole) else []


def _totals_lines(book: Book, broker: TradeSide) -> bool:
    """Return whether a side's block is the total of its funds, and moves none of them to another date."""
    lines = [one.figures.values for one in broker.lines]
    if not lines or broker.block is None:
        return False
    confirmed, days = sum_blocks(lines), {one.terms.settlement_date for one in broker.headers}
    return (
        Decimal(confirmed["quantity"]) == Decimal(broker.block["quantity"])
        and book.fits_average(broker.terms, broker.block, confirmed)
        and (len(days) == 1 or len({one["price"] for one in lines}) > 1)  # several prices keep their dates
    )
