"""A week's outages: a custodian's links go down, or a node is stopped and started again."""

import re
from collections.abc import Awaitable, Callable
from functools import partial
from itertools import count

from scenes.nodes.memory_link import MemoryLink
from week_provider import Network
from week_traffic import Outage

from adapters.link import ClientUnreachableError, Delivery

Event = Callable[[], Awaitable[None]]


class WeekLinks:
    """The links between the providers and their clients. A client keeps what it cannot send."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self._down: set[str] = set()  # the subjects of the present outages
        self._kept: list[Event] = []
        self._origins = count(1)
        for provider in network.providers:
            provider.link.refuses = partial(self._refuse, provider.link)

    async def deliver(self, client: str, raw: bytes, file_name: str = "") -> None:
        """Hand a client's message to its provider, now or at the end of an outage."""
        provider = self.network.get_provider(client)
        if provider.sp in self._down or self._is_bank_down(rb"\{2:O5\d{12}", raw):
            self._kept.append(partial(self.deliver, client, raw, file_name))
        else:
            await provider.deliver(client, str(next(self._origins)), raw, file_name)

    async def begin(self, outage: Outage) -> None:
        """Cut a custodian's links, or stop a node."""
        self._down.add(outage.subject)
        for provider in (one for one in self.network.providers if one.sp == outage.subject):
            await provider.stop()

    async def end(self, outage: Outage) -> None:
        """End an outage, and deliver what the clients have kept."""
        self._down.remove(outage.subject)
        for provider in self.network.providers:
            provider.link.away.clear()
            if provider.sp == outage.subject:
                await provider.start()
        kept, self._kept = self._kept, []
        for deliver in kept:
            await deliver()

    def _refuse(self, link: MemoryLink, delivery: Delivery) -> None:
        if self._is_bank_down(rb"\{2:I54\d", delivery.raw):
            link.away.add(delivery.client)
            raise ClientUnreachableError(delivery.client)

    def _is_bank_down(self, header: bytes, raw: bytes) -> bool:
        """Return whether the BIC behind a part of an MT header is that of a custodian without links."""
        banks = re.findall(header + rb"(\w{8})", raw)
        return any(subject[:8].encode() in banks for subject in self._down)
