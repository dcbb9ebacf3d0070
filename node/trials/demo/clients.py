"""Simulated client systems of the demo's firms: their base classes, FIX and folders.

A client sends its messages in order, retrying while its provider is down, and keeps every native answer that
it receives.
"""

import asyncio
import os
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal

from adapters.link import Arrival, ClientUnreachableError, Delivery, Link
from adapters.links.fix.field_scanner import message_type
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


class DemoClient(ABC):
    """A simulated firm's system. answers: the paths that hold its received answers."""

    def __init__(self, firm: DemoFirm, *answers: Path) -> None:
        self.firm = firm
        self.answers = answers
        self._answers: dict[str, bytes] = {}

    @abstractmethod
    async def run(self) -> None:
        """Serve until cancelled."""

    @abstractmethod
    def is_ready(self) -> bool:
        """Return whether the provider is ready to serve this client."""

    @abstractmethod
    async def send(self, sending: DemoPayload) -> None:
        """Send a message, and return once it has been handed over durably."""

    def list_answers(self) -> list[RawAnswer]:
        """Return all native answers received so far, in order of arrival."""
        return [RawAnswer(name, raw) for name, raw in self._answers.items()]

    def _record(self, name: str, raw: bytes) -> bool:
        """Keep an answer, also in the answer file, unless it is a redelivery. Return whether it is new."""
        if name in self._answers:
            return False
        self._answers[name] = raw
        with self.answers[0].open("ab") as file:
            file.write(raw + b"\n")
        return True


class DemoLinkClient(DemoClient):
    """A simulated firm that uses one of the node's own link classes at the client's end."""

    def __init__(self, firm: DemoFirm, link: Link, answers: Path) -> None:
        super().__init__(firm, answers)
        self._link = link
        answers.parent.mkdir(mode=0o700, parents=True, exist_ok=True)

    async def run(self) -> None:
        """Serve until cancelled."""
        await self._link.run(self._receive)

    async def send(self, sending: DemoPayload) -> None:
        """Hand the message to the link, retrying while the other end is down."""
        while True:
            with suppress(ClientUnreachableError):
                return await self._link.send(Delivery(sending.name, self.firm.client, "message", sending.raw))
            await asyncio.sleep(AWAY_SECONDS)

    @abstractmethod
    async def _receive(self, arrival: Arrival) -> None:
        """Handle a message from the provider."""


class DemoFixClient(DemoLinkClient):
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
        self._replies = replies
        self._to_reply: asyncio.Queue[tuple[str, bytes]] = asyncio.Queue()
        session = FixSession(
            client=firm.client,
            role=role,
            sender_comp_id=comp_id(firm),
            target_comp_id=provider.sp.upper(),
            port=provider.fix_port,
            reconnect_seconds=1,
        )
        self._engine = FixLink([session], folder / "engine")
        super().__init__(firm, self._engine, folder / "received.fix")

    async def run(self) -> None:
        """Serve until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(super().run(), name=f"{self.firm.client} engine")
            group.create_task(self._reply(), name=f"{self.firm.client} replies")

    @property
    def engine_pid(self) -> int | None:
        """The process id of the firm's quickfix engine."""
        return self._engine.child_pid

    def is_ready(self) -> bool:
        """Whether the session is logged on."""
        return self._engine.connected(self.firm.client)

    async def _receive(self, arrival: Arrival) -> None:
        is_session_reject = message_type(arrival.raw) == b"3"  # a firm's engine keeps that to itself
        if not is_session_reject and self._record(arrival.origin, arrival.raw):
            for number, reply in enumerate(self._replies(arrival.raw)):
                self._to_reply.put_nowait((f"{arrival.origin}-{number}", reply))

    async def _reply(self) -> None:
        while True:
            name, raw = await self._to_reply.get()
            await self.send(DemoPayload(self.firm.client, name, raw))


class DemoFolderClient(DemoClient):
    """A simulated firm that exchanges files with its provider.

    replies: builds the firm's automatic replies to a received file, each with a name. read: files handled.
    """

    def __init__(
        self,
        firm: DemoFirm,
        provider: DemoProvider,
        replies: Callable[[bytes], Iterable[tuple[str, bytes]]] = lambda _: (),
    ) -> None:
        super().__init__(firm, *(provider.client_folder(firm.client, box) for box in ("out", "error")))
        self.read: set[str] = set()
        self._replies = replies
        self._in = provider.client_folder(firm.client, "in")
        self._files: dict[str, tuple[int, bytes]] = {}
        self._sent = 0

    async def run(self) -> None:
        """Send the automatic replies to received files until cancelled."""
        while True:
            for native in self.list_answers() if self.is_ready() else ():
                if native.id not in self.read:
                    self.read.add(native.id)
                    for name, raw in self._replies(native.raw):
                        await self.send_file(name, raw)
            await asyncio.sleep(LOOK_SECONDS)

    def has_pending_input(self) -> bool:
        """Return whether the provider has yet to collect a file that the firm has sent."""
        return any(self._in.glob("[0-9]*"))

    async def send_file(self, stem: str, raw: bytes) -> None:
        """Send a file with the extension of the firm's format."""
        await self.send(DemoPayload(self.firm.client, f"{stem}.{self.firm.extension}", raw))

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

    def list_answers(self) -> list[RawAnswer]:
        """Return all answer files received so far, oldest first.

        A scan during writing may show a file but miss an earlier one, so a second scan picks up every file
        that is no newer than the newest of the first scan.
        """
        self._scan()
        latest = max((time for time, _ in self._files.values()), default=0)
        self._scan()
        ordered = sorted((time, name, raw) for name, (time, raw) in self._files.items() if time <= latest)
        return [RawAnswer(name, raw) for _, name, raw in ordered]

    def _scan(self) -> None:
        for folder in self.answers:
            for entry in os.scandir(folder) if folder.is_dir() else ():
                if entry.name not in self._files and not _NO_ANSWER.match(entry.name):
                    self._files[entry.name] = (entry.stat().st_mtime_ns, Path(entry.path).read_bytes())
