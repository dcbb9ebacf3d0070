"""Copies of archived days in a backup vault: each file is copied once, and no pruning deletes it.

A backup's store lists its days with their digests, so manifests need not. The keys of a day's messages are
only in that store: a destroyed day stays unreadable in the copy, as in the original.
"""

import hashlib
import math
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, field
from pathlib import Path

from adapters.durable_files import make_folder, replace_durably
from node.core.base.private_file import write_private, write_private_chunks
from node.core.store.archived_days import ArchivedDay, ArchivedDayReader
from node.core.store.day_rotation import pick_days_in_turn
from node.operations.backup.vault import PIECE_BYTES, Vault, VaultError

CHECKED_FILE = "backup-checked"  # in the data folder, before a vault's id: the day whose copy was read last
CHECKED_DAYS_MIN, ROTATION_BACKUPS = 2, 90


@dataclass(slots=True)
class CopiedDays:
    """The result of copying days. days, bytes: what was written. faults: why a day could not be."""

    days: list[str] = field(default_factory=list)
    bytes: int = 0
    faults: list[str] = field(default_factory=list)


def copy_days_to_vault(store: sqlite3.Connection, vault: Vault, data_folder: Path) -> CopiedDays:
    """Copy the store's days that the vault lacks, and a few in turn if their copies prove damaged.

    Raises OSError if the vault cannot be written.
    """
    done, turn = CopiedDays(), data_folder / f"{CHECKED_FILE}-{vault.id}"
    with closing(ArchivedDayReader(store)) as reader:
        days = reader.all()
        kept = [day for day in days if vault.has_day(day.digest)]
        count = max(CHECKED_DAYS_MIN, math.ceil(len(kept) / ROTATION_BACKUPS))
        checked = pick_days_in_turn(kept, _read_turn(turn), count)
        sound = {day.day for day in kept} - {day.day for day in checked if not _is_intact(vault, day)}
        for day in days:
            if day.day in sound:
                continue
            path = reader.file_path(day)
            try:
                done.bytes += vault.put_day(day.digest, _verified(_read_pieces(path), day, path))
                done.days.append(day.day)
            except VaultError as error:
                vault.set_day_aside(day.digest)
                done.faults.append(str(error))
    if checked:
        write_private(turn, checked[-1].day.encode())
    return done


def restore_days(store: sqlite3.Connection, vault: Vault, *, verify: bool = False) -> CopiedDays:
    """Write the store's days that their folder lacks, or has with another size. Raises OSError.

    verify: read every file, and replace the damaged ones too. A replaced file is kept as NAME.damaged.
    """
    done = CopiedDays()
    with closing(ArchivedDayReader(store)) as reader:
        for day in reader.all():
            if (fault := reader.fault(day) if verify else reader.quick_fault(day)) is None:
                continue
            if not vault.has_day(day.digest):
                done.faults.append(f"{fault}. The backups have no copy of it")
                continue
            try:
                _write_day(vault, day, reader.file_path(day))
            except VaultError as error:
                done.faults.append(f"the backups' copy of {day.day} cannot be used: {error}")
            else:
                done.days.append(day.day)
                done.bytes += day.size
    return done


def _write_day(vault: Vault, day: ArchivedDay, path: Path) -> None:
    def pieces() -> Iterator[bytes]:
        yield from _verified(vault.get_day(day.digest), day, vault.day_path(day.digest))
        if path.exists():
            replace_durably(path, path.with_name(f"{path.name}.damaged"))

    make_folder(path.parent)
    write_private_chunks(path, pieces())


def _read_turn(file: Path) -> str | None:
    with suppress(OSError, ValueError):
        return file.read_text()
    return None


def _is_intact(vault: Vault, day: ArchivedDay) -> bool:
    try:
        for _ in _verified(vault.get_day(day.digest), day, vault.day_path(day.digest)):
            pass
    except VaultError:
        return False
    return True


def _read_pieces(path: Path) -> Iterator[bytes]:
    try:
        with path.open("rb") as file:
            while piece := file.read(PIECE_BYTES):
                yield piece
    except OSError as error:
        raise VaultError(f"{path} cannot be read ({error.strerror}): restore the file") from error


def _verified(pieces: Iterable[bytes], day: ArchivedDay, path: Path) -> Iterator[bytes]:
    """Yield the pieces, and raise VaultError after the last unless they have the day's digest."""
    digest = hashlib.sha256()
    for piece in pieces:
        digest.update(piece)
        yield piece
    if digest.digest() != day.digest:
        raise VaultError(f"{path} has been changed or damaged: restore it from another copy")
