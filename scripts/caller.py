"""The HTTP transport that all operations of the Python client share.

scripts/python_client.py copies this file into the client, so it may use only the standard library.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode, urlsplit

if TYPE_CHECKING:
    from ssl import SSLContext

AGAIN_SECONDS = 1.0
AWAY = (HTTPStatus.BAD_GATEWAY, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT)  # says a proxy


class RejectedError(Exception):
    """The node rejected a request. The text says what to do.

    status: the HTTP status. problems: all errors, each with its `field`. retry_after: seconds after which the
    same request can succeed; None if it must be corrected first.
    """

    def __init__(self, status: int, details: Mapping[str, Any], retry_after: float | None) -> None:
        problems = [f"{one['field']}: {one['text']}" for one in details.get("problems", ())]
        super().__init__("; ".join([f"{status}: {details.get('detail', 'no reason given')}", *problems]))
        self.status = status
        self.problems: list[dict[str, Any]] = list(details.get("problems", ()))
        self.retry_after = retry_after


class Caller:
    """An HTTP client for one node.

    url: its address, such as https://node.example:8443. tls: for a private certificate authority.
    patience_seconds: how long `take_answers` and `follow_events` retry while the node is unreachable.
    """

    def __init__(
        self, url: str, token: str, *, tls: SSLContext | None = None, patience_seconds: float = 600.0
    ) -> None:
        self._url = urlsplit(url)
        if self._url.scheme not in ("http", "https") or not self._url.hostname:
            raise ValueError(f"{url} is not a node's URL: write it like https://node.example:8443")
        self._token = token.strip()  # as a file has it, with the end of its line
        self._tls = tls
        self._patience_seconds = patience_seconds

    def _call(
        self,
        method: str,
        path: str,
        asked: Mapping[str, object] | None = None,
        *,
        headers: Mapping[str, str | None] | None = None,
        body: object = None,
    ) -> bytes:
        """The body of the reply. Raises RejectedError, OSError, HTTPException."""
        connection, reply = self._reply(method, path, asked or {}, headers or {}, body)
        with closing(connection):
            return reply.read()

    def _reply(
        self,
        method: str,
        path: str,
        asked: Mapping[str, object],
        headers: Mapping[str, str | None],
        body: object,
    ) -> tuple[HTTPConnection, HTTPResponse]:
        query = urlencode({name: value for name, value in asked.items() if value is not None})
        sent = {name: value.encode() for name, value in headers.items() if value}
        sent["Authorization"] = f"Bearer {self._token}".encode()
        raw = None if body is None else json.dumps(body, ensure_ascii=False).encode()
        if raw is not None:
            sent["Content-Type"] = b"application/json"
        connection = self._connection()
        try:
            connection.request(method, f"{self._url.path.rstrip('/')}{path}?{query}".rstrip("?"), raw, sent)
            reply = connection.getresponse()
        except BaseException:
            connection.close()
            raise
        if reply.status < HTTPStatus.BAD_REQUEST:
            return connection, reply
        with closing(connection):
            raise _rejected(reply)

    def _connection(self) -> HTTPConnection:
        """Open a new connection, so that threads can share a client. A long poll lasts up to 60 seconds."""
        host, port = self._url.hostname or "", self._url.port
        if self._url.scheme == "https":
            return HTTPSConnection(host, port, timeout=90.0, context=self._tls)
        return HTTPConnection(host, port, timeout=90.0)

    def _events(self, path: str, last_event_id: str | None) -> Iterator[Any]:
        """Yield events indefinitely, resuming after the last one if the connection breaks."""
        heard = time.monotonic()
        while True:
            try:
                headers = {"Last-Event-ID": last_event_id}
                connection, reply = self._reply("GET", path, {}, headers, None)
                with closing(connection):
                    for event in _parsed(reply):
                        if event is not None:
                            last_event_id = event["id"] or last_event_id
                            yield event
                        heard = time.monotonic()  # however long the program has taken
            except (OSError, HTTPException, RejectedError) as error:
                self._wait_after(error, heard)
            else:
                time.sleep(AGAIN_SECONDS)

    def _wait_after(self, error: Exception, heard: float) -> None:
        """Wait before a retry, or raise the error if retrying is pointless.

        heard: when the node last responded.
        """
        pause = error.retry_after if isinstance(error, RejectedError) else AGAIN_SECONDS
        if pause is None or time.monotonic() + pause > heard + self._patience_seconds:
            raise error
        time.sleep(pause)


def _rejected(reply: HTTPResponse) -> RejectedError:
    raw, again = reply.read(), reply.headers.get("Retry-After", "")
    try:
        details = json.loads(raw)
    except ValueError:  # something between here and the node has answered
        details = {}
    return RejectedError(
        reply.status,
        details if isinstance(details, dict) else {},
        float(again) if again.isdecimal() else AGAIN_SECONDS if reply.status in AWAY else None,
    )


def _parsed(reply: HTTPResponse) -> Iterator[dict[str, Any] | None]:
    """Server-sent events, each once it is whole; None for a heartbeat."""
    fields: dict[str, str] = {}
    while line := reply.readline():
        text = line.decode().rstrip("\r\n")
        name, _, value = text.partition(":")
        if text and name:
            value = value[1:] if value.startswith(" ") else value
            fields[name] = f"{fields[name]}\n{value}" if name == "data" and name in fields else value
        elif text:
            yield None
        elif "data" in fields:
            yield {
                "event": fields.get("event", ""),
                "id": fields.get("id", ""),
                "data": json.loads(fields["data"]),
            }
            fields = {}
        else:
            fields = {}


def _in_path(name: str) -> str:
    return quote(name, safe="")
