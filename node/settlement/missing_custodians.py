"""Instructions that nobody here can be sent: this SP lacks the custodian's file, or none names the fund."""

import sqlite3
from collections.abc import Collection
from typing import Final

from node.network.network_file import Network
from node.settlement.span import span_of
from node.store.alarms import tell_alarms
from node.store.store import each, keep_setting, setting

_ALARM: Final = "custodian missing"
_WAITS: Final = "waits for a custodian/"

_WAITING = "SELECT substr(name, ?), value FROM setting WHERE name GLOB ? ORDER BY rowid"
_ACCOUNTS = """
    SELECT DISTINCT substr(account, instr(account, ':') + 1) FROM setting CROSS JOIN instruction
    ON reference = substr(name, ?1) OR taken_back = substr(name, ?1)
    WHERE name GLOB ?2 AND value = ?3 ORDER BY account
"""
_SPEAKING = "SELECT institution FROM spoke JOIN instructing USING (institution) WHERE sp = ?"


def have_wait(connection: sqlite3.Connection, lei: str, reference: str) -> None:
    """Note that a message to a custodian of an institution waits."""
    keep_setting(connection, f"{_WAITS}{reference}", lei)


def waiting(connection: sqlite3.Connection) -> list[tuple[str, str]]:
    """The references of what waits, in order, each with its institution."""
    return each(connection, _WAITING, len(_WAITS) + 1, f"{_WAITS}*")


def is_waiting(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether the message with this reference waits."""
    return setting(connection, f"{_WAITS}{reference}") is not None


def waits_no_more(connection: sqlite3.Connection, reference: str) -> None:
    """Note that it was sent, or is not wanted any more."""
    connection.execute("DELETE FROM setting WHERE name = ?", (f"{_WAITS}{reference}",))


def tell_missing_custodians(
    connection: sqlite3.Connection, sp: str, network: Network, known: Collection[str]
) -> None:
    """Raise an alarm for each institution that instructs through this SP, and has no custodian here.

    known: those that have one.
    """
    speaking = {
        lei
        for (lei,) in each(connection, _SPEAKING, sp)
        if lei in network.served_by(sp) and (span := span_of(connection, lei)) and span.until is None
    }
    left = {lei for _, lei in waiting(connection)}
    found = {
        f"{_ALARM}/{lei}": (
            f"{network.by_lei[lei].name} instructs its custodian through this node, which has no file of it:"
            " the instructions wait here. Add the file, as the institution's other service provider has it,"
            " and run `yakujo reload`: then they leave"
        )
        for lei in sorted((speaking | left).difference(known))
    }
    for lei in sorted(left.intersection(known)):
        rows = each(connection, _ACCOUNTS, len(_WAITS) + 1, f"{_WAITS}*", lei)
        found[f"{_ALARM}/{lei}"] = (
            f"{network.by_lei[lei].name} has agreed trades that nobody is told to settle: no custodian's file"
            f" here names {', '.join(code for (code,) in rows)} under `funds`. The instructions wait here."
            " Add it to the file of the custodian that holds it, and run `yakujo reload`: then they leave"
        )
    tell_alarms(connection, f"{_ALARM}/", found)
