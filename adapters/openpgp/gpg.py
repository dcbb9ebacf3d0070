"""Run the gpg program in a private, temporary home folder.

The home has its own gpg-agent, and no configuration of the user's is read. The agent is started beside a
shell that waits on a pipe from this process. When the pipe closes, even because this process was killed, the
shell stops the agent and deletes the folder.
"""

import asyncio
import io
import os
import shutil
import signal
import tempfile
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Final, Self

from adapters.errors import YakujoError
from adapters.messages import CodedText

HOME_PREFIX: Final = "yakujo-gpg-"
RUN_SECONDS_MAX: Final = 600.0
_START_SECONDS_MAX: Final = 60.0
_STATUS_BYTES_MAX: Final = 4_000_000
_BLOCK_BYTES: Final = 1 << 18
_CRASHES: Final = (signal.SIGABRT, signal.SIGSEGV)  # a malformed file may cause them, and would again
_STATUS: Final = "[GNUPG:] "
_SHARED_MEMORY: Final = "/dev/shm"  # noqa: S108 - only the parent of a private folder
_CLEAN_UP: Final = (
    'trap "" TERM PIPE; echo started; read -r line; gpgconf --homedir "$1" --kill gpg-agent; '
    'gpgconf --homedir "$1" --remove-socketdir; rm -rf -- "$1"'
)
# The agent stores its copy of a key under the passphrase again. With the usual count of iterations, each file
# would cost a third of a second.
_AGENT_OPTIONS: Final = ("--no-options", "--disable-scdaemon", "--s2k-count", "65536")
_OPTIONS: Final = (
    *("--no-options", "--batch", "--no-tty", "--no-autostart", "--disable-dirmngr", "--lock-never"),
    *("--no-random-seed-file", "--trust-model", "always", "--pinentry-mode", "loopback", "--status-fd", "2"),
)


class OpenPgpUnusableError(YakujoError):
    """OpenPGP does not work on our side: gpg or a key file is at fault, never the client's file."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


@dataclass(frozen=True, slots=True)
class GpgResult:
    """The outcome of one run of gpg.

    status: its status lines, split into words. is_over_limit: it was stopped for writing too much.
    complaint: its last message for people; empty unless the run was asked to keep it.
    """

    exit_code: int
    status: tuple[tuple[str, ...], ...]
    is_over_limit: bool = False
    complaint: str = ""

    def find(self, *keywords: str) -> list[tuple[str, ...]]:
        """Return the arguments of each status line with one of these keywords."""
        return [line[1:] for line in self.status if line[0] in keywords]


class GpgHome:
    """A temporary home folder of gpg with a running agent. Create it with `start`, and `close` it."""

    def __init__(self, folder: Path, keeper: Process, passphrase: bytes) -> None:
        self.folder = folder
        self._keeper = keeper
        self._passphrase = passphrase

    @classmethod
    async def start(cls, passphrase: bytes) -> Self:
        """Create the folder, in memory if possible, and start the agent. Raises OpenPgpUnusableError."""
        check_installed()
        parent = _SHARED_MEMORY if os.access(_SHARED_MEMORY, os.W_OK | os.X_OK) else None
        try:
            with ExitStack() as undo:
                folder = Path(tempfile.mkdtemp(prefix=HOME_PREFIX, dir=parent))
                undo.callback(shutil.rmtree, folder, ignore_errors=True)
                keeper = await _start_agent(folder)
                undo.pop_all()
        except OSError as error:
            raise _failure(error) from error
        return cls(folder, keeper, passphrase)

    async def close(self) -> None:
        """Stop the agent and delete the folder."""
        assert self._keeper.stdin is not None
        self._keeper.stdin.close()
        with suppress(TimeoutError):
            async with asyncio.timeout(_START_SECONDS_MAX):
                await self._keeper.wait()
        shutil.rmtree(self.folder, ignore_errors=True)  # in case somebody has killed the shell

    async def capture(self, *arguments: str, given: bytes = b"") -> tuple[GpgResult, bytes]:
        """Run gpg on input of our own, and return its result and output. Raises OpenPgpUnusableError."""
        output = io.BytesIO()
        try:
            with tempfile.TemporaryFile(dir=self.folder) as log:
                result = await self._run(arguments, io.BytesIO(given), output, None, log)
                log.seek(0)
                lines = log.read().decode(errors="replace").strip().splitlines() or [""]
        except OSError as error:
            raise _failure(error) from error
        complaint = lines[-1].removeprefix("gpg: ") or f"exit code {result.exit_code}"
        return GpgResult(result.exit_code, result.status, complaint=complaint), output.getvalue()

    async def stream(
        self, arguments: Sequence[str], source: IO[bytes], sink: IO[bytes], bytes_max: int
    ) -> GpgResult:
        """Run gpg on a client's file, and stop it after `bytes_max` of output. Raises OpenPgpUnusableError.

        Its messages for people are dropped, because they may quote the file.
        """
        try:
            with Path(os.devnull).open("wb") as log:  # noqa: ASYNC230 - it never blocks
                result = await self._run(arguments, source, sink, bytes_max, log)
            sink.flush()
        except OSError as error:
            raise _failure(error) from error
        return result

    async def _run(
        self,
        arguments: Sequence[str],
        source: IO[bytes],
        sink: IO[bytes],
        bytes_max: int | None,
        log: IO[bytes],
    ) -> GpgResult:
        process, status = await self._spawn(arguments, log.fileno()), io.BytesIO()
        try:
            async with asyncio.timeout(RUN_SECONDS_MAX), asyncio.TaskGroup() as group:
                group.create_task(_feed(process, source))
                copies = [
                    group.create_task(_copy(process, process.stdout, sink, bytes_max)),
                    group.create_task(_copy(process, process.stderr, status, _STATUS_BYTES_MAX)),
                ]
                exit_code = await process.wait()
        except ExceptionGroup as errors:
            raise errors.exceptions[0] from None
        finally:
            if process.returncode is None:
                _kill(process)
                await process.communicate()
        is_over_limit = not all(copy.result() for copy in copies)
        if exit_code < 0 and -exit_code not in _CRASHES and not is_over_limit:
            raise OSError(f"gpg was ended by signal {-exit_code}")
        lines = status.getvalue().decode(errors="replace").split("\n")
        words = (tuple(line.split(" ")[1:]) for line in lines if line.startswith(_STATUS))
        return GpgResult(exit_code, tuple(words), is_over_limit)

    async def _spawn(self, arguments: Sequence[str], log: int) -> Process:
        """Start gpg. The passphrase goes through a pipe, since other users can read a command line."""
        reading, writing = os.pipe()
        try:
            with os.fdopen(writing, "wb") as pipe:
                pipe.write(self._passphrase + b"\n")
            return await asyncio.create_subprocess_exec(
                *("gpg", "--homedir", self.folder, *_OPTIONS),
                *("--passphrase-fd", str(reading), "--logger-fd", str(log), *arguments),
                stdin=PIPE,
                stdout=PIPE,
                stderr=PIPE,
                pass_fds=(reading, log),
                env=_environment(self.folder),
                cwd=self.folder,
            )
        finally:
            os.close(reading)


def check_installed() -> None:
    """Raise OpenPgpUnusableError if one of GnuPG's programs is not on the PATH."""
    for program in ("gpg", "gpg-agent", "gpgconf"):
        if shutil.which(program) is None:
            raise OpenPgpUnusableError(CodedText("openpgp_not_installed", program=program))


async def _start_agent(home: Path) -> Process:
    """Start the agent, and return the shell that cleans up when its input closes. Raises OSError."""
    keeper = await asyncio.create_subprocess_exec(
        *("gpg-agent", "--homedir", home, *_AGENT_OPTIONS),
        *("--daemon", "/bin/sh", "-c", _CLEAN_UP, "sh", home),
        stdin=PIPE,
        stdout=PIPE,
        stderr=DEVNULL,
        env=_environment(home),
        start_new_session=True,  # a signal to the node's group must not prevent the clean-up
    )
    assert keeper.stdin is not None
    assert keeper.stdout is not None
    with ExitStack() as undo:
        undo.callback(keeper.stdin.close)
        async with asyncio.timeout(_START_SECONDS_MAX):
            if not await keeper.stdout.readline():
                raise OSError(f"gpg-agent ended with exit code {await keeper.wait()}")
        undo.pop_all()
    return keeper


def _environment(home: Path) -> dict[str, str]:
    return {"PATH": os.environ.get("PATH", os.defpath), "HOME": str(home), "LC_ALL": "C"}


def _failure(error: OSError) -> OpenPgpUnusableError:
    reason = error.strerror or str(error) or "it timed out"
    return OpenPgpUnusableError(CodedText("openpgp_gpg_failed", reason=reason))


async def _feed(process: Process, source: IO[bytes]) -> None:
    assert process.stdin is not None
    try:
        with suppress(BrokenPipeError, ConnectionResetError):  # gpg has ended, and its status says why
            while block := await asyncio.to_thread(source.read, _BLOCK_BYTES):
                process.stdin.write(block)
                await process.stdin.drain()
    finally:
        process.stdin.close()


async def _copy(
    process: Process, stream: asyncio.StreamReader | None, sink: IO[bytes], bytes_max: int | None
) -> bool:
    """Copy an output of gpg to its end. If it exceeds the limit, kill gpg and return False."""
    assert stream is not None
    size, fits = 0, True
    while block := await stream.read(_BLOCK_BYTES):
        size += len(block)
        if bytes_max is None or size <= bytes_max:
            sink.write(block)
        elif fits:
            fits = False
            _kill(process)
    return fits


def _kill(process: Process) -> None:
    with suppress(ProcessLookupError):
        process.kill()
