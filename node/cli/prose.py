"""Print sentences so that they fit the terminal, without breaking what a person copies."""

import sys
from itertools import pairwise

from node.cli.line_wrapping import find_breaks, find_width


def print_prose(text: str, *, stderr: bool = False) -> None:
    """Print text, wrapped at the terminal's width. Redirected output keeps its lines, for programs."""
    stream = sys.stderr if stderr else sys.stdout
    width = find_width(stream)
    print(wrap_prose(text, width) if width else text, file=stream)


def wrap_prose(text: str, width: int) -> str:
    """Wrap each line between words. An indented line is a command, and stays whole."""
    return "\n".join(part for line in text.split("\n") for part in _wrap_line(line, width))


def _wrap_line(line: str, width: int) -> list[str]:
    breaks = () if line.startswith(" ") else find_breaks(line, width)
    return [line[start:end].rstrip() for start, end in pairwise((0, *breaks, len(line)))]


def format_count(count: int, one: str, many: str = "") -> str:
    """Format a number with its noun. many: the plural, if it is irregular."""
    return f"{count:,} {one if count == 1 else many or f'{one}s'}"
