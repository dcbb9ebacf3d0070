"""Estimate the work that ledger entries cause, so that blocks and transactions can be kept short.

The unit is one allocation, because writing and checking each fund's instructions is most of a trade's cost.
Bytes are no measure: an attestation of 1 kB can release a thousand instructions. The estimates decide only
when something happens, never what.
"""

import re
import sqlite3
from typing import Final

from node.core.store.outcome_table import count_allocations
from node.core.store.store import fetch_all

FIRM_WORK_MAX: Final = 160  # of one firm's submissions on their way: about 15 small trades
RELEASED_MAX: Final = 250  # allocations that the attestations of a block or a transaction release
DUE_PORTION: Final = 100  # allocations of due work in one job
CATCH_UP_PORTION: Final = 500  # ledger entries that one job searches for a relationship's past
DESTRUCTION_PORTION: Final = 2_000  # submissions that one job erases; a relationship's day is never split
REVIEW_PORTION: Final = 1_000  # queued messages to custodians that one job reviews after a restore
_SUBMISSION_WORK: Final = 6  # matching and answering a trade, whatever its size
_ALLOCATION_BYTES: Final = 400  # in a submission
_WITHOUT_CUSTODIANS: Final = 25
_POSITION: Final = re.compile(rb'"position":(\d{1,18})')


def estimate_submission(size: int) -> int:
    """Estimate the work for a submission of so many bytes."""
    return _SUBMISSION_WORK + size // _ALLOCATION_BYTES


def estimate_attestation(connection: sqlite3.Connection, plaintext: bytes) -> int:
    """Count the allocations that an attestation may release. It need not be valid."""
    return sum(count_allocations(connection, map(int, _POSITION.findall(plaintext))).values())


def read_portion_scale(connection: sqlite3.Connection) -> int:
    """Return the factor for a firm's portion. Where nobody instructs, a trade costs less than a block."""
    return 1 if fetch_all(connection, "SELECT 1 FROM instructing LIMIT 1") else _WITHOUT_CUSTODIANS
