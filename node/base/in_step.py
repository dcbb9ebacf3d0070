"""Pieces of work of one kind, done in step: each takes its first step, then each its second, and so on.

The processor then has the code of that step at hand. For one piece after the other it fetches all code anew.
"""

from collections.abc import Generator, Iterable
from typing import TypeAlias, TypeVar

Made = TypeVar("Made")
Steps: TypeAlias = Generator[None, None, Made]
"""A piece of work that pauses between its steps, and returns what it has made."""


def in_step(works: Iterable[Steps[Made]]) -> list[Made]:
    """What each has made, in their order."""
    going, made = dict(enumerate(works)), dict[int, Made]()
    while going:
        for number, steps in list(going.items()):
            try:
                next(steps)
            except StopIteration as end:
                made[number] = end.value
                del going[number]
    return [made[number] for number in range(len(made))]
