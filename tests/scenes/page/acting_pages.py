"""A running scene whose asset managers' node serves a page on which users can act."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from canonical.message import Kind
from node.pipeline.replica.assembly import business_date
from node.web.page.shell.node_client import ActionClient
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionRequest, ResponseEnvelope
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, OPEN_FIGURES, RIVAL, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_browser import Page, served_page
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

CLERKS = (
    person("tanaka", INVESTOR, "act"),
    person("suzuki", INVESTOR, "act"),
    person("mori", INVESTOR, "look"),
    person("rival", RIVAL, "act"),
)


@asynccontextmanager
async def acting_page(folder: Path, **rules) -> AsyncIterator[tuple[Scene, Page]]:
    """The scene, and the page of `scene.sp2`, which follows its store. rules: of all relationships."""
    scene = in_folder(folder, MemoryLedger())
    for node in scene.nodes.values():
        node.network = founded(SERVED, **{"agreeing": OPEN_FIGURES, **rules})
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    staff = {"staff": {Kind.INVESTOR_CALCULATION: "allocations"}}
    scene.sp2.clients = tuple(one.model_copy(update=staff) for one in scene.sp2.clients)
    async with running(scene):
        let_in(scene.sp2.folder, *CLERKS)
        assert scene.sp2.desk is not None
        async with (
            sources_of(scene.sp2) as (sources, changes),
            served_page(scene.sp2.folder, sources, changes, _connect(scene.sp2.desk)) as page,
        ):
            following = asyncio.create_task(changes.run())
            try:
                yield scene, page
            finally:
                following.cancel()
                await asyncio.gather(following, return_exceptions=True)


def _connect(desk: ActionDispatcher) -> ActionClient:
    tasks = set()

    async def answer(line: bytes) -> None:
        asked = ActionRequest.model_validate_json(line)
        status, more = await desk.answer(asked)
        client.on_response(ResponseEnvelope(asked.number, status, dict(more)))

    client = ActionClient(lambda line: tasks.add(asyncio.create_task(answer(line))))
    return client
