"""A call on a folder outlives its cancelled caller."""

import asyncio
import io
import threading

import pytest

from adapters.folder_threads import FolderThread


async def test_a_file_that_opens_after_its_caller_was_cancelled_is_closed(tmp_path):
    thread, file, started, may_end = FolderThread(), io.BytesIO(), threading.Event(), threading.Event()

    def open_slowly():
        started.set()
        may_end.wait()
        return file

    caller = asyncio.create_task(thread.run(tmp_path, open_slowly))
    await asyncio.to_thread(started.wait)
    caller.cancel()
    with pytest.raises(asyncio.CancelledError):
        await caller
    may_end.set()
    assert await thread.run(tmp_path, lambda: file.closed)
