"""Link an institution's rejected messages to the open trades that they were about.

A rejected message is not on the ledger, so only the institution's own node knows it. Its trade is recognised
by the identifiers in its text, such as the order number.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from adapters.messages import code_of
from canonical.derived_references import is_own_reference
from canonical.message import Role
from canonical.problems import Problem
from node.consortium.network_state.ledger_time import from_microseconds, to_microseconds
from node.core.store import decrypted_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.clients.orders import NOT_AN_ORDER
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.message_state import MessageState, filter_cancelled, find_senders, format_origin
from node.pipeline.history.trade_outline import TradeOutline, load_outlines, outline_messages
from node.pipeline.tables.answered_file import split_answers
from node.pipeline.trade_view.trade_summary import list_trade_names
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.open_trade import PartlyAcceptedFile, RejectionSummary
from node.reporting.breaks.rejections.rejected_changes import (
    RejectedChange,
    list_change_rows,
    read_rejected_change,
)
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.file import INDEX_FILE, IndexUnusableError
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

CHECKPOINT = "rejected trades {}"  # not that of 0.8.0, which lacks some rejections that nobody has resent
LOOKED_AT_MAX = 200  # rejected messages that are linked to trades, the latest first; others stand alone
KEPT_MAX = 5_000  # rejections that stay cached
NUMBER_CHARACTERS_MIN = 4  # shorter order numbers would match by chance
ACCEPTED_NAMED_MAX = 10  # references of a file's accepted trades
FILE_ROWS_MAX = 2_000  # an unreadable file with more rows is not recognised when it is sent again

_LATEST = f"""
    SELECT id FROM refused WHERE at >= ? AND client IN (SELECT value FROM json_each(?)) AND {NOT_AN_ORDER}
    ORDER BY at DESC LIMIT ?
"""  # noqa: S608 - a constant
_REFUSED = "SELECT client, source, reference, at, problems, codes FROM refused WHERE id = ?"
_ARRIVAL = "SELECT raw FROM submission WHERE source = ? AND client = ?"
_MESSAGES = (
    "SELECT source, fate FROM submission WHERE raw = ? AND fate IN ('answered', 'under way', 'ordered')"
)
_REJECTED_SOURCES = "SELECT source FROM refused WHERE at >= ? AND client = ?"
_WORDS = re.compile(rb"[0-9A-Za-z_.-]+")
_MARKUP = re.compile(rb"^(?:\xef\xbb\xbf)?\s*[\[{<]")
_DIGIT = re.compile(rb"[0-9]")


class ScannedRejection(NamedTuple):
    """A rejected message, split into tokens for finding its trade. words: all of its tokens.

    arrival: the number of its received bytes. outlines: of its trades; None if none were stored.
    overtaken: the last arrival during its wait, if it was rejected because such a message may restate it.
    rows: the tokens of each row with a digit, if a whole table was rejected unread.
    text: its own lines, with its reference and the rejected values.
    change: what it was to cancel or replace. change_rows: those of `rows` that seem to be changes.
    """

    refusal: RejectionSummary
    reference: str
    at: int
    words: frozenset[bytes]
    rows: tuple[frozenset[bytes], ...] = ()
    text: bytes = b""
    change: RejectedChange | None = None
    change_rows: frozenset[int] = frozenset()
    id: str = ""
    client: str = ""
    source: str = ""
    arrival: int = 0
    overtaken: int = 0
    outlines: Sequence[TradeOutline] | None = None

    def precedes(self, source: str, arrivals: Sequence[int]) -> bool:
        """Return whether a message came after this one, or is this one read again.

        Two trades of one file are two trades. A message without an arrival came through another provider.
        """
        return source == self.source or not arrivals or max(arrivals) > max(self.arrival, self.overtaken)

    def list_all_words(self) -> set[bytes]:
        """Return the tokens of all its lines, also of those without its reference."""
        return set(_WORDS.findall(self.text))

    def mentions(self, name: str) -> bool:
        """Return whether the message has a reference or order number as a whole word."""
        if len(name) < NUMBER_CHARACTERS_MIN and (name.isdecimal() or name.isalpha()):
            return name == self.reference
        word = name.encode()
        return word in self.text and bool(re.search(rb"(?<![\w.-])%b(?![\w.-])" % re.escape(word), self.text))


class _Arrival(NamedTuple):
    """The received bytes that held a rejected message. is_final: all of their messages are processed."""

    origin: str = ""
    rows: Sequence[bytes] = ()
    accepted: frozenset[str] = frozenset()
    file: PartlyAcceptedFile | None = None
    is_final: bool = True
    is_single: bool = False  # they held only one message
    by_word: Mapping[bytes, Sequence[bytes]] = {}


class RejectionFinder:
    """Finder of an institution's rejected messages, which reads each once. Not thread-safe."""

    def __init__(self) -> None:
        self._known: dict[str, ScannedRejection] = {}

    def of(
        self, view: StoreReader, institution: str, listed: Sequence[IndexedTrade]
    ) -> Iterator[tuple[str, RejectionSummary]]:
        """Yield the id and rejection of each trade whose last message from the institution failed."""
        first = min((trade.since for trade in listed), default=None)
        found = self._list_latest(view, institution, to_microseconds(first)) if first is not None else []
        read_saved = cache(lambda: json.loads(read_checkpoint(view, institution) or "{}"))
        hours = EntryTimes(view.connection)
        for trade in listed if found else ():
            own = Role.BROKER if trade.broker == institution else Role.INVESTOR
            last = hours.at(trade.changed or trade.opened) if own in trade.senders else 0
            if found[0].at > last:
                names = list_trade_names(view.connection, trade)
                numbers = {name.encode() for name in names if len(name) >= NUMBER_CHARACTERS_MIN}
                later = (one for one in found if one.at > last and not numbers.isdisjoint(one.words))
                unresolved = (one for one in later if not _is_resolved(one, read_saved()))
                if (refused := next(unresolved, None)) is not None:
                    yield trade.id, refused.refusal

    def load(self, view: StoreReader, ids: Iterable[str]) -> dict[str, ScannedRejection]:
        """Read rejections by their ids, in that order. Those of destroyed days are left out."""
        found, arrivals = dict[str, ScannedRejection](), dict[int, _Arrival]()
        for name in ids:
            if name in self._known:
                found[name] = self._known[name]
                continue
            for client, source, reference, at, *problems in fetch_all(view.connection, _REFUSED, name):
                statement = declare(_ARRIVAL, "submission", text=1)
                raw = next((raw for (raw,) in fetch_all(view.connection, statement, source, client)), 0)
                if raw not in arrivals:
                    arrivals[raw] = _read_arrival(view, raw, client)
                scanned = _scan(name, reference, at, load_problems(*problems), arrivals[raw])
                change = read_rejected_change(view.connection, client, source, scanned.refusal.problems)
                outlines = _load_outlines(view, client, source)
                found[name] = scanned._replace(
                    refusal=replace(
                        _name_response(scanned.refusal, source, outlines), outlines=(*(outlines or ()),)
                    ),
                    change=change,
                    id=name,
                    client=client,
                    source=source,
                    arrival=raw,
                    overtaken=_find_overtaking(view, scanned),
                    outlines=outlines,
                )
                if arrivals[raw].is_final:
                    self._known[name] = found[name]
        if len(self._known) > KEPT_MAX + len(found):
            self._known = {name: one for name, one in found.items() if name in self._known}
        return found

    def load_outlined(self, view: StoreReader, ids: Iterable[str]) -> dict[str, ScannedRejection]:
        """Read rejections like `load`, and parse those again that have no stored outlines."""
        found = self.load(view, ids)
        lacking = {name: rejection for name, rejection in found.items() if rejection.outlines is None}
        if not lacking:
            return found
        from node.reporting.breaks.rejections.earlier_rejections import EarlierRejections  # noqa: PLC0415 - slow to import

        earlier = EarlierRejections(view)
        for name, old in lacking.items():
            outlines = earlier.outline(old.client, old.arrival, old.source, old.reference or NO_REFERENCE)
            found[name] = old._replace(outlines=outlines)
            if name in self._known:
                self._known[name] = found[name]
        return found

    def _list_latest(self, view: StoreReader, institution: str, since: int) -> list[ScannedRejection]:
        """List an institution's rejections since a time, the latest first, unless dismissed or cancelled."""
        own = json.dumps(list_trading_clients(view, institution))
        ids = [name for (name,) in fetch_all(view.connection, _LATEST, since, own, LOOKED_AT_MAX)]
        cancelled = filter_cancelled(view.connection, ids)
        found = self.load(view, (name for name in ids if name not in cancelled)).values()
        dismissed = filter_dismissed(view.connection, institution, (one.refusal.key for one in found))
        return [one for one in found if one.refusal.key not in dismissed]


def read_checkpoint(view: StoreReader, institution: str) -> str | None:
    """Return the checkpoint of `unresolved_rejections`; None if the trade index has none."""
    if (view.settings.data_folder / INDEX_FILE).exists():
        with suppress(IndexUnusableError), TradeIndex(view.settings.data_folder) as index:
            return index.load_checkpoint(CHECKPOINT.format(institution))
    return None


def _is_resolved(rejection: ScannedRejection, checkpoint: Mapping[str, Any]) -> bool:
    """Return whether a rejection has left the queue, so that another trade of its order must not show it."""
    return rejection.at <= checkpoint.get("at", 0) and rejection.id not in checkpoint["waiting"]


def list_trading_clients(view: StoreReader, institution: str) -> list[str]:
    """List the names of the clients through which an institution sends its trades."""
    clients = (one for one in view.settings.clients if one.institution == institution)
    return [one.name for one in clients if not one.drop_copy and not one.instructions]


def list_custodian_clients(view: StoreReader, institution: str) -> list[str]:
    """List the names of the clients that get an institution's settlement instructions."""
    return [one.name for one in view.settings.clients if one.instructions and one.institution == institution]


def build_rejection_key(name: str) -> str:
    """Return the work queue's key of the rejection with this id."""
    return build_item_key("rejected", name)


def _find_overtaking(view: StoreReader, rejection: ScannedRejection) -> int:
    """Return `overtaken`. The rejection asks a person whether that message is the same trade."""
    if all(code_of(problem.text).get("code") != "waiting_restated" for problem in rejection.refusal.problems):
        return 0
    statement = declare("SELECT id FROM raw WHERE received <= ? ORDER BY id DESC LIMIT 1", "raw")
    return next((raw for (raw,) in fetch_all(view.connection, statement, rejection.at)), 0)


def _load_outlines(view: StoreReader, client: str, source: str) -> Sequence[TradeOutline] | None:
    for submission in decrypted_table.submissions_of(view.connection, source):  # the matching has rejected it
        return [outline_messages(submission.sender, submission.messages)]
    _, echo = find_senders(view.connection, source).get(client, ("", "{}"))
    return load_outlines(json.loads(echo))


def _name_response(
    refusal: RejectionSummary, source: str, outlines: Sequence[TradeOutline] | None
) -> RejectionSummary:
    """Name a message without a reference by the one that it answers. Its sender never sees its digest."""
    answered = next((one.answers for one in outlines or () if one.answers), "")
    if answered and not is_own_reference(refusal.reference, source):
        return replace(refusal, called=answered, reference=answered, is_response=True)
    return refusal


def _read_arrival(view: StoreReader, raw: int, client: str) -> _Arrival:
    store = view.connection
    query = "SELECT origin, state, received, bytes FROM raw WHERE id = ?"
    rows = fetch_all(store, declare(query, "raw", arrival=1), raw)
    if not rows:
        return _Arrival()
    origin, state, received, content = rows[0]
    states = dict(fetch_all(store, declare(_MESSAGES, "submission", arrival=1), raw))
    is_single = len(states) == 1
    states = {source: one for source, one in states.items() if one != MessageState.RECORDED}  # no trades
    accepted = [source for source, one in states.items() if one != MessageState.ANSWERED]
    if accepted:  # the ledger rejects some messages too
        rejected = {source for (source,) in fetch_all(store, _REJECTED_SOURCES, received, client)}
        accepted = [source for source in accepted if source not in rejected]
    file = None
    if accepted and format_origin(origin) != origin:
        named = tuple(decrypted_table.list_first_references(store, accepted[:ACCEPTED_NAMED_MAX]))
        file = PartlyAcceptedFile(raw, format_origin(origin), len(states), len(accepted), named)
    is_final = state != "stored" and MessageState.UNDER_WAY not in states.values()
    lines = split_answers(content)[1].splitlines()
    return _Arrival(origin, lines, frozenset(accepted), file, is_final, is_single, _index_rows(lines))


def _scan(
    name: str, reference: str, at: int, problems: tuple[Problem, ...], arrival: _Arrival
) -> ScannedRejection:
    """Name a rejection by its file if all of that was rejected, and extract its words."""
    file = format_origin(arrival.origin) if format_origin(arrival.origin) != arrival.origin else ""
    known = reference if reference != NO_REFERENCE else ""
    sent = remove_date(reference)
    called = ((known and sent) or file) if arrival.file is not None else (file or sent)
    refusal = RejectionSummary(
        called,
        from_microseconds(at),
        problems,
        build_rejection_key(name),
        known,
        arrival.file,
        file,
        file_key=build_item_key("file", arrival.origin) if file else "",
    )
    own = _own_rows(arrival, sent.encode())
    words = frozenset(word for row in own for word in _WORDS.findall(row))
    is_whole = not known and not arrival.accepted and len(arrival.rows) <= FILE_ROWS_MAX
    is_table = not any(map(_MARKUP.search, arrival.rows[:1]))  # a line of JSON or XML may hold many trades
    lines = [row for row in arrival.rows if _DIGIT.search(row)] if is_whole and is_table else []
    rows = tuple(frozenset(_WORDS.findall(row)) for row in lines)
    values = (one.encode(errors="replace") for one in (known, *(each.value for each in problems)))
    text = b"\n".join((*(arrival.rows if arrival.is_single else own), *values))
    return ScannedRejection(refusal, known, at, words, rows, text, change_rows=list_change_rows(lines))


def _index_rows(rows: Sequence[bytes]) -> dict[bytes, list[bytes]]:
    """List a file's rows by each of their words."""
    found = defaultdict[bytes, list[bytes]](list)
    for row in rows:
        for word in set(_WORDS.findall(row)):
            found[word].append(row)
    return found


def _own_rows(arrival: _Arrival, reference: bytes) -> Sequence[bytes]:
    """Return the rows of a file that have a reference, as a whole word if any does: A10 is not A1."""
    if len(rows := arrival.rows) <= 1:
        return rows
    if reference in arrival.by_word:
        return arrival.by_word[reference]
    holding = [row for row in rows if reference in row]
    whole = re.compile(rb"(?<![0-9A-Za-z])%b(?![0-9A-Za-z])" % re.escape(reference))
    return [row for row in holding if whole.search(row)] or holding  # fixed-width fields have no separator
