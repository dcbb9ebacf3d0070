"""Track an institution's rejected messages, of any age, until they are resent, cancelled or dismissed.

A rejection is resolved once each of its trades has been sent again (`resubmissions`). A cancellation or
replacement needs an accepted change (`rejected_changes`). A checkpoint in the trade index lists the
unresolved ones, so each submission is examined only once.

If a file's columns could not be read, only its rows' references identify the resend. A user must dismiss an
unreadable file that has no references, or that is JSON or XML.
"""

import json
import sqlite3
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from functools import cached_property
from itertools import chain
from typing import Any, Final, NamedTuple

from pydantic import BaseModel
from pydantic_core import from_json

from adapters.clock import monotonic
from canonical.problems import Rule
from node.consortium.network_state.ledger_time import to_microseconds
from node.core.store import decrypted_table, outcome_table, raw_table
from node.core.store.archive_table import count_entries
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.action_origins import STAFF_PREFIX, staff_name
from node.pipeline.clients.orders import NOT_AN_ORDER
from node.pipeline.clients.rejection_log import latest_rejection
from node.pipeline.history.message_state import filter_cancelled, find_replacements
from node.pipeline.history.same_trade import has_same_name, has_same_values
from node.pipeline.history.trade_outline import TradeOutline, outline_messages
from node.pipeline.trade_view.trade_summary import list_trade_names
from node.reporting.breaks.base.dismissals import filter_dismissed
from node.reporting.breaks.base.open_trade import RejectionSummary
from node.reporting.breaks.rejections.answered_objections import filter_objections
from node.reporting.breaks.rejections.continued_rejections import filter_continued
from node.reporting.breaks.rejections.rejected_changes import (
    AcceptedChange,
    has_other_block,
    may_be_change,
    read_accepted_change,
)
from node.reporting.breaks.rejections.rejections import (
    CHECKPOINT,
    NUMBER_CHARACTERS_MIN,
    RejectionFinder,
    ScannedRejection,
    build_rejection_key,
    list_custodian_clients,
    list_trading_clients,
    read_checkpoint,
)
from node.reporting.breaks.rejections.resubmissions import MissingTrade, ResendMatcher
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

ATTEMPTS_MAX: Final = 10  # earlier rejections under its reference that a new one may stand for
POSITIONS_AT_ONCE: Final = 5_000
TRADE_SECONDS_MAX: Final = 1.0  # of searching for a resubmission; then a trade's rejection counts as open

_BEFORE_LEDGER: Final = timedelta(hours=1)  # a correction can be rejected while its original is in the outbox
_RESEND: Final = (Rule.DUPLICATE, "reference")  # the same message again; other duplicates bring new figures
_LAST = "SELECT COALESCE((SELECT MAX(rowid) FROM refused), 0), COALESCE((SELECT MAX(at) FROM refused), 0)"
# Neither condition is enough alone: a rowid is reused after a deletion, and a clock may be set back.
_NEW = f"""
    SELECT id, client, source, reference, at, problems FROM refused
    WHERE rowid IN (SELECT rowid FROM refused WHERE rowid > ?1 UNION SELECT rowid FROM refused WHERE at > ?2)
    AND client IN (SELECT value FROM json_each(?3)) AND {NOT_AN_ORDER} ORDER BY at
"""  # noqa: S608 - a constant
_UPLOADED = """SELECT 1 FROM submission CROSS JOIN raw ON raw.id = submission.raw
    WHERE source = ? AND submission.client = ? AND substr(origin, 1, 5) = 'list:'"""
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

    resent: the numbers of its outlines, or else of its rows, that were sent again so far.
    first: where the search began.
    """

    client: str
    reference: str
    position: int
    resent: list[int] = []
    first: int = 0


class _Checkpoint(BaseModel):
    """The unresolved rejections by id, oldest first. row, at: of the last rejection that was read.

    size: of the ledger. answers: the custodian's name for each rejected answer.
    replacing: the references of the messages that have replaced rejected ones.
    """

    clients: tuple[list[str], list[str]]
    row: int = 0
    at: int = 0
    size: int = 0
    waiting: dict[str, _Waiting] = {}
    answers: dict[str, str] = {}
    replacing: list[str] = []


def track_rejections(
    view: StoreReader, index: TradeIndex, institution: str, finder: RejectionFinder, seconds_max: float
) -> UnresolvedRejections:
    """Bring an institution's unresolved rejections up to date, for about `seconds_max`, and return them."""
    name = CHECKPOINT.format(institution)
    saved, size = index.load_checkpoint(name), count_entries(view.connection)
    state = _resume(view, institution, saved)
    if state.size <= size:  # else another process has seen a later snapshot
        _add_new(view, institution, state, finder, size)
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
    messages = [one.refusal for one in finder.load(view, checked).values()]
    dismissed = filter_dismissed(view.connection, institution, {one.file_key for one in messages} - {""})
    return UnresolvedRejections(
        tuple(one for one in messages if one.file_key not in dismissed),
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
    saved, size, finder = (
        read_checkpoint(view, institution),
        count_entries(view.connection),
        RejectionFinder(),
    )
    state, names = _resume(view, institution, saved), list_trade_names(view.connection, trade)
    _add_new(view, institution, state, finder, size)
    _drop_gone(view, institution, state)
    found = finder.load(view, (name for name in state.waiting if name in later))
    mentioning = [name for name, rejection in found.items() if any(map(rejection.mentions, names))]
    if not mentioning:
        return []
    state.waiting = {name: state.waiting[name] for name in found}  # a resend may be that of another
    until = monotonic() + TRADE_SECONDS_MAX
    while _resolve_some(view, institution, state, finder, size) and monotonic() < until:
        pass
    return [found[name].refusal for name in reversed(mentioning) if name in state.waiting]


def list_unresolved(view: StoreReader, institution: str) -> list[ScannedRejection]:
    """List a firm's unresolved rejections as of now, however long that takes: one may be about to be sent."""
    state, finder = _resume(view, institution, read_checkpoint(view, institution)), RejectionFinder()
    size = count_entries(view.connection)
    _add_new(view, institution, state, finder, size)
    _drop_gone(view, institution, state)
    while _resolve_some(view, institution, state, finder, size):
        pass
    return list(finder.load(view, state.waiting).values())


def _resume(view: StoreReader, institution: str, saved: str | None) -> _Checkpoint:
    """Parse a saved checkpoint, or start again if there is none for the institution's present clients."""
    state = _Checkpoint.model_validate_json(saved) if saved else None
    # A link that is removed or renamed has not resent its rejected trades.
    present = {client.name for client in view.settings.clients}
    former = set(state.clients[0] if state else ()) - present
    trading = sorted({*list_trading_clients(view, institution), staff_name(institution), *former})
    clients = trading, list_custodian_clients(view, institution)
    return state if state is not None and state.clients == clients else _Checkpoint(clients=clients)


def _add_new(
    view: StoreReader, institution: str, state: _Checkpoint, finder: RejectionFinder, size: int
) -> None:
    """Add the rejections since the checkpoint. A message that is rejected repeatedly is kept once."""
    trading, custodians = state.clients
    rows = fetch_all(view.connection, _NEW, state.row, state.at, json.dumps([*trading, *custodians]))
    [(state.row, state.at)] = fetch_all(view.connection, _LAST)
    times = EntryTimes(view.connection)
    for name, client, source, reference, at, problems in rows:
        faults = {(problem["rule"], problem.get("field")) for problem in json.loads(problems)}
        if client in custodians:
            if any(rule == Rule.UNKNOWN_REFERENCE for rule, _ in faults):
                state.answers[name] = client
        elif faults - {_RESEND} and not _is_page_action(view.connection, client, source):
            position = bisect_right(range(size), at, key=times.at)
            state.waiting[name] = _Waiting(
                client=client, reference=reference, position=position, first=position
            )
    if added := [name for name, *_ in rows if name in state.waiting]:
        _drop_earlier_attempts(view, institution, state, finder, added)


def _drop_earlier_attempts(
    view: StoreReader, institution: str, state: _Checkpoint, finder: RejectionFinder, added: Sequence[str]
) -> None:
    """Drop the rejections that a new one stands for, because it repeats or replaces their message."""
    new, attempts = finder.load_outlined(view, added), defaultdict[tuple[str, str], list[str]](list)
    for name, waiting in list(state.waiting.items()):
        same_reference = attempts[waiting.client, waiting.reference]
        if (later := new.get(name)) is not None and later.reference:
            earlier = finder.load_outlined(view, same_reference[-ATTEMPTS_MAX:])
            ended = [old for old, rejection in earlier.items() if _is_rejected_again(rejection, later)]
            target = later.change.target if later.change else ""
            if target and not _leaves_trade_live(view, institution, later):
                replaced = finder.load(view, attempts[waiting.client, target][-1:])
                ended += (old for old in replaced if not _leaves_trade_live(view, institution, replaced[old]))
            for old in ended:
                state.waiting.pop(old, None)
        same_reference.append(name)


def _is_page_action(connection: sqlite3.Connection, client: str, source: str) -> bool:
    """Return whether staff sent a message from a trade's page, which shows its rejection itself."""
    if not client.startswith(STAFF_PREFIX):
        return False
    return not fetch_all(connection, declare(_UPLOADED, "submission raw", text=1), source, client)


def _is_rejected_again(earlier: ScannedRejection, later: ScannedRejection) -> bool:
    """Return whether a later rejection with the same reference stands for all of an earlier one."""
    if earlier.source == later.source:
        return True
    # A table's new trade can have the reference of a rejected change, whose trade is still live.
    if earlier.change is not None:
        return later.change is not None
    ours, theirs = _list_outlines(earlier), _list_outlines(later)
    # A reference that belongs to an accepted trade, or to two messages of a file, does not identify these.
    is_reused = any(problem.rule is Rule.REUSED_REFERENCE for problem in earlier.refusal.problems)
    is_same = has_same_values if is_reused or earlier.arrival == later.arrival else has_same_name
    return len(ours) <= len(theirs) and all(
        any(old == new or is_same(old, new) for new in theirs) for old in ours
    )


def _list_outlines(rejection: ScannedRejection) -> Sequence[TradeOutline]:
    """List a rejection's outlines. If nothing else of a message was readable, its reference is one."""
    if rejection.outlines:
        return rejection.outlines
    return [TradeOutline(names=(rejection.reference,))] if rejection.reference else []


def _drop_gone(view: StoreReader, institution: str, state: _Checkpoint) -> None:
    """Drop the rejections that were dismissed, cancelled, replaced, sent on, given up or destroyed."""
    ids = json.dumps([*state.waiting, *state.answers])
    keys = {build_rejection_key(name): name for (name,) in fetch_all(view.connection, _KEPT, ids)}
    kept = {keys[key] for key in keys.keys() - filter_dismissed(view.connection, institution, keys)}
    kept -= filter_cancelled(view.connection, state.waiting) | filter_continued(
        view.connection, state.waiting
    )
    kept -= filter_objections(view, institution, kept & state.waiting.keys())
    replaced = find_replacements(view.connection, state.waiting)
    kept -= replaced.keys()
    state.waiting = {name: one for name, one in state.waiting.items() if name in kept}
    state.replacing = sorted({*state.replacing, *replaced.values()}) if state.waiting else []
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
    due = finder.load_outlined(view, [name for name, one in state.waiting.items() if one.position < end])
    missing = dict[str, list[MissingTrade]]()
    for name, rejection in due.items():
        waiting = state.waiting[name]
        since, waiting.position = waiting.position, end
        if _leaves_trade_live(view, institution, rejection):
            if later.has_change(rejection, since, waiting.first):
                del state.waiting[name]
        elif outlines := _list_outlines(rejection):
            trades = [MissingTrade(rejection, *numbered, since) for numbered in enumerate(outlines)]
            for trade in trades:
                trade.is_resent = trade.number in waiting.resent or later.has_changed(trade)
            if since == waiting.first and not rejection.reference:
                _mark_booked_before(view.connection, institution, trades)
            missing[name] = trades
        else:
            waiting.resent = sorted({*waiting.resent, *later.find_rows(rejection, since)})
            if 0 < len(rejection.rows) == len(waiting.resent):
                del state.waiting[name]
    _resolve_resent(view.connection, state, missing, later)
    return end < size


def _mark_booked_before(connection: sqlite3.Connection, sender: str, trades: Sequence[MissingTrade]) -> None:
    """Mark the trades of a rejected file that an earlier file has booked. Nobody will send them again."""
    booked = list[MissingTrade]()
    for trade in (trade for trade in trades if trade.outline.names and not trade.outline.changes):
        reference = trade.outline.names[0]
        position = decrypted_table.find_first_position(connection, reference, sender)
        if position is None or position >= trade.since or outcome_table.is_rejected_at(connection, position):
            continue
        for submission in decrypted_table.submissions_with(connection, reference, sender):
            whole = outline_messages(sender, submission.messages)
            units = whole.split() if trade.outline.is_part else [whole]
            if any(has_same_values(trade.outline, unit) for unit in units):
                booked.append(trade)
                break
    # If no trade is new, the fault may be that the file lacks some.
    for trade in booked if len(booked) < len(trades) else ():
        trade.is_resent = True


def _resolve_resent(
    connection: sqlite3.Connection,
    state: _Checkpoint,
    missing: Mapping[str, Sequence[MissingTrade]],
    later: "_LaterMessages",
) -> None:
    """Note the trades that were sent again, and drop the rejections that have no others."""
    sought = (trade for trade in chain.from_iterable(missing.values()) if not trade.is_change)
    matcher = ResendMatcher(connection, sought, state.clients[0], set(state.replacing))
    for position, submission in later.iter_submissions() if missing else ():
        matcher.take(position, submission)
    for name, trades in missing.items():
        state.waiting[name].resent = [trade.number for trade in trades if trade.is_resent]
        if all(trade.is_resent for trade in trades):
            del state.waiting[name]


def _leaves_trade_live(view: StoreReader, institution: str, rejection: ScannedRejection) -> bool:
    """Return whether a rejected message was to change a trade, which therefore stands as it was.

    That holds if the rejected J2 replaces an accepted J1. If J1 was rejected too, J2 counts as a new trade.
    """
    change, connection = rejection.change, view.connection
    if change is None or change.is_cancellation or change.target in ("", rejection.reference):
        return change is not None
    is_known = decrypted_table.find_first_position(connection, change.target, institution) is not None
    return is_known or not latest_rejection(connection, rejection.client, change.target)


class _LaterMessages:
    """A firm's submissions in a range of the ledger."""

    def __init__(self, connection: sqlite3.Connection, sender: str, first: int, last: int) -> None:
        self._connection, self._sender = connection, sender
        texts = sorted(decrypted_table.texts_from(connection, first, sender, last), key=lambda row: row[0])
        self._texts = dict(texts)

    def iter_submissions(self) -> Iterator[tuple[int, Mapping[str, Any]]]:
        """Yield each position and submission, as JSON. Keeping them all would slow the garbage collector."""
        return ((position, from_json(text)) for position, text in self._texts.items())

    def _iter_messages(self) -> Iterator[tuple[int, Mapping[str, Any]]]:
        for position, submission in self.iter_submissions():
            yield from ((position, message) for message in submission["messages"])

    @cached_property
    def _references(self) -> Mapping[bytes, int]:
        """The last position of each reference."""
        return {message["reference"].encode(): position for position, message in self._iter_messages()}

    @cached_property
    def _changes(self) -> Mapping[bytes, list[AcceptedChange]]:
        """The changes by each of their numbers. They are read only if a change was rejected."""
        found = defaultdict[bytes, list[AcceptedChange]](list)
        for position, message in self._iter_messages():
            if not may_be_change(message):
                continue
            change = read_accepted_change(self._connection, self._sender, position, message)
            if change is None:
                continue
            for number in change.numbers:
                found[number.encode()].append(change)
        return found

    def has_change(self, rejection: ScannedRejection, since: int, first: int) -> bool:
        """Return whether the trade of a rejected change was changed after all. first: as in `_Waiting`.

        If the rejected reference names no message, a common order number decides. The changed trade must then
        be older than the rejection, or it may be the rebooking, and be the only such trade of its order.
        """
        assert rejection.change is not None
        target, is_cancellation = rejection.change
        known = decrypted_table.find_first_position(self._connection, target, self._sender)
        is_own_number = not is_cancellation and target == rejection.reference
        if is_own_number and known in self._texts and self._follows(known, rejection, since):
            return True  # a row corrected a trade that had never been sent, and has come again as new
        words = {one for one in rejection.list_all_words() if len(one) >= NUMBER_CHARACTERS_MIN}
        for word in (*words, target.encode(), rejection.reference.encode()):
            for one in self._changes.get(word, ()):
                if not self._follows(one.position, rejection, since):
                    continue
                if target in one.targets or one.reference == rejection.reference:
                    return True
                is_by_order = one.opened < first and known is None
                if is_by_order and not has_other_block(self._connection, self._sender, one, first):
                    return True
        return False

    def has_changed(self, trade: MissingTrade) -> bool:
        """Return whether the trade that a rejected file was to correct or cancel has been changed since."""
        return trade.is_change and self._is_changed(trade.outline.changes, trade.rejection, trade.since)

    def find_rows(self, rejection: ScannedRejection, since: int) -> Iterator[int]:
        """Yield the rows of an unreadable table that have the reference of a later message."""
        for row, words in enumerate(rejection.rows):
            numbers = [word for word in words if _may_be_reference(word)]
            if row in rejection.change_rows:
                is_resent = any(self._is_changed(word.decode(), rejection, since) for word in numbers)
            else:
                is_resent = any(self._references.get(word, -1) >= since for word in numbers)
            if is_resent:
                yield row

    def _is_changed(self, reference: str, rejection: ScannedRejection, since: int) -> bool:
        return any(
            reference in change.targets and self._follows(change.position, rejection, since)
            for change in self._changes.get(reference.encode(), ())
        )

    def _follows(self, position: int, rejection: ScannedRejection, since: int) -> bool:
        """Return whether a submission was sent after a rejected message, and not in the same file."""
        source = from_json(self._texts[position])["source"]
        arrivals = raw_table.list_arrivals_of(self._connection, source)
        return position >= since and rejection.precedes(source, arrivals)


def _may_be_reference(word: bytes) -> bool:
    """Return whether a word is long enough. Four digits may be a year, a price or a security's code."""
    return len(word) >= NUMBER_CHARACTERS_MIN + word.isdigit()
