"""Saves work that a command does once, but that the many commands and nodes in a test process would repeat.

Only pure functions are cached, by their whole input: files are still read and validated each time.
Processes that tests start run without these changes.
"""

import gc
import tomllib
from copy import deepcopy
from functools import cache, lru_cache

from hypothesis.internal.entropy import deterministic_PRNG

from node.consortium.setup import market_clocks

LONG_TEXT = 2_000  # characters; shorter files are mostly one test's own


def begin() -> None:
    """Cache the markets' clock changes and the tables of long TOML texts, and prepare Hypothesis."""
    find_changes, parse = market_clocks._changes, tomllib.loads
    parse_once = lru_cache(maxsize=512)(parse)

    def parse_toml(text: str, /, **options):
        if len(text) < LONG_TEXT:
            return parse(text, **options)
        try:
            return deepcopy(parse_once(text, **options))  # callers change their tables
        except RecursionError:  # dotted names can nest deeper than a copy goes
            return parse(text, **options)

    market_clocks._changes = cache(lambda zone, year: tuple(find_changes(zone, year)))
    tomllib.loads = parse_toml
    # On first use, Hypothesis asks the collector who holds its random generator, and warns if nobody does.
    # On Python 3.14, `freeze_heap` would hide the holder.
    with deterministic_PRNG():
        pass


def freeze_heap() -> None:
    """Exclude all existing objects from garbage collection, until the process ends.

    Otherwise the first command that uses `rare_collections` would unfreeze them, and each later one would
    scan all modules and collected tests.
    """
    gc.freeze()
    gc.freeze = gc.unfreeze = lambda: None
