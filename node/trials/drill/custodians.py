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

from node.setup.node_folder import write_client
from node.setup.settings import ClientSettings
from node.trials.demo.custodians import add_custodians, custodian_name, until_booked
from node.trials.demo.preparing import folder_link, prepare
from node.trials.demo.providers import Provider
from node.trials.demo.scenario import Scenario
from node.trials.drill.custodian_files import deviations
from node.trials.drill.dealing import SIDES, Market, deal, desk_name, files_of
from node.trials.drill.kills import kill_some
from node.trials.drill.report import Account, Asked
from node.trials.drill.stage import Stage

TRADES_PER_KILL: Final = 10


async def custodians(asked: Asked, account: Account) -> None:
    """Kill processes `asked.count` times, with ten trades each, and check the custodians' instructions."""
    async with _Stage(asked, account) as stage:
        await until_booked(stage.providers.values(), SIDES)
        random = Random(asked.seed)  # noqa: S311 - for play, and the same each time
        deals = [deal(number, random) for number in range((asked.count + 1) * TRADES_PER_KILL)]
        market = Market(stage, deals, random)
        async with market.running():
            market.open(deals[:TRADES_PER_KILL])
            for number in range(asked.count):
                await asyncio.sleep(random.uniform(0, 2 * asked.seconds / asked.count))
                await kill_some(stage, number, asked.count, random)
                first, heard = (number + 1) * TRADES_PER_KILL, market.heard
                market.open(deals[first : first + TRADES_PER_KILL])
                await stage.until_true(partial(market.has_heard_since, heard), "firms are served again")
            account.tell(f"{len(deals)} trades are sent; waiting for the rest")
            await _until(stage, market, market.is_over, "all trades have come to their end")
            await _until(stage, market, market.is_quiet, "custodians hear nothing more")
        fates = Counter(deal.fate.value for deal in deals)
        account.tell(", ".join(f"{count} {fate}" for fate, count in fates.items()))
        for firm in SIDES:
            told = [file.read_bytes() for file in files_of(stage, custodian_name(firm), "").outbox.iterdir()]
            account.tell(f"the custodian of {firm.client} has {len(told)} messages")
            account.must(
                f"the custodian of {firm.client} has each trade that stands once, and no other",
                deviations(told, Counter(net for deal in deals for net in deal.nets)),
            )
        await stage.hold()
        stage.hold_quiet()


async def _until(stage: Stage, market: Market, condition: Callable[[], bool], what: str) -> None:
    """Wait until the condition holds. Raises DemoError if progress stalls first."""
    while not condition():
        await stage.until_true(partial(_is_on, condition, market, market.heard), what)


def _is_on(condition: Callable[[], bool], market: Market, heard: int) -> bool:
    return condition() or market.has_heard_since(heard)


class _Stage(Stage):
    """The stage without the demo's firms."""

    def __init__(self, asked: Asked, account: Account) -> None:
        super().__init__(asked, account, Scenario(()), _prepared)
        self._firms = ()


def _prepared(folder: Path) -> tuple[Provider, ...]:
    """Create providers at which both sides have a canonical folder client and a custodian."""
    providers = prepare(folder)
    add_custodians(providers, SIDES)
    for firm in SIDES:
        own = replace(firm, client=desk_name(firm))
        provider = next(one for one in providers if one.sp == firm.sp)
        link = folder_link(own, provider, "json")
        said = {"kind": link.kind, **link.model_dump(mode="json", exclude_unset=True)}
        client = {"name": own.client, "institution": firm.lei, "format": "canonical", "link": said}
        write_client(provider.folder / "clients", ClientSettings.model_validate(client))
    return providers
