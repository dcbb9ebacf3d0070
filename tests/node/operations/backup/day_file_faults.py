"""Damage the files of archived days, and interrupt archiving."""

from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

from adapters.clock import current_time
from node.core.keys.node_keys import new_encryption_key
from node.operations.backup import day_archiving

READER = new_encryption_key()


def flip(path: Path, at: int) -> None:
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.chmod(0o600)
    path.write_bytes(content)


LATER = current_time().date() + timedelta(days=40)


class KilledError(Exception):
    """The node ends here."""


def killed_after(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    """Have the node end right after a step is done."""
    step = getattr(day_archiving, name)

    def ending(*values: Any, **named: Any) -> None:
        step(*values, **named)
        raise KilledError

    monkeypatch.setattr(day_archiving, name, ending)
