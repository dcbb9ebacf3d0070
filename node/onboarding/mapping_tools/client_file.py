"""Read a client's sample file: as sent, as a FIX engine's log, or as a pasted message."""

import sys
from pathlib import Path

from adapters.errors import YakujoError
from node.onboarding.mapping_tools.pasted_text import restore_pasted

BYTES_MAX = 100_000_000  # a larger sample adds nothing
STANDARD_INPUT = Path("-")


def read_client_file(path: Path) -> bytes:
    """Return a sample's bytes; for a log, only its business messages. Raises YakujoError, OSError."""
    return restore_sample(read_input(path, BYTES_MAX))


def restore_sample(raw: bytes) -> bytes:
    """Return the messages in a log or in pasted text as they were sent. Raises YakujoError."""
    # A FIX file as it was sent is not repaired, because a link would reject its faults.
    if raw.startswith(b"8=FIX") and b"\x019=" in raw[:40]:
        return raw
    return restore_pasted(raw).raw


def read_input(path: Path, bytes_max: int) -> bytes:
    """Read a file, or standard input for "-", but never past a limit. Raises YakujoError, OSError."""
    if path == STANDARD_INPUT:
        name, raw = "standard input", sys.stdin.buffer.read(bytes_max + 1)
    else:
        with path.open("rb") as file:
            name, raw = str(path), file.read(bytes_max + 1)
    if len(raw) > bytes_max:
        raise YakujoError(f"{name} has more than {bytes_max:,} bytes: give a part of it")
    return raw
