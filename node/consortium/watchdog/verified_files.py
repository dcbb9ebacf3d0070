"""Verification of a nats-server's block files in batches, so that a start need not read the whole stream.

Only a nats-server can verify its checksums, and only for a whole store. So a batch of files is copied into a
scratch store, which an isolated server reads (node.consortium.watchdog.examination). The running node does
this for each batch of finished files, after recording their SHA-256; from then on the daily scan finds any
change (node.consortium.watchdog.block_files). A start verifies only the newest files in the same way.
"""

import asyncio
import shutil
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import structlog
from pydantic import BaseModel, ValidationError

from node.consortium.nats.config import NatsServerSettings
from node.consortium.nats.health import find_copy_damage
from node.consortium.nats.process import NatsServerError
from node.consortium.watchdog.block_files import VERIFIED_FILE, BlockFileScan
from node.consortium.watchdog.examination import examine_store, stop_orphan_examiner
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.core.base.private_file import write_private

BATCH_FILES = 16  # of 8 MB each
RETRY_SECONDS = 600.0
_BATCHES_AT_START_MAX = 3  # with more to verify, reading the store in place is simpler and needs no space

log = structlog.get_logger(__name__)


class VerifiedPart(BaseModel):
    """The oldest block files, which a nats-server has verified: the last one's number, and their size."""

    last: int = 0
    bytes: int = 0


class VerifiedFiles:
    """The record of which block files are verified, and the verification of the others."""

    def __init__(self, settings: NatsServerSettings, store: NatsStoreFiles) -> None:
        self._store = store
        self._file = settings.directory / VERIFIED_FILE
        self._scratch = replace(settings, directory=settings.directory / "verifying")
        self._retry_at = 0.0

    async def is_enough_for_start(self) -> bool:
        """Return whether the stopped server's older files are all there, and its newest ones are intact.

        False: the whole store must be read, because it is small, not yet verified, or in doubt.
        """
        await stop_orphan_examiner(self._scratch)
        done, files = self._read(), self._store.block_files()
        older = [path for path in files if int(path.stem) <= done.last]
        recent = files[min(len(older), max(0, len(files) - BATCH_FILES)) :]
        if not older or len(recent) == len(files) or len(recent) > _BATCHES_AT_START_MAX * BATCH_FILES:
            return False
        try:
            return _size(older) == done.bytes and await self._are_intact(recent)
        except (OSError, NatsServerError) as error:
            log.warning("newest_block_files_not_verified", reason=str(error))
            return False

    async def verify_next_batch(self, scan: BlockFileScan, now: float) -> str | None:
        """Verify the running server's next batch, if it is finished; name its files if one is damaged."""
        done = self._read()
        first = done.last + 1 if done.last else self._first_number()
        *batch, following = (self._store.blocks / f"{first + n}.blk" for n in range(BATCH_FILES + 1))
        if now < self._retry_at or not following.exists():
            return None
        try:
            if not (await scan.record(batch) and await self._are_intact(batch)):
                self._retry_at = now + RETRY_SECONDS
                return f"{batch[0].name} to {batch[-1].name}"
            verified = VerifiedPart(last=first + BATCH_FILES - 1, bytes=done.bytes + _size(batch))
            write_private(self._file, verified.model_dump_json().encode())
        except (OSError, NatsServerError) as error:  # until it succeeds, a start reads more
            self._retry_at = now + RETRY_SECONDS
            log.warning("finished_block_files_not_verified", reason=str(error))
        return None

    def forget(self) -> None:
        """Forget what was verified, because the block files are replaced."""
        self._file.unlink(missing_ok=True)

    def _first_number(self) -> int:
        """Return the number of the oldest block file: a resynchronised server does not begin with 1."""
        return min((int(path.stem) for path in self._store.block_files()), default=1)

    def _read(self) -> VerifiedPart:
        with suppress(OSError, ValidationError):
            return VerifiedPart.model_validate_json(self._file.read_bytes())
        return VerifiedPart()

    async def _are_intact(self, files: Sequence[Path]) -> bool:
        """Have an isolated server read copies of consecutive files. It truncates what it cannot read."""
        scratch = NatsStoreFiles(self._scratch.directory, self._store.stream)
        await stop_orphan_examiner(self._scratch)
        try:
            copies = await asyncio.to_thread(self._copy, files, scratch)
            before = _size(copies)
            copy = (await examine_store(self._scratch, scratch)).copy
            is_whole = copy is not None and copy.messages > 0 and find_copy_damage(copy, copy.first) is None
            return is_whole and all(path.exists() for path in copies) and _size(copies) == before
        finally:
            await asyncio.to_thread(shutil.rmtree, scratch.directory, ignore_errors=True)

    def _copy(self, files: Sequence[Path], scratch: NatsStoreFiles) -> list[Path]:
        shutil.rmtree(scratch.directory, ignore_errors=True)
        scratch.directory.mkdir(mode=0o700)
        scratch.blocks.mkdir(parents=True)
        for description in self._store.blocks.parent.glob("meta.*"):
            shutil.copyfile(description, scratch.blocks.parent / description.name)
        return [shutil.copyfile(path, scratch.blocks / path.name) for path in files]


def _size(files: Sequence[Path]) -> int:
    return sum(path.stat().st_size for path in files)
