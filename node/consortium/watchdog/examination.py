"""Verification of a nats-server's store before the server goes into service.

After a clean stop a nats-server trusts its index and reads no blocks, so it would miss a flipped bit and
could still lead. Without the index it verifies every block's checksum. So it is first run without the index,
unreachable and without a quorum. It truncates what it cannot read and writes a new index.
"""

import re
import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from node.consortium.nats.config import NatsServerSettings, render_isolated_config
from node.consortium.nats.health import StreamCopy, find_stream_copy, is_jetstream_off, mentions_corruption
from node.consortium.nats.monitoring import fetch_monitoring
from node.consortium.nats.process import NatsProcess, ServerStartError, find_nats_binary
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.core.base.private_file import write_private

START_SECONDS = 120.0
READ_BYTES_PER_SECOND = 20_000_000  # assumes a slow disk; anything slower is reported
_LOG_STAMP = re.compile(r"^\[\d+\] \S+ \S+ \[\w+\] ")  # process, date, time, level


@dataclass(frozen=True, slots=True)
class StoreExamination:
    """The result of verifying a nats-server's store.

    copy: the stream, if any. corrupt: why it did not start.
    """

    copy: StreamCopy | None
    corrupt: str | None = None


async def examine_store(
    settings: NatsServerSettings, store: NatsStoreFiles, *, keep_index: bool = False
) -> StoreExamination:
    """Run the nats-server in isolation so that it verifies its store, and return the result.

    keep_index: it reads Raft's files, and the blocks only if its index is stale. Raises NatsServerError if it
    fails to start for a reason other than damage, and OSError if it does not respond.
    """
    process = await _prepared(settings)
    if not keep_index:
        store.delete_index()
    seconds = START_SECONDS + store.size() / READ_BYTES_PER_SECOND
    found: dict[str, str] = {}

    async def ready() -> None:
        found.update(await process.ports())

    try:
        await process.start(ready, seconds)
        url = found["monitoring"]
        jetstream = await fetch_monitoring(url, "/jsz?accounts=true&streams=true&config=true")
    except ServerStartError:
        last = process.last_log_line()
        if process.pid is None and mentions_corruption(last):
            return StoreExamination(None, _LOG_STAMP.sub("", last))
        raise
    finally:
        await process.stop()
    return _examination(jetstream, store.stream)


async def stop_orphan_examiner(settings: NatsServerSettings) -> None:
    """Stop a nats-server that was left verifying the store when its daemon was killed."""
    await NatsProcess(Path(), _config_file(settings)).stop_orphan()


def _config_file(settings: NatsServerSettings) -> Path:
    return settings.directory / "examining.conf"


async def _prepared(settings: NatsServerSettings) -> NatsProcess:
    """Return an isolated server process, not yet started, with its own empty log."""
    config = _config_file(settings)
    config.with_suffix(".log").unlink(missing_ok=True)
    write_private(config, render_isolated_config(settings, secrets.token_hex(32)).encode())
    return NatsProcess(await find_nats_binary(settings), config)


def _examination(jetstream: Mapping[str, Any], stream: str) -> StoreExamination:
    if is_jetstream_off(jetstream):
        raise ServerStartError(
            "JetStream has switched itself off while its store was examined: check the free disk space"
        )
    return StoreExamination(find_stream_copy(jetstream, stream))
