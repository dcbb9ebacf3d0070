"""A firm's blotters: private files in data/blotters, outside the store. No counterparty can read them."""

import hashlib
import os
import re
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from pydantic import BaseModel

from adapters.clock import current_time
from adapters.link import Arrival
from node.consortium.setup.settings import ClientSettings
from node.core.base.private_file import make_private_folder, write_private

FOLDER: Final = "blotters"
DRAFT: Final = ".draft"  # uploaded on the page, with open questions
UNREAD: Final = ".unread"  # received on a link
READ: Final = ".rows"
_NAME: Final = re.compile(r"[0-9a-z-]{1,64}")


class BlotterOrigin(BaseModel):
    """Where a blotter came from. client: empty on the page. some_funds: it speaks only for those it names."""

    file: str
    received: datetime
    client: str = ""
    person: str = ""
    some_funds: bool = False
    answers: dict[str, str] = {}

    @property
    def id(self) -> str:
        """The name of its files, which sorts by the time of receipt."""
        source = hashlib.sha256(repr((self.client, self.person, self.file)).encode()).hexdigest()[:8]
        return f"{self.received.astimezone(UTC):%Y%m%d%H%M%S%f}-{source}"


class BlotterFolder:
    """The files of one firm. Each is replaced atomically, so several processes can share them."""

    def __init__(self, data_folder: Path, institution: str) -> None:
        self.path = data_folder / FOLDER / institution

    def list_names(self, suffix: str) -> list[str]:
        """List the ids of the blotters at one stage, the oldest first."""
        return sorted(one.stem for one in self.path.glob(f"*{suffix}"))

    def save_file(self, origin: BlotterOrigin, file: bytes, suffix: str) -> None:
        """Keep a file durably until it is read."""
        self.write(origin.id, suffix, origin.model_dump_json().encode() + b"\n" + file)

    def load_file(self, name: str, suffix: str) -> tuple[BlotterOrigin, bytes] | None:
        """Return what `save_file` kept; None if it is gone."""
        head, _, file = self.read(name, suffix).partition(b"\n")
        return (BlotterOrigin.model_validate_json(head), file) if head else None

    def read(self, name: str, suffix: str) -> bytes:
        """Return a file's content; empty if there is none."""
        try:
            return (self.path / f"{name}{suffix}").read_bytes() if _NAME.fullmatch(name) else b""
        except FileNotFoundError:
            return b""

    def write(self, name: str, suffix: str, content: bytes) -> None:
        """Write a file durably."""
        make_private_folder(self.path.parent)
        make_private_folder(self.path)
        write_private(self.path / f"{name}{suffix}", content)
        os.utime(self.path.parent)

    def delete(self, name: str, suffix: str) -> None:
        """Delete a file, if it exists."""
        if _NAME.fullmatch(name) and (path := self.path / f"{name}{suffix}").exists():
            path.unlink(missing_ok=True)
            os.utime(self.path.parent)

    def clear(self) -> None:
        """Delete all files of a firm that destroys a day: any of them may list that day's trades."""
        for path in self.path.glob("*"):
            self.delete(path.stem, path.suffix)


def receive_blotter(data_folder: Path, client: ClientSettings, arrival: Arrival) -> None:
    """Keep a link's file durably, for the process that compares."""
    name = arrival.name.encode(errors="replace").decode() or client.name
    some_funds = client.blotter is not None and client.blotter.some_funds
    origin = BlotterOrigin(file=name, received=current_time(), client=client.name, some_funds=some_funds)
    BlotterFolder(data_folder, client.institution).save_file(origin, arrival.raw, UNREAD)


def list_blotter_patterns(lei: str = "*") -> tuple[str, ...]:
    """Return the patterns, in the data folder, of the files that a backup, a standby and a move take along.

    A file that is read meanwhile is found under the second. The comparison's result is computed anew.
    """
    return tuple(f"{FOLDER}/{lei}/*{suffix}" for suffix in (UNREAD, READ))


def list_received(data_folder: Path) -> set[str]:
    """Return the ids of all firms' blotters, whether they are read yet or not."""
    return {one.stem for pattern in list_blotter_patterns() for one in data_folder.glob(pattern)}


def read_blotters_mark(data_folder: Path) -> int:
    """Return a number that changes with any firm's files; 0 if no firm has ever sent a blotter."""
    try:
        return (data_folder / FOLDER).stat().st_mtime_ns
    except OSError:
        return 0
