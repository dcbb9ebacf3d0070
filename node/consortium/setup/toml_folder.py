"""Listing the TOML files in a folder of clients, users or mappings."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from adapters.file_errors import describe_read_error

_LEFT_BESIDE: Final = ("._", ".#")
"""Name prefixes of the helper files that macOS and Emacs create beside ordinary ones."""


def toml_files(folder: Path, pattern: str = "*.toml") -> tuple[Path, ...]:
    """Return a folder's TOML files, sorted, without macOS and Emacs helper files; empty if it is missing."""
    return tuple(sorted(file for file in folder.glob(pattern) if not file.name.startswith(_LEFT_BESIDE)))


def find_listing_error(folder: Path) -> str:
    """Return an error text if a folder exists but cannot be listed, else an empty string."""
    try:
        os.listdir(folder)  # noqa: PTH208 - the call `glob` makes, but `glob` hides its errors
    except OSError as error:
        return describe_read_error(folder, error) if os.path.lexists(folder) else ""
    return ""


def find_misnamed_files(folder: Path) -> Iterator[str]:
    """Yield an error text for each file that is ignored because of a suffix such as .TOML or .toml.txt."""
    for file in sorted(folder.glob("*")):
        plain = file.name.lower().removesuffix(".txt")
        if plain.endswith(".toml") and not file.name.endswith(".toml") and not file.name.startswith("."):
            meant = file.name[: len(plain) - len(".toml")] + ".toml"
            yield f"{file} is not read, as its name does not end in .toml: rename it to {meant}"
