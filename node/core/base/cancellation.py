"""A replacement for asyncio.wait_for that never loses a cancellation.

Libraries such as nats-py and aiomqtt use asyncio.wait_for. Before Python 3.12 it loses a cancellation that
coincides with the result (https://github.com/python/cpython/issues/86296), which blocks a node's shutdown.
"""

import asyncio
import sys
from collections.abc import Awaitable
from typing import TypeVar

Found = TypeVar("Found")


async def wait_for(awaited: Awaitable[Found], timeout: float | None) -> Found:  # noqa: ASYNC109 - as in asyncio
    """Await a result. Raises TimeoutError after `timeout` seconds, and CancelledError if cancelled."""
    async with asyncio.timeout(timeout):
        return await awaited


def patch_wait_for() -> None:
    """Replace asyncio.wait_for in this process with the cancellation-safe one, before Python 3.12."""
    if sys.version_info < (3, 12):
        asyncio.wait_for = wait_for  # type: ignore[assignment] # declared for each kind of awaitable
