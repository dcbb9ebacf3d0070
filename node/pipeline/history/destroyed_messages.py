"""Digests of the rejected messages that were destroyed with their day, by which a resend is recognised.

A digest tells nothing to anyone who does not have the whole message.
"""

import hashlib
import sqlite3
from typing import Final

from node.core.store.store import read_setting, save_setting

_PREFIX: Final = "destroyed message/"


def remember_destroyed(connection: sqlite3.Connection, lei: str, reference: str, contents: str) -> None:
    """Record a firm's message. contents: the fingerprint of each of its parts, separated by spaces."""
    for content in contents.split():
        save_setting(connection, _name(lei, reference, content), "")


def was_destroyed(connection: sqlite3.Connection, lei: str, reference: str, contents: str) -> bool:
    """Return whether `remember_destroyed` has recorded a message, or a part of it."""
    return any(read_setting(connection, _name(lei, reference, one)) is not None for one in contents.split())


def _name(lei: str, reference: str, content: str) -> str:
    identity = f"{lei} {content} {reference}".encode(errors="backslashreplace")
    return _PREFIX + hashlib.sha256(identity).hexdigest()[:32]
