"""Checks the nesting depth of JSON before parsing, so that the parser cannot overflow its stack."""

import re

# Matches up to the next bracket or the end, so that no search restarts at every position.
_MARK = re.compile(r'(?:[^"\[\]{}]++|"(?:[^"\\]++|\\.)*+(?:"|\\?\Z))*+([\[\]{}]|\Z)', re.DOTALL)


def exceeds_depth(text: str, levels: int) -> bool:
    """Return whether the brackets in `text` nest deeper than `levels`; it need not be valid JSON."""
    depth = 0
    for mark in _MARK.finditer(text):
        depth += {"[": 1, "{": 1, "]": -1, "}": -1, "": 0}[mark[1]]
        if depth > levels:
            return True
    return False
