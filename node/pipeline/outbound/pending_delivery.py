"""One delivery to a client, encoded on first use and then queued."""

import sqlite3
from collections.abc import Callable
from dataclasses import dataclass

from adapters.clock import epoch_microseconds
from node.core.store import delivery_table
from node.core.store.set_aside import WorkItem, set_aside

ANSWER, REFUSAL, COPY = "result", "refusal", "copy"


@dataclass(slots=True)
class PendingDelivery:
    """An answer, copy or instruction to be queued for a client. about: kind, outcome, status, source.

    write: encodes it, maybe later, so it must not read the store or state. is_silent: stored but held back
    (node.core.store.delivery_table). is_past: replayed in a restore, so already delivered. work: the item to
    set aside if encoding fails; None makes `queue` raise. repeats: gives the pattern of a previous answer
    that makes the encoded one needless (node.pipeline.outbound.repeated_acks).
    """

    client: str
    name: str
    about: tuple[str, str, str, str]
    write: Callable[[], list[bytes]]
    is_silent: bool
    is_past: bool
    work: Callable[[], WorkItem] | None
    repeats: Callable[[bytes], str] | None = None
    _written: list[bytes] | Exception | None = None

    @property
    def written(self) -> list[bytes] | Exception:
        """The encoded messages, or the exception that encoding raised."""
        if self._written is None:
            try:
                self._written = self.write()
            except Exception as error:  # noqa: BLE001 - `queue` sets it aside
                self._written = error
        return self._written

    def build_id(self, number: int) -> str:
        """Return the id under which one of the encoded messages is queued. number: from 0."""
        return f"{self.name}-{number}-{self.client}"

    def queue(self, connection: sqlite3.Connection) -> None:
        """Queue the delivery unless its id is already queued; set it aside if encoding fails."""
        now, written, (kind, outcome, _, _) = epoch_microseconds(), self.written, self.about
        if isinstance(written, Exception):
            if self.work is None:
                raise written
            item = self.work()
            if not item.client:
                item = item._replace(client=self.client, subject=f"{item.subject} for client {self.client}")
            set_aside(connection, item, written)
            return
        delivered_at = now if self.is_past and (kind == COPY or outcome) else None
        delivered_at = delivery_table.held_back_at(now) if self.is_silent else delivered_at
        for number, raw in enumerate(written):
            row = (self.build_id(number), self.client, *self.about, raw, now, delivered_at)
            if self.repeats is not None and len(written) == 1 and (pattern := self.repeats(raw)):
                delivery_table.insert_unless_repeated(connection, row, pattern)
            else:
                delivery_table.insert(connection, row)
