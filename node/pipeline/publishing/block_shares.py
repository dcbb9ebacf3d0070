"""Divide a block among the firms that have rows in the outbox, so that none waits behind another's file.

A firm's rows keep their order, and those beyond its share wait for a later block. Its dispatch records do not
wait: they follow from trades that the ledger has already. A public entry, such as a vote or a change of SSIs,
changes the meaning of what follows it. So it neither passes the rows that wait, nor is passed.
"""

import heapq
import math
import re
import sqlite3
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from typing import Final

from node.core.ledger.entry import EntryKind
from node.core.store import outbox_table
from node.core.store.outbox_table import OutboxRow
from node.pipeline.publishing import workload
from node.pipeline.publishing.suspended_backlog import has_backlog

FULL_SHARES_MAX: Final = 4  # if more firms are sending, each gets less
_RECORD_DISTANCE_MAX: Final = 80  # rows; more than one batch of single messages leaves
_ROWS_AT_ONCE: Final = 32
_IN_ANY_ORDER: Final = (bytes([EntryKind.CHECKPOINT]), bytes([EntryKind.TIME]))
_CITED: Final = re.compile(rb'"(?:cancels|replaces)":("(?:[^"\\]|\\.)*")')


class BlockShares:
    """The rows that one block may take. in_flight: those of the unconfirmed block, which count as taken.

    attestations: the first ones, as many as release a bounded amount of work; none ahead of a suspension's
    backlog.
    """

    def __init__(self, connection: sqlite3.Connection, in_flight: Collection[int], entries_max: int) -> None:
        self._connection, self._in_flight = connection, in_flight
        self._queues = outbox_table.list_queues(connection)
        self._rows, self._work = Counter[str](), Counter[str]()
        self._last_kind = dict[str, str]()
        self._entries_max = entries_max
        self._taken = defaultdict[str, list[bytes]](list)  # this block's submissions
        self._last_change = Counter[str]()  # the last row that changes one of their trades
        self._full = set[str]()  # senders with rows that wait
        self._next_attestation = math.inf  # the first row of those that wait
        self.attestations = [] if has_backlog(connection) else self._select_attestations(entries_max)
        firms = len({sender for sender, kind in self._queues if sender and kind != "dispatch"})
        share = workload.FIRM_WORK_MAX * workload.read_portion_scale(connection)
        self._rows_max = max(1, entries_max // max(1, firms))
        self._work_max = max(1, share * FULL_SHARES_MAX // max(FULL_SHARES_MAX, firms))
        if self._next_attestation < math.inf:  # more trades would only lengthen that queue
            self._work_max = 1

    def iter_rows(self) -> Iterator[OutboxRow]:
        """Yield the candidates in the outbox's order. Call `admit` for each that is ready."""
        queues = (self._iter_queue(sender, kind) for sender, kind in self._queues if kind != "attestation")
        for row in heapq.merge(self.attestations, *queues):
            if row.id in self._in_flight:
                self._charge(row)
            elif (self._full or row.id > self._next_attestation) and _keeps_its_place(row):
                return
            else:
                yield row

    def admit(self, row: OutboxRow) -> bool:
        """Count a row against its firm's share, and return whether the block may take it."""
        if not row.sender or row.kind == "dispatch":
            return True
        is_spent = self._rows[row.sender] >= self._rows_max or (
            row.kind == "submission" and self._work[row.sender] >= self._work_max
        )
        if row.sender in self._full or (
            is_spent and not self._completes_transaction(row) and not self._leads_to_change(row)
        ):
            self._full.add(row.sender)
            return False
        self._rows[row.sender] += 1
        if row.kind == "submission":
            self._taken[row.sender].append(row.body)
        self._charge(row)
        return True

    def _charge(self, row: OutboxRow) -> None:
        if row.kind != "dispatch":
            self._last_kind[row.sender] = row.kind
        if row.kind == "submission":
            self._work[row.sender] += workload.estimate_submission(len(row.body))

    def _completes_transaction(self, row: OutboxRow) -> bool:
        """Return whether a row leads up to the records that a successor needs with the rows before it."""
        if row.kind == "record" or self._last_kind[row.sender] == "record":
            return row.kind == "record"
        last = row.id + _RECORD_DISTANCE_MAX
        return outbox_table.has_record_between(self._connection, row.sender, row.id, last)

    def _leads_to_change(self, row: OutboxRow) -> bool:
        """Return whether a row leads up to an amendment or cancellation of a trade that the block has taken.

        In one block, the change keeps the trade from being instructed. A block later it comes too late: for
        example, both custodians would get a trade that the next row of its file cancels.
        """
        if row.id > self._last_change[row.sender] and (taken := b"".join(self._taken[row.sender])):
            room = max(0, self._entries_max - self._rows.total())
            for later in outbox_table.list_rows(self._connection, row.sender, "submission", row.id - 1, room):
                if any(b'"reference":' + name in taken for name in list_cited(later.body)):
                    self._last_change[row.sender] = later.id
        return row.id <= self._last_change[row.sender]

    def _select_attestations(self, count_max: int) -> list[OutboxRow]:
        found, released = list[OutboxRow](), 0
        for row in self._iter_queue("", "attestation") if ("", "attestation") in self._queues else ():
            if row.id in self._in_flight:
                continue
            released += workload.estimate_attestation(self._connection, found[-1].body) if found else 0
            if released >= workload.RELEASED_MAX or len(found) == count_max:
                self._next_attestation = row.id
                break
            found.append(row)
        return found

    def _iter_queue(self, sender: str, kind: str) -> Iterator[OutboxRow]:
        after = -1
        while kind == "dispatch" or sender not in self._full:
            rows = outbox_table.list_rows(self._connection, sender, kind, after, _ROWS_AT_ONCE)
            yield from rows
            if len(rows) < _ROWS_AT_ONCE:
                return
            after = rows[-1].id


def list_cited(submission: bytes) -> list[bytes]:
    """List the references that an encoded submission replaces or cancels, as JSON strings."""
    return _CITED.findall(submission)


def _keeps_its_place(row: OutboxRow) -> bool:
    is_neutral = row.kind == "attestation" or (row.kind == "public" and row.body[1:2] in _IN_ANY_ORDER)
    return not row.sender and not is_neutral
