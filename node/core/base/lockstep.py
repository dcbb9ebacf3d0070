"""Running generators in lockstep: the first step of each, then the second step of each, and so on.

This keeps each step's code in the CPU cache, which is faster than finishing one generator at a time.
"""

from collections.abc import Generator, Iterable
from typing import TypeAlias, TypeVar

Made = TypeVar("Made")
Steps: TypeAlias = Generator[None, None, Made]
"""A generator that yields between its steps and returns its result."""


def run_in_lockstep(works: Iterable[Steps[Made]]) -> list[Made]:
    """Advance all generators one step at a time, and return their results in the original order."""
    going, made = dict(enumerate(works)), dict[int, Made]()
    while going:
        for number, steps in list(going.items()):
            try:
                next(steps)
            except StopIteration as end:
                made[number] = end.value
                del going[number]
    return [made[number] for number in range(len(made))]
