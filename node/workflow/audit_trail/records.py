"""Select a firm's stored actions, notes and SSI changes that match a search, the latest first.

These tables stay in the live store when their days are archived.
"""

import heapq
import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

from adapters.errors import YakujoError
from canonical.identifiers import INVISIBLE
from canonical.submission import Submission
from node.core.store import outbox_table
from node.core.store.store import fetch_all
from node.pipeline.clients.people_records import PeopleStep
from node.pipeline.ssis.ssi import SsiChange, list_ssi_changes
from node.pipeline.trade_notes.trade_note import TradeNoteRecord
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind
from node.pipeline.trade_view.trade_ids import find_parties, list_halves
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_trace import list_trade_messages
from node.reporting.inspection.trades import find_trade_ids
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchLimitError, SearchQuery
from node.reporting.trade_index.text_folding import fold_text
from node.workflow.action_handlers.action_messages import find_authors, list_proposed
from node.workflow.audit_trail.guests import find_guest, list_guest_entries
from node.workflow.audit_trail.models import AuditEntry, AuditSearch
from node.workflow.audit_trail.people import list_people_entries
from node.workflow.uploads.approval import WHOLE_UPLOAD

TRADES_MAX: Final = 20  # that a part of a reference may match
_INDEX_SECONDS: Final = 1.0
_LAST: Final = 2**62
_AMONG: Final = "IN (SELECT value FROM json_each({}))"
_ACTIONS: Final = f"""
    SELECT own.position, own.deed, own.deed ->> 'full_name', own.deed ->> 'person', own.deed ->> 'at',
           answer.deed ->> 'full_name', answer.deed ->> 'person', answer.deed ->> 'at'
    FROM deed AS own
    LEFT JOIN deed AS answer ON answer.institution = own.institution AND answer.id = 'answer:' || own.id
    WHERE own.position < ?1 AND +own.institution {_AMONG.format("?2")}
    AND own.deed ->> 'did' IN ('acted', 'proposed')
    AND (own.deed ->> 'at' BETWEEN ?3 AND ?4 OR answer.deed ->> 'at' BETWEEN ?3 AND ?4)
    AND (?5 IS NULL OR own.trade {_AMONG.format("?5")} OR own.id {_AMONG.format("?6")}
         OR own.deed ->> 'offer' {_AMONG.format("?7")})
    ORDER BY own.position DESC
"""  # noqa: S608 - constants
_NOTES: Final = f"""
    SELECT position, word, word ->> 'person' FROM word
    WHERE position < ?1 AND +institution {_AMONG.format("?2")} AND word ->> 'at' BETWEEN ?3 AND ?4
    AND (?5 IS NULL OR trade {_AMONG.format("?5")}) ORDER BY position DESC
"""  # noqa: S608 - constants
_PROPOSED_UPLOADS: Final = """
    SELECT own.deed FROM deed AS own
    LEFT JOIN deed AS answer ON answer.institution = own.institution AND answer.id = 'answer:' || own.id
    WHERE own.trade = ? AND +own.institution = ? AND own.deed ->> 'did' = 'proposed'
    AND (answer.deed ->> 'did' IS NOT 'approved'
         OR own.id IN (SELECT proposal FROM lapsed_approval WHERE institution = own.institution))
"""


class TooManyTradesError(YakujoError):
    """The reference in a search matches more than TRADES_MAX trades."""


class SsiRecord(NamedTuple):
    """An SSI change. earlier: those decided before it."""

    change: SsiChange
    earlier: tuple[SsiChange, ...]


class AuditRecord(NamedTuple):
    """A stored record with its ledger position, which is None while it waits in the outbox."""

    position: int | None
    record: UserAction | TradeNoteRecord | SsiRecord | AuditEntry


@dataclass(slots=True)
class _Trades:
    """The keys of the records about some trades: their ids, uploads' ids, and the firm's references."""

    ids: list[str]
    uploads: set[str] = field(default_factory=set)
    references: set[str] = field(default_factory=set)


class _Filter:
    """The conditions of a search on who acted, and when."""

    def __init__(self, search: AuditSearch, zone: ZoneInfo) -> None:
        self._words = fold_text(INVISIBLE.sub("", search.person)).split()
        self.start = _midnight(search.first, zone) if search.first is not None else -_LAST
        self.end = _midnight(search.last, zone, days=1) - 1 if search.last is not None else _LAST

    def fits(self, name: str | None, login: str | None, at: int | None = None) -> bool:
        """Check one user's step. Spaces in a name do not count: Japanese names are written either way."""
        if name is None or (at is not None and not self.start <= at <= self.end):
            return False
        known = f"{''.join(fold_text(name).split())}\n{fold_text(login or '')}" if self._words else ""
        return all(word in known for word in self._words)

    def fits_any(self, steps: Iterable[PeopleStep]) -> bool:
        """Check a change that several users took part in: any of their steps may match."""
        return any(self.fits(step.full_name, step.person, step.at) for step in steps)


def iter_records(
    view: StoreReader, index: TradeIndex, institution: str, search: AuditSearch
) -> Iterator[AuditRecord]:
    """Yield the records that match, those not yet on the ledger first. Raises TooManyTradesError."""
    wanted = _Filter(search, view.zone)
    reference = INVISIBLE.sub("", search.trade).strip()
    trades = _find_trades(view, index, institution, reference) if reference else None
    before = _LAST if search.before is None else search.before
    # Queued records have no position to page by, so they are all on the first page.
    if search.before is None:
        yield from _queued(view, institution, wanted, trades)

    sources = _select_actions_and_notes(view, institution, wanted, before, trades)
    # Changes of SSIs, users and guests belong to no trade.
    if trades is None:
        sources.append(_ssi_changes(view, institution, wanted, before))
        sources.append(_people_changes(view, institution, wanted, before))
        sources.append(_guest_changes(view, institution, wanted, before))
    yield from heapq.merge(*sources, key=_latest_first)


def _latest_first(record: AuditRecord) -> int:
    return -(record.position or 0)


def _select_actions_and_notes(
    view: StoreReader, institution: str, wanted: _Filter, before: int, trades: _Trades | None
) -> list[Iterable[AuditRecord]]:
    """Return two streams, each with the latest first: the actions and the notes of a firm and its guests."""
    firms = [institution, *(guest.id for guest in view.network_state.guests.of_sponsor(institution))]
    bounds = (before, json.dumps(firms), wanted.start, wanted.end)
    if trades is None:
        ids, uploads, references = None, "[]", "[]"
    else:
        ids = json.dumps(trades.ids)
        uploads, references = json.dumps(sorted(trades.uploads)), json.dumps(sorted(trades.references))
    # An action matches by the user who took or proposed it, or by the user who answered the proposal.
    actions = (
        AuditRecord(position, UserAction.model_validate_json(text))
        for position, text, *steps in view.connection.execute(_ACTIONS, (*bounds, ids, uploads, references))
        if wanted.fits(*steps[:3]) or wanted.fits(*steps[3:])
    )
    notes = (
        AuditRecord(position, TradeNoteRecord.model_validate_json(text))
        for position, text, name in view.connection.execute(_NOTES, (*bounds, ids))
        if wanted.fits(name, "")
    )
    return [actions, notes]


def _midnight(day: date, zone: ZoneInfo, days: int = 0) -> int:
    """Return the start of a day, or of a later one, in microseconds since 1970."""
    start = datetime.combine(min(max(day, date(1971, 1, 1)), date(9000, 1, 1)), time(), zone)
    return int((start + timedelta(days=days)).timestamp()) * 1_000_000


def _queued(
    view: StoreReader, institution: str, wanted: _Filter, trades: _Trades | None
) -> Iterator[AuditRecord]:
    for kind, text in outbox_table.list_casework(view.connection, institution):
        record = (UserAction if kind == "deed" else TradeNoteRecord).model_validate_json(text)
        if isinstance(record, UserAction):
            is_action = record.did in (UserActionKind.ACTED, UserActionKind.PROPOSED)
            fits = is_action and wanted.fits(record.full_name, record.person, record.at)
        else:
            fits = wanted.fits(record.person, "", record.at)
        if fits and (trades is None or record.trade in trades.ids):
            yield AuditRecord(None, record)


def _ssi_changes(view: StoreReader, institution: str, wanted: _Filter, before: int) -> list[AuditRecord]:
    query = "SELECT lower(hex(id)), position FROM standing_change WHERE institution = ?"
    positions: dict[str, int] = dict(fetch_all(view.connection, query, institution))
    every, found = list_ssi_changes(view.connection, institution), list[AuditRecord]()
    for place, change in enumerate(every):
        steps = (one for one in (change.proposed, change.endorsement, change.answer) if one is not None)
        if positions[change.id] < before and any(wanted.fits(s.full_name, s.person, s.at) for s in steps):
            found.append(AuditRecord(positions[change.id], SsiRecord(change, every[:place])))
    return sorted(found, key=_latest_first)


def _people_changes(
    view: StoreReader, institution: str, wanted: _Filter, before: int
) -> Iterator[AuditRecord]:
    return (
        AuditRecord(position, entry)
        for position, entry, steps in list_people_entries(view, institution)
        if position < before and wanted.fits_any(steps)
    )


def _guest_changes(view: StoreReader, institution: str, wanted: _Filter, before: int) -> list[AuditRecord]:
    found = list[AuditRecord]()
    for change, entry in list_guest_entries(view, institution):
        steps = (change.proposal.by, *(decision.by for decision in change.decisions))
        if change.position < before and wanted.fits_any(steps):
            found.append(AuditRecord(change.position, entry))
    return sorted(found, key=_latest_first)


def _find_trades(view: StoreReader, index: TradeIndex, institution: str, reference: str) -> _Trades:
    """Find the trades that a search names, with the keys under which their records are stored."""
    trades = _search_trade_ids(view, index, institution, reference)
    found = _Trades(list_halves(view.connection, trades), references={reference})

    # A sponsor's trail also has what its guests sent.
    senders = [(trade, institution) for trade in trades]
    senders += [(trade, guest.id) for trade in trades if (guest := find_guest(view, trade))]
    for trade, firm in senders:
        sent = _list_submissions(view, trade, firm)
        found.references |= {message.reference for _, submission in sent for message in submission.messages}
        authors = find_authors(view.connection, firm, trade, sent)
        found.uploads |= {author.action.id for author in authors.values()}

    # An upload without an approval in force is in no trade's history, so its references must find it.
    for (text,) in fetch_all(view.connection, _PROPOSED_UPLOADS, WHOLE_UPLOAD, institution):
        proposal = UserAction.model_validate_json(text)
        if _names_any(proposal, found.references):
            found.uploads.add(proposal.id)
    return found


def _search_trade_ids(view: StoreReader, index: TradeIndex, institution: str, reference: str) -> list[str]:
    """Find a firm's trades by id, or by a reference that either side has ever used, or else a part of one."""
    exact = find_trade_ids(view, reference, institution)
    if own := [trade for trade in exact if institution in (find_parties(view.connection, trade) or ())]:
        return own
    index.catch_up(view, _INDEX_SECONDS)
    try:
        page = index.search(institution, SearchQuery(reference=reference, limit=TRADES_MAX))
    except SearchLimitError as error:
        raise TooManyTradesError(reference) from error
    # A trail of only the first trades would look complete.
    if page.next is not None:
        raise TooManyTradesError(reference)
    return [trade.id for trade in page.trades]


def _list_submissions(view: StoreReader, trade: str, firm: str) -> list[tuple[int, Submission]]:
    """List a firm's submissions about a trade that are on the ledger, each after its position."""
    found = list[tuple[int, Submission]]()
    for traced in list_trade_messages(view, trade):
        place, submission = traced.place, traced.canonical
        if place and submission and submission.sender == firm:
            found.append((place.position, submission))
    return found


def _names_any(proposal: UserAction, references: set[str]) -> bool:
    """Return whether a proposed upload states, replaces or cancels any of the references."""
    messages = [message for group in list_proposed(proposal) for message in group]
    return any(
        not references.isdisjoint((message.reference, message.replaces, getattr(message, "cancels", "")))
        for message in messages
    )
