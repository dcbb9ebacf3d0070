"""Write docs/appendix/commands.md from the commands' own help.

Options that many commands share are explained once at the top; each command lists the rest.
"""

import os
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import reduce
from inspect import cleandoc
from pathlib import Path
from typing import Any

os.environ["COLUMNS"] = "100"  # before typer looks for it

from typer.core import TyperArgument
from typer.main import get_command

from node.cli import put_together
from node.cli.command_list import SECTIONS

PAGE = Path(__file__).parent.parent / "docs" / "appendix" / "commands.md"
HEAD = """\
# All commands

scripts/command_docs.py writes this page from the same texts that `yakujo COMMAND --help` prints.

| exit code | meaning |
|---|---|
| 0 | done |
| 1 | done, and something needs your attention. `reload`, `client resend`, and `fix` for a session: not done |
| 2 | not done; one sentence on standard error says why |

`run` has [more exit codes](../operators/run.md#start-and-stop),
and `status` [too](../operators/run.md#monitor-the-node).
"""
SHARED_BY = 7  # as many commands take an argument or option alike before it is explained once for all

_TYPES = {"int range": "N", "int": "N", "float range": "N", "str": "TEXT"}  # what stands for a value


@dataclass(frozen=True)
class Parameter:
    """An argument or option as the page shows it."""

    name: str
    shown: str
    text: str
    is_argument: bool
    is_required: bool

    @property
    def usage(self) -> str:
        """The parameter as typed, in brackets if it is optional."""
        return self.shown if self.is_required else f"[{self.shown}]"

    @property
    def line(self) -> str:
        """The parameter's Markdown list item, with its help text."""
        return f"- `{self.shown}`: {self.text}"


@dataclass(frozen=True)
class Command:
    """A documented command. subject: its section heading."""

    name: str
    subject: str
    text: str
    parameters: tuple[Parameter, ...]

    @property
    def link(self) -> str:
        """A Markdown link to the command's section."""
        return f"[{self.name}](#yakujo-{self.name.replace(' ', '-')})"


def page() -> str:
    """Render the command reference as Markdown."""
    found = list(_commands())
    counted = Counter(one for command in found for one in command.parameters)
    shared = [one for one, count in counted.items() if count >= SHARED_BY]
    subjects = dict.fromkeys(command.subject for command in found)
    parts = [HEAD, _index(found, subjects), _shared(shared)]
    for subject in subjects:
        parts.append(f"## {subject}\n")
        parts += [_section(one, shared) for one in found if one.subject == subject]
    return "\n".join(parts)


def _commands() -> Iterator[Command]:
    """Every command, in the order of the first screen."""
    root: Any = get_command(put_together())
    for subject, section in SECTIONS.items():
        for row in (one for one in section if one.source):
            listed = reduce(lambda group, word: group.commands[word], row.name.split(), root)
            for name, command in _below(row.name, listed):
                parameters = tuple(_parameter(one, command.context_class(command)) for one in command.params)
                yield Command(name, subject, cleandoc(command.help), parameters)


def _below(name: str, command: Any) -> list[tuple[str, Any]]:
    """List a group's commands with their full names, or else the command itself."""
    inner: dict[str, Any] = getattr(command, "commands", {})
    return [(f"{name} {word}", one) for word, one in inner.items()] or [(name, command)]


def _parameter(one: Any, context: Any) -> Parameter:
    shown, text = one.get_help_record(context)
    shown = re.sub(r" <([^>]+)>", lambda found: f" {_TYPES.get(found[1], found[1])}", shown)
    if not isinstance(one, TyperArgument):
        return Parameter(one.opts[0], shown, text, is_argument=False, is_required=one.required)
    name, _, choices = shown.partition(" ")
    shown = choices if "|" in choices else name.strip("[].") + ("" if one.nargs == 1 else "...")
    return Parameter(name, shown, text, is_argument=True, is_required=one.required)


def _index(found: list[Command], subjects: dict[str, None]) -> str:
    lines = [
        f"- {subject}: {', '.join(one.link for one in found if one.subject == subject)}"
        for subject in subjects
    ]
    return "\n".join(lines) + "\n"


def _shared(shared: list[Parameter]) -> str:
    lines = "\n".join(one.line for one in shared)
    head = "## Common options\n\nEach command's usage line shows which of these it accepts."
    return f"{head}\n\n{lines}\n"


def _section(command: Command, shared: list[Parameter]) -> str:
    """Its heading, how it is typed, its help, and what it alone takes."""
    own = [one for one in command.parameters if one not in shared]
    options = [one for one in command.parameters if one in shared and not one.is_argument]
    arguments = [one for one in command.parameters if one.is_argument]
    typed = ["yakujo", command.name, *(one.usage for one in arguments)]
    typed += ["[OPTIONS]"] if any(not one.is_argument for one in own) else []
    typed += [one.usage for one in options]
    listed = "\n".join(one.line for one in own)
    parts = [f"### yakujo {command.name}", f"    {' '.join(typed)}", command.text, listed]
    return "\n\n".join(part for part in parts if part) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
