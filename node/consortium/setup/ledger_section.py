"""Change values under [ledger] in node.toml, and keep the operator's comments."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from adapters.toml_text import parse_toml
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.base.private_file import write_private
from node.core.base.toml_files import validate_model

_SECTION = re.compile(r"^\[ledger\].*\n((?:(?!\[).*\n)*)", re.MULTILINE)
_VALUE = r"""(\[("[^"]*"|[^\]"])*\]|"[^"]*"|'[^']*'|\w+)"""


def update_ledger_section(path: Path, values: Mapping[str, str | bool | list[str]]) -> None:
    """Set values atomically. Raises SettingsError, with the lines to write, for an unusual layout."""
    raw = path.read_bytes()
    wanted = parse_toml(raw)
    wanted["ledger"].update(values)
    validate_model(NodeSettings, wanted, SettingsError)
    lines = {key: f"{key} = {json.dumps(value)}" for key, value in values.items()}
    with suppress(ValueError):
        edited = _replace_lines(raw.decode().removesuffix("\n") + "\n", lines).encode()
        if parse_toml(edited) == wanted:
            write_private(path, edited)
            return
    raise SettingsError(f"{path}: set {', '.join(lines.values())} under [ledger], and repeat this command")


def _replace_lines(text: str, lines: Mapping[str, str]) -> str:
    if (section := _SECTION.search(text)) is None:
        return text
    body = section[1]
    for key, line in lines.items():
        old = re.search(rf"^[ \t]*{key}[ \t]*=[ \t]*{_VALUE}", body, re.MULTILINE)
        body = body[: old.start()] + line + body[old.end() :] if old else f"{line}\n{body}"
    return text[: section.start(1)] + body + text[section.end(1) :]
