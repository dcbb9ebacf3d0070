"""The archived days of a node, and what holds up archiving, for `yakujo status`."""

from collections.abc import Iterator, Mapping
from datetime import date, datetime, timedelta
from typing import Final

from adapters.clock import current_time
from adapters.messages import CodedText
from node.core.base.output_model import OutputModel
from node.core.store.store import fetch_all
from node.core.store.unsettled_reader import iter_recipients, list_oldest_unsettled
from node.reporting.inspection.store_reader import StoreReader

UNCONFIRMED_MAX: Final = 1000  # counted for one custodian: one that never confirms has millions
_REFERENCES_SHOWN: Final = 3


class UnconfirmedInstructions(OutputModel):
    """A firm's instructions that are old enough for the archive, but that a custodian has not confirmed.

    custodians: by client name. count: up to 1,000. since: the first settlement date. references: the oldest.
    """

    institution: str
    custodians: tuple[str, ...]
    count: int
    since: date
    references: tuple[str, ...]


class ArchivedDaysStatus(OutputModel):
    """The days that lie in files. bytes: of all files. after_days: None without [old_days]."""

    days: int
    first: date | None
    last: date | None
    bytes: int
    after_days: int | None
    unconfirmed: tuple[UnconfirmedInstructions, ...] = ()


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
        unconfirmed=tuple(_find_unconfirmed(view, wanted.after_days)) if wanted is not None else (),
    )


def _find_unconfirmed(view: StoreReader, after_days: int) -> Iterator[UnconfirmedInstructions]:
    # These are no findings: a custodian that never confirms would keep the exit code at 1 for ever.
    before = current_time().astimezone(view.zone).date() - timedelta(days=after_days)
    for lei in view.network_state.now.by_lei:
        for recipients, custodians in iter_recipients(view.connection, lei):
            rows = list_oldest_unsettled(view.connection, lei, recipients, before, UNCONFIRMED_MAX)
            if rows:
                yield UnconfirmedInstructions(
                    institution=lei,
                    custodians=tuple(custodians),
                    count=len(rows),
                    since=date.fromisoformat(rows[0][1]),
                    references=tuple(reference for reference, _ in rows[:_REFERENCES_SHOWN]),
                )


def find_held_archiving(view: StoreReader, oldest: Mapping[str, datetime | None]) -> Iterator[CodedText]:
    """Name the clients whose waiting answers keep trades live past their time. oldest: queued, by client."""
    if (wanted := view.settings.old_days) is not None:
        due = current_time() - timedelta(days=wanted.after_days)
        for client, queued in oldest.items():
            if queued is not None and queued < due:
                day = queued.astimezone(view.zone).date()
                yield CodedText("finding_archiving_held", client=client, day=day)
