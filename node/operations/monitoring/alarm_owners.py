"""End the alarms whose owner does not run on this host.

An alarm is true only while its owner, a role or a task, checks it. So each start and each change of role ends
the alarms of all other owners, and those of kinds that only an earlier release knew. An owner that returns
raises its alarms again if their causes remain.

For example, the active host reports a custodian's link as down, and the standby takes over and delivers. If
the former host kept that alarm, its operator might have the firm instruct a second time by hand.
"""

import sqlite3
from collections.abc import Collection, Iterator
from enum import StrEnum
from functools import partial
from typing import Final

from node.consortium.setup.settings import EmbeddedLedger, NodeSettings
from node.core.store.alarms import active_alarms, clear_alarm
from node.core.store.internal_errors import ALARM_PREFIX
from node.core.store.set_aside import WorkKind, list_failed
from node.core.store.store import Store
from node.operations.monitoring.current_alarms import DEFINITIONS, alarm_kind
from node.pipeline.publishing.host_state import is_following
from node.pipeline.replica.failed_entries import LEDGER_WORK

_STANDBY_WORK: Final = (*LEDGER_WORK, WorkKind.MATCHING)


class Owner(StrEnum):
    """A role or task that raises and ends alarms. alarm_kinds.toml names one for each kind."""

    ACTIVE_HOST = "active host"  # the tasks that serve clients and publish
    EACH_HOST = "each host"  # the tasks of both roles, such as applying the ledger
    HOST_MONITOR = "host monitor"  # with [standby]
    EMBEDDED_SERVER = "embedded server"  # unless the nats-server is external
    ARCHIVING = "archiving"  # with [old_days]


async def end_orphaned_alarms(settings: NodeSettings, store: Store) -> None:
    """End the alarms that nothing will check in the store's present role, before that role's tasks start."""
    for key in store.read(partial(list_orphaned_alarms, settings=settings)):
        await store.write(partial(clear_alarm, key=key))


def list_orphaned_alarms(connection: sqlite3.Connection, settings: NodeSettings) -> list[str]:
    """List the keys of the active alarms whose owner does not run with these settings, in this role."""
    running = set(_iter_running(settings, is_standby=is_following(connection)))
    # Work that an internal error has set aside belongs to the role that can retry it.
    failed = (one.item for one in list_failed(connection))
    serving = {f"{ALARM_PREFIX}{item.id}" for item in failed if item.kind not in _STANDBY_WORK}
    return [one.key for one in active_alarms(connection) if _find_owner(one.key, serving) not in running]


def _iter_running(settings: NodeSettings, *, is_standby: bool) -> Iterator[Owner]:
    yield Owner.EACH_HOST
    if not is_standby:
        yield Owner.ACTIVE_HOST
    if settings.standby is not None:
        yield Owner.HOST_MONITOR
    if isinstance(settings.ledger, EmbeddedLedger):
        yield Owner.EMBEDDED_SERVER
    if settings.old_days is not None:
        yield Owner.ARCHIVING


def _find_owner(key: str, serving: Collection[str]) -> Owner | None:
    """Return the owner of an alarm; None for an unknown kind. serving: further keys of the active role."""
    if key in serving:
        return Owner.ACTIVE_HOST
    kind = DEFINITIONS.get(alarm_kind(key), {})
    parts = (owner for start, owner in kind.get("parts", {}).items() if key.startswith(start))
    name = next(parts, kind.get("owner"))
    return Owner(name) if name is not None else None
