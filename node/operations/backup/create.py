"""Back up a node, which may be running: its settings, keys, a snapshot of its store, and archived days."""

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from datetime import datetime
from os.path import normpath
from pathlib import Path, PurePosixPath

from cryptography.hazmat.primitives.hpke import MLKEM768X25519PublicKey

from adapters.clock import current_time, monotonic
from adapters.folder_record import RECORD_FILE
from adapters.posix import fcntl
from node.consortium.network.loader import NetworkError, load_network
from node.consortium.network_state.replay import load_network_state
from node.consortium.securities.cross_reference import SECURITIES_FILE, copy_cross_reference
from node.consortium.setup.data_folder import save_archive_folder
from node.consortium.setup.settings import NodeSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import chown_to_folder_owner
from node.core.store.connections import connect
from node.core.store.locator import LOCATOR_FILE
from node.core.store.migrations import READABLE_VERSION
from node.core.store.store import STORE_FILE, read_store
from node.operations.backup.basis import BackupBasis, describe_basis, record_basis
from node.operations.backup.day_copies import copy_days_to_vault
from node.operations.backup.locator_copies import back_up_locator
from node.operations.backup.vault import (
    KEYS_KEPT,
    PIECE_BYTES,
    Vault,
    VaultError,
    create_vault,
    read_vault_header,
)
from node.operations.recovery.generation import GenerationError
from node.pipeline.clients.blotter_folder import list_blotter_patterns
from node.pipeline.clients.links import list_state_files
from node.pipeline.clients.settings_files import files_named_in, named_files
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.settlement.records.quarantine import QUARANTINE_FILE
from node.reporting.inspection.failed_backups import clear_backup_failure
from node.reporting.inspection.mirror_status import record_backup

COPY, LOCK = "backup-copy.db", "backup-lock"
SNAPSHOT_MARK = "backup-snapshot"  # touched after each snapshot, for the replication
FOLDERS = ("clients", "keys", "mappings", "people")
_SECURITIES_COPY = "backup-securities.db"
_STORE = PurePosixPath("data", STORE_FILE)
LOCATOR_PATH = f"data/{LOCATOR_FILE}"  # in a backup

Progress = Callable[[int, int], None]
"""A callback that receives the bytes done and the total."""


class BackupFile(OutputModel):
    """A file in a backup. path: within the node's folder. pieces: the names of its chunks, in order."""

    path: str
    mode: int
    pieces: tuple[str, ...]


class BackupManifest(OutputModel):
    """The list of a backup's files. sequence, size, root: the ledger's head when it was taken."""

    at: datetime
    sp: str
    sequence: int
    size: int
    root: str
    files: tuple[BackupFile, ...]


class BackupReport(OutputModel):
    """The result of taking a backup. bytes: the node's size. new_bytes: the vault's growth.

    forgotten: the number of old backups deleted. elsewhere: configured paths outside the node's folder, which
    are not backed up. days_copied: the archived days that this backup added. days_lacking: why others are not
    in the vault.
    """

    backup: str
    sequence: int
    files: int
    bytes: int
    new_bytes: int
    forgotten: int
    seconds: float
    elsewhere: tuple[str, ...] = ()
    days_copied: tuple[str, ...] = ()
    days_lacking: tuple[str, ...] = ()


def take_backup(
    settings: NodeSettings,
    folder: Path,
    target: Path,
    reader: MLKEM768X25519PublicKey | None,
    *,
    keep: int | None = None,
    progress: Progress = lambda _, __: None,
) -> BackupReport:
    """Back up the node in `folder` into the vault `target`, creating it for `reader`'s key if needed.

    keep: how many backups to retain. Raises VaultError, StoreError.
    """
    began, folder = monotonic(), Path(normpath(folder))  # paths are compared with it
    if not settings.data_folder.exists():
        raise VaultError(f"{folder} has no store yet: start the node once with `yakujo run`")
    with _alone(settings.data_folder / LOCK):
        vault = _vault(settings, target, reader)
        basis = _read_present_basis(settings)  # before the snapshot, so that a later change is noticed
        taken = _take(settings, folder, vault, keep, progress, began)
        record_backup(settings, target)
        record_basis(settings.data_folder, basis)
        clear_backup_failure(settings.data_folder)
        return taken


def _read_present_basis(settings: NodeSettings) -> BackupBasis | None:
    try:
        network = load_network(settings.network_file)
        with closing(read_store(settings.data_folder / STORE_FILE, READABLE_VERSION)) as connection:
            nodes = [one.sp for one in load_network_state(connection, network).now.nodes]
            return describe_basis(connection, settings, network, nodes)
    except (
        NetworkError,
        GenerationError,
    ):  # the node's start reports these, and its store still needs a backup
        return None


def _take(
    settings: NodeSettings, folder: Path, vault: Vault, keep: int | None, progress: Progress, began: float
) -> BackupReport:
    copy, securities = settings.data_folder / COPY, settings.data_folder / _SECURITIES_COPY
    try:
        at = _copied(settings, copy)
        (settings.data_folder / SNAPSHOT_MARK).touch(mode=0o600)
        chown_to_folder_owner(settings.data_folder / SNAPSHOT_MARK)
        with closing(connect(copy, "ro")) as snapshot:
            days = copy_days_to_vault(snapshot, vault, settings.data_folder)
            locator, grown = back_up_locator(snapshot, vault, settings.data_folder)
        sources = {**dict(_files(settings, folder)), _STORE: copy}
        if copy_cross_reference(settings.data_folder, securities):
            sources[PurePosixPath("data", SECURITIES_FILE)] = securities
        files, done, new = _put_files(vault, sources, progress)
    finally:
        securities.unlink(missing_ok=True)
        copy.unlink(missing_ok=True)
    if locator is not None:
        files.append(BackupFile(path=LOCATOR_PATH, mode=0o600, pieces=locator.pieces))
        done, new = done + locator.size, new + grown
    sequence, size, root = at
    now = current_time()
    made = BackupManifest(at=now, sp=settings.sp, sequence=sequence, size=size, root=root, files=tuple(files))
    name_of_backup = f"{now:%Y%m%dT%H%M%S%fZ}"
    vault.put_manifest(name_of_backup, made.model_dump_json().encode())
    return BackupReport(
        backup=name_of_backup,
        sequence=sequence,
        files=len(files),
        bytes=done,
        new_bytes=new + days.bytes,
        forgotten=_forget(vault, keep),
        seconds=round(monotonic() - began, 1),
        elsewhere=_elsewhere(settings, folder),
        days_copied=tuple(days.days),
        days_lacking=tuple(days.faults),
    )


def _put_files(
    vault: Vault, sources: dict[PurePosixPath, Path], progress: Progress
) -> tuple[list[BackupFile], int, int]:
    """Store files in the vault; return their entries, their size, and the vault's growth."""
    whole, done, new = sum(map(_size, sources.values())), 0, 0
    files = []
    for name, path in sources.items():
        try:
            file = path.open("rb")
        except FileNotFoundError:
            if name == _STORE:
                raise
            continue  # a running link has removed a state file that it no longer needs
        pieces = []
        with file:
            mode = 0o600 if name == _STORE else os.fstat(file.fileno()).st_mode & 0o777
            while piece := file.read(PIECE_BYTES):
                piece_name, grown = vault.put(piece)
                pieces.append(piece_name)
                done, new = done + len(piece), new + grown
                progress(done, whole)
        files.append(BackupFile(path=str(name), mode=mode, pieces=tuple(pieces)))
    return files, done, new


def read_manifest(vault: Vault, backup: str) -> BackupManifest:
    """Read a backup's manifest from a vault. Raises VaultError."""
    return BackupManifest.model_validate_json(vault.get_manifest(backup))


def _vault(settings: NodeSettings, target: Path, reader: MLKEM768X25519PublicKey | None) -> Vault:
    kept, card = settings.data_folder / KEYS_KEPT, read_vault_header(target)
    if card is None:
        if reader is None:
            raise VaultError(
                f"{target} is not a backup vault yet: mount it, or name who can restore from it,"
                " with --reader"
            )
        _, key = create_vault(target, reader)
        vault = Vault(target, key)
        vault.save_key(settings.data_folder)
        return vault
    try:
        return Vault(target, (kept / card.id).read_bytes())
    except FileNotFoundError as error:
        raise VaultError(f"{target} is the vault of another node: choose an empty folder") from error


@contextmanager
def _alone(lock: Path) -> Iterator[None]:
    """Lock out other backups, which would delete this one's chunks. Raises VaultError."""
    with lock.open("wb") as opened:
        chown_to_folder_owner(lock)
        try:
            fcntl.flock(opened, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise VaultError("another backup of this node is running: wait for it to finish") from error
        yield


def _copied(settings: NodeSettings, copy: Path) -> tuple[int, int, str]:
    """Copy a snapshot of the store, and return its ledger's head."""
    store = settings.data_folder / STORE_FILE
    if shutil.disk_usage(store.parent).free < 2 * store.stat().st_size:
        raise VaultError(
            f"{store.parent} has too little space for a second copy of the store: free disk space"
        )
    copy.unlink(missing_ok=True)
    copy.touch(mode=0o600)
    with closing(read_store(store, READABLE_VERSION)) as source, closing(connect(copy, "rwc")) as target:
        source.backup(target)
        target.execute("PRAGMA journal_mode = DELETE")
        save_archive_folder(target, settings)
        at = read_ledger_head(target)
        return at.sequence, at.size, at.root


def _files(settings: NodeSettings, folder: Path) -> Iterator[tuple[PurePosixPath, Path]]:
    """Yield the node's files other than the store, each with its path in the backup."""
    yield from list_settings_files(settings, folder)
    blotters = (
        path for pattern in list_blotter_patterns() for path in sorted(settings.data_folder.glob(pattern))
    )
    for path in (*list_state_files(settings), *blotters):
        yield PurePosixPath("data") / path.relative_to(settings.data_folder), path


def list_settings_files(settings: NodeSettings, folder: Path) -> Iterator[tuple[PurePosixPath, Path]]:
    """Yield the settings and keys of the node in `folder`, each with its path in a backup."""
    for path in sorted(folder.glob("*.toml")):
        yield PurePosixPath(path.name), path
    trees = {PurePosixPath(name): folder / name for name in FOLDERS}
    trees |= {PurePosixPath("keys"): settings.keys_folder}
    kept = ("layouts", "sign-ins/subscriptions", QUARANTINE_FILE, RECORD_FILE)
    trees |= {PurePosixPath("data", one): settings.data_folder / one for one in kept}
    for named in _named(settings):
        if named.is_relative_to(folder):
            trees.setdefault(PurePosixPath(named.relative_to(folder)), named)
    for place, tree in trees.items():
        if tree.is_file():
            yield place, tree
        for path in sorted(tree.rglob("*")):
            if path.is_file():
                yield place / path.relative_to(tree), path


def _named(settings: NodeSettings) -> Iterator[Path]:
    """Yield the configured paths that the node needs, except the secrets that unlock its keys."""
    parts = (settings.ledger, settings.alarms, settings.telemetry)
    files = (*named_files(settings), *(file for part in parts for file in files_named_in(part)))
    own = (Path(client.mappings) for client in settings.clients if Path(client.mappings).is_absolute())
    for path in (settings.network_file, *files, *own):
        yield Path(normpath(path))


def _elsewhere(settings: NodeSettings, folder: Path) -> tuple[str, ...]:
    kept = (folder, Path(normpath(settings.keys_folder)))
    found = {str(path) for path in _named(settings) if not any(map(path.is_relative_to, kept))}
    return tuple(sorted(found))


def _size(path: Path) -> int:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return 0


def _forget(vault: Vault, keep: int | None) -> int:
    backups = vault.list_backups()
    old = backups[:-keep] if keep else []
    if old:
        used = (
            name for one in backups[len(old) :] for f in read_manifest(vault, one).files for name in f.pieces
        )
        vault.prune(old, used)
    return len(old)
