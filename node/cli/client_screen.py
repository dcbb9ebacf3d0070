"""Fit the output of `client add` and `client activate` on one screen, and keep all of it in a file."""

import io
import math
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from enum import IntEnum
from pathlib import Path
from typing import Final, NamedTuple

from rich.cells import cell_len

from node.cli.plain_table import escape_controls
from node.cli.prose import format_count, print_prose, wrap_prose
from node.core.base.private_file import make_private_folder, write_private

LINES_MAX: Final = 40
_WIDTH: Final = 80


class Rank(IntEnum):
    """The order in which lines get room on the screen. The first two are always printed."""

    VERDICT = 0
    NEXT = 1  # printed last
    OBSTACLE = 2
    RESULT = 3
    CHECK = 4
    DETAIL = 5  # only in the file


class _Line(NamedTuple):
    text: str
    rank: Rank
    is_error: bool


class Screen:
    """The output of one command. path: the file that gets all of it. used: the rows printed already."""

    def __init__(self, path: Path, used: int = 0) -> None:
        self._path, self._room, self._lines = path, LINES_MAX - used, list[_Line]()

    def add(self, rank: Rank, *texts: str, is_error: bool = False) -> None:
        """Add lines. is_error: they go to standard error."""
        self._lines += (_Line(escape_controls(one), rank, is_error) for one in texts)

    def add_wrapped(self, rank: Rank, *texts: str) -> None:
        """Add lines for standard error that are wrapped even in a file, from which they are sent on."""
        self._lines += (_Line(wrap_prose(escape_controls(one), _WIDTH), rank, is_error=True) for one in texts)

    def add_check(self, text: str) -> None:
        """Add something that the operator should verify."""
        self.add(Rank.CHECK, f"Check: {text}")

    def add_remark(self, text: str) -> None:
        """Add a remark about one of the firm's files."""
        self.add(Rank.CHECK, text, is_error=True)

    @contextmanager
    def capture(self, rank: Rank) -> Iterator[None]:
        """Add what a step prints that other commands share."""
        streams = io.StringIO(), io.StringIO()
        try:
            with redirect_stdout(streams[0]), redirect_stderr(streams[1]):
                yield
        finally:
            for stream in streams:
                self.add(rank, *stream.getvalue().splitlines(), is_error=stream is streams[1])

    def flush(self) -> None:
        """Print the lines that fit, in their order, and write the file."""
        lines = sorted(self._lines, key=lambda one: one.rank is Rank.NEXT)
        room, shown = self._room - _count_rows(self._describe_rest(lines)), set[int]()
        for at in sorted(range(len(lines)), key=lambda at: lines[at].rank):
            rank, rows = lines[at].rank, _count_rows(lines[at].text)
            if rank <= Rank.NEXT or (rank is not Rank.DETAIL and rows <= room):
                room -= rows
                shown.add(at)
        printed = [one for at, one in enumerate(lines) if at in shown]
        if rest := [one for at, one in enumerate(lines) if at not in shown]:
            make_private_folder(self._path.parent)
            write_private(self._path, "".join(f"{one.text}\n" for one in lines).encode())
            last = sum(one.rank is not Rank.NEXT for one in printed)
            printed.insert(last, _Line(self._describe_rest(rest), Rank.VERDICT, is_error=False))
        elif lines:
            self._path.unlink(missing_ok=True)
        for one in printed:
            print_prose(one.text, stderr=one.is_error)

    def _describe_rest(self, lines: list[_Line]) -> str:
        counts = (
            format_count(count, f"more {noun}")
            for rank, noun in ((Rank.OBSTACLE, "obstacle"), (Rank.CHECK, "check"))
            if (count := sum(one.rank is rank for one in lines))
        )
        more = " and ".join(counts)
        return f"Details{more and f', with {more}'}: {self._path}"


def _count_rows(text: str) -> int:
    """Count the rows that a line takes in a terminal of 80 columns."""
    return sum(math.ceil(max(cell_len(one), 1) / _WIDTH) for one in wrap_prose(text, _WIDTH).split("\n"))
