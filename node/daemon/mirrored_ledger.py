"""Copy the ledger to the node's mirror, and keep each block from the node until it is durable there.

Receipts and instructions follow only from blocks that the node has applied. So this one condition ensures
that nothing leaves which a recovery from the mirror would not know. While the mirror fails, the node neither
acknowledges nor answers a message. Once the ledger has several replicas, it no longer waits.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final

import structlog

from adapters.file_errors import describe_os_error
from adapters.messages import CodedText
from node.consortium.setup.lone_network import ensure_mirror_secret
from node.consortium.setup.settings import NodeSettings
from node.core.base.named_tasks import first_exception
from node.core.ledger.block import block_digest
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.alarms import sync_alarms
from node.core.store.file import StoreFullError
from node.core.store.store import Store
from node.operations.backup.mirrored_settings import SettingsMirror
from node.operations.recovery.mirror import (
    CLAIM_FILE,
    MirrorConflictError,
    MirrorError,
    MirrorWriter,
    abandon_claimed_mirror,
    mark_abandoned_mirrors,
)
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.replica.replica import QUEUE_BLOCKS_MAX
from node.reporting.inspection.mirror_status import find_mirror

HEARTBEAT_SECONDS: Final = 2.0
SILENT_SECONDS: Final = 10.0
_ABOUT: Final = "mirror"


class MirroredLedger:
    """A Ledger whose readers wait for the mirror, if there is one. is_required: whether they must now."""

    def __init__(
        self,
        ledger: Ledger,
        current: Callable[[], NodeSettings],
        store: Store,
        is_required: Callable[[], bool],
    ) -> None:
        self.append, self.head, self.check = ledger.append, ledger.head, ledger.check
        self.ask, self.answer = ledger.ask, ledger.answer
        self._ledger, self._current, self._store, self._is_required = ledger, current, store, is_required
        self._folder = find_mirror(current())
        self._durable = 0
        self._progress = asyncio.Event()
        self._succeeded = asyncio.get_running_loop().time()
        self._fault: str | None = None

    def read(self, after: int) -> AsyncGenerator[tuple[int, bytes], None]:
        """See Ledger."""
        return self._ledger.read(after) if self._folder is None else self._read_mirrored(after)

    def is_safe(self) -> bool:
        """Return whether a block that has been read would survive the loss of this host."""
        return self._folder is not None or not self._is_required()

    async def run(self) -> None:
        """Write the mirror until cancelled, and retry after each failure. Raises MirrorConflictError."""
        if self._folder is None:
            await asyncio.to_thread(abandon_claimed_mirror, self._current().data_folder)
            await self._store.write(partial(sync_alarms, about=_ABOUT, found={}))
            await self._mark_abandoned()
            return
        async with asyncio.TaskGroup() as group:
            group.create_task(self._watch(self._folder), name="mirror alarm")
            while True:
                try:
                    await self._write(self._folder)
                except* (OSError, MirrorError) as failed:
                    error = first_exception(failed)
                    self._fault = describe_os_error(error) if isinstance(error, OSError) else str(error)
                except* LedgerUnavailableError:  # which has its own alarm
                    self._succeeded = asyncio.get_running_loop().time()
                await asyncio.sleep(HEARTBEAT_SECONDS)

    async def _read_mirrored(self, after: int) -> AsyncGenerator[tuple[int, bytes], None]:
        async with aclosing(self._ledger.read(after)) as blocks:
            async for sequence, block in blocks:
                while sequence > self._durable and self._is_required():
                    self._progress.clear()
                    await self._progress.wait()
                yield sequence, block

    async def _write(self, folder: Path) -> None:
        ensure_mirror_secret(self._current().keys_folder)
        writer, copy = await asyncio.to_thread(MirrorWriter, self._current(), folder), SettingsMirror()
        if writer.was_abandoned and not self._durable and self._is_required():
            raise MirrorConflictError(
                f"this node has later run without the mirror {folder}, so this folder is an old copy: run "
                f"`yakujo node recover`. If it is none, delete {self._current().data_folder / CLAIM_FILE}"
            )
        last, block = await asyncio.to_thread(writer.find_last_block)
        await self._check_continues(folder, last, block)
        await self._beat(writer, copy)  # first, so that a mirror which is still being filled proves nothing
        self._advance(last)
        queue: asyncio.Queue[tuple[int, bytes]] = asyncio.Queue(QUEUE_BLOCKS_MAX)
        async with asyncio.TaskGroup() as group:
            group.create_task(self._append(writer, queue), name="mirror writer")
            group.create_task(self._keep_beating(writer, copy), name="mirror heartbeat")
            group.create_task(self._mark_abandoned(), name="abandoned mirrors")
            async with aclosing(self._ledger.read(last)) as blocks:
                async for numbered in blocks:
                    await queue.put(numbered)

    async def _mark_abandoned(self) -> None:
        """Mark each former mirror as soon as it can be reached again."""
        mark = partial(mark_abandoned_mirrors, self._current().data_folder, self._folder)
        for attempt in count():
            if await asyncio.to_thread(mark):
                return
            if attempt == 0:
                structlog.get_logger().warning("mirror_not_abandoned")
            await asyncio.sleep(HEARTBEAT_SECONDS)

    async def _check_continues(self, folder: Path, last: int, block: bytes) -> None:
        """Raise MirrorConflictError unless the ledger has the mirror's last block."""
        if last == 0:
            return
        if last <= await self._ledger.head() or not self._is_required():  # else a new leader may lag
            async with aclosing(self._ledger.read(last - 1)) as blocks:
                if block_digest((await anext(blocks))[1]) == block_digest(block):
                    return
        raise MirrorConflictError(
            f"the ledger lacks block {last} of the mirror {folder}, so this node is an old copy: run "
            "`yakujo node recover`. If the members have given up that block, set mirror_folder to an empty"
            " folder"
        )

    async def _append(self, writer: MirrorWriter, queue: "asyncio.Queue[tuple[int, bytes]]") -> None:
        while True:
            blocks = [await queue.get()]
            blocks += [queue.get_nowait() for _ in range(queue.qsize())]
            await asyncio.to_thread(writer.append, blocks)
            self._fault = None
            self._advance(blocks[-1][0])

    def _advance(self, sequence: int) -> None:
        self._durable = sequence
        self._progress.set()

    async def _keep_beating(self, writer: MirrorWriter, copy: SettingsMirror) -> None:
        while True:
            await asyncio.sleep(HEARTBEAT_SECONDS)
            await self._beat(writer, copy)
            self._fault = None

    async def _beat(self, writer: MirrorWriter, copy: SettingsMirror) -> None:
        await asyncio.to_thread(writer.write_heartbeat, self._store.read(read_ledger_head).sequence)
        await asyncio.to_thread(copy.update, self._current(), writer)
        self._succeeded = asyncio.get_running_loop().time()

    async def _watch(self, folder: Path) -> None:
        """Keep the alarm current, also while a write hangs."""
        reported: dict[str, CodedText] | None = None
        loop = asyncio.get_running_loop()
        while True:
            self._progress.set()  # the ledger may have gained replicas
            is_silent = loop.time() - self._succeeded > SILENT_SECONDS
            reason = self._fault or (CodedText("mirror_silent") if is_silent else None)
            code = "alarm_mirror" if self._is_required() else "alarm_mirror_optional"
            found = {_ABOUT: CodedText(code, folder=folder, reason=reason)} if reason else {}
            if found != reported:
                with suppress(StoreFullError):
                    await self._store.write(partial(sync_alarms, about=_ABOUT, found=found))
                    reported = found
            due = loop.time() + HEARTBEAT_SECONDS / 2
            await asyncio.sleep(HEARTBEAT_SECONDS / 2)
            # A pause of this process is not the mirror's silence.
            self._succeeded = min(loop.time(), self._succeeded + loop.time() - due)
