"""The commands of node.cli.command_list that the command server may run, because they only read.

The table is not in node.cli, because importing that package is what a served command saves.
"""

import os
from collections.abc import Sequence

_LANGUAGES = ("--japanese", "--english")

SERVED_COMMANDS = {
    "status": ("FOLDER", "--json"),
    "trade list": ("FOLDER", "--json", "--status=", "--reference=", "--limit="),
    "trade explain": ("REF", "FOLDER", "--json", "--rows", "--institution=", *_LANGUAGES),
    "trade history": ("REF", "FOLDER", "--json", "--full", "--canonical"),  # --save writes files
    "client rejections": ("FOLDER", "--json", "--client=", "--find=", "--limit="),
    "network members": ("FOLDER", "--json"),  # --snapshot writes a file
}
"""Each command's arguments in order, and its harmless options; `=` marks those that take a value.

List nothing that writes a user's file, reads standard input, opens keys (as `trade breaks` does), uses the
network, or computes for minutes within the node's share of the machine (as `trade stats` can).
"""


def parse_served_command(arguments: Sequence[str]) -> tuple[str, str] | None:
    """Return the command's name, and its node's folder. None: the command must run by itself."""
    for length in (1, 2):
        name = " ".join(arguments[:length])
        if parameters := SERVED_COMMANDS.get(name):
            folder = _find_folder(arguments[length:], parameters)
            return None if folder is None else (name, folder)
    return None


def _find_folder(arguments: Sequence[str], parameters: Sequence[str]) -> str | None:
    """Return the folder that the arguments name or imply; None if they have an unlisted option."""
    positional, words = list[str](), iter(arguments)
    for word in words:
        option, equals, _ = word.partition("=")
        if not word.startswith("-"):
            positional.append(word)
        elif f"{option}=" in parameters:
            if not equals:
                next(words, None)  # the option's value
        elif word not in parameters:
            return None
    given = positional[parameters.index("FOLDER") :]
    return given[0] if given else os.environ.get("YAKUJO_FOLDER") or "."
