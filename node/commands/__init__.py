"""The command line: one module per command, put together here.

Only the module of the command that was typed is imported: the others cost a second.

Exit codes, the same for all: 0 done, 1 done and something found that a person should look at, 2 not done: a
wrong argument, setting or file, told in one sentence on standard error. `yakujo run` has two more.
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from inspect import getdoc
from io import TextIOWrapper
from typing import Annotated, Any

import typer

from adapters.errors import YakujoError
from adapters.unreadable import unusable
from node.base.exit_codes import NOT_DONE
from node.base.version import describe_version
from node.commands.first_screen import COMMANDS, FirstScreen

TOGETHER = {
    "approve": "decisions",
    "withdraw": "decisions",
    "admit": "votes",
    "remove": "votes",
    "replace-key": "votes",
    "revoke": "delegate",
    "replace-identity": "identity",
}
"""The modules of the commands that have none of their own name."""


PURPOSE = "Trade confirmation between brokers and institutional investors over a shared, encrypted ledger."


def _tell(wanted: bool) -> None:  # noqa: FBT001 - the form of a callback
    if wanted:
        print(describe_version())
        raise typer.Exit


def put_together(names: Sequence[str] = COMMANDS) -> typer.Typer:
    """The command line with some of its commands. Of the others it knows the names."""
    commands = typer.Typer(
        name="yakujo",
        cls=FirstScreen,
        help=PURPOSE,
        epilog="Start here: yakujo init trial && yakujo check trial && yakujo run trial",
        no_args_is_help=True,
        add_completion=False,
        pretty_exceptions_enable=False,
        rich_markup_mode=None,
    )
    commands.callback()(_first)  # else one command alone would be run without being named
    for name in COMMANDS:
        command = command_of(name) if name in names else _unread
        if isinstance(command, typer.Typer):
            _list_whole_sentences(command)
            commands.add_typer(command)
        else:
            commands.command(name)(command)
    return commands


def _unread() -> None:
    """Stand for a command that was not typed: a mistyped name is told with those that are like it."""
    raise AssertionError


def _first(
    *,
    version: Annotated[
        bool, typer.Option("--version", help="Print the release, and end.", callback=_tell, is_eager=True)
    ] = False,
) -> None:
    """What stands before every command."""


def command_of(name: str) -> Any:
    """What runs when `name` is typed: a function, or the group of the commands that follow it."""
    module = import_module(f"node.commands.{TOGETHER.get(name, name)}")
    return getattr(module, name.replace("-", "_"))


def _list_whole_sentences(group: typer.Typer) -> None:
    """Have a group's list say all of what each command does first; what is not given it cuts to one line."""
    for command in group.registered_commands:
        command.short_help = _first_sentence(getdoc(command.callback))


def _first_sentence(text: str | None) -> str:
    assert text, "each command says what it does"
    return " ".join(text.partition("\n\n")[0].split()).partition(". ")[0].rstrip(".")


def typed_in(arguments: Sequence[str]) -> typer.Typer:
    """As much of the command line as `arguments` need."""
    return put_together([word for word in arguments if not word.startswith("-")][:1])


def app(arguments: Sequence[str] | None = None, commands: typer.Typer | None = None) -> None:
    """Run the command in `arguments`, by default those of the process, and exit with its code."""
    arguments = sys.argv[1:] if arguments is None else arguments
    if isinstance(sys.stdout, TextIOWrapper):  # a terminal's character set may lack those of names
        with suppress(OSError):  # some pipes count as files with a place, and have none
            sys.stdout.reconfigure(errors="backslashreplace")
    try:
        (commands or typed_in(arguments))(arguments)
    except (YakujoError, OSError) as error:
        print(f"yakujo: {unusable(error) if isinstance(error, OSError) else error}", file=sys.stderr)
        sys.exit(NOT_DONE)
