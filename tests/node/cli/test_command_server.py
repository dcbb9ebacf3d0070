"""A running node answers read-only commands as they would answer themselves, or leaves them alone."""

import fcntl
import json
import os
import pty
import re
import signal
import socket
import subprocess
import sys
import termios
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import psutil
import pytest
import typer
from scenes.nodes.running_node import YAKUJO, Daemon, as_data, free_ports, until, yakujo

from node.cli import put_together
from node.cli.command_server import COMMANDS_MAX
from node.core.base.served_commands import SERVED_COMMANDS, parse_served_command

pytestmark = [
    pytest.mark.xdist_group("command server"),
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a command server"),
]
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can change groups and mounts")

TRADE = "A20261120-1"
BY_ITSELF = 99
PROGRAM = f"""#!{sys.executable}
import os, sys
from node.__main__ import main
import library

class ExitAtImport:
    def find_spec(self, name, *_):
        if name == "node.cli":
            os._exit({BY_ITSELF})

if sys.argv[1] != "run":
    sys.meta_path.insert(0, ExitAtImport())
main()
"""
"""A `yakujo` that exits with BY_ITSELF where it would run a command itself."""


@dataclass
class ServingNode:
    """A node that PROGRAM runs, and the commands that PROGRAM hands to it."""

    daemon: Daemon

    @property
    def folder(self) -> Path:
        """The node's folder."""
        return self.daemon.folder

    @property
    def socket(self) -> Path:
        """The path of the server's socket."""
        return self.folder / "data" / "commands.sock"

    @property
    def server(self) -> psutil.Process:
        """The command server, found by its name in `ps`."""
        children = psutil.Process(self.daemon.process.pid).children()
        [found] = [one for one in children if one.cmdline()[:1] == ["yakujo command server"]]
        return found

    def start(self, *arguments, prefix=(), variables=(), **options) -> subprocess.Popen:
        """Start a client. prefix: a program such as `nice`. options: those of Popen."""
        defaults = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        environment = {**os.environ, "YAKUJO_FOLDER": str(self.folder), **dict(variables)}
        command = [*prefix, *self.daemon.program, *arguments]
        return subprocess.Popen(command, env=environment, **defaults | options)

    def run(self, *arguments, **options) -> tuple[int, bytes, bytes]:
        """Return a client's exit code, output and errors."""
        with self.start(*arguments, **options) as client:
            output, errors = client.communicate()
        return client.returncode, output, errors

    @contextmanager
    def block_command(self, **options):
        """Yield a client whose output pipe is full, the process that runs its command, and the pipe."""
        before = self.server.children(recursive=True)
        reading, writing = os.pipe()
        os.write(writing, b" " * fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ))
        pipe_name = Path(f"/proc/self/fd/{writing}").readlink()
        client = self.start("trade", "list", "--json", stdout=writing, process_group=0, **options)
        os.close(writing)

        def find_command():
            for one in set(self.server.children(recursive=True)).difference(before):
                with suppress(OSError):
                    is_ready = Path(f"/proc/{one.pid}/oom_score_adj").read_text() == "1000\n"
                    if is_ready and Path(f"/proc/{one.pid}/fd/1").readlink() == pipe_name:
                        return one
            return None

        with client, os.fdopen(reading, "rb") as pipe:
            try:
                until(lambda: find_command() and is_forwarding(client))
                yield client, find_command(), pipe
            finally:
                client.kill()


def is_forwarding(client: subprocess.Popen) -> bool:
    caught = Path(f"/proc/{client.pid}/status").read_text().partition("SigCgt:")[2].split()[0]
    return bool(int(caught, 16) >> (signal.SIGTSTP - 1) & 1)


def has_ended(process: psutil.Process) -> bool:
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def make_node(top: Path) -> ServingNode:
    folder = top / ("a path too long for the address of a socket " * 2).replace(" ", "-") / "node"
    folder.parent.mkdir()
    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0
    settings = re.sub(r"(?m)^scrub_at = .*\n", "", (folder / "node.toml").read_text())
    (folder / "node.toml").write_text(f"scrub_at = 00:00:00\n{settings}")  # so it scrubs at any start
    (top / "library.py").write_text("VERSION = 1\n")
    (top / "yakujo").write_text(PROGRAM)
    (top / "yakujo").chmod(0o755)
    variables = {"NODE_SECRET": "hunter2", "COLUMNS": "33", "LC_MESSAGES": "ja_JP.UTF-8"}
    return ServingNode(Daemon(folder, variables, (str(top / "yakujo"),)))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A running node with one agreed trade."""
    node = make_node(tmp_path_factory.mktemp("served"))
    with node.daemon:
        node.daemon.drop("broker-files", node.folder / "samples" / "report.fix")
        node.daemon.drop("manager-cp932", node.folder / "samples" / "allocations.csv")
        until(lambda: as_data("trade", "list", node.folder, "--status", "MAGR") and node.socket.exists())
        yield node


def test_the_served_options_are_those_of_the_commands():
    root = typer.main.get_command(put_together())
    for name, listed in SERVED_COMMANDS.items():
        command = root
        for word in name.split():
            command = command.commands[word]
        arguments = [one.metavar for one in command.params if one.param_type_name == "argument"]
        options = {
            option if one.is_flag else f"{option}="
            for one in command.params
            if one.param_type_name == "option"
            for option in (*one.opts, *one.secondary_opts)
        }
        assert [word for word in listed if word not in options] == arguments


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("status", ("status", ".")),
        ("trade list --limit 5 sp1 --status=MAGR", ("trade list", "sp1")),
        ("trade explain sp2 --institution sp3 sp1", ("trade explain", "sp1")),
        ("trade explain sp2", ("trade explain", ".")),
        ("trade history A1 --save out", None),
        ("network members --snapshot=file", None),
        ("trade breaks", None),
        ("status --help", None),
        ("reload", None),
        ("", None),
    ],
)
def test_only_listed_commands_and_options_are_handed_over(typed, expected, monkeypatch):
    monkeypatch.delenv("YAKUJO_FOLDER", raising=False)
    assert parse_served_command(typed.split()) == expected


@pytest.mark.parametrize(
    ("arguments", "variables", "code"),
    [
        (("trade", "list"), {}, 0),
        (("trade", "list", "node/node.toml", "--json"), {}, 0),
        (("trade", "list", "--limit", "0"), {}, 2),
        (("trade", "explain", TRADE, "node"), {"LANG": "ja_JP.UTF-8", "LC_ALL": "", "COLUMNS": "40"}, 0),
        (("trade", "explain", TRADE), {"FORCE_COLOR": "1", "TERM": "xterm", "TZ": "America/Lima"}, 0),
        (("trade", "explain", os.fsdecode(b"unknown\xff")), {}, 2),
        (("client", "rejections"), {}, 0),
    ],
)
def test_output_and_exit_code_equal_those_of_the_command_itself(node, arguments, variables, code):
    served = node.run(*arguments, variables=variables, cwd=node.folder.parent)
    environment = {**os.environ, "YAKUJO_FOLDER": str(node.folder), **variables}
    own = subprocess.run(
        [YAKUJO, *arguments], env=environment, cwd=node.folder.parent, capture_output=True, check=False
    )
    errors = re.sub(rb"python -m \S+", b"yakujo", own.stderr)  # the name under the tests' fork server
    assert served == (code, own.stdout, errors)
    assert own.returncode == code


def test_a_terminal_gets_its_width_and_colours(node):
    screen, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (24, 70))
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
    variables = {"TERM": "xterm", "COLUMNS": "", "NO_COLOR": ""}
    assert node.run("trade", "list", variables=variables, **streams)[0] == 0
    coloured = os.read(screen, 10_000)
    assert node.run("trade", "list", variables=variables | {"NO_COLOR": "1"}, **streams)[0] == 0
    plain = os.read(screen, 10_000)
    os.close(screen)
    os.close(terminal)
    assert (b"\x1b[32m" in coloured, b"\x1b[32m" in plain) == (True, False)
    assert 40 < max(map(len, plain.decode().splitlines())) <= 70


def test_status_names_the_server_and_no_served_command(node):
    _, output, _ = node.run("status", "--json")
    listed = {one["name"]: one["pid"] for one in json.loads(output)["processes"]}
    assert listed["command server"] == node.server.pid
    assert listed.keys() <= {"writer", "command server", "nats-server", "page"}


def test_the_server_keeps_nothing_of_the_node(node):
    server = node.server
    opened = {str(entry.readlink()) for entry in Path(f"/proc/{server.pid}/fd").iterdir()}
    files = {name for name in opened if not name.startswith("socket:")}
    assert files == {os.devnull, str(node.socket.parent), str(node.socket)}
    assert (server.num_threads(), server.environ(), node.socket.stat().st_mode & 0o777) == (1, {}, 0o600)


def test_the_servers_memory_has_no_secret_of_the_node(node):
    def has_secret(pid):
        with Path(f"/proc/{pid}/mem").open("rb", buffering=0) as memory:
            for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
                addresses, mode, *_ = line.split()
                start, end = (int(address, 16) for address in addresses.split("-"))
                if mode.startswith("rw") and secret in os.pread(memory.fileno(), end - start, start):
                    return True
        return False

    secret = (node.folder / "keys" / "cluster.secret").read_bytes().strip()
    assert (has_secret(node.daemon.process.pid), has_secret(node.server.pid)) == (True, False)


def test_a_command_has_its_callers_folder_and_umask(node, tmp_path):
    with node.block_command(cwd=tmp_path, umask=0o027) as (_, command, _):
        assert command.cwd() == str(tmp_path)
        assert "Umask:\t0027" in Path(f"/proc/{command.pid}/status").read_text()


def test_a_closed_pipe_and_a_full_disk_end_the_command_as_usual(node):
    with node.block_command() as (client, _, pipe):
        pipe.close()
        assert client.wait() in {1, 120}  # Typer's code and Python's, by when the output is flushed
        assert b"Traceback" not in client.stderr.read()
    with Path("/dev/full").open("wb") as full:
        code, _, errors = node.run("trade", "list", "--json", stdout=full)
    assert (code in {2, 120}, b"No space" in errors or b"full" in errors) == (True, True)


def test_ctrl_c_interrupts_the_command(node):
    """The command waits for a file that is a pipe, as it would for a share that hangs."""
    hanging = node.folder / "data" / "scrub.json"
    until(hanging.exists)
    kept = hanging.rename(hanging.with_suffix(".kept"))
    os.mkfifo(hanging)
    with node.start("status") as client, hanging.open("wb"):
        kept.rename(hanging)
        until(lambda: is_forwarding(client))
        client.send_signal(signal.SIGINT)
        assert (client.communicate()[0], client.returncode) == (b"", 130)


def test_ctrl_z_stops_the_command_until_it_is_continued(node):
    with node.block_command() as (client, command, pipe):
        client.send_signal(signal.SIGTSTP)
        until(lambda: command.status() == psutil.Process(client.pid).status() == psutil.STATUS_STOPPED)
        client.send_signal(signal.SIGCONT)
        assert (len(json.loads(pipe.read())), client.wait()) == (1, 0)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_client_and_command_die_together(node, number):
    with node.block_command() as (client, command, _):
        client.send_signal(number)
        assert client.wait() == -number
        until(lambda: has_ended(command))
    with node.block_command() as (client, command, _):
        command.send_signal(number)
        assert client.wait() == -number


def test_a_lost_command_is_an_error_and_never_runs_again(node):
    with node.block_command() as (client, command, _):
        command.parent().kill()
        assert client.wait() == 2
        assert b"the output may be\nincomplete" in client.stderr.read()
        until(lambda: has_ended(command))


def test_a_stopped_server_is_not_waited_for(node):
    node.server.suspend()
    try:
        assert node.run("trade", "list") == (BY_ITSELF, b"", b"")  # the pipes have closed, too
    finally:
        node.server.resume()
    assert node.run("trade", "list")[0] == 0


def test_commands_beyond_the_limit_run_by_themselves(node):
    until(lambda: not node.server.children())
    with ExitStack() as stack:
        for _ in range(COMMANDS_MAX):
            stack.enter_context(node.block_command())
        assert node.run("trade", "list")[0] == BY_ITSELF
    until(lambda: not node.server.children())


@pytest.mark.parametrize(
    "options",
    [
        {"variables": {"PYTHONIOENCODING": "cp932"}},
        {"variables": {"PYTHONPATH": "/elsewhere"}},
        {"variables": {"FAKETIME": "+1d"}},
        {"variables": {"LONG": "x" * 100_000, "LONGER": "x" * 100_000}},
        {"prefix": ("nice",)},
        {"prefix": ("sh", "-c", 'exec "$@" <&-', "sh")},
        pytest.param({"extra_groups": [12345]}, marks=needs_root),
        pytest.param({"group": 12345}, marks=needs_root),
    ],
    ids=["encoding", "path", "clock", "environment", "nice", "closed stream", "groups", "group"],
)
def test_a_process_that_differs_runs_its_command_itself(node, options):
    assert node.run("trade", "list", **options)[0] == BY_ITSELF


@needs_root
def test_another_view_of_the_files_is_served_only_if_the_nodes_files_are_the_same(node, tmp_path):
    def run_with_hidden(folder):
        script = 'mount -t tmpfs none "$0" && exec "$@"'
        return node.run("trade", "list", prefix=("unshare", "--mount", "sh", "-c", script, str(folder)))[0]

    if subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
        pytest.skip("this machine allows no mount namespace")
    assert run_with_hidden(tmp_path) == 0
    assert run_with_hidden(node.folder / "clients") == BY_ITSELF
    assert run_with_hidden(node.folder / "exchange") == BY_ITSELF


def test_a_refused_second_start_leaves_the_server_alone(node):
    assert node.run("run", str(node.folder))[0] == 2
    assert node.run("trade", "list")[0] == 0


def test_a_server_ends_with_its_node_and_with_its_installation(tmp_path):
    node = make_node(tmp_path)
    with node.daemon:
        until(node.socket.exists)
        server = node.server
        with node.block_command() as (client, _, pipe):
            node.daemon.kill()
            until(lambda: has_ended(server))
            assert not node.socket.exists()
            with socket.socket(socket.AF_UNIX) as stale:  # as after a power cut
                stale.bind(str(tmp_path / "s"))
            (tmp_path / "s").rename(node.socket)
            assert node.run("trade", "list")[0] == BY_ITSELF
            node.daemon.start()
            node.daemon.wait_until_it_runs()
            assert (json.loads(pipe.read()), client.wait()) == ([], 0)

        until(lambda: node.run("trade", "list")[0] == 0)
        server, library = node.server, tmp_path / "library.py"
        before = library.stat()
        library.write_text("VERSION = 2\n")
        os.utime(library, ns=(before.st_atime_ns, before.st_mtime_ns))
        assert node.run("trade", "list")[0] == BY_ITSELF
        until(lambda: has_ended(server) and "the installation has changed" in node.daemon.logged())
        assert as_data("status", node.folder)["running"]
    assert (node.daemon.process.returncode, node.socket.exists()) == (0, False)


def test_a_node_runs_in_a_folder_that_cannot_hold_the_socket(tmp_path):
    node = make_node(tmp_path)
    node.socket.mkdir(mode=0o700, parents=True)
    node.socket.parent.chmod(0o700)
    with node.daemon:
        until(lambda: "command_server_unavailable" in node.daemon.logged())
        assert node.run("status")[0] == BY_ITSELF
        assert as_data("status", node.folder)["running"]
    assert node.daemon.process.returncode == 0
