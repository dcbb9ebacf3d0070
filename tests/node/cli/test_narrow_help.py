"""Every help text is whole in a window of 80 columns."""

from collections.abc import Iterator
from typing import Any

import pytest
from typer.main import get_command
from typer.testing import CliRunner

from node.cli import put_together

WIDTH = 80


def named(command: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """What is typed for each command."""
    yield path
    for name, one in getattr(command, "commands", {}).items():
        yield from named(one, (*path, name))


def test_no_line_of_a_help_text_is_wider_than_a_window(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("COLUMNS", str(WIDTH))
    commands = put_together()
    wide = {
        line
        for path in named(get_command(commands))
        for line in CliRunner().invoke(commands, [*path, "--help"], terminal_width=WIDTH).output.splitlines()
        if len(line) > WIDTH
    }
    assert not wide
