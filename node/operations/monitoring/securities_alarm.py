"""The alarm for a cross-reference of securities that cannot be read."""

import sqlite3
from pathlib import Path

from adapters.messages import CodedText
from node.consortium.securities.cross_reference import open_cross_reference
from node.core.store.alarms import clear_alarm, raise_alarm


def update_securities_alarm(connection: sqlite3.Connection, folder: Path) -> None:
    """Raise or clear the alarm. folder: the data folder."""
    reader = open_cross_reference(folder)
    reader.read_revision()
    if reader.fault:
        raise_alarm(connection, "securities", CodedText("alarm_securities_unreadable", cause=reader.fault))
    else:
        clear_alarm(connection, "securities")
