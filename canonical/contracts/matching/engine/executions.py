"""Reads a broker's execution reports: notices that name an execution, and come without funds.

A report (FIX 8 or AE) says how much of an order was executed, and at what average. The allocation and the
confirmations say how that is booked.

Single confirmations that name only the broker's own block (MT515 `MAST`, setr.027 `BlckId`) join an allocated
report once they have its figures and the allocation's lines.
"""

from collections.abc import Sequence
from decimal import Decimal, getcontext
from typing import Final

from canonical.amounts import DIGITS_MAX, plain, total
from canonical.contracts.matching.engine.figures import PRICE_DECIMALS
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import Header, Values
from canonical.identifiers import LinkKind
from canonical.message import Kind

_AVERAGE_DECIMALS: Final = 8
_EXECUTION: Final = f"{LinkKind.EXECUTION}/"


def list_reports(headers: Sequence[Header]) -> list[Header]:
    """List the execution reports among a side's statements."""
    if Kind.EXECUTION_NOTICE not in [one.source.kind for one in headers]:
        return []
    with_funds = {one.source.raw for one in headers if one.source.kind is not Kind.EXECUTION_NOTICE}
    return [
        one
        for one in headers
        if one.source.raw not in with_funds and any(link.startswith(_EXECUTION) for link in one.links)
    ]


def combine_headers(statements: Sequence[Statement]) -> tuple[Header, ...]:
    """Return a side's headers, in which each execution report has the block of all of them together.

    A report keeps a block that an agreed amendment has given it. A report that is corrected to another
    security, date or currency no longer adds to the others, so that the total breaks.
    """
    reports = list_reports([one.stated for one in statements])
    whole = sum_reports([one for one in reports if settle_alike(one, reports[-1])]) if reports[1:] else None
    return tuple(
        one.header.model_copy(update={"block": whole})
        if whole and one.stated in reports and one.header.block == one.stated.block
        else one.header
        for one in statements
    )


def settle_alike(*reports: Header) -> bool:
    """Return whether some reports have one side, security, trade date, settlement date and currency."""
    terms = {
        (one.side, one.instrument.isin or one.instrument.japan_code, one.trade_date, one.settlement_date)
        for one in (each.terms for each in reports)
    }
    return len(terms) == len({one.block["currency"] for one in reports if one.block}) == 1


def sum_reports(reports: Sequence[Header]) -> Values:
    """Return the total quantity of some reports, and their weighted average to at least eight decimals."""
    return sum_blocks([one.block for one in reports if one.block])


def sum_blocks(blocks: Sequence[Values]) -> Values:
    """Return the total quantity of some blocks or lines, and their weighted average."""
    quantity = total(Decimal(one["quantity"]) for one in blocks)
    gross = sum(Decimal(one["quantity"]) * Decimal(one["price"]) for one in blocks)
    average = getcontext().divide(gross, quantity)
    decimals = min(max(_AVERAGE_DECIMALS, *map(count_decimals, blocks)), DIGITS_MAX - 1 - average.adjusted())
    price = plain(average.quantize(Decimal(1).scaleb(-decimals)))
    return {"quantity": plain(quantity), "price": price, "currency": blocks[0]["currency"]}


def is_rounding(executed: Values, booked: Values, usual: int) -> bool:
    """Return whether a booked price is an executed average, rounded up or down.

    The two must differ by less than one unit of the booked price's last decimal. Its decimals are those that
    its sender states (FIX 74), else the `usual` ones, and never fewer than are written: 10.123456 may be
    booked as 10.1234 or 10.1235, and as 10.12 only with 74=2.

    The report may be the rounded one instead, if it shows the usual decimals itself. So 10.1235 may be booked
    as 10.123456, whereas a report of 10.12 is exact.
    """
    decimals = max(int(booked.get(PRICE_DECIMALS, usual)), count_decimals(booked))
    if usual <= count_decimals(executed) < count_decimals(booked):
        decimals = count_decimals(executed)
    gap = abs(Decimal(executed["price"]) - Decimal(booked["price"]))
    return executed["currency"] == booked["currency"] and gap < Decimal(1).scaleb(-decimals)


def count_decimals(values: Values) -> int:
    """Return the number of decimals that a price is written with."""
    return len(values["price"].partition(".")[2])
