"""List the processes of a running node, named by role."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

import psutil

from adapters.catalog import LINKS
from adapters.openpgp.gpg import HOME_PREFIX
from node.core.base.output_model import OutputModel

WRITER: Final = "writer"
MATCH_WORKER: Final = "judge"
COMMAND_SERVER_TITLE: Final = "yakujo command server"
SERVED_COMMAND_TITLE: Final = "yakujo served command"
KINDS: Final = {
    COMMAND_SERVER_TITLE: "command server",
    "node.pipeline.match_workers.match_worker": MATCH_WORKER,
    "node.pipeline.inbound.parse_worker": "reader",
    "node.web.page.server": "page",
    "node.web.api.query_worker": "statistics",
    **{word: name for row in LINKS.values() for word, name in row.settings.processes.items()},
    HOME_PREFIX: "OpenPGP",
    "nats-server": "nats-server",
}
"""The role of a node's child process, by a substring of its command line."""


class NodeProcess(OutputModel):
    """A process of a running node, with its role and resident memory."""

    name: str
    pid: int
    memory_bytes: int


def classify_process(command: Sequence[str]) -> str:
    """Return the role of a node's child process, from its command line."""
    line = " ".join(command)
    return next((kind for word, kind in KINDS.items() if word in line), "helper")


def format_process_name(kind: str, number: int) -> str:
    """Name the nth process of a role. The first has no number, unless it is a match worker."""
    return kind if number == 1 and kind != MATCH_WORKER else f"{kind} {number}"


def list_processes(pid: int) -> Iterator[NodeProcess]:
    """Yield the daemon with this pid (the writer), then its child processes, without served commands."""
    seen = Counter[str]()
    with suppress(psutil.Error):  # the node is stopping
        daemon = psutil.Process(pid)
        for process in (daemon, *daemon.children(recursive=True)):
            with suppress(psutil.Error):
                if _is_served_command(process):
                    continue
                kind = WRITER if process is daemon else classify_process(process.cmdline())
                seen[kind] += 1
                memory = process.memory_info().rss
                yield NodeProcess(
                    name=format_process_name(kind, seen[kind]), pid=process.pid, memory_bytes=memory
                )


def _is_served_command(process: psutil.Process) -> bool:
    """Return whether a process runs a user's command. Just after its fork it has the server's title still."""
    if SERVED_COMMAND_TITLE in " ".join(process.cmdline()):
        return True
    parent = process.parent()
    return parent is not None and COMMAND_SERVER_TITLE in " ".join(parent.cmdline())
