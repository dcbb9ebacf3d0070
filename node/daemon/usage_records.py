"""Keep the records from which `yakujo status` is read quickly: the store's counts, and the disks' use."""

import asyncio
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path

import structlog

from adapters.clock import epoch_seconds
from node.consortium.setup.settings import NodeSettings
from node.core.store import slice_counts
from node.core.store.file import as_store_error, connect_for_reading
from node.core.store.slice_counts import Counts, Slice
from node.core.store.store import STORE_FILE, Store, StoreError
from node.operations.backup.background_work import ThrottledRunner
from node.reporting.inspection.disk_forecast import record_disk_use

UPDATE_SECONDS = 20.0
SLICES_AT_ONCE = 16

log = structlog.get_logger(__name__)


async def keep_usage_records(settings: NodeSettings, store: Store) -> None:
    """Update the records periodically until cancelled. The status stays right if that fails."""
    while True:
        try:
            await asyncio.to_thread(record_disk_use, settings, epoch_seconds())
            await update_counts(store, settings.data_folder, settings.sp)
        except (StoreError, OSError) as error:
            log.warning("usage_not_recorded", reason=str(error))
        await asyncio.sleep(UPDATE_SECONDS)


async def update_counts(store: Store, data_folder: Path, sp: str) -> None:
    """Recount the stale slices in a throttled thread, and store their counts. Raises StoreError."""
    stale, runner = store.read(slice_counts.list_stale), ThrottledRunner()
    for first in range(0, len(stale), SLICES_AT_ONCE):
        slices = stale[first : first + SLICES_AT_ONCE]
        await store.write(partial(slice_counts.begin_recount, slices=slices))
        counted = await runner.run(partial(_count, data_folder / STORE_FILE, slices, sp, runner.pause))
        await store.write(partial(slice_counts.save_counts, counted=counted))


def _count(path: Path, slices: Sequence[Slice], sp: str, pause: Callable[[], None]) -> dict[Slice, Counts]:
    counted = {}
    with closing(connect_for_reading(path)) as connection:
        for one in slices:
            try:
                counted[one] = slice_counts.count_slice(connection, one, sp)
            except sqlite3.Error as error:
                raise as_store_error(path, "read", error) from error
            pause()
    return counted
