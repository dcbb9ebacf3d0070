"""The use of a node's disks, and a forecast from their growth in the last week.

The node records once a day how much of each file system is used. So the forecast includes everything on that
disk: the store, the ledger server's files, archived days, and what other programs write there.
"""

import shutil
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import TypeAdapter, ValidationError

from adapters.folder_threads import inspect_folders
from node.consortium.setup.settings import NodeSettings
from node.consortium.watchdog.disk import DiskThresholds
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.store.store import STORE_FILE

SAMPLES_FILE: Final = "disk-use.json"  # in the data folder
DAY_SECONDS: Final = 86_400
DAYS: Final = 7  # a whole week, so that the forecast does not depend on the weekday


class DiskStatus(OutputModel):
    """A file system's use and forecast.

    used_percent: without the blocks that the file system reserves, as for `df` and the limits of `[disk]`.
    growth_bytes_per_day: the mean of the last seven calendar days; None until the node has run for a day.
    days_left: calendar days until no room is left for the node; None unless the use grows.
    """

    free_bytes: int
    used_percent: float
    growth_bytes_per_day: int | None = None
    days_left: int | None = None


class DataDiskStatus(DiskStatus):
    """The file system of the data folder, and the size of the store on it."""

    store_bytes: int


class DiskSample(NamedTuple):
    """The bytes used on a file system at a Unix time."""

    at: float
    used: int


_SAMPLES: Final = TypeAdapter(dict[str, list[DiskSample]])  # by folder


def read_data_disk(settings: NodeSettings) -> DataDiskStatus:
    """Return the status of the data folder's disk; it is full once input is paused. Raises OSError."""
    folder, usage = settings.data_folder, shutil.disk_usage(settings.data_folder)
    by_percent = (usage.used + usage.free) * (100 - settings.disk.full_percent) // 100
    reserve = max(settings.disk.low_bytes, min(by_percent, DiskThresholds().plenty_bytes))
    size = 0
    for path in folder.glob(f"{STORE_FILE}*"):
        with suppress(FileNotFoundError):  # SQLite removes its log when the last connection closes
            size += path.stat().st_size
    return DataDiskStatus(**_read_disk(folder, folder, reserve).model_dump(), store_bytes=size)


def read_archive_disk(settings: NodeSettings) -> DiskStatus | None:
    """Return the status of the disk of archived days; None if they have no disk of their own."""

    def read(folder: Path) -> DiskStatus | None:
        with suppress(OSError):  # an unreadable folder has its own alarm, like one that hangs
            if folder.stat().st_dev != settings.data_folder.stat().st_dev:
                return _read_disk(settings.data_folder, folder, reserve=0)
        return None

    wanted = settings.old_days
    return inspect_folders([wanted.folder], read).get(wanted.folder) if wanted else None


def _read_disk(data_folder: Path, folder: Path, reserve: int) -> DiskStatus:
    usage = shutil.disk_usage(folder)
    samples, growth = _read_samples(data_folder).get(str(folder.resolve()), []), None
    if len(samples) > 1:
        *earlier, last = samples  # they span more than a week if the node was stopped on some days
        first = min(earlier, key=lambda one: abs(last.at - one.at - DAYS * DAY_SECONDS))
        growth = round((last.used - first.used) * DAY_SECONDS / (last.at - first.at))
    return DiskStatus(
        free_bytes=usage.free,
        used_percent=round(100 * usage.used / max(usage.used + usage.free, 1), 1),
        growth_bytes_per_day=growth,
        days_left=max(usage.free - reserve, 0) // growth if growth is not None and growth > 0 else None,
    )


def record_disk_use(settings: NodeSettings, now: float) -> None:
    """Record the use of the node's disks, unless the last sample is under a day old. Raises OSError."""
    data_folder = settings.data_folder
    folders = [data_folder, *([settings.old_days.folder] if settings.old_days else [])]
    before = _read_samples(data_folder)
    samples = dict(before)
    for folder in folders:
        with suppress(OSError):  # an unreadable folder of archived days has its own alarm
            found = inspect_folders([folder], lambda one: (shutil.disk_usage(one), str(one.resolve())))
            if not found:
                continue
            usage, name = found[folder]
            # A sample from the future was taken by a wrong clock.
            kept = [one for one in samples.get(name, ()) if one.at <= now]
            if not kept or now - kept[-1].at >= DAY_SECONDS:
                samples[name] = [*kept[-DAYS:], DiskSample(now, usage.used)]
    if samples != before:
        write_private(data_folder / SAMPLES_FILE, _SAMPLES.dump_json(samples))


def _read_samples(data_folder: Path) -> dict[str, list[DiskSample]]:
    """Return the samples. Without a readable file there is no forecast, and the node begins a new one."""
    try:
        return _SAMPLES.validate_json((data_folder / SAMPLES_FILE).read_bytes())
    except (OSError, ValidationError):
        return {}
