"""A matching state for the benchmark, in its own process so that other states do not affect it."""

import json
import multiprocessing
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Self

from node.core.base.garbage_collection import rare_collections
from node.trials.bench.market import TradeGenerator
from node.trials.bench.matching_report import StateFigures
from node.trials.bench.open_state import BenchMatchingState, build_plaintexts, create_open_state


class StateProcess:
    """A subprocess that matches trades on a store with `open_funds` open funds; a context manager.

    described: the store's size once it was filled.
    """

    def __init__(self, path: Path, open_funds: int) -> None:
        spawned = multiprocessing.get_context("spawn")  # the child inherits no memory
        self._process = ProcessPoolExecutor(1, spawned)
        self._asked = (path, open_funds)
        self.described: StateFigures

    def __enter__(self) -> Self:
        self.described = self._process.submit(_open, *self._asked).result()
        return self

    def __exit__(self, *_: object) -> None:
        self._process.submit(_close)
        self._process.shutdown()

    def match(self, funds: int, trades: int) -> tuple[int, dict[str, float], float]:
        """Match both sides of `trades` new trades of `funds` funds, as BenchMatchingState.match does.

        The third value is the CPU seconds that plain JSON parsing takes for the same bytes.
        """
        return self._process.submit(_match, funds, trades).result()


# Globals of the child process that holds the state.
_opened = ExitStack()
_states: list[tuple[BenchMatchingState, TradeGenerator]] = []


def _open(path: Path, funds: int) -> StateFigures:
    _opened.enter_context(rare_collections())
    state, described = _opened.enter_context(create_open_state(path, funds))
    _states.append((state, TradeGenerator(1)))
    return described


def _match(funds: int, trades: int) -> tuple[int, dict[str, float], float]:
    ((state, market),) = _states
    said = build_plaintexts(market, [market.trade(funds) for _ in range(trades)])
    matched, took = state.match(said)
    began = time.thread_time()
    for plaintext in said:
        json.loads(plaintext)
    return matched, took, time.thread_time() - began


def _close() -> None:
    _opened.close()
