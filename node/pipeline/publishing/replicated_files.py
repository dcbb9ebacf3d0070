"""Copy files from an active host to its standby: links' state, users and saved layouts.

Both hosts keep a stamp of each copied file in the store, so only changes travel, also after a restart or a
takeover. A log, such as a FIX session's sent messages, is copied by what has been added to it.
"""

import hashlib
import json
import os
import sqlite3
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from stat import S_ISREG
from typing import Final, NamedTuple

from adapters.durable_files import make_folder, replace_durably, sync_file
from adapters.link import ReplicatedFiles
from node.core.store.store import drop_setting, save_setting, settings_matching

PIECE_BYTES: Final = 1 << 20
_TAIL_BYTES: Final = 256
_STAMP: Final = "replicated file/"
_PART: Final = ".yakujo-standby.tmp"


@dataclass(frozen=True, slots=True)
class FileGroup:
    """Files that are copied together, under the day key of `institution`. name: the same on both hosts.

    check_share: for a folder that may be on a share, and so hang; raises OSError if it is not mounted.
    messages: how the names begin of the files that hold messages. Each is destroyed with the day on which it
    was written, however often it is copied. The other files must outlast any day.
    """

    name: str
    institution: str
    files: ReplicatedFiles
    check_share: Callable[[], None] | None = None
    messages: tuple[str, ...] = ()


class FileStamp(NamedTuple):
    """A file's state when it was copied. modified: in nanoseconds. tail: a digest of a log's last bytes."""

    size: int
    modified: int
    mode: int
    tail: str


class FilePiece(NamedTuple):
    """Bytes of a file from `offset` on. stamp: None if it is deleted. is_added: to the standby's copy."""

    name: str
    stamp: FileStamp | None
    offset: int = 0
    content: bytes = b""
    is_added: bool = False

    @property
    def is_last(self) -> bool:
        """Whether the file's copy is complete with this piece."""
        return self.stamp is None or self.offset + len(self.content) == self.stamp.size


def find_changes(files: ReplicatedFiles, known: Mapping[str, FileStamp]) -> Iterator[FilePiece]:
    """Yield the pieces that bring the standby's copies up to date. Raises OSError.

    Files are examined in the order of their patterns, and sent in reverse. So a copy is never older than
    those of earlier patterns, wherever the transfer ends.
    """
    present, firsts = set[str](), list[FilePiece]()
    for path in (path for pattern in files.patterns for path in sorted(files.folder.glob(pattern))):
        name = os.fsencode(path.relative_to(files.folder)).decode("latin-1")
        with suppress(FileNotFoundError):  # moved meanwhile
            found, old = path.lstat(), known.get(name)
            if S_ISREG(found.st_mode) and not path.name.startswith(".yakujo-"):
                if old is None or old[:2] != (found.st_size, found.st_mtime_ns):
                    firsts.append(_first_piece(path, name, old, is_log=path.suffix in files.logs))
                present.add(name)
    for piece in reversed(firsts):
        with suppress(FileNotFoundError):
            yield from _with_rest(files.folder, piece)
    yield from (FilePiece(name, None) for name in known if name not in present)


def _first_piece(path: Path, name: str, old: FileStamp | None, *, is_log: bool) -> FilePiece:
    with path.open("rb") as file:
        found = os.fstat(file.fileno())
        tail = _digest_tail(file.fileno(), found.st_size) if is_log else ""
        has_grown = old is not None and is_log and _digest_tail(file.fileno(), old.size) == old.tail
        offset = old.size if old is not None and has_grown and old.size <= found.st_size else 0
        content = os.pread(file.fileno(), min(found.st_size - offset, PIECE_BYTES // 16), offset)
    stamp = FileStamp(found.st_size, found.st_mtime_ns, found.st_mode & 0o777, tail)
    return FilePiece(name, stamp, offset, content, is_added=offset > 0)


def _digest_tail(descriptor: int, size: int) -> str:
    count = min(size, _TAIL_BYTES)
    return hashlib.sha256(os.pread(descriptor, count, size - count)).hexdigest()[:32]


def _with_rest(folder: Path, piece: FilePiece) -> Iterator[FilePiece]:
    yield piece
    if piece.stamp is None or piece.is_last:
        return
    size = piece.stamp.size
    with _locate(folder, piece.name).open("rb") as file:
        while not piece.is_last:
            offset = piece.offset + len(piece.content)
            if not (content := os.pread(file.fileno(), min(size - offset, PIECE_BYTES), offset)):
                return  # cut meanwhile: the next pass copies it anew
            yield (piece := piece._replace(offset=offset, content=content))


def write_piece(folder: Path, piece: FilePiece) -> None:
    """Apply a piece on the standby. A file other than a log appears only when complete. Raises OSError."""
    path = _locate(folder, piece.name)
    if piece.stamp is None:
        path.unlink(missing_ok=True)
        return
    make_folder(path.parent)
    mark = hashlib.sha256(piece.name.encode()).hexdigest()[:16]
    target = path if piece.is_added else path.with_name(f".yakujo-{mark}{_PART}")
    if piece.offset and (not target.exists() or target.stat().st_size < piece.offset):
        return  # the transfer began before this host's backup, which has the file
    with os.fdopen(os.open(target, os.O_WRONLY | os.O_CREAT, piece.stamp.mode), "wb") as file:
        file.seek(piece.offset)
        file.write(piece.content)
        file.truncate()
        file.flush()
        os.utime(file.fileno(), ns=(piece.stamp.modified, piece.stamp.modified))
        sync_file(file.fileno())
    if piece.is_last and not piece.is_added:
        replace_durably(target, path)


def _locate(folder: Path, name: str) -> Path:
    relative = Path(os.fsdecode(name.encode("latin-1")))
    assert {"/", ".."}.isdisjoint(relative.parts), "it was found inside its folder"
    return folder / relative


def save_stamp(connection: sqlite3.Connection, group: str, piece: FilePiece) -> None:
    """Record a file's stamp, if the piece is its last."""
    if piece.stamp is None:
        drop_setting(connection, f"{_STAMP}{group} {piece.name}")
    elif piece.is_last:
        save_setting(connection, f"{_STAMP}{group} {piece.name}", json.dumps(piece.stamp))


def expire_stamps(connection: sqlite3.Connection) -> None:
    """Have all files copied again, and of logs only what is new."""
    for name, text in settings_matching(connection, f"{_STAMP}*").items():
        save_setting(connection, name, json.dumps(FileStamp(*json.loads(text))._replace(modified=0)))


def read_stamps(connection: sqlite3.Connection, group: str) -> dict[str, FileStamp]:
    """Return the stamps of a group's files, by name."""
    prefix = f"{_STAMP}{group} "
    stored = settings_matching(connection, f"{prefix}*")
    return {name.removeprefix(prefix): FileStamp(*json.loads(text)) for name, text in stored.items()}
