"""Drill: one bit flips in a member's copy of the ledger stream while its server is stopped."""

import asyncio
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Final

from node.consortium.nats.health import find_copy_damage
from node.consortium.setup.data_folder import STREAM
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.core.ledger.block import BlockFault
from node.trials.demo.ledger_view import read_node_head
from node.trials.demo.providers import DemoProvider
from node.trials.demo.runner import PATIENCE_SECONDS
from node.trials.demo.scenario_builder import plan_mixed_trades, script_trades
from node.trials.drill.nats_access import connect_to_server, publish_raw, query_stream_copy
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters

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
        account.tell(f"bit {bit} of {file.name} is flipped in the ledger copy of {SP}")
        logged = provider.log.stat().st_size
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_over(asked.seconds / 2, scenario.blocks[half:]), name="load")
            await stage.start(SP)
        await stage.settle()
        account.check("the damage is found before the node serves clients", _unfound(provider, logged))
        account.check(
            "the server's copy is repaired from the other servers", await _unhealed(stage, provider)
        )
        await stage.check_invariants(dict.fromkeys(filling, BlockFault.MALFORMED))
        await stage.check_no_alarms("block/")  # the filler blocks raise these


async def _fill(stage: DrillNetwork) -> list[int]:
    """Fill the server's first file and return the sequences used; a truncated last file leaves no gap.

    Malformed blocks serve as filler: all nodes archive them and skip them alike.
    """
    async with connect_to_server(stage.providers[SP]) as client:
        found = [await publish_raw(client, SP, FILLING + bytes(FILLING_BYTES)) for _ in range(FILLING_COUNT)]
    stage.account.tell(f"filled the ledger with {len(found)} invalid blocks of {FILLING_BYTES:,} bytes")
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
    events = list(provider.read_log(logged))
    fenced = next((n for n, one in enumerate(events) if one.get("state") == FENCED), None)
    runs = next((n for n, one in enumerate(events) if one.get("event") == RUNS), len(events))
    if fenced is None:
        yield f"{provider.log} does not report the damage"
    elif fenced > runs:
        yield "the node served clients before the damage was found"


async def _unhealed(stage: DrillNetwork, provider: DemoProvider) -> list[str]:
    """Wait for the server's copy to be repaired; if it is not, report how it differs from the archive."""
    due, found = read_node_head(provider).sequence, None
    for _ in range(round(PATIENCE_SECONDS)):
        found = await query_stream_copy(provider)
        if found is not None and found.messages >= due and find_copy_damage(found) is None:
            stage.account.tell(f"the server of {SP} holds {found.messages} blocks, none missing")
            return []
        await asyncio.sleep(1)
    return [f"{due} blocks are archived, but the server reports: {found}"]
