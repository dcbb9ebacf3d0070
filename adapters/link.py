"""A link is a transport to one or more clients. It moves bytes and understands nothing in them.

A link calls `receive` for each thing that arrives and acknowledges to its transport only after `receive`
has returned: by then the bytes are stored durably. `send` reports one of three outcomes: it returns
(delivered), raises ClientUnreachableError (not sent), or raises DeliveryInDoubtError (in doubt). The node's
sender alone decides whether another copy goes out, under the same id.

`receive` may take as long as the disk is low, or the node cannot decrypt a client's file. So a link that
carries files must not make one client's call wait for another's.

A new link is a folder in adapters/links and a row in adapters/catalog.py: see
CONTRIBUTING.md.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import (
    Any,
    BinaryIO,
    ClassVar,
    Literal,
    NamedTuple,
    Protocol,
    TypeGuard,
    TypeVar,
    cast,
    runtime_checkable,
)

from pydantic import BaseModel, ConfigDict, Field

from adapters.messages import CodedText
from adapters.openpgp.settings import OpenPgpSettings
from canonical.problems import Problem


@dataclass(frozen=True, slots=True)
class Arrival:
    """Raw bytes that a link has received from a client.

    client: the client's name in the configuration. origin: the transport's id for these bytes, unchanged if
    it repeats them (FIX: session and sequence number; folder: file name and digest). Empty if there is none.
    problem: why the link could not unwrap the bytes. The node then keeps them, and rejects them unread.
    name: of the file, for display; empty if the bytes are not a file. is_named: the client chose the origin,
    so the same bytes under another origin are never a repetition by the transport. is_grouped: see
    GroupingLink.
    """

    client: str
    origin: str
    raw: bytes
    problem: Problem | None = None
    name: str = ""
    is_named: bool = False
    is_grouped: bool = False


@dataclass(frozen=True, slots=True)
class Delivery:
    """One outgoing message or file, encoded and addressed to a client.

    id: unique per delivery, safe as a file name; the same again if the delivery is repeated.
    kind: what it is, for the transport to sort by: "result", "refusal", "copy".
    answers: the origin of the arrival that it answers; empty where it answers none.
    may_be_known: the client may have an earlier copy. is_marked: the link says so, if it has a field for it.
    resumes: finish the attempt that raised DeliveryUnfinishedError, without sending another copy.
    charsets: those in which the client's format writes, for a link that `sends_text`.
    """

    id: str
    client: str
    kind: str
    raw: bytes
    answers: str = ""
    may_be_known: bool = False
    is_marked: bool = False
    resumes: bool = False
    charsets: tuple[str, ...] = ("utf-8",)


Receive = Callable[[Arrival], Awaitable[None]]
Sharing = tuple[tuple[str, str], ...]
"""The name and the firm's LEI of each client that shares a link."""


class UnroutedError(Exception):
    """`receive` has found no firm for some input of a shared link, which must keep and report it.

    files: those messages, by reason; the others are stored. Empty if the whole input is unreadable.
    """

    def __init__(self, files: Mapping[str, bytes]) -> None:
        super().__init__(", ".join(files))
        self.files = files


class Reconfigurable(Protocol):
    """A link or server whose set of clients can change while it runs.

    Call `prepare`, `release` and `change` in this order. To abandon a change after `prepare`, call that again
    with the current clients. Unchanged clients are not disturbed.
    """

    async def prepare(self, clients: Mapping[str, Any]) -> Sequence[str]:
        """Check the new clients' settings and reserve resources, while serving the current clients.

        Returns the problems that would prevent serving any of them, each with its remedy.
        """
        del clients
        return ()

    async def release(self, clients: Collection[str]) -> None:
        """Stop receiving from clients that are being removed or restarted, and wait until idle."""
        del clients

    async def change(self, clients: Mapping[str, Any]) -> None:
        """Switch to this set of clients, restarting any that were released."""
        del clients


class Link(Reconfigurable, Protocol):
    """A transport, such as FIX, MQTT or folders, that moves bytes to and from its clients."""

    async def run(self, receive: Receive) -> None:
        """Pass incoming bytes to `receive` until cancelled, surviving transport failures."""
        ...

    async def send(self, delivery: Delivery) -> None:
        """Hand `delivery` over durably.

        Raises DeliveryInDoubtError if it may have arrived, and ClientUnreachableError if it has not.
        """
        ...


Offered = TypeVar("Offered")
_implemented: dict[tuple[type, object], bool] = {}


def implements(link: Link | None, protocol: Callable[..., Offered]) -> TypeGuard[Offered]:
    """Return whether a link implements one of the protocols below, deciding that once for its class.

    `isinstance` would inspect all of the protocol's members with each call.
    """
    key = type(link), protocol
    if key not in _implemented:
        _implemented[key] = isinstance(link, cast("type", protocol))
    return _implemented[key]


@runtime_checkable
class BatchLink(Link, Protocol):
    """A link that can send a batch of deliveries with a single disk sync."""

    async def send_batch(
        self, lot: Sequence[Delivery], taken: Callable[[], None], begin: Callable[[int], None]
    ) -> None:
        """Send a batch of deliveries to one client, in order. Raises as `send` does.

        taken: called for each accepted delivery. An error applies to all the others. begin: called, from any
        thread, just before so many more deliveries leave. They must not leave if it raises.
        """
        ...


@runtime_checkable
class CollectingLink(Link, Protocol):
    """A link that can hold back the answers to one incoming file and send them together."""

    def collection_seconds(self, client: str) -> float | None:
        """Return the longest time that an answer waits for others; None if each is sent at once."""
        ...


@runtime_checkable
class PollingLink(Link, Protocol):
    """A link whose clients leave files, which may have waited while the node was stopped."""

    def has_polled(self, client: str) -> bool:
        """Return whether the files that lay there at the link's start are received, or cannot be now."""
        ...


class SessionStatus(BaseModel):
    """State and message counts, since the node's start, of one client's session.

    connected: logged on now. next_sent, next_received: sequence numbers. held_off: logged off by an operator.
    protocol: the name that `yakujo status` prints before the session.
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
    protocol: str = "FIX"


class RefusedLogon(BaseModel):
    """Record of a rejected logon attempt. reason: cause and remedy, without secrets.

    client: None if unknown. peer: the remote address. at: the latest attempt. times: the number of attempts.
    code, parameters: of the reason, if it is in the message catalogue.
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
class MonitoredLink(Link, Protocol):
    """A link that reports the faults which keep its clients from being served."""

    def faults(self) -> Mapping[str, str]:
        """Return current and imminent faults, keyed by subject, each with its remedy."""
        ...


@runtime_checkable
class AlertLink(MonitoredLink, Protocol):
    """A link with urgent faults, which must be reported without waiting for the next regular check."""

    def has_new_faults(self) -> bool:
        """Return whether there is an urgent fault that `faults` has not returned yet."""
        ...


@dataclass(frozen=True, slots=True)
class LinkFinding:
    """One line of `yakujo check` about a client's link. text: what works, or the problem and its remedy."""

    verdict: Literal["ok", "warning", "error"]
    text: str


@runtime_checkable
class CheckableLink(Link, Protocol):
    """A link that `yakujo check` can ask to connect to a client's peer."""

    async def check_peer(self, client: str) -> Sequence[LinkFinding]:
        """Connect and log in as the node would, and report what works and what is wrong.

        The link is not running, but a node may be: take no message, and leave nothing behind on either side.
        """
        ...


@runtime_checkable
class ConnectedLink(Link, Protocol):
    """A link whose connections appear in `yakujo status`, in the metrics and on the page."""

    def status(self) -> list[SessionStatus]:
        """Return the status of every session."""
        ...


@runtime_checkable
class LogonLink(Link, Protocol):
    """A link to which clients log on, and whose rejected logons appear in `yakujo status` and the metrics."""

    def refused_logons(self) -> list[RefusedLogon]:
        """Return the most recent rejected logons, newest first."""
        ...


@runtime_checkable
class SessionLink(MonitoredLink, ConnectedLink, LogonLink, Protocol):
    """A link with long-lived client sessions, which operators can inspect and control."""

    @property
    def child_pid(self) -> int | None:
        """The id of the link's child process; None if none is running."""
        ...

    async def order(self, client: str, word: str, number: int) -> str:
        """Run the operator's command `word` on a session; return its result. Raises SessionCommandError."""
        ...


class SessionCommandError(Exception):
    """An operator's command on a client session failed; the message gives the reason."""


class ClientUnreachableError(Exception):
    """The delivery has failed, and stays queued. Unless a subclass is raised, nothing was sent."""


class DeliveryInDoubtError(ClientUnreachableError):
    """The client may have the delivery."""


class DeliveryUnfinishedError(DeliveryInDoubtError):
    """The client may have the delivery, and the link can finish it without another copy: see `resumes`."""


class DeliveryCollectedError(DeliveryInDoubtError):
    """The peer removed the whole file before it had its final name, as it would with any other copy."""


@dataclass(frozen=True, slots=True)
class OversizedInput:
    """A file or message that a link rejected unread for its size. size, size_max: in bytes.

    origin: unchanged if the rejection is requested again after a crash. kept_as: the file name under which
    the client finds it; empty if it is not kept.
    """

    client: str
    origin: str
    name: str
    size: int
    size_max: int
    kept_as: str


@dataclass(frozen=True, slots=True)
class LargeFile:
    """An open incoming file that is too large to be passed in memory.

    origin: as in an arrival. digest: SHA-256 of the whole file. name: for display. check: raises OSError if
    the file has changed since it was opened.
    """

    client: str
    origin: str
    digest: str
    name: str
    file: BinaryIO
    check: Callable[[], None]


class RejectionHandler(Protocol):
    """Callbacks through which a link hands rejected or very large input to the node. All are durable."""

    async def record_engine_reject(self, client: str, raw: bytes, reject: bytes) -> None:
        """Store a message that the transport's engine rejected, with the engine's reject message."""
        ...

    async def reject_oversized(self, oversized: OversizedInput) -> None:
        """Send a rejection of oversized input in the client's format, once per origin."""
        ...

    async def ingest_in_sections(self, large: LargeFile) -> bool:
        """Ingest a large file in sections; return False if it must be passed whole or rejected.

        After a crash the same file is passed again, and reading resumes. Raises what `check` raises.
        """
        ...


class ReplicatedFiles(NamedTuple):
    """The files that a standby needs, as `Path.glob` patterns in a folder.

    The copy of a file is never older than those of earlier patterns. logs: the suffixes of files that only
    grow, until they begin anew.
    """

    folder: Path
    patterns: tuple[str, ...]
    logs: tuple[str, ...] = ()


@runtime_checkable
class StagingLink(Link, Protocol):
    """A link that acknowledges a client's file before it passes it to `receive`."""

    def replicate_with(self, replicate: Callable[[str], Awaitable[None]]) -> None:
        """Set the call that returns once a client's `replicated_files` would survive this host."""
        ...


@runtime_checkable
class GroupingLink(Link, Protocol):
    """A link that has several arrivals stored in turn, and then waits once before it acknowledges them."""

    def acknowledge_after(self, wait: Callable[[str], Awaitable[None]]) -> None:
        """Set the call that returns once a client's arrivals with `is_grouped` would survive this host."""
        ...


class LinkSettings(BaseModel):
    """Base class for the [link] table of a client's file, and for the traits of that kind of link.

    - carries: the formats that it can carry; empty for any.
    - answers: it sends answers to clients; false only in a shadow network.
    - can_wait: its input can stay unacknowledged for as long as the node's disk is low.
    - delivers_once: a delivery repeated under the same id does not reach the client again.
    - has_session_store: the link records durably what it has sent, and resolves any doubt with its peer.
    - has_stable_origins: a message that is repeated after a takeover has the origin that it had before.
    - waits_for_port: the node serves its other clients while another program holds this link's port.
    - answers_resends: a resent message is answered with its current status, not as a duplicate.
    - watched_certificates: the settings whose first certificate's expiry is among the link's own faults.
    - state_files: patterns, as for `Path.glob`, of the files in the link's state folder that a backup keeps.
    - processes: the name in `yakujo status` of each child process, by a substring of its command line.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    carries: ClassVar[tuple[str, ...]] = ()
    answers: ClassVar[bool] = True
    can_wait: ClassVar[bool] = True
    delivers_once: ClassVar[bool] = True
    has_session_store: ClassVar[bool] = False
    has_stable_origins: ClassVar[bool] = False
    waits_for_port: ClassVar[bool] = False
    answers_resends: ClassVar[bool] = True
    watched_certificates: ClassVar[tuple[str, ...]] = ()
    state_files: ClassVar[tuple[str, ...]] = ()
    processes: ClassVar[Mapping[str, str]] = {}

    kind: str

    @property
    def format_overrides(self) -> Mapping[str, Any]:
        """The format settings that the link dictates, such as a FIX session's version."""
        return {}

    @property
    def description(self) -> str:
        """A short description of the link for operators."""
        return self.kind

    @property
    def caution(self) -> str:
        """A warning, with its remedy, if the client cannot use the link as configured; else empty."""
        return ""

    @property
    def advice(self) -> str:
        """A warning, with its remedy, if the link works today but may fail on a later day; else empty."""
        return ""

    @property
    def pattern_warning(self) -> str:
        """A warning, with its remedy, if a file name pattern can match no file; else empty."""
        return ""

    @property
    def exposure_warning(self) -> str:
        """The problem and its remedy if strangers could read or forge messages. No node opens such a link."""
        return ""

    @property
    def standby_obstacle(self) -> str:
        """The problem and its remedy if the link would lose messages at a takeover; else empty."""
        return ""

    @property
    def startup_files(self) -> tuple[Path, ...]:
        """The files, such as certificates, that are read once when the client's connection starts."""
        return ()

    @property
    def folders(self) -> tuple[Path, ...]:
        """The folders in which the link reads and writes the client's files."""
        return ()

    @property
    def named_folders(self) -> tuple[Path, ...]:
        """The folders that the client's file names. The link never creates them."""
        return self.folders

    @property
    def shared_folders(self) -> tuple[Path, ...]:
        """The folders that must be on storage which a member's two hosts share."""
        return ()

    def replicated_files(self, client: str, state: Path) -> ReplicatedFiles | None:  # noqa: ARG002 - most have none
        """Return the client's files that a standby needs, if any. state: the link's state folder."""
        return None

    def share(self, sharing: Sharing) -> "LinkSettings | None":  # noqa: ARG002 - most cannot
        """Return the settings with which these clients use the link together; None if they cannot."""
        return None

    def list_sharing(self) -> Sharing:
        """List the clients that were given to `share`; none if the link is one client's own."""
        return ()

    def prepare_takeover(self, state: Path) -> None:
        """Adapt the copies of `replicated_files`, which may lack the last moment, before the link starts."""

    def prepare_move(self, state: Path) -> None:
        """Note that the copies of `replicated_files` have come with a moving firm, from a closed link."""

    def list_state_findings(self, client: str, state: Path) -> Sequence[CodedText]:  # noqa: ARG002 - most have none
        """Return the findings of `yakujo status` about the client's files in the link's state folder."""
        return ()

    def list_losses(self, state: Path) -> Sequence[datetime]:  # noqa: ARG002 - most lose nothing
        """List the times at which the link has found that messages of the client will never arrive."""
        return ()

    def prepare_recovery(self, state: Path) -> None:
        """Adapt the state of a backup or of the ledger, which may lack many hours, before the link starts."""

    @property
    def repeats_unacknowledged(self) -> bool:
        """Whether the client's side sends again what a lost host has not acknowledged."""
        return True

    def find_first_sending(self, raw: bytes) -> datetime | None:  # noqa: ARG002 - most keep no history
        """Return when a message was first sent, if the link is replaying it from its history."""
        return None

    def takes(self, name: str) -> bool:  # noqa: ARG002 - most links have no file names
        """Return whether the link would pick up a file of this name."""
        return True

    @property
    def sends_text(self) -> bool:
        """Whether the link decodes answers, and so needs `Delivery.charsets`."""
        return False

    @property
    def joins_answers(self) -> bool:
        """Whether all answers to one incoming file are sent together."""
        return False

    @property
    def listen_address(self) -> tuple[str, int] | None:
        """The host and port on which the node listens for the client; None if it does not listen."""
        return None


class SizeLimits(NamedTuple):
    """The largest file, in bytes, that is read whole, and the largest that is read in sections."""

    whole: int = 20_000_000
    in_sections: int = 1_000_000_000


class FileLinkSettings(LinkSettings):
    """Base class for the settings of a link that carries whole files.

    openpgp: the node decrypts and verifies the client's files, and signs and encrypts its answers. The link
    only passes file names through `plain_name` and `outgoing_name`.
    """

    has_stable_origins: ClassVar[bool] = True

    openpgp: OpenPgpSettings | None = None

    @property
    def size_limits(self) -> SizeLimits:
        """The limits on a file's size, which the node also applies to decrypted files."""
        return SizeLimits()

    def plain_name(self, name: str) -> str:
        """Return an incoming file's name without the ending that encryption added."""
        return self.openpgp.plain_name(name) if self.openpgp else name

    def outgoing_name(self, name: str) -> str:
        """Return an outgoing file's name with the ending that encryption adds."""
        return self.openpgp.outgoing_name(name) if self.openpgp else name
