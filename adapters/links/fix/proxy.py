"""The daemon's proxy (the front) between FIX clients and the engine, for acceptors and initiators.

quickfix binds to every address of the host, stalls all sessions while one peer has not finished its first
message, buffers whatever length a peer announces, and knows neither TLS nor passwords. So clients connect
here, in the daemon, and the engine listens on a port of its own that takes connections from this host alone.
Where we are the side that connects, the engine connects to a door on this host, and the front to the client.

    front = FixProxy(sessions, message_bytes_max)
    async with front:
        front.open_to(port, pid, some)    the engine of some sessions is there
        front.for_engine(session)         what the engine is told of a session
        await front.change(sessions)      from here on these
"""

import asyncio
import secrets
import sys
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from functools import partial
from types import TracebackType
from typing import Self

import structlog
from cryptography.x509 import Certificate

from adapters.errors import YakujoError
from adapters.link import RefusedLogon
from adapters.links.fix.admission import (
    authenticate_client,
    check_address,
    check_shared_ports,
    load_credentials,
    start_tls,
)
from adapters.links.fix.certificates import expires_soon, expiry_date
from adapters.links.fix.characters import build_transcoder
from adapters.links.fix.envelope import wrap_message
from adapters.links.fix.field_scanner import sequence_number
from adapters.links.fix.initiated_connections import (
    connect_to_client,
    diagnose_client_rejection,
    owns_local_port,
    read_logon_response,
)
from adapters.links.fix.logon import (
    Logon,
    add_credentials,
    find_session,
    logon_for_engine,
    split_logon,
    strip_credentials,
)
from adapters.links.fix.logon_diagnosis import (
    diagnose_engine_rejection,
    diagnose_sequence_logout,
    read_first_message,
)
from adapters.links.fix.rejected_logons import LogonRejectedError, RejectedFixLogonLog
from adapters.links.fix.relay import FixStreamSplitter, MessageTooLongError, Rewrite, relay_messages
from adapters.links.fix.resend_requests import ResendRequestLimiter, build_placeholder
from adapters.links.fix.settings import FixSession
from adapters.links.fix.streams import CHUNK, ByteStream, TcpStream, TlsError, TlsStream
from adapters.messages import CodedText

LOGON_SECONDS_MAX = 10.0
ENGINE_SECONDS_MAX = 10.0
CONNECTIONS_MAX = 256
SILENT_CONNECTIONS_MAX = 64  # per address, before Logon, so that one peer cannot take all slots

log = structlog.get_logger(__name__)
_Place = tuple[str, int] | str  # a listening address, or the name of a client that we connect to


@dataclass(eq=False, slots=True)
class _Connection:
    """The state of one open connection. session: set once the client is identified.

    answer_to_reset: the number of the client's next message, if our Logon had the number 1 and its own not.
    """

    task: asyncio.Task[None]
    plain: TcpStream
    stream: ByteStream
    peer: str
    port: int
    session: FixSession | None = None
    answer_to_reset: int = 0


class EngineAddress:
    """The process id, port and readiness of the engine that serves a FIX session."""

    def __init__(self) -> None:
        self.port, self.pid = 0, 0
        self._is_open = asyncio.Event()

    def open(self, port: int, pid: int) -> None:
        """Record the engine's port and process id, and mark it as ready."""
        self.port, self.pid = port, pid
        self._is_open.set()

    def close(self) -> None:
        """Mark the engine as unavailable until its replacement starts."""
        self._is_open.clear()

    async def wait_ready(self) -> None:
        """Wait until the engine is ready. Raises TimeoutError after ten seconds."""
        async with asyncio.timeout(ENGINE_SECONDS_MAX):
            await self._is_open.wait()


class FixProxy:
    """The TCP proxy that authenticates FIX clients and relays their messages to and from the engine."""

    def __init__(self, sessions: Iterable[FixSession], message_bytes_max: int) -> None:
        self._sessions = tuple(sessions)
        check_shared_ports(self._sessions)
        self._message_bytes_max = message_bytes_max
        self._servers: dict[_Place, asyncio.Server] = {}
        self._connections: set[_Connection] = set()
        self._refused = RejectedFixLogonLog()
        self._shown: dict[str, Certificate] = {}  # presented by each client at its last connection
        self._engines: defaultdict[FixSession, EngineAddress] = defaultdict(EngineAddress)
        self.has_new_faults = False  # since `faults` was last called
        self.free: Callable[[str], Awaitable[None]] | None = None  # ends a client's connection if it is dead
        self.held_off: set[str] = set()  # clients that an operator has logged off
        self.engine_password = secrets.token_hex(16)  # engines reject any Logon without it

    async def __aenter__(self) -> Self:
        await self.change(self._sessions)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for server in self._servers.values():
            server.close()
        self._servers.clear()
        self._hang_up(self._connections)
        await asyncio.gather(*(each.task for each in self._connections), return_exceptions=True)

    async def change(self, sessions: Iterable[FixSession]) -> None:
        """Switch to exactly these sessions, disconnecting only clients whose session changed or went.

        Raises OSError if a new address cannot be bound, or ValueError if two sessions cannot share one;
        nothing has changed then.
        """
        wanted = tuple(sessions)
        check_shared_ports(wanted)
        places = {_place(session) for session in wanted}
        opened: dict[_Place, asyncio.Server] = {}
        try:
            for place in places - self._servers.keys():
                opened[place] = await self._listen(place)
        except OSError:
            for server in opened.values():
                server.close()
            raise
        self._sessions = wanted
        self._servers |= opened
        for place in self._servers.keys() - places:
            self._servers.pop(place).close()
        self._hang_up(each for each in self._connections if each.session and each.session not in wanted)

    def for_engine(self, session: FixSession) -> FixSession:
        """Return a session's settings for the engine: no secrets, and initiators aimed at this proxy."""
        words: dict[str, object] = {"tls": None, "username": None, "password_file": None}
        if session.role == "initiator":
            host, port = self._servers[session.client].sockets[0].getsockname()
            words |= {"host": host, "port": port}
        return session.model_copy(update=words)

    def attach_engine(self, port: int, pid: int, sessions: Iterable[FixSession]) -> None:
        """Register the engine process `pid`, listening on `port`, as serving these sessions."""
        for session in sessions:
            self._engines[session].open(port, pid)

    def detach_engine(self, sessions: Iterable[FixSession]) -> None:
        """Mark the engine of these sessions as gone, and disconnect their clients."""
        closed = list(sessions)
        for session in closed:
            self._engines[session].close()
        self._hang_up(each for each in self._connections if each.session in closed)

    def cut(self, client: str, reason: str) -> None:
        """Disconnect a client and log why. On reconnecting, it resumes after the last stored message."""
        found = [each for each in self._connections if each.session and each.session.client == client]
        for connection in found:
            log.warning("fix_connection_cut", client=client, peer=connection.peer, reason=reason)
        self._hang_up(found)

    def refused_logons(self) -> list[RefusedLogon]:
        """Return the most recent rejected FIX logons, newest first."""
        return self._refused.last()

    def faults(self) -> dict[str, str]:
        """Return access problems and expiring certificates, keyed by subject."""
        self.has_new_faults = False
        found = {
            f"{session.client}/{about}": f"client {session.client}: {text}"
            for session in self._sessions
            for about, text in session.access_faults().items()
        }
        for client in {session.client for session in self._sessions if session.tls} & self._shown.keys():
            if expires_soon(shown := self._shown[client]):
                found[f"{client}/client certificate"] = CodedText(
                    "link_certificate_expiring", client=client, day=expiry_date(shown)
                )
        return found

    def _hang_up(self, connections: Iterable[_Connection]) -> None:
        for connection in connections:
            connection.task.cancel()

    async def _listen(self, place: _Place) -> asyncio.Server:
        async def meet(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task, peer = asyncio.current_task(), writer.get_extra_info("peername")
            assert task is not None, "asyncio calls this in a task"
            if peer is None:  # gone already
                writer.close()
                return
            plain = TcpStream(reader, writer)
            await self._handle_connection(place, _Connection(task, plain, plain, *peer[:2]))

        host, port = ("127.0.0.1", 0) if isinstance(place, str) else place
        return await asyncio.start_server(meet, host, port, limit=CHUNK)

    async def _handle_connection(self, place: _Place, connection: _Connection) -> None:
        try:
            self._enter(connection)
            if isinstance(place, str):
                await self._engine_connects(place, connection)
            else:
                await self._client_connects(place, connection)
        except LogonRejectedError as error:
            self._refuse(connection, error.reason, error.client)
        except YakujoError as error:
            self._refuse(connection, str(error))
        except TimeoutError:
            self._refuse(connection, "the FIX engine did not answer in time: look at the node's log")
        except (MessageTooLongError, TlsError) as error:
            client = connection.session.client if connection.session else None
            log.warning("fix_connection_cut", client=client, peer=connection.peer, reason=str(error))
        except (OSError, asyncio.CancelledError):
            pass  # either side disconnected; FIX resumes on the next connection
        finally:
            self._connections.discard(connection)
            connection.stream.close()

    def _enter(self, connection: _Connection) -> None:
        if len(self._connections) >= CONNECTIONS_MAX:
            raise LogonRejectedError(CodedText("logon_connection_limit", count=CONNECTIONS_MAX))
        silent = sum(each.session is None and each.peer == connection.peer for each in self._connections)
        if silent >= SILENT_CONNECTIONS_MAX:
            raise LogonRejectedError(CodedText("logon_idle_connections", count=silent))
        self._connections.add(connection)

    def _refuse(self, connection: _Connection, reason: str, client: str | None = None) -> None:
        if client is None and connection.session is not None:
            client = connection.session.client
        self._refused.record(connection.peer, LogonRejectedError(reason, client))

    async def _client_connects(self, address: tuple[str, int], connection: _Connection) -> None:
        here = [session for session in self._sessions if _place(session) == address]
        elsewhere = [session for session in self._sessions if session not in here]
        check_address(here, connection.peer)
        shown: tuple[Certificate, ...] = ()
        try:
            async with asyncio.timeout(LOGON_SECONDS_MAX):
                if here[0].tls is not None:
                    needs = all(one.tls and one.tls.client_certificate for one in here)
                    connection.stream = tls = await start_tls(
                        connection.plain, here[0].tls, requires_peer=needs
                    )
                    shown = tls.peer
                first = await _first_message(connection.stream)
        except TimeoutError as error:
            raise LogonRejectedError(CodedText("logon_timeout", seconds=round(LOGON_SECONDS_MAX))) from error
        if first is None:
            return
        logon, more = first
        connection.session = session = find_session(logon, here, elsewhere)
        authenticate_client(session, logon, connection.peer, shown)
        if shown and session.tls and session.tls.client_certificate:
            self._shown[session.client] = shown[0]
        if session.client in self.held_off:
            raise LogonRejectedError(CodedText("logon_held_off"))
        engine = await self._way_to_engine(session, connection)
        to_engine, to_client = self._cutters(session, connection, bytes, logon.plain)
        try:
            await engine.write(logon_for_engine(logon.plain, self.engine_password))
            answer = await read_first_message(engine)
            is_double = self._is_double(connection)
            refusal = diagnose_engine_rejection(answer, logon, session, is_double=is_double)
            if refusal is not None:
                self._refuse(connection, refusal)
            elif sequence_number(answer) == 1 < int(logon.value(34)):
                connection.answer_to_reset = int(logon.value(34)) + 1
            await connection.stream.write(to_client.feed(answer))  # more may have come with it
            placeholder = build_placeholder(logon.plain) if refusal is None else b""
            await engine.write(placeholder + to_engine.feed(more))  # quickfix ignores what comes with a logon
            await relay_messages(connection.stream, engine, to_engine, to_client)
        finally:
            engine.close()

    async def _way_to_engine(self, session: FixSession, connection: _Connection) -> TcpStream:
        """Connect to the engine for a client, first closing a dead earlier connection."""
        await self._engines[session].wait_ready()
        if self.free is not None and self._is_double(connection):
            await self.free(session.client)
        port = self._engines[session].port
        return TcpStream(*await asyncio.open_connection("127.0.0.1", port, limit=CHUNK))

    def _is_double(self, connection: _Connection) -> bool:
        """Return whether the connection's client has another connection."""
        return any(each.session == connection.session for each in self._connections - {connection})

    def _cutters(
        self, session: FixSession, connection: _Connection, logon_of_ours: Rewrite, first: bytes = b""
    ) -> tuple[FixStreamSplitter, FixStreamSplitter]:
        """Build the splitters towards the engine and the client. first: the client's Logon, if any."""
        data, requests, written = session.data_fields, ResendRequestLimiter(first), build_transcoder(session)

        def on_incoming(message: bytes) -> bytes:
            requests.on_message(message)
            if is_acceptor and (
                reason := diagnose_sequence_logout(message, session, connection.answer_to_reset)
            ):
                self._refuse(connection, reason)
            return wrap_message(message, data) + build_placeholder(message)

        is_acceptor = session.role == "acceptor"
        logon = partial(logon_for_engine, password=self.engine_password) if is_acceptor else strip_credentials

        def logged_on(message: bytes) -> bytes:
            requests.on_logon(message)
            return logon(message) + build_placeholder(message)

        def on_outgoing(message: bytes) -> bytes:
            return requests.narrow(written(message))

        to_engine = FixStreamSplitter(self._message_bytes_max, logged_on, on_incoming)
        return to_engine, FixStreamSplitter(sys.maxsize, logon_of_ours, on_outgoing)

    async def _engine_connects(self, client_name: str, connection: _Connection) -> None:
        engine = connection.plain
        session = next(each for each in self._sessions if each.client == client_name)
        connection.session = session
        await self._engines[session].wait_ready()
        if not await asyncio.to_thread(owns_local_port, self._engines[session].pid, connection.port):
            raise LogonRejectedError(
                "the connection is from a program on this machine, not the FIX engine: find out which one"
            )
        connection.peer = session.host
        client = await connect_to_client(session)
        try:
            if isinstance(client, TlsStream):
                self._shown[session.client] = client.peer[0]
            logon_of_ours = partial(add_credentials, *load_credentials(session))
            to_engine, to_client = self._cutters(session, connection, logon_of_ours)
            logon = await read_first_message(engine)
            await client.write(to_client.feed(logon))
            answer = await read_logon_response(client)
            if reason := diagnose_client_rejection(answer, logon):
                self._refuse(connection, reason)
            await engine.write(to_engine.feed(answer))
            await relay_messages(client, engine, to_engine, to_client)
        finally:
            client.close()


async def _first_message(stream: ByteStream) -> tuple[Logon, bytes] | None:
    """Read the Logon and any bytes after it; None if the peer sends nothing, as port probes do."""
    came = b""
    while chunk := await stream.read():
        came += chunk
        if (found := split_logon(came)) is not None:
            return found
    if came:
        raise LogonRejectedError(CodedText("logon_hung_up"))
    return None


def _place(session: FixSession) -> _Place:
    return (session.host, session.port) if session.role == "acceptor" else session.client
