"""The API's OpenAPI document, generated from the handlers' models."""

import json
from collections.abc import Iterator
from functools import cache
from inspect import cleandoc
from pathlib import Path
from typing import Any

from adapters.formats.canonical_json.format import Submitted
from adapters.links.http.call import JSON, PROBLEM_JSON, ProblemDetails, status_phrase
from adapters.links.http.streams import EVENT_STREAM
from canonical.answer import Answer
from canonical.base import Model
from canonical.message import NODE_KINDS, Kind
from node.web.api.operation import ApiOperation
from node.web.api.routes import OPERATIONS
from node.web.api.schemas import REF, build_schemas, query_schema, schema_without
from node.web.api.statistics import CSV

VERSION = "1"
_OF_NODES = (*NODE_KINDS, Kind.TRUST_BANK_AFFIRMATION)  # a trust bank itself sends an affirmation
_SIDES = {"broker", "investor"}
_EXAMPLES = Path(__file__).parent / "examples"
_EVENTS = (
    "`answer`: one of your answers, as /v1/answers gives it. `trade`: the state of one of your firm's "
    "trades, whichever client sent it; it may be repeated. An idle stream gets a comment every "
    "15 s. To resume, send the last id as Last-Event-ID."
)
_EXPORT = "CSV in UTF-8 with a byte order mark and English headers. docs/clerks/reports.md explains it."
_PARAMETERS = {
    "settlement_date": "Trades that settle on this date only.",
    "preview": "Also work out the effect of each action and open proposal.",
    "after": "The id of the last answer that you have processed. It acknowledges all answers up to it.",
    "limit": "The maximum number of items. Trades that were opened by one message stay together.",
    "wait": "How many seconds to wait if no answer is ready.",
    "trade_date": "Trades of this date only, or the rules in force on it.",
    "counterparty": "Trades with this counterparty only, by its LEI.",
    "status": "Trades with this status only.",
    "before": "The `next` value of the previous page.",
    "by": "The cut-off for an on-time match, in the time zone of the trade's market.",
    "at": "The last ledger entry to count.",
    "format": "JSON with everything, or one table as CSV. The header Accept can ask for text/csv, too.",
    "search": "Only items with this text in a code or a name.",
    "table": "The table to return as CSV.",
    "market": "Items of this market only.",
    "cause": "Items with this cause only, or those of this `group`.",
    "day": "Items of this trade date only.",
    "waiting": "Also list, as `waiting`, the trades that wait for the counterparty or a custodian.",
    "firm": "Items of this firm only, by its LEI.",
    "words": "References, securities, funds, counterparties, dates or amounts, as in the page's search.",
    "offset": "How many items to skip.",
    "person": "Actions by or approved by this person only: a part of a name or login.",
    "trade": "Actions on this trade only: its id, or any reference.",
    "first": "Actions from this day on, in the network's time zone.",
    "last": "Actions up to and including this day.",
}
_REJECTIONS = {
    400: "some parameters are wrong: correct them",
    401: "the token is missing or unknown: send the header `Authorization: Bearer` with your token",
    403: "this firm has not granted you access, or has ended it: ask the firm",
    404: "nothing was found with this name: check it",
    408: "the body did not arrive within 30 s: send the request again",
    409: "the request conflicts with the current state: change the request",
    413: "the body may have at most 2097152 bytes: split it",
    415: "send JSON, with Content-Type: application/json",
    429: "you send more than 50 requests a second: slow down",
    503: "the server has too many open requests, or your firm is moving to another node: try again later",
}


@cache
def openapi_bytes() -> bytes:
    """Return the OpenAPI document as JSON bytes."""
    return (json.dumps(build_openapi(), indent=2, ensure_ascii=False) + "\n").encode()


def build_openapi() -> dict[str, Any]:
    """Build the OpenAPI document."""
    paths: dict[str, dict[str, Any]] = {}
    for operation in OPERATIONS:
        paths.setdefault(operation.path.replace(":.+", ""), {})[operation.method.lower()] = _operation(
            operation
        )
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "Yakujo",
            "version": VERSION,
            "description": "The API of a node for its clients, explained in docs/integrators/api.md."
            " A desk user puts /firms/LEI before each path that concerns one firm.",
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
        },
        "paths": paths,
        "components": {
            "schemas": _schemas(),
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
        "security": [{"token": []}],
    }


_OMISSIBLE = {
    "SentTerms": ("settlement_date",),
    "SentFundFigures": ("price", "commission", "consumption_tax", "net"),
}
"""The fields that a submission may omit, though every stored message has them."""


def _schemas() -> dict[str, Any]:
    """Build all schemas. Requests omit the kinds that only nodes send, and may omit their own side."""
    models: list[type[Model]] = [ProblemDetails, Answer]
    for operation in OPERATIONS:
        models += [*operation.responses.values(), *operation.events.values()]
    sent = [operation.body for operation in OPERATIONS if operation.body is not None]
    found = build_schemas(tuple(dict.fromkeys(models)), sent)
    messages = found[Submitted.__name__]["properties"]["messages"]["items"]
    kinds = messages["discriminator"]["mapping"]
    for kind in _OF_NODES:
        name = kinds.pop(kind.value)
        messages["oneOf"].remove({"$ref": name})
        del found[name.rpartition("/")[2]]
    for name in kinds.values():
        schema = found[name.rpartition("/")[2]]
        schema["required"] = sorted({"kind", *schema["required"]} - _SIDES)
        schema["not"] = schema_without(sorted(_SIDES))
    for name, omitted in _OMISSIBLE.items():
        found[name]["required"] = [one for one in found[name]["required"] if one not in omitted]
        properties = found[name]["properties"]
        for field in omitted:
            described = {
                key: properties[field].pop(key) for key in ("description",) if key in properties[field]
            }
            properties[field] = {"anyOf": [properties[field], {"type": "null"}], **described}
    return found


def _operation(operation: ApiOperation) -> dict[str, Any]:
    examples = json.loads((_EXAMPLES / f"{operation.name}.json").read_text(encoding="utf-8"))
    replies = {str(status): _reply(model, operation) for status, model in operation.responses.items()}
    if operation.events:
        replies["200"] = _events(operation)
    if operation.is_export:
        replies["200"] = {"description": _EXPORT, "content": {"text/csv": {"schema": {"type": "string"}}}}
    common = (400,) if operation.right is None else (400, 401, 403, 429, 503)
    of_body = (408, 413, 415) if operation.body else ()
    for status in sorted({*operation.errors, *common, *of_body}):
        content = {PROBLEM_JSON: _content(ProblemDetails) | {"example": _rejection(status)}}
        replies[str(status)] = {"description": status_phrase(status), "content": content}
    for status, by_type in examples["gives"].items():
        for kind, example in by_type.items():
            replies[status]["content"][kind]["example"] = example
    found: dict[str, Any] = {
        "operationId": operation.name,
        "summary": operation.summary,
        "responses": replies,
    }
    if parameters := [*_own_parameters(operation), *_query_parameters(operation)]:
        found["parameters"] = [one | {"example": examples["asked"][one["name"]]} for one in parameters]
    if operation.body is not None:
        content = {JSON: _content(operation.body) | {"example": examples["takes"]}}
        found["requestBody"] = {"required": True, "content": content}
    if operation.right is None:
        found["security"] = []
        found["description"] = "HEAD is answered like GET, without the body."
    return found


def _reply(model: type[Model], operation: ApiOperation) -> dict[str, Any]:
    text = cleandoc(model.__doc__ or "").split("\n\n")[0].replace("\n", " ")
    content: dict[str, Any] = {JSON: _content(model)}
    if operation.csv:
        content[CSV.partition(";")[0]] = {"schema": {"type": "string"}}
    return {"description": text, "content": content}


def _events(operation: ApiOperation) -> dict[str, Any]:
    """Describe an event stream. x-events gives each event's schema, which OpenAPI 3.1 cannot express."""
    by_name = {name: {"$ref": REF.format(model=model.__name__)} for name, model in operation.events.items()}
    return {
        "description": _EVENTS,
        "content": {EVENT_STREAM: {"schema": {"type": "string"}, "x-events": by_name}},
    }


def _content(model: type[Model]) -> dict[str, Any]:
    return {"schema": {"$ref": REF.format(model=model.__name__)}}


def _rejection(status: int) -> dict[str, Any]:
    details = ProblemDetails(title=status_phrase(status), status=status, detail=_REJECTIONS[status])
    return details.model_dump(mode="json", exclude_none=True)


def _own_parameters(operation: ApiOperation) -> Iterator[dict[str, Any]]:
    """Yield the path and header parameters."""
    text = {"type": "string", "maxLength": 128}
    if "{name" in operation.path:
        yield {
            "name": "name",
            "in": "path",
            "required": True,
            "description": operation.name_help,
            "schema": text,
        }
    if operation.has_key:
        description = "A submission that is sent again with the same key is processed only once."
        yield {"name": "Idempotency-Key", "in": "header", "description": description, "schema": text}
    if operation.events:
        description = (
            "The id of the last event received. By default the stream starts at unacknowledged answers."
        )
        schema = {"type": "string", "maxLength": 256}
        yield {"name": "Last-Event-ID", "in": "header", "description": description, "schema": schema}


def _query_parameters(operation: ApiOperation) -> Iterator[dict[str, Any]]:
    if operation.query is None:
        return
    schema = query_schema(operation.query)
    inner = schema.get("$defs", {})
    for name, field_schema in schema["properties"].items():
        options = [one for one in field_schema.get("anyOf", [field_schema]) if one.get("type") != "null"]
        found = {key: value for key, value in options[0].items() if key not in ("title", "default")}
        if "$ref" in found:
            found = {k: v for k, v in inner[found["$ref"].rsplit("/", 1)[1]].items() if k in ("type", "enum")}
        if field_schema.get("default") not in (None, ""):
            found["default"] = field_schema["default"]
        text = _PARAMETERS[name]
        yield {"name": name, "in": "query", "required": False, "description": text, "schema": found}
