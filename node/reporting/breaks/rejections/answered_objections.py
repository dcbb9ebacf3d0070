"""Find the rejected messages that need no item of their own, because their conflict stands for them."""

import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache, partial

from canonical.journal.conflicts import OBJECTIONS
from canonical.journal.entry import shorten_source
from canonical.journal.stances import NEGATIVE
from canonical.problems import Rule
from canonical.result import Rejection
from node.core.store import decrypted_table, journal_table, outcome_table
from node.core.store.errors import ArchivedDayError
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.records.answered_conflicts import Parties, list_unanswered
from node.pipeline.trade_notes.doubt_records import DoubtState, Topic, iter_doubts
from node.pipeline.trade_notes.objections import StanceParties, list_noted
from node.reporting.inspection.store_reader import StoreReader


def filter_objections(view: StoreReader, institution: str, rejections: Iterable[str]) -> set[str]:
    """Return the ids of the rejections that their firm need not send again.

    A negative response to an agreed trade cannot be corrected. And a firm that has confirmed the agreed
    figures has given up its correction or cancellation.
    """
    connection, found = view.connection, set[str]()
    read_deal = cache(partial(ConflictReader(view.network_state).read_deal, connection))
    for name, source, position in decrypted_table.locate_rejections(connection, rejections):
        with suppress(ArchivedDayError):  # the item stays
            if position is not None and (
                _is_too_late(connection, position) or _was_early(connection, institution, source, position)
            ):
                found.add(name)
                continue
            if position is None and _is_repaired(connection, institution, source):
                found.add(name)
                continue
            unanswered = list[bool]()
            for between, deal in _iter_deals(connection, source, position):
                parties = Parties(between.broker, between.investor)
                own = (one for one in read_deal(parties, deal) if shorten_source(source) in one.sources)
                for one in (each for each in own if each.cause in OBJECTIONS):
                    unanswered.append(bool(list_unanswered(connection, parties, [one], between.role)))
            if unanswered and not any(unanswered):
                found.add(name)
    return found


def _is_repaired(connection: sqlite3.Connection, institution: str, source: str) -> bool:
    """Return whether the doubts of a rejected change have all ended, as when its reference is corrected."""
    doubts = iter_doubts(connection, institution, Topic.SOURCE, shorten_source(source))
    first = next(doubts, None)
    return first is not None and all(one.kind and one.state is DoubtState.ENDED for one in (first, *doubts))


def _was_early(connection: sqlite3.Connection, institution: str, source: str, position: int) -> bool:
    """Return whether a message that came before its target has been accepted since, at this position."""
    doubts = iter_doubts(connection, institution, Topic.SOURCE, shorten_source(source))
    return any(one.is_unknown for one in doubts) and not outcome_table.is_rejected_at(connection, position)


def _is_too_late(connection: sqlite3.Connection, position: int) -> bool:
    """Return whether the matching has rejected a negative response because its trade is agreed."""
    entries = journal_table.find_entries(connection, position).values()
    if not any(one.kind in NEGATIVE for entry in entries for one in entry.stances):
        return False
    rejections = (
        one for one in outcome_table.outcomes_at(connection, position) if isinstance(one, Rejection)
    )
    return any(all(one.rule is Rule.NOT_ALLOWED for one in each.problems) for each in rejections)


def _iter_deals(
    connection: sqlite3.Connection, source: str, position: int | None
) -> Iterator[tuple[StanceParties, str]]:
    """Yield the deals in which a message has objected. position: where the matching has rejected it."""
    yield from ((one.between, one.deal) for one in list_noted(connection, source))
    if position is not None and (entries := journal_table.find_entries(connection, position)):
        for one in outcome_table.outcomes_at(connection, position)[:1]:
            yield from (
                (StanceParties(one.broker, one.investor, e.author), deal) for deal, e in entries.items()
            )
