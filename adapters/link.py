"""What a link is: a transport to one or more clients. It moves bytes and understands nothing in them.

A link calls `receive` for each thing that arrives and acknowledges to its transport only after `receive`
has returned: by then the bytes are stored durably. `send` returns when the transport has taken the bytes
durably; the delivery queue calls it again with the same id where it did not return, so a link makes a
repeated id harmless where its transport allows that.

A new link is a folder in adapters/links and a row in adapters/catalog.py: see
docs/contributing/adding-a-format.md.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, BinaryIO, ClassVar, Protocol, runtime_checkable

from pydantic import BaseModel, ConfigDict, Field


@dataclass(frozen=True, slots=True)
class Arrival:
    """Raw bytes from a client.

    client: the client's name in the configuration.
    origin: what the transport calls this delivery; the same again if the transport repeats it
        (FIX: session and sequence number; folder: file name and digest). Empty where it has no name.
    """

    client: str
    origin: str
    raw: bytes


@dataclass(frozen=True, slots=True)
class Delivery:
    """Bytes for a client.

    id: unique per delivery, safe as a file name; the same again if the delivery is repeated.
    kind: what it is, for the transport to sort by: "result", "refusal", "copy".
    answers: the origin of the arrival that it answers; empty where it answers none.
    may_be_known: the client may have had it from a node whose store was lost.
    """

    id: str
    client: str
    kind: str
    raw: bytes
    answers: str = ""
    may_be_known: bool = False


Receive = Callable[[Arrival], Awaitable[None]]


class Changeable(Protocol):
    """What serves the clients of one kind of link, whichever they are at the moment.

    To serve others, `prepare`, `release` and `change` are called in this order. To leave all as it is after
    `prepare`, it is called again, with the clients of now. Those that stay as they are notice nothing.
    """

    async def prepare(self, clients: Mapping[str, Any]) -> Sequence[str]:
        """Get ready to serve these clients, by their settings, beside those that are served now.

        Returns what keeps any of them from being served, each with what to do.
        """
        del clients
        return ()

    async def release(self, clients: Collection[str]) -> None:
        """Take nothing more from these clients, which go or begin anew. Returns when nothing is under way."""
        del clients

    async def change(self, clients: Mapping[str, Any]) -> None:
        """Serve these clients from here on. Those that were released begin anew."""
        del clients


class Link(Changeable, Protocol):
    """A transport, made from the settings of the clients that use it."""

    async def run(self, receive: Receive) -> None:
        """Serve until cancelled; survive whatever the transport does meanwhile."""
        ...

    async def send(self, delivery: Delivery) -> None:
        """Hand `delivery` over durably. Raises ClientAwayError where the client cannot be reached now."""
        ...


@runtime_checkable
class LotLink(Link, Protocol):
    """A link that takes many deliveries with one wait for the disk, which is quicker than one by one."""

    async def send_lot(self, lot: Sequence[Delivery], taken: Callable[[], None]) -> None:
        """Hand over deliveries to one client, in order. Raises as `send` does, where one is not taken.

        taken: called for each that is. None is taken after one that was not.
        """
        ...


@runtime_checkable
class CollectingLink(Link, Protocol):
    """A link whose clients may want all answers to one arrival together."""

    def collects(self, client: str) -> float | None:
        """How many seconds an answer to this client waits for others at most; None where each goes alone."""
        ...


class SessionStatus(BaseModel):
    """A connection to one client. connected: logged on now. The counts are since the node's start.

    next_sent, next_received: sequence numbers. held_off: an operator has logged it off.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    client: str
    session: str
    role: str
    address: str
    connected: bool
    received: int
    sent: int
    refused_by_engine: int
    next_sent: int | None = None
    next_received: int | None = None
    held_off: bool = False


class RefusedLogon(BaseModel):
    """A logon that came to nothing. reason: the cause, and what to do; nothing secret.

    client: whose session it was for, None where that cannot be told. peer: the other side's address.
    at: the last time; times: how often in a row. code, parameters: of the reason, if it is in the
    message catalogue.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    at: datetime
    client: str | None
    peer: str
    reason: str
    times: int = 1
    code: str | None = None
    parameters: dict[str, Any] = Field(default_factory=dict)


@runtime_checkable
class WatchedLink(Link, Protocol):
    """A link that can tell what keeps its clients from being served."""

    def faults(self) -> Mapping[str, str]:
        """What keeps a client out, or will soon, by what it is about; each with what to do."""
        ...


@runtime_checkable
class AlertLink(WatchedLink, Protocol):
    """A link some of whose faults a person should hear of at once."""

    def has_news(self) -> bool:
        """Whether there is such a fault that `faults` has not told yet."""
        ...


@runtime_checkable
class SessionLink(WatchedLink, Protocol):
    """A link whose clients stay connected, so that operators want to see them."""

    @property
    def child_pid(self) -> int | None:
        """The link's own process now; None where it has none."""
        ...

    def status(self) -> list[SessionStatus]:
        """All of its sessions."""
        ...

    def refused_logons(self) -> list[RefusedLogon]:
        """The last ones, the newest first."""
        ...

    async def order(self, client: str, word: str, number: int) -> str:
        """Do with a client's session what an operator says; what became of it. Raises CommandFailedError."""
        ...


class CommandFailedError(Exception):
    """A session did not do what an operator said; the text says why."""


class ClientAwayError(Exception):
    """The client is not reachable now; the delivery stays queued and is tried again."""


@dataclass(frozen=True, slots=True)
class Oversized:
    """Something too large, refused unread.

    origin: the same again where the refusal is asked for again after a crash.
    size, size_max: in bytes.
    kept_as: under which name the client finds it; empty where it is not kept.
    """

    client: str
    origin: str
    name: str
    size: int
    size_max: int
    kept_as: str


@dataclass(frozen=True, slots=True)
class LargeFile:
    """A file that is too large to be handed over as bytes.

    origin, digest: as an arrival's, and SHA-256 of the whole. name: for people.
    file: open for reading. check: raises OSError where it has changed since it was opened.
    """

    client: str
    origin: str
    digest: str
    name: str
    file: BinaryIO
    check: Callable[[], None]


class Refusals(Protocol):
    """What a link has the node do about what never becomes an arrival. All is durable when it returns."""

    async def refused_by_engine(self, client: str, raw: bytes, reject: bytes) -> None:
        """Keep a message that the transport's own engine has refused, with that engine's answer."""
        ...

    async def refused_unread(self, oversized: Oversized) -> None:
        """Answer the client in its own format. The same origin again is not answered twice."""
        ...

    async def taken_in_sections(self, large: LargeFile) -> bool:
        """Read a large file a section at a time; False where it must be handed over whole, or refused.

        After a crash the same file is handed over again, and goes on where it was. Raises what `check` does.
        """
        ...


class LinkSettings(BaseModel):
    """A link's part of a client's file, the table [link], and what the node must know of it.

    carries: the formats that it can carry; empty for any.
    answers: clients hear something over it. Where they do not, the network is that of a shadow.
    delivers_once: a delivery that is made again under the same id does not reach the client again.
    waits_for_port: the node serves its other clients while another program has the port of this link.
    hears_again: a message that is sent again is answered by how it stands; else as a duplicate.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    carries: ClassVar[tuple[str, ...]] = ()
    answers: ClassVar[bool] = True
    delivers_once: ClassVar[bool] = True
    waits_for_port: ClassVar[bool] = False
    hears_again: ClassVar[bool] = True

    kind: str

    @property
    def of_format(self) -> Mapping[str, Any]:
        """What it settles of the format's own settings, by name: a FIX session has a version of FIX."""
        return {}

    @property
    def description(self) -> str:
        """The link in a few words, for an operator."""
        return self.kind

    @property
    def caution(self) -> str:
        """What keeps the client from using it as it is set, and what to do; empty where nothing does."""
        return ""

    @property
    def names_nothing(self) -> str:
        """Which names it waits for that no file can have, and what to write; empty where all is well."""
        return ""

    @property
    def exposed(self) -> str:
        """How strangers could pass for the client, and what to write; empty where they cannot."""
        return ""

    @property
    def files_kept(self) -> tuple[Path, ...]:
        """Files that count as they were when the client's connection began, such as certificates."""
        return ()

    @property
    def folders(self) -> tuple[Path, ...]:
        """Where it reads and writes files of the client's."""
        return ()

    def takes(self, name: str) -> bool:  # noqa: ARG002 - most links know no names
        """Whether a file of this name would be taken as the client's."""
        return True

    @property
    def joins_answers(self) -> bool:
        """Whether all answers to one arrival go out together."""
        return False

    @property
    def listens(self) -> tuple[str, int] | None:
        """Where we wait for the client to connect, host and port; None where we do not."""
        return None
