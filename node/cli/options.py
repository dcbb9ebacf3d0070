"""Arguments, settings loaders and output helpers that several commands share."""

import json
import os
import re
import sys
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
from pydantic import TypeAdapter

from adapters.file_errors import file_owner
from node.cli.fitted_console import FittedConsole
from node.cli.line_wrapping import find_width
from node.consortium.setup.node_folder import NODE_FILE

if TYPE_CHECKING:
    from node.consortium.setup.settings import NodeSettings


def _of_node(given: Path) -> Path:
    """Return the node's folder, given it or its node.toml. Name its owner if it is unreadable."""
    folder = given.parent if given.name == NODE_FILE else given
    if folder.is_dir() and not os.access(folder, os.R_OK | os.X_OK):
        raise typer.BadParameter(_closed(folder))
    return given.parent if given.name == NODE_FILE and given.is_file() else given


def _closed(folder: Path) -> str:
    """Return advice for an unreadable folder: it has another owner, or a wrong mode."""
    if folder.stat().st_uid == os.geteuid():
        return f"{folder} is yours, but its mode does not let you read it: `chmod u+rwx {folder}`"
    owner = file_owner(folder)
    return f"{folder} belongs to the user {owner}: write `sudo -u {owner}` in front of the command"


Folder = Annotated[
    Path,
    typer.Argument(
        metavar="FOLDER",
        callback=_of_node,
        readable=False,  # the callback gives a better error
        envvar="YAKUJO_FOLDER",
        help="The node's folder, with node.toml. By default the current one.",
        show_default=False,
        show_envvar=True,
    ),
]
AsJson = Annotated[bool, typer.Option("--json", help="Print JSON instead of tables.")]
ClientArgument = Annotated[str, typer.Argument(metavar="CLIENT", help="The client's name, as in its file.")]
IdentityFolder = Annotated[
    Path, typer.Argument(metavar="IDENTITY", help="The firm's folder, from `yakujo firm identity`.")
]
PassphraseFile = Annotated[
    Path | None, typer.Option(metavar="FILE", help="The file with the private key's passphrase.")
]
NetworkFile = Annotated[
    Path,
    typer.Option(
        metavar="FILE", help="A node's folder, a snapshot from `yakujo network members`, or the network file."
    ),
]
Number = Annotated[
    int | None, typer.Option(min=1, help="The statement's number. Needed only with a bare network file.")
]
Output = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Write the statement to this file. By default LEI-NUMBER.json."),
]
Until = Annotated[
    datetime | None,
    typer.Option(
        metavar="DAY",
        formats=["%Y-%m-%d"],
        help="The last business day on which the provider acts for the firm.",
    ),
]
Wait = Annotated[
    float,
    typer.Option("--wait", metavar="SECONDS", min=0, help="How long to wait until it is on the ledger."),
]
NoWait = Annotated[bool, typer.Option("--no-wait", help="Queue it and do not wait.")]

HERE = Path()
FILE_COLUMNS = 180
_BEYOND_ASCII = re.compile(r"[^\x00-\x7f]")
PATIENCE = 30.0


def ask_if_missing(given: str | None, option: str, meaning: str) -> str:
    """Return an option's value, and ask for a missing one at a terminal. Raises BadParameter elsewhere."""
    if given is not None:
        return given
    if not sys.stdin.isatty():
        raise typer.BadParameter(f"give {meaning}", param_hint=option)
    return str(typer.prompt(f"Enter {meaning}")).strip()


def load_node_settings(folder: Path) -> "NodeSettings":
    """Load the settings of the node in `folder`. Raises SettingsError."""
    from node.consortium.setup.settings import load_settings  # noqa: PLC0415 - many commands read none, and it imports much

    return load_settings(folder / NODE_FILE)


def load_owner_settings(folder: Path) -> "NodeSettings":
    """Load settings for a command that writes node files. Raises KeyFileExposedError for another user."""
    from node.core.keys.file_format import check_private  # noqa: PLC0415 - as above

    settings = load_node_settings(folder)
    if settings.keys_folder.is_dir():
        check_private(settings.keys_folder, settings.keys_folder.stat())
    return settings


def load_lenient_settings(folder: Path) -> "NodeSettings":
    """Load settings for a read-only command, skipping invalid client files; `yakujo status` names those."""
    from node.consortium.setup.settings import load_valid_settings  # noqa: PLC0415 - as above

    return load_valid_settings(folder / NODE_FILE)[0]


def print_json(value: object) -> None:
    """Print a model, a list of models or a dataclass as JSON on standard output."""
    dumped: Any = TypeAdapter[Any](Any).dump_json(value, indent=2, exclude_none=False)
    text = dumped.decode() + "\n"
    try:
        text.encode(sys.stdout.encoding or "utf-8")
    except UnicodeEncodeError:  # JSON can escape characters that the encoding lacks
        text = _BEYOND_ASCII.sub(lambda one: json.dumps(one[0])[1:-1], text)
    sys.stdout.write(text)


def make_console(*, markup: bool = False, stderr: bool = False) -> FittedConsole:
    """Create the console for output; it is wide when redirected, unless COLUMNS is set.

    markup: never enable it for untrusted text. stderr: print to standard error.
    """
    width = find_width(sys.stderr if stderr else sys.stdout)
    console = FittedConsole(markup=markup, highlight=False, emoji=False, stderr=stderr)
    console.size = width or FILE_COLUMNS, console.height  # Rich ignores a width alone on a dumb terminal
    console.keeps_lines = width is None
    return console


Columns = Annotated[
    list[str] | None,
    typer.Option(
        metavar="FIELD=HEADING",
        help="Read a field from this column; the field `ignored` skips it. Repeatable.",
    ),
]


def split_choices(column: list[str] | None) -> list[tuple[str, str]]:
    """Split each --column into its field and heading."""
    if not all("=" in one for one in column or ()):
        raise typer.BadParameter("write FIELD=HEADING", param_hint="--column")
    return [
        (field.strip(), heading.strip()) for field, heading in (one.split("=", 1) for one in column or ())
    ]
