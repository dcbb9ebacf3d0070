"""Detects files that kept growing in the archive because a program still had them open.

The late data is never read, so the operator is warned and can resubmit the whole file.
"""

from collections.abc import Iterator
from pathlib import Path

from adapters.links.folder.files import FileIdentity, has_local_writer, stat_identity


class LateWriteMonitor:
    """Watches one client's archived files for late writes. All methods but `grown_files` block on I/O."""

    def __init__(self) -> None:
        self._open: dict[Path, FileIdentity] = {}
        self._grown: set[Path] = set()

    def watch(self, file: Path, taken: FileIdentity) -> None:
        """Start watching an archived file if it is still open for writing or has changed already."""
        if has_local_writer(file) or not _is_still(file, taken):
            self._open[file] = taken

    def poll(self) -> None:
        """Check which watched files have grown, and forget those that are closed or gone."""
        for file, taken in tuple(self._open.items()):
            is_open = has_local_writer(file)  # first, so that nothing is written between the two checks
            if not _is_still(file, taken):
                self._grown.add(file)
            if file in self._grown or not is_open:
                del self._open[file]
        self._grown = {file for file in self._grown if file.exists()}

    def grown_files(self) -> Iterator[Path]:
        """Yield the archived files that grew after they were read."""
        yield from sorted(self._grown)

    def __bool__(self) -> bool:
        return bool(self._open or self._grown)


def _is_still(file: Path, taken: FileIdentity) -> bool:
    """Return whether a file is unchanged since it was read, or is gone."""
    try:
        return stat_identity(file) == taken
    except OSError:
        return True
