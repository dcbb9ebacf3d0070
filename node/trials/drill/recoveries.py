"""Drill: one disaster recovery after another, while clients of every link and format trade.

A round is one incident at a random moment, its repair with the manual's commands, and a check of all
invariants.
"""

import asyncio
import time
from random import Random
from typing import Final

from node.trials.bench.soak import SteadyLoad
from node.trials.drill.incidents import INCIDENTS, IncidentContext
from node.trials.drill.recovery_network import RecoveryNetwork
from node.trials.drill.report import DrillLog, DrillParameters

BEFORE_SECONDS: Final = (2.0, 6.0)  # of trading before the incident
AFTER_SECONDS: Final = 3.0
QUIET_SECONDS: Final = 15.0
"""The idle time after which a firm resends its unanswered messages."""


async def run_recoveries_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Run up to `asked.count` recoveries within `asked.seconds`, each kind once before any repeats."""
    random = Random(asked.seed)  # noqa: S311 - reproducible test data
    known: set[str] = set()
    clean, rounds = 0, 0
    async with RecoveryNetwork(asked, account) as market:
        trading = SteadyLoad(market, trades_per_second=1, seed=asked.seed)
        since, troubles = time.monotonic(), list[str]()
        while rounds < asked.count and time.monotonic() - since < asked.seconds:
            troubles = troubles or random.sample(sorted(INCIDENTS), len(INCIDENTS))
            name, rounds = troubles.pop(), rounds + 1
            account.tell(f"round {rounds}: {name}")
            trading.is_over = False
            async with asyncio.TaskGroup() as group:
                group.create_task(trading.run(0), name="trading")
                await asyncio.sleep(random.uniform(*BEFORE_SECONDS))
                await INCIDENTS[name](IncidentContext(market, random))
                await asyncio.sleep(AFTER_SECONDS)
                trading.is_over = True
            await market.wait_until_idle(QUIET_SECONDS)
            await market.resend_unanswered()
            await market.wait_until_idle()
            found = [one async for one in market.check_all() if one not in known]
            known.update(found)
            clean += not found
            account.check(f"round {rounds}: full recovery from {name}", found)
        await market.check_audits()
        account.tell(f"{clean} of {rounds} rounds passed, with {market.trades} trades")
        market.log_heads()
