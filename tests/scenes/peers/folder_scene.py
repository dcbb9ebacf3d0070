"""Helpers for folder link tests: a client's folders, and files dropped as a client drops them."""

import asyncio
import hashlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from adapters.link import Arrival, OversizedInput, Receive
from adapters.links.folder.link import FolderLink
from adapters.links.folder.settings import FolderClient
from scenes.tooling.waits import until, watch_progress


def client_in(root: Path, name: str = "fund house", **settings: object) -> FolderClient:
    folders = {f"{kind}_folder": root / name / kind for kind in ("in", "out", "error", "archive")}
    for folder in folders.values():  # as the node or its operator does
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    usual = {"pattern": "*.csv", "extension": "csv", "poll_seconds": 0.01}
    return FolderClient.model_validate({"client": name, **usual, **folders, **settings})


def drop(client: FolderClient, name: str, content: bytes) -> None:
    """Bring a file in as a client does: written under another name, then renamed."""
    client.in_folder.mkdir(parents=True, exist_ok=True)
    unfinished = client.in_folder / f".{name[:50]}.tmp"
    unfinished.write_bytes(content)
    unfinished.rename(client.in_folder / name)


async def never_too_large(oversized: OversizedInput) -> None:
    raise AssertionError(oversized)


class FakeInbox:
    """An in-memory stand-in for the daemon that records incoming files."""

    def __init__(self) -> None:
        self.arrivals: list[Arrival] = []
        watch_progress(lambda: len(self.arrivals))

    async def receive(self, arrival: Arrival) -> None:
        """Keep it."""
        self.arrivals.append(arrival)


@asynccontextmanager
async def running(link: FolderLink, receive: Receive) -> AsyncIterator[None]:
    task = asyncio.create_task(link.run(receive))
    try:
        if isinstance(link, FolderLink):  # the tests of SFTP links share this helper
            await until(lambda: all(one.is_ready or one.lacks_folder for one in link._inboxes.values()))
        yield
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


def names(folder: Path) -> list[str]:
    return sorted(entry.name for entry in folder.iterdir())


def digest_of(raw: bytes) -> str:
    return hashlib.sha256(raw).hexdigest()
