"""List the ports that a node listens on, and check that no other program holds them."""

import errno
import socket
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

import psutil

from adapters.errors import YakujoError
from adapters.orphaned_process import is_orphan_running
from node.consortium.setup.data_folder import server_folder
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings
from node.core.base.exit_codes import TRY_AGAIN


class PortTakenError(YakujoError):
    """Another program holds a port that this node needs."""

    exit_code = TRY_AGAIN


_REMEDIES = {
    errno.EADDRINUSE: "stop the program that uses it, or choose another port",
    errno.EADDRNOTAVAIL: "set `host` to an address of this machine",
}


class ListeningPort(NamedTuple):
    """A port of the node. setting: where it is configured. is_needed: the node cannot start without it."""

    host: str
    port: int
    setting: str
    is_needed: bool = True

    def why_taken(self) -> str:
        """Try to bind the port, and return the problem and its remedy; empty if it is free."""
        family = socket.AF_INET6 if ":" in self.host else socket.AF_INET
        with suppress(OSError), socket.socket(family) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind((self.host, self.port))
            except OSError as error:
                remedy = _REMEDIES.get(error.errno or 0, "choose another port")
                by = _program_at(self.port) if error.errno == errno.EADDRINUSE else ""
                return f"{self.host}:{self.port}, {self.setting}: {error.strerror}{by}: {remedy}"
        return ""


def list_ports(settings: NodeSettings) -> Iterator[ListeningPort]:
    """Yield all ports that a node listens on. One that clients share is yielded for each of them."""
    if isinstance(settings.ledger, EmbeddedLedger):
        yield from server_ports(settings.ledger)
    yield from client_ports(settings)
    yield from optional_ports(settings).values()


def client_ports(settings: NodeSettings) -> Iterator[ListeningPort]:
    """Yield the ports of the links and of the API."""
    for client in settings.clients:
        if client.link.listen_address:
            host, port = client.link.listen_address
            setting = f"port of clients with link {client.link.kind}"
            yield ListeningPort(host, port, setting, is_needed=not client.link.waits_for_port)
    if settings.api is not None:
        yield ListeningPort(settings.api.host, settings.api.port, "port under [api]")


def optional_ports(settings: NodeSettings) -> dict[str, ListeningPort]:
    """Return the page's and the metrics' ports by section name. The node can run without them."""
    sections = {"page": settings.page, "metrics": settings.metrics}
    return {
        name: ListeningPort(served.host, served.port, f"port under [{name}]", is_needed=False)
        for name, served in sections.items()
        if served is not None
    }


def server_ports(ledger: EmbeddedLedger) -> Iterator[ListeningPort]:
    """Yield the ports of the node's embedded nats-server."""
    yield ListeningPort("127.0.0.1", ledger.client_port, "client_port under [ledger]")
    yield ListeningPort("127.0.0.1", ledger.monitor_port, "monitor_port under [ledger]")
    if ledger.routes:
        yield ListeningPort(ledger.host, ledger.cluster_port, "cluster_port under [ledger]")


def has_orphaned_server(settings: NodeSettings) -> bool:
    """Return whether a killed node's nats-server is still running. The next start stops it."""
    config = server_folder(settings) / "nats.conf"
    return is_orphan_running(config.with_suffix(".pid"), str(config))


def check_ports(settings: NodeSettings) -> None:
    """Raise PortTakenError, naming each required port that another program holds."""
    _check(port for port in _not_own(settings) if port.is_needed)


def check_server_ports(settings: NodeSettings) -> None:
    """Raise PortTakenError if another program holds a port of the embedded nats-server."""
    servers = set(server_ports(settings.ledger)) if isinstance(settings.ledger, EmbeddedLedger) else set()
    _check(port for port in _not_own(settings) if port in servers)


def _not_own(settings: NodeSettings) -> Iterator[ListeningPort]:
    """Yield the ports that must be free, except an orphaned nats-server's, which is stopped at start."""
    own = set(server_ports(settings.ledger)) if isinstance(settings.ledger, EmbeddedLedger) else set()
    free = own if own and has_orphaned_server(settings) else set()
    return (port for port in list_ports(settings) if port not in free)


def _check(needed: Iterable[ListeningPort]) -> None:
    if taken := [why for port in dict.fromkeys(needed) if (why := port.why_taken())]:
        raise PortTakenError("; ".join(taken))


def _program_at(port: int) -> str:
    """Name the process that listens on a port, if this user may see it."""
    try:
        connections = psutil.net_connections("tcp")
        found = next(one.pid for one in connections if one.pid and one.laddr and one.laddr.port == port)
        return f" by {psutil.Process(found).name()}, process {found}"
    except (psutil.Error, StopIteration):
        return ""
