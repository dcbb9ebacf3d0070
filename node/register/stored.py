"""Rebuilding the network state, and listing its history, from the governance acts in a store."""

import datetime
import sqlite3
from contextlib import suppress
from typing import NamedTuple

from node.network.act import ActInvalidError, decode_act
from node.network.act_words import in_words
from node.network.loading import NetworkError
from node.network.network_file import Network
from node.register.register import ActRefusedError, Register
from node.store.store import each, setting


class ActRow(NamedTuple):
    """A stored governance act. act: its description. in_effect: it took effect here. fault: why rejected."""

    position: int
    sp: str
    day: datetime.date
    act: str
    in_effect: bool
    fault: str | None


def learn_acts(register: Register, connection: sqlite3.Connection, after: int = -1) -> int:
    """Apply the store's valid governance acts after position `after`; return the last one's position."""
    query = "SELECT sp, act, position, day FROM act WHERE fault IS NULL AND position > ? ORDER BY position"
    for sp, raw, position, day in each(connection, query, after):
        register.apply(sp, decode_act(raw.encode()), position, datetime.date.fromisoformat(day))
        after = position
    return after


def learn_announced(register: Register, connection: sqlite3.Connection) -> None:
    """Load the announced day keys into a network state that already has the store's acts."""
    for sp, delegation, day, key in each(connection, "SELECT sp, delegation, day, key FROM announced"):
        with suppress(ActRefusedError):  # it was of a delegation that has ended since
            register.announce(sp, delegation, datetime.date.fromisoformat(day), key)


def stored_register(connection: sqlite3.Connection, network: Network) -> Register:
    """Rebuild the network state from a store. Raises NetworkError if it belongs to another network."""
    refuse_another(connection, network)
    register = Register(network)
    learn_acts(register, connection)
    learn_announced(register, connection)
    return register


def refuse_another(connection: sqlite3.Connection, network: Network) -> None:
    """Raise NetworkError if the store belongs to another network."""
    if setting(connection, "network") not in (None, network.id.hex()):
        raise NetworkError(
            "the store belongs to another network: restore the network file that it was made with"
        )


def history(connection: sqlite3.Connection) -> list[ActRow]:
    """Return all governance acts in ledger order, including rejected ones."""
    rows = each(connection, "SELECT position, sp, day, act, in_effect, fault FROM act ORDER BY position")
    return [
        ActRow(position, sp, datetime.date.fromisoformat(day), _words(raw), bool(in_effect), fault)
        for position, sp, day, raw, in_effect, fault in rows
    ]


def corrections_of(connection: sqlite3.Connection, position: int) -> tuple[str, ...]:
    """Describe each correction that both sides have agreed to the entry at a position."""
    query = (
        "SELECT position, act FROM act WHERE in_effect = 1 AND json_valid(act)"
        " AND json_extract(act, '$.act') = 'correct' AND json_extract(act, '$.position') = ?"
        " ORDER BY position"
    )
    return tuple(f"by entry {at}: {_words(raw)}" for at, raw in each(connection, query, position))


def _words(raw: str) -> str:
    try:
        return in_words(decode_act(raw.encode()))
    except ActInvalidError:
        return "no act of this version"
