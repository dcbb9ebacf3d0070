"""Start a restore from a backup's store, so that only the ledger's tail is replayed.

`yakujo backup restore` checks the store and records its checksum in a marker file.
`yakujo node replace-store` keeps the store only if it still has that checksum, and belongs to this SP,
network and release. Otherwise it falls back on salvage and a replay from block 1
(node.operations.recovery.restore), and reports why.
"""

import os
import sqlite3
from collections.abc import Collection
from contextlib import closing
from datetime import date
from pathlib import Path
from typing import NamedTuple

from pydantic import ValidationError

from adapters.clock import epoch_microseconds
from adapters.folder_threads import inspect_folders
from adapters.link import LinkSettings
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network
from node.consortium.setup.data_folder import lock_data_folder, save_archive_folder
from node.consortium.setup.settings import NodeSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.store.archived_days import ArchivedDayError, ArchivedDayReader
from node.core.store.connections import connect
from node.core.store.file import StoreDamagedError, StoreVersionError, as_store_error
from node.core.store.migrations import SCHEMA_VERSION
from node.core.store.seal import read_seal
from node.core.store.store import STORE_FILE, close_store, open_store, read_setting, save_setting
from node.core.store.write_lock import WriteLock
from node.operations.recovery.restore import StoreRestoreReport, restore_store
from node.operations.recovery.salvage import ArchivedDayFiles
from node.pipeline.clients.links import list_state_files
from node.pipeline.history.after_restore import mark_delivered_so_far, mark_repeated_so_far
from node.pipeline.publishing.publisher import RESTORING
from node.pipeline.publishing.recovery_state import Recovery, begin_recovery
from node.pipeline.publishing.standby_updates import forget_queued_answers
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.inspection.possible_loss import record_possible_loss

MARKER_FILE = "from-backup.json"  # in the data folder
FROM_BACKUP = "backup"  # the value of the setting RESTORING while the tail is replayed


class BackupMarker(OutputModel):
    """The origin of a store that was written from a backup.

    schema_version: as backed up. sha256: of the store's seal after the check. fault: the check's finding.
    sequence: of its last block.
    """

    sp: str
    schema_version: int
    sha256: str
    fault: str | None = None
    sequence: int | None = None


class _Start(NamedTuple):
    """The last block of a store that is kept, or else the reason why a backup's store is not."""

    sequence: int | None = None
    obstacle: str | None = None


def restore_node_store(
    settings: NodeSettings,
    network: Network | None = None,
    *,
    full: bool = False,
    lost_days: Collection[date] = (),
) -> StoreRestoreReport:
    """Prepare a node's store to catch up with the ledger, from its backup's last block if that is safe.

    network: by default that of the settings. full: replay from block 1 in any case. lost_days: archived
    days whose files are gone for good. Raises as restore_store.
    """
    recovery = _plan_full_replay(settings)
    marker, start = settings.data_folder / MARKER_FILE, _Start()
    if marker.exists() and not full:
        with lock_data_folder(settings.data_folder), WriteLock(settings.data_folder):
            start = _adopt(settings, network or load_network(settings.network_file))
    if start.sequence is not None:
        loss = record_possible_loss(settings, is_backup=True)
        return StoreRestoreReport(
            aside=None, salvaged=None, backup_sequence=start.sequence, possible_loss=loss
        )
    folder = settings.old_days.folder if settings.old_days is not None else None
    report = restore_store(settings.data_folder, ArchivedDayFiles(folder, lost_days), recovery)
    is_whole = report.salvaged is not None and report.salvaged.is_whole
    loss = None if is_whole and not marker.exists() else record_possible_loss(settings, is_backup=is_whole)
    marker.unlink(missing_ok=True)
    return report.model_copy(update={"backup_not_used": start.obstacle, "possible_loss": loss})


def _plan_full_replay(settings: NodeSettings) -> Recovery | None:
    """Plan the recovery of a missing or backed-up store. One that was in use is newer than any record."""
    path = settings.data_folder / STORE_FILE
    if not path.exists():
        return _plan_recovery(settings, 0, needs_files=not any(list_state_files(settings)))
    try:
        marker = BackupMarker.model_validate_json((settings.data_folder / MARKER_FILE).read_bytes())
    except (FileNotFoundError, ValidationError):
        return None
    seal = read_seal(path)
    if marker.sha256 != (seal.sha256 if seal is not None else ""):
        return None
    return _plan_recovery(settings, marker.sequence or 0, needs_files=True)


def _plan_recovery(settings: NodeSettings, after: int, *, needs_files: bool) -> Recovery:
    home = settings.file.parent if settings.file is not None and needs_files else None
    lost = [client.name for client in settings.clients if _was_on_host(client.link, home)]
    return Recovery(epoch_microseconds(), after, needs_files, lost)


def _was_on_host(link: LinkSettings, home: Path | None) -> bool:
    """Return whether a link kept messages that are gone. home: the node's folder, if that was lost."""

    def has_survived(folder: Path) -> bool:
        is_inside = home is not None and folder.resolve().is_relative_to(home.resolve())
        return not is_inside and os.access(folder, os.F_OK)

    found = inspect_folders(link.shared_folders, has_survived)
    return bool(link.standby_obstacle) or not all(map(found.get, link.shared_folders))


def open_backup_store(settings: NodeSettings) -> int:
    """Check, migrate and seal the store just written from a backup; return its former schema version.

    Raises StoreError.
    """
    path = settings.data_folder / STORE_FILE
    try:
        with closing(connect(path)) as connection:
            (version,) = connection.execute("PRAGMA user_version").fetchone()
            save_archive_folder(connection, settings)
        with closing(open_store(path)) as connection:
            mark_repeated_so_far(connection)  # a sole member starts without the replay that would do this
            close_store(connection, path)
    except sqlite3.Error as error:
        raise as_store_error(path, "opened", error) from error
    return int(version)


def mark_backup_store(
    data_folder: Path, sp: str, schema_version: int, fault: str | None, sequence: int | None = None
) -> None:
    """Record that the sealed store is a backup's, and the first fault that its check found, if any."""
    seal = read_seal(data_folder / STORE_FILE)
    sha256 = seal.sha256 if seal is not None else ""
    marker = BackupMarker(sp=sp, schema_version=schema_version, sha256=sha256, fault=fault, sequence=sequence)
    write_private(data_folder / MARKER_FILE, marker.model_dump_json().encode())


def _adopt(settings: NodeSettings, network: Network) -> _Start:
    """Mark the backup's store as restoring, unless there is a reason to distrust it."""
    path = settings.data_folder / STORE_FILE
    try:
        marker = BackupMarker.model_validate_json((settings.data_folder / MARKER_FILE).read_bytes())
    except ValidationError:
        return _Start(obstacle=f"{settings.data_folder / MARKER_FILE} is damaged")
    if obstacle := _find_marker_obstacle(marker, settings.sp, path):
        return _Start(obstacle=obstacle)
    seal = read_seal(path)
    try:
        with closing(open_store(path)) as connection:
            is_unchanged = seal is not None and seal.sha256 == marker.sha256
            start = _begin_tail(connection, settings, network, is_unchanged=is_unchanged)
            close_store(connection, path)
    except ArchivedDayError as error:
        return _Start(obstacle=str(error))
    except (StoreDamagedError, StoreVersionError, sqlite3.DatabaseError):
        return _Start(obstacle="its store is damaged")
    return start


def _find_marker_obstacle(marker: BackupMarker, sp: str, store: Path) -> str | None:
    if marker.sp != sp:
        return f"it is a backup of {marker.sp}, and this node is {sp}"
    if marker.schema_version != SCHEMA_VERSION:
        return "an earlier release created it"
    if marker.fault is not None:
        return f"it failed its check: {marker.fault}"
    return None if store.exists() else "its store is gone"


def _begin_tail(
    connection: sqlite3.Connection, settings: NodeSettings, network: Network, *, is_unchanged: bool
) -> _Start:
    """Begin the replay of the tail, or continue one that was interrupted."""
    restoring = read_setting(connection, RESTORING)
    if not is_unchanged and restoring != FROM_BACKUP:
        return _Start(obstacle="the node has run on its store since `yakujo backup restore`")
    if read_setting(connection, "network") not in (None, network.id.hex()):
        return _Start(obstacle="it belongs to another network")
    save_archive_folder(connection, settings)
    with closing(ArchivedDayReader(connection)) as days:
        if fault := next(filter(None, map(days.quick_fault, days.all())), None):
            return _Start(obstacle=fault)
    mark_as_old_copy(connection, settings)
    return _Start(sequence=read_ledger_head(connection).sequence)


def mark_as_old_copy(connection: sqlite3.Connection, settings: NodeSettings) -> None:
    """Have a store adopt its node's later blocks, unless it is being restored already."""
    if read_setting(connection, RESTORING) is None:
        connection.execute("BEGIN")
        mark_delivered_so_far(connection)  # the store records which of its deliveries were made
        save_setting(connection, RESTORING, FROM_BACKUP)
        after = read_ledger_head(connection).sequence
        begin_recovery(connection, _plan_recovery(settings, after, needs_files=True))
        forget_queued_answers(connection)
        connection.execute("COMMIT")


def may_lack_own_blocks(connection: sqlite3.Connection, data_folder: Path) -> bool:
    """Return whether the store is new or a backup's, and has not caught up with the ledger since."""
    sequence = read_ledger_head(connection).sequence
    if sequence == 0 or read_setting(connection, RESTORING) is not None:
        return True
    try:
        marker = BackupMarker.model_validate_json((data_folder / MARKER_FILE).read_bytes())
    except (FileNotFoundError, ValidationError) as error:
        return isinstance(error, ValidationError)
    return marker.sequence == sequence


def is_from_backup(connection: sqlite3.Connection) -> bool:
    """Return whether the store is a backup's that is being restored, and so may not know all members."""
    return read_setting(connection, RESTORING) == FROM_BACKUP
