"""Dismissed items of the work queue: rejected messages and settlement exceptions that were handled elsewhere.

A dismissal is a user action on the ledger, so all of the institution's SPs and its auditors see it.
"""

import hashlib
import json
import sqlite3
from collections.abc import Iterable
from typing import Final

from node.core.store import outbox_table
from node.core.store.store import fetch_all
from node.reporting.breaks.base.queue_models import QueueItem

DISMISS: Final = "dismiss"
"""The `act` of the user action."""

_DISMISSED = "SELECT id FROM deed WHERE institution = ? AND id IN (SELECT value FROM json_each(?))"


def build_item_key(kind: str, *parts: str) -> str:
    """Return the key of an item that can be dismissed. An item with other parts is a new one."""
    text = "\n".join(parts)
    return f"{kind}-{hashlib.sha256(text.encode()).hexdigest()[:24]}"


def build_dismissal_id(key: str) -> str:
    """Return the id of the user action that dismisses an item."""
    return f"{DISMISS}:{key}"


def filter_dismissed(connection: sqlite3.Connection, institution: str, keys: Iterable[str]) -> set[str]:
    """Return the item keys that the institution has dismissed."""
    asked = {build_dismissal_id(key): key for key in keys}
    if not asked:
        return set()
    names = outbox_table.list_casework_ids(connection, "deed", institution)
    names += [name for (name,) in fetch_all(connection, _DISMISSED, institution, json.dumps(list(asked)))]
    return {asked[name] for name in names if name in asked}


def drop_dismissed(
    connection: sqlite3.Connection, institution: str, items: Iterable[QueueItem]
) -> list[QueueItem]:
    """Return the items that the institution has not dismissed."""
    listed = list(items)
    keys = (item.dismissible for item in listed if item.dismissible)
    dismissed = filter_dismissed(connection, institution, keys)
    return [item for item in listed if item.dismissible not in dismissed]
