"""What clients hear of the past while a restored node reads the ledger anew.

All of it is kept as told, as the lost store had it. Then they hear what its node may have left unsaid: all of
the current business day once more, and of earlier days what came after its last block.
"""

import sqlite3

from node.store import delivery_table
from node.store.store import drop_setting, keep_setting, setting

_TOLD = "told before"  # a setting: the last delivery that a predecessor has certainly made


def told_by_now(connection: sqlite3.Connection) -> None:
    """A block of an earlier day shows that its node was there: it has told all that came before."""
    keep_setting(connection, _TOLD, str(delivery_table.last_number(connection)))


def tell_the_rest(connection: sqlite3.Connection) -> None:
    """Have clients hear what they may not have heard."""
    delivery_table.release_restored(connection, int(setting(connection, _TOLD) or 0))
    drop_setting(connection, _TOLD)
    keep_setting(connection, delivery_table.REPEATED_UPTO, str(delivery_table.last_number(connection)))
