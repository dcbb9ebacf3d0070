"""Tuning of Python's cyclic garbage collector.

A node caches some hundred thousand small objects and creates very few cycles. With default thresholds the
collector scans the cache repeatedly, using a fifth of the CPU time or more, and finds nothing.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

THRESHOLDS = (20_000, 20, 100)  # allocations, then collections of the younger generation
WITHOUT_TASKS = (300_000, 20, 100)  # for a worker process: more than its whole cache


@contextmanager
def rare_collections(thresholds: tuple[int, int, int] = THRESHOLDS) -> Iterator[None]:
    """Raise the collector's thresholds within the block, and exclude existing objects from its scans."""
    before = gc.get_threshold()
    gc.collect()
    gc.freeze()
    gc.set_threshold(*thresholds)
    try:
        yield
    finally:
        gc.set_threshold(*before)
        gc.unfreeze()
