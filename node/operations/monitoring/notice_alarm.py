"""The alarm for undelivered notices to users. The page's process cannot write to the store, but to a file."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from adapters.messages import CodedText
from node.core.base.private_file import write_private

_FILE: Final = "notice-failures.json"


def save_notice_failures(data_folder: Path, failures: Mapping[str, str]) -> None:
    """Record why notices still wait, by the user or firm that they are for. Raises OSError."""
    write_private(data_folder / _FILE, json.dumps(failures).encode())


def load_notice_failures(data_folder: Path) -> dict[str, str]:
    """Return what `save_notice_failures` has recorded."""
    try:
        return dict(json.loads((data_folder / _FILE).read_bytes()))
    except FileNotFoundError:
        return {}


def check_user_notices(data_folder: Path) -> dict[str, CodedText]:
    """Return the alarm by its key, while a notice cannot be delivered."""
    if not (failures := load_notice_failures(data_folder)):
        return {}
    first = min(failures)
    text = CodedText("alarm_user_notice", count=len(failures), name=first, reason=failures[first])
    return {"user notice/failed": text}
