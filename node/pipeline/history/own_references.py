"""Find a party's reference for a trade, even if its message has none, like a FIX acknowledgement."""

import sqlite3
from collections.abc import Iterable

from node.core.store import outcome_table


def find_own_references(
    connection: sqlite3.Connection, trade: str, author: str, said: Iterable[tuple[str, str]]
) -> list[str]:
    """Return the references of a party's messages about a trade, or else its last block reference.

    said: each message's reference and digest. A message without a reference has its digest as one.
    """
    every = list(said)
    named = dict.fromkeys(reference for reference, digest in every if reference != digest)
    if named or not every:
        return list(named)
    return outcome_table.last_block_reference(connection, trade, author)
