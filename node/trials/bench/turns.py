"""Timing of two implementations of the same work in alternation, so both meet the same machine load."""

import time
from collections.abc import Callable, Mapping
from typing import TypeAlias

Work: TypeAlias = Callable[[], object]
Seconds: TypeAlias = tuple[float, float]
"""The CPU seconds of Yakujo and of the baseline, for one piece of work."""

SLICES = 8  # in one round


def time_alternately(
    work: Mapping[str, tuple[Work, Work]],
    rounds: int,
    per_slice: int,
    progress: Callable[[str], None],
    *,
    quick: bool,
) -> dict[str, list[Seconds]]:
    """Time Yakujo and the baseline alternately; return their CPU seconds by kind of work and round."""
    slices = 1 if quick else SLICES
    times: dict[str, list[Seconds]] = {kind: [] for kind in work}
    for number in range(1 if quick else rounds):
        progress(f"round {number + 1} of {1 if quick else rounds}")
        for kind, (ours, other) in work.items():
            pairs = [(_seconds(ours, per_slice), _seconds(other, per_slice)) for _ in range(slices)]
            times[kind].append((sum(our for our, _ in pairs) / slices, sum(its for _, its in pairs) / slices))
    return times


def _seconds(work: Work, times: int) -> float:
    began = time.thread_time()
    for _ in range(times):
        work()
    return (time.thread_time() - began) / times
