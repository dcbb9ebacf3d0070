"""Remember that this host has skipped an entry of a later release, which concerns its own firms.

Such a host may take a settled instruction for open, or a withdrawn one for live. So it does not take over
until it has been upgraded.
"""

import sqlite3
from typing import Final, NamedTuple

from node.core.base.version import is_earlier, read_release
from node.core.store.store import read_setting, save_setting
from node.pipeline.publishing.upgrade_state import read_node_release

_SKIPPED: Final = "skipped later"  # a setting


class _Skipped(NamedTuple):
    """position: of the first entry. reader: the release that skipped it. writer: as far as it is known."""

    position: int
    reader: str
    writer: str


def record_unreadable(connection: sqlite3.Connection, sp: str, author: str, position: int) -> None:
    """Record an entry for the firms of node `sp` that this release cannot read. author: its node."""
    announced = read_node_release(connection, sp)
    later = announced if announced is not None and is_earlier(read_release(), announced) else None
    # Other nodes write only what this one has announced. Their faulty entry must not prevent a takeover.
    if author != sp and later is None:
        return
    earlier = _read_skipped(connection)
    position = earlier.position if earlier is not None else position
    writer = later or (earlier.writer if earlier is not None else read_release())
    save_setting(connection, _SKIPPED, f"{position} {read_release()} {writer}")


def find_first_skipped(connection: sqlite3.Connection) -> int | None:
    """Return the position of the first skipped entry of a later release; None once this host is upgraded."""
    return skipped.position if (skipped := _read_skipped(connection)) is not None else None


def _read_skipped(connection: sqlite3.Connection) -> _Skipped | None:
    if (text := read_setting(connection, _SKIPPED)) is None:
        return None
    position, reader, writer = text.split()
    is_upgraded = is_earlier(reader, read_release()) and not is_earlier(read_release(), writer)
    return None if is_upgraded else _Skipped(int(position), reader, writer)
