"""Trace a trade: its inbound messages, submissions, ledger entries and answers.

The query is a client's reference, a trade id, the digest of raw bytes, a delivery id, "raw:12" (an arrival)
or "position:34" (an entry). Messages that never reached the ledger are found by text search.
"""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from adapters.errors import YakujoError
from canonical.amounts import plain
from canonical.result import Receipt, Rejection, Result, TradeStatus
from canonical.settlement.identifiers import uti_of
from canonical.submission import SUBMISSION
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.network_state.replay import list_corrections
from node.core.ledger.block import parse_archived_block
from node.core.store import decrypted_table, delivery_table, outbox_table, outcome_table, swift_table
from node.core.store.set_aside import WorkItem, WorkKind, list_dismissed, list_failed
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.action_origins import describe_action_origin
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.stored_upload import digest_upload_file, extract_sent_file
from node.pipeline.clients.unapplied_messages import list_file_progress
from node.pipeline.contracts.matching_status import ContractWait, find_matching_wait
from node.pipeline.history.cancelled_trades import list_last_statements
from node.pipeline.history.generations import find_uti_scope
from node.pipeline.history.short_references import find_aliased_references
from node.pipeline.history.trade_results import iter_results
from node.pipeline.outbound.explanations import drop_broken_diagnosis
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.pipeline.trade_view.half_outline import read_pair
from node.pipeline.trade_view.pairing import find_near_matches
from node.pipeline.trade_view.trade_ids import list_halves
from node.pipeline.trade_view.trade_summary import read_own_state
from node.reporting.inspection.ignored_fields import add_ignored_fields
from node.reporting.inspection.lost_fields import add_lost_fields
from node.reporting.inspection.message_state import read_message_state
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trace_models import (
    FundSettlement,
    LedgerLocation,
    Trace,
    TracedArrival,
    TracedDelivery,
    TracedMessage,
    excerpt,
)
from node.reporting.inspection.trades import (
    explain_ambiguous_id,
    find_source_trades,
    find_trade_ids,
    read_trade_row,
)
from node.reporting.inspection.typed_names import TraceNotFoundError, escape_non_utf8
from node.reporting.inspection.user_activity import list_trade_activity

FOUND_BY_TEXT_MAX = 20
_DIGEST = re.compile(r"[0-9a-f]{64}")
_IN_WORDS = re.compile(rb"[0-9A-Za-z_-]")  # characters of a reference; a part number follows a slash
NUMBER = re.compile(r"[0-9]{1,16}")  # an entry or arrival number that fits an SQLite integer


def trace(view: StoreReader, asked: str) -> Trace:
    """Build the trace of a reference or id. Raises TraceNotFoundError if nothing matches."""
    asked = escape_non_utf8(asked)
    _check_reference(view, asked)
    view.connection.create_function("names", 2, _names, deterministic=True)
    sources = dict.fromkeys(_named(view, asked))
    about = [name for source in sources for name in find_source_trades(view, source)]
    names = list(dict.fromkeys([*find_trade_ids(view, asked), *about]))
    rows = [row for name in names if (row := read_trade_row(view, name)) is not None]
    for name in names:
        sources |= dict.fromkeys(_sources_of(view, name))
    size = read_ledger_head(view.connection).size
    waits = find_matching_wait(view.connection, view.network_state.contracts, size)
    sources |= dict.fromkeys([*_find_pending(view, asked), *_never_ordered(view, asked)])
    failed = [one.item for one in list_failed(view.connection)]
    held = [item for item in failed if item.kind is WorkKind.MATCHING]
    sources |= dict.fromkeys(item.source for item in held if asked == f"position:{item.position}")
    if waits is not None or held:
        sources |= dict.fromkeys(
            decrypted_table.search_undecided(view.connection, asked.encode(), FOUND_BY_TEXT_MAX)
        )
    words = (asked, *(r for row in rows for r in (*row.broker_references, *row.investor_references)))
    messages = sorted((m for s in sources for m in _messages(view, s, words)), key=_when)
    messages = add_lost_fields(view, add_ignored_fields(view, messages))
    if not messages:
        text = (
            f"nothing here has the reference or id {asked!r}: give a reference, or the id of a trade or a "
            "delivery"
        )
        undecided = f". {_not_yet(waits)}: this node cannot search those yet" if waits else ""
        undecided += "".join(f". An error has set aside {item.subject}" for item in held)
        raise TraceNotFoundError(f"{text}{undecided}{_not_read_yet(view)}")
    results = [
        drop_broken_diagnosis(result, view.report_error) for name in names for result in _results(view, name)
    ]
    return Trace(
        asked=asked,
        trades=tuple(rows),
        messages=tuple(messages),
        results=tuple(results),
        waits=waits,
        people=list_trade_activity(view, list_halves(view.connection, names)),
        partners=find_near_matches(view.connection, (row.trade for row in rows)),
        settling=tuple(one for row in rows for one in _settling(view, row.trade)),
        utis=_utis(view, results),
        set_aside=tuple(_set_aside(view, failed, names, messages)),
    )


def _check_reference(view: StoreReader, asked: str) -> None:
    if not asked.strip():
        raise TraceNotFoundError("give a reference, or the id of a trade or a delivery")
    if ambiguous := explain_ambiguous_id(view, asked):
        raise TraceNotFoundError(ambiguous)


def _set_aside(
    view: StoreReader, failed: Iterable[WorkItem], trades: Collection[str], messages: Sequence[TracedMessage]
) -> Iterator[str]:
    """Describe the failed and dismissed work that concerns these trades and messages."""
    sources = {message.source for message in messages}
    senders = {message.sender for message in messages if message.place is None and not message.deliveries}
    for item in failed:
        holds = item.kind is WorkKind.MATCHING and senders & set(map(view.name_of, item.institution.split()))
        if holds or item.trade in trades or item.source in sources:
            state = "on hold" if item.kind in (WorkKind.MATCHING, WorkKind.MESSAGE) else "undelivered"
            yield f"{state}: {item.subject} has failed, and waits for `yakujo node retry` ({item.id})"
    for item in list_dismissed(view.connection, WorkKind.INSTRUCTION):
        if item.trade in trades:
            yield f"dismissed: {item.subject} has failed, so the custodian must be instructed by hand"


def _settling(view: StoreReader, trade: str) -> Iterator[FundSettlement]:
    """Yield the settlement status of a trade's funds, for the sides that this node serves."""
    for lei in sorted(view.network_state.served_by(view.settings.sp)):
        for one in list_settlement_statuses(view.connection, lei, trade):
            yield FundSettlement(
                institution=view.name_of(lei),
                trade=trade,
                account=one.account,
                reference=one.reference,
                uti=one.uti,
                state=one.state,
                standing=one.standing,
                said=one.stage,
                why=tuple(english for english, _ in one.why),
                quantity=plain(one.quantity),
                settled=plain(one.settled),
                net=plain(one.net.amount),
                currency=one.net.currency,
                differences=tuple(dict.fromkeys(each_one.field for each_one in one.discrepancies)),
            )


def _utis(view: StoreReader, results: Iterable[Result]) -> dict[str, dict[str, str]]:
    """Return each fund's unique trade identifier, by trade and account."""
    found: dict[str, dict[str, str]] = {}
    for result in results:
        scope = find_uti_scope(view.connection, view.network.id.hex(), result)
        for fund in result.funds:
            uti = uti_of(result, fund.account, scope)
            if uti is not None:
                found.setdefault(result.trade, {})[fund.account.code] = uti
    return found


def list_trade_messages(view: StoreReader, trade: str, words: tuple[str, ...] = ()) -> list[TracedMessage]:
    """List both sides' messages about a trade, in order. words: select the lines of excerpts."""
    sources = dict.fromkeys(_sources_of(view, trade))
    return sorted((message for source in sources for message in _messages(view, source, words)), key=_when)


def _names(text: bytes, word: bytes) -> bool:
    """Return whether a text contains a whole word: A-3 is not in A-351."""
    at = text.find(word)
    while at >= 0:
        around = text[max(at - 1, 0) : at] + text[at + len(word) : at + len(word) + 1]
        if not _IN_WORDS.search(around):
            return True
        at = text.find(word, at + 1)
    return False


def _not_yet(waits: ContractWait) -> str:
    return f"{waits.text}, so {waits.submissions} submissions wait"


def _not_read_yet(view: StoreReader) -> str:
    """Name the files still being read, which may hold the message."""
    files = list_file_progress(view.connection)
    progress = ", ".join(f"{file.name} ({file.stored:,} of {file.rows:,} rows)" for file in files)
    return f". It may be in a file that is still being read: {progress}" if progress else ""


def _named(view: StoreReader, asked: str) -> Iterator[str]:
    """Yield the sources that the query identifies directly."""
    what, _, number = asked.partition(":")
    if what == "position" and NUMBER.fullmatch(number):
        yield from (row.source for row in decrypted_table.rows_at(view.connection, int(number)))
    elif what == "raw" and NUMBER.fullmatch(number):
        yield from _of_raw(view, int(number))
    if (delivery := delivery_table.find(view.connection, asked)) is not None:
        yield delivery.source
    yield from (row.source for row in decrypted_table.rows_for_message(view.connection, asked))
    if _DIGEST.fullmatch(asked):
        for raw in _column(view, declare("SELECT id FROM raw WHERE digest = ?", "raw", text=1), asked):
            yield from _of_raw(view, raw)
    for name in (asked, *find_aliased_references(view.connection, asked)):
        yield from decrypted_table.find_sources(view.connection, name)


def _of_raw(view: StoreReader, raw: int) -> list[str]:
    """Return the sources in one arrival, or its own digest if it has none."""
    query = "SELECT source FROM submission WHERE raw = ?"
    found = _column(view, declare(query, "submission", arrival=1), raw)
    return found or _column(view, declare("SELECT digest FROM raw WHERE id = ?", "raw", arrival=1), raw)


def _sources_of(view: StoreReader, trade: str) -> Iterator[str]:
    """Yield the sources of all messages about a trade, from its results and the state."""
    for result in _results(view, trade):
        yield from (s.raw for s in (*result.block.sources, *(s for f in result.funds for s in f.sources)))
        if result.status is TradeStatus.CANCELLED:
            yield from (one.source.raw for one in list_last_statements(view.connection, result))
    memory = read_own_state(view.connection, trade)
    yield from (s.raw for s in (memory.block.sources if memory else ()))
    for half in read_pair(view.connection, trade):
        yield from (one.source.raw for one in half.statements)
        yield from (one.source.raw for one in half.words)


def _find_pending(view: StoreReader, asked: str) -> Iterator[str]:
    """Yield the sources of outbox submissions that contain the text `asked`."""
    yield from outbox_table.search_sources(view.connection, asked.encode(), FOUND_BY_TEXT_MAX)


def _never_ordered(view: StoreReader, asked: str) -> Iterator[str]:
    """Yield the sources of rejected, held or unread messages that contain the text `asked`."""
    yield from delivery_table.search_rejections(view.connection, asked.encode(), FOUND_BY_TEXT_MAX)
    for states in ("state IN ('answered', 'held')", "state = 'stored'"):  # must match the partial indexes
        query = f"SELECT id FROM raw WHERE {states} AND names(bytes, ?) ORDER BY id DESC LIMIT ?"  # noqa: S608 - constants
        for raw in _column(view, declare(query, "raw"), asked.encode(), FOUND_BY_TEXT_MAX):
            sources = _of_raw(view, raw)
            if len(sources) == 1:
                yield from sources
            else:  # a batch file: only messages whose answer mentions it
                yield from delivery_table.search_answers(view.connection, asked.encode(), raw)


def _messages(view: StoreReader, source: str, words: tuple[str, ...]) -> Iterator[TracedMessage]:
    """Yield a source's submission once per entry: it may have been sent through several SPs."""
    arrivals, deliveries = _arrivals(view, source, words), _deliveries(view, source, words)
    rows = decrypted_table.rows_for_message(view.connection, source)
    for number, (position, sender, _, fault, submission, *_) in enumerate(rows):
        yield TracedMessage(
            source=source,
            sender=view.name_of(sender),
            arrivals=arrivals,
            canonical=SUBMISSION.validate_json(submission) if not fault else None,
            place=_place(view, position),
            fault=fault,
            entry=_entry(view, position),
            deliveries=deliveries if number == 0 else (),
        )
    if not rows:
        yield from _unordered(view, source, arrivals or _unopened(view, source, words), deliveries)


def _unopened(view: StoreReader, source: str, words: tuple[str, ...]) -> tuple[TracedArrival, ...]:
    """Find by digest the raw messages that are unread, or were rejected before parsing."""
    query = f"{_ARRIVAL} WHERE state <> 'ordered' AND digest = ? ORDER BY id"
    statement = declare(query, "raw", text=1)
    return tuple(_arrived(view, row, words) for row in fetch_all(view.connection, statement, source))


def _unordered(
    view: StoreReader,
    source: str,
    arrivals: tuple[TracedArrival, ...],
    deliveries: tuple[TracedDelivery, ...],
) -> Iterator[TracedMessage]:
    """Yield the trace of a message that did not reach the ledger."""
    for first in arrivals[:1]:
        lei = next((c.institution for c in view.settings.clients if c.name == first.client), None)
        yield TracedMessage(
            source=source,
            sender=view.name_of(lei) or first.client,
            arrivals=arrivals,
            canonical=None,
            place=None,
            fault=None,
            entry=None,
            deliveries=deliveries,
        )


_ARRIVAL = "SELECT raw.id, raw.client, origin, received, state, digest, bytes FROM raw"


def _arrivals(view: StoreReader, source: str, words: tuple[str, ...]) -> tuple[TracedArrival, ...]:
    """Return the raw messages in which a source arrived: one per client that sent it."""
    query = f"{_ARRIVAL} JOIN submission ON raw.id = raw WHERE source = ? ORDER BY raw.id"
    statement = declare(query, "raw submission", text=1)
    found = (_arrived(view, row, words) for row in fetch_all(view.connection, statement, source))
    return tuple(
        one.model_copy(
            update={"state": read_message_state(view.connection, source, one.client, one.id, one.state)}
        )
        for one in found
    )


def _arrived(view: StoreReader, row: Any, words: tuple[str, ...]) -> TracedArrival:
    raw = extract_sent_file(row[6])
    text, whole = excerpt(raw, words, _find_charset(view, row[1], raw))
    return TracedArrival(
        id=row[0],
        client=row[1],
        origin=row[2],
        received=from_microseconds(row[3]),
        state=row[4],
        digest=digest_upload_file(row[6]) or row[5],
        bytes=len(raw),
        text=text,
        whole=whole,
        act=describe_action_origin(row[2]),
    )


def _place(view: StoreReader, position: int) -> LedgerLocation:
    """Binary-search for the block that holds an entry, to avoid reading large blocks."""
    last = view.connection.execute("SELECT MAX(sequence) FROM archive").fetchone()[0] or 0

    def first(sequence: int) -> int:
        query = "SELECT first FROM archive WHERE sequence = ?"
        return int(view.connection.execute(query, (sequence,)).fetchone()[0])

    sequence = bisect_right(range(1, last + 1), position, key=first)
    row = view.connection.execute("SELECT block FROM archive WHERE sequence = ?", (sequence,)).fetchone()
    block = parse_archived_block(row[0]) if row else None
    return LedgerLocation(
        position=position,
        sequence=sequence or None,
        sp=block.sp if block else None,
        seq=block.seq if block else None,
        time=from_microseconds(block.time) if block else None,
        corrected=list_corrections(view.connection, position),
    )


def _entry(view: StoreReader, position: int) -> Receipt | Rejection | None:
    found = outcome_table.outcomes_at(view.connection, position)
    return next((outcome for outcome in found if not isinstance(outcome, Result)), None)


def _results(view: StoreReader, trade: str) -> list[Result]:
    return [*map(Result.model_validate_json, iter_results(view.connection, trade, unreleased=True))][::-1]


def _deliveries(view: StoreReader, source: str, words: tuple[str, ...]) -> tuple[TracedDelivery, ...]:
    return tuple(
        _delivered(view, row, words) for row in delivery_table.list_for_message(view.connection, source)
    )


def _delivered(view: StoreReader, row: Any, words: tuple[str, ...]) -> TracedDelivery:
    text, whole = excerpt(row[6], words, _find_charset(view, row[1], row[6]))
    return TracedDelivery(
        id=row[0],
        client=row[1],
        kind=row[2],
        status=row[3],
        queued=from_microseconds(row[4]),
        delivered=from_microseconds(row[5]) if row[5] and not row[7] else None,
        held_back=row[7],
        rejected=swift_table.find_client_reject(view.connection, row[1], row[0]),
        bytes=len(row[6]),
        text=text,
        whole=whole,
    )


def _column(view: StoreReader, query: str, *values: object) -> list[Any]:
    return [row[0] for row in fetch_all(view.connection, query, *values)]


def _when(message: TracedMessage) -> tuple[bool, float]:
    """Sort by ledger position, then messages without one by arrival time."""
    if message.place is not None:
        return False, message.place.position
    return True, message.arrivals[0].received.timestamp()


def iter_raw_files(view: StoreReader, found: Trace) -> Iterator[tuple[str, bytes]]:
    """Yield a file name and the full bytes of each raw message and delivery in a trace."""
    arrivals = {arrival.id: arrival for message in found.messages for arrival in message.arrivals}
    for arrival in arrivals.values():
        [raw] = _column(view, declare("SELECT bytes FROM raw WHERE id = ?", "raw", arrival=1), arrival.id)
        yield f"raw-{arrival.id}-{arrival.client}", extract_sent_file(raw)
    for delivery in (d for message in found.messages for d in message.deliveries):
        if (keys := delivery_table.find(view.connection, delivery.id)) is not None:
            yield f"delivery-{delivery.id}", delivery_table.read_content(view.connection, keys.number)[2]


def _find_charset(view: StoreReader, name: str, raw: bytes) -> str:
    """Return the character set of a client, or of the firm whose staff have this name as a client."""
    network = view.network_state.now
    for settings in (one for one in view.settings.clients if one.name == name and not raw.isascii()):
        with suppress(YakujoError):  # the trace is complete without it
            return build_client(settings, network, view.settings.provider_bic).charset
    return network.find_charset(next((lei for lei in network.by_lei if lei in name), ""))
