"""The demo client that posts submissions to its provider's HTTP API and polls for answers."""

import asyncio
import json
from http import HTTPStatus
from pathlib import Path
from typing import Final

from aiohttp import ClientError, ClientSession, ClientTimeout

from node.trials.demo.clients import AWAY_SECONDS, DemoClient
from node.trials.demo.errors import DemoError
from node.trials.demo.market import DemoFirm
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import DemoPayload

POLL_SECONDS: Final = 30
_TIMEOUT: Final = ClientTimeout(total=2 * POLL_SECONDS)


class DemoApiClient(DemoClient):
    """A simulated firm on the HTTP API. Polling for the next answer acknowledges the previous one."""

    def __init__(self, firm: DemoFirm, provider: DemoProvider, folder: Path) -> None:
        super().__init__(firm, folder / "received.json")
        self._is_served = False
        self._in_turn = asyncio.Lock()
        self._url = f"http://127.0.0.1:{provider.api_port}/v1"
        token = provider.token_file(firm.client).read_text()
        self._headers = {"Authorization": f"Bearer {token}"}
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)

    async def run(self) -> None:
        """Poll for answers until cancelled."""
        after = ""
        async with ClientSession(headers=self._headers, timeout=_TIMEOUT) as session:
            while True:
                asked = {"after": after, "wait": str(POLL_SECONDS if self._is_served else 0)}
                try:
                    async with session.get(f"{self._url}/answers", params=asked) as reply:
                        reply.raise_for_status()
                        answers = (await reply.json())["answers"]
                except (ClientError, TimeoutError):
                    await asyncio.sleep(AWAY_SECONDS)
                    continue
                self._is_served = True
                for answer in answers:
                    self._record(answer["id"], json.dumps(answer["content"], ensure_ascii=False).encode())
                    after = answer["id"]

    def is_ready(self) -> bool:
        """Whether the API has answered."""
        return self._is_served

    async def send(self, sending: DemoPayload) -> None:
        """Post the message, retrying while the provider is down; the idempotency key makes it count once.

        Requests are sent one at a time, because the API limits a client's concurrent requests.
        """
        headers = {**self._headers, "Idempotency-Key": sending.name}
        async with self._in_turn, ClientSession(headers=headers, timeout=_TIMEOUT) as session:
            while True:
                try:
                    async with session.post(f"{self._url}/submissions", data=sending.raw) as reply:
                        if reply.status == HTTPStatus.ACCEPTED:
                            return
                        if reply.status != HTTPStatus.SERVICE_UNAVAILABLE:
                            raise DemoError(f"the API rejects {sending.name}: {await reply.text()}")
                except (ClientError, TimeoutError):
                    pass
                await asyncio.sleep(AWAY_SECONDS)
