"""Released command names keep working as hidden aliases, and texts use only the listed names."""

import json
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
ALIASES = {command.alias: command.name for command in COMMANDS if command.alias}
TEXTS = ("node", "adapters", "conf", "mappings", "systemd", "docs", "README.md", "ARCHITECTURE.md")
ABOUT_EARLIER_RELEASES = {
    "docs/operators/upgrade.md",
    "node/cli/downgrade.py",
    "node/core/store/file.py",
    "node/operations/recovery/downgrade.py",
    "node/trials/drill/program_upgrade.py",
}
GENERATED_FROM_HELP = "docs/appendix/commands.md"
DOMAIN_LABEL = re.compile(r'"yakujo [a-z ]+ 1\b')  # part of a digest or a key, so it never changes


@cache
def whole_tree() -> Any:
    return get_command(put_together())


def find_functions(root: Any, name: str) -> list[Any]:
    """Return the function that a command runs, or those of a group."""
    command = reduce(lambda group, word: group.commands[word], name.split(), root)
    return [unwrap(one.callback) for one in getattr(command, "commands", {"": command}).values()]


@pytest.mark.heavy
def test_every_released_and_listed_name_loads_its_command():
    """test_released_surface.py compares the options and JSON of the whole tree with each release's."""
    released = {
        name.removeprefix("yakujo ")
        for path in ROOT.glob("tests/released/*/surface/commands.json")
        for name in json.loads(path.read_text(encoding="utf-8"))["given"]
    }
    assert {"trades", "page people", "alarm test", "securities"} <= released
    for name in released | set(ALIASES.values()):
        typed = get_command(build_cli_for([*name.split(), "--json", "node"]))
        assert find_functions(typed, name) == find_functions(whole_tree(), name), name


def test_an_alias_runs_the_listed_command():
    for alias, name in ALIASES.items():
        assert find_functions(whole_tree(), alias) == find_functions(whole_tree(), name), alias


def test_no_name_is_taken_twice():
    names = [*(one.name for one in COMMANDS), *(one.alias for one in COMMANDS if one.alias)]
    assert len(names) == len(set(names))


def test_the_list_of_a_group_imports_no_command():
    script = "import sys, node.cli as c; c.build_cli_for(['trade', '--help']); print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert "node.cli.command_list" in done.stdout
    assert not {f"node.cli.{one.source.partition('.')[0]}" for one in COMMANDS} & set(done.stdout.split())


@pytest.mark.parametrize(
    ("typed", "suggested"), [("stauts", "status"), ("todya", "trade breaks"), ("explain", "trade explain")]
)
def test_an_unknown_name_suggests_a_listed_one(typed: str, suggested: str):
    done = CliRunner().invoke(build_cli_for([typed]), [typed])
    assert done.exit_code == 2
    assert f"Did you mean `yakujo {suggested}`" in done.stderr


def test_texts_name_no_alias():
    first_words = "|".join({alias.split()[0] for alias in ALIASES})
    alias = re.compile(rf'(?:(?<!-u )yakujo |`yakujo[ "]*\n\s*(?:f?"|#)? ?)(?:{first_words})(?![a-z-])')
    paths = {path for name in TEXTS for path in (ROOT / name, *(ROOT / name).rglob("*"))}
    found = [
        f"{path.relative_to(ROOT)}: {name}"
        for path in paths - {ROOT / name for name in (*ABOUT_EARLIER_RELEASES, GENERATED_FROM_HELP)}
        if path.suffix in {".py", ".md", ".toml", ".yml", ".json", ".html", ".service"}
        for name in alias.findall(DOMAIN_LABEL.sub("", path.read_text(encoding="utf-8", errors="replace")))
    ]
    assert found == []
