"""Route the messages of a custodian that serves several firms through one link.

Each message is stored as an arrival of one firm's client, and the file itself for nobody. So access rights,
the standby's records and the destruction of a day work as if each firm had a link of its own. A message whose
firm is not certain goes back to the link, which keeps it for the provider.

A message that is only about this node's instructions goes to their firm, unless its account is listed only
for another. Any other goes to the one firm that lists all its accounts, unless it cites another firm's
instruction.
"""

import asyncio
import hashlib
import sqlite3
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from enum import StrEnum
from functools import partial
from itertools import islice
from typing import Final

from adapters.format import RoutableMessage
from adapters.link import Arrival, UnroutedError
from canonical.settlement.identifiers import released_instruction
from node.consortium.setup.settings import ClientSettings
from node.core.store.errors import ArchivedDayError
from node.core.store.statements import declare
from node.core.store.store import Store, fetch_all
from node.pipeline.clients.client import Client

MESSAGES_AT_ONCE: Final = 50  # in one job of the writer
MESSAGES_MAX: Final = 10_000  # of a file
_OWNER: Final = "SELECT institution FROM instruction WHERE reference = ?1 OR taken_back = ?1"


class UnroutedReason(StrEnum):
    """The reason why no firm gets a message. It becomes part of a file's name."""

    UNKNOWN = "unknown"
    SEVERAL_FIRMS = "several-firms"
    OTHER_FIRM = "other-firm"
    ARCHIVED_DAY = "archived-day"


async def route_arrival(
    arrival: Arrival,
    clients: Mapping[str, Client],
    store: Store,
    keep: Callable[[Arrival], Awaitable[None]],
    wait: Callable[[str], Awaitable[None]],
) -> None:
    """Store each message of a file for its firm, once. Raises UnroutedError with the rest.

    wait: returns once a client's arrivals would survive this host.
    """
    reader = clients[arrival.client]
    found = islice(reader.format.split_for_routing(arrival.raw), MESSAGES_MAX + 1)
    messages = await asyncio.to_thread(lambda: list(found))
    if arrival.problem is not None or len(messages) > MESSAGES_MAX:
        raise UnroutedError({})
    names = (name for name, _ in reader.settings.link.list_sharing() if name in clients)
    router = _Router([clients[name].settings for name in names])
    file = hashlib.sha256(arrival.origin.encode()).hexdigest()  # its name may be about another firm
    rest, recipients = defaultdict[str, list[bytes]](list), set[str]()
    for first in range(0, len(messages), MESSAGES_AT_ONCE):
        some, routed = messages[first : first + MESSAGES_AT_ONCE], list[Arrival]()
        verdicts = await store.write(partial(router.route_all, messages=some))
        for number, (message, verdict) in enumerate(zip(some, verdicts, strict=True), start=first):
            if isinstance(verdict, UnroutedReason):
                rest[verdict.value].append(message.raw)
            else:
                routed.append(Arrival(verdict.name, f"shared:{file}:{number}", message.raw))
        await asyncio.gather(*map(keep, routed))  # they reach the writer in this order, and share a sync
        recipients.update(one.client for one in routed)
    await asyncio.gather(*map(wait, sorted(recipients)))
    if rest:
        raise UnroutedError({reason: reader.format.join_routable(raws) for reason, raws in rest.items()})


class _Router:
    """Decides which of the clients that share a link may read a message.

    Accounts come from the provider's file, and not from SSIs: a firm could enter another's account there.
    """

    def __init__(self, clients: Sequence[ClientSettings]) -> None:
        self._clients = {one.institution: one for one in clients}
        self._holders = dict[str, set[str]]()
        for client in clients:
            for account in client.safekeeping_accounts:
                self._holders.setdefault(account, set()).add(client.institution)

    def route_all(
        self, connection: sqlite3.Connection, messages: Sequence[RoutableMessage]
    ) -> list[ClientSettings | UnroutedReason]:
        """Return each message's client, or the reason why it has none."""
        return [self._route(connection, one) for one in messages]

    def _route(
        self, connection: sqlite3.Connection, message: RoutableMessage
    ) -> ClientSettings | UnroutedReason:
        try:
            owners = _find_owners(connection, message.subjects | message.references)
        except ArchivedDayError:
            return UnroutedReason.ARCHIVED_DAY
        firms = set(owners.values())
        holders = [self._holders.get(one, set()) for one in message.accounts]

        # The instruction is of a firm that has another link, or was taken off this one.
        if not firms <= self._clients.keys():
            return UnroutedReason.OTHER_FIRM
        if firms and message.subjects <= owners.keys():
            # All of it is about our instructions. An account need not be listed, and may be an omnibus
            # account. But if it is listed only for other firms, the bank may have cited the wrong reference.
            firms = firms.union(*(one for one in holders if one.isdisjoint(firms)))
        elif holders and all(holders):
            # Holdings and transactions of other origin belong to whoever holds their account.
            firms = firms.union(*holders)
        elif len(firms) <= 1:
            # One line of ours does not tell whose the other lines are.
            return UnroutedReason.UNKNOWN
        # A message is never cut, since the stored bytes must be the bank's.
        return self._clients[firms.pop()] if len(firms) == 1 else UnroutedReason.SEVERAL_FIRMS


def _find_owners(connection: sqlite3.Connection, references: frozenset[str]) -> dict[str, str]:
    """Return the firm of each reference that names an instruction, its cancellation or its release."""
    statement = declare(_OWNER, "instruction", text=1)
    return {
        one: lei
        for one in filter(None, references)
        for (lei,) in fetch_all(connection, statement, released_instruction(one))
    }
