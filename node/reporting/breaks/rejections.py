"""Link an institution's rejected messages to the open trades that they were about.

A rejected message is not on the ledger, so only the institution's own node knows it. Its trade is recognised
by the identifiers in its text, such as the order number.
"""

import json
import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from canonical.contracts.facade import half_key
from canonical.message import Role
from node.consortium.network_state.ledger_time import from_microseconds, to_microseconds
from node.core.store.store import fetch_all
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.history.message_state import format_origin
from node.reporting.breaks.open_trade import RejectionSummary
from node.reporting.breaks.resubmissions import extract_amounts
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade

LOOKED_AT_MAX = 200  # rejected messages, the latest first
KEPT_MAX = 1_000  # rejections that stay cached
NUMBER_CHARACTERS_MIN = 4  # shorter order numbers would match by chance

_REFUSED = """
    SELECT refused.id, refused.reference, refused.at, problems, codes, raw.id, raw.origin
    FROM refused JOIN submission USING (source, client) JOIN raw ON raw.id = submission.raw
    WHERE refused.at >= ? AND refused.client IN (SELECT value FROM json_each(?))
    ORDER BY refused.at DESC LIMIT ?
"""
_WORDS = re.compile(rb"[0-9A-Za-z_.-]+")


class ScannedRejection(NamedTuple):
    """A rejected message, split into tokens for finding its trade. words: all of its tokens.

    amounts: its formatted numbers, converted to plain decimals.
    """

    refusal: RejectionSummary
    reference: str
    at: int
    words: frozenset[bytes]
    amounts: frozenset[bytes]


class RejectionFinder:
    """Finder of an institution's rejected messages, which reads each once. Not thread-safe."""

    def __init__(self) -> None:
        self._known: dict[str, dict[str, ScannedRejection]] = {}

    def of(
        self, view: StoreReader, institution: str, listed: Sequence[IndexedTrade]
    ) -> Iterator[tuple[str, RejectionSummary]]:
        """Yield the id and rejection of each trade whose last message from the institution failed."""
        first = min((trade.since for trade in listed), default=None)
        found = self.refused(view, institution, to_microseconds(first)) if first is not None else []
        hours = EntryTimes(view.connection)
        for trade in listed if found else ():
            own = Role.BROKER if trade.broker == institution else Role.INVESTOR
            last = hours.at(trade.changed or trade.opened) if own in trade.spoke else 0
            if found[0].at > last:
                numbers = _numbers(view, trade)
                later = (one for one in found if one.at > last and not numbers.isdisjoint(one.words))
                if (refused := next(later, None)) is not None:
                    yield trade.id, refused.refusal

    def refused(self, view: StoreReader, institution: str, since: int) -> list[ScannedRejection]:
        """List the rejected messages of an institution's clients since a time, the latest first."""
        clients = (one for one in view.settings.clients if one.institution == institution)
        own = [one.name for one in clients if not one.drop_copy and not one.instructions]
        known, found = self._known.get(institution, {}), {}
        rows: dict[int, list[bytes]] = {}
        for name, reference, at, problems, codes, raw, origin in fetch_all(
            view.connection, _REFUSED, since, json.dumps(own), LOOKED_AT_MAX
        ):
            if name not in known:
                if raw not in rows:
                    rows[raw] = _rows(view, raw)
                called = format_origin(origin)
                told = load_problems(problems, codes)
                refusal = RejectionSummary(
                    reference if called == origin else called, from_microseconds(at), told
                )
                known[name] = ScannedRejection(
                    refusal, reference, at, *_words_and_amounts(rows[raw], reference.encode())
                )
            found[name] = known[name]
        self._known[institution] = found if len(known) > KEPT_MAX else known | found
        return list(found.values())


def _rows(view: StoreReader, raw: int) -> list[bytes]:
    (text,) = view.connection.execute("SELECT bytes FROM raw WHERE id = ?", (raw,)).fetchone()
    return bytes(text).splitlines()


def _words_and_amounts(rows: Sequence[bytes], reference: bytes) -> tuple[frozenset[bytes], frozenset[bytes]]:
    """Extract a message's words and amounts; in a multi-row file, only from rows with its reference."""
    own = [row for row in rows if reference in row] if len(rows) > 1 else rows
    words = frozenset(word for row in own for word in _WORDS.findall(row))
    return words, frozenset(amount for row in own for amount in extract_amounts(row))


def _numbers(view: StoreReader, trade: IndexedTrade) -> set[bytes]:
    """Return a trade's references and order numbers, from both sides' messages."""
    half = _half(view, trade.id)
    halves = (half, _half(view, half["other"]) if half.get("other") else {})
    stated = [one for each in halves for one in each.get("statements", ())]
    links = {link.partition("/")[2] for one in stated for link in one["links"]}
    names = {*links, *trade.broker_references, *trade.investor_references}
    return {name.encode() for name in names if len(name) >= NUMBER_CHARACTERS_MIN}


def _half(view: StoreReader, name: str) -> dict[str, Any]:
    """Read one side of a trade as plain JSON, which is ten times faster than a model."""
    row = view.connection.execute("SELECT value FROM state WHERE key = ?", (half_key(name),)).fetchone()
    return dict(json.loads(row[0])) if row is not None else {}
