"""Replace a damaged or lost store with a new one that holds the salvaged rows and no ledger yet.

The old files are only read until the new store is complete, and are then moved aside. An interrupted restore
continues when it is repeated. The node then reads the ledger from its peers, and recognises its own old
blocks (node.pipeline.publishing.publisher).
"""

import sqlite3
from contextlib import closing
from pathlib import Path

from adapters.clock import current_time
from adapters.durable_files import sync_folder
from node.consortium.setup.data_folder import lock_data_folder
from node.core.base.output_model import OutputModel
from node.core.store.file import StoreOutdatedError, as_store_error
from node.core.store.seal import find_seal_mismatch, read_seal, seal_path, wal_path
from node.core.store.store import (
    STORE_FILE,
    StoreError,
    StoreVersionError,
    close_store,
    open_store,
    read_store,
    save_setting,
)
from node.core.store.write_lock import WriteLock
from node.operations.recovery.salvage import ArchivedDayFiles, SalvageReport, salvage
from node.pipeline.publishing.publisher import RESTORING
from node.pipeline.publishing.recovery_state import Recovery, begin_recovery
from node.reporting.inspection.possible_loss import PossibleLoss

NEW_FILE = f"{STORE_FILE}.new"


class StoreRestoreReport(OutputModel):
    """The result of restoring a store. aside: the folder that now holds the old store, if there was one.

    salvaged: what was kept of it; None without an old store, or if an interrupted run had salvaged it.
    backup_sequence: the block after which the replay starts, if a backup's store is kept. backup_not_used:
    why a backup's store was not kept, so that the replay starts at block 1. possible_loss: the messages that
    clients must send again, unless the old store was salvaged whole.
    """

    aside: Path | None
    salvaged: SalvageReport | None
    backup_sequence: int | None = None
    backup_not_used: str | None = None
    possible_loss: PossibleLoss | None = None


def restore_store(
    data_folder: Path, days: ArchivedDayFiles | None = None, recovery: Recovery | None = None
) -> StoreRestoreReport:
    """Replace the damaged or missing store in `data_folder` with a new one.

    recovery: given if the ledger's records are newer than the old store.
    Raises SettingsError while the node runs, StoreVersionError for an intact store of a newer release, and
    StoreError or OSError if the new store cannot be written; the old one is then unchanged.
    """
    data_folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    with lock_data_folder(data_folder), WriteLock(data_folder):
        old, new = data_folder / STORE_FILE, data_folder / NEW_FILE
        report = None
        if old.exists() or not _is_complete(new):
            _refuse_other_release(old)
            report = _make(new, old if old.exists() else None, days, recovery)
            if read_seal(new) is None:
                raise StoreError(f"{new} cannot be completed: free disk space, and try again")
        aside = move_store_aside(data_folder)
        new.replace(old)
        seal_path(new).replace(seal_path(old))
        sync_folder(data_folder)
        return StoreRestoreReport(aside=aside, salvaged=report)


def _is_complete(new: Path) -> bool:
    """Check whether a new store is already built and sealed, and only needs moving into place."""
    seal = read_seal(new)
    return seal is not None and new.exists() and find_seal_mismatch(seal, new) is None


def _refuse_other_release(path: Path) -> None:
    """Raise StoreVersionError for an intact store of a newer release, which can still use it."""
    try:
        read_store(path).close()
    except StoreOutdatedError:
        return
    except StoreVersionError:
        seal = read_seal(path)
        if seal is None or find_seal_mismatch(seal, path) is None:
            raise
    except StoreError:
        return


def _make(
    new: Path, old: Path | None, days: ArchivedDayFiles | None, recovery: Recovery | None
) -> SalvageReport | None:
    """Create and seal the new store, discarding what an interrupted run left."""
    for file in _files(new):
        file.unlink(missing_ok=True)
    try:
        with closing(open_store(new)) as connection:
            report = salvage(old, connection, days) if old is not None else None
            save_setting(connection, RESTORING, "1")
            if recovery is not None:
                begin_recovery(connection, recovery)
            close_store(connection, new)
    except sqlite3.Error as error:
        raise as_store_error(new, "written", error) from error
    return report


def move_store_aside(data_folder: Path, what: str = "damaged") -> Path | None:
    """Move the store's files to a new folder and return it. The database goes before its WAL."""
    files = [file for file in _files(data_folder / STORE_FILE) if file.exists()]
    if not files:
        return None
    aside = data_folder / f"{what}-{current_time():%Y%m%dT%H%M%S.%fZ}"
    aside.mkdir(mode=0o700)
    for file in files:
        file.replace(aside / file.name)
    sync_folder(aside)
    sync_folder(data_folder)
    return aside


def _files(store: Path) -> list[Path]:
    return [store, wal_path(store), store.with_name(f"{store.name}-shm"), seal_path(store)]
