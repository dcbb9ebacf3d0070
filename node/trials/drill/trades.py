"""Builders of drill scenarios from chosen stories of the demo."""

from collections.abc import Callable, Iterable
from functools import partial
from random import Random
from typing import Final

from node.trials.demo.market import MANAGER_B, MANAGERS, DemoFirm
from node.trials.demo.native_messages import BrokerReporting
from node.trials.demo.random_trades import DemoTradeGenerator
from node.trials.demo.scenario import Scenario, ScenarioBlock
from node.trials.demo.stories import StoryBuilder

TradeScript = tuple[DemoFirm, str, Callable[[StoryBuilder], None]]
"""The plan of one trade: its asset manager, its story's name, and the function that scripts it."""

IN_ONE_MESSAGE: Final = (BrokerReporting.REPORT,)


def script_trades(
    told: Iterable[TradeScript], seed: int, ways: tuple[BrokerReporting, ...] = IN_ONE_MESSAGE
) -> Scenario:
    """Build a scenario of these trades, in order. ways: the broker's reporting styles to draw from."""
    random = Random(seed)  # noqa: S311 - reproducible test data
    book = DemoTradeGenerator(random)
    blocks = []
    for number, (manager, story, tell) in enumerate(told, start=1):
        block = ScenarioBlock(number, manager.client, story)
        tell(StoryBuilder(book, block, manager, random.choice(ways)))
        blocks.append(block)
    return Scenario(tuple(blocks))


def plan_matches(manager: DemoFirm, count: int) -> list[TradeScript]:
    """Plan `count` trades of an asset manager that match."""
    return [(manager, "matched", StoryBuilder.matched)] * count


def plan_mismatch(manager: DemoFirm, detail: str) -> TradeScript:
    """Plan a trade whose two sides differ in `detail`, such as "price"."""
    return manager, "mismatched", partial(StoryBuilder.script_mismatch, detail=detail)


def plan_mixed_trades(rounds: int) -> list[TradeScript]:
    """Plan matched, mismatched, cancelled and replaced trades for each asset manager, `rounds` times."""
    found: list[TradeScript] = []
    for _ in range(rounds):
        for manager in MANAGERS:
            found += [*plan_matches(manager, 3), plan_mismatch(manager, "price")]
            # The demo's ISO 20022 investor cannot cancel or replace.
            for by_broker in (True, False) if manager is not MANAGER_B else (True,):
                found.append((manager, "cancelled", partial(StoryBuilder.cancelled, by_broker=by_broker)))
                found.append(
                    (manager, "replaced", partial(StoryBuilder.script_replacement, by_broker=by_broker))
                )
    return found
