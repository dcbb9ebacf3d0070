"""Create a folder once, record that, and notice when it is absent later.

A share that is not mounted looks like an empty local folder. A file written there counts as delivered, and
the mount then hides it. So a recorded folder is never created again. Its mount point is recorded too, because
the folder may be that mount point, or may also exist beneath it.

The record is in backups and in the mirror. node.daemon.outside_folders decides which folders are created.
"""

import errno
import os
import threading
from collections.abc import Callable
from pathlib import Path
from typing import BinaryIO, Final

from pydantic import TypeAdapter, ValidationError

from adapters.durable_files import make_folder, sync_folder, write_atomically

RECORD_FILE: Final = "folders.json"  # in the data folder

_MOUNTS: Final = TypeAdapter(dict[str, str])
_writing = threading.Lock()


class FolderRecord:
    """The folders that a node has used, each with its mount point; "" for the node's own file systems.

    data_folder: None keeps the record in memory. All methods block, and raise OSError.
    """

    def __init__(self, data_folder: Path | None = None) -> None:
        self._data_folder = data_folder
        self._in_memory: dict[str, str] = {}
        self._devices: dict[Path, int] = {}

    def create_once(self, folder: Path) -> None:
        """Create a folder unless it is recorded, and `verify` it."""
        if folder not in self._devices and name_folder(folder) not in self.read():
            for missing in reversed([one for one in (folder, *folder.parents) if not one.is_dir()]):
                missing.mkdir(mode=0o700, exist_ok=True)
                sync_folder(missing.parent)
        self.verify(folder)

    def verify(self, folder: Path) -> None:
        """Raise if a folder is absent, and otherwise record where it is mounted."""
        device = folder.stat().st_dev
        if self._devices.get(folder) != device:
            self.check(folder)
            mount = _find_mount(folder)
            is_own = (self._data_folder or Path("/")).resolve().is_relative_to(mount)
            self.update(lambda known: known | {name_folder(folder): "" if is_own else str(mount)})
            self._devices[folder] = device

    def check(self, folder: Path) -> None:
        """Raise if a recorded folder is missing, or its file system is not mounted. Changes nothing."""
        if (mount := self.read().get(name_folder(folder))) is None:
            return
        folder.stat()
        if _find_mount(folder) in Path(mount).parents:
            remedy = f"mount it. If the folder has left it for good, delete its entry in {self._file}"
            raise OSError(errno.ENODEV, f"{mount} is not mounted: {remedy}", str(folder))

    def find_copy_folder(self, file: BinaryIO) -> Path | None:
        """Return the folder for a local copy of an open file; None if the file is on the node's own disk."""
        own = self._data_folder
        return own if own is not None and own.stat().st_dev != os.fstat(file.fileno()).st_dev else None

    def read(self) -> dict[str, str]:
        """Return the mount points, by `name_folder`."""
        if self._data_folder is None:
            return self._in_memory
        try:
            return _MOUNTS.validate_json(self._file.read_bytes())
        except FileNotFoundError:
            return {}
        except ValidationError as error:
            text = "it is damaged: correct it, or delete it while the node is stopped"
            raise OSError(errno.EINVAL, text, str(self._file)) from error

    def update(self, change: Callable[[dict[str, str]], dict[str, str]]) -> None:
        """Change the record durably."""
        with _writing:
            after = change(before := self.read())
            if self._data_folder is None:
                self._in_memory = after
            elif after != before or not self._file.exists():
                make_folder(self._data_folder)
                write_atomically(self._data_folder, RECORD_FILE, _MOUNTS.dump_json(after, indent=2))

    @property
    def _file(self) -> Path:
        return (self._data_folder or Path()) / RECORD_FILE


def name_folder(folder: Path) -> str:
    """Return a folder's key in the record, without touching the folder."""
    return os.path.normpath(folder.absolute())


def _find_mount(folder: Path) -> Path:
    real = folder.resolve()
    return next(one for one in (real, *real.parents) if os.path.ismount(one))
