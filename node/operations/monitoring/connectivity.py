"""Detect within seconds that a node is cut off, cannot publish, or misses another member.

The alarm monitor probes the ledger and the members every PROBE_SECONDS. The detector turns the probes into
alarms, and takes its time from them.
"""

import asyncio
import sqlite3
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from adapters.messages import CodedText
from node.core.base import cbor
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.store import read_setting
from node.pipeline.publishing.unconfirmed_blocks import list_block_rows
from node.pipeline.replica.checkpoints import signed_size

PROBE_SECONDS: Final = 2.0
OUTAGE_SECONDS: Final = 10.0  # the ledger's servers elect a new leader within nine seconds
ISOLATED, PUBLISHING, MEMBER_SILENT, NO_ROUTE = "isolated", "publishing", "member silent/", "routes/member/"
KEY_PREFIXES: Final = (ISOLATED, PUBLISHING, MEMBER_SILENT, NO_ROUTE)

_FIRST_ENTRY = cbor.encode([0, 0, 1])  # a query that every node answers: node.pipeline.replica.divergence


class Moment(NamedTuple):
    """A point in time. seconds: on a monotonic clock. shown: as text for operators."""

    seconds: float
    shown: str


class LedgerProgress(NamedTuple):
    """The progress that a node's store shows. traffic: the ledger size that all members should sign.

    blocks, signed: each member's last block number and signed size. waiting: the oldest unconfirmed block.
    """

    traffic: int
    blocks: Mapping[str, int]
    signed: Mapping[str, int]
    waiting: int | None


@dataclass(frozen=True, slots=True)
class Probe:
    """One probe's result. at: when it began. away: the other members whose nodes did not respond.

    added: the added nodes among those probed. Only their owner watches them, and the ledger needs none.
    """

    at: Moment
    has_leader: bool
    away: frozenset[str]
    progress: LedgerProgress
    added: frozenset[str] = frozenset()


class ConnectivityDetector:
    """Derives a node's connectivity alarms from consecutive probes. sp: this node's."""

    def __init__(self, sp: str) -> None:
        self._sp = sp
        self._blocks: Mapping[str, int] = {}
        self._since: dict[object, Moment] = {}
        self._lasting: dict[object, Moment] = {}
        self._unsigned: dict[str, int] = {}
        self._running: set[str] = set()

    def check(self, probe: Probe, silent_seconds: float, active: Collection[str]) -> dict[str, CodedText]:
        """Return the alarms that are due, by key. silent_seconds: how long a member may be silent.

        active: the keys of the stored alarms. One stays until its cause is gone, even across restarts.
        """
        blocks = probe.progress.blocks
        published = {sp for sp, number in blocks.items() if number != self._blocks.get(sp, number)}
        self._blocks, self._since, self._lasting = blocks, self._lasting, {}
        found = self._check_own(probe, published, active)
        for sp in blocks.keys() - {self._sp}:
            found |= self._check_member(probe, sp, silent_seconds, active, has_published=sp in published)
        return found

    def _check_own(self, probe: Probe, published: set[str], active: Collection[str]) -> dict[str, CodedText]:
        """Check this node. A busy node's probes time out too, so blocks that arrive prove contact."""
        others, waiting = probe.progress.blocks.keys() - {self._sp, *probe.added}, probe.progress.waiting
        names, outages = ", ".join(sorted(probe.away - probe.added)), []
        if not probe.has_leader:
            outages.append(self._began("no leader", probe, restart=bool(published)))
        if others and probe.away >= others:
            outages.append(self._began("alone", probe, restart=bool(published & others)))
        was_isolated = ISOLATED in active  # that explains the block's wait so far
        stuck = self._began(("block", waiting), probe, restart=was_isolated) if waiting is not None else None
        if outages and (was_isolated or _has_lasted(min(outages), probe, OUTAGE_SECONDS)):
            since = min(outages).shown
            if names:
                return {ISOLATED: CodedText("alarm_isolated", since=since, members=names)}
            return {ISOLATED: CodedText("alarm_no_leader", since=since)}
        if stuck is None or not _has_lasted(stuck, probe, OUTAGE_SECONDS):
            return {}
        if names:
            text = CodedText("alarm_block_waits_members", number=waiting, since=stuck.shown, members=names)
            return {PUBLISHING: text}
        return {PUBLISHING: CodedText("alarm_block_waits", number=waiting, since=stuck.shown)}

    def _check_member(
        self, probe: Probe, sp: str, seconds_max: float, active: Collection[str], *, has_published: bool
    ) -> dict[str, CodedText]:
        """Check another member: a running node responds at once, and signs new entries within seconds."""
        away = self._began(("away", sp), probe) if sp in probe.away else None
        unsigned = self._unsigned_since(probe, sp)
        is_overdue = unsigned is not None and _has_lasted(unsigned, probe, seconds_max)
        if away is None or is_overdue:
            self._running.discard(sp)
        elif has_published and _has_lasted(away, probe, OUTAGE_SECONDS):  # not its last block, read late
            self._running.add(sp)
        if away is not None and sp in self._running:
            is_due = _has_lasted(away, probe, seconds_max)
            return {NO_ROUTE + sp: CodedText("alarm_member_no_route", sp=sp)} if is_due else {}
        key = MEMBER_SILENT + sp
        if away is not None and (key in active or is_overdue or _has_lasted(away, probe, seconds_max)):
            return {key: CodedText("alarm_member_away", sp=sp, since=away.shown)}
        if unsigned is not None and (is_overdue or (key in active and not has_published)):
            return {key: CodedText("alarm_member_not_signing", sp=sp, since=unsigned.shown)}
        return {}

    def _unsigned_since(self, probe: Probe, sp: str) -> Moment | None:
        """Return since when a member has owed its signature for the same entries; None if it owes none."""
        signed, traffic = probe.progress.signed[sp], probe.progress.traffic
        if signed >= self._unsigned.get(sp, 0):
            self._unsigned[sp] = traffic
        return self._began(("unsigned", sp, self._unsigned[sp]), probe) if signed < traffic else None

    def _began(self, condition: object, probe: Probe, *, restart: bool = False) -> Moment:
        """Record that a condition holds at this probe, and return since when it has held without a break."""
        self._lasting[condition] = probe.at if restart else self._since.get(condition, probe.at)
        return self._lasting[condition]


def _has_lasted(since: Moment, probe: Probe, seconds: float) -> bool:
    return probe.at.seconds - since.seconds >= seconds


async def has_leader(ledger: Ledger) -> bool:
    """Return whether the server that leads the ledger responds now."""
    try:
        await ledger.head()
    except LedgerUnavailableError:
        return False
    return True


async def find_unreachable_members(ledger: Ledger, own: str, members: Iterable[str]) -> frozenset[str]:
    """Return the other members whose nodes do not respond to a request now."""

    async def is_away(sp: str) -> bool:
        try:
            await ledger.ask(sp, _FIRST_ENTRY)
        except LedgerUnavailableError:
            return True
        return False

    others = [sp for sp in members if sp != own]
    found = await asyncio.gather(*map(is_away, others))
    return frozenset(sp for sp, away in zip(others, found, strict=True) if away)


def read_progress(connection: sqlite3.Connection, members: Collection[str]) -> LedgerProgress:
    """Read the progress of these members, and of this node's own blocks."""
    return LedgerProgress(
        traffic=int(read_setting(connection, "traffic") or 0),
        blocks={sp: int(read_setting(connection, f"seq/{sp}") or 0) for sp in members},
        signed={sp: signed_size(connection, sp) for sp in members},
        waiting=next((block.seq for block in list_block_rows(connection)), None),
    )
