"""What is due to a client: written in its format when somebody first needs that, and put into the queue."""

import sqlite3
import time
from collections.abc import Callable
from dataclasses import dataclass

import structlog

from node.outbound.silent_backups import held_back_at

ANSWER, REFUSAL, COPY = "result", "refusal", "copy"

_QUEUE = (
    "INSERT INTO delivery (id, client, kind, outcome, status, source, bytes, queued, delivered)"
    " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO NOTHING"
)
_UNWRITTEN = "INSERT INTO unwritten VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO NOTHING"

log = structlog.get_logger(__name__)


@dataclass(slots=True)
class Due:
    """An answer, a copy or an instruction. about: its kind, outcome, status and source.

    write: gives the bytes; it may be called later, so it asks neither the store nor the state.
    is_silent: it is only kept: see node.outbound.silent_backups.
    is_past: the past is read anew, and the client has heard what follows from the ledger.
    """

    client: str
    name: str
    about: tuple[str, str, str, str]
    write: Callable[[], list[bytes]]
    is_silent: bool
    is_past: bool
    _written: list[bytes] | ValueError | None = None

    @property
    def written(self) -> list[bytes] | ValueError:
        """The bytes; or why the client's format cannot say it."""
        if self._written is None:
            try:
                self._written = self.write()
            except ValueError as error:
                self._written = error
        return self._written

    def queue(self, connection: sqlite3.Connection) -> None:
        """Put it into the queue, unless its id is there.

        What the client's format cannot say must neither stop the node, which would meet it again at each
        start, nor be forgotten: it is kept for a person, and `status` tells of it.
        """
        now, written, (kind, outcome, _, source) = time.time_ns() // 1000, self.written, self.about
        if isinstance(written, ValueError):
            # The reason may quote the message, so it stays in the store.
            log.error("an answer cannot be written", client=self.client, id=self.name, kind=kind)
            row = (f"{self.name}-{self.client}", self.client, kind, source, str(written)[:500], now)
            connection.execute(_UNWRITTEN, row)
            return
        told = now if self.is_past and (kind == COPY or outcome) else None
        told = held_back_at(now) if self.is_silent else told
        for number, raw in enumerate(written):
            name = f"{self.name}-{number}-{self.client}"
            connection.execute(_QUEUE, (name, self.client, *self.about, raw, now, told))
