"""Authenticates a FIX client by address, certificate, username and password.

A rejected peer gets no reply, as FIX prescribes: a reply would consume a sequence number, so strangers could
use up a client's.
"""

import hmac
from collections.abc import Iterable, Sequence
from hashlib import sha256
from pathlib import Path

from cryptography.x509 import Certificate

from adapters.certificate_files import certificates_in
from adapters.links.fix.access_settings import FixTlsSettings
from adapters.links.fix.certificates import (
    fingerprint,
    is_valid_now,
    key_in,
    last_day,
    names_in,
    signed_by,
)
from adapters.links.fix.logon import Logon
from adapters.links.fix.refused_logons import RefusedLogonError, shown
from adapters.links.fix.settings import FixSession
from adapters.links.fix.streams import PlainStream, TlsError, TlsStream, tls_context
from adapters.messages import CodedText
from adapters.secret_files import passphrase_in


def check_access(sessions: Iterable[FixSession]) -> None:
    """Raise ValueError if FIX sessions on the same port use different server certificates."""
    shown_at: dict[tuple[str, int], tuple[Path, Path] | None] = {}
    for session in sessions:
        if session.role == "acceptor":
            place, tls = (session.host, session.port), session.tls
            own = (tls.certificate_file, tls.key_file) if tls else None
            if shown_at.setdefault(place, own) != own:
                raise ValueError(
                    f"client {session.client}: all sessions at {session.host}:{session.port} need the same "
                    "certificate_file and key_file under [link.tls], or none: give this one a port of its own"
                )


async def secured(inner: PlainStream, tls: FixTlsSettings, host: str | None = None) -> TlsStream:
    """Run the TLS handshake, as the client if `host` is given. The peer is not verified yet.

    Raises RefusedLogonError, or YakujoError if our own certificate cannot be used.
    """
    context = tls_context(certificates_in(tls.certificate_file), key_in(tls.key_file), accepts=host is None)
    stream = TlsStream(inner, context, host)
    try:
        await stream.shake()
    except TlsError as error:
        raise RefusedLogonError(CodedText("logon_tls_failed", reason=error)) from error
    return stream


def credentials(session: FixSession) -> tuple[str | None, bytes | None]:
    """Return a session's username and password (tags 553, 554), if set. Raises SecretFileError."""
    return session.username, passphrase_in(session.password_file)


def check_address(here: Sequence[FixSession], address: str) -> None:
    """Raise RefusedLogonError if no session on a port allows this address, before anything is read."""
    if not any(session.allows(address) for session in here):
        client = here[0].client if len(here) == 1 else None
        raise RefusedLogonError(CodedText("logon_address", address=address), client)


def check_client(
    session: FixSession, logon: Logon, address: str, certificates: Sequence[Certificate]
) -> None:
    """Verify a logon's address, certificate and password. Raises RefusedLogonError or YakujoError."""
    check_address([session], address)
    if session.tls is not None:
        check_certificate(session.tls, certificates)
    _check_password(session, logon)


def check_certificate(tls: FixTlsSettings, certificates: Sequence[Certificate]) -> None:
    """Raise RefusedLogonError unless the client's certificate, the first, is valid and trusted."""
    own = certificates[0]
    if not is_valid_now(own):
        first = own.not_valid_before_utc.date()
        raise RefusedLogonError(CodedText("logon_certificate_dates", first=first, last=last_day(own)))
    if fingerprint(own) in tls.client_sha256:
        return
    if tls.authority_file is None or tls.client_name is None:
        raise RefusedLogonError(CodedText("logon_certificate_unknown", digest=fingerprint(own)))
    if not signed_by(certificates_in(tls.authority_file), certificates):
        raise RefusedLogonError(CodedText("logon_certificate_authority", file=tls.authority_file))
    names = names_in(own)
    if tls.client_name.lower() not in [name.lower() for name in names]:
        told = " and ".join(map(shown, names[:3])) or "nobody"
        raise RefusedLogonError(CodedText("logon_certificate_name", found=told, expected=tls.client_name))


def _check_password(session: FixSession, logon: Logon) -> None:
    """Compare username and password in constant time."""
    username, password = credentials(session)
    if password is None:
        return
    right = [_same(logon.octets(554), password)]
    if username is not None:
        right.append(_same(logon.octets(553), username.encode()))
    if not all(right):
        raise RefusedLogonError(CodedText("logon_password"))


def _same(given: bytes, known: bytes) -> bool:
    return hmac.compare_digest(sha256(given).digest(), sha256(known).digest())
