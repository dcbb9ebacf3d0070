"""Detect an unoptimised build of Python, from its build options and a short benchmark.

The benchmark is measured against SQLite's bytecode interpreter, so that a slow or busy processor affects both
alike.
"""

import sqlite3
import sys
import sysconfig
import time
from collections.abc import Callable
from contextlib import closing
from typing import NamedTuple

TURNS = 30
SLOW_RATIO = (
    0.85  # 0.6 to 0.75 with Debian's 3.11, 0.95 and more with the same release compiled without optimisation
)
_DISTRIBUTIONS = "/usr"  # where Linux distributions install their Python
_COUNTING = """
WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 1500) SELECT sum(x * 7 % 13) FROM n
"""


class PythonBuild(NamedTuple):
    """A Python build and its speed. ratio: the benchmark's CPU time relative to SQLite's."""

    release: str
    prefix: str
    options: str
    ratio: float

    @property
    def is_slow(self) -> bool:
        """Whether an optimised build would be much faster."""
        is_optimised = "--enable-optimizations" in self.options or self.prefix == _DISTRIBUTIONS
        return self.ratio > SLOW_RATIO and not is_optimised


class _Fund:
    __slots__ = ("price", "quantity")

    def __init__(self, quantity: int, price: int) -> None:
        self.quantity = quantity
        self.price = price

    def gross(self) -> int:
        return self.quantity * self.price


def measure_interpreter() -> PythonBuild:
    """Describe and benchmark the running Python, which takes about 50 ms."""
    return PythonBuild(
        release=sys.version.partition(" ")[0],
        prefix=sys.base_prefix,
        options=str(sysconfig.get_config_var("CONFIG_ARGS")),
        ratio=_ratio(),
    )


def _ratio() -> float:
    """Compare the fastest of several runs, since other load slows some of them."""
    with closing(sqlite3.connect(":memory:")) as connection:
        turns = [
            (_seconds(_work), _seconds(lambda: connection.execute(_COUNTING).fetchone()))
            for _ in range(TURNS)
        ]
    return min(own for own, _ in turns) / min(sqlites for _, sqlites in turns)


def _seconds(work: Callable[[], object]) -> float:
    began = time.thread_time()
    work()
    return time.thread_time() - began


def _work() -> int:
    """Do work like a node's: create, call, compare and sort objects."""
    funds = [_Fund(number % 7 + 1, number % 11) for number in range(1_500)]
    return len(sorted(fund.price for fund in funds if fund.gross() % 3))
