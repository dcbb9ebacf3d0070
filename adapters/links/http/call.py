"""HTTP request, response and route types for handlers, independent of the server library.

A handler takes a `HttpRequest` and returns a `HttpResponse`, or raises HttpError, which is sent as problem
details (RFC 9457) with all errors in `problems`.
"""

import json
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Literal, TypeVar

from pydantic import BaseModel, ConfigDict, ValidationError

from adapters.validation_messages import describe_validation_error
from canonical.problems import Problem, Rule, shortened

JSON = "application/json"
FORM = "application/x-www-form-urlencoded"
JSON_BODIES = (JSON, "application/octet-stream")
PROBLEM_JSON = "application/problem+json"

RequestModel = TypeVar("RequestModel", bound=BaseModel)

current_client: ContextVar[str] = ContextVar("asking", default="")
"""The client whose request is being handled, so that shared workers can serve clients fairly."""


class ProblemDetails(BaseModel):
    """Why a request was rejected.

    detail: what to do. problems: all that is wrong with the submission. instance: path of the submission.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    type: Literal["about:blank"] = "about:blank"
    title: str
    status: int
    detail: str
    problems: tuple[Problem, ...] = ()
    instance: str | None = None


@dataclass(frozen=True, slots=True)
class HttpRequest:
    """An HTTP request as a handler sees it. client: the authenticated caller; empty on open routes.

    names: path parameters. query: query parameters. accepts, key, last_event: the headers Accept,
    Idempotency-Key and Last-Event-ID, or empty. headers: case-insensitive. peer: the remote address. path:
    with the query string.
    """

    client: str
    names: Mapping[str, str] = field(default_factory=dict)
    query: Mapping[str, str] = field(default_factory=dict)
    accepts: str = ""
    key: str = ""
    last_event: str = ""
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    peer: str = ""
    path: str = ""


@dataclass(frozen=True, slots=True)
class HttpResponse:
    """An HTTP response that a handler returns. events: a stream to send instead of a body.

    is_empty: a poll found nothing, and the client will ask again. cookies: Set-Cookie header values.
    bytes_max: the limit that a rejected upload exceeds, for a page that states it in the user's language.
    """

    status: int
    body: bytes
    content_type: str = JSON
    headers: Mapping[str, str] = field(default_factory=dict)
    events: AsyncGenerator[bytes, None] | None = None
    is_empty: bool = False
    cookies: tuple[str, ...] = ()
    bytes_max: int = 0


Handler = Callable[[HttpRequest], Awaitable[HttpResponse]]


@dataclass(frozen=True, slots=True)
class Route:
    """An HTTP method and path pattern, such as "/v1/trades/{name}", with its handler and limits.

    bytes_max: the largest body; 0 allows none. is_open: needs no credentials. seconds_max: the handler's
    timeout. bodies: the accepted media types. file_bytes_max: the largest file in a multipart form, if that
    is less than the body; the handler enforces it.
    """

    method: Literal["GET", "POST"]
    path: str
    handler: Handler
    bytes_max: int = 0
    is_open: bool = False
    seconds_max: float = 30.0
    bodies: tuple[str, ...] = JSON_BODIES
    file_bytes_max: int = 0


class HttpError(Exception):
    """An exception that rejects an HTTP request and carries the error response."""

    def __init__(self, reply: HttpResponse) -> None:
        super().__init__(f"status {reply.status}")
        self.reply = reply


def status_phrase(status: int) -> str:
    """Return the RFC 9110 (section 15) reason phrase; Python before 3.13 has an old one for 413."""
    large = HTTPStatus.REQUEST_ENTITY_TOO_LARGE
    return "Content Too Large" if status == large else HTTPStatus(status).phrase


def http_error(
    status: int,
    detail: str,
    problems: Sequence[Problem] = (),
    *,
    headers: Mapping[str, str] | None = None,
    instance: str | None = None,
) -> HttpError:
    """Build the exception that rejects a request with RFC 9457 problem details. detail: the remedy."""
    details = ProblemDetails(
        title=status_phrase(status),
        status=status,
        detail=detail,
        problems=tuple(problems),
        instance=instance,
    )
    body = details.model_dump_json(exclude_none=True).encode()
    return HttpError(HttpResponse(status, body, PROBLEM_JSON, headers or {}))


def json_response(
    value: BaseModel, status: int = HTTPStatus.OK, headers: Mapping[str, str] | None = None
) -> HttpResponse:
    """Build an HTTP response with a model as JSON, omitting fields that are None."""
    return HttpResponse(status, value.model_dump_json(exclude_none=True).encode(), JSON, headers or {})


def see_other(location: str, *, cookies: tuple[str, ...] = ()) -> HttpResponse:
    """Build a redirect that a browser follows with GET. cookies: Set-Cookie header values."""
    return HttpResponse(HTTPStatus.SEE_OTHER, b"", headers={"Location": location}, cookies=cookies)


def parse_query(call: HttpRequest, kind: type[RequestModel]) -> RequestModel:
    """Parse a request's query parameters into a model. Raises HttpError (400) with all errors."""
    try:
        return kind.model_validate_strings(dict(call.query))
    except ValidationError as error:
        raise http_error(400, "some parameters are wrong: correct them", _problems(error)) from None


def parse_body(call: HttpRequest, kind: type[RequestModel]) -> RequestModel:
    """Parse a request's JSON body into a model. Raises HttpError (400) with all errors."""
    try:
        return kind.model_validate_json(call.body)
    except ValidationError as error:
        raise http_error(400, "some fields are wrong: correct them", _problems(error)) from None


def _problems(error: ValidationError) -> list[Problem]:
    return [
        Problem(
            field=shortened(".".join(map(str, fault["loc"]))),
            value=_given(fault["input"]) if fault["loc"] and fault["type"] != "missing" else "",
            rule=_RULES.get(fault["type"], Rule.MALFORMED),
            text=_SENTENCES.get(fault["type"]) or describe_validation_error(fault),
        )
        for fault in error.errors(include_url=False)
    ]


_RULES = {"extra_forbidden": Rule.UNKNOWN_FIELD, "missing": Rule.REQUIRED}
_SENTENCES = {
    "extra_forbidden": "this request has no such parameter: leave it out",
}


def _given(value: object) -> str:
    """Format a submitted value as short text; "" for a list, object or null."""
    if isinstance(value, str):
        return shortened(value)
    return shortened(json.dumps(value)) if isinstance(value, bool | int | float) else ""
