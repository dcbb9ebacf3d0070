"""Which release a node runs, and whether its upgrade is final.

Until it is final, the node keeps the capabilities and matching versions that the previous release announced.
So nobody writes for it what that release would skip, and it can go back. A node that comes from an outdated
release has no way back. Its upgrade is due at once, and waits only for the member's other hosts.

The state is part of the node's announcement, as further names beside its capabilities. Every restore and
every standby thus reads it from the ledger. The previous release announces its own
state after a way back, so a second upgrade starts anew.
"""

import datetime
import re
import sqlite3
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from node.consortium.network.network_file import Network
from node.core.base.version import PREVIOUS_RELEASE, is_earlier, read_release
from node.core.ledger.entry import CapabilitiesEntry, EntryKind, decode_entry
from node.core.store.store import read_setting, save_setting
from node.pipeline.publishing import capabilities
from node.pipeline.publishing.capabilities import may_be_skipped, read_names, record_capabilities
from node.pipeline.publishing.outbox import find_last_queued, queue_public

OPEN_BUSINESS_DAYS: Final = 5
_RELEASE: Final = re.compile(r"release-(\d+)-(\d+)-(\d+)")
_PENDING: Final = "pending-"  # with the last open day
_NO_WAY_BACK: Final = datetime.date.min  # as the last open day
_HELD: Final = "upgrade-held"
_GONE: Final = "gone-"
_LAST: Final = "upgrade/"
"""The setting with a node's last announcement of this release. Earlier releases leave it alone."""
_SATURDAY: Final = 5


@dataclass(frozen=True, slots=True)
class UpgradeState:
    """The state of a node's upgrade to this release.

    last_open_day: after it, the upgrade becomes final by itself; None if it is final. is_held: the operator
    has said to wait. gone: the silent hosts that no longer count.
    """

    last_open_day: datetime.date | None = None
    is_held: bool = False
    gone: frozenset[str] = frozenset()

    @property
    def is_final(self) -> bool:
        """Whether the node announces all that this release can do."""
        return self.last_open_day is None

    @property
    def has_way_back(self) -> bool:
        """Whether the upgrade is pending, and began on the previous release once that was final."""
        return self.last_open_day not in (None, _NO_WAY_BACK)

    @property
    def entry(self) -> CapabilitiesEntry:
        """The announcement of this state."""
        names = [*capabilities.PREVIOUS_NAMES, f"release-{read_release().replace('.', '-')}"]
        if self.is_final:
            names += [one.name for one in capabilities.CAPABILITIES]
        else:
            names.append(f"{_PENDING}{self.last_open_day}")
        names += [_HELD] if self.is_held else []
        return CapabilitiesEntry(tuple(sorted([*names, *(_GONE + host for host in self.gone)])))


FINAL: Final = UpgradeState()


def is_final(connection: sqlite3.Connection, sp: str) -> bool:
    """Return whether this node's upgrade is final, even if the announcement is still in its outbox."""
    return (upgrade := read_upgrade(connection, sp)) is not None and upgrade.is_final


def read_upgrade(connection: sqlite3.Connection, sp: str) -> UpgradeState | None:
    """Return this node's state, with what it has queued; None if it has yet to announce this release."""
    last, names = _read_last(connection, sp), read_names(connection, sp)
    upgrade = last if names is None else _parse(names)  # new matching versions void an announcement
    if upgrade is None or not upgrade.is_final:
        upgrade = _read_queued(connection) or upgrade
    if upgrade is not None and not upgrade.is_final and last is not None and last.is_held:
        return replace(upgrade, is_held=True)  # also after a way back, and a second upgrade
    return upgrade


def begin_upgrade(connection: sqlite3.Connection, sp: str, last_open_day: datetime.date) -> UpgradeState:
    """Return the first state of a node that has run another release."""
    if has_finalized(connection, sp):
        return FINAL  # it has come back from a later release
    if not runs_supported_release(connection, sp):
        return UpgradeState(_NO_WAY_BACK)
    last = _read_last(connection, sp)
    return UpgradeState(last_open_day, is_held=last is not None and last.is_held)


def runs_supported_release(connection: sqlite3.Connection, sp: str) -> bool:
    """Return whether all hosts of a node have what the previous release has once it is final."""
    names = read_names(connection, sp) or ()
    release = _find_release(names)
    if release == PREVIOUS_RELEASE:
        return not is_pending(connection, sp)
    # Without a way back, an upgrade is pending only while a standby or added node may run the former release.
    return not is_earlier(release, PREVIOUS_RELEASE) and f"{_PENDING}{_NO_WAY_BACK}" not in names


def find_last_open_day(network: Network, today: datetime.date) -> datetime.date:
    """Return the fifth business day after today, by the markets of the network's time zone or by weekdays."""
    names = {market.calendar for market in network.markets if market.time_zone == network.time_zone}
    calendars = [calendar for calendar in network.calendars if calendar.name in names]
    day, left = today, OPEN_BUSINESS_DAYS
    while left:
        day += datetime.timedelta(days=1)
        known = [calendar.is_open(day) for calendar in calendars if calendar.covers(day)]
        left -= any(known) if known else day.weekday() < _SATURDAY
    return day


def announce_upgrade(
    connection: sqlite3.Connection, sp: str, upgrade: UpgradeState, others: Iterable[str] = ()
) -> None:
    """Queue this node's announcement if it has changed, or if one of the others may have skipped it."""
    if (queued := _read_queued(connection)) is not None:
        is_known = queued == upgrade
    else:
        is_known = is_announced(connection, sp, upgrade) and not may_be_skipped(connection, sp, others)
    if not is_known:
        queue_public(connection, upgrade.entry)


def is_announced(connection: sqlite3.Connection, sp: str, upgrade: UpgradeState) -> bool:
    """Return whether the ledger has this state of a node."""
    return read_names(connection, sp) == upgrade.entry.names


def record_announcement(
    connection: sqlite3.Connection, sp: str, position: int, entry: CapabilitiesEntry, *, has_run: bool
) -> None:
    """Apply a node's announcement. has_run: it has run before, perhaps with another release."""
    upgrade = _parse(entry.names)
    if upgrade is not None and not upgrade.is_final and is_announced(connection, sp, FINAL):
        return  # a restored backup has published its outbox again
    was_outdated = has_run and not runs_supported_release(connection, sp)
    record_capabilities(connection, sp, position, entry, was_outdated=was_outdated)
    if upgrade is not None:
        was_held = not upgrade.is_final and (last := _read_last(connection, sp)) is not None and last.is_held
        kept = replace(upgrade, is_held=upgrade.is_held or was_held)
        save_setting(connection, _LAST + sp, " ".join(kept.entry.names))


def read_node_release(connection: sqlite3.Connection, sp: str) -> str | None:
    """Return the release that a node has announced; None if it has stated no number."""
    return _find_release(read_names(connection, sp) or ())


def is_pending(connection: sqlite3.Connection, sp: str) -> bool:
    """Return whether a node has announced an upgrade, to any release, that is not final."""
    return any(name.startswith(_PENDING) for name in read_names(connection, sp) or ())


def has_finalized(connection: sqlite3.Connection, sp: str) -> bool:
    """Return whether a node has announced a final upgrade to this release or a later one."""
    names = read_names(connection, sp) or ()
    if (upgrade := _parse(names)) is not None:
        return upgrade.is_final
    return is_earlier(read_release(), _find_release(names) or "0")


def _read_last(connection: sqlite3.Connection, sp: str) -> UpgradeState | None:
    return _parse((read_setting(connection, _LAST + sp) or "").split())


def _read_queued(connection: sqlite3.Connection) -> UpgradeState | None:
    raw = find_last_queued(connection, EntryKind.CAPABILITIES)
    entry = decode_entry(raw) if raw is not None else None
    return _parse(entry.names) if isinstance(entry, CapabilitiesEntry) else None


def _parse(names: Collection[str]) -> UpgradeState | None:
    """Read an announcement; None if it is that of another release."""
    if _find_release(names) != read_release():
        return None
    last_open_day = None
    for name in (one for one in names if one.startswith(_PENDING)):
        last_open_day = datetime.date.max  # another member's fault must not stop this node
        with suppress(ValueError):
            last_open_day = datetime.date.fromisoformat(name.removeprefix(_PENDING))
    gone = frozenset(name.removeprefix(_GONE) for name in names if name.startswith(_GONE))
    return UpgradeState(last_open_day, _HELD in names, gone)


def _find_release(names: Iterable[str]) -> str | None:
    return next((".".join(found.groups()) for name in names if (found := _RELEASE.fullmatch(name))), None)
