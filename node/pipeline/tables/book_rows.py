"""The lines that a comparison with a firm's books is made of."""

from datetime import date
from decimal import Decimal
from typing import NamedTuple


class BookBlock(NamedTuple):
    """The terms that a firm's positions in several funds share. side: the fund's. security: its ISIN."""

    trade_date: date
    counterparty: str
    side: str
    security: str


class BookRow(NamedTuple):
    """A fund's share of a trade or fill. fund: empty for a whole block. amounts: by name, without signs."""

    block: BookBlock
    fund: str
    quantity: Decimal
    price: Decimal
    currency: str
    settlement_date: date | None
    amounts: dict[str, Decimal]
    reference: str
    line: int = 0
    is_quoted_in_percent: bool = False  # in the file; `price` is always for one unit
