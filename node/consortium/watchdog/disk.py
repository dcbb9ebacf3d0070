"""Free space checks that pause client input before a full disk can stop a server in mid-write."""

import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from node.consortium.watchdog.state import WatchdogReport

GIB = 1024**3


@dataclass(frozen=True, slots=True)
class DiskThresholds:
    """The disk usage thresholds at which client input is paused and resumed.

    full_percent: pause from this usage, as `df` counts it, unless plenty_bytes are still free. low_bytes:
    always pause with less than this free. resume_percent, resume_bytes: the extra margin needed to resume,
    which prevents flapping.
    """

    full_percent: int = 85
    plenty_bytes: int = 20 * GIB
    low_bytes: int = GIB // 2
    resume_percent: int = 2
    resume_bytes: int = GIB // 8


@dataclass(frozen=True, slots=True)
class DiskUsage:
    """The usage of the file system of `folder`. free_files: free inodes; None if it does not count them."""

    folder: Path
    free_bytes: int
    used_percent: int
    free_files: int | None = None


_FREE_FILES_MIN = 1_000


def measure_disk(folder: Path) -> DiskUsage:
    """Measure the file system of `folder`, or of its nearest existing parent. Raises OSError."""
    there = next(path for path in (folder, *folder.parents) if path.exists())
    found = os.statvfs(there)
    free, used = found.f_bavail * found.f_frsize, (found.f_blocks - found.f_bfree) * found.f_frsize
    percent = -(-100 * used // (used + free)) if used + free else 0  # rounded up, as df does
    return DiskUsage(folder, free, percent, found.f_favail if found.f_files else None)


def fullest(spaces: Iterable[DiskUsage]) -> DiskUsage:
    """Return the file system with the fewest free bytes."""
    return min(spaces, key=lambda space: space.free_bytes)


def find_space_shortage(space: DiskUsage, marks: DiskThresholds, *, is_low: bool) -> str | None:
    """Return why a disk is too full for more input, or None. is_low: input is already paused."""
    percent = marks.full_percent - (marks.resume_percent if is_low else 0)
    low = marks.low_bytes + (marks.resume_bytes if is_low else 0)
    plenty = marks.plenty_bytes + (marks.resume_bytes if is_low else 0)
    where = f"the file system of {space.folder}"
    if space.free_bytes < low:
        return (
            f"{where} has {format_megabytes(space.free_bytes)} free, but {format_megabytes(low)} are needed:"
            " free disk space"
        )
    if space.used_percent >= percent and space.free_bytes < plenty:
        return (
            f"{where} is {space.used_percent} % full, and messages are read only below {percent} %:"
            " free disk space"
        )
    if space.free_files is not None and space.free_files < _FREE_FILES_MIN:
        return f"{where} can hold only {space.free_files} more files: free disk space"
    return None


def format_megabytes(count: int) -> str:
    """Format a byte count in whole megabytes, such as "1,200 MB"."""
    return f"{count / 1_000_000:,.0f} MB"


class DiskWatch:
    """A monitor of the file systems of `folders`. Calls `accepting` when space runs low or recovers."""

    def __init__(
        self,
        folders: Iterable[Path],
        marks: DiskThresholds,
        accepting: Callable[[bool], None],
        report: WatchdogReport,
    ) -> None:
        self._folders = tuple(folders)
        self._marks = marks
        self._accepting = accepting
        self._report = report
        self.low: str | None = None

    def also(self, folder: Path) -> None:
        """Also monitor the file system of `folder`."""
        if folder not in self._folders:
            self._folders += (folder,)

    def poll(self) -> None:
        """Check the free space now. Unreadable folders are skipped: their users report them."""
        spaces = []
        for folder in self._folders:
            with suppress(OSError):
                spaces.append(measure_disk(folder))
        if not spaces:
            return
        worst = fullest(spaces)
        self._report.free_bytes, self._report.used_percent = worst.free_bytes, worst.used_percent
        was, reasons = self.low, [self._want(space) for space in spaces]
        self.low = next((reason for reason in reasons if reason is not None), None)
        self._report.set_disk_low(self.low)
        if (was is None) is not (self.low is None):
            self._accepting(self.low is None)

    def _want(self, space: DiskUsage) -> str | None:
        return find_space_shortage(space, self._marks, is_low=self.low is not None)
