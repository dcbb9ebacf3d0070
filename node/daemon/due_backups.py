"""Have the running node take a backup when its last one no longer suits a recovery."""

import asyncio
from functools import partial
from pathlib import Path
from typing import Final

import structlog

from adapters.child_process import python_child
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.store.store import Store
from node.operations.backup import follow_up
from node.operations.backup.basis import BackupBasis, describe_basis, read_basis
from node.operations.backup.follow_up import FollowUpReport
from node.reporting.inspection.failed_backups import save_backup_failure
from node.reporting.inspection.mirror_status import read_last_backup

LOOK_SECONDS: Final = 2.0

log = structlog.get_logger(__name__)


async def take_due_backups(
    settings: NodeSettings, state: NetworkState, store: Store, caught_up: asyncio.Event
) -> None:
    """Take a backup whenever the node's basis differs from the last backup's, until cancelled.

    Each basis gets one attempt for each start: `yakujo status` reports a failure until a backup succeeds.
    """
    await caught_up.wait()
    handled: BackupBasis | None = None
    while settings.file is not None:
        await asyncio.sleep(LOOK_SECONDS)  # a command that has changed the basis takes the backup itself
        if (last := read_last_backup(settings.data_folder)) is None:
            continue
        nodes = [one.sp for one in state.now.nodes]
        basis = store.read(partial(describe_basis, settings=settings, network=state.genesis, nodes=nodes))
        if basis is None or basis == handled:
            continue
        handled = basis
        if basis != read_basis(settings.data_folder):
            await _run_child(settings.file.parent, settings.data_folder, last.directory)


async def _run_child(folder: Path, data_folder: Path, directory: Path) -> None:
    async with python_child(follow_up.__name__, *map(str, (folder, data_folder, directory))) as child:
        assert child.stdout is not None
        output = await child.stdout.read()
        exit_code = await child.wait()
    if exit_code != 0:
        save_backup_failure(data_folder, reason := f"its process has ended with exit code {exit_code}")
        log.error("backup_failed", reason=reason)
    elif (report := FollowUpReport.model_validate_json(output.splitlines()[-1])).is_complete:
        log.info("backup_taken", result=report.text)
    else:
        log.error("backup_failed", reason=report.text)
