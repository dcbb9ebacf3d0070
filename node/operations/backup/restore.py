"""Restore a node from a backup vault into a new folder."""

import asyncio
import re
import shutil
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import closing
from datetime import date, timedelta
from pathlib import Path, PurePosixPath

import structlog

from adapters.charsets import decode_text
from adapters.durable_files import make_folder, sync_file, sync_folder
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network
from node.consortium.setup.data_folder import LOCK_FILE, save_archive_folder
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE
from node.consortium.setup.settings import NodeSettings, load_settings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import make_private_folder, name_file_in_errors, write_private
from node.core.store.archived_days import ArchivedDayError, ArchivedDayReader
from node.core.store.connections import connect
from node.core.store.file import STORE_FILE, StoreDamagedError
from node.core.store.migrations import SCHEMA_VERSION
from node.core.store.store import read_store
from node.operations.backup.create import LOCATOR_PATH, BackupManifest, Progress, read_manifest
from node.operations.backup.day_copies import CopiedDays, restore_days
from node.operations.backup.vault import Vault, VaultError
from node.operations.recovery.backup_start import MARKER_FILE, mark_backup_store, open_backup_store
from node.reporting.audit.audit import audit
from node.reporting.audit.day_range import audit_days
from node.reporting.audit.keys import no_keys
from node.reporting.audit.report import AuditReport
from node.reporting.inspection.mirror_status import record_backup

UNFINISHED_FILE = ".unfinished-restore"  # marks a folder whose backup is not completely written and checked

log = structlog.get_logger(__name__)


class BackupRestoreReport(OutputModel):
    """The result of `backup restore`.

    findings: from the ledger audit. changed: settings that were adjusted. days_written: the archived days
    that their folder lacked.
    """

    backup: str
    folder: str
    sequence: int
    root: str
    findings: tuple[str, ...]
    changed: tuple[str, ...] = ()
    days_written: tuple[str, ...] = ()


def restore_node_folder(
    vault: Vault, name: str | None, folder: Path, progress: Progress = lambda _, __: None
) -> BackupRestoreReport:
    """Write a backup, by default the newest, into an empty folder, and check its store and ledger.

    node.operations.recovery.backup_start.restore_node_store then prepares the replay of the ledger's tail.
    Call it outside an event loop. Raises VaultError, SettingsError, StoreError.
    """
    made = restore_backup(vault, name, folder, progress, marker=UNFINISHED_FILE)
    changed = use_own_folders(folder)
    settings = load_settings(folder / NODE_FILE)
    if settings.old_days and settings.old_days.folder.resolve().is_relative_to(folder.resolve()):
        settings.old_days.folder.mkdir(mode=0o700, parents=True, exist_ok=True)  # elsewhere it may be a mount
    days = restore_missing_days(settings, vault)
    record_backup(settings, vault.folder)
    try:
        findings = check_backup_store(settings, load_network(folder / NETWORK_FILE), made, days.faults)
    finally:
        if (settings.data_folder / MARKER_FILE).exists():
            (folder / UNFINISHED_FILE).unlink()
            sync_folder(folder)
    return BackupRestoreReport(
        backup=f"{made.at:%Y%m%dT%H%M%S%fZ}",
        folder=str(folder),
        sequence=made.sequence,
        root=made.root,
        findings=findings,
        changed=changed,
        days_written=tuple(days.days),
    )


def adopt_vault(settings: NodeSettings, vault: Vault) -> None:
    """Have a node add its backups to a vault that holds its earlier ones. Raises VaultError."""
    newest = [read_manifest(vault, name) for name in vault.list_backups()[-1:]]
    files = (file for one in newest if one.sp == settings.sp for file in one.files)
    networks = [b"".join(map(vault.get, file.pieces)) for file in files if file.path == NETWORK_FILE]
    if networks != [settings.network_file.read_bytes()]:
        raise VaultError(f"its newest backup is not of {settings.sp} in this network")
    make_private_folder(settings.data_folder)
    vault.save_key(settings.data_folder)
    record_backup(settings, vault.folder)


def is_unfinished(folder: Path) -> bool:
    """Return whether a folder holds only a part of a backup, from an interrupted restore."""
    return (folder / UNFINISHED_FILE).exists() and not (folder / "data" / LOCK_FILE).exists()


def discard_restored(folder: Path) -> None:
    """Empty a folder of an unfinished restore."""
    for path in sorted(folder.iterdir(), key=lambda one: one.name == UNFINISHED_FILE):
        shutil.rmtree(path) if path.is_dir() else path.unlink()


def restore_missing_days(settings: NodeSettings, vault: Vault) -> CopiedDays:
    """Write the archived days that a backup's store lists and their folder lacks. Raises OSError."""
    try:
        with closing(connect(settings.data_folder / STORE_FILE)) as connection:
            save_archive_folder(connection, settings)
            return restore_days(connection, vault)
    except sqlite3.DatabaseError:  # an early release has no archived days; the next check names damage
        return CopiedDays()


def check_backup_store(
    settings: NodeSettings, network: Network, made: BackupManifest, lacking: Sequence[str] = ()
) -> tuple[str, ...]:
    """Audit the store just written from a backup, record the verdict beside it, and return the findings.

    Archived days are left out: their files have digests. lacking: why some of them could not be written.
    Raises ArchivedDayError if one is needed.
    """
    folder, store = settings.data_folder.parent, settings.data_folder / STORE_FILE
    try:
        version = open_backup_store(settings)
        found = _audit_live_days(store, network)
    except ArchivedDayError as error:
        mark_backup_store(settings.data_folder, made.sp, SCHEMA_VERSION, "an archived day was missing")
        reason = next(iter(lacking), error)
        text = f"the backup is restored to {folder}, but its ledger cannot be checked yet: {reason}."
        raise ArchivedDayError(f"{text} Then run `yakujo ledger audit {folder}`") from error
    except StoreDamagedError as error:
        mark_backup_store(settings.data_folder, made.sp, SCHEMA_VERSION, "its store is damaged")
        return (str(error),)
    findings = tuple(one.text for one in found.findings)
    mark_backup_store(settings.data_folder, made.sp, version, next(iter(findings), None), made.sequence)
    return findings


def _audit_live_days(store: Path, network: Network) -> AuditReport:
    """Audit the ledger after the last archived day. Raises ArchivedDayError if a day's file is missing."""
    with closing(read_store(store)) as connection, closing(ArchivedDayReader(connection)) as reader:
        days = reader.all()
        if fault := next(filter(None, map(reader.quick_fault, days)), None):
            raise ArchivedDayError(fault)
    if not days:
        return asyncio.run(audit(store, network, no_keys()))
    return audit_days(store, network, date.fromisoformat(days[-1].day) + timedelta(days=1), None)


def restore_backup(
    vault: Vault,
    name: str | None,
    folder: Path,
    progress: Callable[[int, int], None] = lambda _, __: None,
    *,
    marker: str = "",
) -> BackupManifest:
    """Write a backup's files, by default the newest's, into an empty folder. Raises VaultError.

    The restored node adds its backups to the same vault. If any file cannot be written, none is left.
    marker: an empty file to write first.
    """
    names = vault.list_backups()
    if not names or name not in (None, *names):
        there = ", ".join(names[-10:]) or "none"
        raise VaultError(f"there is no such backup: the latest are {there}")
    if folder.exists() and any(folder.iterdir()):
        raise VaultError(
            f"{folder} is not empty: name a new folder, and move it once the restore has succeeded"
        )
    backup = read_manifest(vault, name or names[-1])
    make_folder(folder)
    try:
        if marker:
            (folder / marker).touch(mode=0o600)
            sync_folder(folder)
        _write(vault, backup, folder, progress)
        vault.save_key(folder / "data")
        for made in (folder, *(path for path in folder.rglob("*") if path.is_dir())):
            sync_folder(made)
    except BaseException:
        discard_restored(folder)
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
            raise VaultError(
                f"{file.path} is outside the node's folder: it is not restored. Use another backup"
            )
        path = folder / place
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        path.touch(mode=file.mode | 0o600)
        try:
            with name_file_in_errors(path), path.open("wb") as out:
                for piece in file.pieces:
                    out.write(vault.get(piece))
                out.flush()
                sync_file(out.fileno())
            path.chmod(file.mode)
        except VaultError as error:
            if file.path != LOCATOR_PATH:
                raise
            path.unlink()
            log.warning("archive_index_rebuilding", reason=str(error))
        progress(number, len(backup.files))
