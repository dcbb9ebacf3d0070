"""Simulated client systems of the demo's firms that use FIX or exchange files.

A client sends its messages in order, retrying while its provider is down, and keeps every native answer that
it receives.
"""

import asyncio
import os
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal, Protocol

from adapters.link import Arrival, ClientUnreachableError, Delivery
from adapters.links.fix.link import FixLink
from adapters.links.fix.settings import FixSession
from node.trials.demo.market import DemoFirm
from node.trials.demo.provider_setup import comp_id
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import DemoPayload

AT_ONCE_MAX: Final = 32
AWAY_SECONDS: Final = 0.1
LOOK_SECONDS: Final = 0.5
_NO_ANSWER: Final = re.compile(r"\.|\d{5}-|.*\.part$")
"""Names of files that are no answers: partly written ones, and input returned unread as too large."""


@dataclass(frozen=True, slots=True)
class RawAnswer:
    """One answer as a demo client received it. id: FIX session and sequence number, or file name."""

    id: str
    raw: bytes


class DemoClient(Protocol):
    """The interface of a simulated firm's system. answers: the paths that hold its received answers."""

    firm: DemoFirm
    answers: tuple[Path, ...]

    async def run(self) -> None:
        """Serve until cancelled."""
        ...

    def is_ready(self) -> bool:
        """Return whether the provider is ready to serve this client."""
        ...

    async def send(self, sending: DemoPayload) -> None:
        """Send a message, and return once it has been handed over durably."""
        ...

    def heard(self) -> list[RawAnswer]:
        """Return all native answers received so far, in order of arrival."""
        ...


class DemoFixClient:
    """A simulated firm that has its own quickfix engine, by default as the initiator.

    replies: builds the firm's automatic replies to a message, such as the affirmation of a confirmation.
    """

    def __init__(
        self,
        firm: DemoFirm,
        provider: DemoProvider,
        folder: Path,
        replies: Callable[[bytes], Iterable[bytes]] = lambda _: (),
        role: Literal["acceptor", "initiator"] = "initiator",
    ) -> None:
        self.firm = firm
        self.answers: tuple[Path, ...] = (folder / "received.fix",)
        self._replies = replies
        self._heard: dict[str, bytes] = {}
        self._to_reply: asyncio.Queue[tuple[str, bytes]] = asyncio.Queue()
        session = FixSession(
            client=firm.client,
            role=role,
            sender_comp_id=comp_id(firm),
            target_comp_id=provider.sp.upper(),
            port=provider.fix_port,
            reconnect_seconds=1,
        )
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._link = FixLink([session], folder / "engine")

    async def run(self) -> None:
        """Serve until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._link.run(self._receive), name=f"{self.firm.client} engine")
            group.create_task(self._reply(), name=f"{self.firm.client} replies")

    @property
    def engine_pid(self) -> int | None:
        """The process id of the firm's quickfix engine."""
        return self._link.child_pid

    def is_ready(self) -> bool:
        """Whether the session is logged on."""
        return self._link.connected(self.firm.client)

    async def send(self, sending: DemoPayload) -> None:
        """Hand the message to the FIX engine, retrying while the provider is down."""
        delivery = Delivery(sending.name, self.firm.client, "message", sending.raw)
        while True:
            try:
                await self._link.send(delivery)
            except ClientUnreachableError:
                await asyncio.sleep(AWAY_SECONDS)
            else:
                return

    async def reset_sequence_numbers(self) -> str:
        """Log on again from sequence number 1 after the provider lost the session; return the outcome."""
        return await self._link.order(self.firm.client, "reset")

    def heard(self) -> list[RawAnswer]:
        """Return all FIX messages received so far, in sequence order."""
        return [RawAnswer(origin, raw) for origin, raw in self._heard.items()]

    async def _receive(self, arrival: Arrival) -> None:
        if arrival.origin in self._heard:
            return  # a session-level resend: the firm sees the message only once
        self._heard[arrival.origin] = arrival.raw
        with self.answers[0].open("ab") as file:
            file.write(arrival.raw + b"\n")
        for number, reply in enumerate(self._replies(arrival.raw)):
            self._to_reply.put_nowait((f"{arrival.origin}-{number}", reply))

    async def _reply(self) -> None:
        while True:
            name, raw = await self._to_reply.get()
            await self.send(DemoPayload(self.firm.client, name, raw))


class DemoFolderClient:
    """A simulated firm that exchanges files with its provider.

    replies: builds the firm's automatic replies to a received file, each with a name.
    """

    def __init__(
        self,
        firm: DemoFirm,
        provider: DemoProvider,
        replies: Callable[[bytes], Iterable[tuple[str, bytes]]] = lambda _: (),
    ) -> None:
        self.firm = firm
        self._replies = replies
        self._in = provider.client_folder(firm.client, "in")
        self.answers = tuple(provider.client_folder(firm.client, box) for box in ("out", "error"))
        self._heard: dict[str, tuple[int, bytes]] = {}
        self._sent = 0

    async def run(self) -> None:
        """Send the automatic replies to received files until cancelled."""
        replied: set[str] = set()
        while True:
            for native in self.heard() if self.is_ready() else ():
                if native.id not in replied:
                    replied.add(native.id)
                    for name, raw in self._replies(native.raw):
                        await self.send(DemoPayload(self.firm.client, f"{name}.fin", raw))
            await asyncio.sleep(LOOK_SECONDS)

    def is_ready(self) -> bool:
        """Whether the provider has made the folder."""
        return self._in.is_dir()

    async def send(self, sending: DemoPayload) -> None:
        """Write the file atomically into the input folder, numbered so that names sort in sending order."""
        self._sent += 1
        file = self._in / f"{self._sent:05}-{sending.name}"
        temporary = file.with_name(f".{file.name}.tmp")
        temporary.write_bytes(sending.raw)
        temporary.replace(file)

    def heard(self) -> list[RawAnswer]:
        """Return all answer files received so far, oldest first.

        A scan during writing may show a file but miss an earlier one, so a second scan picks up every file
        that is no newer than the newest of the first scan.
        """
        self._scan()
        latest = max((time for time, _ in self._heard.values()), default=0)
        self._scan()
        ordered = sorted((time, name, raw) for name, (time, raw) in self._heard.items() if time <= latest)
        return [RawAnswer(name, raw) for _, name, raw in ordered]

    def _scan(self) -> None:
        for folder in self.answers:
            for entry in os.scandir(folder) if folder.is_dir() else ():
                if entry.name not in self._heard and not _NO_ANSWER.match(entry.name):
                    self._heard[entry.name] = (entry.stat().st_mtime_ns, Path(entry.path).read_bytes())
