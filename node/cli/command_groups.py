"""The groups of the command table: their help, their suggestions and their argument errors."""

import re
from collections.abc import Iterable
from datetime import datetime
from difflib import get_close_matches
from typing import Any

import typer
from typer.core import TyperGroup
from typing_extensions import override

from node.cli.command_list import COMMANDS, SECTIONS, Command

_EXAMPLE = datetime(2026, 11, 20, 15, 50)  # noqa: DTZ001 - naive, like user input
_FORMS = re.compile(r"does not match the formats (.+)\.$")


def _in_words(fault: str) -> str:
    """Reword an argument error without programmer's jargon."""
    text = fault.removeprefix("Value error, ")
    if forms := _FORMS.search(text):
        examples = re.findall(r"'([^']+)'", _EXAMPLE.strftime(forms[1]))
        return f"{text[: forms.start()]}is invalid: write it as {' or '.join(examples)}"
    numbers = {"valid integer": "write a whole number, with digits only", "valid number": "write a number"}
    return next((remedy for word, remedy in numbers.items() if word in text), text)


class RootCommandGroup(TyperGroup):
    """The top-level command group, which lists commands under headings and rewords argument errors."""

    @override
    def invoke(self, ctx: Any) -> Any:
        """Run the command that was typed."""
        try:
            return super().invoke(ctx)
        except typer.BadParameter as error:
            error.message = _in_words(error.message)
            raise

    @override
    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find the typed command, or suggest similar ones from every group."""
        if args[0] not in self.commands:
            similar = " or ".join(f"`yakujo {name}`" for name in _find_similar(args[0]))
            ctx.fail(f"No such command {args[0]!r}." + (f" Did you mean {similar}?" if similar else ""))
        return super().resolve_command(ctx, args)

    @override
    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """List the commands under their headings."""
        width = max(len(name) for name, _ in _list_group("", COMMANDS))
        for heading, section in SECTIONS.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), text) for name, text in _list_group("", section)])


class NounGroup(TyperGroup):
    """A group such as `yakujo trade`, whose help comes from the table and so imports no command."""

    @override
    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """List the group's commands in the table's order."""
        with formatter.section("Commands"):
            formatter.write_dl(_list_group(str(self.name), COMMANDS))


def _list_group(group: str, commands: Iterable[Command]) -> list[tuple[str, str]]:
    """List the last word and the summary of each command directly in `group`."""
    return [(one.name.split()[-1], one.summary) for one in commands if one.name.rpartition(" ")[0] == group]


def _find_similar(typed: str) -> list[str]:
    """Return the commands whose last word is closest to a mistyped word."""
    words = {one.name: one.name.split()[-1] for one in COMMANDS}
    closest = get_close_matches(typed, set(words.values()), n=2, cutoff=0.75)
    return [name for name, word in words.items() if word in closest]
