"""Verify statistics by counting both the store and a replay of its archive.

The replay is that of `yakujo ledger audit` (node.reporting.audit.audit) and has its limits: entries that the
keys do not decrypt, or that were destroyed, cannot be replayed.
"""

import sqlite3
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from node.consortium.network.network_file import Network
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.replica.replica import Watcher
from node.reporting.audit.audit import audit
from node.reporting.audit.keys import AuditKeys
from node.reporting.audit.report import AuditReport
from node.reporting.stats.outcome_counter import StatisticsError
from node.reporting.stats.report import FiguresReport, Verification
from node.reporting.stats.report_builder import StatsQuery, build_report

DIFFERING_MAX = 100


async def build_verified_report(
    path: Path, network: Network, keys: AuditKeys, asked: StatsQuery, watcher: Watcher = lambda _, __: None
) -> FiguresReport:
    """Build the report from a replay of the archive, noting whether the store at `path` gives the same.

    Raises StatisticsError, SettingsError, StoreError.
    """
    check = _Check(network, asked)
    found = await audit(path, network, keys, watcher, check.compare)
    assert check.replayed is not None, "an audit compares, or raises"
    verification = Verification(
        same=not check.differing and not found.found,
        differing=tuple(check.differing[:DIFFERING_MAX]),
        findings=tuple(one.text for one in found.findings),
        found=found.found,
        not_checked=tuple(_not_checked(network, found)),
    )
    return check.replayed.model_copy(update={"verification": verification})


class _Check:
    """Compares the store's statistics with those of a replay of its archive."""

    def __init__(self, network: Network, asked: StatsQuery) -> None:
        self._network = network
        self._asked = asked
        self.replayed: FiguresReport | None = None
        self.differing: list[str] = []

    def compare(self, stored: sqlite3.Connection, own: sqlite3.Connection) -> None:
        """Build both reports up to the same position, and record their differences."""
        last = min(read_ledger_head(stored).size, read_ledger_head(own).size) - 1
        asked = self._asked if self._asked.position is not None else replace(self._asked, position=last)
        self.replayed = build_report(own, self._network, asked)
        try:
            found = build_report(stored, self._network, asked)
        except StatisticsError as error:
            self.differing.append(f"there are no statistics from the store: {error}")
            return
        self.differing += diff_reports(found.model_dump(mode="json"), self.replayed.model_dump(mode="json"))


def diff_reports(stored: Any, replayed: Any, name: str = "") -> Iterator[str]:
    """Describe each value that differs between the stored and the replayed report, given as JSON."""
    if stored == replayed:
        return
    if isinstance(stored, dict) and isinstance(replayed, dict):
        for key in stored:
            yield from diff_reports(stored[key], replayed[key], f"{name}.{key}" if name else key)
    elif isinstance(stored, list) and isinstance(replayed, list) and len(stored) == len(replayed):
        for number, (one, other) in enumerate(zip(stored, replayed, strict=True)):
            yield from diff_reports(one, other, f"{name}[{number}]")
    elif isinstance(stored, list) and isinstance(replayed, list):
        yield f"{name}: {len(stored)} rows according to the store, {len(replayed)} according to the ledger"
    else:
        yield f"{name}: {stored} according to the store, {replayed} according to the ledger"


def _not_checked(network: Network, found: AuditReport) -> Iterator[str]:
    yield from found.not_checked
    for one in found.relationships:
        if one.reason:
            parties = (network.by_lei.get(lei) for lei in (one.broker, one.investor))
            names = " and ".join(party.name for party in parties if party is not None)
            yield f"{names}: {one.reason}"
