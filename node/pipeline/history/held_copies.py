"""Record which copies a client holds, once they differ from the counterparty's messages as it sent them.

The records are rows of the reference index, at the entry that caused the copy. So they are archived and
destroyed with their trade, and a match worker reads those of its own batch, which the delivery queue does not
allow. A record is stored under the copy's first reference, and under its present one.
"""

import re
import sqlite3
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from pydantic import BaseModel

from adapters.mapping.converters.short_references import lookup_digest
from canonical.encoding import digest
from canonical.message import Message
from canonical.submission import MESSAGES_MAX
from node.core.store import decrypted_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all

HELD_COPY: Final = "held copy "  # begins the kind of such a row in the index, and its key
JOINED_MAX: Final = MESSAGES_MAX - 1
"""The messages in one copy of an open block. One entry must take a response to each, and to the block."""

_GENERATED: Final = re.compile(r".+\+[0-9a-f]{8}")
_ORIGIN_CHARACTERS: Final = 23  # so a generated reference has at most 32


class HeldCopy(BaseModel, frozen=True, defer_build=True):
    """One version of a copy. origin: the reference of its first version. name: that of this version.

    funds: the account keys that it shows, by the reference of their message; empty once it has ended.
    trade: set if the version shows a request, which may yet be rejected. released_from: the message whose
    withheld amounts it has released for one fund. cancelled: the funds that it shows only until they are
    rebooked, by reference and account key. shortfall: the cancelled quantity that is not yet rebooked.
    """

    client: str
    mapping: str
    origin: str
    name: str
    funds: Mapping[str, tuple[str, ...]]
    trade: str = ""
    released_from: str = ""
    cancelled: tuple[tuple[str, str], ...] = ()
    shortfall: Decimal = Decimal(0)


@dataclass(frozen=True)
class CopyRecords:
    """The records of one client's copies. author, recipient: the LEIs of the counterparty and of its firm."""

    connection: sqlite3.Connection
    client: str
    author: str
    recipient: str

    def iter_versions(self, reference: str) -> Iterator[tuple[int, HeldCopy]]:
        """Yield the records under a reference with their ledger positions, newest first."""
        query = """SELECT position, kind FROM reference
            WHERE reference = ? AND sender = ? AND counterparty = ? ORDER BY position DESC"""
        statement = declare(query, "reference", reference=1, party=2)
        rows = fetch_all(self.connection, statement, HELD_COPY + reference, self.author, self.recipient)
        for position, text in rows:
            if text.startswith(HELD_COPY):
                copy = HeldCopy.model_validate_json(text.removeprefix(HELD_COPY))
                if copy.client == self.client:
                    yield position, copy

    def find_version(self, name: str) -> HeldCopy | None:
        """Return the last record of the version that was sent under a reference."""
        return next((copy for _, copy in self.iter_versions(name) if copy.name == name), None)

    def add(self, position: int, copy: HeldCopy) -> None:
        """Record the version of a copy that the entry at a position sends."""
        text = HELD_COPY + copy.model_dump_json(exclude_defaults=True)
        keys = dict.fromkeys((copy.released_from or copy.origin, copy.name))
        rows: list[tuple[object, ...]] = [
            (HELD_COPY + key, position, self.author, text, self.recipient, None) for key in keys
        ]
        # A reply may name no counterparty, which is then found by the reference that it cites.
        if is_generated(copy.name):
            short = lookup_digest(copy.name, 1)
            rows.append((copy.name, position, self.author, HELD_COPY, self.recipient, short))
        decrypted_table.insert_references(self.connection, rows)


def generate_name(copy: HeldCopy, cause: Message) -> str:
    """Make up the reference of a version for which the counterparty has sent no message of its own."""
    return generate_reference(copy.origin, cause.model_copy(update={"replaces": copy.name}))


def generate_reference(origin: str, content: Message) -> str:
    """Make up a reference that begins like `origin`, and is unique to some content."""
    return f"{origin[:_ORIGIN_CHARACTERS]}+{digest(content)[:8]}"


def is_generated(reference: str) -> bool:
    """Return whether a reference has the form that `generate_name` gives."""
    return _GENERATED.fullmatch(reference) is not None
