"""The mirror: a second folder, on another machine, with the ledger's blocks and the node's settings.

    mirror.id                    shows whether a key fits
    settings                     the node's settings and keys (node.operations.backup.mirrored_settings)
    000001/heartbeat             the time and the last block that the node had read, rewritten while it runs
    000001/RANDOM.mark           an empty file, whose change time the heartbeat states: a copy has another
    000001/000000000001.blocks   a segment: blocks from that sequence on, each after its length and CRC-32

Everything is encrypted under `mirror.secret` in the keys folder, which the backups contain. Each data folder
that uses the mirror claims the next numbered folder, and so locks out its predecessors. Nothing is truncated:
a writer starts a new segment, which replaces whatever earlier segments hold from its first sequence on.
"""

import os
import secrets
import sqlite3
import struct
import zlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from itertools import islice
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

from pydantic import ValidationError

from adapters.clock import current_time
from adapters.durable_files import replace_durably, sync_file, sync_folder
from adapters.errors import YakujoError
from node.consortium.setup.lone_network import MIRROR_SECRET_FILE
from node.consortium.setup.settings import NodeSettings
from node.core.base.box_cipher import BoxCipher, BoxError
from node.core.base.exit_codes import STOPPED
from node.core.base.output_model import OutputModel
from node.core.base.private_file import chown_to_folder_owner, make_private_folder, write_private
from node.core.ledger.block import block_digest
from node.core.store.store import fetch_all
from node.pipeline.replica.ledger_head import read_ledger_head

CLAIM_FILE: Final = "mirror-claim.json"  # in the data folder, and in no backup
_ABANDONED: Final = "mirror-abandoned-*.json"  # likewise, until that mirror is marked
SEGMENT_BYTES: Final = 16 * 1024 * 1024
_ID, _HEARTBEAT = "mirror.id", "heartbeat"
_HEAD: Final = struct.Struct(">II")


class MirrorError(YakujoError):
    """The mirror cannot be used now: it is not mounted, is damaged, or is another node's."""


class MirrorConflictError(YakujoError):
    """The mirror shows that this node is out of date, so it must stop."""

    exit_code = STOPPED


class MirrorHeartbeat(OutputModel):
    """A running node's last sign of life. sequence: it may have acted on the blocks up to this one.

    mark: the file written with it, within the mirror. mark_ctime: its change time, which no copy can keep.
    """

    at: datetime
    sequence: int
    mark: str = ""
    mark_ctime: int = 0


class MirrorEnd(NamedTuple):
    """The last block up to which a mirror continues a store. doubt: why later ones may have existed."""

    sequence: int
    doubt: str | None = "there is no mirror"


class _Claim(OutputModel):
    folder: Path
    number: int


class Mirror:
    """Reads a mirror. All methods block, and raise OSError or MirrorError."""

    def __init__(self, folder: Path, keys_folder: Path) -> None:
        self.folder = folder
        if not folder.is_dir():
            raise MirrorError(f"there is no folder {folder}: mount it")
        try:
            self._cipher = BoxCipher(bytes.fromhex((keys_folder / MIRROR_SECRET_FILE).read_text()))
            self.read_file(_ID)
        except (FileNotFoundError, ValueError, MirrorError) as error:
            raise MirrorError(
                f"{keys_folder / MIRROR_SECRET_FILE} does not open {folder}: that is another node's mirror, "
                "or is newer than this backup. Name the right mirror, or an empty folder"
            ) from error

    @property
    def is_empty(self) -> bool:
        """Whether no node has used the folder, as when its file system is not mounted."""
        return not (self.folder / _ID).exists()

    def read_file(self, name: str) -> bytes | None:
        """Decrypt a small file; None if it does not exist."""
        try:
            return self._cipher.opened((self.folder / name).read_bytes(), name)
        except FileNotFoundError:
            return None
        except BoxError as error:
            raise MirrorError(f"{self.folder / name} is damaged") from error

    def read_heartbeat(self) -> MirrorHeartbeat | None:
        """Return the latest heartbeat; None if no node has run with this mirror."""
        for place in reversed(self._list_claims()):
            if (content := self.read_file(f"{place.name}/{_HEARTBEAT}")) is not None:
                return MirrorHeartbeat.model_validate_json(content)
        return None

    def read_blocks(self, after: int) -> Iterator[tuple[int, bytes]]:
        """Yield sequence and bytes of the blocks after `after`. Raises MirrorError at damage or a gap."""
        segments = self._list_segments()
        for path, following in zip(segments, [*(int(one.stem) for one in segments[1:]), None], strict=False):
            if following is not None and following <= after + 1:
                continue
            if int(path.stem) > after + 1:
                raise MirrorError(f"{self.folder} lacks block {after + 1}")
            for sequence, block in self._read_segment(path, following):
                if sequence > after:
                    after = sequence
                    yield sequence, block

    def find_end(self, connection: sqlite3.Connection) -> MirrorEnd:
        """Read the blocks that follow a store's last one, and judge whether they are all."""
        stored = last = read_ledger_head(connection).sequence
        own = [
            row[0] for row in fetch_all(connection, "SELECT digest FROM archive WHERE sequence = ?", stored)
        ]
        try:
            blocks = self.read_blocks(max(stored - 1, 0))
            if own and [block_digest(block) for _, block in islice(blocks, 1)] != own:
                return MirrorEnd(stored, f"it does not have block {stored:,} of the store")
            for _ in blocks:
                last += 1
            heartbeat = self.read_heartbeat()
        except MirrorError as error:
            return MirrorEnd(last, str(error))
        if heartbeat is None or heartbeat.sequence > last:
            return MirrorEnd(last, f"it lacks the blocks after {last:,}")
        mark = self.folder / heartbeat.mark
        if not mark.is_file() or mark.stat().st_ctime_ns != heartbeat.mark_ctime:
            return MirrorEnd(last, "it is a copy, or the node has gone on without it")
        return MirrorEnd(last, None)

    def find_last_block(self) -> tuple[int, bytes]:
        """Return the last readable block of the newest segment that has one; sequence 0 without any."""
        last = (0, b"")
        for path in reversed(self._list_segments()):
            try:
                for last in self._read_segment(path, None):  # noqa: B007 - only the last is needed
                    pass
            except MirrorError:  # a writer's next segment replaces the damaged rest
                pass
            if last[0]:
                break
        return last

    def _list_claims(self) -> list[Path]:
        return sorted(self.folder.glob("[0-9]" * 6))

    def _list_segments(self) -> list[Path]:
        """List the segments that no later one replaces entirely, in ledger order."""
        found = list[Path]()
        for path in (one for place in self._list_claims() for one in sorted(place.glob("[0-9]*.blocks"))):
            while found and found[-1].stem >= path.stem:
                found.pop()
            found.append(path)
        return found

    def _read_segment(self, path: Path, before: int | None) -> Iterator[tuple[int, bytes]]:
        sequence = int(path.stem)
        with path.open("rb") as file:
            try:
                while sequence != before and (box := _read_frame(file)) is not None:
                    yield sequence, self._cipher.opened(box, f"block {sequence}")
                    sequence += 1
            except BoxError as error:
                raise MirrorError(f"{path} is damaged at block {sequence}") from error


class MirrorWriter(Mirror):
    """Writes to a node's mirror, which it claims unless its data folder already has.

    Methods also raise MirrorConflictError once another data folder has claimed it.
    """

    was_abandoned = False
    """Whether a later state of this data folder has gone on without the mirror."""

    def __init__(self, settings: NodeSettings, folder: Path) -> None:
        super().__init__(folder, settings.keys_folder)
        self._claim_file = settings.data_folder / CLAIM_FILE
        self._segment: Path | None = None
        claimed = self._read_claim()
        self._number = claimed or self._claim()
        self._place = folder / f"{self._number:06}"
        if claimed and (self._place / _HEARTBEAT).exists() and not any(self._place.glob("*.mark")):
            self.was_abandoned = True
        self.check_claim()

    def check_claim(self) -> None:
        """Raise unless the mirror is in place, and this node is its latest user."""
        if (self.folder / f"{self._number + 1:06}").exists():
            raise MirrorConflictError(
                f"another copy of this node has taken over the mirror {self.folder}: leave this one stopped. "
                f"If that copy was a rehearsal and has served no client, delete {self._claim_file}"
            )
        if not self._place.is_dir():
            raise MirrorError(f"{self._place} is gone")

    def append(self, blocks: Sequence[tuple[int, bytes]]) -> None:
        """Write consecutive blocks durably, with one fsync."""
        segment, self._segment = self._segment, None  # after a failure its end is unknown
        if segment is None:
            self.check_claim()
            segment = self._place / f"{blocks[0][0]:012}.blocks"
            write_private(segment, b"")
        with os.fdopen(os.open(segment, os.O_WRONLY | os.O_APPEND), "ab") as file:
            for sequence, block in blocks:
                box = self._cipher.closed(block, f"block {sequence}")
                file.write(_HEAD.pack(len(box), zlib.crc32(len(box).to_bytes(4))) + box)
            file.flush()
            sync_file(file.fileno())
            is_full = file.tell() >= SEGMENT_BYTES
        self.check_claim()  # afterwards, so that a successor has either read these blocks or locked us out
        self._segment = None if is_full else segment

    def start_over(self, sequence: int) -> None:
        """Have the node fill the mirror anew. Until it has passed `sequence`, the mirror proves nothing."""
        self.write_heartbeat(sequence + 1)
        write_private(self._place / f"{1:012}.blocks", b"")
        for path in self._place.glob("*.blocks"):
            if int(path.stem) > 1:
                replace_durably(path, path.with_suffix(".replaced"))

    def write_file(self, name: str, content: bytes) -> None:
        """Replace a small encrypted file durably."""
        self.check_claim()
        write_private(self.folder / name, self._cipher.closed(content, name))

    def write_heartbeat(self, sequence: int) -> None:
        """Record that the node runs, and how far it has read."""
        self.check_claim()
        earlier, name = list(self._place.glob("*.mark")), f"{self._place.name}/{secrets.token_hex(8)}.mark"
        write_private(self.folder / name, b"")  # a new one each time, so that a rollback has to recreate it
        ctime = (self.folder / name).stat().st_ctime_ns
        heartbeat = MirrorHeartbeat(at=current_time(), sequence=sequence, mark=name, mark_ctime=ctime)
        self.write_file(f"{self._place.name}/{_HEARTBEAT}", heartbeat.model_dump_json().encode())
        for path in earlier:
            path.unlink(missing_ok=True)

    def _read_claim(self) -> int | None:
        claim = _load_claim(self._claim_file)
        return claim.number if claim and claim.folder == self.folder.resolve() else None

    def _claim(self) -> int:
        abandon_claimed_mirror(self._claim_file.parent)
        if self.is_empty:
            write_private(self.folder / _ID, self._cipher.closed(b"", _ID))
        number = 1 + max((int(place.name) for place in self._list_claims()), default=0)
        (place := self.folder / f"{number:06}").mkdir(mode=0o700)
        chown_to_folder_owner(place)
        sync_folder(self.folder)
        make_private_folder(self._claim_file.parent)
        claim = _Claim(folder=self.folder.resolve(), number=number)
        write_private(self._claim_file, claim.model_dump_json().encode())
        return number


def _load_claim(file: Path) -> _Claim | None:
    try:
        return _Claim.model_validate_json(file.read_bytes())
    except (FileNotFoundError, ValidationError):
        return None


def abandon_mirror(data_folder: Path, folder: Path) -> None:
    """Keep a mirror that a node no longer writes from proving the ledger's end. Older backups name it."""
    make_private_folder(data_folder)
    note = _Claim(folder=folder.resolve(), number=0)
    write_private(
        data_folder / _ABANDONED.replace("*", secrets.token_hex(4)), note.model_dump_json().encode()
    )
    mark_abandoned_mirrors(data_folder)


def abandon_claimed_mirror(data_folder: Path) -> None:
    """Abandon the mirror that a data folder last wrote to, if any."""
    if (claim := _load_claim(data_folder / CLAIM_FILE)) is not None:
        abandon_mirror(data_folder, claim.folder)
        (data_folder / CLAIM_FILE).unlink()


def mark_abandoned_mirrors(data_folder: Path, current: Path | None = None) -> bool:
    """Mark the abandoned mirrors that can be reached, except `current`; return whether none remains."""
    for file in data_folder.glob(_ABANDONED):
        with suppress(OSError):  # the node has probably left it for this reason, and tries again
            note = _load_claim(file)
            if note is not None and (current is None or note.folder != current.resolve()):
                (note.folder / _ID).stat()
                for mark in note.folder.glob("*/*.mark"):
                    mark.unlink(missing_ok=True)
                    sync_folder(mark.parent)
            file.unlink()
    return not any(data_folder.glob(_ABANDONED))


def _read_frame(file: BinaryIO) -> bytes | None:
    """Read the next box; None at the end, or where a crash has cut it off. Raises BoxError."""
    head = file.read(_HEAD.size)
    if len(head) < _HEAD.size:
        return None
    length, checksum = _HEAD.unpack(head)
    if zlib.crc32(head[:4]) != checksum:
        raise BoxError("its length is damaged")
    box = file.read(length)
    return box if len(box) == length else None
