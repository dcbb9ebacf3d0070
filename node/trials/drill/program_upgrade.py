"""Drill: a network upgrades from the previous release node by node under load; then one node rolls back.

The steps are those of docs/operators/upgrade.md.
"""

import asyncio
import shutil
import time
from collections.abc import Iterator, Mapping
from itertools import combinations
from pathlib import Path
from random import Random
from typing import Final

from node.core.base.version import PREVIOUS_RELEASE
from node.trials.demo.custodians import build_custodian_settings, list_instruction_files, submit_ssis
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import count_rows, query_store
from node.trials.demo.market import BROKER, MANAGER_G, PROVIDERS
from node.trials.demo.program import YakujoProgram, current_program, find_program
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario_builder import plan_matches, plan_mixed_trades, script_trades
from node.trials.drill.incidents import STORE_FILES
from node.trials.drill.invariants import list_disputed
from node.trials.drill.network import DrillNetwork
from node.trials.drill.phases import DrillPhases, first_answer_waits, result_waits, summarize_waits
from node.trials.drill.release_setup import TRADING, found_providers
from node.trials.drill.report import DrillLog, DrillParameters

ROUNDS: Final = 30
BLOCKS_PER_SECOND: Final = 1
BACK: Final = "sp3"
"""The node that rolls back; one of its clients uses FIX, whose sequence numbers must continue."""
_MIGRATED: Final = "store_migration_finished"
_AGREED: Final = """
    SELECT trade, MIN(position) FROM outcome WHERE kind = 'result' AND status = 'MAGR' GROUP BY trade
"""


async def run_release_upgrade_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Upgrade each node from `asked.program` and roll one back, trading `asked.seconds` between steps."""
    old, new = await _find_previous(asked.program), current_program()
    plans = plan_mixed_trades(ROUNDS) + plan_matches(MANAGER_G, 3 * ROUNDS)
    Random(asked.seed).shuffle(plans)  # noqa: S311 - reproducible test data
    account.tell(f"{old.command[0]} sets up three providers")
    away = {f"{BACK} is rolled back": BACK}
    scenario, pause = script_trades(plans, asked.seed), asked.seconds / (len(PROVIDERS) + 2)
    providers = await found_providers(old, asked.folder)
    async with DrillNetwork(asked, account, scenario, lambda _: providers, (MANAGER_G,)) as stage:
        phases, enough = DrillPhases(account), asyncio.Event()
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_until(enough, BLOCKS_PER_SECOND), name="load")
            phases.begin("all run the old release")
            await asyncio.sleep(pause)
            for sp in PROVIDERS:
                away[f"{sp} is upgraded"] = sp
                phases.begin(f"{sp} is upgraded")
                await _upgrade(stage, sp, new)
                await stage.level()
                await asyncio.sleep(pause)
            phases.begin("the upgrade is made final, and the broker gets a custodian")
            for sp in PROVIDERS:
                await stage.run(sp, "node", "finalize", stage.providers[sp].folder)
            await stage.level()
            for provider in stage.providers.values():
                await asyncio.to_thread(submit_ssis, provider, TRADING)
            stage.providers[BROKER.sp].write_client(
                build_custodian_settings(BROKER, stage.providers[BROKER.sp])
            )
            await stage.command("reload", BROKER.sp)
            await asyncio.sleep(pause)
            phases.begin(f"{BACK} is rolled back")
            await _go_back(stage, BACK, old)
            await stage.level()
            await asyncio.sleep(pause)
            enough.set()
        phases.begin("afterwards")
        await stage.finish(*PROVIDERS)
        _log_waits(stage, phases, away)
        disputed = (
            f"{one.sp}: ledger entry {at} is disputed" for one in providers for at in list_disputed(one)
        )
        account.check("both releases have the same results", disputed)
        text = "the custodian gets exactly the trades agreed since it was added"
        account.check(text, _instructed_otherwise(stage.providers[BROKER.sp]))


async def _find_previous(folder: Path | None) -> YakujoProgram:
    assert folder is not None, "the drill was asked to start from another release"
    program = find_program(folder)
    if await program.read_release() != PREVIOUS_RELEASE:
        raise DemoError(f"{folder} is not release {PREVIOUS_RELEASE}, and a node runs beside no other")
    return program


def _instructed_otherwise(provider: DemoProvider) -> Iterator[str]:
    [(since,)] = query_store(provider, "SELECT since FROM instructing")
    agreed = dict(query_store(provider, _AGREED))
    instructed = {trade for (trade,) in query_store(provider, "SELECT trade FROM instruction")}
    for trade in sorted(agreed.keys() | instructed):
        if (agreed.get(trade, -1) >= since) != (trade in instructed):
            yield f"{trade} was agreed at entry {agreed.get(trade)}; the custodian was added at {since}"
    count = count_rows(provider, "instruction WHERE standing <> 'incomplete'")
    files = list_instruction_files(BROKER, provider)
    if not count or len(files) != count:
        yield f"there are {count} instructions, and the custodian has {len(files)} files"


async def _upgrade(stage: DrillNetwork, sp: str, program: YakujoProgram) -> None:
    """Stop a node, copy its store, and start it with another release."""
    provider = stage.providers[sp]
    await program.run("check", str(provider.folder))
    began = time.monotonic()
    await stage.end(sp)
    stopped = time.monotonic()
    copy = stage.folder / "copies" / sp
    copy.mkdir(parents=True)
    for file in provider.data.glob(STORE_FILES):
        shutil.copy2(file, copy)
    provider.program = program
    copied = time.monotonic()
    await stage.start(sp)
    served = time.monotonic()
    stage.account.tell(
        f"{sp}: a pause of {served - began:.1f} s: {stopped - began:.1f} s to stop,"
        f" {copied - stopped:.1f} s to copy the store, {served - copied:.1f} s to start, of which"
        f" {_changing(provider):.1f} s to change the store's tables"
    )


async def _go_back(stage: DrillNetwork, sp: str, program: YakujoProgram) -> None:
    """Stop a node, downgrade its store, and restart it with the old release."""
    provider, began = stage.providers[sp], time.monotonic()
    folder = str(provider.folder)
    await stage.end(sp)
    await provider.program.run("node", "downgrade", folder, "--to", program.command[0])
    downgraded = time.monotonic()
    provider.program = program
    await stage.start(sp)
    served = time.monotonic()
    stage.account.tell(
        f"{sp}: a pause of {served - began:.1f} s: {downgraded - began:.1f} s to stop and for `yakujo"
        f" node downgrade`, {served - downgraded:.1f} s to start"
    )


def _changing(provider: DemoProvider) -> float:
    """Return the seconds that the last store migration took, according to the node's log."""
    migrations = [one["seconds"] for one in provider.read_log() if one.get("event") == _MIGRATED]
    return float(migrations[-1]) if migrations else 0.0


def _log_waits(stage: DrillNetwork, phases: DrillPhases, away: Mapping[str, str]) -> None:
    """Log how long the other nodes' clients waited while one was down. away: that node, by phase."""
    first = {provider.sp: first_answer_waits(provider) for provider in stage.providers.values()}
    results = {
        (one.sp, other.sp): result_waits(one, other)
        for one, other in combinations(stage.providers.values(), 2)
    }
    for phase, _ in phases.began[:-1]:
        up = [sp for sp in PROVIDERS if sp != away.get(phase)]
        answers = [wait.seconds for sp in up for wait in first[sp] if phases.of(wait.began) == phase]
        between = [
            wait.seconds
            for (one, other), waits in results.items()
            if one in up and other in up
            for wait in waits
            if phases.of(wait.began) == phase
        ]
        stage.account.tell(f"{phase}; clients of {', '.join(up)}: first answers: {summarize_waits(answers)}")
        stage.account.tell(f"    results of trades between them: {summarize_waits(between)}")
