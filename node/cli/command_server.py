"""The command server: it runs read-only commands in copies of a process that has imported their code.

`yakujo run` forks it before it reads a setting or key, or starts a thread. It keeps nothing of the node:
each command reads settings and store afresh. The client is node.core.base.command_client.

Each copy gets the caller's terminal, folder and environment, so output, exit codes, Ctrl-C and Ctrl-Z work as
usual. A command runs by itself instead, with the same result, if:

- it writes a file, as --save and --snapshot do;
- its user or groups are not the node's, which includes root;
- it comes from another installation, or has other PYTHON* or LD_* variables, nice value or resource limits;
- the node's sandbox hides a file that the settings name, or a process that `status` lists;
- eight commands are running, or the server does not answer within 2 seconds;
- the node is starting, or the server has ended, which is logged as `command_server_unavailable`.

The server ends at the first command after its code has changed on disk, so an upgrade never mixes two
releases. A command that it has taken never runs twice. It finishes even if the node stops, unless systemd
kills it: the caller then warns of incomplete output, and exits with 2.
"""

import asyncio
import gc
import os
import select
import signal
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache, partial
from pathlib import Path

import structlog

from adapters.crash_report import describe_error
from node.cli import build_cli_for
from node.cli.forked_process import detach_process, fork_process
from node.cli.loaded_code import CodeChangedError, LoadedCode
from node.cli.served_command import serve_request
from node.core.base import command_protocol as protocol
from node.reporting.inspection.processes import COMMAND_SERVER_TITLE

COMMANDS_MAX = 8  # at once; further ones run by themselves
_REAP_SECONDS = 0.2
_END_SECONDS = 1.0

log = structlog.get_logger(__name__)


@contextmanager
def run_command_server() -> Iterator[Callable[[Path], None]]:
    """Fork the server, which ends with the block or with this process. No failure of it reaches the node.

    Yields the function that opens the server's socket in a data folder. The node calls it from its event
    loop once it has locked that folder, so that a refused second start leaves the first one's socket alone.
    """
    if not protocol.is_plain_start() or threading.active_count() > 1:  # a fork would copy a thread's locks
        yield lambda _: None
        return
    try:
        server = _ServerHandle()
    except OSError as error:
        reason = str(error)
        yield lambda _: log.warning("command_server_unavailable", reason=reason)
        return
    try:
        yield server.listen
    finally:
        server.end()


class _ServerHandle:
    """The node's end of its command server."""

    def __init__(self) -> None:
        self._channel, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._is_listening = False
        with theirs:
            self._pid = fork_process(partial(_run_server, theirs))

    def listen(self, data_folder: Path) -> None:
        """Open the socket, in place of one that a crash has left, and pass it to the server."""
        if self._is_listening:  # a node is ready again after a takeover
            return
        self._is_listening = True
        try:
            with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
                self._pass_socket(listener, data_folder)
        except OSError as error:
            self._give_up(data_folder, str(error))
        else:
            asyncio.get_running_loop().add_reader(self._channel, self._give_up, data_folder, "it was killed")

    def _pass_socket(self, listener: socket.socket, data_folder: Path) -> None:
        folder = os.open(data_folder, os.O_PATH | os.O_DIRECTORY)
        try:
            address = Path(protocol.locate_socket(folder))
            address.unlink(missing_ok=True)
            listener.bind(str(address))
            address.chmod(0o600)
            listener.listen()
            protocol.send_message(self._channel, None, [listener.fileno(), folder])
        finally:
            os.close(folder)

    def _give_up(self, data_folder: Path, reason: str) -> None:
        """Log why commands run by themselves from now on. The server's own reason, if any, comes first."""
        asyncio.get_running_loop().remove_reader(self._channel)
        self._channel.setblocking(False)  # noqa: FBT003 - it takes no keyword
        with suppress(OSError):
            reason, _ = protocol.receive_message(self._channel)
        with suppress(OSError):
            self._channel.shutdown(socket.SHUT_WR)  # a server that never got its socket ends
            (data_folder / protocol.SOCKET_FILE).unlink()
        log.warning("command_server_unavailable", reason=reason)

    def end(self) -> None:
        """Let the server remove its socket, and kill it if it takes too long."""
        with self._channel, suppress(OSError):
            self._channel.shutdown(socket.SHUT_WR)
            if not select.select([self._channel], [], [], _END_SECONDS)[0]:
                os.kill(self._pid, signal.SIGKILL)
            os.waitpid(self._pid, os.WNOHANG)  # never wait: the server may hang in a broken file system


def _run_server(node: socket.socket) -> int:
    """Serve commands until the node ends. If the server must end sooner, tell the node why."""
    try:
        process = protocol.describe_process()
        detach_process(COMMAND_SERVER_TITLE, kept=node.fileno())
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # if it is ignored, no exit status can be read
        code = LoadedCode()
        _, (listener, folder) = protocol.receive_message(node, 2)
        with _remove_socket_afterwards(folder):
            _CommandServer(process, code).serve(socket.socket(fileno=listener), node)
    except CodeChangedError:
        protocol.send_message(node, "the installation has changed: restart the node")
    except Exception as error:  # noqa: BLE001 - the node logs it
        protocol.send_message(node, describe_error(error))
    return 0


@contextmanager
def _remove_socket_afterwards(folder: int) -> Iterator[None]:
    address = Path(protocol.locate_socket(folder))
    own = os.fstat(os.open(address, os.O_PATH))  # kept open, so that no other file gets its inode
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        yield
    finally:
        with suppress(OSError):
            if os.path.samestat(own, address.stat()):  # a restarted node may have opened its own by now
                address.unlink()


class _CommandServer:
    """Accepts requests, and forks a process for each. process: as `describe_process` gave it at the start."""

    def __init__(self, process: str, code: LoadedCode) -> None:
        self._process, self._code = process, code
        self._build_cli = cache(lambda name: build_cli_for(name.split()))
        self._running = set[int]()

    def serve(self, listener: socket.socket, node: socket.socket) -> None:
        """Serve until the node closes its channel. Commands that still run then finish alone."""
        while True:
            ready, _, _ = select.select([listener, node], [], [], _REAP_SECONDS if self._running else None)
            self._running = {pid for pid in self._running if not os.waitpid(pid, os.WNOHANG)[0]}
            if node in ready:
                return
            if listener in ready:
                with listener.accept()[0] as client, suppress(OSError, ValueError):  # it runs by itself
                    self._take_request(client)

    def _take_request(self, client: socket.socket) -> None:
        if len(self._running) >= COMMANDS_MAX or not protocol.is_own_user(client):
            return
        client.settimeout(protocol.HANDSHAKE_SECONDS)
        request, _ = protocol.receive_message(client)
        if request["process"] != self._process:
            self._code.check()  # after an upgrade no client is served again, so the server may as well end
            return
        with self._code.guard_imports():
            commands = self._build_cli(request["name"])
        gc.freeze()  # a collection in the command would touch, and so copy, every shared page
        self._running.add(fork_process(partial(serve_request, client, request, commands)))
