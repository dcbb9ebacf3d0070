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

from node.base.private_file import write_private
from node.guard.server_files import ServerStore
from node.nats.config import ServerSettings, examining_config
from node.nats.health import Copy, copy_in, is_off, names_corruption
from node.nats.monitoring import monitored
from node.nats.process import NatsProcess, ServerStartError, usable_binary

START_SECONDS = 120.0
READ_BYTES_PER_SECOND = 20_000_000  # of a slow disk; a slower one is reported
_LOG_STAMP = re.compile(r"^\[\d+\] \S+ \S+ \[\w+\] ")  # process, date, time, level


@dataclass(frozen=True, slots=True)
class Examination:
    """The result of verifying a nats-server's store.

    copy: the stream, if any. corrupt: why it did not start.
    """

    copy: Copy | None
    corrupt: str | None = None


async def examined(settings: ServerSettings, store: ServerStore) -> Examination:
    """Run the nats-server in isolation so that it verifies its whole store, and return the result.

    Raises ServerError if it fails to start for a reason other than damage, and OSError if it does not
    respond.
    """
    process = await _prepared(settings)
    store.forget_index()
    seconds = START_SECONDS + store.size() / READ_BYTES_PER_SECOND
    found: dict[str, str] = {}

    async def ready() -> None:
        found.update(await process.ports())

    try:
        await process.start(ready, seconds)
        url = found["monitoring"]
        jetstream = await monitored(url, "/jsz?accounts=true&streams=true&config=true")
    except ServerStartError:
        last = process.last_log_line()
        if process.pid is None and names_corruption(last):
            return Examination(None, _LOG_STAMP.sub("", last))
        raise
    finally:
        await process.stop()
    return _examination(jetstream, store.stream)


async def end_examination(settings: ServerSettings) -> None:
    """Stop a nats-server that was left verifying the store when its daemon was killed."""
    await NatsProcess(Path(), _config_file(settings)).end_orphan()


def _config_file(settings: ServerSettings) -> Path:
    return settings.directory / "examining.conf"


async def _prepared(settings: ServerSettings) -> NatsProcess:
    """The server's process, not yet started, with a log of its own that is empty."""
    config = _config_file(settings)
    config.with_suffix(".log").unlink(missing_ok=True)
    write_private(config, examining_config(settings, secrets.token_hex(32)).encode())
    return NatsProcess(await usable_binary(settings), config)


def _examination(jetstream: Mapping[str, Any], stream: str) -> Examination:
    if is_off(jetstream):
        raise ServerStartError("JetStream has switched itself off while its store was examined")
    return Examination(copy_in(jetstream, stream))
