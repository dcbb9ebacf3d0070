"""The files of a nats-server's store, which the watchdog moves aside when they are damaged.

    <directory>/store/jetstream/$G/streams/<stream>/   the stream: msgs/1.blk, 2.blk ..., msgs/index.db
    <directory>/store/jetstream/$SYS/_js_/             its Raft groups, and the cluster's
    <directory>/aside/<time>/                          stores that were damaged

The server must be stopped for everything but reading.
"""

import json
import shutil
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from adapters.clock import current_time
from adapters.durable_files import sync_folder

ASIDES_KEPT = 2


def _now() -> datetime:
    return current_time()


@dataclass(frozen=True, slots=True)
class NatsStoreFiles:
    """The JetStream files under a nats-server's `directory`. stream: the ledger's. clock: names asides."""

    directory: Path
    stream: str
    clock: Callable[[], datetime] = _now

    @property
    def root(self) -> Path:
        """The folder with all of JetStream's data."""
        return self.directory / "store" / "jetstream"

    @property
    def blocks(self) -> Path:
        """The folder of the stream's block files."""
        return self.root / "$G" / "streams" / self.stream / "msgs"

    @property
    def exists(self) -> bool:
        """Whether a server has ever stored anything here."""
        return self.root.is_dir()

    @property
    def metadata(self) -> Path:
        """The folder of the Raft groups, which only a clustered server has."""
        return self.root / "$SYS"

    @property
    def is_clustered(self) -> bool:
        """Whether the store belongs to a cluster."""
        return (self.metadata / "_js_").is_dir()

    @property
    def is_standalone(self) -> bool:
        """Whether the store has a stream that was created outside a cluster."""
        return self.read_replicas() == 1 and not self.is_clustered

    def read_replicas(self) -> int | None:
        """Return the stored stream's replica count; None if there is no readable stream."""
        try:
            return int(json.loads(self.blocks.with_name("meta.inf").read_bytes())["num_replicas"])
        except (OSError, ValueError, KeyError):
            return None

    def block_files(self) -> list[Path]:
        """Return the stream's block files, oldest first."""
        return sorted(self.blocks.glob("*.blk"), key=lambda path: int(path.stem))

    def size(self) -> int:
        """Return the total size of the store's files in bytes."""
        return sum(path.stat().st_size for path in self.root.rglob("*") if path.is_file())

    def delete_index(self) -> None:
        """Delete the stream's index, so that the server verifies every block at its next start."""
        (self.blocks / "index.db").unlink(missing_ok=True)

    def move_stream_aside(self) -> Path | None:
        """Move the stream's folder aside atomically; return its new path, or None if there was none.

        Raft's files stay, so the server remembers its log position and vote. It therefore cannot lead until
        it has the whole stream again, nor elect a server that has less than it had.
        """
        return self._move(self.blocks.parent)

    def move_all_aside(self) -> Path | None:
        """Move the whole store aside atomically; return its new path, or None if there was none.

        The server then starts like a new member: safe only while peers hold everything
        (node.consortium.watchdog.peers).
        """
        return self._move(self.root)

    def _move(self, folder: Path) -> Path | None:
        if not folder.is_dir():
            return None
        target = self._free_place()
        target.parent.mkdir(mode=0o700, exist_ok=True)
        target.mkdir(mode=0o700)
        moved = folder.rename(target / folder.name)
        for changed in (target, target.parent, folder.parent):
            sync_folder(changed)
        return moved

    def drop_old_asides(self, keep: int = ASIDES_KEPT) -> None:
        """Delete the damaged stores that were moved aside, except the newest `keep`."""
        for old in self.asides()[: -keep or None]:
            shutil.rmtree(old)

    def asides(self) -> list[Path]:
        """Return the folders of damaged stores that were moved aside, oldest first."""
        folder = self.directory / "aside"
        return sorted(folder.iterdir()) if folder.is_dir() else []

    def _free_place(self) -> Path:
        """Return an unused, timestamped path in `aside` that sorts last."""
        stamp = f"{self.clock():%Y%m%dT%H%M%SZ}"
        taken = {path.name for path in self.asides()}
        numbers = (f"{stamp}-{number:02}" for number in range(1, 100))
        return self.directory / "aside" / next(name for name in (stamp, *numbers) if name not in taken)
