"""Find where two nodes' ledgers diverge, by bisecting the other node's Merkle tree.

The search starts once a checkpoint has shown a difference. Only hashes and positions are exchanged, which
reveal nothing about messages.
"""

import asyncio
import sqlite3
from contextlib import suppress
from functools import partial

import structlog

from adapters.messages import CodedText
from node.core.base import cbor
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.ledger.tree import subtree_hash
from node.core.store.alarms import active_alarms, reword_alarm
from node.core.store.store import Store, fetch_all
from node.pipeline.replica.ledger_head import read_ledger_head

LOOK_SECONDS = 2.0

log = structlog.get_logger(__name__)


class PeerResponseError(Exception):
    """Another node's response to a hash request is invalid."""


class DivergenceFinder:
    """Finds the first position at which another node's ledger differs, and names it in the alarm."""

    def __init__(self, sp: str, store: Store, ledger: Ledger) -> None:
        self._sp = sp
        self._store = store
        self._ledger = ledger

    async def run(self) -> None:
        """Serve other nodes' hash requests and search for divergences, until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._ledger.answer(self._sp, self._answer), name="hashes for others")
            group.create_task(self._look(), name="search for differences")

    async def _answer(self, question: bytes) -> bytes:
        return await self._store.write(partial(serve_hash_request, question=question))

    async def _look(self) -> None:
        while True:
            for sp, size in await self._store.write(_to_find):
                with suppress(LedgerUnavailableError, PeerResponseError):  # retried shortly
                    position = await self.first_difference(sp, size)
                    await self._store.write(partial(_add_position_to_alarm, sp=sp, position=position))
            await self._store.rest(LOOK_SECONDS)

    async def first_difference(self, sp: str, size: int) -> int | None:
        """The first position at which the trees of `size` entries differ; None where they do not."""
        for height, number in _perfect_subtrees(size):
            if await self._differs(sp, height, number, size):
                return await self._descend(sp, height, number, size)
        return None

    async def _descend(self, sp: str, height: int, number: int, size: int) -> int:
        while height:
            height, number = height - 1, 2 * number
            if not await self._differs(sp, height, number, size):
                number += 1
        return number

    async def _differs(self, sp: str, height: int, number: int, size: int) -> bool:
        question = cbor.encode([height, number, size])
        theirs = await self._ledger.ask(sp, question)
        if not theirs:
            raise PeerResponseError(f"{sp} does not have {size} entries")
        return theirs != await self._store.write(partial(serve_hash_request, question=question))


def serve_hash_request(connection: sqlite3.Connection, question: bytes) -> bytes:
    """Return the requested subtree hash of this node's ledger; empty if the request is invalid."""
    try:
        height, number, size = cbor.as_record(cbor.decode(question), int, int, int)
    except cbor.CborInvalidError:
        return b""
    is_within = 0 <= height < 63 and number >= 0 and (number + 1) << height <= size  # noqa: PLR2004 - bits of a position
    if not is_within or size > read_ledger_head(connection).size:
        return b""
    return subtree_hash(connection, height, number, size)


def _perfect_subtrees(size: int) -> list[tuple[int, int]]:
    """The largest perfect subtrees of a tree, left to right: height, and number at that height."""
    found, start = [], 0
    for height in reversed(range(size.bit_length())):
        if size >> height & 1:
            found.append((height, start >> height))
            start += 1 << height
    return found


def _to_find(connection: sqlite3.Connection) -> list[tuple[str, int]]:
    """List the SPs with an unlocated divergence, each with its smallest diverging size."""
    return fetch_all(
        connection,
        "SELECT sp, MIN(size) FROM alarm"
        " CROSS JOIN checkpoint ON sp = substr(alarm.key, length('diverged/') + 1)"
        " WHERE alarm.key GLOB 'diverged/*' AND cleared IS NULL AND agrees = 0"
        " AND IFNULL(code = 'alarm_diverged', text NOT LIKE '%differing entry%') GROUP BY sp",
    )


def _add_position_to_alarm(connection: sqlite3.Connection, sp: str, position: int | None) -> None:
    """Add the first differing position to an SP's alarm."""
    key, code = f"diverged/{sp}", "alarm_diverged_state" if position is None else "alarm_diverged_at"
    for alarm in active_alarms(connection, key):
        if alarm.key == key:
            before = CodedText(alarm.code, **alarm.parameters) if alarm.code else alarm.text
            text = CodedText(code, alarm=before, position=position)
            reword_alarm(connection, key, text)
            log.error("alarm", about=key, text=str(text))
