"""Preserve the statuses, without figures, of trades that depended on a destroyed day.

A node that replays the ledger cannot read that day, so it would match later entries that refer to it
differently. When a day is destroyed, nodes that could read it therefore publish how those entries were
judged, encrypted with the later days' secrets. Every node compares that with its own results. Without that
record, a restored node shows `UNKN`, and attests no later result of the trade.
"""

import sqlite3
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Annotated, Any

from pydantic import Field, TypeAdapter

from canonical.base import Canonical
from canonical.contracts.facade import (
    Book,
    Half,
    Mentions,
    Messages,
    Trade,
    half_key,
    mentioned,
    mentions_key,
    read_after,
    trade_key,
    update_price_index,
)
from canonical.contracts.state import Decision, Entry, View, Working
from canonical.encoding import canonical_bytes
from canonical.problems import Problem, Rule
from canonical.result import (
    BlockState,
    Receipt,
    Rejection,
    Result,
    ResultId,
    Status,
    TradeStatus,
    result_id,
)
from canonical.submission import Submission
from canonical.trade import Terms
from canonical.trade_ids import plain_id
from node.core.store import decided_table, decrypted_table, outcome_table
from node.core.store.shared_ids import find_stored_id
from node.pipeline.contracts.attestation import ITEMS_MAX, Digest
from node.pipeline.contracts.records import load_record

BYTES_MAX = 250_000  # of the judgements in one entry
_REFUSED = (
    "refused when it came; why in full is not known here any more, because the institution has had the day "
    "destroyed on which that rests"
)


class LoneSide(Canonical):
    """The state flags of a trade side whose counterpart was on a destroyed day."""

    half: str
    agreed: bool
    stirred: bool


class ReportedTradeStatus(Canonical):
    """The id and status of a result reported for a trade. terms: only if the entry lacks them."""

    id: ResultId
    trade: str
    status: TradeStatus
    terms: Terms | None = None


class EntryJudgement(Canonical):
    """The recorded outcome of an entry that depended on a destroyed day. refused: rules it broke."""

    position: Annotated[int, Field(ge=0)]
    digest: Digest
    refused: tuple[Rule, ...] = ()
    told: tuple[ReportedTradeStatus, ...] = ()
    left: tuple[LoneSide, ...] = ()


class EntryJudgements(Canonical):
    """A provider's judgements of the entries under one day secret; empty if none was affected."""

    entries: Annotated[tuple[EntryJudgement, ...], Field(max_length=ITEMS_MAX)] = ()


ENTRY_JUDGEMENTS: TypeAdapter[EntryJudgements] = TypeAdapter(EntryJudgements)


def encode_judgements(stood: Iterable[EntryJudgement]) -> Iterator[bytes]:
    """Serialize judgements into as many entry plaintexts as needed, and at least one."""
    batch: list[EntryJudgement] = []
    size = 0
    for one in stood:
        more = len(canonical_bytes(one))
        if batch and (size + more > BYTES_MAX or len(batch) == ITEMS_MAX):
            yield canonical_bytes(EntryJudgements(entries=tuple(batch)))
            batch, size = [], 0
        if more <= BYTES_MAX:  # else too large to publish: its trades are unknown
            batch.append(one)
            size += more
    yield canonical_bytes(EntryJudgements(entries=tuple(batch)))


def collect_judgements(
    connection: sqlite3.Connection,
    view: View,
    halves: Iterable[str],
    changes: Mapping[str, Canonical | None],
    gone: Collection[bytes],
) -> dict[bytes, list[EntryJudgement]]:
    """Return, by day secret, the judgements to publish when `changes` erase the trade sides `halves`.

    view: the state before. gone: the key ids of the destroyed day.
    """
    names: list[str | bytes] = [*gone, *(name for half in halves for name in _names_of(view, half))]
    rows = [row for row in decrypted_table.dependent_entries(connection, names) if row[1] not in gone]
    left: dict[int, list[LoneSide]] = {}
    at = {position for position, *_ in rows}
    for key, record in changes.items():
        before = view(key)
        if isinstance(record, Half) and isinstance(before, Half) and record.other != before.other:
            position = _stands_since(connection, before, at)
            one = LoneSide(half=plain_id(record.id), agreed=record.agreed, stirred=record.stirred)
            left.setdefault(position, []).append(one)
    found: dict[bytes, list[EntryJudgement]] = {}
    for position, key_id, digest in rows:
        stood = _stood(connection, position, digest, tuple(left.get(position, ())))
        found.setdefault(key_id, []).append(stood)
    return found


def _names_of(view: View, name: str) -> Iterator[str]:
    """Yield the trade ids and message sources under which a trade side's history is stored."""
    yield name
    half, gone = view(half_key(name)), view(mentions_key(name))
    keys = [*(mentioned(half) if isinstance(half, Half) else ())]
    keys += gone.keys if isinstance(gone, Mentions) else ()
    for key in keys:
        record = view(key)
        if isinstance(record, Messages):
            yield from (message.source.raw for message in record.messages if message.half == name)
    if isinstance(half, Half) and half.other is not None:
        yield half.other
        other = view(half_key(half.other))
        if isinstance(other, Half):
            yield from (statement.source.raw for statement in other.statements)


def _stands_since(connection: sqlite3.Connection, half: Half, positions: Collection[int]) -> int:
    """Return the latest of `positions` at which a side was agreed or stated; else its opening."""
    found = outcome_table.agreeing_positions(connection, half.id, half.other, half.statements[-1].source.raw)
    return next((position for position in found if position in positions), half.opened)


def _stood(
    connection: sqlite3.Connection, position: int, digest: str, left: tuple[LoneSide, ...]
) -> EntryJudgement:
    [submission] = decrypted_table.submissions_at(connection, position)
    names_terms = _terms(submission) is not None
    outcomes = outcome_table.outcomes_at(connection, position)
    rules = (p.rule for one in outcomes if isinstance(one, Rejection) for p in one.problems)
    statuses = (
        ReportedTradeStatus(
            id=one.id, trade=plain_id(one.trade), status=one.status, terms=None if names_terms else one.terms
        )
        for one in outcomes
        if isinstance(one, Result)
    )
    return EntryJudgement(
        position=position, digest=digest, refused=tuple(dict.fromkeys(rules)), told=tuple(statuses), left=left
    )


def find_contradictions(connection: sqlite3.Connection, judgements: EntryJudgements) -> Iterator[int]:
    """Yield the positions where a judgement contradicts this node's, although the digests are equal."""
    for one in judgements.entries:
        if decided_table.has_digest(connection, one.position, one.digest):
            own = _stood(connection, one.position, one.digest, one.left)
            if own != one or any(_is_otherwise(connection, one.position, left) for left in one.left):
                yield one.position


def _is_otherwise(connection: sqlite3.Connection, position: int, left: LoneSide) -> bool:
    """Return whether a side is unpaired here and its agreed state differs from `left`."""
    [submission] = decrypted_table.submissions_at(connection, position)
    first = submission.messages[0]
    name = find_stored_id(connection, left.half, str(first.broker.lei), str(first.investor.lei))
    half = load_record(connection, half_key(name))
    return isinstance(half, Half) and half.other is None and half.agreed != left.agreed


def apply_judgement(decision: Decision, entry: Entry, contract: str, stood: EntryJudgement) -> Decision:
    """Correct a decision made without a destroyed day to agree with the entry's published judgement."""
    first = next(iter(decision.outcomes), None)
    answered = first if isinstance(first, Receipt | Rejection) else None
    if isinstance(first, Rejection) and first.to is None:  # no judgement can override this
        return decision
    if stood.refused:
        return Decision({}, (_refused(answered, stood.refused),) if answered is not None else ())
    sources = answered.sources if answered is not None else ()
    terms = _terms(entry.submission)
    results = tuple(
        Result(
            id=one.id,
            position=entry.position,
            contract=contract,
            broker=str(entry.submission.messages[0].broker.lei),
            investor=str(entry.submission.messages[0].investor.lei),
            trade=one.trade,
            status=one.status,
            terms=its_terms,
            block=BlockState(status=_of_block(one.status), sources=sources),
        )
        for one in stood.told
        if (its_terms := one.terms or terms) is not None
    )
    changes = decision.changes if not isinstance(answered, Rejection) else {}
    received = (_received(answered),) if answered is not None else ()
    return Decision(changes, (*received, *results))


def add_lone_sides(
    view: View, changes: dict[str, Canonical | None], left: Iterable[LoneSide], sides: tuple[str, str]
) -> dict[str, Canonical | None]:
    """Extend state changes so that sides whose counterpart was destroyed stand alone, as they did.

    sides: the relationship that the judgement belongs to; no other is changed.
    """
    book = Book(Working(whole := read_after(view, changes)))
    for one in left:
        half = book.find(one.half)
        if half is None or (half.broker, half.investor) != sides:
            continue
        (half, *_) = book.part(half)
        if book.memory(half.id) is not None:
            book.working.delete(trade_key(half.id))
        if one.agreed:
            own = tuple(statement.source for statement in half.statements)
            block = BlockState(status=Status.MATCHED, sources=own)
            agreed = Trade(status=TradeStatus.MATCH_AGREED, block=block, funds={})
            book.working.put(trade_key(half.id), agreed)
        flags = {"agreed": one.agreed, "stirred": one.stirred, "waits": False, "candidates": ()}
        book.put(half.model_copy(update=flags))
    book.close()
    stored = whole.store(book.working.changes, by_fund=whole.has_read_funds)
    return update_price_index(view, {**changes, **stored})


def _terms(submission: Submission) -> Terms | None:
    named = (getattr(message, "terms", None) for message in submission.messages)
    return next((terms for terms in named if terms is not None), None)


def _of_block(status: TradeStatus) -> Status:
    return Status.MATCHED if status is TradeStatus.MATCH_AGREED else Status.UNMATCHED


def _received(first: Receipt | Rejection) -> Receipt:
    assert first.to is not None, "a side has said it"
    return Receipt(id=result_id(first.contract, first.position, "receipt"), **_shared(first))


def _refused(first: Receipt | Rejection, rules: Iterable[Rule]) -> Rejection:
    problems = tuple(Problem(field="reference", rule=rule, text=_REFUSED) for rule in rules)
    name = result_id(first.contract, first.position, "rejection")
    return Rejection(id=name, problems=problems, **_shared(first))


def _shared(first: Receipt | Rejection) -> dict[str, Any]:
    """Return the fields common to a receipt and a rejection of the same message."""
    names = ("position", "contract", "broker", "investor", "to", "sources", "trade_date")
    return {name: getattr(first, name) for name in names}
