"""Lists what a firm has stated of a deal since a message stopped: reading that again could double its trade.

For example, Monday's A1 is rejected for an unknown code, and a clerk types the trade in as M7. References and
prices prove nothing, since a person may have changed both. So a further trade of the same size stops A1 too,
and its sender then has to send it again.
"""

import sqlite3
from bisect import bisect_left
from collections.abc import Container, Iterator, Sequence
from functools import cached_property
from typing import Final

from canonical.message import Message
from canonical.submission import SUBMISSION, Submission
from node.core.store import decrypted_table, outbox_table, raw_table
from node.core.store.archive_table import count_entries
from node.core.store.store import fetch_all
from node.pipeline.history.trade_outline import OutlinedFund, TradeOutline, outline_messages
from node.pipeline.tables.answered_file import read_answers
from node.pipeline.tables.changes.trade_figures import TradeFigures

_LEDGER_LAG: Final = 86_400 * 1_000_000  # the ledger's clock stands still while most members are silent
_TIME: Final = "SELECT time FROM archive WHERE first > ? ORDER BY first LIMIT 1"  # of the next block


def read_deal(sender: str, messages: Sequence[Message]) -> TradeOutline | None:
    """Outline the trade that a submission's messages state; None if they only answer or cancel."""
    return outline_messages(sender, messages) if hasattr(messages[0], "terms") else None


def read_table_deal(counterparty: str, figures: TradeFigures) -> TradeOutline:
    """Outline the deal and the quantities that a table's rows state."""
    return TradeOutline(
        counterparty=counterparty,
        isin=figures.isin,
        side=figures.side,
        trade_date=figures.trade_date,
        quantity=figures.quantity,
        funds=tuple(OutlinedFund(code, share.quantity) for code, share in sorted(figures.funds.items())),
    )


class LaterDeals:
    """A firm's messages through any link, page or provider. since: the first arrival that is compared."""

    def __init__(self, connection: sqlite3.Connection, lei: str, since: int) -> None:
        self._connection, self._lei, self._since = connection, lei, since
        self._by_isin: dict[str, list[Submission]] = {}

    def list_after(self, raw: int, like: TradeOutline) -> Iterator[TradeOutline]:
        """Yield what the firm has stated of a deal since the arrival with this number."""
        stated = (read_deal(self._lei, one.messages) for one in self.list_submissions(raw, like))
        return filter(None, stated)

    def list_submissions(
        self, raw: int, like: TradeOutline, but: Container[str] = ()
    ) -> Iterator[Submission]:
        """Yield the submissions about a deal since an arrival. but: the sources to leave out."""
        for sent in (one for one in self.list_recent(like.isin) if one.source not in but):
            stated = read_deal(self._lei, sent.messages)
            if stated is not None and stated.deal == like.deal and self._may_be_later(sent, raw):
                yield sent

    def list_recent(self, isin: str) -> list[Submission]:
        """List the submissions about a security, from a day before the first arrival on."""
        if isin not in self._by_isin:
            self._by_isin[isin] = [SUBMISSION.validate_json(one) for one in self._texts if isin in one]
        return self._by_isin[isin]

    def _is_recent(self, position: int) -> bool:
        return all(
            time >= self._since - _LEDGER_LAG for (time,) in fetch_all(self._connection, _TIME, position)
        )

    @cached_property
    def _texts(self) -> list[str]:
        connection = self._connection
        first = bisect_left(range(count_entries(connection)), 1, key=self._is_recent)
        ordered = [text for _, text in decrypted_table.texts_from(connection, first, self._lei)]
        return [
            *ordered,
            *(body.decode() for _, body in outbox_table.list_submissions(connection, self._lei)),
        ]

    def _may_be_later(self, sent: Submission, raw: int) -> bool:
        arrival = min(raw_table.list_arrivals_of(self._connection, sent.source), default=None)
        # Only the firm's other provider knows when this one came.
        if arrival is None:
            return True
        client, _, _, content = raw_table.read_receipt(self._connection, arrival)
        original = read_answers(content).original
        # Two trades of one file are two trades, even if one has gone on after an answer.
        if raw in (arrival, original and raw_table.find(self._connection, client, original)):
            return False
        # An earlier message that was rejected and read again may be the first attempt at this one.
        query, reference = (
            "SELECT 1 FROM refused WHERE reference = ? AND source = ?",
            sent.messages[0].reference,
        )
        return arrival > raw or bool(fetch_all(self._connection, query, reference, sent.source))
