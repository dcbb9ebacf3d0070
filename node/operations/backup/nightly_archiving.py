"""Archive past days every night, if node.toml has [old_days]."""

import asyncio
import sqlite3
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from zoneinfo import ZoneInfo

import structlog

from adapters.clock import current_time
from adapters.errors import YakujoError
from adapters.messages import CodedText
from node.consortium.setup.data_folder import save_archive_folder
from node.consortium.setup.settings import NodeSettings
from node.core.store.alarms import clear_alarm, raise_alarm
from node.core.store.store import Store
from node.operations.backup.day_archiving import ArchiveFolderMissingError, archive_next_day

NIGHT_SECONDS_MAX = 14_400  # counted from [old_days] at; archiving must not overlap the working day
ALARM = "old days"
_MINUTE = 60.0

log = structlog.get_logger(__name__)


async def archive_nightly(
    settings: NodeSettings,
    time_zone: str,
    store: Store,
    *,
    clock: Callable[[], datetime] = current_time,
    minute: float = _MINUTE,
) -> None:
    """Archive the days that are old enough each night, until cancelled. Return if not configured."""
    wanted, zone = settings.old_days, ZoneInfo(time_zone)
    if wanted is None:
        return
    await store.write(partial(save_archive_folder, settings=settings))
    is_done = False
    while True:
        now = clock().astimezone(zone)
        since = now.replace(tzinfo=None) - datetime.combine(now.date(), wanted.at)
        if not timedelta() <= since < timedelta(seconds=NIGHT_SECONDS_MAX):
            is_done = False
        elif not is_done:
            try:
                is_done = await archive_next_day(settings, wanted, zone, store, now.date()) is None
                await store.write(lambda connection: clear_alarm(connection, ALARM))
                if not is_done:
                    continue
            except ArchiveFolderMissingError:
                pass  # node.operations.backup.archive_alarms raises the alarm; it may be back in a minute
            except (YakujoError, OSError, sqlite3.Error) as error:
                is_done, text = True, CodedText("alarm_sealing_failed", reason=error)
                await store.write(partial(raise_alarm, key=ALARM, text=text))
        await asyncio.sleep(minute)
