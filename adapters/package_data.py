"""Locates the data folders that are shipped with the package."""

import sysconfig
from functools import cache
from pathlib import Path

_CHECKOUT = Path(__file__).resolve().parents[1]


@cache
def shared_folder(name: str) -> Path:
    """Return the path of a shipped data folder ("mappings", "conf"), installed or in a checkout."""
    installed = Path(sysconfig.get_path("data")) / "share" / "yakujo" / name
    return installed if installed.is_dir() else _CHECKOUT / name
