"""A demo service provider: a daemon and its nats-server, on free local ports.

    provider.start() ... provider.kill(ProviderProcess.LEDGER) ... provider.end()

Each daemon is the process that an operator would run. Only processes started here are stopped, each by its
process id.
"""

import asyncio
import json
import os
import signal
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

import psutil

from adapters.durable_files import make_folder
from adapters.orphaned_process import stop_orphan
from node.consortium.setup.node_folder import NODE_FILE, write_client, write_toml_data
from node.consortium.setup.settings import ClientSettings, NodeSettings, load_settings
from node.trials.demo.errors import DemoError
from node.trials.demo.program import YakujoProgram, current_program

END_SECONDS: Final = 30.0


class ProviderProcess(StrEnum):
    """The kinds of process of a demo provider that a drill can kill or signal."""

    DAEMON = "daemon"
    LEDGER = "nats-server"
    FIX = "FIX engine"
    JUDGE = "match worker"
    READER = "parse worker"


_CHILDREN: Final = {
    ProviderProcess.FIX: "adapters.links.fix.engine",
    ProviderProcess.JUDGE: "node.pipeline.match_workers.match_worker",
    ProviderProcess.READER: "node.pipeline.inbound.parse_worker",
}
"""The module that each kind of child process of the daemon runs."""


@dataclass(eq=False)
class DemoProvider:
    """One service provider of the demo or a drill: its folder, ports and daemon process.

    fix_port, mqtt_port, api_port: for its clients. page_port: for users. ledger_port: the first of three.
    sftp_port: 0 unless a client uses SFTP. environment: extra variables for its daemon. program: the release
    that it runs.
    """

    sp: str
    folder: Path
    fix_port: int
    mqtt_port: int = 0
    api_port: int = 0
    page_port: int = 0
    ledger_port: int = 0
    sftp_port: int = 0
    environment: dict[str, str] = field(default_factory=dict[str, str])
    program: YakujoProgram = field(default_factory=current_program, repr=False)
    _process: asyncio.subprocess.Process | None = None

    @property
    def settings(self) -> NodeSettings:
        """The node's settings, as its files have them now."""
        return load_settings(self.folder / NODE_FILE)

    @contextmanager
    def editing(self, file: str | Path = NODE_FILE) -> Iterator[dict[str, Any]]:
        """Yield the tables of one of the node's TOML files, and write them back afterwards."""
        tables = tomllib.loads((self.folder / file).read_text(encoding="utf-8"))
        yield tables
        write_toml_data(self.folder / file, tables)

    def write_client(self, settings: Mapping[str, Any]) -> None:
        """Write a client's settings file, with this release's defaults, and create its folders."""
        write_client(self.folder / "clients", client := ClientSettings.model_validate(settings))
        for folder in client.link.named_folders:
            make_folder(folder)

    @property
    def data(self) -> Path:
        """The node's data directory, which holds only what the node wrote."""
        return self.folder / "data"

    @property
    def store(self) -> Path:
        """The path of the node's database."""
        return self.data / "yakujo.db"

    @property
    def log(self) -> Path:
        """The path of the daemon's log file."""
        return self.folder / "yakujo.log"

    def read_log(self, offset: int = 0) -> Iterator[dict[str, Any]]:
        """Yield the events in the log from a byte offset on; a line of plain text becomes a `reason`."""
        for line in self.log.read_bytes()[offset:].strip().splitlines():
            try:
                yield dict(json.loads(line))
            except (ValueError, TypeError):
                yield {"reason": line.decode(errors="replace")}

    def read_exit_reason(self) -> str:
        """Return why the daemon exited, from the last line of its log."""
        *_, last = {"reason": "its log is empty"}, *self.read_log()
        return str(last.get("reason", last))

    def client_folder(self, client: str, box: str) -> Path:
        """Return a file client's "in", "out", "error" or "archive" folder."""
        return self.folder / client / box

    def token_file(self, client: str) -> Path:
        """Return the path of the file with an API client's bearer token."""
        return self.folder / f"{client}.token"

    def ssh_key_file(self, holder: str) -> Path:
        """Return the path of the private SSH key of a client, or of the "host"."""
        return self.folder / f"{holder}.ssh.key"

    async def start(self) -> None:
        """Start the daemon."""
        self._process = await self.program.start(self.folder, self.log, self.environment)

    @property
    def pid(self) -> int | None:
        """The daemon's process id; None where it does not run."""
        return self._process.pid if self._process is not None and self.code is None else None

    @property
    def code(self) -> int | None:
        """The exit code of a daemon that has exited by itself; None if it runs or was not started."""
        return self._process.returncode if self._process is not None else None

    def check(self) -> None:
        """Raise DemoError if the daemon has exited by itself."""
        if (code := self.code) is not None:
            reason = self.read_exit_reason()[:500]
            raise DemoError(f"the daemon of {self.sp} exited with code {code}: {reason} (see {self.log})")

    async def kill(self, part: ProviderProcess) -> None:
        """kill -9 one process of this provider; a daemon stays dead until `start`."""
        self.signal(part, signal.SIGKILL)
        if part is ProviderProcess.DAEMON and self._process is not None:
            await self._process.wait()
            self._process = None

    def signal(self, part: ProviderProcess, number: signal.Signals) -> None:
        """Send a signal to one process of this provider. Raises DemoError where there is none."""
        if (pid := self.find_pid(part)) is None:
            raise DemoError(f"{self.sp} has no running {part}")
        with suppress(ProcessLookupError):
            os.kill(pid, number)

    async def end(self) -> None:
        """Stop the daemon and its children, and any nats-server orphaned by a killed daemon."""
        process = self._process
        if process is not None and process.returncode is None:
            with suppress(ProcessLookupError):
                process.terminate()
            try:
                async with asyncio.timeout(END_SECONDS):
                    await process.wait()
            except TimeoutError:
                process.kill()
                await process.wait()
        self._process = None
        for folder in (self.data / "nats", self.data / "mqtt" / "broker"):
            await stop_orphan(folder / "nats.pid", str(folder / "nats.conf"), END_SECONDS)

    def find_pid(self, part: ProviderProcess) -> int | None:
        """Find a process by its command line, since a pid file may name an unrelated process by now."""
        daemon = self._process.pid if self._process is not None else None
        if part is ProviderProcess.DAEMON and daemon is not None:
            return daemon
        configuration = str(self.data / "nats" / "nats.conf")
        for process in psutil.process_iter(["ppid", "cmdline"]):
            command, parent = " ".join(process.info["cmdline"] or ()), process.info["ppid"]
            is_server = part is ProviderProcess.LEDGER and configuration in command
            is_child = part in _CHILDREN and parent == daemon and _CHILDREN[part] in command
            if is_server or is_child:
                return process.pid
        return None
