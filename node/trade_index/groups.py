"""Trades read from the store, beside the rows that the index has of them: what both writing and showing need.

groups_of(index, store, names) -> Group        trades_of(store, times, groups) -> (Group, its trades)
"""

import json
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from node.trade_index.flows import Half
from node.trade_index.stored_trade import (
    Standing,
    StoredTrade,
    Times,
    cancelled_trade,
    halves_of,
    stored_trade,
)

ROWS_OF_HALVES = """
    SELECT half.id, number, shown.id, other, relationship, trade_date, settlement_date, status, isin,
           japan_code, quantity, amount, would_fail, changed, facts, funds, words
    FROM json_each(?) AS asked CROSS JOIN half ON half.id = asked.value
    CROSS JOIN shown ON number = half.trade CROSS JOIN trade USING (number)
"""

Row = tuple[Any, ...]


class Group(NamedTuple):
    """Halves that are or were paired with each other, and the rows of their trades, by number.

    firsts: the earlier half of each trade, with the later one.
    """

    halves: Mapping[str, Half | None]
    before: dict[int, Row]
    firsts: list[tuple[Half, Half | None]]


def groups_of(index: sqlite3.Connection, store: sqlite3.Connection, names: Iterable[str]) -> Iterator[Group]:
    """These halves with all that they are or were paired with: read together, which costs a third."""
    halves, rows = dict[str, Half | None](), dict[str, Row]()
    near = defaultdict[str, set[str]](set)
    asked = list(names)
    while asked:
        found = halves_of(store, asked)
        rows |= {name: row for name, *row in index.execute(ROWS_OF_HALVES, (json.dumps(asked),))}
        for name in asked:
            half = halves[name] = found.get(name)
            paired = (half.said.get("other") if half is not None else None, *rows.get(name, ())[1:3])
            for other in paired:
                if other is not None and other != name:
                    near[name].add(other)
                    near[other].add(name)
        asked = [name for name in near if name not in halves]
    while halves:
        together = dict([halves.popitem()])
        found_last = list(together)
        while found_last:
            fresh = [name for name in near[found_last.pop()] if name in halves]
            together |= {name: halves.pop(name) for name in fresh}
            found_last += fresh
        before = {rows[name][0]: tuple(rows[name]) for name in together if name in rows}
        yield Group(together, before, list(_firsts(together)))


def trades_of(
    store: sqlite3.Connection, times: Times, groups: Iterable[Group]
) -> Iterator[tuple[Group, list[StoredTrade]]]:
    """Groups with their trades as they stand now."""
    every = list(groups)
    if not every:
        return
    standing = Standing(store, (half for group in every for half, _ in group.firsts))
    for group in every:
        trades = [stored_trade(store, times, standing, *pair) for pair in group.firsts]
        for name in (name for name, half in group.halves.items() if half is None):
            if (cancelled := cancelled_trade(store, times, name)) is not None:
                trades.append(cancelled)
        yield group, trades


def _firsts(halves: Mapping[str, Half | None]) -> Iterator[tuple[Half, Half | None]]:
    """The earlier half of each trade, with the later one."""
    for half in halves.values():
        if half is not None:
            other = halves.get(half.said.get("other") or "")
            if other is None or _order(half) < _order(other):
                yield half, other


def _order(half: Half) -> tuple[int, str]:
    """The earlier of two halves is less."""
    return half.said["opened"], half.said["id"]
