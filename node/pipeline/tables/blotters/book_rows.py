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
    file: str = ""  # set if a later file has added the row to its date's blotter
    amends: str = ""  # the number of the row that it replaces; in an added row, only if that was not found


class EndedRow(NamedTuple):
    """A row that a file cancels, or replaces under another number. row: its figures, if they are stated."""

    number: str
    trade_date: date | None
    fund: str
    row: BookRow | None = None
    is_booked_in_file: bool = False  # another row of the same file has its number

    def names(self, row: BookRow) -> bool:
        """Return whether a row has this number, and this date and fund as far as they are stated."""
        is_on_date = self.trade_date in (None, row.block.trade_date)
        return (
            row.reference.casefold() == self.number.casefold() and is_on_date and self.fund in ("", row.fund)
        )
