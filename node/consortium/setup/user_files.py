"""Reading the users' files in `people/` together with a node's settings."""

from collections.abc import Mapping
from pathlib import Path

from node.consortium.setup.toml_folder import toml_files

UserFiles = Mapping[Path, bytes]


def read_user_files(settings_file: Path) -> UserFiles:
    """Return the bytes of each user's file in `people/` beside `settings_file`; empty if unreadable."""
    return {file: _read_content(file) for file in toml_files(settings_file.parent / "people")}


def _read_content(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError:  # reported where the file is used
        return b""
