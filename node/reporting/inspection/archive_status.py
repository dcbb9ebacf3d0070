"""The archived days of a node, and what holds up archiving, for `yakujo status`."""

from collections.abc import Iterator, Mapping
from datetime import date, datetime, timedelta

from adapters.clock import current_time
from adapters.messages import CodedText
from node.core.base.output_model import OutputModel
from node.core.store.store import fetch_all
from node.reporting.inspection.store_reader import StoreReader


class ArchivedDaysStatus(OutputModel):
    """The days that lie in files. bytes: of all files. after_days: None without [old_days]."""

    days: int
    first: date | None
    last: date | None
    bytes: int
    after_days: int | None


def read_archived_days(view: StoreReader) -> ArchivedDaysStatus:
    """Count the node's archived days."""
    query = "SELECT COUNT(*), MIN(day), MAX(day), COALESCE(SUM(size), 0) FROM sealed_day"
    [(days, first, last, size)] = fetch_all(view.connection, query)
    wanted = view.settings.old_days
    return ArchivedDaysStatus(
        days=days,
        first=first and date.fromisoformat(first),
        last=last and date.fromisoformat(last),
        bytes=size,
        after_days=wanted.after_days if wanted is not None else None,
    )


def find_held_archiving(view: StoreReader, oldest: Mapping[str, datetime | None]) -> Iterator[CodedText]:
    """Name the clients whose waiting answers keep trades live past their time. oldest: queued, by client."""
    if (wanted := view.settings.old_days) is not None:
        due = current_time() - timedelta(days=wanted.after_days)
        for client, queued in oldest.items():
            if queued is not None and queued < due:
                day = queued.astimezone(view.zone).date()
                yield CodedText("finding_archiving_held", client=client, day=day)
