"""Pack dispatch records (node.pipeline.settlement.records.dispatch_record) into one compressed entry."""

import datetime
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import cbor2

from node.consortium.encryption.cipher import DaySecret

BATCH_BYTES_MAX: Final = 256 * 1024  # before compression


@dataclass(slots=True)
class RecordBatch:
    """An institution's consecutive dispatch records, or answers, under the secret of one day.

    kind, rows: their kind and their ids in the outbox.
    """

    kind: str
    secret: DaySecret
    rows: list[int]
    records: list[bytes]
    size: int

    def add(self, row: int, day: datetime.date, record: bytes) -> bool:
        """Add a record if it fits, and return whether it did."""
        if day != self.secret.day or self.size + len(record) > BATCH_BYTES_MAX:
            return False
        self.rows.append(row)
        self.records.append(record)
        self.size += len(record)
        return True


def pack_records(records: Sequence[bytes]) -> bytes:
    """Return the plaintext of an entry with these records."""
    return zlib.compress(cbor2.dumps(list(records)), 1)


def unpack_records(plaintext: bytes) -> list[bytes]:
    """Return the records in an entry. Raises zlib.error, and CBORDecodeError also beyond the size limit."""
    return list(cbor2.loads(zlib.decompressobj().decompress(plaintext, 2 * BATCH_BYTES_MAX)))
