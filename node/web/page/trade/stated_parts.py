"""Find the line of a message that each state of a fund is about, where the fund has several parts.

A result lists a fund once for each part, and not always in the order of either side's message.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class PartValues(NamedTuple):
    """One side's values for a fund, or for its part at one price, with that part's reference."""

    values: Mapping[str, str]
    reference: str | None = None


def locate_parts(known: Sequence[PartValues], lines: Sequence[PartValues]) -> dict[int, int]:
    """Map each state's index to its line's: by reference, else by values, else in order.

    known: what each state tells of one side's part, such as that side's values in its differences.
    """
    found: dict[int, int] = {}
    free = list(range(len(lines)))
    best_known = sorted(range(len(known)), key=lambda state: -len(known[state].values))
    for fits in (_has_reference, _has_values):
        for state in best_known:
            fitting = [line for line in free if state not in found and fits(lines[line], known[state])]
            if fitting:
                found[state] = state if state in fitting else fitting[0]
                free.remove(found[state])
    rest = [state for state in range(len(known)) if state not in found]
    return found | dict(zip(rest, free, strict=False))


def _has_reference(line: PartValues, known: PartValues) -> bool:
    return known.reference is not None and line.reference == known.reference


def _has_values(line: PartValues, known: PartValues) -> bool:
    shared = line.values.keys() & known.values.keys()
    return bool(shared) and all(line.values[name] == known.values[name] for name in shared)
