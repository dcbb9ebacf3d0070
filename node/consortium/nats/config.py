"""Writes the configuration files of the embedded nats-server.

render_server_config      normal operation as a cluster member
render_isolated_config   the same store in isolation, to inspect its contents
render_probe_config      in the cluster without a store, to query the peers while the own server is down
render_forming_config    a temporary server that helps a stand-alone one become a cluster
"""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

PAYLOAD_BYTES_MAX = 1024 * 1024  # of one message; a block with its headers stays below
VERSION_MIN = (2, 15, 1)  # earlier, `sync_interval: always` is slow and damaged snapshots delete streams
LOG_BYTES_MAX = 8 * 1024 * 1024
LOG_FILES_MAX = 4
CONNECT_RETRIES = 600  # one a second, for a discovered route; a configured one is retried for ever
USER = "yakujo"
SYSTEM_USER = "system"
ROUTE_FILE = "route.pem"

_ANY_PORT = "127.0.0.1:-1"
_NOWHERE = "127.0.0.1:1"  # tcpmux (RFC 1078), on which nothing listens
_STORE_MAX = "1PB"

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,63}")
ADDRESS = re.compile(r"[A-Za-z0-9_.:\[\]-]+:\d{1,5}")
_SECRET = re.compile(r"[A-Za-z0-9_-]{16,128}")


@dataclass(frozen=True, slots=True)
class NatsServerSettings:
    """The settings of one embedded nats-server.

    name: the SP's, unique in the cluster. directory: for its store, log and configuration. The client and
    monitoring ports listen on loopback only, the cluster port on `cluster_host`. cluster: the shared name,
    derived from the network's id. cluster_secret: shared by the members. routes: host:port of the other
    members' cluster ports. binary: None finds the installed one. stream: the stream that clients may not
    delete. has_replica: False for a server without JetStream, which only routes.
    """

    name: str
    directory: Path
    client_port: int
    cluster_port: int
    monitor_port: int
    cluster: str
    cluster_secret: str = field(repr=False)
    routes: tuple[str, ...] = ()
    cluster_host: str = "127.0.0.1"
    binary: Path | None = None
    stream: str | None = None
    has_replica: bool = True

    @property
    def address(self) -> str:
        """The host and port at which other members' servers reach this one."""
        return f"{self.cluster_host}:{self.cluster_port}"

    @property
    def route_file(self) -> Path:
        """The file with the server's TLS key and certificate. Routes are encrypted if it exists."""
        return self.directory / ROUTE_FILE

    @property
    def members_file(self) -> Path:
        """The file with the certificates of the members whose servers may connect."""
        return self.directory / "members.pem"


def settings_problems(settings: NatsServerSettings) -> Iterator[str]:
    """Yield a sentence for each setting that cannot be written safely into a nats-server configuration."""
    if not (_NAME.fullmatch(settings.name) and _NAME.fullmatch(settings.cluster)):
        yield "server and cluster names must be at most 64 letters, digits, _ and -"
    if settings.routes and not _SECRET.fullmatch(settings.cluster_secret):
        yield "the cluster secret must be 16 to 128 letters, digits, _ and -"
    for route in settings.routes:
        if not ADDRESS.fullmatch(route):
            yield f"the route {route!r} is not host:port"


def render_server_config(settings: NatsServerSettings, password: str) -> str:
    """Return the text of nats.conf. It contains secrets: write it with mode 0600."""
    lines = [
        f"server_name: {_quoted(settings.name)}",
        f'listen: "127.0.0.1:{settings.client_port}"',
        f'http: "127.0.0.1:{settings.monitor_port}"',
        *_common(settings, "nats", password),
        *([_jetstream(settings)] if settings.has_replica else []),
    ]
    if settings.routes:
        lines += _cluster(settings, settings.address, settings.routes)
    return _text(lines)


def render_isolated_config(settings: NatsServerSettings, password: str) -> str:
    """Return the text of examining.conf, which runs the server's store on random ports without peers.

    Without a quorum the server can neither lead nor vote, and the node's clients cannot find it.
    """
    lines = [
        f"server_name: {_quoted(settings.name)}",
        *_on_any_ports(settings),
        *_common(settings, "examining", password),
        _jetstream(settings),
    ]
    if settings.routes:  # without a cluster a server ignores a replicated stream
        lines += _cluster(settings, _ANY_PORT, (_NOWHERE,))
    return _text(lines)


def render_probe_config(settings: NatsServerSettings, password: str) -> str:
    """Return the text of asking.conf, which joins the cluster under another name without JetStream."""
    lines = [
        f"server_name: {_quoted(f'{settings.name}-asks')}",
        *_on_any_ports(settings),
        *_common(settings, "asking", password),
        *_cluster(settings, _ANY_PORT, settings.routes),
    ]
    return _text(lines)


def render_forming_config(settings: NatsServerSettings, password: str) -> str:
    """Return the text of forming.conf, for random loopback ports and with a user who may remove servers."""
    lines = [
        f"server_name: {_quoted(settings.name)}",
        *_on_any_ports(settings),
        *_common(settings, "forming", password),
        f'accounts {{ "$SYS": {{ users: [{{ user: {SYSTEM_USER}, password: {_quoted(password)} }}] }} }}',
        _jetstream(settings),
        *_cluster(settings, _ANY_PORT, settings.routes or (_NOWHERE,)),
    ]
    return _text(lines)


def _common(settings: NatsServerSettings, stem: str, password: str) -> list[str]:
    directory = settings.directory.absolute()
    return [
        f"max_payload: {PAYLOAD_BYTES_MAX}",
        f"pid_file: {_quoted(str(directory / f'{stem}.pid'))}",
        f"log_file: {_quoted(str(directory / f'{stem}.log'))}",
        f"logfile_size_limit: {LOG_BYTES_MAX}",
        f"logfile_max_num: {LOG_FILES_MAX}",
        # Use the list form: on reload, the server disconnects any user who is not in the list.
        f"authorization {{ users: [{{ user: {USER}, password: {_quoted(password)}{_denied(settings)} }}] }}",
    ]


def _denied(settings: NatsServerSettings) -> str:
    """Return the permission that denies deleting the stream, which would stop the ledger for all members.

    It binds only local clients: nats-server does not check requests that arrive over a route.
    """
    if settings.stream is None:
        return ""
    deletion = _quoted(f"$JS.API.STREAM.DELETE.{settings.stream}")
    return f", permissions: {{ publish: {{ deny: [{deletion}] }} }}"


def _on_any_ports(settings: NatsServerSettings) -> list[str]:
    """Return config lines that let the OS choose the ports; NatsProcess.ports reads them."""
    return [
        f'listen: "{_ANY_PORT}"',
        f'http: "{_ANY_PORT}"',
        f"ports_file_dir: {_quoted(str(settings.directory.absolute()))}",
    ]


def _jetstream(settings: NatsServerSettings) -> str:
    """Return the JetStream config. The store is limited only by the disk, which the watchdog checks."""
    store = _quoted(str(settings.directory.absolute() / "store"))
    return f"jetstream {{ store_dir: {store}, sync_interval: always, max_file_store: {_STORE_MAX} }}"


def _cluster(settings: NatsServerSettings, listen: str, routes: tuple[str, ...]) -> list[str]:
    secret = settings.cluster_secret
    urls = ", ".join(_quoted(f"nats-route://{USER}:{secret}@{route}") for route in routes)
    return [
        "cluster {",
        f"  name: {_quoted(settings.cluster)}",
        f'  listen: "{listen}"',
        f"  authorization {{ user: {USER}, password: {_quoted(secret)}, timeout: 5 }}",
        f"  routes: [{urls}]",
        "  no_advertise: true",
        f"  connect_retries: {CONNECT_RETRIES}",
        *_encryption(settings),
        "}",
    ]


def _encryption(settings: NatsServerSettings) -> list[str]:
    """Mutual TLS, where there is what it needs (node.consortium.nats.route_certificates)."""
    if not settings.route_file.exists():
        return []
    own = _quoted(str(settings.route_file.absolute()))
    members = _quoted(str(settings.members_file.absolute()))
    return [f"  tls {{ cert_file: {own}, key_file: {own}, ca_file: {members}, verify: true, timeout: 5 }}"]


def _text(lines: list[str]) -> str:
    return "\n".join(lines) + "\n"


def _quoted(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)
