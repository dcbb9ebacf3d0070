"""Give a provider's added nodes routes to each other: NATS forwards a message over one route only.

No settings list these addresses, because a nats-server that stores the ledger derives its quorum from the
number of its routes. The owner reaches all its nodes, so it collects their addresses and tells them.
"""

import asyncio
from contextlib import suppress
from typing import Final

import structlog
from pydantic import TypeAdapter, ValidationError

from node.consortium.nats.jetstream import JetStreamLedger
from node.consortium.network.network_file import Member
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import ClusterAddress
from node.consortium.setup.lone_network import is_wildcard
from node.core.ledger.ledger import LedgerUnavailableError
from node.operations.governance.candidates import ServerReport, report_address

POLL_SECONDS: Final = 5.0

_ADDRESSES: Final = TypeAdapter(dict[str, ClusterAddress])

log = structlog.get_logger(__name__)


class AddedNodeRoutes:
    """Tracks the cluster addresses of one provider's added nodes, on the owner and on each of them."""

    def __init__(self, sp: str, ledger: JetStreamLedger, state: NetworkState) -> None:
        self._sp = sp
        self._ledger = ledger
        self._state = state
        self._addresses = dict[str, str]()

    @property
    def routes(self) -> tuple[str, ...]:
        """The addresses that this node's server calls in addition to its settings; none on a member."""
        if self._state.provider_of(self._sp) == self._sp:
            return ()
        return tuple(self._addresses[one.sp] for one in self._list_others() if one.sp in self._addresses)

    async def run(self) -> None:
        """Keep the addresses current until cancelled. The last known one stays while a node is down."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._ledger.answer(f"{self._sp}_nodes", self._list_addresses))
            while True:
                if (owner := self._state.provider_of(self._sp)) == self._sp:
                    await asyncio.gather(*map(self._ask_node, self._list_others()))
                elif self._list_others():
                    await self._ask_owner(owner)
                await asyncio.sleep(POLL_SECONDS)

    async def _list_addresses(self, _: bytes) -> bytes:
        return _ADDRESSES.dump_json(self._addresses)

    def _list_others(self) -> list[Member]:
        owner = self._state.provider_of(self._sp)
        return [one for one in self._state.public.added_nodes if one.owner == owner and one.sp != self._sp]

    async def _ask_node(self, node: Member) -> None:
        with suppress(LedgerUnavailableError):  # the alarm `member silent` reports a node that is down
            raw = await self._ledger.ask(report_address(node.sp), b"")
            try:
                report = ServerReport.model_validate_json(raw)
            except ValidationError:
                log.warning("added_node_address_invalid", node=node.sp)
                return
            if node.signing_key in report.signing_keys and not is_wildcard(report.address.rpartition(":")[0]):
                self._addresses[node.sp] = report.address

    async def _ask_owner(self, owner: str) -> None:
        with suppress(LedgerUnavailableError):  # it is down, or runs an earlier release
            raw = await self._ledger.ask(f"{owner}_nodes", b"")
            try:
                self._addresses |= _ADDRESSES.validate_json(raw)
            except ValidationError:
                log.warning("added_node_address_invalid", node=owner)
