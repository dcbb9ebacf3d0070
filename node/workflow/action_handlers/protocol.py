"""The requests and responses between the page's process and the node's action handlers.

A handler checks the user's rights and the current state itself: the caller has only authenticated the user.
"""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, closing, contextmanager
from dataclasses import dataclass, field
from enum import StrEnum
from types import MappingProxyType
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from adapters.link import Receive
from node.consortium.network.network_file import Network
from node.consortium.setup.page_settings import Act
from node.consortium.setup.settings import NodeSettings
from node.core.base.identity import is_desk_login, own_login
from node.core.base.output_model import OutputModel
from node.core.keys.keyring import KeyRing
from node.core.store.store import STORE_FILE, Store, read_store
from node.pipeline.preview.previewer import Previewer
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.inspection.store_reader import KnownRules, StoreReader
from node.workflow.users.user import User

PREVIEWED = "previewed"  # the argument, and the form field, with the digest of the preview that a user saw
LOCK_SECONDS = 12.0  # shorter than the page's request timeout
REQUEST_BYTES_MAX = 2 * 1024 * 1024  # the largest form, with each byte escaped for JSON


class ActionRequest(OutputModel):
    """A user's request to the node. number: pairs it with its response. person: the sign-in name.

    about: the handler's name. what: the handler's arguments, as JSON types.
    """

    number: int
    person: str
    about: str
    what: Mapping[str, Any]


class ActionStatus(StrEnum):
    """The status of a user's request."""

    DONE = "done"
    CHANGED = "changed"  # the trade, or the request's effect, changed after the user saw it
    FORBIDDEN = "forbidden"
    PROPOSED = "proposed"  # it waits for a colleague's approval
    LATER = "later"  # the node is unavailable; retry
    BACKLOG = "backlog"  # nothing was done, as the firm's earlier messages are still unread; retry
    BAD_REASON = "bad_reason"  # the reason is missing, too long, or not taken by this action
    BOTH_SIDES = "both_sides"  # the user works for the counterparty too, so a colleague has to do it


class ActionResponse(NamedTuple):
    """An action handler's response: the status, and in `more` details for the page as JSON types."""

    status: ActionStatus
    more: Mapping[str, Any] = MappingProxyType({})


class ResponseEnvelope(NamedTuple):
    """A handler's response with its request's number, as sent to the page's process."""

    number: int
    status: ActionStatus
    more: dict[str, Any]


class LockScope(StrEnum):
    """A kind of request that is handled one at a time for each firm. Firms share no lock."""

    TRADES = "trades"
    NOTES = "notes"
    DETAILS = "details"
    PEOPLE = "people"


class LockTimeoutError(Exception):
    """A request timed out waiting for the lock that the firm's earlier requests hold."""


@dataclass(frozen=True, slots=True)
class HandlerContext:
    """The node's services that action handlers use.

    receive: accepts a message as from any link. store: the writer. queued: set it after adding to the outbox.
    ring: the node's keys; without it, a handler that needs them loads them.
    completions: tasks that wait for an approval to reach the ledger, by firm and proposal.
    approval_locks: keep those tasks in order, by firm and ISIN.
    behind: the firm's senders that have unread messages from before the request.
    """

    settings: NodeSettings
    network: Network
    receive: Receive
    store: Store
    queued: asyncio.Event
    rules: KnownRules = field(default=dict)
    ring: KeyRing | None = None
    previewer: Previewer | None = None
    behind: frozenset[str] = frozenset()
    locks: defaultdict[tuple[str, LockScope], asyncio.Lock] = field(
        default_factory=lambda: defaultdict(asyncio.Lock)
    )
    completions: dict[tuple[str, str], asyncio.Task[UserAction | None]] = field(default_factory=dict)
    approval_locks: WeakValueDictionary[tuple[str, str | None], asyncio.Lock] = field(
        default_factory=WeakValueDictionary
    )

    @asynccontextmanager
    async def lock(self, person: User, scope: LockScope) -> AsyncIterator[None]:
        """Hold the lock of a user's firm for a request, and a desk user's own, who may act for two at once.

        Raises LockTimeoutError, so that no request is carried out long after.
        """
        own = [own_login(person.name)] if is_desk_login(person.name) else []
        async with AsyncExitStack() as held:
            try:
                async with asyncio.timeout(LOCK_SECONDS):
                    for owner in (*own, person.rights.institution):
                        await held.enter_async_context(self.locks[owner, scope])
            except TimeoutError as error:
                raise LockTimeoutError from error
            yield

    @contextmanager
    def view(self) -> Iterator[StoreReader]:
        """Open a read snapshot of the store for the calling thread."""
        with closing(read_store(self.settings.data_folder / STORE_FILE)) as connection:
            connection.execute("BEGIN")
            yield StoreReader(self.settings, self.network, connection, self.rules)


ActionHandler = Callable[[HandlerContext, User, Mapping[str, Any]], Awaitable[ActionResponse]]


def request_action(trade: str, name: str, act: Act) -> tuple[str, dict[str, str]]:
    """Return handler and arguments for an action's preview. The reason for a dispute has yet to be typed."""
    return "act", {"trade": trade, "offer": name, "reason": "?" if act is Act.DISPUTE else ""}


def request_approval(proposal: str) -> tuple[str, dict[str, str]]:
    """Return handler and arguments of a proposal's approval."""
    return "answer", {"proposal": proposal, "approves": "Y"}
