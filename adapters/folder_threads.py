"""Use folders that may hang, as a hard NFS mount does while its server is away.

A blocked call cannot be cancelled. So it runs in a thread that nobody else needs, and that does not keep the
process from exiting. A link has a FolderThread for each client; all other code uses `inspect_folders`.
"""

import asyncio
import errno
import os
import shutil
import tempfile
import threading
import weakref
from collections.abc import Callable, Iterable
from concurrent.futures import Executor, Future, wait
from contextlib import ExitStack
from contextvars import copy_context
from functools import partial
from io import IOBase
from pathlib import Path
from queue import SimpleQueue
from typing import BinaryIO, Final, ParamSpec, TypeVar

from typing_extensions import override

from adapters.clock import monotonic

HANG_SECONDS: Final = 10.0
"""The time without progress after which a link reports its folder."""
INSPECT_SECONDS: Final = 3.0
_BLOCK_BYTES: Final = 1 << 20

_Result = TypeVar("_Result")
_Values = ParamSpec("_Values")
_Jobs = SimpleQueue[Callable[[], None] | None]
_blocked = set[Path]()  # the folders whose last inspection has not returned


class FolderThread(Executor):
    """The thread that makes one client's file system calls, in order. It ends with this object."""

    def __init__(self) -> None:
        self._jobs: _Jobs | None = None
        self._current: tuple[Path, float] | None = None

    async def run(self, folder: Path, work: Callable[..., _Result], *values: object) -> _Result:
        """Call `work`, which uses `folder`, and wait for as long as it takes.

        If the caller is cancelled meanwhile, a file that `work` returns is closed for it.
        """
        opened = ExitStack()

        def call() -> _Result:
            self._current = (folder, monotonic())
            try:
                result = work(*values)
                for one in result if isinstance(result, tuple) else (result,):
                    if isinstance(one, IOBase):
                        opened.callback(one.close)
                return result
            finally:
                self._current = None

        try:
            return await asyncio.get_running_loop().run_in_executor(self, copy_context().run, call)
        except asyncio.CancelledError:
            self.submit(opened.close)
            raise

    def note_progress(self, folder: Path | None = None) -> None:
        """Restart the time limit, from within a long call. folder: the one that the call uses next."""
        if self._current is not None:
            self._current = (folder or self._current[0], monotonic())

    def find_hanging(self) -> Path | None:
        """Return the folder of a call that has exceeded the time limit."""
        current = self._current
        return current[0] if current is not None and monotonic() - current[1] > HANG_SECONDS else None

    def copy_locally(self, file: BinaryIO, folder: Path) -> BinaryIO:
        """Copy a file to a nameless one in a local folder, where any thread may read it. Raises OSError."""
        if shutil.disk_usage(folder).free < 2 * os.fstat(file.fileno()).st_size:
            raise OSError(errno.ENOSPC, f"{folder} has too little space for a copy: free disk space")
        with ExitStack() as on_failure:
            copy = on_failure.enter_context(tempfile.TemporaryFile(dir=folder))
            while block := file.read(_BLOCK_BYTES):
                copy.write(block)
                self.note_progress()
            copy.seek(0)
            on_failure.pop_all()
        return copy

    @override
    def submit(
        self, fn: Callable[_Values, _Result], /, *args: _Values.args, **kwargs: _Values.kwargs
    ) -> Future[_Result]:
        """Queue a call: see Executor."""
        if self._jobs is None:
            self._jobs = _Jobs()
            threading.Thread(target=_run_jobs, args=(self._jobs,), name="folder", daemon=True).start()
            weakref.finalize(self, self._jobs.put, None)
        future = Future[_Result]()
        self._jobs.put(partial(_complete, future, partial(fn, *args, **kwargs)))
        return future


def inspect_folders(folders: Iterable[Path], inspect: Callable[[Path], _Result]) -> dict[Path, _Result]:
    """Return the result of `inspect` for each folder that responds in time. Raises what it raises."""
    calls = {
        one: FolderThread().submit(inspect, one) for one in dict.fromkeys(folders) if one not in _blocked
    }
    done = wait(calls.values(), INSPECT_SECONDS).done
    for folder, call in calls.items():
        if call not in done:
            _blocked.add(folder)
            call.add_done_callback(partial(_unblock, folder))
    return {folder: call.result() for folder, call in calls.items() if call in done}


def resolve_folders(folders: Iterable[Path]) -> dict[Path, Path]:
    """Return each folder's path without symbolic links; that of a hanging one is only normalized."""
    plain = {one: Path(os.path.normpath(one.absolute())) for one in folders}
    return plain | inspect_folders(plain, Path.resolve)


def _unblock(folder: Path, _: object) -> None:
    _blocked.discard(folder)


def _run_jobs(jobs: _Jobs) -> None:
    while (job := jobs.get()) is not None:
        job()
        del job  # it refers to the FolderThread, whose end stops this loop


def _complete(future: Future[_Result], work: Callable[[], _Result]) -> None:
    if future.set_running_or_notify_cancel():
        try:
            future.set_result(work())
        except BaseException as error:  # noqa: BLE001 - raised in the caller
            future.set_exception(error)
