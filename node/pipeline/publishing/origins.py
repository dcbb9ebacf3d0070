"""Record in each block which clients sent its messages, so that this node can recover a lost store.

Results must reach the right client after a store is lost, but the counterparty must not learn which that is.
So a private part of each block holds client, mapping and echoed fields. Its key derives from the firm's
private key of the day, and is destroyed with it. That costs 60 to 200 bytes a message, where a public key
would add 1,120 to each block. If the keys are lost too, all the firm's clients get the results.
"""

import datetime
import json
import sqlite3
from collections.abc import Iterable
from functools import partial
from typing import Any, NamedTuple

from node.consortium.encryption.self_encryption import SUITE, SelfCipher
from node.core.ledger.block import Block
from node.core.ledger.entry import EntryKind, OriginEntry, encode_entry
from node.core.store.awaited_days import defer_if_unreadable
from node.core.store.set_aside import WorkItem, WorkKind
from node.pipeline.history.message_state import encode_origins, store_origins

BYTES_MAX = 256 * 1024  # fits in a block together with the largest message


class CarriedSubmission(NamedTuple):
    """A submission in a block, with its parties. day: of the secret that encrypts it."""

    sender: str
    broker: str
    investor: str
    day: datetime.date
    body: bytes


class OriginRecorder:
    """Writes and reads the encrypted entries that name a block's sending clients. Writer thread only."""

    def __init__(self, boxes: SelfCipher) -> None:
        self._boxes = boxes

    def build_entries(
        self, connection: sqlite3.Connection, carried: Iterable[CarriedSubmission]
    ) -> list[bytes]:
        """Return entries naming the clients behind these submissions: one per day, none if no client.

        There is one encrypted box per secret in use, so they reveal no more about senders than the secrets
        do.
        """
        alike: dict[tuple[str, str, str, datetime.date], list[bytes]] = {}
        for one in carried:
            alike.setdefault(one[:4], []).append(one.body)
        for in_short in (False, True):
            days: dict[datetime.date, list[bytes]] = {}
            for (sender, _, _, day), bodies in alike.items():
                content = encode_origins(connection, bodies, in_short=in_short)
                box = self._boxes.closed(sender, day, content) if content is not None else None
                if box is not None:
                    days.setdefault(day, []).append(box)
            if sum(len(box) for boxes in days.values() for box in boxes) <= BYTES_MAX:
                return [encode_entry(OriginEntry(SUITE, day, tuple(boxes))) for day, boxes in days.items()]
        return []

    def restore_from(self, connection: sqlite3.Connection, block: Block) -> None:
        """Store the senders recorded in one of this node's own blocks."""
        for content in self._boxes.open_entries(block, EntryKind.ORIGIN):
            for row in json.loads(content):
                with defer_if_unreadable(connection, partial(_describe, row, block.time)):
                    store_origins(connection, json.dumps([row]).encode(), block.time)


def _describe(row: list[Any], time: int) -> WorkItem:
    source, client, *_ = row
    subject = f"recording that {client} has sent a message"
    return WorkItem(
        WorkKind.ORIGIN, f"{time}/{source}/{client}", subject, source=source, detail=json.dumps([row])
    )


def retry_origin(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Store a sender that has waited for an archived day."""
    store_origins(connection, item.detail.encode(), int(item.key.partition("/")[0]))
