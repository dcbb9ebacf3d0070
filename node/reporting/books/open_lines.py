"""Read the funds of a trade that is not agreed yet, as lines that can be compared with a firm's books.

The lines have the firm's own figures, or else the counterparty's as far as the firm may see them. An open
trade that the books lack is a difference only if the firm has sent it.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Sequence
from decimal import Decimal
from typing import Final

from canonical.amounts import total
from canonical.message import Kind, Role
from node.pipeline.tables.blotters.book_rows import BookRow
from node.pipeline.trade_view.statements import SaidLine, SaidOfTrade, list_statements
from node.reporting.books.figures import sum_gross, sum_quantities

_AMOUNTS: Final = ("net", "gross", "commission", "consumption_tax")


def read_open_rows(connection: sqlite3.Connection, trade: str, block: BookRow, reader: Role) -> list[BookRow]:
    """Return the reader's own funds, or else the counterparty's, without any amount that is withheld.

    block: the trade without funds. It is returned while the funds do not make up its quantity.
    """
    other = Role.BROKER if reader is Role.INVESTOR else Role.INVESTOR
    stated = list_statements(connection, trade, reader, reader) or list_statements(
        connection, trade, other, reader
    )
    block, rows = _add_up_notices(block, stated), _select_funds(block, stated)
    return rows if rows and sum_quantities(rows) >= block.quantity else [block]


def _add_up_notices(block: BookRow, stated: Sequence[SaidOfTrade]) -> BookRow:
    """Return the block of all of a side's execution reports: a list of trades shows only the last one."""
    reports = [
        block._replace(quantity=Decimal(one.block["quantity"]), price=Decimal(one.block["price"]))
        for one in stated
        if one.block and one.message.kind is Kind.EXECUTION_NOTICE
    ]
    if (quantity := sum_quantities(reports)) <= block.quantity:
        return block
    return block._replace(quantity=quantity, price=sum_gross(reports) / quantity)


def _select_funds(block: BookRow, stated: Sequence[SaidOfTrade]) -> list[BookRow]:
    """Return one row for each fund. An allocation and its amounts state the same fund, so only one counts."""
    parts = defaultdict[tuple[str, Kind], list[BookRow]](list)
    for statement in stated:
        for line in statement.funds:
            parts[line.account.code, statement.message.kind].append(_read_line(block, statement, line))
    rows = sorted(map(_add_up, parts.values()), key=lambda one: (one.quantity, "net" in one.amounts))
    return list({one.fund: one for one in rows}.values())


def _read_line(block: BookRow, statement: SaidOfTrade, line: SaidLine) -> BookRow:
    values = {**(statement.block or {}), **line.values}
    amounts = {name: line.values[name].partition(" ") for name in _AMOUNTS if line.values.get(name)}
    paid_in = amounts["net"][2] if "net" in amounts else ""  # stated only if it is not the price's
    return block._replace(
        fund=line.account.code,
        quantity=Decimal(values["quantity"]),
        price=Decimal(values.get("price") or block.price),
        currency=paid_in or values.get("currency") or block.currency,
        amounts={name: abs(Decimal(one[0])) for name, one in amounts.items()},
    )


def _add_up(parts: Sequence[BookRow]) -> BookRow:
    quantity = sum_quantities(parts)
    names = (name for name in parts[0].amounts if all(name in one.amounts for one in parts))
    amounts = {name: total(one.amounts[name] for one in parts) for name in names}
    return parts[0]._replace(quantity=quantity, price=sum_gross(parts) / quantity, amounts=amounts)
