"""Trace a trade: its inbound messages, submissions, ledger entries and answers.

The query is a client's reference, a trade id, the digest of raw bytes, a delivery id, "raw:12" (an arrival)
or "position:34" (an entry). Messages that never reached the ledger are found by text search.
"""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any

from adapters.errors import YakujoError
from canonical.amounts import plain
from canonical.contracts.facade import Half, Trade, half_key, trade_key
from canonical.result import Receipt, Rejection, Result
from canonical.settlement.identifiers import uti_of
from canonical.submission import SUBMISSION
from node.clients.sent_sheet import digest_of_list, opened
from node.clients.staff_acts import in_words
from node.contracts.waiting import ContractWait, contract_wait
from node.history.short_references import messages_called
from node.history.trade_results import iter_results
from node.inbound.large_files import files_being_read
from node.inspection.losses import with_losses
from node.inspection.message_state import state_of_message
from node.inspection.passed_over_fields import with_passed_over
from node.inspection.people_acts import acts_about
from node.inspection.trace_parts import Arrived, Delivered, LedgerPlace, Said, SettlingFund, Trace, excerpt
from node.inspection.trades import partner_of, trade_row, trades_of, trades_of_source
from node.inspection.view import View
from node.ledger.block import archived_block
from node.outbound.explanations import explainable
from node.register.ledger_time import moment
from node.register.stored import corrections_of
from node.replica.replica import head
from node.settlement.shown import settling
from node.store import delivery_table, outcome_table, said_table
from node.store.set_aside import WorkItem, WorkKind, list_dismissed, list_failed
from node.store.store import each

FOUND_BY_TEXT_MAX = 20
_DIGEST = re.compile(r"[0-9a-f]{64}")
_IN_WORDS = re.compile(rb"[0-9A-Za-z_-]")  # what references are made of; behind a slash is a part's number
NUMBER = re.compile(r"[0-9]{1,16}")  # an entry or arrival number that fits an SQLite integer


class NotFoundError(YakujoError):
    """Raised when nothing in the store has the reference or id to trace."""


def trace(view: View, asked: str) -> Trace:
    """Build the trace of a reference or id. Raises NotFoundError if nothing matches."""
    asked = as_text(asked)
    if not asked.strip():
        raise NotFoundError("give a reference, or the id of a trade or a delivery")
    view.connection.create_function("names", 2, _names, deterministic=True)
    sources = dict.fromkeys(_named(view, asked))
    about = [name for source in sources for name in trades_of_source(view, source)]
    names = list(dict.fromkeys([*trades_of(view, asked), *about]))
    rows = [row for name in names if (row := trade_row(view, name)) is not None]
    for name in names:
        sources |= dict.fromkeys(_sources_of(view, name))
    waits = contract_wait(view.connection, view.register.contracts, head(view.connection).size)
    sources |= dict.fromkeys([*_on_its_way(view, asked), *_never_ordered(view, asked)])
    failed = [one.item for one in list_failed(view.connection)]
    held = [item for item in failed if item.kind is WorkKind.MATCHING]
    sources |= dict.fromkeys(item.source for item in held if asked == f"position:{item.position}")
    if waits is not None or held:
        sources |= dict.fromkeys(
            said_table.undecided_naming(view.connection, asked.encode(), FOUND_BY_TEXT_MAX)
        )
    words = (asked, *(r for row in rows for r in (*row.broker_references, *row.investor_references)))
    messages = sorted((m for s in sources for m in _messages(view, s, words)), key=_when)
    messages = with_losses(view, with_passed_over(view, messages))
    if not messages:
        text = (
            f"nothing here has the reference or id {asked!r}: give a reference, or the id of a trade or a "
            "delivery"
        )
        undecided = f". {_not_yet(waits)}: this node cannot search those yet" if waits else ""
        undecided += "".join(f". An error has set aside {item.subject}" for item in held)
        raise NotFoundError(f"{text}{undecided}{_not_read_yet(view)}")
    results = [explainable(result, view.report_error) for name in names for result in _results(view, name)]
    return Trace(
        asked=asked,
        trades=tuple(rows),
        messages=tuple(messages),
        results=tuple(results),
        waits=waits,
        people=acts_about(view, _with_halves(view, names)),
        partners={row.trade: found for row in rows if (found := partner_of(view, row.trade)) is not None},
        settling=tuple(one for row in rows for one in _settling(view, row.trade)),
        utis=_utis(view, results),
        set_aside=tuple(_set_aside(view, failed, names, messages)),
    )


def _set_aside(
    view: View, failed: Iterable[WorkItem], trades: Collection[str], messages: Sequence[Said]
) -> Iterator[str]:
    """Describe the work about some trades and messages that waits for a retry."""
    sources = {said.source for said in messages}
    senders = {said.sender for said in messages if said.place is None and not said.deliveries}
    for item in failed:
        holds = item.kind is WorkKind.MATCHING and senders & set(map(view.name_of, item.institution.split()))
        if holds or item.trade in trades or item.source in sources:
            state = "on hold" if item.kind in (WorkKind.MATCHING, WorkKind.MESSAGE) else "undelivered"
            yield f"{state}: {item.subject} has failed, and waits for `yakujo retry` ({item.id})"
    for item in list_dismissed(view.connection, WorkKind.INSTRUCTION):
        if item.trade in trades:
            yield f"dismissed: {item.subject} has failed, and people instruct the custodian by hand"


def _settling(view: View, trade: str) -> Iterator[SettlingFund]:
    """Yield the settlement status of a trade's funds, for the sides that this node serves."""
    for lei in sorted(view.register.served_by(view.settings.sp)):
        for one in settling(view.connection, lei, trade):
            yield SettlingFund(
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


def _utis(view: View, results: Iterable[Result]) -> dict[str, dict[str, str]]:
    """Return each fund's unique trade identifier, by trade and account."""
    found: dict[str, dict[str, str]] = {}
    for result in results:
        for fund in result.funds:
            uti = uti_of(result, fund.account, view.network.id.hex())
            if uti is not None:
                found.setdefault(result.trade, {})[fund.account.code] = uti
    return found


def _with_halves(view: View, names: Iterable[str]) -> list[str]:
    """Trades, and the halves that they were before they were paired."""
    query = "SELECT json_extract(value, '$.other') FROM state WHERE key = ?"
    others = (other for name in names for other in _column(view, query, half_key(name)) if other)
    return list(dict.fromkeys([*names, *others]))


def said_about(view: View, trade: str, words: tuple[str, ...] = ()) -> list[Said]:
    """List both sides' messages about a trade, in order. words: select the lines of excerpts."""
    sources = dict.fromkeys(_sources_of(view, trade))
    return sorted((said for source in sources for said in _messages(view, source, words)), key=_when)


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


def _not_read_yet(view: View) -> str:
    """Name the files still being read, which may hold the message."""
    files = files_being_read(view.connection)
    told = ", ".join(f"{file.name} ({file.stored:,} of {file.rows:,} rows)" for file in files)
    return f". It may be in a file that is still being read: {told}" if told else ""


def as_text(typed: str) -> str:
    """Escape the non-UTF-8 bytes in user input, so that it can be passed to SQLite."""
    return typed.encode(errors="backslashreplace").decode()


def _named(view: View, asked: str) -> Iterator[str]:
    """The sources that `asked` names directly."""
    what, _, number = asked.partition(":")
    if what == "position" and NUMBER.fullmatch(number):
        yield from (row.source for row in said_table.rows_at(view.connection, int(number)))
    elif what == "raw" and NUMBER.fullmatch(number):
        yield from _of_raw(view, int(number))
    if (delivery := delivery_table.find(view.connection, asked)) is not None:
        yield delivery.source
    yield from (row.source for row in said_table.rows_of(view.connection, asked))
    if _DIGEST.fullmatch(asked):
        for raw in _column(view, "SELECT id FROM raw WHERE digest = ?", asked):
            yield from _of_raw(view, raw)
    for name in (asked, *messages_called(view.connection, asked)):
        yield from said_table.sources_called(view.connection, name)


def _of_raw(view: View, raw: int) -> list[str]:
    """The sources in one arrival; its own digest where it was not even opened."""
    found = _column(view, "SELECT source FROM submission WHERE raw = ?", raw)
    return found or _column(view, "SELECT digest FROM raw WHERE id = ?", raw)


def _sources_of(view: View, trade: str) -> Iterator[str]:
    """Yield the sources of all messages about a trade, from its results and the state."""
    for result in _results(view, trade):
        yield from (s.raw for s in (*result.block.sources, *(s for f in result.funds for s in f.sources)))
    memory = view.record(trade_key(trade), Trade)
    yield from (s.raw for s in (memory.block.sources if memory else ()))
    half = view.record(half_key(trade), Half)
    other = view.record(half_key(half.other), Half) if half is not None and half.other else None
    for one in (half, other):
        if one is not None:
            yield from (statement.source.raw for statement in one.statements)
            yield from (word.source.raw for word in one.words)


def _on_its_way(view: View, asked: str) -> Iterator[str]:
    """Yield the sources of outbox submissions that contain the text `asked`."""
    query = (
        "SELECT json_extract(CAST(body AS TEXT), '$.source') FROM outbox"
        " WHERE kind = 'submission' AND names(body, ?) ORDER BY id DESC LIMIT ?"
    )
    yield from _column(view, query, asked.encode(), FOUND_BY_TEXT_MAX)


def _never_ordered(view: View, asked: str) -> Iterator[str]:
    """Yield the sources of rejected, held or unread messages that contain the text `asked`."""
    yield from delivery_table.refused_naming(view.connection, asked.encode(), FOUND_BY_TEXT_MAX)
    for states in ("state IN ('answered', 'held')", "state = 'stored'"):  # as the indexes have it
        query = f"SELECT id FROM raw WHERE {states} AND names(bytes, ?) ORDER BY id DESC LIMIT ?"  # noqa: S608 - constants
        for raw in _column(view, query, asked.encode(), FOUND_BY_TEXT_MAX):
            sources = _of_raw(view, raw)
            if len(sources) == 1:
                yield from sources
            else:  # of a file of many, those whose answer names it
                yield from delivery_table.answered_naming(view.connection, asked.encode(), raw)


def _messages(view: View, source: str, words: tuple[str, ...]) -> Iterator[Said]:
    """Yield a source's submission once per entry: it may have been sent through several SPs."""
    arrivals, deliveries = _arrivals(view, source, words), _deliveries(view, source, words)
    rows = said_table.rows_of(view.connection, source)
    for number, (position, sender, _, fault, submission, *_) in enumerate(rows):
        yield Said(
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


def _unopened(view: View, source: str, words: tuple[str, ...]) -> tuple[Arrived, ...]:
    """Find by digest the raw messages that are unread, or were rejected before parsing."""
    query = f"{_ARRIVAL} WHERE state <> 'ordered' AND digest = ? ORDER BY id"
    return tuple(_arrived(row, words) for row in each(view.connection, query, source))


def _unordered(
    view: View, source: str, arrivals: tuple[Arrived, ...], deliveries: tuple[Delivered, ...]
) -> Iterator[Said]:
    """Yield the trace of a message that did not reach the ledger."""
    for first in arrivals[:1]:
        lei = next((c.institution for c in view.settings.clients if c.name == first.client), None)
        yield Said(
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


def _arrivals(view: View, source: str, words: tuple[str, ...]) -> tuple[Arrived, ...]:
    """The raw messages that a source came in with: one per client that sent it."""
    query = f"{_ARRIVAL} JOIN submission ON raw.id = raw WHERE source = ? ORDER BY raw.id"
    found = (_arrived(row, words) for row in each(view.connection, query, source))
    return tuple(
        one.model_copy(
            update={"state": state_of_message(view.connection, source, one.client, one.id, one.state)}
        )
        for one in found
    )


def _arrived(row: Any, words: tuple[str, ...]) -> Arrived:
    _, raw = opened(row[6])
    text, whole = excerpt(raw, words)
    return Arrived(
        id=row[0],
        client=row[1],
        origin=row[2],
        received=moment(row[3]),
        state=row[4],
        digest=digest_of_list(row[6]) or row[5],
        bytes=len(raw),
        text=text,
        whole=whole,
        act=in_words(row[2]),
    )


def _place(view: View, position: int) -> LedgerPlace:
    """Binary-search for the block that holds an entry, to avoid reading large blocks."""
    last = view.connection.execute("SELECT MAX(sequence) FROM archive").fetchone()[0] or 0

    def first(sequence: int) -> int:
        query = "SELECT first FROM archive WHERE sequence = ?"
        return int(view.connection.execute(query, (sequence,)).fetchone()[0])

    sequence = bisect_right(range(1, last + 1), position, key=first)
    row = view.connection.execute("SELECT block FROM archive WHERE sequence = ?", (sequence,)).fetchone()
    block = archived_block(row[0]) if row else None
    return LedgerPlace(
        position=position,
        sequence=sequence or None,
        sp=block.sp if block else None,
        seq=block.seq if block else None,
        time=moment(block.time) if block else None,
        corrected=corrections_of(view.connection, position),
    )


def _entry(view: View, position: int) -> Receipt | Rejection | None:
    found = outcome_table.outcomes_at(view.connection, position)
    return next((outcome for outcome in found if not isinstance(outcome, Result)), None)


def _results(view: View, trade: str) -> list[Result]:
    return [*map(Result.model_validate_json, iter_results(view.connection, trade, unreleased=True))][::-1]


def _deliveries(view: View, source: str, words: tuple[str, ...]) -> tuple[Delivered, ...]:
    return tuple(_delivered(row, words) for row in delivery_table.all_about(view.connection, source))


def _delivered(row: Any, words: tuple[str, ...]) -> Delivered:
    text, whole = excerpt(row[6], words)
    return Delivered(
        id=row[0],
        client=row[1],
        kind=row[2],
        status=row[3],
        queued=moment(row[4]),
        delivered=moment(row[5]) if row[5] and not row[7] else None,
        held_back=row[7],
        bytes=len(row[6]),
        text=text,
        whole=whole,
    )


def _column(view: View, query: str, *values: object) -> list[Any]:
    return [row[0] for row in each(view.connection, query, *values)]


def _when(said: Said) -> tuple[bool, float]:
    """Sort by ledger position, then messages without one by arrival time."""
    if said.place is not None:
        return False, said.place.position
    return True, said.arrivals[0].received.timestamp()


def whole_bytes(view: View, found: Trace) -> Iterator[tuple[str, bytes]]:
    """Yield a file name and the full bytes of each raw message and delivery in a trace."""
    arrivals = {arrival.id: arrival for said in found.messages for arrival in said.arrivals}
    for arrival in arrivals.values():
        [raw] = _column(view, "SELECT bytes FROM raw WHERE id = ?", arrival.id)
        yield f"raw-{arrival.id}-{arrival.client}", opened(raw)[1]
    for delivery in (d for said in found.messages for d in said.deliveries):
        if (keys := delivery_table.find(view.connection, delivery.id)) is not None:
            yield f"delivery-{delivery.id}", delivery_table.content_of(view.connection, keys.number)[2]
