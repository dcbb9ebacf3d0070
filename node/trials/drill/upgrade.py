"""Drill: a network activates the next matching contract under load; one node installs it only later."""

import asyncio
import time
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import partial
from random import Random
from typing import Final

from node.consortium.network.act import ActivateContract
from node.consortium.network.act_descriptions import short_contract
from node.core.base.exit_codes import LACKS_CONTRACT
from node.operations.governance.act_submission import describe_outcome, submit_act
from node.pipeline.contracts.deferral import MISSING
from node.pipeline.contracts.identity import contract_id
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import count_rows, entries_applied, query_store
from node.trials.demo.market import PROVIDERS, build_network_plan
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.providers import DemoProvider
from node.trials.demo.runner import PATIENCE_SECONDS
from node.trials.demo.scenario import Scenario
from node.trials.demo.scenario_builder import plan_mixed_trades, script_trades
from node.trials.drill.contracts import patch_canonical
from node.trials.drill.invariants import knows_all_versions, read_alarms
from node.trials.drill.nats_access import connect_to_server, transfer_leadership
from node.trials.drill.network import DrillNetwork
from node.trials.drill.phases import (
    ClientWait,
    DrillPhases,
    first_answer_waits,
    has_overdue_answer,
    log_waits_by_phase,
    result_waits,
    summarize_waits,
)
from node.trials.drill.program_upgrade import run_release_upgrade_drill
from node.trials.drill.report import DrillLog, DrillParameters

ROUNDS: Final = 36
BLOCKS_PER_SECOND: Final = 5
FRESH_SECONDS: Final = 1.0
STEADY_SECONDS: Final = 2.0
CATCH_UP_SECONDS_MAX: Final = 30.0
FROM: Final = "matching/8"
TO: Final = "matching/9"
BEHIND: Final = "sp3"
PAUSE_SECONDS_MAX: Final = 2.0
BEFORE: Final = "before the vote"
VOTE: Final = "vote and activation"
HALTED: Final = f"{BEHIND} lacks the new version"
LEADS: Final = f"the lead passes to {BEHIND}"
ENDED: Final = f"{BEHIND} ends"
STARTED: Final = f"{BEHIND} starts"
CATCHES_UP: Final = f"{BEHIND} catches up"
AFTER: Final = "afterwards"
WITHOUT_THE_NEXT: Final = f"""
for _registry in (CONTRACTS, FORGET, HALVES_OF):
    del _registry["{TO}"]
"""
"""A patch that simulates a release without the next contract."""


async def run_upgrade_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Activate the next matching contract while trading, in three phases of `asked.seconds` in all.

    If `asked.program` names another release, upgrade the nodes from that release instead.
    """
    if asked.program is not None:
        await run_release_upgrade_drill(asked, account)
        return
    prepared = partial(prepare_providers, planned={**build_network_plan(), "contract": FROM})
    stage = DrillNetwork(asked, account, _scenario(asked.seed), prepared)
    stage.providers[BEHIND].environment = patch_canonical(asked.folder / "altered", WITHOUT_THE_NEXT)
    providers = tuple(stage.providers.values())
    async with stage:
        await stage.wait_for(lambda: all(map(knows_all_versions, providers)), "all versions are announced")
        account.tell(f"{BEHIND} runs a release without {TO}")
        phases, enough = DrillPhases(account), asyncio.Event()
        async with asyncio.TaskGroup() as group:
            group.create_task(stage.play_until(enough, BLOCKS_PER_SECOND), name="load")
            since = await _play(stage, phases, asked.seconds / 3, enough)
            enough.set()
        await stage.finish(*PROVIDERS)
        account.check("each result names the matching version in force", _mixed(providers, since, account))
        _hold_waits(stage, phases)


def _scenario(seed: int) -> Scenario:
    """Build matched, mismatched, cancelled and replaced trades with clients of all providers."""
    plans = plan_mixed_trades(ROUNDS)
    Random(seed).shuffle(plans)  # noqa: S311 - reproducible test data
    return script_trades(plans, seed)


async def _play(stage: DrillNetwork, phases: DrillPhases, seconds: float, enough: asyncio.Event) -> int:
    """Run the drill's phases; return the next contract's first position. enough: ends the load."""
    phases.begin(BEFORE)
    await asyncio.sleep(seconds)
    phases.begin(VOTE)
    since = await _vote(stage)
    await stage.wait_for(lambda: MISSING in read_alarms(stage.providers[BEHIND]), f"{BEHIND} halts")
    phases.begin(HALTED)
    stage.account.check("the outdated node names the matching version it needs", await _check_status(stage))
    await asyncio.sleep(seconds)
    await stage.wait_for(
        lambda: query_store(stage.providers[BEHIND], "SELECT 1 FROM deferred LIMIT 1"),
        f"a submission waits at {BEHIND}",
    )
    stage.account.check("the outdated node defers all new submissions", _decided(stage, since))
    phases.begin(LEADS)
    await _lead(stage)
    phases.begin(ENDED)
    await stage.end(BEHIND)
    stage.providers[BEHIND].environment = {}
    phases.begin(STARTED)
    size = entries_applied(stage.providers[PROVIDERS[0]])
    await stage.start(BEHIND)
    phases.begin(CATCHES_UP)
    await _caught_up(stage, size, enough)
    phases.begin(AFTER)
    await asyncio.sleep(seconds)
    return since


async def _lead(stage: DrillNetwork) -> None:
    """Make the server that will be stopped the ledger's leader, so that stopping it hurts most."""
    async with connect_to_server(stage.providers[PROVIDERS[0]]) as client:
        if not await transfer_leadership(client, BEHIND):
            raise DemoError(f"the server of {BEHIND} did not become the ledger's leader: run the drill again")
    stage.account.tell(f"the server of {BEHIND} leads the ledger")


async def _caught_up(stage: DrillNetwork, size: int, enough: asyncio.Event) -> None:
    """Wait until the node has decided its backlog and has answered promptly for a while.

    If the machine is too slow for that under load, the load ends, so that the other checks still run.
    """
    behind = stage.providers[BEHIND]
    began = since = time.monotonic()

    def is_steady() -> bool:
        nonlocal since
        if time.monotonic() - began > CATCH_UP_SECONDS_MAX:
            enough.set()
        if not _is_at_rest(stage, behind, size):
            since = time.monotonic()
        return time.monotonic() - since >= STEADY_SECONDS

    await stage.wait_for(is_steady, f"{BEHIND} has caught up", CATCH_UP_SECONDS_MAX + PATIENCE_SECONDS)
    late = [f"only without load, after {time.monotonic() - began:.0f} s"] if enough.is_set() else []
    stage.account.check(f"{BEHIND} catches up within {CATCH_UP_SECONDS_MAX:.0f} s", late, is_timed=True)


def _is_at_rest(stage: DrillNetwork, behind: DemoProvider, size: int) -> bool:
    waiting = count_rows(behind, "deferred")
    if waiting or MISSING in read_alarms(behind) or entries_applied(behind) < size:
        return False
    own = [client for client in stage.clients.values() if client.firm.sp == BEHIND]
    return all(client.is_ready() for client in own) and not has_overdue_answer(FRESH_SECONDS, behind)


async def _vote(stage: DrillNetwork) -> int:
    """Have two of three members vote for the next contract; return the first position it decides."""
    act = ActivateContract(contract=contract_id(TO))
    for sp in ("sp1", "sp2"):
        settings = stage.providers[sp].settings
        voted = await asyncio.to_thread(submit_act, settings, act, PATIENCE_SECONDS)
        stage.account.tell(f"{sp}: {describe_outcome(voted)}")
    if voted.position is None or not voted.in_effect:
        raise DemoError(f"two of three have voted, but {TO} is not in force: {describe_outcome(voted)}")
    return voted.position + 1


async def _check_status(stage: DrillNetwork) -> list[str]:
    """Report if `yakujo status` does not name the missing contract or has the wrong exit code."""
    needed = contract_id(TO)
    code, status = await stage.status(BEHIND)
    findings = status["findings"]
    finding = next((one for one in findings if needed in one), None)
    stage.account.tell(f"yakujo status at {BEHIND}, exit code {code}: {finding}")
    is_reported = finding and code == LACKS_CONTRACT and status["waits"]["contract"] == needed
    return [] if is_reported else [f"exit code {code}, findings {findings}"]


def _decided(stage: DrillNetwork, since: int) -> Iterator[str]:
    provider = stage.providers[BEHIND]
    decided = count_rows(provider, "decided WHERE position >= ?", since)
    waiting = count_rows(provider, "deferred")
    stage.account.tell(f"{waiting} submissions wait at {BEHIND} for {TO}")
    if decided or not waiting:
        yield f"{BEHIND} has decided {decided} ledger entries since entry {since}, and {waiting} wait"


def _mixed(providers: tuple[DemoProvider, ...], since: int, account: DrillLog) -> Iterator[str]:
    """Report decisions and results that name another contract than that of their position."""
    query = (
        "SELECT position, contract, json_extract(outcome, '$.contract') FROM decided"
        " JOIN outcome USING (position)"
    )
    for provider in providers:
        found = query_store(provider, query)
        for position, decided, claimed in found:
            due = contract_id(TO if position >= since else FROM)
            if not decided == claimed == due:
                yield f"{provider.sp}: entry {position} was decided by {decided}, but names {claimed}"
        counted = Counter(short_contract(decided) for _, decided, _ in found)
        named = ", ".join(f"{count} name {contract}" for contract, count in sorted(counted.items()))
        account.tell(f"{provider.sp}: of {len(found)} receipts, rejections and results, {named}")
        if len(counted) != len((FROM, TO)):
            yield f"{provider.sp} has used only {', '.join(sorted(counted))}"


def _hold_waits(stage: DrillNetwork, phases: DrillPhases) -> None:
    """Check that no client of a running node waited long; log separately the waits for the halted node."""
    account, behind = stage.account, stage.providers[BEHIND]
    up = [provider for provider in stage.providers.values() if provider.sp != BEHIND]
    waits = {f"first answers at {provider.sp}": first_answer_waits(provider) for provider in up}
    waits["results of trades between them"] = result_waits(*up)
    for whose, found in waits.items():
        log_waits_by_phase(phases, whose, found)
    own, between = first_answer_waits(behind), result_waits(up[0], behind)
    log_waits_by_phase(phases, f"first answers at {BEHIND}", own)
    name = f"first answers at {BEHIND} before the vote, and after it has caught up"
    waits[name] = [wait for wait in own if phases.of(wait.began) in (BEFORE, AFTER)]
    awaited = [wait.seconds for wait in between if phases.of(wait.began) not in (BEFORE, AFTER)]
    account.tell(f"results between {up[0].sp} and {BEHIND} during the upgrade: {summarize_waits(awaited)}")
    account.check(
        f"no client of a running node waited longer than {PAUSE_SECONDS_MAX:g} s",
        _too_long(waits, phases),
        is_timed=True,
    )


def _too_long(waits: Mapping[str, list[ClientWait]], phases: DrillPhases) -> Iterator[str]:
    for whose, found in waits.items():
        if not found:
            yield f"{whose}: none"
        for wait in found:
            if wait.seconds > PAUSE_SECONDS_MAX:
                yield f"{whose}: {wait.seconds:.2f} s, {phases.of(wait.began)}"
