"""Record this node's holds on the ledger, encrypted for itself, for a restore and for its standby.

A hold depends on the release and on the custodians' files, and the ledger has neither. So the journal has the
start and end of each hold, and a digest of those files. A replay follows the journal, and decides a hold
itself only where the former host had to decide the same. That covers a host that died before it could write.

The entries look like those of node.pipeline.publishing.origins, which every release accepts. They hold no
figures, since they outlive the trade's day.
"""

import datetime
import hashlib
import json
import sqlite3
from collections.abc import Collection, Iterator, Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

from node.consortium.encryption.self_encryption import SUITE, SelfCipher
from node.core.ledger.block import Block
from node.core.ledger.entry import EntryKind, OriginEntry
from node.core.store.store import drop_setting, read_setting, save_setting, settings_matching
from node.pipeline.clients.client import Client
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.settlement.holds import InstructionHold, parse_hold, read_hold_reasons
from node.pipeline.settlement.records import find_instruction

PURPOSE: Final = "hold journal"
_WRITTEN: Final = "hold journal/"  # followed by LEI/reference; without a reference, the digest of the files
_CHANGES_MAX: Final = 500  # in one entry


class FormerHost(Enum):
    """How the host whose past is being replayed decided holds."""

    UNCHECKED = auto()  # a release without the release check
    OTHER_SETTINGS = auto()
    SAME = auto()  # also outside a replay


class HoldChange(NamedTuple):
    """The start of a hold, or with None its end."""

    institution: str
    reference: str
    hold: InstructionHold | None


class HoldJournal:
    """Writes and reads the journal. boxes: a cipher for PURPOSE. Writer thread only."""

    def __init__(self, boxes: SelfCipher, deliveries: DeliveryRouter) -> None:
        self._boxes = boxes
        self._deliveries = deliveries

    def write_changes(self, connection: sqlite3.Connection, today: datetime.date) -> None:
        """Queue for the ledger what has changed since the last call."""
        stored = settings_matching(connection, f"{_WRITTEN}*")
        written = {name.removeprefix(_WRITTEN): text for name, text in stored.items()}
        current = self._read_current(connection, written)
        changes: dict[str, list[tuple[str, str | None]]] = {}
        for name in sorted(written.keys() | current.keys()):
            if written.get(name) != current.get(name):
                changes.setdefault(name.partition("/")[0], []).append((name, current.get(name)))
        for lei, rows in changes.items():
            box = self._boxes.closed(lei, today, json.dumps(rows[:_CHANGES_MAX]).encode())
            if box is not None:  # without the day's key, a later call writes them
                queue_public(connection, OriginEntry(SUITE, today, (box,)))
                for name, text in rows[:_CHANGES_MAX]:
                    _mark_written(connection, name, text)

    def _read_current(self, connection: sqlite3.Connection, written: Collection[str]) -> dict[str, str]:
        """Return what the journal should say now. written: the names that it has."""
        firms = {*self._deliveries.list_instructing_firms(), *(one.partition("/")[0] for one in written)}
        current = {f"{lei}/": _digest(self._deliveries.list_custodians(lei)) for lei in firms}
        names = {name.partition("/")[2]: name for name in written}
        for reference, text in read_hold_reasons(connection).items():
            if reference in names:
                current[names[reference]] = text
            elif (record := find_instruction(connection, reference)) is not None:
                current[f"{record.institution}/{reference}"] = text
        return current

    def read_changes(self, connection: sqlite3.Connection, block: Block) -> Iterator[HoldChange]:
        """Yield the changes in a block of the former host, and mark them as written."""
        for content in self._boxes.open_entries(block, EntryKind.ORIGIN):
            for name, text in json.loads(content):
                _mark_written(connection, name, text)
                lei, _, reference = name.partition("/")
                if reference:
                    yield HoldChange(lei, reference, parse_hold(text) if text is not None else None)


def compare_former_host(connection: sqlite3.Connection, deliveries: DeliveryRouter, lei: str) -> FormerHost:
    """Return how an institution's holds were decided at this point of the ledger."""
    if not deliveries.is_restoring():
        return FormerHost.SAME
    digest = read_setting(connection, f"{_WRITTEN}{lei}/")
    if digest is None:
        return FormerHost.UNCHECKED
    return (
        FormerHost.SAME if digest == _digest(deliveries.list_custodians(lei)) else FormerHost.OTHER_SETTINGS
    )


def _digest(custodians: Sequence[Client]) -> str:
    """Digest the settings that decide whether an instruction is held."""
    files = (
        one.settings.model_dump_json(include={"name", "funds", "securities", "bic"}) for one in custodians
    )
    return hashlib.sha256("".join(sorted(files)).encode()).hexdigest()[:16]


def _mark_written(connection: sqlite3.Connection, name: str, text: str | None) -> None:
    if text is None:
        drop_setting(connection, f"{_WRITTEN}{name}")
    else:
        save_setting(connection, f"{_WRITTEN}{name}", text)
