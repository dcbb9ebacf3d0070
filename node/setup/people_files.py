"""Reading the users' files in `people/` together with a node's settings."""

from collections.abc import Mapping
from pathlib import Path

from node.setup.toml_folder import toml_files

PeopleFiles = Mapping[Path, bytes]


def people_beside(settings_file: Path) -> PeopleFiles:
    """Return the bytes of each user's file in `people/` beside `settings_file`; empty if unreadable."""
    return {file: _said(file) for file in toml_files(settings_file.parent / "people")}


def _said(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError:  # reported where the file is used
        return b""
