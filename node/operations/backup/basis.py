"""Record the facts that a node's last backup rests on, so that the node can tell when it needs another."""

import sqlite3
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from pydantic import ValidationError

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.store.migrations import SCHEMA_VERSION
from node.core.store.store import read_setting
from node.operations.recovery.generation import FIRST, load_current_generation
from node.pipeline.publishing.host_state import RESTORING, read_active_host
from node.reporting.inspection.mirror_status import name_usable_mirror

_FILE: Final = "backup-basis.json"  # in the data folder, and in no backup: a restored node needs a new one


class BackupBasis(OutputModel):
    """The facts that a backup must share with its node, or a recovery from it is slow or incomplete.

    store_version: an earlier release's store is replayed from block 1. mirror: only a backup has
    its address and key. epoch: counts takeovers, after which a standby is set up from the active host.
    generation: names the ledger's stream. nodes: whom a recovery asks for the ledger.
    """

    store_version: int
    mirror: str | None
    epoch: int
    generation: int
    nodes: tuple[str, ...]


def describe_basis(
    connection: sqlite3.Connection, settings: NodeSettings, network: Network, nodes: Iterable[str]
) -> BackupBasis | None:
    """Return a store's present basis; None while it is being restored, or is a standby's."""
    if read_setting(connection, RESTORING) is not None:
        return None
    generation = load_current_generation(settings.network_file, network)
    return BackupBasis(
        store_version=SCHEMA_VERSION,
        mirror=name_usable_mirror(settings),
        epoch=read_active_host(connection, settings.sp).epoch,
        generation=generation.statement.generation if generation else FIRST,
        nodes=tuple(sorted(nodes)),
    )


def record_basis(data_folder: Path, basis: BackupBasis | None) -> None:
    """Record the last backup's basis. None: the node needs another backup, whatever its basis."""
    if basis is None:
        (data_folder / _FILE).unlink(missing_ok=True)
    else:
        write_private(data_folder / _FILE, basis.model_dump_json().encode())


def read_basis(data_folder: Path) -> BackupBasis | None:
    """Read the last backup's basis; None if it is unknown."""
    try:
        return BackupBasis.model_validate_json((data_folder / _FILE).read_bytes())
    except (OSError, ValidationError):
        return None
