"""How far a store has applied the ledger."""

import sqlite3
from dataclasses import dataclass

from node.core.ledger.tree import EMPTY_ROOT
from node.core.store.store import read_setting


@dataclass(frozen=True, slots=True)
class LedgerHead:
    """The last applied block's sequence, the number of entries, and their Merkle root in hex."""

    sequence: int
    size: int
    root: str


def read_ledger_head(connection: sqlite3.Connection) -> LedgerHead:
    """Return how far the store has applied the ledger."""
    text = read_setting(connection, "head")
    if text is None:
        return LedgerHead(0, 0, EMPTY_ROOT.hex())
    sequence, size, found = text.split()
    return LedgerHead(int(sequence), int(size), found)
