"""Nodes whose dispatch records do not reach the ledger."""

import sqlite3
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from unittest.mock import patch

from adapters.clock import epoch_microseconds
from node.core.store import delivery_table
from node.pipeline.settlement.dispatch import instructor
from node.pipeline.settlement.records import dispatch_record


def losing_records() -> AbstractContextManager[object]:
    """Drop each record, as a host does that dies before it can publish."""
    return patch.object(dispatch_record, "queue_dispatch")


@contextmanager
def without_records() -> Iterator[None]:
    """Send to custodians as releases before 0.5.0 did: at once, and with nothing on the ledger."""

    def queue_at_once(connection: sqlite3.Connection, _lei: str, encoded: bytes, _key: bytes) -> None:
        [record] = dispatch_record.decode_records([encoded])
        about = ("result", record.outcome, f"{record.function} instruction", record.source)
        for client, _, [raw] in record.addressees:
            name = f"{record.reference}-0-{client}"
            delivery_table.insert(connection, (name, client, *about, raw, epoch_microseconds(), None))

    with (
        patch.object(dispatch_record, "queue_dispatch", queue_at_once),
        patch.object(instructor, "find_recording_start", return_value=0),
    ):
        yield
