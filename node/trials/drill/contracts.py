"""Drill: one node's matching contract computes a different result from the counterparty's node."""

import os
import shutil
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Final

import canonical
from node.trials.demo.market import BROKER, MANAGER_A, MANAGERS
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import Scenario, ScenarioBlock
from node.trials.drill.invariants import check_archives, check_once_in_order, query_store, read_alarms
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters
from node.trials.drill.trades import plan_matches, plan_mismatch, script_trades

ALTERED: Final = "sp3"
SIDES: Final = ("sp1", "sp3")
ALTERATION: Final = """
from canonical.rules import Rules

_newest = CONTRACTS[NEWEST]


def _lenient(view, entry, rules, contract):
    wide = {"code": "PTOL", "percent": 100}
    lenient = Rules.model_validate({"compare": {"fund": {"commission": wide, "net": wide}}})
    return _newest(view, entry, lenient, contract)


CONTRACTS[NEWEST] = _lenient
"""
"""Code that the altered node runs under the real contract's name; it ignores differences in commission."""


async def run_contracts_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Trade with one node's contract altered; check that differing results are disputed, not delivered."""
    scenario = _scenario(asked.seed)

    def prepared(folder: Path) -> tuple[DemoProvider, ...]:
        providers = prepare_providers(folder)
        other = next(provider for provider in providers if provider.sp == ALTERED)
        other.environment = patch_canonical(folder / "altered", ALTERATION)
        return providers

    async with DrillNetwork(asked, account, scenario, prepared) as stage:
        account.tell(f"the contract of {ALTERED} overlooks differences in commission")
        await stage.play_over(asked.seconds)
        await stage.wait_until_idle()
        await stage.wait_for_attestations(*SIDES)
        account.tell(f"at rest: {stage.format_heads()}")
        providers = tuple(stage.providers.values())
        account.check(
            "what both sides' nodes came to alike is told; of what differs, nobody is told any result",
            stage.answer_deviations(),
        )
        due = sum(_is_judged_otherwise(block) for block in scenario.blocks)
        account.check(
            "both sides' nodes hold what differs as disputed, with an alarm", _undisputed(stage, due)
        )
        account.check("nothing of what is disputed waits to be delivered", _released(stage))
        account.check("all archives are the same nevertheless", check_archives(providers))
        account.check("no message counts twice", check_once_in_order(providers))


def patch_canonical(folder: Path, alteration: str) -> dict[str, str]:
    """Copy and patch the `canonical` package; return the variables that make one daemon use the copy.

    alteration: Python source appended to the registry of contracts.
    """
    original, package = Path(canonical.__file__).parent, folder / canonical.__name__
    shutil.copytree(original, package, ignore=shutil.ignore_patterns("__pycache__"))
    with (package / "contracts" / "__init__.py").open("a", encoding="utf-8") as source:
        source.write(alteration)
    paths = [str(folder), str(original.parent), os.environ.get("PYTHONPATH", "")]
    return {"PYTHONPATH": os.pathsep.join(filter(None, paths)), "PYTHONSAFEPATH": "1"}


def _scenario(seed: int) -> Scenario:
    """Build matching trades, plus some commission mismatches for each asset manager."""
    told = [one for manager in MANAGERS for one in plan_matches(manager, 3)]
    told += [plan_mismatch(manager, "commission") for manager in MANAGERS for _ in range(2)]
    Random(seed).shuffle(told)  # noqa: S311 - reproducible test data
    blocks = script_trades(told, seed).blocks
    return Scenario(tuple(_untold(block) if _is_judged_otherwise(block) else block for block in blocks))


def _is_judged_otherwise(block: ScenarioBlock) -> bool:
    return block.story == "mismatched" and block.client != MANAGER_A.client


def _untold(block: ScenarioBlock) -> ScenarioBlock:
    """Return the block with only receipts expected, and no result."""
    expected = [replace(one, final="", differences={}) for one in block.expected]
    return replace(block, expected=expected)


def _disputed(provider: DemoProvider) -> list[int]:
    query = "SELECT position FROM decided WHERE finality = 'disputed' ORDER BY position"
    return [row[0] for row in query_store(provider, query)]


def _undisputed(stage: DrillNetwork, due: int) -> Iterator[str]:
    found = {sp: _disputed(stage.providers[sp]) for sp in SIDES}
    if len({tuple(positions) for positions in found.values()}) != 1 or len(found[BROKER.sp]) != due:
        yield f"{due} trades differ, disputed are {found}"
    for sp, positions in found.items():
        raised = read_alarms(stage.providers[sp])
        for position in positions:
            if f"disputed/{position}" not in raised:
                yield f"{sp} has raised no alarm about position {position}"


def _released(stage: DrillNetwork) -> Iterator[str]:
    for provider in stage.providers.values():
        for (name,) in query_store(
            provider,
            "SELECT delivery.id FROM delivery JOIN outcome ON outcome.id = delivery.outcome"
            " JOIN decided USING (position) WHERE outcome.kind = 'result' AND finality = 'disputed'",
        ):
            yield f"{provider.sp} has queued {name}, which is disputed"
