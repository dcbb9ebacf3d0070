"""Connects to a client's SFTP server, checks its host key against the pinned ones, and logs in."""

import asyncio
import os
import re
import socket
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from typing import Any, Final

import asyncssh
from typing_extensions import override

from adapters.links.sftp.connection import SftpConnection
from adapters.links.sftp.remote import SftpConnectionError
from adapters.links.sftp.settings import SftpLinkSettings
from adapters.messages import CodedText
from adapters.rejected_logons import sanitize_for_log
from adapters.secret_files import SecretFileError, read_secret_text
from adapters.ssh_keys import LEGACY_ALGORITHMS, load_ssh_key

KEEPALIVE_SECONDS: Final = 60.0
_HOST_KEY_ALGORITHMS: Final = {
    "ssh-ed25519": ("ssh-ed25519",),
    **{f"ecdsa-sha2-nistp{bits}": (f"ecdsa-sha2-nistp{bits}",) for bits in (256, 384, 521)},
    "ssh-rsa": ("rsa-sha2-512", "rsa-sha2-256"),
}
"""The signature algorithms of each type of host key, in order of preference."""
_NOTHING_IMPLICIT: Final[dict[str, Any]] = {
    "config": None,
    "known_hosts": ([], [], []),  # None would accept any key
    "x509_trusted_certs": None,
    "client_keys": None,
    "agent_path": None,
    "gss_host": None,
}
"""Options that keep asyncssh from using the SSH files and the agent of the node's user."""

_resolvers: Final = ThreadPoolExecutor(max_workers=64, thread_name_prefix="sftp-dns")
"""A name server that hangs must not occupy the threads that the node uses for its disk."""


async def log_in(settings: SftpLinkSettings) -> SftpConnection:
    """Open an SFTP session within the client's timeout. Raises SftpConnectionError."""
    address, login = settings.address, _LoginHandler(settings)
    try:
        login.load_credentials()
        async with asyncio.timeout(settings.timeout_seconds):
            ssh = await _connect_pinned(settings, login)
            try:
                return SftpConnection(ssh, await ssh.start_sftp_client(), settings)
            except BaseException:
                ssh.abort()
                raise
    except SecretFileError as error:
        raise SftpConnectionError(str(error), needs_operator=True) from error
    except asyncssh.KeyExchangeFailed as error:
        reason = CodedText("sftp_algorithms", address=address, reason=sanitize_for_log(error.reason, 60))
        raise SftpConnectionError(reason, needs_operator=True) from error
    except (OSError, asyncssh.Error, UnicodeError) as error:
        if login.is_refusal(error):
            reason = CodedText("sftp_login_refused", address=address, user=settings.user)
            raise SftpConnectionError(reason, needs_operator=True) from error
        reason = CodedText("sftp_unreachable", address=address, reason=_describe(error, settings))
        raise SftpConnectionError(reason) from error


def _build_options(settings: SftpLinkSettings) -> dict[str, Any]:
    return {
        **_NOTHING_IMPLICIT,
        **(LEGACY_ALGORITHMS if settings.legacy_algorithms else {}),
        "username": settings.user,
        "utf8_decode_errors": "replace",  # banners, prompts and errors come in any character set
        "keepalive_interval": KEEPALIVE_SECONDS,
        "login_timeout": 0,  # `log_in` has its own
    }


async def _connect_pinned(settings: SftpLinkSettings, login: "_LoginHandler") -> asyncssh.SSHClientConnection:
    """Connect, asking for one type of host key after the other: a fingerprint does not reveal its type."""
    offered = login.unknown_keys
    known = dict(_HOST_KEY_ALGORITHMS)
    if settings.legacy_algorithms:
        known["ssh-rsa"] += ("ssh-rsa",)
    while untried := [name for kind, names in known.items() if kind not in offered for name in names]:
        count = len(offered)
        try:
            with ExitStack() as cleanup:  # asyncssh leaves the socket open if it is cancelled early
                ssh = await asyncssh.connect(
                    sock=cleanup.enter_context(await _open_socket(settings)),
                    client_factory=lambda: login,
                    server_host_key_algs=untried,
                    **_build_options(settings),
                )
                cleanup.pop_all()
                return ssh
        except asyncssh.HostKeyNotVerifiable:
            if len(offered) == count:
                break
        except (asyncssh.KeyExchangeFailed, asyncssh.ConnectionLost, ConnectionResetError) as error:
            if not offered or login.is_refusal(error):
                raise
            break  # the server has no other type of key
    keys = ", ".join(offered.values()) or "?"
    reason = CodedText("sftp_host_key", address=settings.address, keys=keys)
    raise SftpConnectionError(reason, needs_operator=True)


class _LoginHandler(asyncssh.SSHClient):
    """Accepts the pinned host keys, and presents each credential once.

    unknown_keys: the fingerprint of each other key that the server has shown, by its type.
    """

    def __init__(self, settings: SftpLinkSettings) -> None:
        self.unknown_keys: dict[str, str] = {}
        self._settings = settings
        self._key: asyncssh.SSHKey | None = None
        self._password: str | None = None
        self._unanswered: set[str] = set()
        """The kinds of credentials that were presented, until the login succeeds."""
        self._was_interactive = False

    def load_credentials(self) -> None:
        """Read the key and the password. Raises SecretFileError."""
        settings = self._settings
        self._key = load_ssh_key(settings.key_file) if settings.key_file else None
        self._password = read_secret_text(settings.password_file) if settings.password_file else None

    def is_refusal(self, error: Exception) -> bool:
        """Return whether the server may have counted a failed login: some hang up, or delay their reply."""
        if isinstance(error, TimeoutError):
            return "password" in self._unanswered
        return isinstance(error, asyncssh.PermissionDenied) or bool(self._unanswered)

    @override
    def validate_host_public_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        """Return whether the server's key is pinned."""
        if key.get_fingerprint() in self._settings.host_keys:
            return True
        self.unknown_keys[key.get_algorithm()] = key.get_fingerprint()
        return False

    @override
    def public_key_auth_requested(self) -> list[asyncssh.SSHKey]:
        """Present the key."""
        key, self._key = self._key, None
        if key is None:
            return []
        self._unanswered.add("key")
        return [key]

    @override
    def password_auth_requested(self) -> str | None:
        """Present the password."""
        password, self._password = self._password, None
        if password is not None:
            self._unanswered.add("password")
        return password

    @override
    def kbdint_auth_requested(self) -> str | None:
        """Try a keyboard-interactive login once, if there is a password."""
        was_tried, self._was_interactive = self._was_interactive, True
        return None if was_tried or self._password is None else ""

    @override
    def kbdint_challenge_received(
        self, name: str, instructions: str, lang: str, prompts: Sequence[tuple[str, bool]]
    ) -> list[str] | None:
        """Answer a single prompt with the password, if its input is hidden or it asks for that by name."""
        if not prompts:
            return []
        (text, is_shown), *others = prompts
        if others or (is_shown and not re.search("password|passcode", text.lower())):
            return None
        password = self.password_auth_requested()
        return None if password is None else [password]

    @override
    def auth_completed(self) -> None:
        """Note that later errors are those of the connection."""
        self._unanswered.clear()


async def _open_socket(settings: SftpLinkSettings) -> socket.socket:
    """Connect to the first of the host's addresses that answers. Raises OSError."""
    loop = asyncio.get_running_loop()
    resolve = partial(socket.getaddrinfo, settings.host.strip("[]"), settings.port, type=socket.SOCK_STREAM)
    *others, last = await loop.run_in_executor(_resolvers, resolve)
    for family, *_, address in others:
        try:
            async with asyncio.timeout(settings.timeout_seconds / (len(others) + 1)):
                return await _connect_socket(family, address)
        except OSError:
            continue  # the error of the last address is reported
    return await _connect_socket(last[0], last[4])


async def _connect_socket(family: int, address: tuple[Any, ...]) -> socket.socket:
    opened = socket.socket(family, socket.SOCK_STREAM)
    try:
        opened.setblocking(False)  # noqa: FBT003 - it takes no keyword
        opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.get_running_loop().sock_connect(opened, address)
    except BaseException:
        opened.close()
        raise
    return opened


def _describe(error: Exception, settings: SftpLinkSettings) -> str:
    if isinstance(error, TimeoutError):
        return f"no answer within {settings.timeout_seconds:g} s"
    if isinstance(error, OSError) and error.errno is not None and error.errno > 0:
        return os.strerror(error.errno)
    return sanitize_for_log(str(error), 100)
