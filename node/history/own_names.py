"""What a side calls its trade, also where a message has no reference, such as an acknowledgement in FIX."""

import sqlite3
from collections.abc import Iterable

from node.store import outcome_table


def own_names(
    connection: sqlite3.Connection, trade: str, author: str, said: Iterable[tuple[str, str]]
) -> list[str]:
    """The references of a side's messages about a trade; that of an earlier one where these have none.

    said: the reference and the digest of each message. One without a reference goes by its digest.
    """
    every = list(said)
    named = dict.fromkeys(reference for reference, digest in every if reference != digest)
    if named or not every:
        return list(named)
    return outcome_table.last_block_reference(connection, trade, author)
