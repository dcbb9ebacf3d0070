"""The demo client that uses the MQTT broker which its provider's node runs."""

import asyncio
from pathlib import Path
from typing import Final

from adapters.link import Arrival
from adapters.links.mqtt.link import MqttLink
from adapters.links.mqtt.settings import MqttLinkSettings
from node.pipeline.clients.links import NullRejectionHandler
from node.trials.demo.clients import AWAY_SECONDS, DemoLinkClient
from node.trials.demo.market import DemoFirm
from node.trials.demo.providers import DemoProvider

_STATUS: Final = (b"up", b"down")
"""The node's status messages, which arrive on the same topic as this client's answers."""


class DemoMqttClient(DemoLinkClient):
    """A simulated firm on MQTT. It connects once the node has created its password."""

    def __init__(self, firm: DemoFirm, provider: DemoProvider, folder: Path) -> None:
        self._is_served = False
        self._password = provider.data / "mqtt" / "broker" / f"{firm.client}.password"
        settings = MqttLinkSettings(
            host="127.0.0.1",
            port=provider.mqtt_port,
            version="3.1.1",
            identifier=firm.client,
            user=firm.client,
            password_file=self._password,
            in_topic=f"{firm.client}/out",
            out_topic=f"{firm.client}/in",
        )
        link = MqttLink({firm.client: settings}, folder / "session", NullRejectionHandler())
        super().__init__(firm, link, folder / "received.json")

    async def run(self) -> None:
        """Serve until cancelled."""
        while not self._password.exists():  # noqa: ASYNC110 - another process creates the file
            await asyncio.sleep(AWAY_SECONDS)
        await super().run()

    def is_ready(self) -> bool:
        """Return whether the node has announced that it is up."""
        return self._is_served

    async def _receive(self, arrival: Arrival) -> None:
        self._is_served = self._is_served or arrival.raw == _STATUS[0]
        if arrival.raw not in _STATUS:
            self._record(arrival.origin, arrival.raw)
