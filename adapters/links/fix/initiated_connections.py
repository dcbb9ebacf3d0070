"""Outgoing connections of initiator sessions: the engine connects to the proxy, and it to the client."""

import asyncio

import psutil

from adapters.links.fix.admission import check_certificate, start_tls
from adapters.links.fix.field_scanner import read_wanted_number, sequence_number, tag_value
from adapters.links.fix.logon_diagnosis import read_first_message
from adapters.links.fix.rejected_logons import LogonRejectedError, sanitize_for_log
from adapters.links.fix.settings import FixSession
from adapters.links.fix.streams import CHUNK, ByteStream, TcpStream
from adapters.messages import CodedText

CONNECT_SECONDS_MAX = 10.0
_TEXT_MAX = 160


def owns_local_port(pid: int, port: int) -> bool:
    """Return whether a process owns a connection from this port: only it may use our certificate."""
    try:
        connections = psutil.Process(pid).net_connections("tcp")
    except psutil.Error:
        return False
    return any(each.laddr and each.laddr.port == port for each in connections)


async def connect_to_client(session: FixSession) -> ByteStream:
    """Connect to a client's FIX acceptor and verify its certificate, if any. Raises LogonRejectedError."""
    where = f"{session.host}:{session.port}"
    try:
        async with asyncio.timeout(CONNECT_SECONDS_MAX):
            stream = TcpStream(*await asyncio.open_connection(session.host, session.port, limit=CHUNK))
            if session.tls is None:
                return stream
            tls = await start_tls(stream, session.tls, session.host)
    except (OSError, TimeoutError) as error:
        reason = getattr(error, "strerror", None) or "no answer"
        raise LogonRejectedError(CodedText("logon_unreachable", address=where, reason=reason)) from error
    try:
        check_certificate(session.tls, tls.peer)
    except BaseException:
        tls.close()
        raise
    return tls


async def read_logon_response(client: ByteStream) -> bytes:
    """Read the client's response to our Logon. Raises LogonRejectedError on a timeout."""
    try:
        return await read_first_message(client)
    except TimeoutError as error:
        raise LogonRejectedError(CodedText("logon_unanswered")) from error


def diagnose_client_rejection(answer: bytes, logon: bytes) -> str | None:
    """Explain why the client rejected our Logon; None if it accepted it."""
    # The engine goes on with the number that such a Logout names.
    if tag_value(answer, 35) == "A" or read_wanted_number(answer, (sequence_number(logon) or 0) + 1):
        return None
    if not answer:
        text = "ask it to check its settings for our CompIDs, FIX version, address and certificate"
        return f"the client disconnected without answering our logon: {text}"
    return f"the client rejected our logon: {sanitize_for_log(tag_value(answer, 58), _TEXT_MAX)}"
