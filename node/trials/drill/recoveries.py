"""Drill: one disaster recovery after another, while clients of every link and format trade.

A round is one incident at a random moment, its repair with the manual's commands, and a check of all
invariants.
"""

import asyncio
import time
from random import Random
from typing import Final

from node.trials.bench.soak import Trading
from node.trials.bench.soak_report import SoakOptions
from node.trials.drill.market import DrillMarket
from node.trials.drill.report import Account, Asked
from node.trials.drill.troubles import TROUBLES, TroubledMarket

BEFORE_SECONDS: Final = (2.0, 6.0)  # of trading, before the trouble
AFTER_SECONDS: Final = 3.0
QUIET_SECONDS: Final = 15.0
"""The idle time after which a firm resends its unanswered messages."""


async def recoveries(asked: Asked, account: Account) -> None:
    """Run up to `asked.count` recoveries within `asked.seconds`, each kind once before any repeats."""
    random = Random(asked.seed)  # noqa: S311 - for play, and the same each time
    known: set[str] = set()
    clean, rounds = 0, 0
    async with DrillMarket(asked, account) as market:
        trading = Trading(market, SoakOptions(trades_per_second=1, seed=asked.seed))
        since, troubles = time.monotonic(), list[str]()
        while rounds < asked.count and time.monotonic() - since < asked.seconds:
            troubles = troubles or random.sample(sorted(TROUBLES), len(TROUBLES))
            name, rounds = troubles.pop(), rounds + 1
            account.tell(f"round {rounds}: {name}")
            trading.is_over = False
            async with asyncio.TaskGroup() as group:
                group.create_task(trading.run(0), name="trading")
                await asyncio.sleep(random.uniform(*BEFORE_SECONDS))
                await TROUBLES[name](TroubledMarket(market, random))
                await asyncio.sleep(AFTER_SECONDS)
                trading.is_over = True
            await market.settle(QUIET_SECONDS)
            await market.send_again()
            await market.settle()
            found = [one async for one in market.deviations_now() if one not in known]
            known.update(found)
            clean += not found
            account.must(f"after round {rounds}, {name}, all is as if nothing had happened", found)
        account.must("`yakujo audit` finds nothing at any node", [one async for one in market.audited()])
        account.tell(f"{clean} of {rounds} rounds were clean; {market.trades} trades; {market.heads()}")
