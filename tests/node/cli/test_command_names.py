"""Each command has one name, and texts use only those names."""

import re
import subprocess
import sys
from functools import cache, reduce
from inspect import unwrap
from pathlib import Path
from typing import Any

import pytest
from typer.main import get_command
from typer.testing import CliRunner

from node.cli import build_cli_for, put_together
from node.cli.command_list import COMMANDS

ROOT = Path(__file__).parents[3]
TEXTS = (
    "node",
    "adapters",
    "canonical",
    "conf",
    "mappings",
    "systemd",
    "docs",
    "README.md",
    "ARCHITECTURE.md",
)
GENERATED_FROM_HELP = "docs/appendix/commands.md"
DOMAIN_LABEL = re.compile(r"`yakujo [a-z ]+ 1\b")  # part of a digest or a key, so it never changes
FIRST_WORD = re.compile(r'`yakujo(?: |[ "]*\n\s*(?:f?"|#)? ?)([a-z][a-z-]*)')  # also across a line's end


@cache
def whole_tree() -> Any:
    return get_command(put_together())


def find_functions(root: Any, name: str) -> list[Any]:
    """Return the function that a command runs, or those of a group."""
    command = reduce(lambda group, word: group.commands[word], name.split(), root)
    return [unwrap(one.callback) for one in getattr(command, "commands", {"": command}).values()]


@pytest.mark.heavy
def test_every_name_loads_its_command():
    for name in (one.name for one in COMMANDS if one.source):
        typed = get_command(build_cli_for([*name.split(), "--json", "node"]))
        assert find_functions(typed, name) == find_functions(whole_tree(), name), name


def test_no_command_has_two_names():
    functions = [each for one in COMMANDS if one.source for each in find_functions(whole_tree(), one.name)]
    assert len(functions) == len(set(functions))


def test_no_name_is_taken_twice():
    assert len(COMMANDS) == len({one.name for one in COMMANDS})


def test_the_list_of_a_group_imports_no_command():
    script = "import sys, node.cli as c; c.build_cli_for(['trade', '--help']); print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert "node.cli.command_list" in done.stdout
    assert not {f"node.cli.{one.source.partition('.')[0]}" for one in COMMANDS} & set(done.stdout.split())


@pytest.mark.parametrize(
    ("typed", "suggested"), [("stauts", "status"), ("braeks", "trade breaks"), ("explain", "trade explain")]
)
def test_an_unknown_name_suggests_a_listed_one(typed: str, suggested: str):
    done = CliRunner().invoke(build_cli_for([typed]), [typed])
    assert done.exit_code == 2
    assert f"Did you mean `yakujo {suggested}`" in done.stderr


def test_texts_name_only_listed_commands():
    paths = {path for name in TEXTS for path in (ROOT / name, *(ROOT / name).rglob("*"))}
    found = [
        f"{path.relative_to(ROOT)}: {name}"
        for path in paths - {ROOT / GENERATED_FROM_HELP}
        if path.suffix in {".py", ".md", ".toml", ".yml", ".json", ".html", ".service"}
        for name in FIRST_WORD.findall(DOMAIN_LABEL.sub("", path.read_text("utf-8", errors="replace")))
        if name not in {one.name for one in COMMANDS}
    ]
    assert found == []
