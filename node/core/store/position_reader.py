"""Read the instructions in a trade's positions, for node.pipeline.settlement.checks.position_check."""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from functools import lru_cache
from typing import Any, Final, NamedTuple

from node.core.store.compression import expand
from node.core.store.position_key import name_position
from node.core.store.statements import DeclaredStatement, declare
from node.core.store.store import fetch_all

_OTHERS: Final = "FROM instruction WHERE position_key = ?1 AND trade <> ?2"
_OF_FUNDS: Final = "+account IN (SELECT value FROM json_each(?4))"
_MAY_BE_LIVE: Final = """standing <> 'incomplete' AND NOT EXISTS (
    SELECT 1 FROM hold WHERE hold.reference = instruction.reference AND awaits_release)"""
# The condition of the index `instruction_changed`, word for word. SQLite would split an OR; not a sum.
_CHANGED: Final = "standing <> 'cancelled' AND has_changed + (standing IN ('cancelling', 'kept'))"
_CHANGING: Final = f"SELECT 1 FROM main.instruction WHERE exposure IN ('', 'changing') AND {_CHANGED}"  # noqa: S608 - a constant


class PositionRow(NamedTuple):
    """An instruction in a position. exposure, orders: as last assessed."""

    reference: str
    trade: str
    account: str
    standing: str
    exposure: str
    orders: str


class ChangedRow(NamedTuple):
    """An instruction whose trade has been changed, or was asked to be. position: where it was written."""

    row: PositionRow
    position: int
    quantity: str
    price: str | None
    security: str
    counterparty: str
    movement: str


_COLUMNS: Final = ", ".join(PositionRow._fields)


class PositionReader:
    """Reads other trades' instructions beside a stored one. funds: the account keys of its trade."""

    def __init__(self, connection: sqlite3.Connection, reference: str, funds: Sequence[str]) -> None:
        self._connection = connection
        self._funds = json.dumps(funds)
        query = """SELECT position_key, trade, institution, expand(instruction) FROM instruction
        WHERE reference = ?"""
        [(key, trade, self._lei, content)] = fetch_all(
            connection, declare(query, "instruction", text=1), reference
        )
        self._own = (key or name_position(content), trade)  # an earlier release stored no key

    @property
    def key(self) -> str:
        """The position's key."""
        return str(self._own[0])

    def is_empty(self) -> bool:
        """Return whether no other trade has an instruction under the key, for any fund."""
        return not self._fetch(declare(f"SELECT 1 {_OTHERS} LIMIT 1", "instruction", text=1))

    def list_unassessed(self) -> set[str]:
        """Return the trades whose instruction has no stored exposure."""
        query = f"SELECT trade {_OTHERS} AND exposure = ''"
        return {trade for (trade,) in self._fetch(declare(query, "instruction", text=1))}

    def find_related(
        self, exposure: str, orders: str, skipped: Sequence[str], passed: Iterable[str] = ()
    ) -> PositionRow | None:
        """Return an instruction with an exposure whose trade shares or has shared a fund or an order.

        skipped: the trades whose kept instructions do not count. passed: references that do not count.
        Cancellations leave in the order of the accounts, so the last is usually the only one to wait for.
        """
        query = f"""SELECT {_COLUMNS} {_OTHERS} AND exposure = ?3
            AND ({_OF_FUNDS} OR EXISTS (SELECT 1 FROM json_each(?5) WHERE instr(orders, value))
                OR +trade IN (SELECT trade {_OTHERS} AND ({_OF_FUNDS} OR +account IN (
                    SELECT account FROM instruction WHERE position_key = ?1 AND trade = ?2))))
            AND NOT (trade IN (SELECT value FROM json_each(?6)) AND standing = 'kept')
            AND +reference NOT IN (SELECT value FROM json_each(?7))
            ORDER BY orders DESC, trade DESC, account DESC LIMIT 1"""  # noqa: S608 - constants
        values = (exposure, self._funds, json.dumps(orders.split()), json.dumps(skipped))
        rows = self._fetch(declare(query, "instruction", text=1), *values, json.dumps([*passed]))
        return PositionRow(*rows[0]) if rows else None

    def list_ended(self) -> dict[str, bool]:
        """List the trades with a fund whose last instruction has ended, and whether ours has such a fund."""
        query = f"""SELECT trade, MAX({_OF_FUNDS}) {_OTHERS} AND exposure = ?3 AND NOT EXISTS (
            SELECT 1 FROM instruction AS later WHERE later.institution = instruction.institution
            AND later.trade = instruction.trade AND later.account = instruction.account
            AND later.number > instruction.number) GROUP BY trade"""  # noqa: S608 - constants
        rows = self._fetch(declare(query, "instruction", text=1), "ended", self._funds)
        return {trade: bool(shares_fund) for trade, shares_fund in rows}

    def list_orders(self, exposure: str) -> list[str]:
        """List the different sets of orders among the funds' instructions with an exposure."""
        query = f"SELECT DISTINCT orders {_OTHERS} AND exposure = ?3 AND {_OF_FUNDS} ORDER BY orders"
        rows = self._fetch(declare(query, "instruction", text=1), exposure, self._funds)
        return [orders for (orders,) in rows]

    def iter_ahead(self, exposure: str, orders: str) -> Iterator[PositionRow]:
        """Yield one such instruction for each trade that may be live, or that was instructed first."""
        own = self._find_first(self._own[1])
        query = f"""SELECT {_COLUMNS}, MAX({_MAY_BE_LIVE}) {_OTHERS}
            AND exposure = ?3 AND {_OF_FUNDS} AND orders = ?5 GROUP BY trade ORDER BY trade"""
        rows = self._fetch(declare(query, "instruction", text=1), exposure, self._funds, orders)
        for *row, may_be_live in rows:
            if may_be_live or self._find_first(row[1]) < own:
                yield PositionRow(*row)

    def list_of_order(self, orders: str) -> list[tuple[PositionRow, Decimal]]:
        """List one instruction and the quantity of each trade whose orders include these or are in them."""
        query = f"""SELECT {_COLUMNS}, MAX({_MAY_BE_LIVE}),
            json_group_array(expand(instruction) ->> 'quantity') {_OTHERS}
            AND exposure IN ('affirmed', 'allocated', 'notified') AND orders <> ''
            AND (instr(?3, orders) OR instr(orders, ?3))
            AND standing NOT IN ('cancelling', 'kept') GROUP BY trade ORDER BY trade"""
        own = self._find_first(self._own[1])
        return [
            (PositionRow(*row), sum(map(Decimal, json.loads(quantities)), Decimal(0)))
            for *row, may_be_live, quantities in self._fetch(declare(query, "instruction", text=1), orders)
            if may_be_live or self._find_first(row[1]) < own
        ]

    def _find_first(self, trade: str) -> tuple[int, str]:
        """Return the ledger position of a trade's first instruction, and then its id."""
        query = "SELECT MIN(position) FROM instruction WHERE trade = ? AND institution = ?"
        [(position,)] = fetch_all(self._connection, declare(query, "instruction", text=1), trade, self._lei)
        return position, trade

    def _fetch(self, statement: DeclaredStatement, *values: str) -> list[Any]:
        return fetch_all(self._connection, statement, *self._own, *map(str, values))


def has_changing_neighbour(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction in the same position, or at the same price, may be changing.

    One that is instructed by other means always may.
    """
    query = f"""SELECT 1 FROM main.instruction AS own WHERE reference = ? AND (
        EXISTS ({_CHANGING} AND position_key = own.position_key)
        OR EXISTS ({_CHANGING} AND institution = own.institution AND price = own.price)
        OR EXISTS (SELECT 1 FROM manual_fund WHERE position_key = own.position_key))"""  # noqa: S608 - a constant
    return bool(fetch_all(connection, declare(query, "instruction"), reference))


def has_changed_instructions(connection: sqlite3.Connection, lei: str) -> bool:
    """Return whether any instruction of a firm may be changing. Such a trade is never archived."""
    query = f"""SELECT 1 FROM instruction
        WHERE institution = ? AND exposure IN ('', 'changing') AND {_CHANGED} LIMIT 1"""  # noqa: S608 - a constant
    return bool(fetch_all(connection, declare(query, "instruction"), lei))


def list_changed(
    connection: sqlite3.Connection,
    lei: str,
    own: str,
    exposure: str,
    prices: Iterable[str],
    orders: Iterable[str],
) -> list[ChangedRow]:
    """List such instructions of other trades than `own`: at these prices or none, or of these orders.

    A trade's last account comes first, as in `PositionReader.find_related`.
    """
    query = f"""SELECT {_COLUMNS}, position, json_extract(expand(instruction), '$.quantity', '$.price.value',
            '$.terms.instrument.isin', '$.terms.instrument.japan_code', '$.counterparty.lei', '$.movement')
        FROM instruction WHERE institution = ? AND trade <> ? AND exposure = ? AND {_CHANGED}"""  # noqa: S608 - constants
    by_price = declare(f"{query} AND price = ?", "instruction")
    by_order = declare(f"{query} AND instr(orders, ?)", "instruction")
    wanted = (*((by_price, one) for one in {"", *prices}), *((by_order, one) for one in orders))
    found = set[ChangedRow]()
    for statement, value in wanted:
        for *row, position, terms in fetch_all(connection, statement, lei, own, str(exposure), value):
            quantity, price, isin, japan_code, *rest = json.loads(terms)
            found.add(ChangedRow(PositionRow(*row), position, quantity, price, isin or japan_code, *rest))
    return sorted(found, key=lambda one: (one.row.trade, one.row.account, one.position), reverse=True)


def list_exposures(connection: sqlite3.Connection, lei: str, trade: str) -> list[PositionRow]:
    """List one side's instructions for a trade, each fund's latest last."""
    query = f"""SELECT {_COLUMNS}, number FROM instruction WHERE institution = ? AND trade = ?
        ORDER BY account, number"""  # noqa: S608 - a constant
    return [
        PositionRow(*row[:-1])
        for row in fetch_all(connection, declare(query, "instruction", text=2), lei, trade)
    ]


def list_uncancelled(
    connection: sqlite3.Connection, lei: str, trade: str
) -> list[tuple[PositionRow, Decimal]]:
    """List one side's outdated instructions for a trade that can still settle, each with its quantity."""
    query = f"""SELECT {_COLUMNS}, instruction FROM instruction
        WHERE institution = ? AND trade = ? AND standing IN ('cancelling', 'kept')"""  # noqa: S608 - a constant
    rows = fetch_all(connection, declare(query, "instruction", text=2), lei, trade)
    return sorted((PositionRow(*row), _read_quantity(stored)) for *row, stored in rows)


@lru_cache(maxsize=2_000)  # both sides of the largest block: each fund that gains reads all the others
def _read_quantity(stored: str | bytes) -> Decimal:
    return Decimal(json.loads(expand(stored))["quantity"])


def list_outdated(connection: sqlite3.Connection, lei: str, trade: str) -> dict[str, int]:
    """List by reference the ledger positions at which a side's uncancelled instructions were written."""
    query = """SELECT reference, position FROM instruction
        WHERE institution = ? AND trade = ? AND standing IN ('cancelling', 'kept')"""
    return dict(fetch_all(connection, declare(query, "instruction", text=2), lei, trade))


def find_cancelled_quantity(connection: sqlite3.Connection, lei: str, trade: str, account: str) -> Decimal:
    """Return the quantity of a fund's last instruction that was sent and then cancelled; 0 without one."""
    query = """SELECT expand(instruction) ->> '$.quantity', number FROM instruction
        WHERE institution = ? AND trade = ? AND account = ? AND standing = 'cancelled' AND recipients <> ''
        ORDER BY number DESC LIMIT 1"""
    rows = fetch_all(connection, declare(query, "instruction", text=2), lei, trade, account)
    return Decimal(rows[0][0] if rows else 0)


def list_position_keys(connection: sqlite3.Connection, lei: str, trade: str) -> list[str]:
    """List the position keys of a firm's instructions for a trade."""
    query = "SELECT DISTINCT position_key FROM instruction WHERE trade = ? AND institution = ?"
    return [key for (key,) in fetch_all(connection, declare(query, "instruction", text=1), trade, lei)]


def list_position_trades(connection: sqlite3.Connection, lei: str, trade: str) -> set[str]:
    """Return a firm's other trades with an uncancelled instruction under a position key of this trade."""
    others = declare(f"SELECT trade {_OTHERS} AND standing <> 'cancelled'", "instruction", text=1)
    return {
        other
        for key in list_position_keys(connection, lei, trade)
        for (other,) in fetch_all(connection, others, key, trade)
    }
