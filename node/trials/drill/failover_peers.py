"""The clients' own servers in the failover drill, to which the active host connects: SFTP and RabbitMQ."""

import asyncio
import json
import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from adapters.link import Arrival
from adapters.links.amqp.link import AmqpLink
from adapters.links.amqp.settings import AmqpLinkSettings
from node.core.base.private_file import write_private
from node.pipeline.clients.links import NullRejectionHandler
from node.trials.demo.clients import AWAY_SECONDS, DemoLinkClient
from node.trials.demo.errors import DemoError
from node.trials.demo.market import DemoFirm
from node.trials.drill.rabbitmq import start_rabbitmq
from node.trials.ports import claim_ports

_USER: Final = "drill"
_BOXES: Final = ("in", "out", "error")
_QUEUES: Final = ("in", "out")


class PolledSftpServer:
    """A firm's SFTP server, which serves the folders `in`, `out` and `error` in `folder`."""

    def __init__(self, folder: Path) -> None:
        import asyncssh  # noqa: PLC0415 - the other drills do without it

        self._folder = folder
        [self._port] = claim_ports(1)
        self._host_key, self._node_key = (asyncssh.generate_private_key("ssh-ed25519") for _ in range(2))

    def prepare(self) -> dict[str, Any]:
        """Create the folders and the node's key, and return the client's [link]."""
        for box in _BOXES:
            (self._folder / box).mkdir(parents=True)
        key_file = self._folder.with_suffix(".ssh.key")
        write_private(key_file, self._node_key.export_private_key())
        return {
            "kind": "sftp",
            "host": "127.0.0.1",
            "port": self._port,
            "host_keys": [self._host_key.get_fingerprint()],
            "user": _USER,
            "key_file": str(key_file),
            **{f"{box}_folder": box for box in _BOXES},
            "pattern": "*.fin",
            "extension": "fin",
            "after_receipt": "delete",
            "poll_seconds": 0.5,
            "settle_seconds": 0,  # the firm renames each file into place
        }

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Serve the node's logins."""
        import asyncssh  # noqa: PLC0415 - as above

        acceptor = await asyncssh.listen(
            "127.0.0.1",
            self._port,
            config=None,
            server_host_keys=[self._host_key],
            authorized_client_keys=asyncssh.import_authorized_keys(
                self._node_key.export_public_key().decode()
            ),
            sftp_factory=partial(asyncssh.SFTPServer, chroot=bytes(self._folder)),
        )
        try:
            yield
        finally:
            acceptor.close()


class DrillAmqpBroker:
    """A RabbitMQ with one firm's two queues, in `folder`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._port, self._epmd_port, self._cluster_port = claim_ports(3)

    def prepare(self) -> dict[str, Any]:
        """Write the broker's configuration, and return the client's [link]."""
        folder, password = self._folder, secrets.token_hex(16)
        folder.mkdir(mode=0o700, parents=True)
        queue = {"vhost": "/", "durable": True, "auto_delete": False, "arguments": {}}
        definitions = {
            "vhosts": [{"name": "/"}],
            "users": [{"name": _USER, "password": password, "tags": []}],
            "permissions": [{"user": _USER, "vhost": "/", "configure": "", "read": ".*", "write": ".*"}],
            "queues": [{"name": name, **queue} for name in _QUEUES],
        }
        write_private(folder / "password", password.encode())
        write_private(folder / "definitions.json", json.dumps(definitions).encode())
        (folder / "plugins").write_text("[].")
        (folder / "rabbitmq.conf").write_text(
            f"listeners.tcp.1 = 127.0.0.1:{self._port}\n"
            "distribution.listener.interface = 127.0.0.1\n"
            f"load_definitions = {folder / 'definitions.json'}\n"
        )
        return self.describe_link(*_QUEUES)

    def describe_link(self, in_queue: str, out_queue: str) -> dict[str, Any]:
        """Return the settings of a link that reads one of the queues and writes the other."""
        login = {"user": _USER, "password_file": str(self._folder / "password")}
        place = {"kind": "amqp", "broker": "rabbitmq", "host": "127.0.0.1", "port": self._port, "tls": False}
        return {**place, **login, "in_queue": in_queue, "out_queue": out_queue}

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run the broker, once it listens. Raises DemoError if it cannot start."""
        process = start_rabbitmq(self._folder, self._epmd_port, self._cluster_port)
        try:
            while not await self._listens():
                if b"BOOT FAILED" in (self._folder / "output").read_bytes():
                    raise DemoError(f"RabbitMQ does not start: see {self._folder / 'output'}")
                await asyncio.sleep(AWAY_SECONDS)
            yield
        finally:
            process.communicate()

    async def _listens(self) -> bool:
        with suppress(OSError):
            _, writer = await asyncio.open_connection("127.0.0.1", self._port)
            writer.close()
            return True
        return False


class DrillAmqpClient(DemoLinkClient):
    """A simulated firm on AMQP, which drops repeated answers by their id."""

    def __init__(self, firm: DemoFirm, broker: DrillAmqpBroker, folder: Path) -> None:
        settings = AmqpLinkSettings(**broker.describe_link(*reversed(_QUEUES)), container_id="firm")
        self._queues = AmqpLink({firm.client: settings}, folder / "session", NullRejectionHandler())
        super().__init__(firm, self._queues, folder / "received.json")

    def is_ready(self) -> bool:
        """Return whether the firm is connected to the broker."""
        return all(session.connected for session in self._queues.status())

    async def _receive(self, arrival: Arrival) -> None:
        self._record(json.loads(arrival.raw).get("id", arrival.origin), arrival.raw)
