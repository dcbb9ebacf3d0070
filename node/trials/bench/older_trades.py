"""Prefilling of a store with many synthetic trades, copied from some that the node has matched.

Full messages would fill the disk. Each copy has its own ids, references and dates, but keeps its original's
ledger position, so that the ledger and the node's own work are unaffected.
"""

import datetime
import sqlite3
from collections.abc import Iterator
from functools import partial
from itertools import chain, cycle, islice
from typing import Any, NamedTuple

from canonical.result import result_id
from node.core.store.statements import declare
from node.core.store.store import Store, fetch_all
from node.pipeline.history.trade_results import ResultHeader

TRADES_AT_ONCE = 2_000
TRADES_PER_DAY = 10_000
_DAYS = ("2026-11-20", "2026-11-25")  # trade and settlement date of the originals (node.trials.bench.scene)
_NUMBERS_FROM = 10_000_000  # the first of the copies' eight-digit trade numbers

_PAIRED = (
    "SELECT DISTINCT trade, status = 'MAGR' FROM outcome WHERE status IN ('MAGR', 'MISM') ORDER BY rowid"
)
_STATE = "SELECT key, class, value FROM state WHERE key >= ? AND key < ?"
_NAMED = "SELECT key, class, value FROM state WHERE class = 'Messages' AND instr(key, ?)"
_TOLD = "SELECT id, position, kind, trade, status, outcome FROM outcome WHERE trade = ? ORDER BY rowid"

Row = tuple[Any, ...]


class TemplateTrade(NamedTuple):
    """The store rows of a trade from which copies are made. number: the 8 digits in its references."""

    is_agreed: bool
    halves: tuple[str, str]
    number: str
    state: list[Row]
    told: list[Row]

    def copy(self, count: int, days: tuple[str, str]) -> tuple[list[Row], list[Row]]:
        """Build the state rows and outcome rows of copy number `count`, with the given dates."""
        ids = [f"{2 * count + one:016x}" for one in (0, 1)]
        new = (f"{_NUMBERS_FROM + count:08}", *days, *ids)  # ids last: they may look like a number
        changes = list(zip((self.number, *_DAYS, *self.halves), new, strict=True))

        def changed(text: str) -> str:
            for old, now in changes:
                text = text.replace(old, now)
            return text

        state = [(changed(key), kind, changed(value)) for key, kind, value in self.state]
        told = []
        for name, position, kind, _, status, text in self.told:
            own = result_id(ResultHeader.model_validate_json(text).contract, position, ids[0])
            told.append(
                (
                    own,
                    position,
                    kind,
                    ids[0],
                    status,
                    changed(text.replace(name, "<id>")).replace("<id>", own),
                )
            )
        return state, told


async def copy_trades(store: Store, older: int, today: int) -> None:
    """Add `older` trades of earlier days and `today` trades of the originals' day to a store.

    Today's copies keep their originals' status; the older ones are all agreed.
    """
    originals = await store.write(_originals)
    agreed = cycle([one for one in originals if one.is_agreed])
    copies = (
        original.copy(number, _days(number - today) if number >= today else _DAYS)
        for number, original in enumerate(chain(islice(cycle(originals), today), islice(agreed, older)))
    )
    while some := list(islice(copies, TRADES_AT_ONCE)):
        await store.write(partial(_write, copies=some))


def _write(connection: sqlite3.Connection, copies: list[tuple[list[Row], list[Row]]]) -> None:
    state = (row for rows, _ in copies for row in rows)
    connection.executemany(declare("INSERT INTO state VALUES (?, ?, ?)", "state"), state)
    told = (row for _, rows in copies for row in rows)
    connection.executemany(declare("INSERT INTO outcome VALUES (?, ?, ?, ?, ?, ?, NULL)", "outcome"), told)


def _days(number: int) -> tuple[str, str]:
    """Return the n-th copy's trade and settlement date; later copies are older."""
    traded = datetime.date.fromisoformat(_DAYS[0]) - datetime.timedelta(1 + number // TRADES_PER_DAY)
    return traded.isoformat(), (traded + datetime.timedelta(2)).isoformat()


def _originals(connection: sqlite3.Connection) -> list[TemplateTrade]:
    return list(_read(connection))


def _read(connection: sqlite3.Connection) -> Iterator[TemplateTrade]:
    for trade, is_agreed in fetch_all(connection, declare(_PAIRED, "outcome")):
        (other,) = connection.execute(
            declare("SELECT json_extract(value, '$.other') FROM state WHERE key = ?", "state", text=1),
            (f"half/{trade}",),
        ).fetchone()
        state = [
            tuple(row)
            for one in (trade, other)
            for row in fetch_all(connection, declare(_STATE, "state"), f"half/{one}", f"half/{one}0")
        ]
        (reference,) = connection.execute(
            declare(
                "SELECT json_extract(value, '$.statements[0].source.reference') FROM state WHERE key = ?",
                "state",
                text=1,
            ),
            (f"half/{trade}",),
        ).fetchone()
        number = reference[-8:]
        state += [tuple(row) for row in fetch_all(connection, declare(_NAMED, "state"), number)]
        yield TemplateTrade(
            bool(is_agreed),
            (trade, other),
            number,
            state,
            [tuple(row) for row in fetch_all(connection, declare(_TOLD, "outcome", text=1), trade)],
        )
