"""All routes of the API, as a node registers them."""

import asyncio
import json
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.call import HttpRequest, HttpResponse, Route
from adapters.links.http.limits import HttpLimits
from adapters.links.http.link import HttpLink, HttpSettings
from adapters.links.http.server import ListenAddress
from node.consortium.setup.settings import ExternalLedger, NodeSettings
from node.core.store.store import Store
from node.pipeline.clients.permissions import AccessRights
from node.web.api.mailbox import NodeMailbox
from node.web.api.operation import ApiBackend
from node.web.api.query_runner import QueryRunner
from node.web.api.routes import OPERATIONS
from node.web.api.service import build_routes
from scenes.nodes.network_setup import network


def registered(folder: Path) -> tuple[Route, ...]:
    """All routes that a node serves. folder: an empty one."""
    nowhere = ExternalLedger(kind="external", servers=("-",), user="-", password_file=folder)
    settings = NodeSettings(sp="sp1", data_folder=folder, ledger=nowhere)
    with QueryRunner(settings, network(), 1, 1.0) as questions:
        mailbox = NodeMailbox(
            {}, _no_reader, Store(folder / "s"), questions, closed=lambda: None, changed=asyncio.Event()
        )
        http = HttpSettings(ListenAddress("127.0.0.1", 1), TokenAuthenticator(()), HttpLimits(), 1)
        return HttpLink(http, mailbox, list(build_routes(_backend(questions, {}, None), 1.0))).routes


async def call_operation(
    node: Any, operation: str, rights: AccessRights, name: str = "", body: object = None, **query: str
) -> Any:
    """Call an operation of a scene's node without HTTP, and return its JSON. name: the path parameter."""
    return json.loads((await serve_operation(node, operation, rights, name, body, **query)).body)


async def serve_operation(
    node: Any, operation: str, rights: AccessRights, name: str, body: object, **query: str
) -> HttpResponse:
    [found] = (one for one in OPERATIONS if one.name == operation)
    raw = body if isinstance(body, bytes) else json.dumps(body).encode()
    request = HttpRequest(rights.client, {"name": name}, query, body=raw)
    with QueryRunner(
        node.settings, node.network, 1, 30.0, node.desk.get_rules if node.desk else dict
    ) as queries:
        response = await found.serve(_backend(queries, {rights.client: rights}, node.desk), request)
        if response.events is None:
            return response
        return replace(response, body=b"".join([chunk async for chunk in response.events]))


def _backend(queries: QueryRunner, rights: dict[str, AccessRights], desk: Any) -> ApiBackend:
    unused: Any = None
    parts: Any = (queries, rights.copy, desk, {}.get, lambda: None, unused, unused, _export)
    return ApiBackend(*parts[: len(fields(ApiBackend))])  # scripts/compare also runs earlier releases


def _export(*arguments: Any):
    from node.web.page.reports.api_exports import export_for_api  # noqa: PLC0415 - earlier releases lack it

    return export_for_api(*arguments)


def _no_reader() -> Any:
    raise AssertionError("nothing is read here")
