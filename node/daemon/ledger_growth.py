"""Make the node's nats-server and the ledger's replicas follow the membership.

Two voting servers would stop whenever either fails. So an invited SP's server only routes until the SP is one
of at least three members. Once all members' servers can store the stream, NATS copies it to three of them.
An added node is no member here, so its server only ever routes.
Each step follows from the present state, so a node that is killed continues where it was.
"""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import structlog
from pydantic import ValidationError

from node.consortium.nats.jetstream import JetStreamLedger
from node.consortium.nats.local_feed import holds_stream
from node.consortium.nats.monitoring import count_voting_servers
from node.consortium.nats.redundancy import count_failures_survived
from node.consortium.nats.stream_settings import GROWN_REPLICAS
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import EmbeddedLedger
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.consortium.watchdog.server_snapshot import missing_members
from node.core.ledger.ledger import LedgerUnavailableError
from node.core.store.store import Store
from node.daemon.added_routes import AddedNodeRoutes
from node.daemon.route_tls import RouteTlsManager
from node.operations.governance.candidates import ServerReport, report_address
from node.pipeline.replica.ledger_head import read_ledger_head

POLL_SECONDS = 2.0

log = structlog.get_logger(__name__)


class LedgerGrowth:
    """Tracks the ledger's redundancy, and raises it. routes: None for an external server, which is only read.

    replicas, failures_survived: as in WatchdogState. stored_replicas: the count by this node's files.
    """

    def __init__(self, ledger: JetStreamLedger, routes: RouteTlsManager | None, stored_replicas: int) -> None:
        self._is_replicated = stored_replicas > 1
        self._ledger = ledger
        self._routes = routes
        self._added: AddedNodeRoutes | None = None
        self.replicas: int | None = None
        self.failures_survived: int | None = None

    def is_unreplicated(self) -> bool:
        """Return whether the loss of one host could still lose blocks."""
        return not self._is_replicated

    async def run(self, state: NetworkState, store: Store, caught_up: asyncio.Event) -> None:
        """After catching up, report this server to the members and take the due steps, until cancelled."""
        await caught_up.wait()
        trouble = ""
        async with asyncio.TaskGroup() as group:
            if self._routes is not None:
                group.create_task(self._respond(self._routes, store), name="server report")
                self._added = AddedNodeRoutes(self._routes.settings.sp, self._ledger, state)
                group.create_task(self._added.run(), name="added nodes' routes")
            while True:
                try:
                    await self._step(state)
                except (LedgerUnavailableError, ValidationError, OSError) as error:
                    if trouble != str(error):
                        log.info("ledger_server_change_deferred", reason=str(error))
                    trouble = str(error)
                await asyncio.sleep(POLL_SECONDS)

    async def _measure(self, members: Sequence[str]) -> Mapping[str, Any] | None:
        """Update the figures, and return the stream's STREAM.INFO; None if no leader responds."""
        try:
            info = await self._ledger.stream_info()
        except LedgerUnavailableError:
            self.replicas, self.failures_survived = None, 0  # the ledger may have stopped already
            return None
        replicas = int(info["config"]["num_replicas"])
        self._is_replicated |= replicas > 1 and not (info.get("cluster") or {}).get("desired")
        servers, away = replicas, tuple[str, ...]()
        if self._routes is not None and replicas > 1:
            server = self._routes.server
            away = await missing_members(server.monitoring, tuple(members), server.settings.name)
            servers = await count_voting_servers(server.monitoring) or len(members)
            away += ("a former member's",) * (servers - len(members))
        self.replicas, self.failures_survived = replicas, count_failures_survived(info, servers, away)
        return info

    async def _respond(self, routes: RouteTlsManager, store: Store) -> None:
        async def report(_: bytes) -> bytes:
            server = routes.server
            found = ServerReport(
                address=server.settings.address,
                signing_keys=routes.own_keys,
                sequence=store.read(read_ledger_head).sequence,
                can_store=server.ready and await count_voting_servers(server.monitoring) > 0,
            )
            return found.model_dump_json().encode()

        await self._ledger.answer(report_address(routes.server.settings.name), report)

    async def _step(self, state: NetworkState) -> None:
        members = [member.sp for member in state.now.members]
        info, routes = await self._measure(members), self._routes
        if routes is None or not routes.server.ready:
            return
        server, chosen = routes.server.settings, routes.settings.ledger
        assert isinstance(chosen, EmbeddedLedger), "only an embedded server has a route manager"
        learned = self._added.routes if self._added is not None else ()
        wanted = (*chosen.routes, *(one for one in learned if one not in chosen.routes))
        if wanted != server.routes:
            await routes.reconfigure(replace(server, routes=wanted, cluster_host=chosen.host))
        elif info is None or server.name not in members or len(members) < GROWN_REPLICAS:
            return
        elif not server.has_replica:
            await self._add_store(routes, info, members)
        elif self.replicas == 1 and state.genesis.lone_founder and holds_stream(info, server.name):
            await self._add_replicas(members, routes.server.monitoring)

    async def _add_store(self, routes: RouteTlsManager, info: Mapping[str, Any], members: list[str]) -> None:
        """Restart the server with a store.

        Beside a single replica, servers do so in turn: two empty ones could outvote the one with the ledger.
        """
        server = routes.server.settings
        if self.replicas == 1 and await self._find_next_store(members) != server.name:
            return
        if not holds_stream(info, server.name):  # else its store is lost, which the start check repairs
            files = NatsStoreFiles(server.directory, info["config"]["name"])
            files.root.mkdir(mode=0o700, parents=True, exist_ok=True)
        await routes.reconfigure(replace(server, has_replica=True))

    async def _add_replicas(self, members: Sequence[str], monitoring: str) -> None:
        """Raise the count if exactly the members' servers could get a replica."""
        is_ready = await self._find_next_store(members) is None
        if is_ready and await count_voting_servers(monitoring) == len(members):
            await self._ledger.set_replicas(GROWN_REPLICAS)
            log.info("ledger_replicas_added", replicas=GROWN_REPLICAS)

    async def _find_next_store(self, members: Sequence[str]) -> str | None:
        """Return the first member whose server cannot take a replica yet.

        Raises LedgerUnavailableError unless all report. An older release, which rejects growth, does not.
        """
        reports = {sp: await self._ledger.ask(report_address(sp), b"") for sp in members}
        return next(
            (sp for sp in members if not ServerReport.model_validate_json(reports[sp]).can_store), None
        )
