"""Make this node's upgrade final: on the operator's command, or by itself after five business days.

Neither happens while another host of the member could still act with an earlier release. An added node
follows its owner. See node.pipeline.publishing.upgrade_state for the state.
"""

import asyncio
import sqlite3
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

import structlog
from pydantic import ValidationError

from adapters.messages import CodedText
from node.consortium.setup.settings import NodeSettings
from node.core.base.version import UNNUMBERED, is_earlier, read_release
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.alarms import sync_alarms
from node.core.store.store import Store
from node.daemon.host_monitor import HostReport, host_address
from node.daemon.reload import OperatorResult
from node.operations.monitoring.connectivity import find_unreachable_members
from node.pipeline.publishing.host_state import has_standby
from node.pipeline.publishing.upgrade_state import (
    FINAL,
    UpgradeState,
    announce_upgrade,
    has_finalized,
    is_announced,
    read_node_release,
    read_upgrade,
)
from node.pipeline.replica.assembly import business_date
from node.pipeline.replica.entry_applier import EntryHandlers
from node.reporting.inspection.upgrade_status import AwaitedHost, save_awaited_hosts

POLL_SECONDS = 2.0
LEDGER_SECONDS = 20.0  # within the time that a command waits for the node
_LOOK_SECONDS = 0.1
_STANDBY = "standby"
_ALARM = "upgrade/"
_GONE = "{host} no longer counts. Upgrade it before it runs again, or it can send wrong instructions"

log = structlog.get_logger(__name__)


class UpgradeFinalizer:
    """Decides on the active host when the upgrade is final. queued: set to wake the publisher."""

    def __init__(
        self,
        settings: NodeSettings,
        handlers: EntryHandlers,
        store: Store,
        ledger: Ledger,
        caught_up: asyncio.Event,
        queued: asyncio.Event,
    ) -> None:
        self._sp, self._has_standby = settings.sp, settings.standby is not None
        self._handlers, self._state = handlers, handlers.network_state
        self._store, self._ledger = store, ledger
        self._caught_up, self._queued = caught_up, queued
        self._standby_names = dict[str, str]()  # by node, as last reported
        self._turn = asyncio.Lock()

    async def run(self) -> None:
        """Watch the member's hosts, and finalize the upgrade when it is due. Returns once it is final."""
        await self._caught_up.wait()
        while True:
            async with self._turn:
                upgrade = await self._store.write(self._read)
                self._queued.set()
                if upgrade is not None:
                    hosts = {} if upgrade.is_final else await self._find_outdated_hosts()
                    upgrade = await self._store.write(partial(self._review, upgrade=upgrade, hosts=hosts))
                    self._queued.set()
            if upgrade is not None and upgrade.is_final:
                return
            await asyncio.sleep(POLL_SECONDS)

    async def decide(self, gone: Collection[str], *, is_final: bool) -> OperatorResult:
        """Carry out `yakujo node finalize`: finalize or wait. gone: the names of silent hosts."""
        async with self._turn:
            upgrade = await self._store.write(self._read) if self._caught_up.is_set() else None
            if upgrade is None:
                text = "this node is not a member, or is still reading the ledger: see `yakujo status`"
                return OperatorResult(refused=(text,))
            if upgrade.is_final and not is_final:
                return OperatorResult(refused=(f"the upgrade to {read_release()} is already final",))
            if upgrade.is_final:
                return await self._confirm(upgrade, ())
            hosts = await self._find_outdated_hosts()
            if refusals := self._check_command(gone, hosts, is_final=is_final):
                return OperatorResult(refused=refusals)
            named = {key for key, host in hosts.items() if self._list_names(key, host) & {*gone}}
            upgrade = replace(upgrade, gone=upgrade.gone | named, is_held=upgrade.is_held or not is_final)
            review = partial(self._review, upgrade=upgrade, hosts=hosts, is_ordered=is_final)
            upgrade = await self._store.write(review)
            is_blocked = is_final and not upgrade.is_final
            result = await self._confirm(upgrade, _list_awaited(upgrade, hosts) if is_blocked else ())
            warnings = [_GONE.format(host=name) for name in gone if result.done]
            return result.model_copy(update={"done": (*result.done, *warnings)})

    def _read(self, connection: sqlite3.Connection) -> UpgradeState | None:
        self._handlers.own.announcements.announce(connection)
        return read_upgrade(connection, self._sp) if self._state.is_member(self._sp) else None

    async def _find_outdated_hosts(self) -> dict[str, AwaitedHost]:
        """Ask the standbys and added nodes; return those that are silent or run an earlier release."""
        added = [node.sp for node in self._state.now.added_nodes if node.owner == self._sp]
        silent = await find_unreachable_members(self._ledger, self._sp, added)
        found = dict[str, AwaitedHost]()
        for sp in added:
            release = self._store.read(partial(read_node_release, sp=sp))
            if sp in silent or is_earlier(release, read_release()):
                found[f"node-{sp}"] = AwaitedHost(
                    host=sp, release=None if sp in silent else release or UNNUMBERED
                )
        nodes = (self._sp, *added)
        for sp, host in zip(nodes, await asyncio.gather(*map(self._ask_standby, nodes)), strict=True):
            if host is not None:
                found[f"{_STANDBY}-{sp}"] = host
        return found

    async def _ask_standby(self, sp: str) -> AwaitedHost | None:
        """Return a node's standby if it is silent or runs an earlier release."""
        report = None
        with suppress(LedgerUnavailableError, ValidationError):
            report = HostReport.model_validate_json(
                await self._ledger.ask(host_address(sp, is_standby=True), b"")
            )
        prefix = "" if sp == self._sp else f"{sp}/"
        if report is None:
            is_expected = (sp == self._sp and self._has_standby) or self._store.read(
                partial(has_standby, sp=sp)
            )
            name = prefix + self._standby_names.get(sp, _STANDBY)
            return AwaitedHost(host=name, release=None) if is_expected else None
        self._standby_names[sp] = report.host
        if is_earlier(report.release, read_release()):
            return AwaitedHost(host=prefix + report.host, release=report.release or UNNUMBERED)
        return None

    def _list_names(self, key: str, host: AwaitedHost) -> set[str]:
        """List the names by which an operator may declare a host gone; none if it responds."""
        if host.release is not None:
            return set()
        return {host.host, _STANDBY} if key == f"{_STANDBY}-{self._sp}" else {host.host}

    def _check_command(
        self, gone: Collection[str], hosts: dict[str, AwaitedHost], *, is_final: bool
    ) -> tuple[str, ...]:
        """Return the reasons to reject a command, which then changes nothing."""
        owner = self._state.provider_of(self._sp)
        if owner != self._sp and not (is_final and self._store.read(partial(has_finalized, sp=owner))):
            return (f"an added node follows its owner: run the command at {owner}",)
        known = {name for key, host in hosts.items() for name in self._list_names(key, host)}
        silent = ", ".join(host.host for host in hosts.values() if host.release is None) or "none"
        return tuple(
            f"--gone {name}: no silent host has this name. Silent hosts: {silent}"
            for name in gone
            if name not in known
        )

    def _review(
        self,
        connection: sqlite3.Connection,
        upgrade: UpgradeState,
        hosts: dict[str, AwaitedHost],
        *,
        is_ordered: bool = False,
    ) -> UpgradeState:
        """Announce the next state, and return it. is_ordered: the operator wants the upgrade final now."""
        # A host that responds again is no longer gone.
        silent = {key for key, host in hosts.items() if host.release is None}
        upgrade = replace(upgrade, gone=upgrade.gone & silent)
        awaited, is_due = _list_awaited(upgrade, hosts), self._is_due(connection, upgrade)
        if not upgrade.is_final and (is_ordered or is_due) and not awaited:
            log.warning("upgrade_finalized", release=read_release(), by_operator=is_ordered)
            upgrade = FINAL
        announce_upgrade(connection, self._sp, upgrade)
        if upgrade.is_final:
            self._handlers.own.announcements.announce_versions(
                connection, self._handlers.deferral.versions.ids
            )
        save_awaited_hosts(connection, awaited)
        names = ", ".join(host.host for host in awaited)
        alarm = CodedText("alarm_upgrade_blocked", release=read_release(), hosts=names)
        sync_alarms(connection, _ALARM, {f"{_ALARM}blocked": alarm} if is_due and awaited else {})
        return upgrade

    def _is_due(self, connection: sqlite3.Connection, upgrade: UpgradeState) -> bool:
        """Return whether the upgrade is to become final without a command."""
        if (owner := self._state.provider_of(self._sp)) != self._sp:
            return has_finalized(connection, owner)
        # It has come from an outdated release, and suspends all nodes until it is final.
        if not upgrade.has_way_back:
            return not upgrade.is_final
        if upgrade.is_held or upgrade.last_open_day is None:
            return False
        return business_date(self._state.genesis) > upgrade.last_open_day

    async def _confirm(self, upgrade: UpgradeState, awaited: Sequence[AwaitedHost]) -> OperatorResult:
        """Wait until the ledger has a state, and describe it. awaited: the hosts that have prevented more."""
        self._queued.set()
        try:
            async with asyncio.timeout(LEDGER_SECONDS):
                while not await self._store.write(partial(self._is_published, upgrade=upgrade)):  # noqa: ASYNC110 - the store has no event
                    await asyncio.sleep(_LOOK_SECONDS)
        except TimeoutError:
            text = "the ledger did not respond, but the command will take effect: see `yakujo status`"
            return OperatorResult(refused=(text,))
        if awaited:
            return OperatorResult(refused=tuple(f"host {host.remedy}" for host in awaited))
        if upgrade.is_final:
            return OperatorResult(done=(f"the upgrade to {read_release()} is final",))
        return OperatorResult(done=(f"the upgrade to {read_release()} waits for `yakujo node finalize`",))

    def _is_published(self, connection: sqlite3.Connection, upgrade: UpgradeState) -> bool:
        has_versions = self._state.installed.get(self._sp) == self._handlers.deferral.versions.ids
        return is_announced(connection, self._sp, upgrade) and (has_versions or not upgrade.is_final)


def _list_awaited(upgrade: UpgradeState, hosts: dict[str, AwaitedHost]) -> list[AwaitedHost]:
    return [host for key, host in hosts.items() if key not in upgrade.gone]
