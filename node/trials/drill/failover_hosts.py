"""The hosts of one member in the failover drill, with their load balancer and the clients' servers."""

import asyncio
import shutil
from collections.abc import Callable
from contextlib import AsyncExitStack, closing, suppress
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final, NamedTuple

import psutil
from aiohttp import ClientError, ClientSession, ClientTimeout

from adapters.links.mqtt.embedded_broker import EmbeddedMqttBroker
from adapters.links.mqtt.settings import MqttLinkSettings
from node.trials.demo.custodians import add_custodians, build_custodian_settings
from node.trials.demo.market import (
    ALL_EXTRA_MANAGERS,
    BROKER,
    MANAGER_A,
    MANAGER_C,
    MANAGER_D,
    MANAGER_F,
    MANAGER_H,
    DemoFirm,
    build_network_plan,
)
from node.trials.demo.provider_setup import build_client_settings, prepare_providers
from node.trials.demo.providers import DemoProvider
from node.trials.drill.failover_peers import DrillAmqpBroker, PolledSftpServer
from node.trials.drill.namespaces import pipe
from node.trials.drill.trade_lifecycle import DESKS
from node.trials.ports import claim_ports

SP: Final = BROKER.sp
INSTRUCTING: Final = (BROKER, *(replace(firm, sp=SP) for firm in (MANAGER_A, MANAGER_C)))
"""The firms that have a custodian."""
PROBE_SECONDS: Final = 0.2


class HostPlace(NamedTuple):
    """The ports of one of the member's two machines. ledger: the first of three."""

    ledger: int
    fix: int
    api: int
    sftp: int
    metrics: int
    is_primary: bool = False


def _claim_place(ledger: int, *, is_primary: bool) -> HostPlace:
    fix, api, sftp, metrics = claim_ports(4)
    return HostPlace(ledger, fix, api, sftp, metrics, is_primary)


class FailoverHost(DemoProvider):
    """One installation of the member on a machine. Its log lies outside the folder that gets deleted."""

    def __init__(self, name: str, folder: Path, place: HostPlace) -> None:
        super().__init__(SP, folder, place.fix, api_port=place.api)
        self.name, self.place, self.sftp_port = name, place, place.sftp

    @property
    def log(self) -> Path:
        """The path of the daemon's log file."""
        return self.folder.with_name(f"{self.name}.log")

    def write_addresses(self) -> None:
        """Put this machine's ports and folders into the settings, as an operator does after `standby`."""
        place = self.place
        with self.editing() as node:
            for offset, name in enumerate(("client_port", "cluster_port", "monitor_port")):
                node["ledger"][name] = place.ledger + offset
            node["api"], node["metrics"] = {"port": place.api}, {"port": place.metrics}
            node.setdefault("standby", {"host": self.name, "primary": place.is_primary})
        for file in (self.folder / "clients").glob("*.toml"):
            with self.editing(file) as client:
                link = client["link"]
                if "sender_comp_id" in link and link.get("role") != "initiator":
                    link["port"] = place.fix
                elif "host_key_file" in link:
                    link |= {"port": place.sftp, "folder": f"../sftp/{client['name']}"}

    async def destroy(self) -> None:
        """Kill the daemon and all its children at one moment, and delete the host's disk."""
        assert self._process is not None, "it runs"
        daemon = psutil.Process(self._process.pid)
        processes = [daemon, *daemon.children(recursive=True)]
        for act in (psutil.Process.suspend, psutil.Process.kill):
            for process in processes:
                with suppress(psutil.NoSuchProcess):
                    act(process)
        await self._process.wait()
        self._process = None
        await asyncio.to_thread(shutil.rmtree, self.folder)


class FailoverSite:
    """The services that survive a host failure: shared folders, a load balancer and the clients' servers.

    front: the member as its clients see it. places: the primary machine and the second one. managers: those
    that the member serves; manager B stays with another. fix_acceptor: has the port of manager C's engine.
    """

    def __init__(self, folder: Path, *, has_amqp: bool) -> None:
        fix, mqtt, api, sftp, acceptor = claim_ports(5)
        self.guests = (*ALL_EXTRA_MANAGERS, *[MANAGER_H] * has_amqp)
        self.managers = (MANAGER_A, MANAGER_C, *self.guests)
        self.fix_acceptor = DemoProvider(SP, folder / "shared", acceptor)
        self.amqp = DrillAmqpBroker(folder / "rabbitmq")
        self._sftp = PolledSftpServer(folder / "shared" / MANAGER_D.client)
        self.front = DemoProvider(SP, folder / "shared", fix, mqtt, api, sftp_port=sftp)
        self.places: tuple[HostPlace, ...] = ()
        self._active: HostPlace | None = None
        self._broker = EmbeddedMqttBroker(self.front.data / "mqtt" / "broker")
        self._mqtt_clients: dict[str, MqttLinkSettings] = {}

    def prepare(self, folder: Path) -> tuple[DemoProvider, ...]:
        """Create the three members; the first serves a client on each kind of link, and has [standby]."""
        unserved = (replace(firm, client="") for firm in self.guests)  # their usual members read along
        delegating = (replace(firm, sp=SP, client="") for firm in self.managers)
        plan = build_network_plan(self.guests)
        first, *others = prepare_providers(folder, plan, (*unserved, *delegating))
        self.places = (
            _claim_place(first.ledger_port, is_primary=True),
            _claim_place(claim_ports(3).start, is_primary=False),
        )
        for other in others:
            for firm in self.managers:
                (other.folder / "clients" / f"{firm.client}.toml").unlink(missing_ok=True)
        host = FailoverHost("host-0", first.folder, self.places[0])
        add_custodians(host, INSTRUCTING)
        self.front.folder.mkdir(mode=0o700, exist_ok=True)  # for the clients' folders, keys and tokens
        for firm in INSTRUCTING:
            host.write_client(build_custodian_settings(firm, self.front))
        for firm in self.managers:
            host.write_client(self._describe_client(firm))
        for desk in DESKS:
            host.write_client(build_client_settings(desk, self.front))
        host.write_addresses()
        return host, *others

    def _describe_client(self, firm: DemoFirm) -> dict[str, Any]:
        """Return a firm's settings: the demo's, except where the node connects to the firm's server."""
        client = build_client_settings(firm, self.front)
        if firm is MANAGER_C:
            client["link"] |= {
                "role": "initiator",
                "port": self.fix_acceptor.fix_port,
                "reconnect_seconds": 1,
            }
        elif firm is MANAGER_D:
            client["link"] = self._sftp.prepare()
        elif firm is MANAGER_F:
            self._mqtt_clients[firm.client] = MqttLinkSettings.model_validate(client["link"])
            password = self.front.data / "mqtt" / "broker" / f"{firm.client}.password"
            client["link"] |= {"host": "127.0.0.1", "version": "3.1.1", "identifier": "node"}
            client["link"] |= {"user": firm.client, "password_file": str(password)}
        elif firm is MANAGER_H:
            client["link"] = self.amqp.prepare()
        return client

    async def run(self, ready: asyncio.Event) -> None:
        """Run the servers, and pass connections to the machine whose /ready answers 200, until cancelled."""
        routes: dict[int, Callable[[HostPlace], int]] = {
            self.front.fix_port: lambda place: place.fix,
            self.front.api_port: lambda place: place.api,
            self.front.sftp_port: lambda place: place.sftp,
        }
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as group:
            for port, port_of in routes.items():
                server = await asyncio.start_server(partial(self._forward, port_of), "127.0.0.1", port)
                stack.callback(server.close)
            await stack.enter_async_context(self._sftp.running())
            if MANAGER_H in self.managers:
                await stack.enter_async_context(self.amqp.running())
            await self._broker.change(self._mqtt_clients)
            group.create_task(self._broker.run(), name="MQTT broker")
            await self._broker.ready.wait()
            ready.set()
            async with ClientSession(timeout=ClientTimeout(total=10)) as session:
                while True:
                    active = [place for place in self.places if await _is_ready(session, place)]
                    self._active = active[0] if active else None
                    await asyncio.sleep(PROBE_SECONDS)

    async def _forward(
        self, port_of: Callable[[HostPlace], int], reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        with closing(writer), suppress(OSError, asyncio.CancelledError):
            if self._active is not None:
                answers, onward = await asyncio.open_connection("127.0.0.1", port_of(self._active))
                await asyncio.gather(pipe(reader, onward), pipe(answers, writer))


async def _is_ready(session: ClientSession, place: HostPlace) -> bool:
    with suppress(ClientError, TimeoutError):
        async with session.get(f"http://127.0.0.1:{place.metrics}/ready") as response:
            return response.status == HTTPStatus.OK
    return False
