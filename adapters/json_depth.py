"""Checks the nesting depth of JSON before parsing, so that the parser cannot overflow its stack."""

import re

# A bracket with all that stands before it, or the end: to look for one anew at each place would never end.
_MARK = re.compile(r'(?:[^"\[\]{}]++|"(?:[^"\\]++|\\.)*+(?:"|\\?\Z))*+([\[\]{}]|\Z)', re.DOTALL)


def exceeds_depth(text: str, levels: int) -> bool:
    """Return whether the brackets in `text` nest deeper than `levels`; it need not be valid JSON."""
    depth = 0
    for mark in _MARK.finditer(text):
        depth += {"[": 1, "{": 1, "]": -1, "}": -1, "": 0}[mark[1]]
        if depth > levels:
            return True
    return False
