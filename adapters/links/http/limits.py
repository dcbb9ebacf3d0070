"""Limits on HTTP connections, concurrent requests and request rates."""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from pydantic import BaseModel, ConfigDict, Field

from adapters.links.http.call import http_error
from adapters.rate_limit import RateLimiter

CALLS_PER_CLIENT_MAX = 8
RETRY_SECONDS = 1
_AGAIN = {"Retry-After": str(RETRY_SECONDS)}
_ADDRESS = "address "


class HttpLimits(BaseModel):
    """The HTTP server's limits, for all clients together and for each.

    head_seconds: timeout for request headers, and between requests. body_seconds: for a whole body.
    calls_per_second, burst: per client. calls_per_client: concurrent, including long polls. streams,
    streams_per_client: event streams, not counted as calls. taking_seconds: how long a stream may stall.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    connections: int = Field(default=256, ge=1, le=10_000)
    calls: int = Field(default=64, ge=1, le=1_000)
    calls_per_client: int = Field(default=CALLS_PER_CLIENT_MAX, ge=1, le=100)
    calls_per_second: float = Field(default=50.0, gt=0, le=10_000)
    burst: int = Field(default=100, ge=1, le=10_000)
    streams: int = Field(default=128, ge=1, le=10_000)
    streams_per_client: int = Field(default=4, ge=1, le=100)
    head_seconds: float = Field(default=30.0, gt=0, le=300)
    body_seconds: float = Field(default=30.0, gt=0, le=300)
    taking_seconds: float = Field(default=30.0, gt=0, le=300)


def anonymous_key(peer: str) -> str:
    """Return the rate limit key of an unauthenticated caller's address; no client has such a name."""
    return f"{_ADDRESS}{peer}"


class RequestLimiter:
    """Enforces the limits on request rate, concurrency and event streams. clock: monotonic seconds.

    A client with no request in progress is admitted even at the total limit. So others cannot lock it out,
    and the limit is exceeded by at most one request per client.
    """

    def __init__(self, limits: HttpLimits, clock: Callable[[], float]) -> None:
        self._limits = limits
        self._under_way: Counter[str] = Counter()
        self._streams: Counter[str] = Counter()
        self._rates = RateLimiter(limits.burst, 1 / limits.calls_per_second, clock)

    @contextmanager
    def request_slot(self, client: str) -> Iterator[None]:
        """Hold a slot for one request of a client. Raises HttpError (429 or 503) over a limit."""
        self._check_rate(client)
        if self._under_way[client] >= self._limits.calls_per_client:
            text = (
                f"you already have {self._limits.calls_per_client} open requests: wait until one is answered"
            )
            raise http_error(429, text, headers=_AGAIN)
        if _is_full(self._under_way, client, self._limits.calls):
            raise http_error(503, "the server has too many open requests: try again later", headers=_AGAIN)
        with _counted(self._under_way, client):
            yield

    @contextmanager
    def stream_slot(self, client: str) -> Iterator[None]:
        """Hold a slot for one event stream of a client. Raises HttpError (429 or 503) over a limit."""
        if self._streams[client] >= self._limits.streams_per_client:
            text = f"you already follow {self._limits.streams_per_client} streams of events: end one first"
            raise http_error(429, text, headers=_AGAIN)
        if _is_full(self._streams, client, self._limits.streams):
            raise http_error(503, "too many clients follow events: try again later", headers=_AGAIN)
        with _counted(self._streams, client):
            yield

    def _check_rate(self, client: str) -> None:
        if wait := self._rates.wait(client):
            text = f"you send more than {self._limits.calls_per_second:g} requests a second: slow down"
            raise http_error(429, text, headers={"Retry-After": str(max(RETRY_SECONDS, round(wait)))})
        self._rates.count(client)


def _is_full(taken: Counter[str], client: str, count_max: int) -> bool:
    has_some = taken[client] > 0 or client.startswith(_ADDRESS)
    return has_some and taken.total() >= count_max


@contextmanager
def _counted(taken: Counter[str], client: str) -> Iterator[None]:
    taken[client] += 1
    try:
        yield
    finally:
        taken[client] -= 1
        if not taken[client]:
            del taken[client]
