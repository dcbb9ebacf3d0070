"""Records the instructions that this node holds because the kind of security is in doubt.

Only the node that would send an instruction holds it. The holds are rows of `setting`, which judges cannot
write: so the writer alone decides about a held instruction, and a reload cannot cross with a judge's work.
"""

import sqlite3
from typing import Final

from canonical.settlement.quantity_type import KindDoubt
from node.network.network_file import Network
from node.store.alarms import tell_alarms
from node.store.store import each, keep_setting

_ALARM: Final = "kind of security/"
_HELD: Final = "kind in doubt/"
_HOLDS = """
    SELECT DISTINCT institution, trade, value FROM setting
    CROSS JOIN instruction ON reference = substr(name, ?)
    WHERE name GLOB ? AND standing = 'incomplete' AND value <> 'overdue' ORDER BY institution, trade
"""


def record_hold(connection: sqlite3.Connection, reference: str, doubt: KindDoubt) -> None:
    """Record why an instruction is held."""
    keep_setting(connection, f"{_HELD}{reference}", doubt.value)


def clear_hold(connection: sqlite3.Connection, reference: str) -> bool:
    """Remove an instruction's hold; return whether it had one."""
    return bool(connection.execute("DELETE FROM setting WHERE name = ?", (f"{_HELD}{reference}",)).rowcount)


def doubt_about(connection: sqlite3.Connection, reference: str) -> KindDoubt | None:
    """Return why an instruction is held; None where this node does not hold it for its kind."""
    rows = each(connection, "SELECT value FROM setting WHERE name = ?", f"{_HELD}{reference}")
    return KindDoubt(rows[0][0]) if rows else None


def held_trades(connection: sqlite3.Connection) -> list[tuple[str, str, str]]:
    """List institution, trade and doubt of the holds that a corrected list may still release."""
    return each(connection, _HOLDS, len(_HELD) + 1, f"{_HELD}*")


def tell_holds(connection: sqlite3.Connection, network: Network) -> None:
    """Raise an alarm for each institution whose instructions wait for a custodian's list of securities."""
    waiting = {lei for lei, _, doubt in held_trades(connection) if doubt != KindDoubt.PRICE}
    found = {
        f"{_ALARM}{lei}": (
            f"Instructions of {network.by_lei[lei].name} are held: it is in doubt whether their quantity is a"
            " face amount or units. `yakujo today` lists the trades. Ask the institution, correct"
            " [securities] in its custodian's file, and run `yakujo reload`: then they leave"
        )
        for lei in sorted(waiting & network.by_lei.keys())
    }
    tell_alarms(connection, _ALARM, found)
