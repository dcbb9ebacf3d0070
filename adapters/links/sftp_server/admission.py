"""Decides who may connect to the node's SFTP server, by address, key and password, and records refusals."""

import hmac
from collections.abc import Callable, Collection
from dataclasses import dataclass
from hashlib import sha256
from typing import Final

import structlog

from adapters.address_rules import is_allowed, normalize_address
from adapters.clock import monotonic
from adapters.links.sftp_server.mailbox import SftpMailbox
from adapters.messages import CodedText
from adapters.rate_limit import RateLimiter
from adapters.rejected_logons import LogonRejectedError, RejectedLogonLog, sanitize_for_log
from adapters.secret_files import SecretFileError, read_secret

CONNECTIONS_MAX: Final = 512
CONNECTIONS_OF_CLIENT_MAX: Final = 32
SILENT_CONNECTIONS_MAX: Final = 64  # per address, before the login, so that one peer cannot take all slots
PASSWORD_TRIES: Final = 10
PASSWORD_TRY_SECONDS: Final = 30.0

_log = structlog.get_logger(__name__)


@dataclass(eq=False, slots=True)
class SshVisitor:
    """One open connection. address: ours. peer: its IP address. mailbox: set once it has logged in."""

    address: str
    peer: str
    disconnect: Callable[[], None]
    mailbox: SftpMailbox | None = None


class SftpAdmission:
    """The open connections of all ports. Each check raises LogonRejectedError.

    mailboxes: returns those of the clients that are served now.
    """

    def __init__(self, mailboxes: Callable[[], Collection[SftpMailbox]]) -> None:
        self._mailboxes = mailboxes
        self.visitors: set[SshVisitor] = set()
        self.refusals = RejectedLogonLog("sftp_logon_refused")
        self._wrong_passwords = RateLimiter(PASSWORD_TRIES, PASSWORD_TRY_SECONDS, monotonic)

    def enter(self, visitor: SshVisitor) -> None:
        """Admit a new connection, before anything is read from it."""
        here = self._served_at(visitor)
        if not any(is_allowed(visitor.peer, one.settings.allowed_addresses) for one in here):
            client = here[0].client if len(here) == 1 else None
            raise LogonRejectedError(CodedText("logon_address", address=visitor.peer), client)
        if len(self.visitors) >= CONNECTIONS_MAX:
            raise LogonRejectedError(CodedText("logon_connection_limit", count=CONNECTIONS_MAX))
        source = normalize_address(visitor.peer)
        silent = sum(one.mailbox is None and normalize_address(one.peer) == source for one in self.visitors)
        if silent >= SILENT_CONNECTIONS_MAX:
            raise LogonRejectedError(CodedText("logon_idle_connections", count=silent))
        self.visitors.add(visitor)

    def offers_passwords(self, visitor: SshVisitor) -> bool:
        """Return whether any client of the port has a password, so that the answer reveals no user name."""
        return any(one.settings.password_file is not None for one in self._served_at(visitor))

    def check_key(self, visitor: SshVisitor, user: str, fingerprint: str) -> None:
        """Check that a public key is one of the user's. The library verifies the signature."""
        mailbox = self._find(visitor, user)
        if fingerprint not in mailbox.settings.client_keys:
            raise LogonRejectedError(CodedText("sftp_logon_key", key=fingerprint), mailbox.client)

    def check_password(self, visitor: SshVisitor, user: str, password: str) -> None:
        """Check a password in constant time, unless its address has sent too many wrong ones."""
        source = normalize_address(visitor.peer)
        if self._wrong_passwords.wait(source):
            raise LogonRejectedError(CodedText("sftp_logon_throttled"))
        self._wrong_passwords.count(source)
        mailbox = self._find(visitor, user)
        try:
            known = read_secret(mailbox.settings.password_file)
        except SecretFileError as error:
            raise LogonRejectedError(str(error), mailbox.client) from error
        if known is None or not hmac.compare_digest(
            sha256(password.encode()).digest(), sha256(known).digest()
        ):
            raise LogonRejectedError(CodedText("sftp_logon_password"), mailbox.client)
        self._wrong_passwords.forgive(source)

    def log_in(self, visitor: SshVisitor, user: str) -> None:
        """Give a connection whose key or password is verified its client's files."""
        mailbox = self._find(visitor, user)
        if sum(one.mailbox is mailbox for one in self.visitors) >= CONNECTIONS_OF_CLIENT_MAX:
            reason = CodedText("logon_connection_limit", count=CONNECTIONS_OF_CLIENT_MAX)
            raise LogonRejectedError(reason, mailbox.client)
        visitor.mailbox = mailbox
        _log.info("sftp_logon", client=mailbox.client, peer=visitor.peer)

    def disconnect(self, clients: Collection[str]) -> None:
        """End the connections of these clients; their open uploads are discarded."""
        for visitor in tuple(self.visitors):
            if visitor.mailbox is not None and visitor.mailbox.client in clients:
                visitor.disconnect()

    def _served_at(self, visitor: SshVisitor) -> list[SftpMailbox]:
        return [one for one in self._mailboxes() if one.settings.address == visitor.address]

    def _find(self, visitor: SshVisitor, user: str) -> SftpMailbox:
        mailbox = next((one for one in self._served_at(visitor) if one.settings.user == user), None)
        if mailbox is None:
            raise LogonRejectedError(CodedText("sftp_logon_user", user=sanitize_for_log(user)))
        if not is_allowed(visitor.peer, mailbox.settings.allowed_addresses):
            raise LogonRejectedError(CodedText("logon_address", address=visitor.peer), mailbox.client)
        return mailbox
