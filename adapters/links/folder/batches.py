"""Write a batch of files in one thread, with one sync of their folder."""

import asyncio
from collections.abc import Callable, Iterable
from itertools import takewhile
from pathlib import Path
from typing import Final

from adapters.durable_files import FileOrder, place_file, sync_renames
from adapters.folder_record import FolderRecord
from adapters.folder_threads import FolderThread

STOP_SECONDS: Final = 1.0
"""How long a cancelled batch waits for its current file, so that stopping the node leaves none in doubt."""


async def write_batch(
    folder: Path,
    files: Iterable[tuple[str, bytes]],
    order: FileOrder,
    taken: Callable[[], None],
    begin: Callable[[int], None],
    *,
    thread: FolderThread,
    record: FolderRecord,
) -> None:
    """Write files, given by name and content, until one fails. The callbacks are those of BatchLink."""
    durable, is_stopping, is_abandoned = 0, False, False

    def write() -> None:
        nonlocal durable
        placed = 0
        try:
            for name, raw in takewhile(lambda _: not is_stopping, files):
                record.verify(folder)
                thread.note_progress()
                begin(1)
                if is_abandoned:  # the caller may have missed that call
                    break
                place_file(folder, name, raw, order)
                placed += 1
        finally:
            sync_renames((folder,) if placed else ())
            durable = placed

    writing = asyncio.create_task(thread.run(folder, write))
    try:
        await asyncio.shield(writing)
    except asyncio.CancelledError:
        is_stopping = True
        await asyncio.wait((writing,), timeout=STOP_SECONDS)
        raise
    finally:
        is_abandoned = True
        writing.cancel()
        for _ in range(durable):
            taken()
