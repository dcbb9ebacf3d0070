"""The locator in a backup: an earlier backup's copy serves until it lacks a sixteenth of the archived trades.

The locator grows with all history and changes everywhere each night, so no chunk of it repeats. Copying it
ever more rarely keeps the mean cost of a night constant. A restore adds the missing days from their files.
"""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final

import structlog
from pydantic import ValidationError

from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.store.bundle_files import last_bundle
from node.core.store.connections import connect
from node.core.store.integrity import find_structure_damage
from node.core.store.locator import LOCATOR_FILE
from node.core.store.store import fetch_all
from node.operations.backup.vault import PIECE_BYTES, Vault

LAG_SHARE: Final = 16  # a copy may lack one in so many bundles
LOCATOR_COPY: Final = "backup-locator.db"  # in the data folder, while it is copied
RECORD_FILE: Final = "backup-locator"  # in the data folder, before a vault's id

log = structlog.get_logger(__name__)


class LocatorCopy(OutputModel):
    """A copy of the locator in a vault.

    last: its highest bundle. groups: how many it lists. digest: of its newest day's file, in hexadecimal.
    """

    last: int
    groups: int
    digest: str
    size: int
    pieces: tuple[str, ...]


def back_up_locator(
    store: sqlite3.Connection, vault: Vault, data_folder: Path
) -> tuple[LocatorCopy | None, int]:
    """Return the vault's copy of the locator for a snapshot of the store, and the bytes that it added.

    A locator that is missing or damaged, or has no room, is left out: a restore then builds it from all days.
    """
    record, draft = data_folder / f"{RECORD_FILE}-{vault.id}", data_folder / LOCATOR_COPY
    earlier = _read_record(record)
    if earlier is not None and _still_serves(earlier, store) and all(map(vault.has_piece, earlier.pieces)):
        return earlier, 0
    try:
        if (listed := _take_snapshot(data_folder / LOCATOR_FILE, draft)) is None:
            return None, 0
        with draft.open("rb") as file:
            stored = [vault.put(piece) for piece in iter(lambda: file.read(PIECE_BYTES), b"")]
        (last, groups, digest), size = listed, draft.stat().st_size
    finally:
        draft.unlink(missing_ok=True)
    pieces = tuple(name for name, _ in stored)
    made = LocatorCopy(last=last, groups=groups, digest=digest, size=size, pieces=pieces)
    write_private(record, made.model_dump_json().encode())
    return made, sum(grown for _, grown in stored)


def _read_record(record: Path) -> LocatorCopy | None:
    try:
        return LocatorCopy.model_validate_json(record.read_bytes())
    except (OSError, ValidationError):  # the locator is copied again
        return None


def _still_serves(copy: LocatorCopy, store: sqlite3.Connection) -> bool:
    """Return whether a copy is of this store's days, is recent enough, and names no destroyed trade."""
    same_file = "SELECT 1 FROM bundle_file JOIN sealed_day USING (day) WHERE lower(hex(digest)) = ?"
    [(groups,)] = fetch_all(store, "SELECT COUNT(*) FROM bundle_group WHERE last <= ?", copy.last)
    last = last_bundle(store)
    is_recent = (last - copy.last) * LAG_SHARE <= last
    return is_recent and groups == copy.groups and bool(fetch_all(store, same_file, copy.digest))


def _take_snapshot(locator: Path, draft: Path) -> tuple[int, int, str] | None:
    """Copy the locator, and return `last`, `groups` and `digest` of the copy; None if there is none."""
    draft.unlink(missing_ok=True)
    if not locator.exists() or shutil.disk_usage(draft.parent).free < 2 * locator.stat().st_size:
        return None
    draft.touch(mode=0o600)
    query = """SELECT ifnull(MAX(last), 0), COUNT(*),
        lower(hex((SELECT digest FROM file ORDER BY first DESC LIMIT 1))) FROM key_range"""
    try:
        with closing(connect(locator, "ro")) as source, closing(connect(draft, "rwc")) as target:
            source.backup(target)
            if (damage := next(find_structure_damage(target, "quick_check"), None)) is None:
                [(last, groups, digest)] = fetch_all(target, query)
                return last, groups, digest
    except sqlite3.DatabaseError as error:
        damage = str(error)
    log.warning("archive_index_not_backed_up", reason=damage)
    return None
