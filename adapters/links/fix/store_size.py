"""Notice an overgrown session store: quickfix keeps and indexes every sent message until the next reset."""

from contextlib import suppress
from pathlib import Path
from typing import Final

BYTES_MAX: Final = {"header": 10_000_000, "body": 250_000_000}
"""By the file's suffix. The header file is the index, with about 20 bytes for each message."""


def measure_overgrown_store(folder: Path, session: str) -> int:
    """Return the bytes of a session's store if it exceeds a limit, and otherwise 0."""
    sizes = dict[str, int]()
    for suffix in BYTES_MAX:
        with suppress(FileNotFoundError):  # the session has not begun, or is being reset
            sizes[suffix] = (folder / f"{session}.{suffix}").stat().st_size
    return sum(sizes.values()) if any(sizes[one] > BYTES_MAX[one] for one in sizes) else 0
