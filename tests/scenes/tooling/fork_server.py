"""Speed up tests by forking Yakujo's processes from one that has imported everything.

After `begin()`, this applies to `yakujo`, a node's children and the workers of `multiprocessing`, whoever
starts them. Each is still a separate process, and a child of its starter. Only the imports and the
interpreter's teardown are left out, which are four fifths of a short-lived node's processor time.

A process with other Python variables than the test run's starts normally, as does every process with
YAKUJO_TESTS_COLD=1 or outside Linux. For commands in a shell, see shell_relay.py.
"""

import atexit
import ctypes
import gc
import inspect
import json
import multiprocessing.util
import os
import random
import resource
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from fcntl import F_DUPFD, fcntl
from importlib import import_module
from importlib.util import find_spec, module_from_spec
from itertools import pairwise
from pathlib import Path
from typing import Any, Final

ROOT: Final = str(Path(__file__).parents[3])
CHILD_CLOCK: Final = str(Path(__file__).with_name("child_clock"))
FIRST_ENVIRONMENT: Final = dict(os.environ)
NODE_CHILDREN: Final = (  # these start no Python themselves
    "adapters.links.fix.engine",
    "node.pipeline.inbound.parse_worker",
    "node.pipeline.match_workers.match_worker",
    "node.web.api.query_worker",
    "node.web.page.server",
)
MODULES: Final = {
    (str(Path(sys.executable).with_name("yakujo")),): "node.__main__",
    (sys.executable, "-m", "node"): "node.__main__",
    (sys.executable, "-m", "node.trials.replay_clock"): "node.trials.replay_clock",
    **{(sys.executable, "-P", "-m", module): module for module in NODE_CHILDREN},
}
"""The module that a command runs, by the command's first words."""
POOL_WORKER: Final = "--multiprocessing-fork"  # the last word of its command, after its Python source
STREAMS: Final = ("p2cread", "c2pwrite", "errwrite")
PIPES: Final = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")
ENDING: Final = (signal.SIGINT, signal.SIGHUP)  # a shell has its background jobs ignore them
PR_SET_CHILD_SUBREAPER: Final = 36
REQUEST_BYTES_MAX: Final = 100_000
DESCRIPTORS_MAX: Final = 20
PADDING: Final = " " * 1_000  # space for the command line of a forked process

_servers: Final[list[subprocess.Popen[bytes]]] = []  # a collected Popen would warn that its process runs


class ForkServer:
    """A handle to the preloaded process that forks. Without a `channel` it is started on demand."""

    def __init__(self, channel: socket.socket | None = None) -> None:
        self._channel = channel
        self._one_at_a_time = threading.Lock()

    def fork(self, command: Sequence[Any], descriptors: Mapping[int, int], **options: Any) -> int:
        """Start a process and return its id. It is an orphan for a moment, and this process adopts it.

        descriptors: those of this process, by their number in the new one.
        """
        request = {
            "command": [os.fsdecode(word) for word in command],
            "environment": dict(os.environ),
            "folder": str(Path.cwd()),
            "is_session": False,
            "ignored": [number for number in ENDING if signal.getsignal(number) is signal.SIG_IGN],
            "core_limit": resource.getrlimit(resource.RLIMIT_CORE),
            "descriptors": list(descriptors),
        } | options
        prctl = ctypes.CDLL(None).prctl
        with self._one_at_a_time:
            self._channel = self._channel or start_server()
            prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
            try:
                socket.send_fds(self._channel, [json.dumps(request).encode()], list(descriptors.values()))
                return int(self._channel.recv(REQUEST_BYTES_MAX))
            finally:
                prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)


def begin() -> None:
    """Fork the Yakujo processes that this process starts from now on."""
    if sys.platform == "linux":
        server = ForkServer()
        redirect_subprocess(server)
        redirect_multiprocessing(server)


def redirect_subprocess(server: ForkServer) -> None:
    """Have `subprocess` and asyncio start Yakujo's commands through `server`, and all others as usual."""
    as_usual = subprocess.Popen._execute_child
    signature = inspect.signature(as_usual)

    def execute(started: Any, *arguments: Any) -> None:
        given = signature.bind(started, *arguments).arguments
        environment = dict(os.environ if given["env"] is None else given["env"])
        if not find_prefix(given["args"]) or not can_fork(environment) or given["preexec_fn"]:
            as_usual(started, *arguments)
            return
        ends = [given[name] for name in STREAMS]
        streams = {number: number if end == -1 else end for number, end in enumerate(ends)}
        started.pid = server.fork(
            given["args"],
            streams | {each: each for each in given["pass_fds"]},
            environment=environment,
            folder=str(Path(given["cwd"] or ".").absolute()),
            is_session=given["start_new_session"],
        )
        started._child_created = True
        started._close_pipe_fds(*(given[name] for name in PIPES))

    subprocess.Popen._execute_child = execute


def redirect_multiprocessing(server: ForkServer) -> None:
    """Have `multiprocessing` spawn its workers through `server`."""
    as_usual = multiprocessing.util.spawnv_passfds

    def spawn(path: Any, command: Sequence[Any], descriptors: Sequence[int]) -> int:
        if command[-1] != POOL_WORKER or not can_fork(os.environ):
            return as_usual(path, command, descriptors)
        return server.fork(command, {each: each for each in (0, 1, 2, *descriptors)})

    multiprocessing.util.spawnv_passfds = spawn


def find_prefix(command: Any) -> tuple[str, ...]:
    """Return the key of MODULES with which a command begins; empty if there is none."""
    words = tuple(map(os.fspath, command)) if isinstance(command, list | tuple) else ()
    return next((prefix for prefix in MODULES if words[: len(prefix)] == prefix), ())


def can_fork(environment: Mapping[str, str]) -> bool:
    """Return whether a process with these variables would run the code that the server has imported."""
    is_same = select_python_variables(environment) == select_python_variables(FIRST_ENVIRONMENT)
    return is_same and not environment.get("YAKUJO_TESTS_COLD")


def select_python_variables(environment: Mapping[str, str]) -> dict[str, object]:
    """Return the variables that decide which code runs. A node adds its own folder for its children."""
    paths = [path for path in list_python_paths(environment) if path not in (ROOT, CHILD_CLOCK)]
    found = {name: value for name, value in environment.items() if name.startswith(("PYTHON", "LD_"))}
    return {**found, "PYTHONPATH": paths, "PYTHONHASHSEED": None}


def list_python_paths(environment: Mapping[str, str]) -> list[str]:
    """Return the folders in PYTHONPATH."""
    return [path for path in environment.get("PYTHONPATH", "").split(os.pathsep) if path]


def add_child_clock(environment: Mapping[str, str]) -> dict[str, str]:
    """Return an environment in which Python loads child_clock/sitecustomize.py, unless it has its own."""
    paths = dict.fromkeys([*list_python_paths(environment), CHILD_CLOCK])
    return {**environment, "PYTHONPATH": os.pathsep.join(paths)}


def start_server() -> socket.socket:
    """Start the process that imports everything once. It ends with this one."""
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with theirs:
        number = theirs.fileno()
        command = [sys.executable, "-P", __file__, str(number), PADDING]
        environment = add_child_clock(os.environ)
        _servers.append(subprocess.Popen(command, pass_fds=[number], start_new_session=True, env=environment))
        _servers[-1]._child_created = False  # nobody waits for it, so Popen must not warn that it still runs
    return ours


def main() -> None:
    """Import everything, then run each requested command in a forked process."""
    exit_codes: list[int] = []
    atexit.register(skip_teardown, exit_codes)  # registered first, so it runs last
    preload()
    command = serve(socket.socket(fileno=int(sys.argv[1])))
    while MODULES.get(find_prefix(command)) not in NODE_CHILDREN:
        ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        if os.fork():
            theirs.close()
            redirect_subprocess(ForkServer(ours))
            break
        ours.close()  # a process can only adopt its descendants, so the new one gets a server of its own
        os.setsid()
        set_command_line([sys.executable, __file__])
        command = serve(theirs)
    try:
        run_command(command)
    except SystemExit as end:
        if isinstance(end.code, int | None):
            exit_codes.append(end.code or 0)
        raise
    exit_codes.append(0)


def preload() -> None:
    """Import all commands and children, and fill the caches of the most used shipped files."""
    gc.disable()
    for module in MODULES.values():
        import_module(module)
    import_module("node.cli").put_together()
    dictionary = import_module("adapters.formats.fix.dictionary")
    dictionary.load(dictionary.get_installed_path())
    for folder in ("fix44", "delimited", "iso20022"):
        for path in Path(ROOT, "mappings", folder).glob("*.toml"):
            import_module("node.pipeline.clients.client")._loaded(path, None)
    gc.freeze()
    gc.unfreeze = lambda: None  # a stopping node would scan, and so copy, all that it shares with this one


def skip_teardown(exit_codes: Sequence[int]) -> None:
    """Exit after the threads and all other exit handlers: freeing each object would take two seconds."""
    if exit_codes:
        with suppress(OSError, ValueError):  # the usual teardown deals with a broken or closed stream
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(exit_codes[0])


def serve(channel: socket.socket) -> list[str]:
    """Fork a process for each request, until the requester ends. Returns only in those, with its command."""
    while True:
        message, descriptors = b"", []
        with suppress(ConnectionError):  # the requester was killed before it read the last answer
            message, descriptors, _, _ = socket.recv_fds(channel, REQUEST_BYTES_MAX, DESCRIPTORS_MAX)
        if not message:
            os._exit(0)
        read, write = os.pipe()
        if not (between := os.fork()):
            if new := os.fork():
                os.write(write, str(new).encode())
                os._exit(0)
            channel.detach()
            request = json.loads(message)
            inherit_descriptors(dict(zip(request["descriptors"], descriptors, strict=True)))
            inherit_state(request)
            return request["command"]
        os.waitpid(between, 0)
        with suppress(ConnectionError):  # the requester was killed as it waited
            channel.send(os.read(read, REQUEST_BYTES_MAX))
        for each in (read, write, *descriptors):
            os.close(each)


def inherit_descriptors(descriptors: Mapping[int, int]) -> None:
    """Give each descriptor its number, close all others, and reopen the standard streams."""
    above = {number: fcntl(each, F_DUPFD, max(descriptors) + 1) for number, each in descriptors.items()}
    for number, descriptor in above.items():
        os.dup2(descriptor, number)
    for last, following in pairwise([*sorted(descriptors), os.sysconf("SC_OPEN_MAX")]):
        os.closerange(last + 1, following)
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        old, mode, buffering = getattr(sys, name), "w" if number else "r", 1 if name == "stderr" else -1
        setattr(sys, name, os.fdopen(number, mode, buffering, old.encoding, old.errors, "\n", closefd=False))
    sys.__stdin__, sys.__stdout__, sys.__stderr__ = sys.stdin, sys.stdout, sys.stderr


def inherit_state(request: Mapping[str, Any]) -> None:
    """Take over the state that a new process inherits from its starter."""
    if request["is_session"]:
        os.setsid()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in request["ignored"]:
        signal.signal(number, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_CORE, request["core_limit"])
    os.environ.clear()
    os.environ.update(request["environment"])
    os.chdir(request["folder"])
    random.seed()
    gc.enable()
    set_command_line(request["command"])


def set_command_line(command: Sequence[str]) -> None:
    """Show this command in process lists, by overwriting the original one in memory."""
    fields = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    first, end = (int(field) for field in fields[45:47])
    shown = os.fsencode("\0".join(command))[: end - first - 1]
    ctypes.memmove(first, shown.ljust(end - first, b"\0"), end - first)


def run_command(command: Sequence[str]) -> None:
    """Run a command's code as the main module."""
    if prefix := find_prefix(command):
        spec = find_spec(MODULES[prefix])
        code, sys.argv = spec.loader.get_code(spec.name), [prefix[-1], *command[len(prefix) :]]
        sys.modules["__main__"] = module = module_from_spec(spec)
        module.__name__, names = "__main__", vars(module)
    else:
        code, sys.argv, names = command[-2], ["-c", POOL_WORKER], {}
    exec(code, names)  # noqa: S102 - what the interpreter would run for this command


if __name__ == "__main__":
    main()
