"""The link for API clients, which post submissions and poll for their answers.

POST /v1/submissions   stored raw before anything else, then read as the inbound direction will read it:
                       202 where that finds nothing wrong, 400 with all that is wrong where it does. Either
                       way its answers come too, so that a broken connection loses nothing.
GET /v1/answers        from the durable queue, in order; asking on acknowledges what stood up to `after`
"""

import asyncio
import hashlib
import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Protocol

from pydantic import BaseModel, ConfigDict, Field

from adapters.link import Arrival, Delivery, Receive, RefusedLogon
from adapters.links.http.access import ApiAccount, TokenAuthenticator
from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error, json_response, parse_query
from adapters.links.http.limits import HttpLimits
from adapters.links.http.server import HttpServer, ListenAddress, OnError
from canonical.problems import Problem

ANSWERS_MAX = 100
SUBMISSIONS_PATH, ANSWERS_PATH = "/v1/submissions", "/v1/answers"
WAIT_SECONDS_MAX = 60.0
PAGE_BYTES_MAX = 8 * 1024 * 1024
ID_CHARACTERS_MAX = 256


class Taken(BaseModel):
    """The receipt for a stored submission. id: the SHA-256 of its bytes, by which answers refer to it."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    id: str


class AnswersQuery(BaseModel):
    """The query of GET /v1/answers. after: the id of the last answer received, or empty.

    All answers up to `after` are acknowledged. limit: the page size. wait: seconds to wait if there is none.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    after: str = Field(default="", max_length=ID_CHARACTERS_MAX)
    limit: int = Field(default=ANSWERS_MAX, ge=1, le=ANSWERS_MAX)
    wait: float = Field(default=0.0, ge=0, le=WAIT_SECONDS_MAX)


@dataclass(frozen=True, slots=True)
class IntakeClosure:
    """The reason why the API accepts no submissions now. text: cause and remedy. seconds: retry delay."""

    text: str
    seconds: int


NO_ROOM = IntakeClosure("the provider has no capacity now: send it later, or through another provider", 60)


class Mailbox(Protocol):
    """The node's services that the HTTP link needs: checking submissions and fetching answers."""

    @property
    def closed(self) -> IntakeClosure | None:
        """The reason why no submissions are accepted now; None if they are."""
        ...

    async def find_digest(self, client: str, origin: str) -> str | None:
        """Return the digest of the submission that a client sent under an origin; None if there is none."""
        ...

    async def problems(self, client: str, raw: bytes) -> tuple[Problem, ...]:
        """Return all problems that reject a client's submission; empty if it goes to the ledger."""
        ...

    async def answers(self, client: str, after: str, limit: int) -> list[Delivery] | None:
        """Acknowledge answers up to the id `after` and return the next; None if that id is unknown."""
        ...

    def mark(self, client: str) -> int:
        """Return a counter that changes whenever a client may have new answers."""
        ...

    async def wait_for_change(self, client: str, mark: int) -> None:
        """Wait until a client's change counter differs from `mark`."""
        ...


@dataclass(frozen=True, slots=True)
class HttpSettings:
    """The API server's address, authentication and limits. submission_bytes_max: the largest body."""

    listening: ListenAddress
    access: TokenAuthenticator
    limits: HttpLimits
    submission_bytes_max: int


class HttpLink:
    """The link that serves all API clients. routes: further routes to serve. Raises ValueError."""

    def __init__(
        self,
        settings: HttpSettings,
        mailbox: Mailbox,
        routes: Sequence[Route] = (),
        on_error: OnError = lambda *_: None,
    ) -> None:
        self._mailbox = mailbox
        self._receive: Receive | None = None
        self._polls: dict[asyncio.Task[object], str] = {}
        own = (
            Route("POST", SUBMISSIONS_PATH, self._submit, settings.submission_bytes_max),
            Route("GET", ANSWERS_PATH, self._answers, seconds_max=WAIT_SECONDS_MAX + 30),
        )
        self.routes = (*own, *routes)
        self._access = settings.access
        self._server = HttpServer(
            settings.listening, settings.access, self.routes, settings.limits, on_error=on_error
        )

    async def change(self, accounts: Iterable[ApiAccount]) -> None:
        """Replace the accounts and reload the certificate. Raises ValueError for duplicate tokens.

        The long polls and streams of clients that lost a token are ended.
        """
        await self._server.change({})
        lost = self._access.change(accounts)
        self._server.close_streams(lost)
        for poll, client in self._polls.items():
            if client in lost:
                poll.cancel()

    def refused_logons(self) -> list[RefusedLogon]:
        """Return the most recent requests with a missing or unknown token, newest first."""
        return self._server.refused_logons()

    async def run(self, receive: Receive) -> None:
        """Serve the API until cancelled, passing each submission to `receive`."""
        self._receive = receive
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._server.run(), name="http server")
                group.create_task(self._end_polls(), name="http polls")
        finally:
            self._receive = None

    async def _end_polls(self) -> None:
        """End all long polls as soon as the node shuts down."""
        try:
            await asyncio.get_running_loop().create_future()
        finally:
            for poll in self._polls:
                poll.cancel()

    async def _submit(self, call: HttpRequest) -> HttpResponse:
        if (closed := self._mailbox.closed) is not None:
            raise http_error(503, closed.text, headers={"Retry-After": str(closed.seconds)})
        self._access.check_served(call.client)  # a move may have begun while the body arrived
        assert self._receive is not None
        digest = hashlib.sha256(call.body).hexdigest()
        origin = f"key:{call.key}" if call.key else ""
        await self._receive(Arrival(call.client, origin, call.body, is_named=bool(origin)))
        if origin and await self._mailbox.find_digest(call.client, origin) != digest:
            raise http_error(
                409, "this Idempotency-Key was already used with another body: use a new key for each body"
            )
        if problems := await self._mailbox.problems(call.client, call.body):
            text = "the submission is kept, but it was rejected: correct the problems and send it again"
            raise http_error(400, text, problems, instance=f"/v1/submissions/{digest}")
        return json_response(Taken(id=digest), 202, {"Location": f"/v1/submissions/{digest}"})

    async def _answers(self, call: HttpRequest) -> HttpResponse:
        self._access.check_served(call.client)
        asked = parse_query(call, AnswersQuery)
        found = await (self._awaited(call.client, asked) if asked.wait else self._page(call.client, asked))
        return HttpResponse(
            200,
            b'{"answers":['
            + b",".join(
                encode_answer(one.id, one.kind, one.raw, is_marked=one.is_marked) for one in _fitting(found)
            )
            + b"]}",
            is_empty=not found,
        )

    async def _page(self, client: str, asked: AnswersQuery) -> list[Delivery]:
        found = await self._mailbox.answers(client, asked.after, asked.limit)
        if found is None:
            text = "you have no answer with this id: leave `after` out to get all that are not acknowledged"
            raise http_error(404, text)
        return found

    async def _awaited(self, client: str, asked: AnswersQuery) -> list[Delivery]:
        """Long-poll for answers; return none on timeout or shutdown."""
        poll: asyncio.Task[object] = asyncio.ensure_future(self._first(client, asked))
        self._polls[poll] = client
        try:
            await asyncio.wait({poll}, timeout=asked.wait)
            if not poll.done() or poll.cancelled():
                return []
            found = poll.result()
            assert isinstance(found, list)
            return found
        finally:
            del self._polls[poll]
            poll.cancel()

    async def _first(self, client: str, asked: AnswersQuery) -> object:
        while True:
            mark = self._mailbox.mark(client)
            if found := await self._page(client, asked):
                return found
            await self._mailbox.wait_for_change(client, mark)


def encode_answer(name: str, kind: str, raw: bytes, *, is_marked: bool = False) -> bytes:
    """Encode one answer as a JSON object with id and kind, embedding its JSON content byte for byte."""
    mark = '"possible_duplicate":true,' if is_marked else ""
    return f'{{"id":{json.dumps(name)},"kind":{json.dumps(kind)},{mark}"content":'.encode() + raw + b"}"


def _fitting(found: Sequence[Delivery]) -> Sequence[Delivery]:
    """Return the leading deliveries that fit in one response, and at least one."""
    size, count = 0, 0
    for delivery in found:
        size += len(delivery.raw)
        if count and size > PAGE_BYTES_MAX:
            break
        count += 1
    return found[:count]
