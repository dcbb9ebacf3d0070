"""Builders of drill scenarios from chosen stories of the demo."""

from collections.abc import Callable, Iterable
from functools import partial
from random import Random
from typing import Final

from node.trials.demo.book import Book
from node.trials.demo.market import MANAGER_B, MANAGERS, Firm
from node.trials.demo.native_messages import BrokerReporting
from node.trials.demo.scenario import Block, Scenario
from node.trials.demo.stories import Teller

Told = tuple[Firm, str, Callable[[Teller], None]]
"""The plan of one trade: its asset manager, its story's name, and the function that scripts it."""

IN_ONE_MESSAGE: Final = (BrokerReporting.REPORT,)


def trades(told: Iterable[Told], seed: int, ways: tuple[BrokerReporting, ...] = IN_ONE_MESSAGE) -> Scenario:
    """Build a scenario of these trades, in order. ways: the broker's reporting styles to draw from."""
    random = Random(seed)  # noqa: S311 - for play, and the same each time
    book = Book(random)
    blocks = []
    for number, (manager, story, tell) in enumerate(told, start=1):
        block = Block(number, manager.client, story)
        tell(Teller(book, block, manager, random.choice(ways)))
        blocks.append(block)
    return Scenario(tuple(blocks))


def matched(manager: Firm, count: int) -> list[Told]:
    """Plan `count` trades of an asset manager that match."""
    return [(manager, "matched", Teller.matched)] * count


def mismatched(manager: Firm, detail: str) -> Told:
    """Plan a trade whose two sides differ in `detail`, such as "price"."""
    return manager, "mismatched", partial(Teller.mismatched, detail=detail)


def mixed(rounds: int) -> list[Told]:
    """Plan matched, mismatched, cancelled and replaced trades for each asset manager, `rounds` times."""
    found: list[Told] = []
    for _ in range(rounds):
        for manager in MANAGERS:
            found += [*matched(manager, 3), mismatched(manager, "price")]
            # The demo's ISO 20022 investor cannot cancel or replace.
            for by_broker in (True, False) if manager is not MANAGER_B else (True,):
                found.append((manager, "cancelled", partial(Teller.cancelled, by_broker=by_broker)))
                found.append((manager, "replaced", partial(Teller.replaced, by_broker=by_broker)))
    return found
