"""Outgoing connections of initiator sessions: the engine connects to the proxy, and it to the client."""

import asyncio

import psutil

from adapters.links.fix.admission import check_certificate, secured
from adapters.links.fix.engine_answer import first_answer
from adapters.links.fix.reading import value_in
from adapters.links.fix.refused_logons import RefusedLogonError, shown
from adapters.links.fix.settings import FixSession
from adapters.links.fix.streams import CHUNK, ByteStream, PlainStream
from adapters.messages import CodedText

CONNECT_SECONDS_MAX = 10.0
_TEXT_MAX = 160


def is_connected(pid: int, port: int) -> bool:
    """Return whether a process owns a connection from this port: only it may use our certificate."""
    try:
        connections = psutil.Process(pid).net_connections("tcp")
    except psutil.Error:
        return False
    return any(each.laddr and each.laddr.port == port for each in connections)


async def connected_to(session: FixSession) -> ByteStream:
    """Connect to a client's FIX acceptor and verify its certificate, if any. Raises RefusedLogonError."""
    where = f"{session.host}:{session.port}"
    try:
        async with asyncio.timeout(CONNECT_SECONDS_MAX):
            stream = PlainStream(*await asyncio.open_connection(session.host, session.port, limit=CHUNK))
            if session.tls is None:
                return stream
            tls = await secured(stream, session.tls, session.host)
    except (OSError, TimeoutError) as error:
        reason = getattr(error, "strerror", None) or "no answer"
        raise RefusedLogonError(CodedText("logon_unreachable", address=where, reason=reason)) from error
    try:
        check_certificate(session.tls, tls.peer)
    except BaseException:
        tls.close()
        raise
    return tls


async def answer_of_client(client: ByteStream) -> bytes:
    """Read the client's response to our Logon. Raises RefusedLogonError on a timeout."""
    try:
        return await first_answer(client)
    except TimeoutError as error:
        raise RefusedLogonError(CodedText("logon_unanswered")) from error


def refused_by_client(answer: bytes) -> str | None:
    """Explain why the client rejected our Logon; None if it accepted it."""
    if value_in(answer, 35) == "A":
        return None
    if not answer:
        text = "ask it whether it knows our names, version, address and certificate"
        return f"the client hung up on our logon without an answer: {text}"
    return f"the client refuses our logon. It says: {shown(value_in(answer, 58), _TEXT_MAX)}"
