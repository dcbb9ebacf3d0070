"""The MQTT 3.1.1 broker, a nats-server, that the node runs for clients without their own.

It is separate from the ledger's nats-server, whose store is replicated to other members. Each client has its
own account and password, and no access to other accounts.

A broker in Python would need crash-proof sessions. The price of nats-server is that it has no response
topics, and repeats messages after a kill, which the node recognises by content. After a reconnect it sends
new messages before unacknowledged ones, so only one may be in flight.
"""

import asyncio
import json
import secrets
import signal
import sysconfig
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import structlog

from adapters.child_process import NatsChild
from adapters.durable_files import replace_durably
from adapters.errors import YakujoError
from adapters.links.mqtt.access import MqttEndpoint, embedded_endpoint
from adapters.links.mqtt.settings import MqttLinkSettings
from adapters.secret_files import read_secret_text

# nats-server resends a message that was in flight at a disconnect only after ACK_WAIT, and meanwhile sends
# newer ones, up to this limit. So only a limit of 1 keeps the order.
IN_FLIGHT_MAX: Final = 1
ACK_WAIT: Final = "3s"
_NODE: Final = "node-of-"  # plus a client's name: the node's user in that client's account
_RESTART_SECONDS: Final = 1.0
_POLL_SECONDS: Final = 0.05
_RELOAD_LOOKS: Final = 100
_RELOADED: Final = b"Reloaded server configuration"
_PAYLOAD_BYTES_MIN: Final = 8_000_000
_SPARE_BYTES: Final = 1_000_000  # lets a slightly oversized message reach the node, which reports it

_log = structlog.get_logger(__name__)


class EmbeddedMqttBroker:
    """Supervisor of the nats-server that acts as MQTT broker for clients without their own.

    folder: for its store, log and passwords. ready: set while it serves. fault: why it does not, or empty.
    """

    def __init__(self, folder: Path) -> None:
        self.clients: Mapping[str, MqttLinkSettings] = {}
        self._password = secrets.token_hex(32)
        self.ready = asyncio.Event()
        self.fault = ""
        self._folder = folder
        installed = Path(sysconfig.get_path("scripts")) / "nats-server"
        self._server = NatsChild(
            installed if installed.exists() else Path("nats-server"), folder / "nats.conf"
        )
        self._wanted = asyncio.Event()
        self._written = b""
        self._is_to_begin_anew = False

    def endpoint_for(self, client: str) -> MqttEndpoint:
        """Return the node's connection parameters for a client's account. Raises MqttCertificateError."""
        settings = self.clients[client]
        return embedded_endpoint(settings.port, settings.certificate_file, f"{_NODE}{client}", self._password)

    async def run(self) -> None:
        """Keep the broker process running until cancelled, restarting it when it exits."""
        while True:
            while not self.clients:
                self.fault = ""
                self._wanted.clear()
                await self._wanted.wait()
            self._is_to_begin_anew = False
            try:
                await asyncio.to_thread(self._write)
                await self._serve()
                fault = f"the node's own MQTT broker exited: {_exit_reason(self._server)}"
            except (OSError, YakujoError) as error:
                fault = f"the node's own MQTT broker cannot be started: {error}"
            self.ready.clear()
            if self._is_to_begin_anew:
                continue
            if self.fault != fault:
                self.fault = fault
                _log.warning("mqtt_broker_ended", reason=fault)
            await asyncio.sleep(_RESTART_SECONDS)

    async def change(self, clients: Mapping[str, MqttLinkSettings]) -> None:
        """Update the broker's accounts to these clients. A new address or certificate restarts it."""
        had, self.clients = _listener_settings(self.clients), dict(clients)
        self._wanted.set()
        if self._server.pid is None:
            return
        is_same_door = self.ready.is_set() and had == _listener_settings(clients)
        if not is_same_door or not await self._reloaded():
            self.ready.clear()
            self._is_to_begin_anew = True
            self._server.send_signal(signal.SIGTERM)

    async def _reloaded(self) -> bool:
        """Rewrite and reload the broker's configuration; return whether it took effect."""
        before = self._written
        await asyncio.to_thread(self._write)
        if self._written == before:
            return True
        offset = self._server.log_file.stat().st_size
        self._server.reload()
        for _ in range(_RELOAD_LOOKS):
            await asyncio.sleep(_POLL_SECONDS)
            if _RELOADED in self._server.log_file.read_bytes()[offset:]:
                try:
                    await self._limit_consumers()
                except (OSError, YakujoError):  # the restart tries again, and reports it
                    return False
                return True
        return False

    async def _serve(self) -> None:
        """Run the broker process until it exits."""
        await self._server.launch()
        try:
            port = next(iter(self.clients.values())).port
            while self._server.pid and not (self._server.read_ports() and await _listens(port)):  # noqa: ASYNC110 - another process
                await asyncio.sleep(_POLL_SECONDS)
            if not self._is_to_begin_anew:
                await self._limit_consumers()
            if self._server.pid and not self._is_to_begin_anew:
                self.ready.set()
                self.fault = ""
            await self._server.wait()
        finally:
            self.ready.clear()
            self._server.send_signal(signal.SIGTERM)
            await self._server.wait()

    async def _limit_consumers(self) -> None:
        """Apply IN_FLIGHT_MAX to the subscriptions that releases before 0.6.0 left with a limit of 100."""
        from adapters.links.mqtt.consumer_limit import limit_consumers  # noqa: PLC0415 - lazy import

        if url := self._server.read_ports().get("nats"):
            for name in self.clients:
                await limit_consumers(url, f"{_NODE}{name}", self._password, IN_FLIGHT_MAX)

    def _write(self) -> None:
        """Write the broker's configuration, which contains secrets."""
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        config = self._server.config
        first = next(iter(self.clients.values()))
        payload = max(_PAYLOAD_BYTES_MIN, *(own.bytes_max + _SPARE_BYTES for own in self.clients.values()))
        serving: dict[str, Any] = {
            "listen": first.address,
            "max_ack_pending": IN_FLIGHT_MAX,
            "ack_wait": ACK_WAIT,
            "js_api_timeout": "30s",  # to store a message; after that the client is disconnected
        }
        if first.certificate_file:
            serving["tls"] = {"cert_file": str(first.certificate_file), "key_file": str(first.key_file)}
        settings = {
            "server_name": "yakujo-mqtt",
            "listen": "127.0.0.1:-1",
            "max_payload": payload,
            "pid_file": str(config.with_suffix(".pid")),
            "ports_file_dir": str(self._folder.absolute()),
            "log_file": str(config.with_suffix(".log")),
            "logfile_size_limit": _PAYLOAD_BYTES_MIN,
            "logfile_max_num": 4,
            "jetstream": {"store_dir": str(self._folder / "store"), "sync_interval": "always"},
            "mqtt": serving,
            "accounts": {name: self._account(name, own) for name, own in self.clients.items()},
        }
        config.touch(0o600)
        config.write_text(json.dumps(settings, indent=1), encoding="utf-8")
        files = (first.certificate_file, first.key_file)
        self._written = b"".join((config.read_bytes(), *(file.read_bytes() for file in files if file)))

    def _account(self, name: str, own: MqttLinkSettings) -> dict[str, Any]:
        given = own.password_file or self._folder / f"{name}.password"
        if not own.password_file and not given.exists():
            whole = given.with_suffix(".new")
            whole.touch(0o600)
            whole.write_text(secrets.token_urlsafe(24), encoding="ascii")
            replace_durably(whole, given)
        client = {"user": own.user or name, "password": read_secret_text(given)}
        node = {"user": f"{_NODE}{name}", "password": self._password}
        return {"jetstream": "enabled", "users": [client, node]}


async def _listens(port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection("127.0.0.1", port)
    except OSError:
        return False
    writer.close()
    return True


def check_embedded_settings(clients: Mapping[str, MqttLinkSettings]) -> None:
    """Raise ValueError if clients of the node's own MQTT broker differ in address or certificate."""
    if len({_listener_settings({name: own}) for name, own in clients.items()}) > 1:
        named = ", ".join(sorted(clients))
        raise ValueError(f"{named} use the node's own MQTT broker: give all the same address and certificate")


def _listener_settings(clients: Mapping[str, MqttLinkSettings]) -> tuple[object, ...]:
    """Return the broker's address and certificate files, taken from the first client."""
    own = next(iter(clients.values()), None)
    return (own.address, own.certificate_file, own.key_file) if own else ()


def _exit_reason(server: NatsChild) -> str:
    """Return the last error in the broker's log."""
    grave = [line for line in server.read_log_tail()[-50:] if "[FTL]" in line or "[ERR]" in line]
    return f"{grave[-1].partition('] ')[2] if grave else 'killed'} (see {server.log_file})"
