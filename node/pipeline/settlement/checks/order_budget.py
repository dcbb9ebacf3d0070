"""Find the trade beside which another would exceed the quantity that its firm has stated for their order.

An allocation and a confirmation of its own do not prove a further trade if the order has no room for it. For
example, both firms send a correction as new, and each message says that the order has 1,000 shares.
Only the firm's own provider has that quantity, so each firm is asked for itself.
"""

import sqlite3
from collections.abc import Iterator
from decimal import Decimal

from canonical.amounts import total
from canonical.message import Role
from canonical.result import Result
from node.core.store.position_reader import PositionReader, PositionRow
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.history.message_state import list_echoes


def iter_beyond_order(
    connection: sqlite3.Connection, result: Result, role: Role, others: PositionReader, orders: str
) -> Iterator[tuple[Role, PositionRow]]:
    """Yield the firm's role and each earlier trade of an order, if with this one they exceed its size.

    An order of 1,000 has a trade of 700. A further one of 400 yields that; one of 300 yields nothing. orders:
    as in a `Proof`.
    """
    if not _is_one_order(orders) or (size := _read_size(connection, result, role)) is None:
        return
    ahead = [one for one in others.list_of_order(orders) if _is_one_order(one[0].orders)]
    agreed = load_agreed(connection, result)
    own = total(one.quantity for one in agreed.funds) if agreed is not None else 0
    if own + total(quantity for _, quantity in ahead) > size:
        yield from ((role, row) for row, _ in ahead)


def _is_one_order(orders: str) -> bool:
    """Return whether each firm has at most one number. Several orders share a block in unknown parts."""
    owners = [one[0] for one in orders.split()]
    return bool(owners) and len(set(owners)) == len(owners)


def _read_size(connection: sqlite3.Connection, result: Result, role: Role) -> Decimal | None:
    """Return the largest quantity that the firm's messages of a trade state for its order."""
    sources = (*result.block.sources, *(one for fund in result.funds[:1] for one in fund.sources))
    raws = dict.fromkeys(one.raw for one in sources if one.author is role)
    sizes = (load_control_values(echo).order_size for raw in raws for echo in list_echoes(connection, raw))
    return max(filter(None, sizes), default=None)
