"""What is due to a client: written in its format when somebody first needs that, and put into the queue."""

import sqlite3
import time
from collections.abc import Callable
from dataclasses import dataclass

from node.store import delivery_table
from node.store.set_aside import WorkItem, set_aside

ANSWER, REFUSAL, COPY = "result", "refusal", "copy"


@dataclass(slots=True)
class Due:
    """An answer, a copy or an instruction. about: its kind, outcome, status and source.

    write: gives the bytes; it may be called later, so it asks neither the store nor the state.
    is_silent: it is only kept: see node.store.delivery_table.
    is_past: the past is read anew, and the client has heard what follows from the ledger.
    work: describes what is set aside if the bytes cannot be written; None to have `queue` raise.
    """

    client: str
    name: str
    about: tuple[str, str, str, str]
    write: Callable[[], list[bytes]]
    is_silent: bool
    is_past: bool
    work: Callable[[], WorkItem] | None
    _written: list[bytes] | Exception | None = None

    @property
    def written(self) -> list[bytes] | Exception:
        """The bytes; or why they cannot be written."""
        if self._written is None:
            try:
                self._written = self.write()
            except Exception as error:  # noqa: BLE001 - `queue` sets it aside
                self._written = error
        return self._written

    def queue(self, connection: sqlite3.Connection) -> None:
        """Put it into the queue, unless its id is there. Set it aside if it cannot be written."""
        now, written, (kind, outcome, _, _) = time.time_ns() // 1000, self.written, self.about
        if isinstance(written, Exception):
            if self.work is None:
                raise written
            item = self.work()
            if not item.client:
                item = item._replace(client=self.client, subject=f"{item.subject} for client {self.client}")
            set_aside(connection, item, written)
            return
        told = now if self.is_past and (kind == COPY or outcome) else None
        told = delivery_table.held_back_at(now) if self.is_silent else told
        for number, raw in enumerate(written):
            name = f"{self.name}-{number}-{self.client}"
            delivery_table.insert(connection, (name, self.client, *self.about, raw, now, told))
