"""Plain explanations, from the nats-server's log, of why it cannot connect to another member's server."""

import re
from collections.abc import Iterable
from datetime import datetime, timedelta

from adapters.clock import current_time
from node.consortium.nats.config import NatsServerSettings

RECENT = timedelta(minutes=1)
RELOAD = timedelta(seconds=2)  # handshakes that began with the old certificates have ended by then
LOG_TAIL_BYTES = 32_768

_LINE = re.compile(
    r"\[\d+\] (\S+ \S+) \[ERR\] (\S+):(\d+) - rid:\d+ - (?:TLS route handshake|Route) [Ee]rror:? (.*)"
)
_START = "[INF] Starting nats-server"
_NOT_NAMED = "its certificate does not name this address: its node.toml must have it in routes"
_WHY = {
    "Authorization Violation": "it has a different cluster secret: all members need the same file",
    "first record does not look like": "its connections are unencrypted: give both nodes the same route_tls",
    "unknown authority": "its key is not the one that the members have voted for, as far as this node knows",
    "wanted to match": _NOT_NAMED,
    "certificate is valid for": _NOT_NAMED,
    "not yet valid": "its certificate is not valid at this time: compare the clocks of both machines",
}


def find_route_errors(server: NatsServerSettings, renewed: datetime | None = None) -> dict[str, str]:
    """Return the last minute's failed connections to peers, as cause and remedy by peer address.

    renewed: when the server last got new certificates, which may have fixed the earlier failures.
    """
    try:
        with (server.directory / "nats.log").open("rb") as file:
            file.seek(max(0, file.seek(0, 2) - LOG_TAIL_BYTES))
            lines = file.read().decode(errors="replace").splitlines()
    except OSError:
        return {}
    since = current_time() - RECENT
    since = max(since, renewed + RELOAD) if renewed is not None else since
    return _troubles(server, lines, since.astimezone().replace(tzinfo=None))  # the log has local time


def _troubles(server: NatsServerSettings, lines: Iterable[str], since: datetime) -> dict[str, str]:
    """Consider only outgoing connections, because anybody can cause incoming ones."""
    ports = {route.rpartition(":")[2] for route in server.routes}
    found: dict[str, str] = {}
    for line in lines:
        if _START in line:  # errors before a restart may be fixed by now
            found.clear()
        if (error := _LINE.match(line)) is None or error[3] not in ports:
            continue
        if datetime.strptime(error[1], "%Y/%m/%d %H:%M:%S.%f") < since:  # noqa: DTZ007 - local time
            continue
        if why := next((why for sign, why in _WHY.items() if sign in error[4]), None):
            found[f"{error[2]}:{error[3]}"] = why
    return found
