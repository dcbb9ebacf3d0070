"""Copy the files that a node keeps for a firm: layouts, uploads, second factors, and its links' state."""

from collections.abc import Iterator, Mapping
from pathlib import Path

from adapters.link import ReplicatedFiles
from node.core.base.private_file import make_private_folder, write_private
from node.operations.firm_move.channel import MoveError


def read_files(files: ReplicatedFiles) -> dict[str, bytes]:
    """Return the contents of a group of files, by their paths in its folder."""
    return {str(path.relative_to(files.folder)): path.read_bytes() for path in _list_files(files)}


def replace_files(files: ReplicatedFiles, contents: Mapping[str, bytes]) -> None:
    """Make a group consist of these files. Any others are from the firm's earlier stay at this node."""
    for path in list(_list_files(files)):
        if str(path.relative_to(files.folder)) not in contents:
            path.unlink()
    for name, content in contents.items():
        if Path(name).is_absolute() or ".." in Path(name).parts:
            raise MoveError(f"the other node names a file outside {files.folder}: report this with its log")
        write_with_folders(files.folder / name, content)


def write_with_folders(path: Path, content: bytes) -> None:
    """Write a private file unless it has this content, and create its folders."""
    if not path.exists() or path.read_bytes() != content:
        for folder in reversed(path.parents):
            make_private_folder(folder)
        write_private(path, content)


def _list_files(files: ReplicatedFiles) -> Iterator[Path]:
    return (path for pattern in files.patterns for path in files.folder.glob(pattern) if path.is_file())
