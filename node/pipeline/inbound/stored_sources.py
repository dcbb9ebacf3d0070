"""Give the trades of a table the sources under which the store already knows them.

Releases up to 0.7.0 named a numbered trade by its position in the file, which a new code can change. Such a
file is read again if it waits, is resent, or was half stored. Under new sources its waiting trades would not
be found, and the others would be processed twice. By position, two trades could take each other's place.
"""

import json
import sqlite3
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, TypeAlias

from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.fingerprints import CONTENT, digest_item
from node.pipeline.clients.message_parser import Item, ParsedSubmission, get_reference
from node.pipeline.history.message_state import list_recorded
from node.pipeline.history.waiting_messages import list_in_arrival
from node.pipeline.inbound.failed_messages import FailedMessage
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.steps.link_changes import is_unnumbered
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity

_Trade: TypeAlias = ParsedSubmission | UnchangedSubmission | DirectReply
ReadItem: TypeAlias = Item | UnchangedSubmission | FailedMessage
"""One native message as it was read."""


class _Marks(NamedTuple):
    """A trade's fingerprint, its reference, and the source that its position gives; empty if unknown."""

    content: str
    reference: str
    position: str


_KEYS: tuple[Callable[[_Marks], tuple[str, ...]], ...] = (
    # Only the position tells equal rows apart.
    lambda one: (one.content, one.position),
    # The same cells have moved.
    lambda one: (one.content,),
    # A row has joined its block now that its code is known.
    lambda one: (one.reference,),
    # A record without a fingerprint says nothing else.
    lambda one: (one.position,),
)


def keep_stored_sources(
    connection: sqlite3.Connection, raw: StoredArrival, items: Sequence[ReadItem]
) -> Sequence[ReadItem]:
    """Return an arrival's items, each trade of a table under its stored source if it has one."""
    trades = {at: one for at, one in enumerate(items) if isinstance(one, _Trade) and IDENTITY in one.echo}
    if all(is_unnumbered(one.echo) for one in trades.values()):
        return items
    # Rows with an unknown code may have counted as further trades.
    positions = [digest_item(raw.digest, number) for number in range(2 * len(items))]
    stored = {
        source: _Marks(json.loads(echo).get(CONTENT, ""), reference, source)
        for source, echo, reference in list_recorded(connection, raw.client, positions)
    }
    # A waiting trade has yet to take effect, so it is never guessed from its position.
    for waiting in list_in_arrival(connection, raw.id):
        stored[waiting.source] = _Marks(waiting.outline.content, waiting.outline.reference, "")
    if not stored:
        return items
    read = {one.source: _read_marks(one, positions[at]) for at, one in trades.items()}
    for source, *_ in list_recorded(connection, raw.client, read.keys() - positions):  # stored by its name
        del read[source]
        stored.pop(source, None)
    if not (sources := _pair_sources(read, stored)):
        return items
    return [_rename(trades[at], sources) if at in trades else one for at, one in enumerate(items)]


def _read_marks(trade: _Trade, position: str) -> _Marks:
    reference = trade.reference if isinstance(trade, UnchangedSubmission) else get_reference(trade)
    return _Marks(trade.echo.get(CONTENT, ""), reference, position)


def _pair_sources(read: dict[str, _Marks], stored: dict[str, _Marks]) -> dict[str, str]:
    """Map present sources to stored ones by each key in turn, and remove the pairs from both arguments."""
    pairs = dict[str, str]()
    for key in _KEYS:
        present, earlier = _index_unique(read, key), _index_unique(stored, key)
        for value in present.keys() & earlier.keys():
            pairs[present[value]] = earlier[value]
            del read[present[value]], stored[earlier[value]]
    return pairs


def _index_unique(
    marks: Mapping[str, _Marks], key: Callable[[_Marks], tuple[str, ...]]
) -> dict[tuple[str, ...], str]:
    counts = Counter(map(key, marks.values()))
    return {key(one): source for source, one in marks.items() if all(key(one)) and counts[key(one)] == 1}


def _rename(trade: _Trade, sources: Mapping[str, str]) -> _Trade:
    """Replace a trade's source, and those of the changes in its file on which it depends."""
    source, rows = (
        sources.get(trade.source, trade.source),
        RowIdentity.model_validate_json(trade.echo[IDENTITY]),
    )
    rows.changes = tuple(one._replace(source=sources.get(one.source, one.source)) for one in rows.changes)
    echo = trade.echo | {IDENTITY: rows.model_dump_json(exclude_defaults=True)}
    if isinstance(trade, DirectReply):
        to = tuple(one.model_copy(update={"raw": source}) for one in trade.answer.to)
        name = trade.answer.id.replace(trade.source[:40], source[:40])
        return replace(trade, echo=echo, answer=trade.answer.model_copy(update={"id": name, "to": to}))
    parsed = trade.parse() if isinstance(trade, UnchangedSubmission) else trade
    return replace(parsed, source=source, echo=echo).saying(replace(parsed.submission, source=source))
