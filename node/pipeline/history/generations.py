"""Keep UTIs and instruction references from getting a second meaning after the ledger has lost its end.

Both derive from ledger positions, which a rebuilt ledger may use again. So each new generation begins with a
SaltEntry. Its random salt enters the UTI of each later trade, and the reference of each instruction that
follows from a later result. Earlier ones stay as they are.

The salt has 16 bytes. The generation's number would not do, as two restores of one backup share it. The salt
waits until all members support it, or the two sides' UTIs would differ. Ids of trades and answers may still
repeat.
"""

import sqlite3
from typing import Final

from canonical.result import AnyOutcome, Result
from node.core.ledger.entry import SaltEntry
from node.core.store import outcome_table
from node.core.store.store import fetch_all, save_setting

_SALT: Final = "salt/"
_END: Final = 2**63 - 1
_LAST: Final = "SELECT name, value FROM setting WHERE name >= ? AND name < ? ORDER BY name DESC LIMIT 1"


def find_uti_scope(connection: sqlite3.Connection, network: str, outcome: AnyOutcome | None) -> str:
    """Return what a trade's UTIs derive from in place of the network's id. Its first result decides it."""
    if not network or not isinstance(outcome, Result) or not find_salt(connection, before=outcome.position):
        return network
    first = outcome_table.first_position(connection, outcome.trade)
    return network + find_salt(connection, before=outcome.position if first is None else first)


def find_salt(connection: sqlite3.Connection, *, since: int = 0, before: int = _END) -> str:
    """Return the last salt in a range of ledger positions; empty if there is none."""
    return next((salt for _, salt in fetch_all(connection, _LAST, _name(since), _name(before))), "")


def record_salt(connection: sqlite3.Connection, position: int, entry: SaltEntry) -> None:
    """Apply a salt from the ledger."""
    save_setting(connection, _name(position), entry.salt.hex())


def _name(position: int) -> str:
    return f"{_SALT}{position:019}"
