"""Detect members whose nodes do not respond, or do not sign checkpoints for new entries.

A running node responds at once, and signs within seconds.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Collection, Iterable
from typing import NamedTuple

from adapters.messages import CodedText
from node.core.base import cbor
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.alarms import is_alarm_active
from node.core.store.store import read_setting
from node.pipeline.replica.checkpoints import signed_size

_FIRST_ENTRY = cbor.encode([0, 0, 1])  # a query that every node answers: node.pipeline.replica.divergence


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


class _Silence(NamedTuple):
    """size: the ledger size that the member has yet to sign. since, shown: when this was noticed."""

    size: int
    since: float
    shown: str


class SilentMemberDetector:
    """Detector of members that stop responding or signing. sp: this node's. seconds: a monotonic clock."""

    def __init__(self, sp: str, seconds: Callable[[], float]) -> None:
        self._sp = sp
        self._seconds = seconds
        self._silent: dict[str, _Silence] = {}

    def check(
        self,
        connection: sqlite3.Connection,
        members: Iterable[str],
        away: Collection[str],
        shown: str,
        seconds_max: float,
    ) -> dict[str, CodedText]:
        """Return alarm texts, by key, for members silent over `seconds_max`. away: unreachable members.

        shown: the current time as text. An alarm stays until the member is back, even across restarts.
        """
        traffic, now = int(read_setting(connection, "traffic") or 0), self._seconds()
        before, self._silent = self._silent, {}
        for sp in members:
            signed = signed_size(connection, sp)
            if sp != self._sp and (sp in away or signed < traffic):
                known = before.get(sp)
                goes_on = known is not None and (sp in away or signed < known.size)
                self._silent[sp] = known if known and goes_on else _Silence(traffic, now, shown)
        abouts = {f"member silent/{sp}": (sp, silence) for sp, silence in self._silent.items()}
        return {
            about: CodedText(
                "alarm_member_away" if sp in away else "alarm_member_not_signing", sp=sp, since=silence.shown
            )
            for about, (sp, silence) in abouts.items()
            if now - silence.since > seconds_max or is_alarm_active(connection, about)
        }
