"""Fetch from the node the previews that a view asks for, and pass on the one that a user has seen."""

import asyncio
import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Final, Literal

from node.pipeline.preview.models import UNKNOWN, ActionPreview
from node.web.page.shell.node_client import OFFLINE, ActionClient
from node.web.page.shell.views import PreviewRequest, Viewer, ViewResult
from node.workflow.action_handlers.late_answers import NOT_INSTRUCTED
from node.workflow.action_handlers.protocol import PREVIEWED, ActionStatus

REUSE_SECONDS: Final = 10.0
Previews = dict[str, ActionPreview | Literal[False]]  # False: the request would send nothing


async def add_previews(node: ActionClient, reader: Viewer, view: ViewResult) -> ViewResult:
    """Give a view's template the value `previews`. Each request is previewed alone."""
    found = Previews()
    for key, request in view.previews.items():
        found |= await fetch_previews(node, reader, {key: request})
        node = OFFLINE if found[key] is UNKNOWN else node  # it has not answered
    return replace(view, values={**view.values, "previews": found})


async def fetch_previews(
    node: ActionClient, reader: Viewer, requests: Mapping[str, PreviewRequest]
) -> Previews:
    """Preview requests that would be sent together."""
    if requests:
        status, more = await node.ask(reader.person.name, "preview", requests, len(requests))
        if status is ActionStatus.DONE:
            return {key: key in more and ActionPreview.model_validate(more[key]) for key in requests}
    return dict.fromkeys(requests, UNKNOWN)


def read_previewed(form: Mapping[str, str]) -> dict[str, str]:
    """Return the arguments from a form's preview: its digest, and the answer about its late trades."""
    answer = {NOT_INSTRUCTED: form[NOT_INSTRUCTED]} if NOT_INSTRUCTED in form else {}
    return {PREVIEWED: form.get(PREVIEWED, ""), **answer}


class RecentPreviews:
    """Spares the node's writer: an open page refreshes itself after every change of the store."""

    def __init__(self, node: ActionClient) -> None:
        self._node = node
        self._kept: dict[str, tuple[float, Previews]] = {}

    async def add(self, reader: Viewer, view: ViewResult, *, is_refresh: bool) -> ViewResult:
        """As `add_previews`, but a refresh that offers the same actions gets the last seconds' previews."""
        if not view.previews:
            return view
        key, now = json.dumps([reader.person.name, view.previews]), asyncio.get_running_loop().time()
        self._kept = {name: one for name, one in self._kept.items() if now - one[0] < REUSE_SECONDS}
        if not is_refresh or (kept := self._kept.get(key)) is None:
            kept = self._kept[key] = now, (await add_previews(self._node, reader, view)).values["previews"]
        return replace(view, values={**view.values, "previews": kept[1]})
