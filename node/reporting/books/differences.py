"""Turn the mismatches of a block's funds into the differences that a user sees: one for each wrong trade."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from decimal import Decimal
from typing import Final

from canonical.amounts import plain, total
from canonical.currencies import MINOR_UNITS
from canonical.trade import Side
from node.pipeline.tables.blotters.book_rows import BookBlock, BookRow
from node.reporting.books.comparison import FundMismatch
from node.reporting.breaks.base.book_models import (
    BookDifference,
    ComparedLine,
    DifferingFund,
    TradeLineState,
    rank_difference,
)
from node.reporting.breaks.base.dismissals import build_item_key

LINES_MAX: Final = 20  # of each side of a difference
AT_REST: Final = (TradeLineState.AGREED, TradeLineState.INSTRUCTED)


def group_mismatches(found: Sequence[FundMismatch]) -> Iterator[list[FundMismatch]]:
    """Group the funds in which the same trades differ in the same way."""
    groups = defaultdict[Hashable, list[FundMismatch]](list)
    for one in found:
        groups[one.figure.kind, one.figure.field, frozenset(line.trade for line in one.lines)].append(one)
    yield from groups.values()


def rank_group(funds: Sequence[FundMismatch]) -> int:
    """Rank a group as the work queue will rank its difference."""
    return rank_difference(funds[0].figure.kind, (line.state for one in funds for line in one.lines))


def build_difference(block: BookBlock, blotter: str, funds: Sequence[FundMismatch]) -> BookDifference:
    """Describe a group. Its first trade is the likeliest to need a person: unfinished, or the latest."""
    rows = [row for one in funds for row in one.rows]
    lines = list(
        {(line.trade, line.row.fund, line.state): line for one in funds for line in one.lines}.values()
    )
    lines.sort(key=lambda one: (one.state in AT_REST, -one.since, one.trade))
    unbooked = () if rows else sorted({one.trade for one in lines})  # equal trades are separate differences
    valued = _select_valued(funds)
    return BookDifference(
        key=build_item_key(
            "books", *map(str, block), *(" ".join((one.fund, *one.figure)) for one in funds), *unbooked
        ),
        blotter=blotter,
        trade_date=block.trade_date,
        counterparty_lei=block.counterparty,
        side=Side(block.side),
        isin=block.security,
        account=funds[0].fund,
        rows=tuple(map(_describe_line, rows[:LINES_MAX])),
        trades=tuple(_describe_line(one.row, one.trade, one.state) for one in lines[:LINES_MAX]),
        more_lines=len(rows[LINES_MAX:]) + len(lines[LINES_MAX:]),
        funds=tuple(map(_describe_fund, funds[:LINES_MAX])),
        more_funds=len(funds[LINES_MAX:]),
        amount=_sum_value(valued),
        currency=valued[0].currency,
        **funds[0].figure._asdict(),
    )


def _select_valued(funds: Sequence[FundMismatch]) -> Sequence[BookRow]:
    """Return the trades, or else the rows, that give a difference its amount: those in the first currency."""
    side = list[BookRow]()
    for one in funds:
        side += [line.row for line in one.lines if one.fund in ("", line.row.fund)] or one.rows
    return [one for one in side if one.currency == side[0].currency]


def _sum_value(rows: Sequence[BookRow]) -> str:
    """Add up net amounts. A row without one counts with quantity times price."""
    unit = Decimal(1).scaleb(-MINOR_UNITS.get(rows[0].currency, 0))
    return plain(total(one.amounts.get("net") or (one.quantity * one.price).quantize(unit) for one in rows))


def _describe_fund(one: FundMismatch) -> DifferingFund:
    valued = _select_valued([one])
    return DifferingFund(
        account=one.fund,
        in_books=one.figure.in_books,
        in_trades=one.figure.in_trades,
        amount=_sum_value(valued),
        currency=valued[0].currency,
    )


def _describe_line(
    row: BookRow, trade: str | None = None, state: TradeLineState | None = None
) -> ComparedLine:
    return ComparedLine(
        reference=row.reference,
        account=row.fund,
        quantity=plain(row.quantity),
        price=plain(Decimal(f"{row.price:.10f}")),
        currency=row.currency,
        settlement_date=row.settlement_date,
        amounts={name: plain(one) for name, one in row.amounts.items()},
        line=row.line or None,
        file=row.file or None,
        trade=trade,
        state=state,
    )
