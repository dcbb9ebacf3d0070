"""Checks the nesting depth of JSON before parsing, so that the parser cannot overflow its stack."""

import re
from collections.abc import Iterator

# Matches up to the next bracket or the end, so that no search restarts at every position.
_MARK = re.compile(r'(?:[^"\[\]{}]++|"(?:[^"\\]++|\\.)*+(?:"|\\?\Z))*+([\[\]{}]|\Z)', re.DOTALL)


def exceeds_depth(text: str, levels: int) -> bool:
    """Return whether the brackets in `text` nest deeper than `levels`; it need not be valid JSON."""
    depth = 0
    for bracket, _ in iter_brackets(text):
        depth += 1 if bracket in "[{" else -1
        if depth > levels:
            return True
    return False


def iter_brackets(text: str) -> Iterator[tuple[str, int]]:
    """Yield each bracket outside the strings of JSON text, with its offset."""
    return ((mark[1], mark.start(1)) for mark in _MARK.finditer(text) if mark[1])
