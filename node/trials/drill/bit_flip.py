"""Drill: one bit flips in a member's copy of the ledger stream while its server is stopped."""

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any, Final

from node.consortium.nats.health import find_copy_damage
from node.consortium.setup.data_folder import STREAM
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.core.ledger.block import BlockFault
from node.trials.demo.ledger_view import read_node_head
from node.trials.demo.providers import DemoProvider
from node.trials.drill.nats_access import connect_to_server, publish_raw, query_stream_copy
from node.trials.drill.network import PATIENCE_SECONDS, DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters
from node.trials.drill.trades import plan_mixed_trades, script_trades

SP: Final = "sp2"
FENCED, RUNS = "fenced", "node runs"
FIRST_FILE: Final = "1.blk"  # about 8 MiB
FILLING: Final = b"\x80"
FILLING_BYTES, FILLING_COUNT = 400_000, 30


async def run_bit_flip_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Corrupt a server's stream file during `asked.seconds` of trading; check detection and repair."""
    scenario = script_trades(plan_mixed_trades(2), asked.seed)
    half = len(scenario.blocks) // 2
    async with DrillNetwork(asked, account, scenario) as stage:
        provider = stage.providers[SP]
        await stage.play_over(asked.seconds / 2, scenario.blocks[:half])
        await stage.level()
        filling = await _fill(stage)
        await stage.end(SP)
        file = NatsStoreFiles(provider.data / "nats", STREAM).blocks / FIRST_FILE
        bit = flip_bit(file, Random(asked.seed))  # noqa: S311 - test data
        account.tell(f"bit {bit} of {file.name}, of the server of {SP}, is flipped")
        logged = provider.log.stat().st_size
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_over(asked.seconds / 2, scenario.blocks[half:]), name="load")
            await stage.start(SP)
        await stage.wait_until_idle()
        account.tell(f"at rest: {stage.format_heads()}")
        account.check("the damage is found before that server serves anybody", _unfound(provider, logged))
        account.check("that server has got everything back from the others", await _unhealed(stage, provider))
        await stage.check_invariants(dict.fromkeys(filling, BlockFault.MALFORMED))
        await stage.check_no_alarms("block/")  # the filler blocks raise these


async def _fill(stage: DrillNetwork) -> list[int]:
    """Fill the server's first file and return the sequences used; a truncated last file leaves no gap.

    Malformed blocks serve as filler: all nodes archive them and skip them alike.
    """
    async with connect_to_server(stage.providers[SP]) as client:
        found = [await publish_raw(client, SP, FILLING + bytes(FILLING_BYTES)) for _ in range(FILLING_COUNT)]
    stage.account.tell(f"the ledger has {len(found)} times {FILLING_BYTES} bytes more, which are no blocks")
    await stage.level()
    return found


def flip_bit(path: Path, random: Random) -> int:
    """Flip a random bit in the middle half of a file, and return its index."""
    bits = 8 * path.stat().st_size
    bit = random.randrange(bits // 4, 3 * bits // 4)
    with path.open("r+b") as file:
        file.seek(bit // 8)
        [byte] = file.read(1)
        file.seek(bit // 8)
        file.write(bytes([byte ^ 1 << bit % 8]))
    return bit


def _unfound(provider: DemoProvider, logged: int) -> Iterator[str]:
    """Report if the log, from byte `logged` on, lacks the watchdog's fencing before the node's start."""
    events = list(_events(provider, logged))
    fenced = next((n for n, one in enumerate(events) if one.get("state") == FENCED), None)
    runs = next((n for n, one in enumerate(events) if one.get("event") == RUNS), len(events))
    if fenced is None:
        yield f"nothing in {provider.log} says so"
    elif fenced > runs:
        yield "it was found later: the node ran before"


def _events(provider: DemoProvider, logged: int) -> Iterator[dict[str, Any]]:
    with provider.log.open("rb") as file:
        file.seek(logged)
        for line in file:
            try:
                yield json.loads(line)
            except ValueError:
                continue  # a trace, or a line that is being written


async def _unhealed(stage: DrillNetwork, provider: DemoProvider) -> list[str]:
    """Wait for the server's copy to be repaired; if it is not, report how it differs from the archive."""
    due, found = read_node_head(provider).sequence, None
    for _ in range(round(PATIENCE_SECONDS)):
        found = await query_stream_copy(provider)
        if found is not None and found.messages >= due and find_copy_damage(found) is None:
            stage.account.tell(f"the server of {SP} holds {found.messages} blocks, none missing")
            return []
        await asyncio.sleep(1)
    return [f"{due} blocks are archived, the server says: {found}"]
