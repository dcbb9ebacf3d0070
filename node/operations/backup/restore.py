"""Restore a node from a backup vault into a new folder."""

import os
import re
import shutil
from collections.abc import Callable
from pathlib import Path, PurePosixPath

from adapters.charsets import decode_text
from adapters.durable_files import make_folder, sync_folder
from node.consortium.setup.node_folder import NODE_FILE
from node.core.base.private_file import name_file_in_errors, write_private
from node.operations.backup.create import BackupManifest, read_manifest
from node.operations.backup.vault import Vault, VaultError


def restore_backup(
    vault: Vault, name: str | None, folder: Path, progress: Callable[[int, int], None] = lambda _, __: None
) -> BackupManifest:
    """Write a backup's files, by default the newest's, into an empty folder. Raises VaultError.

    The restored node adds its backups to the same vault. If any file cannot be written, none is left.
    """
    names = vault.list_backups()
    if not names or name not in (None, *names):
        there = ", ".join(names[-10:]) or "none"
        raise VaultError(f"there is no such backup: the latest are {there}")
    if folder.exists() and any(folder.iterdir()):
        raise VaultError(f"{folder} is not empty: name a new folder, and move it when all is well")
    backup = read_manifest(vault, name or names[-1])
    make_folder(folder)
    try:
        _write(vault, backup, folder, progress)
        vault.save_key(folder / "data")
        for made in (folder, *(path for path in folder.rglob("*") if path.is_dir())):
            sync_folder(made)
    except BaseException:
        for path in folder.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        raise
    return backup


def use_own_folders(folder: Path) -> tuple[str, ...]:
    """Point a restored node's data_folder and keys_folder at its own folder, and list the changes.

    The old folders may be gone, or belong to another node by now.
    """
    path = folder / NODE_FILE
    text, changed = decode_text(path.read_bytes()), list[str]()
    for name, place in (("data_folder", "data"), ("keys_folder", "keys")):
        found = re.search(rf"^[ \t]*{name}[ \t]*=[ \t]*([\"'])(.*?)\1", text, re.MULTILINE)
        if found is not None and found[2] != place:
            text = f'{text[: found.start()]}{name} = "{place}"{text[found.end() :]}'
            changed.append(f'{name} in {path} is "{place}" now. It was {found[2]}')
    if changed:
        write_private(path, text.encode())
    return tuple(changed)


def _write(vault: Vault, backup: BackupManifest, folder: Path, progress: Callable[[int, int], None]) -> None:
    for number, file in enumerate(backup.files, start=1):
        place = PurePosixPath(file.path)
        if place.is_absolute() or ".." in place.parts:
            raise VaultError(f"{file.path} is outside of the node's folder: it is not written")
        path = folder / place
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        path.touch(mode=file.mode | 0o600)
        with name_file_in_errors(path), path.open("wb") as out:
            for piece in file.pieces:
                out.write(vault.get(piece))
            out.flush()
            os.fsync(out.fileno())
        path.chmod(file.mode)
        progress(number, len(backup.files))
