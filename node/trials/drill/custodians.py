"""Drill: custodians get each instruction and cancellation exactly once while processes are killed.

A broker and an asset manager agree trades, amend some and cancel others. Their custodians confirm each
cancellation a little later. The check uses only the custodians' files.
"""

import asyncio
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from node.consortium.setup.node_folder import write_client
from node.consortium.setup.settings import ClientSettings
from node.trials.demo.custodians import add_custodians, custodian_name, wait_for_ssis
from node.trials.demo.provider_setup import build_folder_link, prepare_providers
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import Scenario
from node.trials.drill.custodian_files import check_custodian_files
from node.trials.drill.kills import kill_and_restart
from node.trials.drill.network import DrillNetwork
from node.trials.drill.report import DrillLog, DrillParameters
from node.trials.drill.trade_lifecycle import (
    SIDES,
    LifecycleSimulator,
    draw_trade,
    find_folders,
    system_client_name,
)

TRADES_PER_KILL: Final = 10


async def run_custodians_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Kill processes `asked.count` times, with ten trades each, and check the custodians' instructions."""
    async with _Stage(asked, account) as stage:
        await wait_for_ssis(stage.providers.values(), SIDES)
        random = Random(asked.seed)  # noqa: S311 - reproducible test data
        deals = [draw_trade(number, random) for number in range((asked.count + 1) * TRADES_PER_KILL)]
        market = LifecycleSimulator(stage, deals, random)
        async with market.run_in_background():
            market.open(deals[:TRADES_PER_KILL])
            for number in range(asked.count):
                await asyncio.sleep(random.uniform(0, 2 * asked.seconds / asked.count))
                await kill_and_restart(stage, number, asked.count, random)
                first, heard = (number + 1) * TRADES_PER_KILL, market.heard
                market.open(deals[first : first + TRADES_PER_KILL])
                await stage.wait_for(partial(market.has_read_more_than, heard), "firms are served again")
            account.tell(f"{len(deals)} trades are sent; waiting for the rest")
            await _until(stage, market, market.is_over, "all trades have come to their end")
            await _until(stage, market, market.is_quiet, "custodians hear nothing more")
        fates = Counter(deal.fate.value for deal in deals)
        account.tell(", ".join(f"{count} {fate}" for fate, count in fates.items()))
        for firm in SIDES:
            told = [
                file.read_bytes() for file in find_folders(stage, custodian_name(firm), "").outbox.iterdir()
            ]
            account.tell(f"the custodian of {firm.client} has {len(told)} messages")
            account.check(
                f"the custodian of {firm.client} has each trade that stands once, and no other",
                check_custodian_files(told, Counter(net for deal in deals for net in deal.nets)),
            )
        await stage.check_invariants()
        await stage.check_no_alarms()


async def _until(
    stage: DrillNetwork, market: LifecycleSimulator, condition: Callable[[], bool], what: str
) -> None:
    """Wait until the condition holds. Raises DemoError if progress stalls first."""
    while not condition():
        await stage.wait_for(partial(_is_on, condition, market, market.heard), what)


def _is_on(condition: Callable[[], bool], market: LifecycleSimulator, heard: int) -> bool:
    return condition() or market.has_read_more_than(heard)


class _Stage(DrillNetwork):
    """A drill network without the demo's firms."""

    def __init__(self, asked: DrillParameters, account: DrillLog) -> None:
        super().__init__(asked, account, Scenario(()), _prepared)
        self._firms = ()


def _prepared(folder: Path) -> tuple[DemoProvider, ...]:
    """Create providers at which both sides have a canonical folder client and a custodian."""
    providers = prepare_providers(folder)
    add_custodians(providers, SIDES)
    for firm in SIDES:
        own = replace(firm, client=system_client_name(firm))
        provider = next(one for one in providers if one.sp == firm.sp)
        link = build_folder_link(own, provider, "json")
        said = {"kind": link.kind, **link.model_dump(mode="json", exclude_unset=True)}
        client = {"name": own.client, "institution": firm.lei, "format": "canonical", "link": said}
        write_client(provider.folder / "clients", ClientSettings.model_validate(client))
    return providers
