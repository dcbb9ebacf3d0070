"""Says whether two statements can be the same trade (`SAME_TRADE`), for every route that groups or pairs.

They can if they have one deal, name no different orders or blocks, and one has all funds of the other.
Their prices are equal if the comparison would find no break in them. Another price alone is no other trade:
open sides still pair, so that the break shows. But it joins no agreed trade without a citation.

A link shows more than equal figures can, so `pairing` ranks links first, and asks here about the rest.
"""

from collections.abc import Iterable, Set
from enum import IntEnum
from typing import NamedTuple

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import is_within
from canonical.contracts.matching.engine.figures import fits_derived_price
from canonical.contracts.matching.engine.links import contradict, list_shared_kinds
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Line, LinksByKind, Values
from canonical.identifiers import Instrument
from canonical.message import Role
from canonical.trade import Terms


class Sameness(IntEnum):
    """How far two statements agree on which trade they are about."""

    OTHER_TRADE = 0
    OTHER_PRICE = 1
    SAME = 2


class Outline(NamedTuple):
    """The facts that identify the trade of a side, or of a new message.

    price: the figures of its block, or else of its funds; None if those have several prices.
    funds: each account with its quantity. is_executed: the price is an execution report's exact average.
    """

    role: Role
    terms: Terms
    names: LinksByKind
    price: Values | None
    funds: Set[tuple[str, str]]
    is_executed: bool = False


def compare_outlines(book: Book, ours: Outline, theirs: Outline) -> Sameness:
    """Say whether two statements, of one party or of both, can be the same trade."""
    if not is_same_deal(ours.terms, theirs.terms) or contradict(ours.names, theirs.names):
        return Sameness.OTHER_TRADE
    # Either may still lack funds, but two different splits of a round lot are two trades.
    if not (ours.funds <= theirs.funds or theirs.funds <= ours.funds):
        return Sameness.OTHER_TRADE
    # Funds at several prices have an average that nobody has stated.
    if ours.price is None or theirs.price is None:
        return Sameness.SAME
    # An order's exact average is booked rounded.
    average, booked = (ours.price, theirs.price) if ours.is_executed else (theirs.price, ours.price)
    if (ours.is_executed or theirs.is_executed) and book.fits_average(ours.terms, average, booked):
        return Sameness.SAME
    # The tolerance is between the parties: each knows its own price.
    if ours.role is theirs.role and ours.price["price"] != theirs.price["price"]:
        return Sameness.OTHER_PRICE
    prices = (ours.price, theirs.price) if ours.role is Role.BROKER else (theirs.price, ours.price)
    return Sameness.SAME if is_same_price(book, ours.terms, *prices) else Sameness.OTHER_PRICE


def is_same_price(book: Book, terms: Terms, broker: Values, investor: Values) -> bool:
    """Return whether the comparison of two funds would find no break in their prices."""
    ours, theirs = broker["price"], investor["price"]
    if broker["currency"] != investor["currency"]:
        return False
    if ours == theirs or fits_derived_price(broker, theirs) or fits_derived_price(investor, ours):
        return True
    return is_within(book.get_price_tolerance(terms, broker["currency"]), ours, theirs)


def is_paired_by_chance(book: Book, side: TradeSide) -> bool:
    """Return whether only an equal total pairs an open side, so that the two may be different trades.

    That holds for F1 700 against F2 700, if the sides share no link and this one has no notice of its block.
    """
    other = book.find(side.counterpart)
    if other is None or not book.has(Feature.SAME_TRADE) or side.is_locked or side.was_agreed:
        return False
    # A notice of the block is the broker's word on that total, whatever it confirms.
    with_funds = {one.source.raw for one in side.headers if one.funds}
    if list_shared_kinds(side.names, other.names) or any(
        one.source.raw not in with_funds for one in side.headers
    ):
        return False
    return compare_outlines(book, outline_side(side), outline_side(other)) is not Sameness.SAME


def outline_side(side: TradeSide) -> Outline:
    """Outline a side's trade."""
    price, is_executed = side.block or side.find_fund_price(), bool(list_reports(side.headers))
    return Outline(side.role, side.terms, side.names, price, collect_funds(side.lines), is_executed)


def collect_funds(lines: Iterable[Line]) -> Set[tuple[str, str]]:
    """Return the account and quantity of each line, in their order."""
    return {(line.account, line.figures.quantity): None for line in lines}.keys()


def is_same_deal(ours: Terms, theirs: Terms) -> bool:
    """Return whether side, trade date and security are equal."""
    one, other = name_securities(ours.instrument, theirs.instrument)
    return ours.side is theirs.side and ours.trade_date == theirs.trade_date and one == other


def name_securities(ours: Instrument, theirs: Instrument) -> tuple[str, str]:
    """Return the codes to compare: the ISINs. A local code counts only where a statement has no ISIN."""
    if not (ours.isin and theirs.isin) and ours.japan_code and theirs.japan_code:
        return ours.japan_code, theirs.japan_code
    return ours.isin or ours.japan_code or "", theirs.isin or theirs.japan_code or ""
