"""Remembers the highest version that a client's table has stated for each trade number or row key.

Accepted and rejected versions are kept apart. A row below an accepted version is outdated, and objects to
nothing. A change below a rejected version is not applied either, because it would end that version's hold.
It still objects, since the figures in force are older than both. A booking below a rejected version is
applied, and held by that version's doubt.
"""

import sqlite3
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import date
from hashlib import sha256

from canonical.message import Role
from node.pipeline.clients.client import Client
from node.pipeline.history.references import resolve
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage
from node.pipeline.tables.changed_trades import StatedVersion, load_versions
from node.pipeline.tables.rows.drafts import KINDS


@dataclass(frozen=True)
class SeenVersions:
    """The versions of a client's trades with one counterparty. counterparty: its LEI; empty if unknown.

    block: the number of the block within which row keys count; empty for trades, and for rows without one.
    """

    connection: sqlite3.Connection
    client: Client
    counterparty: str
    block: str = ""
    of_rejected: bool = False

    def find_highest(self, keys: Iterable[str]) -> int | None:
        """Return the highest version under any of some keys; None if this node has seen none."""
        notes = (resolve(self.connection, self.client.sender, self._name(key)).records for key in keys)
        return max((int(one.outline.target) for own in notes for one in own), default=None)

    def find_rejected(self, keys: Iterable[str]) -> int:
        """Return the highest rejected version, or 0. A rejected row may have lacked its counterparty."""
        listed = list(keys)
        both = (replace(self, counterparty=one, of_rejected=True) for one in {self.counterparty, ""})
        return max(one.find_highest(listed) or 0 for one in both)

    def note(
        self, key: str, version: int, day: date | None, record: Callable[[SupersededMessage], None]
    ) -> None:
        """Record a version, unless it is known to be reached. day: the trade date."""
        if (highest := self.find_highest([key])) is None or version > highest:
            kinds = KINDS[self.client.institution.role][:1]
            outline = MessageOutline(
                reference=self._name(key), kinds=kinds, trade_date=day, target=str(version)
            )
            record(SupersededMessage(source=self._name(key, version), outline=outline, by=self.block or key))

    def _name(self, *facts: object) -> str:
        own, other = self.client.institution, self.counterparty
        parties = (own.lei, other) if own.role is Role.BROKER else (other, own.lei)
        topic = "rejected version" if self.of_rejected else "version"
        return sha256(repr((topic, parties, self.block, *facts)).encode()).hexdigest()


def note_rejected_versions(
    connection: sqlite3.Connection,
    client: Client,
    echo: Mapping[str, str],
    record: Callable[[SupersededMessage], None],
) -> None:
    """Record the versions of rejected rows, where they are above the accepted ones."""
    for one in load_versions(echo):
        seen = SeenVersions(connection, client, one.counterparty, one.block)
        for key in one.keys if one.version > (seen.find_highest(one.keys) or 0) else ():
            replace(seen, of_rejected=True).note(key, one.version, one.trade_date, record)


def is_outdated(connection: sqlite3.Connection, client: Client, stated: StatedVersion) -> bool:
    """Tell whether a higher version has been accepted."""
    seen = SeenVersions(connection, client, stated.counterparty, stated.block)
    return stated.version < (seen.find_highest(stated.keys) or 0)


def is_below_rejected(connection: sqlite3.Connection, client: Client, stated: StatedVersion) -> bool:
    """Tell whether a higher version has been rejected."""
    seen = SeenVersions(connection, client, stated.counterparty, stated.block)
    return stated.version < seen.find_rejected(stated.keys)
