"""Speed up tests by forking Yakujo processes, such as nodes and FIX engines, from a preloaded one.

    fork_server.begin()    from now on `yakujo` starts so, whoever starts it: subprocess, asyncio, a drill, a
                           demo

Imports are nine tenths of a node's start time. Nothing else changes: each is a separate process, and a child
of its starter. A process with other Python variables than this one starts normally, as does every process
with YAKUJO_TESTS_COLD=1 or outside Linux.
"""

import ctypes
import gc
import inspect
import json
import os
import random
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from fcntl import F_DUPFD, fcntl
from itertools import pairwise
from pathlib import Path
from typing import Any, Final

NODE: Final = (sys.executable, "-m", "node")
TYPED: Final = (str(Path(sys.executable).with_name("yakujo")),)
ENGINE: Final = (sys.executable, "-P", "-m", "adapters.links.fix.engine")
STREAMS: Final = ("p2cread", "c2pwrite", "errwrite")
PIPES: Final = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")
ENDING: Final = (signal.SIGINT, signal.SIGHUP)  # a shell has its background jobs ignore them
PR_SET_CHILD_SUBREAPER: Final = 36
ASKED_BYTES_MAX: Final = 100_000
DESCRIPTORS_MAX: Final = 10
ROOM: Final = " " * 1_000  # for the command that a process shows, which may be longer than this one's


class ForkServer:
    """A handle to the preloaded process that forks. Without a `channel` it is started on demand."""

    def __init__(self, channel: socket.socket | None = None) -> None:
        self._channel = channel
        self._one_at_a_time = threading.Lock()

    def fork(self, asked: Mapping[str, Any], descriptors: Sequence[int]) -> int:
        """The id of a new process. It is an orphan for a moment, and comes to this process, not to init."""
        prctl = ctypes.CDLL(None).prctl
        with self._one_at_a_time:
            self._channel = self._channel or new_source()
            prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
            try:
                socket.send_fds(self._channel, [json.dumps(asked).encode()], descriptors)
                return int(self._channel.recv(ASKED_BYTES_MAX))
            finally:
                prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)


def begin() -> None:
    """Have what this process starts of Yakujo forked."""
    if sys.platform == "linux" and not os.environ.get("YAKUJO_TESTS_COLD"):
        started_by(ForkServer())


def started_by(source: ForkServer) -> None:
    """Have all that is ours started by `source`, and everything else as usual."""
    as_usual = subprocess.Popen._execute_child
    form = inspect.signature(as_usual)

    def execute(started: Any, *arguments: Any) -> None:
        given = form.bind(started, *arguments).arguments
        environment = dict(os.environ if given["env"] is None else given["env"])
        if not is_ours(given["args"], environment) or given["preexec_fn"]:
            as_usual(started, *arguments)
            return
        ends = [given[name] for name in STREAMS]
        streams = {number: number if end == -1 else end for number, end in enumerate(ends)}
        descriptors = streams | {each: each for each in given["pass_fds"]}
        asked = {
            "command": [os.fspath(each) for each in given["args"]],
            "environment": environment,
            "folder": os.fspath(given["cwd"] or Path.cwd()),
            "is_session": given["start_new_session"],
            "ignored": [number for number in ENDING if signal.getsignal(number) is signal.SIG_IGN],
            "descriptors": list(descriptors),
        }
        started.pid = source.fork(asked, list(descriptors.values()))
        started._child_created = True
        started._close_pipe_fds(*(given[name] for name in PIPES))

    subprocess.Popen._execute_child = execute


def is_ours(given: Any, environment: Mapping[str, str]) -> bool:
    """Whether a command is `yakujo` or a FIX engine, of the code that this process has."""
    if not isinstance(given, list | tuple):
        return False
    command = tuple(os.fspath(each) for each in given)
    if command[: len(ENGINE)] == ENGINE:
        return True
    is_typed = any(command[: len(typed)] == typed for typed in (NODE, TYPED))
    return is_typed and of_python(environment) == of_python(os.environ)


def of_python(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.startswith(("PYTHON", "LD_"))}


def new_source() -> socket.socket:
    """Start the process that imports everything once. It ends with this one."""
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with theirs:
        number = theirs.fileno()
        command = [sys.executable, "-P", __file__, str(number), ROOM]
        HELD.append(subprocess.Popen(command, pass_fds=[number], start_new_session=True))
    return ours


HELD: Final[list[subprocess.Popen[bytes]]] = []


def main() -> None:
    """Import everything, and be in new processes what is asked for."""
    gc.disable()
    from adapters.links.fix import engine  # noqa: PLC0415 - the process that starts others needs none of it
    from node.__main__ import main as node  # noqa: PLC0415 - nor of this
    from node.cli import build_cli_for  # noqa: PLC0415 - nor of this

    build_cli_for(["run"])
    gc.freeze()
    channel = socket.socket(fileno=int(sys.argv[1]))
    while True:
        is_engine = serve(channel) == ENGINE
        ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        if is_engine or os.fork():
            theirs.close()
            started_by(ForkServer(ours))
            (engine.main if is_engine else node)()
            return
        ours.close()  # this one forks what the new process starts, as children of that
        os.setsid()
        show([sys.executable, __file__])
        channel = theirs


def serve(channel: socket.socket) -> tuple[str, ...]:
    """Fork a process for each that is asked for, until who asks has ended.

    Returns in the new ones alone: how each was started, ENGINE, NODE or TYPED.
    """
    while True:
        message, descriptors, _, _ = socket.recv_fds(channel, ASKED_BYTES_MAX, DESCRIPTORS_MAX)
        if not message:
            os._exit(0)
        read, write = os.pipe()
        if not (between := os.fork()):
            if new := os.fork():
                os.write(write, str(new).encode())
                os._exit(0)
            channel.detach()
            return become(json.loads(message), descriptors)
        os.waitpid(between, 0)
        with suppress(ConnectionError):  # who asked was killed as it waited
            channel.send(os.read(read, ASKED_BYTES_MAX))
        for each in (read, write, *descriptors):
            os.close(each)


def become(asked: Mapping[str, Any], descriptors: Sequence[int]) -> tuple[str, ...]:
    """Give this process what the system gives to a new one. How it was started."""
    if asked["is_session"]:
        os.setsid()
    kept = asked["descriptors"]
    above = [fcntl(each, F_DUPFD, max(kept) + 1) for each in descriptors]
    for number, descriptor in zip(kept, above, strict=True):
        os.dup2(descriptor, number)
    ends = [*sorted(kept), os.sysconf("SC_OPEN_MAX")]
    for last, following in pairwise(ends):
        os.closerange(last + 1, following)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in asked["ignored"]:
        signal.signal(number, signal.SIG_IGN)
    os.environ.clear()
    os.environ.update(asked["environment"])
    os.chdir(asked["folder"])
    random.seed()
    gc.enable()
    show(asked["command"])
    command = tuple(asked["command"])
    way = next(way for way in (ENGINE, NODE, TYPED) if command[: len(way)] == way)
    sys.argv = [way[-1], *command[len(way) :]]
    return way


def show(command: Sequence[str]) -> None:
    """Have lists of processes show this command: it goes where the first one stands in memory."""
    fields = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    first, end = (int(field) for field in fields[45:47])
    shown = "\0".join(command).encode()[: end - first - 1]
    ctypes.memmove(first, shown.ljust(end - first, b"\0"), end - first)


if __name__ == "__main__":
    main()
