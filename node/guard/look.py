"""A snapshot of a running nats-server's monitoring data, on which the watchdog acts."""

from dataclasses import dataclass

from node.ledger.ledger import Finding
from node.nats.health import Copy, copy_in, damage, illness, is_off, names_corruption, others_than
from node.nats.monitoring import monitored
from node.nats.stream_settings import cut, server_findings, stream_findings, version_findings


@dataclass(frozen=True, slots=True)
class Look:
    """A running nats-server's state at one poll of its monitoring endpoints.

    findings: settings that could lose blocks. copy: the stream, if present. store_folder: where it is stored.
    off: JetStream is disabled. illness: the error of the full health check, or None; the server-only check
    says "ok" even with JetStream off. strange: the names of non-ledger streams.
    """

    findings: tuple[Finding, ...]
    copy: Copy | None
    store_folder: str
    off: bool
    illness: str | None
    strange: tuple[str, ...] = ()

    @property
    def damage(self) -> str | None:
        """A description of the blocks missing from the server's copy of the stream, or None."""
        return damage(self.copy) if self.copy is not None else None

    def cut(self, stream: str) -> str | None:
        """Return the error text if the stream's own limits have removed blocks, else None."""
        return cut(stream, self.copy.config) if self.copy is not None and self.damage is not None else None

    @property
    def corruption(self) -> str | None:
        """The health error if it reports corrupt files, such as Raft's own; else None."""
        return self.illness if self.illness and names_corruption(self.illness) else None

    @property
    def lacks_majority(self) -> bool:
        """Whether too few servers are up to elect a cluster leader."""
        return self.illness is not None and "meta leader" in self.illness

    @property
    def is_groupless(self) -> bool:
        """Whether the server has the stream but is not in its Raft group, whose files were unreadable."""
        return self.illness is not None and "group node missing" in self.illness


async def looked(monitoring: str, stream: str, replicas: int) -> Look:
    """Fetch a nats-server's state from its monitoring URL. Raises OSError or ValueError on failure."""
    server = await monitored(monitoring, "/varz")
    jetstream = await monitored(monitoring, "/jsz?accounts=true&streams=true&config=true")
    health = await monitored(monitoring, "/healthz")
    copy, off = copy_in(jetstream, stream), is_off(jetstream)
    findings = version_findings(str(server.get("version")))
    if not off:
        findings += server_findings(server)
    if copy is not None:
        findings += stream_findings(copy.config, stream, replicas)
    settings = (server.get("jetstream") or {}).get("config") or {}
    strange = others_than(stream, jetstream)
    return Look(findings, copy, str(settings.get("store_dir") or ""), off, illness(health), strange)


async def missing_members(monitoring: str, members: tuple[str, ...], own: str) -> tuple[str, ...]:
    """Return the members whose servers are not connected to this one; empty if it does not respond."""
    try:
        routes = await monitored(monitoring, "/routez")
    except (OSError, ValueError):
        return ()
    connected = {str(route.get("remote_name")) for route in routes.get("routes") or ()}
    return tuple(sorted({*members} - connected - {own}))
