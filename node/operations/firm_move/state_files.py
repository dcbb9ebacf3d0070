"""Copy the files that a node keeps for a firm: layouts, uploads, second factors, and its links' state.

They travel in the pieces that a standby gets, and so keep their times. One of those is a FIX session's epoch.
"""

import os
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

from adapters.link import ReplicatedFiles
from node.core.base.private_file import make_private_folder, write_private
from node.operations.firm_move.channel import MoveError
from node.pipeline.publishing.replicated_files import PIECE_BYTES, FilePiece, FileStamp, write_piece

PAGE_BYTES: Final = 4 * PIECE_BYTES


def read_pieces(files: ReplicatedFiles, after: str, offset: int) -> list[FilePiece]:
    """Return the next pieces of a group's files; none at the end. after, offset: where the last one ended."""
    pieces, room = list[FilePiece](), PAGE_BYTES
    for name, path in sorted(_list_files(files)):
        if name < after:
            continue
        with path.open("rb") as file:
            found, start = os.fstat(file.fileno()), offset if name == after else 0
            if name == after and start >= found.st_size:
                continue
            content = os.pread(file.fileno(), min(found.st_size - start, PAGE_BYTES), start)
        stamp = FileStamp(found.st_size, found.st_mtime_ns, found.st_mode & 0o777, "")
        pieces.append(FilePiece(name, stamp, start, content))
        if (room := room - len(content)) <= 0:
            break
    return pieces


def write_pieces(files: ReplicatedFiles, received: Sequence[Any]) -> list[FilePiece]:
    """Write and return the pieces that `read_pieces` has returned at the other node."""
    pieces = [FilePiece(name, FileStamp(*stamp), *rest) for name, stamp, *rest in received]
    for piece in pieces:
        if Path(piece.name).is_absolute() or ".." in Path(piece.name).parts:
            raise MoveError(f"the other node names a file outside {files.folder}: report this with its log")
        write_piece(files.folder, piece)
    return pieces


def remove_other_files(files: ReplicatedFiles, names: Collection[str]) -> None:
    """Delete a group's files that were not copied. They are from the firm's earlier stay at this node."""
    for name, _ in list(_list_files(files)):
        if name not in names:
            write_piece(files.folder, FilePiece(name, None))


def write_with_folders(path: Path, content: bytes) -> None:
    """Write a private file unless it has this content, and create its folders."""
    if not path.exists() or path.read_bytes() != content:
        for folder in reversed(path.parents):
            make_private_folder(folder)
        write_private(path, content)


def _list_files(files: ReplicatedFiles) -> Iterator[tuple[str, Path]]:
    """Yield each file with its name in a `FilePiece`, except for temporary ones."""
    for path in (path for pattern in files.patterns for path in files.folder.glob(pattern)):
        if path.is_file() and not path.name.startswith(".yakujo-"):
            yield os.fsencode(path.relative_to(files.folder)).decode("latin-1"), path
