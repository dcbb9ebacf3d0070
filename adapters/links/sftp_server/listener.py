"""The SSH server of one port. It forwards nothing, and leaves every login to SftpAdmission."""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

import asyncssh
from typing_extensions import override

from adapters.links.sftp_server.admission import SftpAdmission, SshVisitor
from adapters.links.sftp_server.session import SftpOnlySession
from adapters.links.sftp_server.settings import SftpServerSettings
from adapters.messages import CodedText
from adapters.rejected_logons import LogonRejectedError, sanitize_for_log
from adapters.ssh_keys import LEGACY_ALGORITHMS, load_ssh_keys

LOGIN_SECONDS_MAX: Final = 60.0
KEEPALIVE_SECONDS: Final = 60.0
_FIXED_OPTIONS: Final[dict[str, Any]] = {
    "server_version": "Yakujo",
    "config": None,
    "x509_trusted_certs": None,
    "gss_host": None,
    "host_based_auth": False,
    "allow_pty": False,
    "agent_forwarding": False,
    "x11_forwarding": False,
    "line_editor": False,
    "encoding": None,
    "max_startups": None,  # SftpAdmission limits connections, and records those that it refuses
    "keepalive_interval": KEEPALIVE_SECONDS,
}


async def listen(settings: SftpServerSettings, admission: SftpAdmission) -> asyncssh.SSHAcceptor:
    """Listen on the port of a client, for all who share it. Raises OSError or SecretFileError."""
    keys = load_ssh_keys(settings.host_key_file)
    with_sha1 = [name.decode() for key in keys for name in key.sig_algorithms]
    return await asyncssh.listen(
        settings.host.strip("[]"),
        settings.port,
        reuse_address=True,
        server_factory=partial(_LoginHandler, settings.address, admission),
        server_host_keys=keys,
        server_host_key_algs=with_sha1 if settings.legacy_algorithms else (),
        login_timeout=LOGIN_SECONDS_MAX,
        **_FIXED_OPTIONS,
        **(LEGACY_ALGORITHMS if settings.legacy_algorithms else {}),
    )


class _LoginHandler(asyncssh.SSHServer):
    """asyncssh's callbacks for one connection. A refusal is recorded once, if no later attempt succeeds."""

    _connection: asyncssh.SSHServerConnection
    _visitor: SshVisitor

    def __init__(self, address: str, admission: SftpAdmission) -> None:
        self._address = address
        self._admission = admission
        self._refusal: LogonRejectedError | None = None

    @override
    def connection_made(self, conn: asyncssh.SSHServerConnection) -> None:
        """Admit or drop a new connection."""
        self._connection = conn
        peer = conn.get_extra_info("peername") or ("0.0.0.0",)  # noqa: S104 - unknown: it has hung up already
        self._visitor = SshVisitor(self._address, peer[0], conn.abort)
        if not self._passes(self._admission.enter):
            conn.abort()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        """Forget the connection, and record why it never logged in."""
        self._admission.visitors.discard(self._visitor)
        if self._visitor.mailbox is None:
            reason = sanitize_for_log(str(exc or "it closed the connection"), 60)
            refusal = self._refusal or LogonRejectedError(CodedText("sftp_logon_none", reason=reason))
            self._admission.refusals.record(self._visitor.peer, refusal)

    @override
    def public_key_auth_supported(self) -> bool:
        """Offer logins by key."""
        return True

    @override
    def validate_public_key(self, username: str, key: asyncssh.SSHKey) -> bool:
        """Return whether the key is one of this user's."""
        return self._passes(self._admission.check_key, username, key.get_fingerprint())

    @override
    def password_auth_supported(self) -> bool:
        """Offer logins by password if a client of this port has one."""
        return self._admission.offers_passwords(self._visitor)

    @override
    def validate_password(self, username: str, password: str) -> bool:
        """Return whether the password is this user's."""
        return self._passes(self._admission.check_password, username, password)

    @override
    def auth_completed(self) -> None:
        """Attach the connection to its client."""
        if not self._passes(self._admission.log_in, self._connection.get_extra_info("username")):
            self._connection.abort()

    @override
    def session_requested(self) -> SftpOnlySession | bool:
        """Open a session on the client's files."""
        mailbox = self._visitor.mailbox
        return SftpOnlySession(mailbox) if mailbox is not None and mailbox.is_ready else False

    def _passes(self, check: Callable[..., None], *arguments: str) -> bool:
        try:
            check(self._visitor, *arguments)
        except LogonRejectedError as refusal:
            self._refusal = refusal
            return False
        return True
