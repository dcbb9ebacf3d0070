"""Baselines for benchmarks: the speed of the machine and libraries on the same bytes, without Yakujo."""

import time
from collections.abc import Callable, Sequence
from pathlib import Path
from statistics import median

from node.core.store.connections import connect

REPEATS = 3


def sqlite_rows_per_second(path: Path, rows: Sequence[bytes], per_commit: int) -> float:
    """Measure plain SQLite inserts per second with the store's settings, `per_commit` rows per commit."""
    connection = connect(path, "rwc")
    connection.execute("PRAGMA journal_mode = WAL")
    connection.execute("PRAGMA synchronous = FULL")
    connection.execute("CREATE TABLE IF NOT EXISTS plain (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)")
    began = time.perf_counter()
    for first in range(0, len(rows), per_commit):
        connection.execute("BEGIN IMMEDIATE")
        for row in rows[first : first + per_commit]:
            connection.execute("INSERT INTO plain (bytes) VALUES (?)", (row,))
        connection.execute("COMMIT")
    took = time.perf_counter() - began
    connection.close()
    return len(rows) / took


def time_per_item(work: Callable[[], object], count: int) -> float:
    """Return the CPU seconds per item of `work`, which handles `count` items; the median of a few runs."""
    times = []
    for _ in range(REPEATS):
        began = time.thread_time()
        work()
        times.append((time.thread_time() - began) / count)
    return median(times)
