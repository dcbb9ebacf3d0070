"""Track an institution's rejected messages, of any age, until they are resent, cancelled or dismissed.

A rejection is resolved once its sender has sent another message with one of its identifiers, or with the same
trade. A cancellation or replacement needs an accepted change (`rejected_changes`). A checkpoint in the trade
index lists the unresolved ones, so each submission is examined only once.
"""

import json
import sqlite3
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import timedelta
from functools import cached_property
from typing import Any, Final, NamedTuple

from pydantic import BaseModel
from pydantic_core import from_json

from adapters.clock import monotonic
from canonical.problems import Rule
from node.consortium.network_state.ledger_time import to_microseconds
from node.core.store import decrypted_table
from node.core.store.archive_table import count_entries
from node.core.store.store import fetch_all
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.clients.orders import NOT_AN_ORDER
from node.pipeline.clients.rejection_log import latest_rejection
from node.pipeline.history.message_state import filter_cancelled
from node.pipeline.trade_view.trade_summary import list_trade_names
from node.reporting.breaks.continued_rejections import filter_continued
from node.reporting.breaks.dismissals import filter_dismissed
from node.reporting.breaks.open_trade import RejectionSummary
from node.reporting.breaks.rejected_changes import AcceptedChange, may_be_change, read_accepted_change
from node.reporting.breaks.rejections import (
    NUMBER_CHARACTERS_MIN,
    RejectionFinder,
    ScannedRejection,
    build_rejection_key,
    list_custodian_clients,
    list_trading_clients,
)
from node.reporting.breaks.resubmissions import TradeFingerprint, build_fingerprint, is_resubmission
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.file import INDEX_FILE, IndexUnusableError
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

POSITIONS_AT_ONCE: Final = 5_000
TRADE_SECONDS_MAX: Final = 1.0  # of searching for a resubmission; then a trade's rejection counts as open

_BEFORE_LEDGER: Final = timedelta(hours=1)  # a correction can be rejected while its original is in the outbox
_RESEND: Final = (Rule.DUPLICATE, "reference")  # the same message again; other duplicates bring new figures
_LAST = "SELECT COALESCE((SELECT MAX(rowid) FROM refused), 0), COALESCE((SELECT MAX(at) FROM refused), 0)"
# Neither condition is enough alone: a rowid is reused after a deletion, and a clock may be set back.
_NEW = f"""
    SELECT id, client, reference, at, problems FROM refused
    WHERE rowid IN (SELECT rowid FROM refused WHERE rowid > ?1 UNION SELECT rowid FROM refused WHERE at > ?2)
    AND client IN (SELECT value FROM json_each(?3)) AND {NOT_AN_ORDER} ORDER BY at
"""  # noqa: S608 - a constant
_SINCE = "SELECT id FROM refused WHERE at >= ?"
_KEPT = "SELECT id FROM refused WHERE id IN (SELECT value FROM json_each(?))"


class UnresolvedRejections(NamedTuple):
    """The rejections that still need an institution, the latest first.

    answers: custodians' answers about unknown instructions, with the custodian's name. is_complete: false
    while old rejections are still being checked; those are left out.
    """

    messages: tuple[RejectionSummary, ...]
    answers: tuple[tuple[str, RejectionSummary], ...]
    is_complete: bool


class _Waiting(BaseModel):
    """An unresolved rejection. position: where on the ledger the search for its resubmission continues.

    resent: the rows of an unreadable file that were sent again so far. first: where the search began.
    """

    client: str
    reference: str
    position: int
    resent: list[int] = []
    first: int = 0


class _Checkpoint(BaseModel):
    """The unresolved rejections by id, oldest first. row, at: of the last rejection that was read.

    size: of the ledger. answers: the custodian's name for each rejected answer.
    """

    clients: tuple[list[str], list[str]]
    row: int = 0
    at: int = 0
    size: int = 0
    waiting: dict[str, _Waiting] = {}
    answers: dict[str, str] = {}


def track_rejections(
    view: StoreReader, index: TradeIndex, institution: str, finder: RejectionFinder, seconds_max: float
) -> UnresolvedRejections:
    """Bring an institution's unresolved rejections up to date, for about `seconds_max`, and return them."""
    name = f"rejections {institution}"
    saved, size = index.load_checkpoint(name), count_entries(view.connection)
    state = _resume(view, institution, saved)
    if state.size <= size:  # else another process has seen a later snapshot
        _add_new(view, state, finder, size)
        _drop_gone(view, institution, state)
        until = monotonic() + seconds_max
        while _resolve_some(view, institution, state, finder, size) and monotonic() < until:
            pass
        state.size = size if state.waiting else 0  # nothing is written while nothing is rejected
        if (text := state.model_dump_json()) != saved:
            index.save_checkpoint(name, text)
    checked = [
        name for name, one in reversed(state.waiting.items()) if one.position + POSITIONS_AT_ONCE >= size
    ]
    answers = finder.load(view, reversed(state.answers))
    return UnresolvedRejections(
        tuple(one.refusal for one in finder.load(view, checked).values()),
        tuple((state.answers[name], one.refusal) for name, one in answers.items()),
        is_complete=len(checked) == len(state.waiting),
    )


def list_trade_rejections(view: StoreReader, institution: str, trade: IndexedTrade) -> list[RejectionSummary]:
    """List the unresolved rejections that mention a trade, the latest first.

    The checkpoint only saves time here: it need not exist, and is not written.
    """
    later = {
        name for (name,) in fetch_all(view.connection, _SINCE, to_microseconds(trade.since - _BEFORE_LEDGER))
    }
    if not later:
        return []
    saved, size, finder = None, count_entries(view.connection), RejectionFinder()
    if (view.settings.data_folder / INDEX_FILE).exists():
        with suppress(IndexUnusableError), TradeIndex(view.settings.data_folder) as index:
            saved = index.load_checkpoint(f"rejections {institution}")
    state, names = _resume(view, institution, saved), list_trade_names(view.connection, trade)
    _add_new(view, state, finder, size)
    _drop_gone(view, institution, state)
    found = finder.load(view, (name for name in state.waiting if name in later))
    state.waiting = {
        name: state.waiting[name] for name, one in found.items() if any(map(one.mentions, names))
    }
    until = monotonic() + TRADE_SECONDS_MAX
    while _resolve_some(view, institution, state, finder, size) and monotonic() < until:
        pass
    return [found[name].refusal for name in reversed(state.waiting)]


def _resume(view: StoreReader, institution: str, saved: str | None) -> _Checkpoint:
    """Parse a saved checkpoint, or start again if there is none for the institution's present clients."""
    clients = list_trading_clients(view, institution), list_custodian_clients(view, institution)
    state = _Checkpoint.model_validate_json(saved) if saved else None
    return state if state is not None and state.clients == clients else _Checkpoint(clients=clients)


def _add_new(view: StoreReader, state: _Checkpoint, finder: RejectionFinder, size: int) -> None:
    """Add the rejections since the checkpoint. A message that is rejected repeatedly is kept once."""
    trading, custodians = state.clients
    rows = fetch_all(view.connection, _NEW, state.row, state.at, json.dumps([*trading, *custodians]))
    [(state.row, state.at)] = fetch_all(view.connection, _LAST)
    times = EntryTimes(view.connection)
    latest = {(one.client, one.reference): name for name, one in state.waiting.items()}
    for name, client, reference, at, problems in rows:
        faults = {(problem["rule"], problem.get("field")) for problem in json.loads(problems)}
        if client in custodians:
            if any(rule == Rule.UNKNOWN_REFERENCE for rule, _ in faults):
                state.answers[name] = client
        elif faults - {_RESEND}:
            if reference not in ("", NO_REFERENCE):
                earlier = latest.get((client, reference))
                if earlier is not None and not _would_hide_change(view, finder, earlier, name):
                    state.waiting.pop(earlier, None)
                latest[client, reference] = name
            position = bisect_right(range(size), at, key=times.at)
            state.waiting[name] = _Waiting(
                client=client, reference=reference, position=position, first=position
            )


def _would_hide_change(view: StoreReader, finder: RejectionFinder, earlier: str, later: str) -> bool:
    """Return whether a rejected new trade has the reference of a rejected change, as table rows can."""
    changes = [name for name, one in finder.load(view, (earlier, later)).items() if one.change is not None]
    return changes == [earlier]


def _drop_gone(view: StoreReader, institution: str, state: _Checkpoint) -> None:
    """Drop the rejections that were dismissed, cancelled, sent on after an answer, or destroyed."""
    ids = json.dumps([*state.waiting, *state.answers])
    keys = {build_rejection_key(name): name for (name,) in fetch_all(view.connection, _KEPT, ids)}
    kept = {keys[key] for key in keys.keys() - filter_dismissed(view.connection, institution, keys)}
    kept -= filter_cancelled(view.connection, state.waiting) | filter_continued(
        view.connection, state.waiting
    )
    state.waiting = {name: one for name, one in state.waiting.items() if name in kept}
    state.answers = {name: client for name, client in state.answers.items() if name in kept}


def _resolve_some(
    view: StoreReader, institution: str, state: _Checkpoint, finder: RejectionFinder, size: int
) -> bool:
    """Examine the next submissions for resubmissions, and return whether more remain."""
    first = min((one.position for one in state.waiting.values()), default=size)
    if first >= size:
        return False
    end = min(first + POSITIONS_AT_ONCE, size)
    later = _LaterMessages(view.connection, institution, first, end - 1)
    due = finder.load(view, [name for name, one in state.waiting.items() if one.position < end])
    references = {one.reference for one in state.waiting.values()}
    for name, rejection in due.items():
        waiting = state.waiting[name]
        since, waiting.position = waiting.position, end
        waiting.resent = sorted({*waiting.resent, *later.find_rows(rejection, since)})
        if _leaves_trade_live(view, institution, waiting.client, rejection):
            is_resolved = later.has_change(rejection, since, waiting.first)
        else:
            is_resolved = not rejection.change_rows and (
                later.has_identifier(rejection, since) or later.take_trade(rejection, since, references)
            )
        if is_resolved or 0 < len(rejection.rows) == len(waiting.resent):
            del state.waiting[name]
    return end < size


def _leaves_trade_live(view: StoreReader, institution: str, client: str, rejection: ScannedRejection) -> bool:
    """Return whether a message was a change. The replacement of a rejected message counts as new."""
    change, connection = rejection.change, view.connection
    if change is None or change.is_cancellation or change.target in ("", rejection.reference):
        return change is not None
    is_known = decrypted_table.find_first_position(connection, change.target, institution) is not None
    return is_known or not latest_rejection(connection, client, change.target)


class _LaterMessages:
    """Accepted submissions, searchable by identifier and by amount."""

    def __init__(self, connection: sqlite3.Connection, sender: str, first: int, last: int) -> None:
        self._connection, self._sender = connection, sender
        self._unread_changes = list[tuple[int, Mapping[str, Any]]]()
        self._sources: dict[int, str] = {}
        self._references = defaultdict[str, list[int]](list)
        self._numbers = defaultdict[bytes, list[int]](list)
        self._deals = defaultdict[bytes, list[TradeFingerprint]](list)
        self._taken = set[str]()
        for position, text in decrypted_table.texts_from(connection, first, sender, last):
            submission = from_json(text)
            self._sources[position] = submission["source"]
            for message in submission["messages"]:
                self._references[message["reference"]].append(position)
                if may_be_change(message):
                    self._unread_changes.append((position, message))
                for number in _list_numbers(message):
                    self._numbers[number].append(position)
                if (deal := build_fingerprint(message, position)) is not None:
                    for amount in deal.amounts:
                        self._deals[amount].append(deal)

    @cached_property
    def _changes(self) -> Mapping[bytes, list[AcceptedChange]]:
        """The changes by each of their numbers. They are read only if a change was rejected."""
        found = defaultdict[bytes, list[AcceptedChange]](list)
        for position, message in self._unread_changes:
            change = read_accepted_change(self._connection, self._sender, position, message)
            if change is None:
                continue
            for number in change.numbers:
                found[number.encode()].append(change)
        return found

    def has_change(self, rejection: ScannedRejection, since: int, first: int) -> bool:
        """Return whether the trade of a rejected change was changed after all. first: as in `_Waiting`.

        If the rejected reference names no message, a common order number decides. The changed trade must then
        be older than the rejection, or it may be the rebooking.
        """
        assert rejection.change is not None
        target, is_cancellation = rejection.change
        known = decrypted_table.find_first_position(self._connection, target, self._sender)
        is_own_number = not is_cancellation and target == rejection.reference
        if is_own_number and known in self._sources and self._follows(known, rejection, since):
            return True  # a row corrected a trade that had never been sent, and has come again as new
        words = {one for one in rejection.list_all_words() if len(one) >= NUMBER_CHARACTERS_MIN}
        for word in (*words, target.encode(), rejection.reference.encode()):
            for one in self._changes.get(word, ()):
                is_named = target in one.targets or one.reference == rejection.reference
                is_by_order = one.opened < first and known is None
                if (is_named or is_by_order) and self._follows(one.position, rejection, since):
                    return True
        return False

    def has_identifier(self, rejection: ScannedRejection, since: int) -> bool:
        """Return whether a message from a position on has the rejected one's reference or order number."""
        same = [*self._references.get(rejection.reference, ())]
        same += (position for word in rejection.words for position in self._numbers.get(word, ()))
        return any(self._follows(position, rejection, since) for position in same)

    def find_rows(self, rejection: ScannedRejection, since: int) -> Iterator[int]:
        """Yield the rows of a rejected file that have the reference or order number of a later message."""
        for row, words in enumerate(rejection.rows):
            numbers = [one for one in words if len(one) >= NUMBER_CHARACTERS_MIN]
            if row in rejection.change_rows:
                positions = [one.position for word in numbers for one in self._changes.get(word, ())]
            else:
                positions = [one for word in numbers for one in self._numbers.get(word, ())]
            if any(position >= since for position in positions):
                yield row

    def take_trade(self, rejection: ScannedRejection, since: int, references: set[str]) -> bool:
        """Return whether a message under another reference has the rejected trade.

        A message resolves one rejection; if it reuses one of the rejected `references`, only that one.
        """
        words = rejection.words | rejection.amounts
        for deal in (deal for word in words for deal in self._deals.get(word, ())):
            is_free = deal.reference not in self._taken and deal.reference not in references
            if (
                is_free
                and self._follows(deal.position, rejection, since)
                and is_resubmission(deal, words, rejection.refusal.problems)
            ):
                self._taken.add(deal.reference)
                return True
        return False

    def _follows(self, position: int, rejection: ScannedRejection, since: int) -> bool:
        """Return whether a submission was sent after a rejected message, and not in the same file."""
        return position >= since and self._sources[position] not in rejection.beside


def _list_numbers(message: Mapping[str, Any]) -> Iterator[bytes]:
    names = (message["reference"], *(link["value"] for link in message.get("links", ())))
    return (name.encode() for name in names if len(name) >= NUMBER_CHARACTERS_MIN)
