"""The node's HTTP server: authentication, limits and uniform error responses.

It knows nothing of the routes' content. It runs on the node's event loop and handles no signals. Its log
names clients, routes and code locations, never request data.
"""

import asyncio
import logging
import ssl
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus
from pathlib import Path
from typing import Any, Protocol

import structlog
from aiohttp import web
from aiohttp.typedefs import Handler
from typing_extensions import override

from adapters.certificate_files import diagnose_key_pair
from adapters.clock import monotonic
from adapters.crash_report import error_location
from adapters.link import Reconfigurable, RefusedLogon
from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.call import (
    FORM,
    JSON,
    HttpError,
    HttpRequest,
    HttpResponse,
    Route,
    current_client,
    http_error,
)
from adapters.links.http.connection import ConnectionLimiter
from adapters.links.http.limits import HttpLimits, RequestLimiter, anonymous_key
from adapters.links.http.peers import peer_address
from adapters.links.http.request_log import RequestLog
from adapters.links.http.streams import Events, ResponseStreams
from adapters.rejected_logons import LogonRejectedError, RejectedLogonLog
from adapters.settings_text import is_loopback

HEAD_BYTES_MAX = 8_190  # of the request line, and of each header
HEADERS_MAX = 64
QUERY_FIELDS_MAX = 20
KEY_CHARACTERS_MAX = 128
EVENT_CHARACTERS_MAX = 256
HANDSHAKE_SECONDS = 10.0
ENDING_SECONDS = 2.0  # grace period for running requests at shutdown

_silent = logging.getLogger("yakujo.http")  # the library's own log lines quote requests
_silent.addHandler(logging.NullHandler())
_silent.propagate = False
log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class ListenAddress:
    """A server's host, port and TLS files. Raises ValueError for a non-loopback host without TLS."""

    host: str
    port: int
    certificate_file: Path | None = None
    key_file: Path | None = None

    def __post_init__(self) -> None:
        if (self.certificate_file is None) != (self.key_file is None):
            raise ValueError("give both certificate_file and key_file, or neither")
        if self.certificate_file is None and not is_loopback(self.host):
            raise ValueError(
                f"{self.host} can be reached from other machines: give certificate_file and key_file, "
                "or listen on 127.0.0.1"
            )

    def tls(self) -> ssl.SSLContext | None:
        """Load the server's context for TLS 1.2 or later; None without TLS. Raises ValueError."""
        if self.certificate_file is None:
            return None
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        try:
            context.load_cert_chain(self.certificate_file, self.key_file, password=_no_password)
        except (OSError, ssl.SSLError) as error:
            assert self.key_file is not None, "__post_init__ has looked"
            fault = diagnose_key_pair(self.certificate_file, self.key_file)
            text = f"{self.certificate_file} and {self.key_file} cannot be used: {error.strerror}"
            raise ValueError(fault or text) from error
        return context


class BrowserPolicy(Protocol):
    """Hooks that adapt the HTTP server to browser users. record: the log event for their requests."""

    record: str

    def check_request(self, method: str, headers: Mapping[str, str]) -> None:
        """Check every request before routing, even for an unknown path. Raises HttpError."""
        ...

    def authenticate(self, method: str, headers: Mapping[str, str], peer: str, path: str) -> str:
        """Return the name of the user who sent a request. Raises HttpError."""
        ...

    def rate_limit_key(self, headers: Mapping[str, str], peer: str) -> str:
        """Return the key under which an anonymous request is limited, separately from other sources."""
        ...

    def render_error(self, reply: HttpResponse, headers: Mapping[str, str]) -> HttpResponse:
        """Convert an error response to the form that is sent to the browser."""
        ...

    def response_headers(self, headers: Mapping[str, str]) -> Mapping[str, str]:
        """Return the headers to add to every response. headers: those of the request."""
        ...


OnError = Callable[[str, Exception], None]


class HttpServer(Reconfigurable):
    """An HTTP server for a set of routes. manners: hooks for browser users; None for the API.

    on_error: raises an alarm for a bug, given the method and route of the request.
    """

    def __init__(
        self,
        listening: ListenAddress,
        access: TokenAuthenticator,
        routes: Sequence[Route],
        limits: HttpLimits,
        manners: BrowserPolicy | None = None,
        *,
        on_error: OnError = lambda *_: None,
    ) -> None:
        self._on_error = on_error
        self._manners = manners
        self._listening = listening
        self._access = access
        self._limits = limits
        self._routes = routes
        self._tls = listening.tls()
        named = (manners.record, "person") if manners else ()
        self._record = RequestLog(monotonic, *named)
        self._refused = RejectedLogonLog("api_token_refused")
        self._admission: RequestLimiter | None = None
        self._connections: ConnectionLimiter | None = None
        self._streams: ResponseStreams | None = None

    @override
    async def prepare(self, clients: Mapping[str, Any]) -> Sequence[str]:
        """Check that the TLS certificate files can be loaded; return the problem if not."""
        try:
            self._listening.tls()
        except ValueError as error:
            return (str(error),)
        return ()

    @override
    async def change(self, clients: Mapping[str, Any]) -> None:
        """Reload the TLS certificate for new connections. Open connections keep the old one."""
        files = self._listening.certificate_file, self._listening.key_file
        if self._tls is not None and files[0] is not None and not await self.prepare({}):
            self._tls.load_cert_chain(files[0], files[1], password=_no_password)

    def close_streams(self, clients: Collection[str]) -> None:
        """Close the event streams of these clients."""
        if self._streams is not None:
            self._streams.end(clients)

    def refused_logons(self) -> list[RefusedLogon]:
        """Return the most recent requests with a missing or unknown token, newest first."""
        return self._refused.last()

    async def run(self) -> None:
        """Serve requests until cancelled. Raises OSError if the address cannot be bound."""
        loop = asyncio.get_running_loop()
        self._admission = RequestLimiter(self._limits, loop.time)
        runner = web.AppRunner(
            self._application(),
            handle_signals=False,
            access_log=None,
            logger=_silent,
            auto_decompress=False,
            max_line_size=HEAD_BYTES_MAX,
            max_field_size=HEAD_BYTES_MAX,
            max_headers=HEADERS_MAX,
            lingering_time=1.0,
            shutdown_timeout=ENDING_SECONDS,
        )
        await runner.setup()
        assert runner.server is not None
        self._connections = ConnectionLimiter(
            runner.server, self._limits.connections, self._limits.head_seconds
        )
        self._streams = ResponseStreams(self._connections, self._limits.taking_seconds)
        try:
            server = await loop.create_server(
                self._connections,
                self._listening.host,
                self._listening.port,
                ssl=self._tls,
                ssl_handshake_timeout=HANDSHAKE_SECONDS if self._tls else None,
                start_serving=False,  # otherwise a cancellation during this call leaves the port bound
            )
            try:
                await server.start_serving()
                await self._record.run()
            finally:
                server.close()
        finally:
            self._streams.end()
            await runner.cleanup()

    def _application(self) -> web.Application:
        application = web.Application(middlewares=[self._error_middleware])
        if self._manners is not None:
            application.on_response_prepare.append(self._add_headers)
        for route in self._routes:
            served = self._served(route)
            application.router.add_route(route.method, route.path, served)
            if route.method == "GET":  # load balancers and monitors use HEAD; the library sends no body
                application.router.add_route("HEAD", route.path, served)
        return application

    async def _add_headers(self, request: web.Request, response: web.StreamResponse) -> None:
        assert self._manners is not None
        response.headers.update(self._manners.response_headers(request.headers))

    @web.middleware
    async def _error_middleware(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Turn every exception into a response: rejections, the library's errors, and bugs."""
        assert self._connections is not None
        self._connections.begin_request(request.transport)
        current_client.set("")
        try:
            if self._manners is not None:
                self._manners.check_request(request.method, request.headers)
            return await handler(request)
        except HttpError as error:
            reply = error.reply
        except web.HTTPException as error:
            headers = {"Allow": error.headers["Allow"]} if "Allow" in error.headers else {}
            reply = http_error(error.status, _library_words(error.status), headers=headers).reply
        except Exception as error:  # noqa: BLE001 whatever it is, one request must not stop the node
            log.error("http_request_failed", error=type(error).__name__, where=error_location(error))  # noqa: TRY400 its text may quote the request
            self._on_error(f"{request.method} {_route(request)}", error)
            text = "an error at the provider: try again, and contact the provider if it persists"
            reply = http_error(500, text).reply
        finally:
            self._connections.end(request.transport)
        self._record.record(current_client.get(), _route(request), reply.status)
        return _response(self._manners.render_error(reply, request.headers) if self._manners else reply)

    def _served(self, route: Route) -> Handler:
        async def serve(request: web.Request) -> web.StreamResponse:
            assert self._admission is not None
            peer = peer_address(request.transport)
            client = "" if route.is_open else self._client_of(request, peer)
            current_client.set(client)
            who = client or self._place_of(request, peer)
            with self._admission.request_slot(who):
                body = await self._body(request, route)
                reply = await _in_time(route, _call(request, client, body))
            self._record.record(client, _route(request), reply.status, is_empty=reply.is_empty)
            if reply.events is None or request.method == "HEAD":
                return _response(reply)
            with self._admission.stream_slot(client):
                return await self._sent(request, reply, reply.events, client)

        return serve

    def _place_of(self, request: web.Request, peer: str) -> str:
        if self._manners is None:
            return anonymous_key(peer)
        return f"browser at {self._manners.rate_limit_key(request.headers, request.remote or '')}"

    async def _sent(
        self, request: web.Request, reply: HttpResponse, events: Events, client: str
    ) -> web.StreamResponse:
        """Stream the events, and return the response when the stream ends."""
        assert self._streams is not None
        response = web.StreamResponse(status=reply.status, headers=_headers(reply))
        await self._streams.send(request, response, events, client)
        return response

    def _client_of(self, request: web.Request, peer: str) -> str:
        if self._manners is not None:
            return self._manners.authenticate(
                request.method, request.headers, request.remote or "", request.path_qs
            )
        shown = request.headers.get("Authorization", "")
        client = self._access.authenticate(shown)
        if client is None:
            reason = _UNKNOWN if shown else _NONE_SHOWN
            self._refused.record(peer, LogonRejectedError(reason))
            text = "the token is missing or unknown: send the header `Authorization: Bearer` with your token"
            raise http_error(401, text, headers={"WWW-Authenticate": 'Bearer realm="yakujo"'})
        return client

    async def _body(self, request: web.Request, route: Route) -> bytes:
        """Read the request body, enforcing the route's size, type and time limits."""
        if (request.content_length or 0) > route.bytes_max:
            raise _too_large(request, route)
        if route.bytes_max == 0:
            return b""
        if request.headers.get("Content-Encoding", "identity").lower() != "identity":
            raise http_error(415, "compressed bodies are not accepted: send the body uncompressed")
        if request.content_type not in route.bodies:
            raise http_error(415, f"send {_NAMES[route.bodies[0]]}, with Content-Type: {route.bodies[0]}")
        body = bytearray()
        try:
            async with asyncio.timeout(self._limits.body_seconds):
                async for chunk in request.content.iter_any():  # a chunked body states no length
                    body += chunk
                    if len(body) > route.bytes_max:
                        raise _too_large(request, route)
        except TimeoutError:
            raise http_error(
                408, f"the body did not arrive within {self._limits.body_seconds:g} s: send the request again"
            ) from None
        return bytes(body)


_NAMES = {JSON: "JSON", FORM: "a form"}
_NONE_SHOWN = "an API request had no token: nothing to do, unless a client reports it"
_UNKNOWN = (
    "an API request had an unknown token: if this is a client, make a new one with `yakujo keys api`, put "
    "the printed digest into the client's file, and run `yakujo reload`"
)


def _route(request: web.Request) -> str | None:
    """Return the matched route template, such as /v1/trades/{name}, or None."""
    resource = request.match_info.route.resource
    return resource.canonical if resource is not None else None


def _too_large(request: web.Request, route: Route) -> HttpError:
    has_file = request.content_type.startswith("multipart/")
    bytes_max = (route.file_bytes_max if has_file else 0) or route.bytes_max
    text = (
        f"the body may have at most {bytes_max} bytes: split it"
        if bytes_max
        else "this request must have no body"
    )
    return HttpError(replace(http_error(413, text).reply, bytes_max=bytes_max))


def _call(request: web.Request, client: str, body: bytes) -> HttpRequest:
    asked = dict(request.query)
    if len(asked) != len(request.query):
        raise http_error(400, "a parameter occurs twice: give each one once")
    if len(asked) > QUERY_FIELDS_MAX:
        raise http_error(400, f"more than {QUERY_FIELDS_MAX} parameters: leave some out")
    key = request.headers.get("Idempotency-Key", "")
    if len(key) > KEY_CHARACTERS_MAX or not key.isprintable():
        raise http_error(400, f"Idempotency-Key may have at most {KEY_CHARACTERS_MAX} characters: shorten it")
    last_event = request.headers.get("Last-Event-ID", "")
    if len(last_event) > EVENT_CHARACTERS_MAX or not last_event.isprintable():
        raise http_error(400, f"Last-Event-ID may have at most {EVENT_CHARACTERS_MAX} characters: correct it")
    return HttpRequest(
        client=client,
        names=dict(request.match_info),
        query=asked,
        accepts=request.headers.get("Accept", ""),
        key=key,
        last_event=last_event,
        body=body,
        headers=request.headers,
        peer=request.remote or "",
        path=request.path_qs,
    )


async def _in_time(route: Route, call: HttpRequest) -> HttpResponse:
    try:
        async with asyncio.timeout(route.seconds_max):
            return await route.handler(call)
    except TimeoutError:
        text = f"the request took longer than {route.seconds_max:g} s: ask for less, or try again later"
        raise http_error(503, text, headers={"Retry-After": "5"}) from None


def _headers(reply: HttpResponse) -> dict[str, str]:
    return {
        "Cache-Control": "no-store",
        "X-Content-Type-Options": "nosniff",
        "Server": "yakujo",
        **reply.headers,
        "Content-Type": reply.content_type,
    }


def _response(reply: HttpResponse) -> web.Response:
    response = web.Response(status=reply.status, body=reply.body, headers=_headers(reply))
    for cookie in reply.cookies:
        response.headers.add("Set-Cookie", cookie)
    if reply.status in _CLOSING:
        response.force_close()
    return response


_CLOSING = (408, 413)  # where a body was not read to its end


_WORDS = {
    404: "this path does not exist: /v1/openapi.json lists all paths",
    405: "this path does not have this method: /v1/openapi.json lists its methods",
    417: "the only `Expect` header that is supported is 100-continue",
}


def _library_words(status: int) -> str:
    return _WORDS.get(status, HTTPStatus(status).description or HTTPStatus(status).phrase)


def _no_password() -> bytes:
    """Supply an empty passphrase, so that an encrypted key never causes a terminal prompt."""
    return b""
