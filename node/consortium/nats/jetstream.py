"""The ledger on NATS JetStream: one replicated file stream that is never purged.

Entering JetStreamLedger connects, creates the stream if it is missing, and rejects settings that could lose
blocks (node.consortium.nats.stream_settings). Blocks are read in unbroken order by a push consumer that is
recreated on any doubt, from the node's own server if that has a copy (node.consortium.nats.local_feed).
"""

import asyncio
import json
from collections.abc import AsyncGenerator
from contextlib import suppress
from dataclasses import dataclass, field
from types import TracebackType
from typing import Any, Self, TypeAlias

import nats.errors
import structlog
from nats.aio.client import Client
from tenacity import (
    AsyncRetrying,
    RetryCallState,
    retry_if_exception_type,
    stop_after_delay,
    wait_exponential,
)

from node.consortium.nats.feed import BlockFeed, FeedLostError
from node.consortium.nats.local_feed import JetStreamApi, is_from_leader, open_local_feed
from node.consortium.nats.stream_settings import (
    check_missing_stream,
    check_monitoring,
    check_server_version,
    check_stream_config,
    stream_config,
)
from node.core.ledger.ledger import (
    LedgerFinding,
    LedgerGapError,
    LedgerUnavailableError,
    LedgerUnsafeError,
    PeerHandler,
)

APPEND_SECONDS = 3.0
RESEND_SECONDS = (0.5, 1.0)  # a leader that steps down drops blocks that are not yet ordered
IN_PROCESS_SECONDS = 0.05
REQUEST_SECONDS = 1.0
WAIT_SECONDS = 120.0
REWIND_SECONDS = 15.0  # how long a new leader may take to learn of its last block
RECONNECT_SECONDS = 0.2
RESUME_SECONDS_MAX = 2.0

_STREAM_NOT_FOUND = 10059  # error codes of the JetStream API
_STREAM_NAME_IN_USE = 10058
_MESSAGE_NOT_FOUND = 10037
_DUPLICATE_IN_PROCESS = 10158
_NEVER_BY_WAITING = {10074, 10065, 10052}  # no cluster for replicas, subjects taken, configuration invalid

Headers: TypeAlias = dict[str, Any] | None

log = structlog.get_logger(__name__)


class JetStreamApiError(LedgerUnavailableError):
    """The JetStream API returned an error. code: its err_code."""

    def __init__(self, error: dict[str, Any]) -> None:
        super().__init__(str(error.get("description", "no description")))
        self.code = int(error.get("err_code", 0))


class NatsTimeoutError(LedgerUnavailableError):
    """A NATS request timed out. It may or may not have been carried out."""


@dataclass(frozen=True, slots=True)
class LedgerSettings:
    """The settings for connecting to the ledger's JetStream stream.

    servers: URLs, nats://host:port. sp: this node's name; it publishes on ledger.<sp>. replicas: 1, 3 or 5.
    monitoring: the server's monitoring URL, if any. create: create a missing stream; False once the node
    holds blocks. wait_seconds: how long to wait at startup for the servers and their quorum.
    has_replica: False for a server that only routes, and so has no storage to check.
    """

    servers: tuple[str, ...]
    user: str
    password: str = field(repr=False)
    stream: str
    sp: str
    replicas: int
    monitoring: str | None = None
    create: bool = True
    wait_seconds: float = WAIT_SECONDS
    has_replica: bool = True


class JetStreamLedger:
    """The Ledger on NATS JetStream; use with `async with`. is_gone: the servers report no such stream."""

    def __init__(self, settings: LedgerSettings) -> None:
        self._settings = settings
        self._client = Client()
        self._trouble = "no answer yet"
        self.is_gone = False
        self._feeds: set[BlockFeed] = set()
        self._fence = PublishFence(settings.stream, f"ledger.{settings.sp}", self._api)

    async def __aenter__(self) -> Self:
        """Connect and attach: LedgerUnavailableError after the wait, LedgerUnsafeError for bad settings."""
        try:
            await self._connect()
            await self._attach()
        except BaseException:
            await self._disconnect()
            raise
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._disconnect()

    async def append(self, block: bytes, message_id: str, read: int | None = None) -> int:
        """Append a block and return its sequence. Resends on timeout; JetStream drops duplicates."""
        headers = {"Nats-Msg-Id": message_id, **await self._fence.condition_headers(read)}
        for seconds in RESEND_SECONDS:
            with suppress(NatsTimeoutError):
                return self._fence.lift(await self._publish_again(block, headers, seconds))
        return self._fence.lift(await self._publish_again(block, headers, APPEND_SECONDS))

    async def append_after(self, sequence: int, block: bytes) -> None:
        """Append a block only if `sequence` is the last, to refill a stream.

        Raises LedgerUnavailableError.
        """
        await self._publish(block, {"Nats-Expected-Last-Sequence": str(sequence)}, APPEND_SECONDS)

    async def read(self, after: int) -> AsyncGenerator[tuple[int, bytes], None]:
        """Yield sequence and bytes of each block after `after`, forever. Raises LedgerGapError."""
        pause = RECONNECT_SECONDS
        while True:
            feed = None
            try:
                await self._check_not_rewound(after)
                feed = await open_local_feed(self._client, self._settings.stream, after, self._api)
                self._feeds.add(feed)
                while True:
                    after, block = await feed.next()
                    pause = RECONNECT_SECONDS
                    yield after, block
            except (FeedLostError, LedgerUnavailableError) as error:
                log.info("ledger_reading_resumed", after=after, reason=str(error))
            finally:
                if feed is not None:
                    self._feeds.discard(feed)
                    await feed.close()
            await asyncio.sleep(pause)
            pause = min(2 * pause, RESUME_SECONDS_MAX)

    async def head(self) -> int:
        """Return the sequence of the stream's last block. Raises LedgerUnavailableError."""
        info = await self.stream_info()
        return int(info["state"]["last_seq"])

    async def set_replicas(self, replicas: int) -> None:
        """Have NATS copy the stream to this many servers. Raises LedgerUnavailableError."""
        await self._api(
            f"STREAM.UPDATE.{self._settings.stream}", stream_config(self._settings.stream, replicas)
        )

    async def ask(self, sp: str, question: bytes) -> bytes:
        """Send an off-ledger request to a member and return its response. Raises LedgerUnavailableError."""
        return await self._request_bytes(f"peer.{sp}", question, REQUEST_SECONDS, None)

    async def answer(self, sp: str, answerer: PeerHandler) -> None:
        """Respond to other members' off-ledger requests to this node, `sp`, until cancelled."""
        subscription = await self._client.subscribe(f"peer.{sp}")
        try:
            async for message in subscription.messages:
                await message.respond(await answerer(message.data))
        finally:
            with suppress(OSError, nats.errors.Error):
                await subscription.unsubscribe()

    async def check(self) -> tuple[LedgerFinding, ...]:
        """Return the problems in the server's version and settings and in the stream's settings."""
        info = await self.stream_info()
        version, settings = self._client.connected_server_version, self._settings
        return (
            *check_server_version(f"{version.major}.{version.minor}.{version.patch}"),
            *check_stream_config(info["config"], settings.stream, settings.replicas),
            *(await check_monitoring(settings.monitoring, settings.stream) if settings.has_replica else ()),
        )

    async def _connect(self) -> None:
        """Connect, with unlimited automatic reconnects afterwards."""
        try:
            async with asyncio.timeout(self._settings.wait_seconds):
                await self._client.connect(
                    servers=list(self._settings.servers),
                    user=self._settings.user,
                    password=self._settings.password,
                    name=f"yakujo {self._settings.sp}",
                    error_cb=self._note_trouble,
                    reconnected_cb=self._interrupt_feeds,
                    max_reconnect_attempts=-1,
                    reconnect_time_wait=RECONNECT_SECONDS,  # type: ignore[arg-type]  # annotated int, slept as a float
                )
        except TimeoutError as error:
            servers = ", ".join(self._settings.servers)
            raise LedgerUnavailableError(f"no connection to {servers}: {self._trouble}") from error
        except (nats.errors.Error, OSError) as error:
            raise LedgerUnavailableError(f"no connection: {describe_nats_error(error)}") from error

    async def _disconnect(self) -> None:
        if not self._client.is_connected:  # close() fails midway if unsent data remains
            self._client._pending.clear()
            self._client._pending_data_size = 0
        with suppress(OSError, nats.errors.Error):
            await self._client.close()

    async def _attach(self) -> None:
        """Wait for a quorum, create the stream if it is absent, and run the safety checks."""
        attempts = AsyncRetrying(
            stop=stop_after_delay(self._settings.wait_seconds),
            wait=wait_exponential(multiplier=RECONNECT_SECONDS, max=RESUME_SECONDS_MAX),
            retry=retry_if_exception_type(LedgerUnavailableError),
            before_sleep=_log_waiting,
            reraise=True,
        )
        try:
            await attempts(self._ensure_stream)
        except LedgerUnavailableError as error:
            text = f"no majority of servers after {self._settings.wait_seconds:.0f} seconds ({error})"
            advice = "Check this host's network, and start the other members' nodes"
            raise LedgerUnavailableError(f"{text}. {advice}") from error
        findings: tuple[LedgerFinding, ...] = await attempts(self.check)
        if any(finding.refuse for finding in findings):
            raise LedgerUnsafeError(findings)
        for finding in findings:
            log.warning("ledger_check_incomplete", finding=str(finding))

    async def _ensure_stream(self) -> None:
        """Create the stream if it is absent. Safe when several nodes do so at once."""
        name = self._settings.stream
        try:
            await self.stream_info()
        except JetStreamApiError as error:
            if error.code != _STREAM_NOT_FOUND:
                raise
            present = (await self._api("STREAM.NAMES", {"subject": "ledger.*"})).get("streams") or ()
            if findings := check_missing_stream(name, present, may_make=self._settings.create):
                raise LedgerUnsafeError(findings) from error
            await self._create_stream()

    async def _create_stream(self) -> None:
        name = self._settings.stream
        try:
            await self._api(f"STREAM.CREATE.{name}", stream_config(name, self._settings.replicas))
        except JetStreamApiError as error:
            if error.code in _NEVER_BY_WAITING:
                raise LedgerUnsafeError(
                    [LedgerFinding(f"the stream {name} cannot be created: {error}")]
                ) from error
            if (
                error.code != _STREAM_NAME_IN_USE
            ):  # made by another node meanwhile; its settings are checked next
                raise

    async def _check_not_rewound(self, after: int) -> None:
        """Raise LedgerGapError if the stream has lost sequence `after`, which was already read."""
        deadline = asyncio.get_running_loop().time() + REWIND_SECONDS
        while (head := await self.head()) < after:
            if asyncio.get_running_loop().time() >= deadline:
                raise LedgerGapError(after + 1, head)
            await asyncio.sleep(RECONNECT_SECONDS)

    async def _publish_again(self, block: bytes, headers: dict[str, Any], seconds: float) -> int:
        """Publish a block, and wait up to `seconds` while the leader still replicates an earlier copy."""
        deadline = asyncio.get_running_loop().time() + seconds
        while asyncio.get_running_loop().time() < deadline:
            try:
                return await self._publish(block, headers, seconds)
            except JetStreamApiError as error:
                if error.code != _DUPLICATE_IN_PROCESS:
                    raise
            await asyncio.sleep(IN_PROCESS_SECONDS)
        raise NatsTimeoutError("the leading server has the block, and the others have not confirmed it yet")

    async def _publish(self, block: bytes, headers: dict[str, Any], seconds: float) -> int:
        headers = {"Nats-Expected-Stream": self._settings.stream, **headers}
        subject = f"ledger.{self._settings.sp}"
        return int((await self._request(subject, block, seconds, headers))["seq"])

    async def stream_info(self) -> dict[str, Any]:
        """Return the leader's STREAM.INFO response. Raises LedgerUnavailableError."""
        try:
            info = await self._api(f"STREAM.INFO.{self._settings.stream}", {})
        except JetStreamApiError as error:
            self.is_gone = error.code == _STREAM_NOT_FOUND
            raise
        self.is_gone = False
        if not is_from_leader(info):
            raise LedgerUnavailableError(
                f"the stream {self._settings.stream} has no leader that answers:"
                " check that most members' nodes are running"
            )
        return info

    async def _api(self, subject: str, body: dict[str, Any]) -> dict[str, Any]:
        return await self._request(f"$JS.API.{subject}", json.dumps(body).encode(), REQUEST_SECONDS, None)

    async def _request(self, subject: str, body: bytes, seconds: float, headers: Headers) -> dict[str, Any]:
        """Return JetStream's response.

        Raises LedgerUnavailableError, or JetStreamApiError for an error response.
        """
        try:
            answer: dict[str, Any] = json.loads(await self._request_bytes(subject, body, seconds, headers))
        except ValueError as error:
            raise LedgerUnavailableError(
                f"the ledger does not answer: {describe_nats_error(error)}"
            ) from error
        if "error" in answer:
            raise JetStreamApiError(answer["error"])
        return answer

    async def _request_bytes(self, subject: str, body: bytes, seconds: float, headers: Headers) -> bytes:
        try:
            message = await self._client.request(subject, body, timeout=seconds, headers=headers)
        except nats.errors.TimeoutError as error:
            raise NatsTimeoutError(
                f"the ledger has not answered within {seconds:g} seconds."
                " If this persists, see `yakujo status`"
            ) from error
        except (nats.errors.Error, OSError) as error:
            raise LedgerUnavailableError(
                f"the ledger does not answer: {describe_nats_error(error)}"
            ) from error
        if (task := asyncio.current_task()) is not None and task.cancelling():
            raise asyncio.CancelledError  # Python 3.11 can lose a cancellation that races the reply
        return message.data

    async def _interrupt_feeds(self) -> None:
        """Interrupt the feeds after a reconnection, as the server has often lost their consumers."""
        for feed in self._feeds:
            feed.interrupt("the connection was lost")

    async def _note_trouble(self, error: Exception) -> None:
        """Remember the client's latest connection error, to report if connecting fails."""
        if self._trouble != describe_nats_error(error):
            self._trouble = describe_nats_error(error)
            log.info("ledger_connection_error", reason=self._trouble)


def _log_waiting(state: RetryCallState) -> None:
    reason = state.outcome.exception() if state.outcome else None
    log.info("waiting_for_ledger", seconds=round(state.seconds_since_start or 0, 1), reason=str(reason))


def describe_nats_error(error: BaseException) -> str:
    """Format an exception's type and text for logs and messages."""
    return f"{type(error).__name__} {error}".strip()


class PublishFence:
    """A check that keeps a node from publishing until it has read all of its own earlier blocks.

    The ledger's length comes from one server, which may report it as empty after losing its data. So the
    first block after a start is conditional: the majority accepts it only if the node has read its own last
    block. After that the fence is lifted. api: calls the JetStream API.
    """

    def __init__(self, stream: str, subject: str, api: JetStreamApi) -> None:
        self._ask = f"STREAM.MSG.GET.{stream}"
        self._subject = subject
        self._api = api
        self._stands = True

    async def condition_headers(self, read: int | None) -> dict[str, str]:
        """Return headers that let an append succeed only if this node has no block after sequence `read`.

        Empty once the fence is lifted, or if `read` is None. Raises LedgerUnavailableError if such a block is
        already known.
        """
        if read is None or not self._stands:
            return {}
        last = await self._last()
        if last > read:
            text = (
                f"the ledger has a block from this node at sequence {last},"
                f" but the node has read only up to {read}"
            )
            raise LedgerUnavailableError(text)
        return {"Nats-Expected-Last-Subject-Sequence": str(last)}

    def lift(self, sequence: int) -> int:
        """Lift the fence after a successful append, and return `sequence` unchanged.

        From then on, a second publisher under this node's name is detected by its block numbers.
        """
        self._stands = False
        return sequence

    async def _last(self) -> int:
        """Return the sequence of this node's last published block, or 0."""
        try:
            found = await self._api(self._ask, {"last_by_subj": self._subject})
        except JetStreamApiError as error:
            if error.code != _MESSAGE_NOT_FOUND:
                raise
            return 0
        return int(found["message"]["seq"])
