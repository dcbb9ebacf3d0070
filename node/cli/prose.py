"""Print sentences so that they fit the terminal, without breaking what a person copies."""

import re
import shutil
import sys
from collections.abc import Iterator

from rich.cells import cell_len

_WORD = re.compile(r"( *)((?:`[^`]*`|[^ ])+)")  # with the spaces before it; `a command` is one word


def print_prose(text: str, *, stderr: bool = False) -> None:
    """Print text, wrapped at the terminal's width. Redirected output keeps its lines, for programs."""
    stream = sys.stderr if stderr else sys.stdout
    print(wrap_prose(text, shutil.get_terminal_size().columns) if stream.isatty() else text, file=stream)


def wrap_prose(text: str, width: int) -> str:
    """Wrap each line between words. An indented line is a command, and stays whole."""
    return "\n".join(part for line in text.split("\n") for part in _wrap_line(line, width))


def _wrap_line(line: str, width: int) -> Iterator[str]:
    if line.startswith(" "):
        yield line
        return
    current = ""
    for spaces, word in _WORD.findall(line):
        if current and cell_len(current + spaces + word) > width:
            yield current
            current = word
        else:
            current += spaces + word
    yield current
