"""All routes of the API, as a node registers them."""

import asyncio
from pathlib import Path
from typing import Any

from network_setup import network

from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.call import Route
from adapters.links.http.limits import HttpLimits
from adapters.links.http.link import HttpLink, HttpSettings
from adapters.links.http.server import ListenAddress
from node.consortium.setup.settings import ExternalLedger, NodeSettings
from node.core.store.store import Store
from node.web.action_handlers.dispatcher import ActionDispatcher
from node.web.api.actions import ActionEndpoints
from node.web.api.bulk_actions import BulkEndpoints
from node.web.api.endpoints import build_routes
from node.web.api.events import EventEndpoint
from node.web.api.funds import FundEndpoints
from node.web.api.mailbox import NodeMailbox
from node.web.api.people import PeopleEndpoints
from node.web.api.query_runner import QueryRunner
from node.web.api.routes import QueryEndpoints
from node.web.api.ssis import SsiEndpoints


def registered(folder: Path) -> tuple[Route, ...]:
    """All routes that a node serves. folder: an empty one."""
    nowhere = ExternalLedger(kind="external", servers=("-",), user="-", password_file=folder)
    settings = NodeSettings(sp="sp1", data_folder=folder, ledger=nowhere)
    with QueryRunner(settings, network(), 1, 1.0) as questions:
        mailbox = NodeMailbox(
            {}, _no_reader, Store(folder / "s"), questions, closed=lambda: None, changed=asyncio.Event()
        )
        http = HttpSettings(ListenAddress("127.0.0.1", 1), TokenAuthenticator(()), HttpLimits(), 1)
        reading = QueryEndpoints(questions, {}.get, 1.0).endpoints()
        desk, kinds = (
            ActionDispatcher(settings, network()),
            (ActionEndpoints, BulkEndpoints, FundEndpoints, SsiEndpoints, PeopleEndpoints),
        )
        acting = [one for kind in kinds for one in kind(questions, desk, 1.0).endpoints()]
        read = build_routes((EventEndpoint(questions, mailbox, dict).endpoint(), *acting, *reading), dict)
        return HttpLink(http, mailbox, read).routes


def _no_reader() -> Any:
    raise AssertionError("nothing is read here")
