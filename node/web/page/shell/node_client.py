"""Send users' requests from the page's process to the node, one line of JSON each."""

import asyncio
from collections.abc import Callable, Mapping
from itertools import count
from typing import Any

from node.workflow.action_handlers.protocol import (
    REQUEST_BYTES_MAX,
    ActionRequest,
    ActionResponse,
    ActionStatus,
    ResponseEnvelope,
)

ANSWER_SECONDS = 15.0
ROW_SECONDS = 0.5  # more for each row of a bulk request


class ActionClient:
    """The page's client for the node's action handlers. write: sends bytes to the node."""

    def __init__(self, write: Callable[[bytes], object] | None) -> None:
        self._write = write
        self._numbers = count()
        self._waiting: dict[int, asyncio.Future[ActionResponse]] = {}

    async def ask(self, person: str, about: str, what: Mapping[str, Any], rows: int = 0) -> ActionResponse:
        """Send a request and await the response. On a timeout return LATER: the caller may retry."""
        if self._write is None:
            return ActionResponse(ActionStatus.LATER)
        number = next(self._numbers)
        line = (
            ActionRequest(number=number, person=person, about=about, what=what).model_dump_json().encode()
            + b"\n"
        )
        if len(line) > REQUEST_BYTES_MAX:
            return ActionResponse(ActionStatus.FORBIDDEN, {"too_large": True})
        answer: asyncio.Future[ActionResponse] = asyncio.get_running_loop().create_future()
        self._waiting[number] = answer
        try:
            self._write(line)
            async with asyncio.timeout(ANSWER_SECONDS + rows * ROW_SECONDS):
                return await answer
        except TimeoutError:
            return ActionResponse(ActionStatus.LATER)
        finally:
            del self._waiting[number]

    def on_response(self, answered: ResponseEnvelope) -> None:
        """Pass a response from the node to the request that waits for it."""
        waiting = self._waiting.get(answered.number)
        if waiting is not None and not waiting.done():
            waiting.set_result(ActionResponse(answered.status, answered.more))


OFFLINE = ActionClient(None)  # of a page without a node
