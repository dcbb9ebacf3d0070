"""The FIX link: the daemon's side of the FIX engines, which run as child processes.

    link = FixLink(sessions, state_dir)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(link.run(receive))
        ...
        await link.send(delivery)

An incoming message counts as received only after `receive` returns; otherwise the client's engine resends it,
with the same origin. An outgoing message enters the session once per delivery id, even across crashes. A dead
child is replaced and resumes from its store.

quickfix cannot add a session while running, so one child serves the initial sessions and another is started
for each change. A child with no sessions left exits.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from pathlib import Path

import structlog

from adapters.errors import YakujoError
from adapters.link import (
    ClientUnreachableError,
    Delivery,
    Receive,
    RefusedLogon,
    RejectionHandler,
    SessionCommandError,
    SessionStatus,
)
from adapters.links.fix.child import EngineChild, EngineReject, FixSessionCounters
from adapters.links.fix.frames import FREE
from adapters.links.fix.logon_diagnosis import list_gap_faults, list_reset_faults
from adapters.links.fix.proxy import FixProxy
from adapters.links.fix.settings import FixLinkSettings, FixSession, check_sessions
from adapters.links.fix.store import locate_store, read_next_numbers

MESSAGE_BYTES_MAX = 4 * 1024 * 1024  # quickfix takes up to 80 times that in memory while it parses one

log = structlog.get_logger(__name__)


class FixLink:
    """The link that serves all FIX sessions of the daemon.

    sessions: one per client. state_dir: the engines' store, ours alone; made with mode 0700.
    on_engine_reject: called with client, message and the engine's reject (35=3 or j) before it goes out.
    message_bytes_max: a client that sends a longer message to an acceptor is cut off.
    """

    def __init__(
        self,
        sessions: Iterable[FixSession],
        state_dir: Path,
        *,
        on_engine_reject: EngineReject | None = None,
        message_bytes_max: int = MESSAGE_BYTES_MAX,
    ) -> None:
        self._sessions = {session.client: session for session in sessions}
        check_sessions(self._sessions.values())
        self._state_dir = state_dir.absolute()
        self._on_engine_reject = on_engine_reject
        self._counts = {client: FixSessionCounters() for client in self._sessions}
        self._children: dict[EngineChild, asyncio.Task[None]] = {}
        self._begin: Callable[[Mapping[str, FixSession]], None] | None = None
        self._changing = asyncio.Lock()
        self._lots = 0
        self._front = FixProxy(self._sessions.values(), message_bytes_max)
        self._front.free = self._free
        self._held_off = self._front.held_off

    async def run(self, receive: Receive) -> None:
        """Serve until cancelled.

        `receive` is called for many messages at once, in the order of their arrival. Where it raises, this
        ends with it: a daemon that cannot store must not go on.
        """
        self._state_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._state_dir.chmod(0o700)
        async with AsyncExitStack() as stack:
            async with self._changing:  # a reload at this moment would bind the same ports
                await stack.enter_async_context(self._front)
            tasks = await stack.enter_async_context(asyncio.TaskGroup())

            def begin(sessions: Mapping[str, FixSession]) -> None:
                child = EngineChild(
                    sessions,
                    self._state_dir,
                    self._front,
                    self._counts,
                    self._held_off,
                    self._on_engine_reject,
                )
                self._children[child] = tasks.create_task(child.run(receive), name="fix engine")

            if self._sessions:
                begin(self._sessions)
            self._begin = begin
            try:
                await asyncio.Event().wait()
            finally:
                self._begin = None
                self._children.clear()

    async def prepare(self, clients: Mapping[str, FixLinkSettings]) -> Sequence[str]:
        """Validate new or changed sessions and bind their addresses; return the problems found."""
        async with self._changing:
            faults, here, wanted = [], list(self._sessions.values()), _sessions(clients)
            stay = [each for client, each in wanted.items() if self._sessions.get(client) == each]
            await self._front.change(here)  # discard anything prepared earlier but never applied
            for session in wanted.values():
                if session in stay:
                    continue
                try:
                    check_sessions([*stay, session])
                    await self._front.change([*here, session])
                except (ValueError, OSError, YakujoError) as error:
                    text = str(error)
                    faults.append(text if session.client in text else f"client {session.client}: {text}")
                else:
                    here.append(session)
                    stay.append(session)
            return faults

    async def release(self, clients: Collection[str]) -> None:
        """Log these clients out. Their unsent messages wait for their next logon."""
        async with self._changing:
            await self._release(clients)
            self._sessions = {name: one for name, one in self._sessions.items() if name not in clients}

    async def change(self, clients: Mapping[str, FixLinkSettings]) -> None:
        """Switch to these clients' sessions, first logging out any that were changed or removed."""
        async with self._changing:
            before, wanted = self._sessions, _sessions(clients)
            fresh = {client: each for client, each in wanted.items() if before.get(client) != each}
            gone = [client for client, each in before.items() if wanted.get(client) != each]
            for client in fresh:
                self._counts.setdefault(client, FixSessionCounters())
            await self._release(gone)
            self._sessions = wanted
            await self._front.change(wanted.values())
            if fresh and self._begin is not None:
                self._begin(fresh)
            if fresh or gone:
                log.info("fix_sessions_changed", begun=sorted(fresh), ended=sorted(gone))

    async def send(self, delivery: Delivery) -> None:
        """Send a message durably into its FIX session. Raises ClientUnreachableError if it is not logged on.

        Raises ValueError if the engine cannot parse the message, which only a faulty format causes.
        """
        await self.send_batch([delivery], lambda: None, lambda _: None)

    async def send_batch(
        self, lot: Sequence[Delivery], taken: Callable[[], None], begin: Callable[[int], None]
    ) -> None:
        """Send a batch to one client in order, calling `taken` for each. Raises as `send` does."""
        begin(len(lot))
        self._lots += 1
        child = self._child_of(lot[0].client)
        if child is None:
            raise ClientUnreachableError(lot[0].client)
        under_way = [child.sending(delivery, self._lots) for delivery in lot]
        await child.drain()
        await asyncio.wait(under_way)  # wait for all, so that a retry cannot get a result of this batch
        for delivery, acknowledged in zip(lot, under_way, strict=True):
            acknowledged.result()
            self._counts[delivery.client].sent += 1
            taken()

    async def order(self, client: str, word: str, number: int = 0) -> str:
        """Run an operator's command on a session and return its result. Raises SessionCommandError.

        word: reset, resend (from `number` on), log-off, log-on or test.
        """
        child = self._child_of(client)
        if child is None:
            raise SessionCommandError("the client has no FIX session at this node: see `yakujo status`")
        if word == "log-off":
            self._held_off.add(client)  # also for an engine that replaces this one
        elif word == "log-on":
            self._held_off.discard(client)
        return await child.order(client, word, number)

    @property
    def child_pid(self) -> int | None:
        """The process id of the longest-running FIX engine; None if none is running."""
        return next((child.pid for child in self._children if child.pid is not None), None)

    def connected(self, client: str) -> bool:
        """Return whether the client is logged on now."""
        return self._counts[client].connected

    def status(self) -> list[SessionStatus]:
        """Return the status of every FIX session, for operators."""
        return [self._status(session) for session in self._sessions.values()]

    def refused_logons(self) -> list[RefusedLogon]:
        """Return the most recent rejected FIX logons, newest first."""
        return self._front.refused_logons()

    def faults(self) -> Mapping[str, str]:
        """Return access problems, sequence conflicts and lost messages, keyed by subject."""
        found = self._front.faults()
        for client, session in self._sessions.items():
            store = locate_store(self._state_dir, session.sender_comp_id)
            found |= list_reset_faults(store, session.name, client) | list_gap_faults(
                store, session.name, client
            )
        return found

    def has_new_faults(self) -> bool:
        """Return whether a sequence conflict or lost messages have come up since `faults` was last called."""
        return self._front.has_new_faults

    async def _free(self, client: str) -> None:
        """Close a client's connection if it is unresponsive."""
        child = self._child_of(client)
        if child is not None and self._counts[client].connected:
            with suppress(SessionCommandError):  # then the engine rejects the new connection
                await child.order(client, FREE, 0)

    def _child_of(self, client: str) -> EngineChild | None:
        return next((child for child in self._children if client in child.sessions), None)

    async def _release(self, clients: Collection[str]) -> None:
        """Log clients out, release their session files, and stop engines left without sessions."""
        found = [(child, client) for client in clients if (child := self._child_of(client)) is not None]
        await asyncio.gather(*(child.release(client) for child, client in found))
        for child in {child for child, _ in found if not child.sessions}:
            self._children.pop(child).cancel()
        self._front.detach_engine(self._sessions[client] for client in clients if client in self._sessions)

    def _status(self, session: FixSession) -> SessionStatus:
        counts = self._counts[session.client]
        store = locate_store(self._state_dir, session.sender_comp_id)
        next_sent, next_received = read_next_numbers(store, session.name)
        return SessionStatus(
            client=session.client,
            session=session.name,
            role=session.role,
            address=f"{session.host}:{session.port}",
            connected=counts.connected,
            received=counts.received,
            sent=counts.sent,
            refused_by_engine=counts.refused,
            next_sent=next_sent,
            next_received=next_received,
            held_off=session.client in self._held_off,
        )


def build_fix_link(
    clients: Mapping[str, FixLinkSettings], state_dir: Path, refusals: RejectionHandler
) -> FixLink:
    """Build the link for all FIX clients. Raises ValueError if two sessions conflict."""
    return FixLink(_sessions(clients).values(), state_dir, on_engine_reject=refusals.record_engine_reject)


def _sessions(clients: Mapping[str, FixLinkSettings]) -> dict[str, FixSession]:
    return {name: FixSession(client=name, **settings.model_dump()) for name, settings in clients.items()}
