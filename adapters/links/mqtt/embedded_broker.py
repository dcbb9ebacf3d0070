"""The MQTT 3.1.1 broker, a nats-server, that the node runs for clients without their own.

    check_embedded_settings(clients)              raises ValueError where they need more than one
    broker = EmbeddedMqttBroker(folder)
    broker.clients = clients
    await broker.run()              until cancelled; started again whenever it ends
    await broker.change(clients)    the accounts of the others go on

It is a process of its own, beside the one that orders the ledger: what that one stores goes to others. Each
client has an account, with a password of its own, and can reach nothing of the others.
"""

import asyncio
import json
import secrets
import signal
import sysconfig
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import structlog

from adapters.durable_files import replace_durably
from adapters.errors import YakujoError
from adapters.links.mqtt.access import MqttEndpoint, embedded_endpoint
from adapters.links.mqtt.settings import MqttLinkSettings
from adapters.orphaned_process import stop_orphan
from adapters.secret_files import read_secret_text

_NODE: Final = "node-of-"  # plus a client's name: the node's user in that client's account
_STOP_SECONDS: Final = 20.0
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
        self._process: asyncio.subprocess.Process | None = None
        self._wanted = asyncio.Event()
        self._written = b""
        self._is_to_begin_anew = False

    def endpoint_for(self, client: str) -> MqttEndpoint:
        """Return the node's connection parameters for a client's account. Raises MqttCertificateError."""
        settings = self.clients[client]
        return embedded_endpoint(settings.port, settings.certificate_file, f"{_NODE}{client}", self._password)

    async def run(self) -> None:
        """Keep the broker process running until cancelled, restarting it when it exits."""
        config = self._folder / "nats.conf"
        while True:
            while not self.clients:
                self.fault = ""
                self._wanted.clear()
                await self._wanted.wait()
            try:
                await asyncio.to_thread(self._write, config)
                await stop_orphan(config.with_suffix(".pid"), str(config), _STOP_SECONDS)
                await self._serve(config)
                if self._is_to_begin_anew:
                    self._is_to_begin_anew = False
                    continue
                fault = f"the node's own MQTT broker has ended: {_exit_reason(config)}"
            except (OSError, YakujoError) as error:
                fault = f"the node's own MQTT broker cannot be started: {error}"
            self.ready.clear()
            if self.fault != fault:
                self.fault = fault
                _log.warning("mqtt_broker_ended", reason=fault)
            await asyncio.sleep(_RESTART_SECONDS)

    async def change(self, clients: Mapping[str, MqttLinkSettings]) -> None:
        """Update the broker's accounts to these clients. A new address or certificate restarts it."""
        had, self.clients = _listener_settings(self.clients), dict(clients)
        self._wanted.set()
        if self._process is None:
            return
        is_same_door = self.ready.is_set() and had == _listener_settings(clients)
        if not is_same_door or not await self._reloaded(self._process, self._folder / "nats.conf"):
            self.ready.clear()
            self._is_to_begin_anew = True
            with suppress(ProcessLookupError):
                self._process.terminate()

    async def _reloaded(self, process: asyncio.subprocess.Process, config: Path) -> bool:
        """Rewrite and reload the broker's configuration; return whether it took effect."""
        before = self._written
        await asyncio.to_thread(self._write, config)
        if self._written == before:
            return True
        log = config.with_suffix(".log")
        told = log.stat().st_size
        with suppress(ProcessLookupError):
            process.send_signal(signal.SIGHUP)
        for _ in range(_RELOAD_LOOKS):
            await asyncio.sleep(_POLL_SECONDS)
            if _RELOADED in log.read_bytes()[told:]:
                return True
        return False

    async def _serve(self, config: Path) -> None:
        """Run the broker process until it exits."""
        installed = Path(sysconfig.get_path("scripts")) / "nats-server"
        self._process = process = await asyncio.create_subprocess_exec(
            *(str(installed) if installed.exists() else "nats-server", "--config", str(config)),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.DEVNULL,
            start_new_session=True,  # a Ctrl-C in the terminal is the daemon's to handle
            umask=0o077,
        )
        try:
            port = next(iter(self.clients.values())).port
            while process.returncode is None and not await _listens(port):  # noqa: ASYNC110 - another process
                await asyncio.sleep(_POLL_SECONDS)
            if process.returncode is None and not self._is_to_begin_anew:
                self.ready.set()
                self.fault = ""
            await process.wait()
        finally:
            self.ready.clear()
            self._process = None
            if process.returncode is None:
                process.terminate()
                await process.wait()

    def _write(self, config: Path) -> None:
        """Write the broker's configuration, which contains secrets."""
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        first = next(iter(self.clients.values()))
        payload = max(_PAYLOAD_BYTES_MIN, *(own.bytes_max + _SPARE_BYTES for own in self.clients.values()))
        serving: dict[str, Any] = {
            "listen": first.address,
            "max_ack_pending": 100,
            "ack_wait": "3s",
            "js_api_timeout": "30s",  # to store a message; after that the client is disconnected
        }
        if first.certificate_file:
            serving["tls"] = {"cert_file": str(first.certificate_file), "key_file": str(first.key_file)}
        settings = {
            "server_name": "yakujo-mqtt",
            "listen": "127.0.0.1:-1",
            "max_payload": payload,
            "pid_file": str(config.with_suffix(".pid")),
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


def _exit_reason(config: Path) -> str:
    """Return the last error in the broker's log."""
    log = config.with_suffix(".log")
    lines = log.read_text(errors="replace").splitlines() if log.exists() else []
    grave = [line for line in lines[-50:] if "[FTL]" in line or "[ERR]" in line]
    return f"{grave[-1].partition('] ')[2] if grave else 'killed'} (see {log})"
