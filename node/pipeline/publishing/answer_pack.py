"""Pack consecutive answers of one firm's custodians into one ledger entry.

Alone, an answer of some 150 bytes is padded to 1 KiB. A pack holds the answers that are queued when a block
is built, so none waits for another. An answer is identified by the pack's position and its part, from 0.
"""

import zlib
from collections.abc import Sequence
from typing import Final

from cbor2 import CBORDecodeError

from node.consortium.encryption.cipher import BadCiphertextError, UnreadableRecordError
from node.pipeline.publishing.dispatch_batch import pack_records, unpack_records

ANSWER_BYTES: Final = 80  # about twice a compressed confirmation
ANSWERS_MAX: Final = 1_000  # as many as a block may have entries


def pack_answers(notes: Sequence[bytes]) -> bytes:
    """Return the plaintext of a pack.

    It is padded by the number of answers, which single entries show too. Otherwise a counterparty that knows
    the number of funds could tell statuses from settlements by the size.
    """
    return pack_records(notes).ljust(ANSWER_BYTES * len(notes), b"\x00")


def unpack_answers(plaintext: bytes) -> list[bytes]:
    """Return the notes in a pack, in order. Raises BadCiphertextError."""
    try:
        notes = unpack_records(plaintext)
    except (zlib.error, CBORDecodeError, TypeError) as error:
        raise UnreadableRecordError("not a pack of answers that this release can read") from error
    if len(notes) > ANSWERS_MAX or any(type(note) is not bytes for note in notes):
        raise BadCiphertextError(f"a pack must be a list of at most {ANSWERS_MAX} encoded answers")
    return notes
