"""File-based requests from a command to the running node, and the node's responses.

Each request is handled at most once, because the node deletes its file before it starts on it.
"""

import asyncio
import secrets
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path

import structlog

from adapters.errors import YakujoError
from node.core.base.private_file import make_private_folder, write_private

LOOK_SECONDS = 0.1
PATIENCE_SECONDS_MAX = 60.0
_FOLDER = "requests"
_QUESTION, _ORDER, _ANSWER = ".question", ".order", ".answer"

log = structlog.get_logger(__name__)


class NoResponseError(YakujoError):
    """The running node did not respond to a command's request in time."""


def send_request(folder: Path, question: bytes, seconds: float = PATIENCE_SECONDS_MAX) -> bytes:
    """Send a request to the running node and wait for its response. Raises NoResponseError."""
    asked = _put(folder, question, _QUESTION)
    answer, end = asked.with_suffix(_ANSWER), time.monotonic() + seconds
    while time.monotonic() < end:
        with suppress(FileNotFoundError):
            found = answer.read_bytes()
            answer.unlink()
            return found
        time.sleep(LOOK_SECONDS)
    is_begun = not _claim(asked)
    done = (
        "it may still be working on the request: see `yakujo status`"
        if is_begun
        else "nothing was done: see its log"
    )
    raise NoResponseError(f"the node has not answered within {seconds:.0f} seconds; {done}")


def queue_request(folder: Path, order: bytes) -> None:
    """Leave a request for the node to handle as soon as it runs, without waiting for a response."""
    _put(folder, order, _ORDER)


def _put(folder: Path, content: bytes, kind: str) -> Path:
    """Write a request file and return its path."""
    make_private_folder(folder / _FOLDER)
    path = folder / _FOLDER / f"{time.time_ns()}-{secrets.token_hex(4)}{kind}"
    write_private(path, content)
    return path


async def serve_requests(folder: Path, answer: Callable[[bytes], Awaitable[bytes]]) -> None:
    """Handle commands' requests until cancelled. Requests that are stale at startup are discarded."""
    place = folder / _FOLDER
    place.mkdir(mode=0o700, parents=True, exist_ok=True)
    for old in place.iterdir():
        with suppress(FileNotFoundError):  # a command has renamed or withdrawn it meanwhile
            if time.time() - old.stat().st_mtime > PATIENCE_SECONDS_MAX:
                old.unlink()
    async with asyncio.TaskGroup() as group:
        while True:
            for path in sorted(place.iterdir()):
                if path.suffix in {_QUESTION, _ORDER} and (asked := _take_request(path)) is not None:
                    group.create_task(_answer(path, answer(asked)), name="request")
            await asyncio.sleep(LOOK_SECONDS)


def _take_request(path: Path) -> bytes | None:
    """Read and delete a request file; None if it is withdrawn or unreadable, which must not stop the node."""
    request = None
    try:
        request = path.read_bytes()
    except FileNotFoundError:
        return None
    except PermissionError:
        log.warning("command_unreadable", remedy="run the command as the node's user")
    return request if _claim(path) else None


def _claim(path: Path) -> bool:
    """Delete a request file. If the node and the command both try, this is true for only one of them."""
    try:
        path.unlink()
    except FileNotFoundError:
        return False
    return True


async def _answer(path: Path, answer: Awaitable[bytes]) -> None:
    found = await answer
    if path.suffix == _QUESTION:
        await asyncio.to_thread(write_private, path.with_suffix(_ANSWER), found)
