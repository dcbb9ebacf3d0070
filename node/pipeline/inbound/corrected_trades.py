"""Stops a possible repeat, under another reference, of a trade that a user has corrected on the page.

The trade's system was told of the rejection, and many systems give each attempt a new reference. So S2 may be
its own correction of S1, which a clerk has corrected meanwhile. The counterparty could confirm both. S2 is
rejected, and a person dismisses that or sends it as a further trade.

The clerk may have typed a wrong date or quantity, so S2 is also compared with S1 as it was rejected.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.message_state import CORRECTED_PREFIX
from node.pipeline.history.references import State, resolve_sent
from node.pipeline.history.same_trade import has_common_order, has_same_values, may_repeat
from node.pipeline.history.trade_outline import OUTLINES, TradeOutline, echo_outlines, load_outlines
from node.pipeline.inbound.restated_deals import read_deal
from node.pipeline.tables.answered_file import FileAnswers

_TRADE: Final = "@corrected_trade"  # the echo key of a corrected trade's outline
_KEPT_MICROSECONDS: Final = 7 * 86_400 * 1_000_000
_CORRECTIONS: Final = "SELECT id FROM raw WHERE client = ? AND origin > ? AND origin < ? AND +received >= ?"
_ECHOES: Final = "SELECT echo FROM submission WHERE raw = ?"


class CorrectedTrades:
    """The new trades that users have corrected in the last week. It reads each client's once until closed."""

    def __init__(self) -> None:
        self._known = dict[str, list[TradeOutline]]()

    def close(self) -> None:
        """Forget what was read."""
        self._known.clear()

    def may_concern(self, connection: sqlite3.Connection, client: str, plaintext: bytes) -> bool:
        """Return whether a submission, which need not be parsed for this, has the security of one."""
        return any(one.isin.encode() in plaintext for one in self.list_outlines(connection, client))

    def check(self, connection: sqlite3.Connection, client: str, sent: Submission) -> Problem | None:
        """Return the problem of a new trade that may repeat a corrected one."""
        corrected = self.list_outlines(connection, client)
        if not corrected or (deal := _read_new_trade(sent)) is None:
            return None
        # Matching takes a reference only once.
        if resolve_sent(connection, sent.sender, sent.messages[0].reference).submitted:
            return None
        if (reference := find_repeated(connection, sent, deal, corrected)) is None:
            return None
        text = CodedText("rejected_repeats_corrected", reference=reference)
        return build_problem(field="message", rule=Rule.NOT_ALLOWED, text=text)

    def note(self, sent: Submission, head: FileAnswers) -> dict[str, str]:
        """Return the echo by which a correction's submission is found again, if it is a new trade."""
        self.close()
        deal = _read_new_trade(sent)
        return {_TRADE: echo_outlines(list_readings(deal, head))[OUTLINES]} if deal else {}

    def list_outlines(self, connection: sqlite3.Connection, client: str) -> list[TradeOutline]:
        """List a client's corrected trades, each also as it was rejected."""
        if client not in self._known:
            self._known[client] = list(_iter_outlines(connection, client))
        return self._known[client]


def list_readings(deal: TradeOutline, head: FileAnswers) -> list[TradeOutline]:
    """List a corrected trade, and the same as it was rejected. Both have its booked names."""
    rejected = load_outlines({OUTLINES: head.outlines}) or ()
    own = (one for one in rejected if len(rejected) == 1 or not set(one.names).isdisjoint(deal.names))
    return [deal, *(replace(one, names=deal.names) for one in own)]


def find_repeated(
    connection: sqlite3.Connection, sent: Submission, deal: TradeOutline, booked: Iterable[TradeOutline]
) -> str | None:
    """Return the reference of the closest booked trade that a new one may repeat."""
    similar = [one for one in booked if may_repeat(one, deal)]
    for old in sorted(
        similar, key=lambda one: (not has_same_values(one, deal), not has_common_order(one, deal))
    ):
        if is_standing(connection, sent, old.names[0]):
            return old.names[0]
    return None


def is_standing(connection: sqlite3.Connection, sent: Submission, reference: str) -> bool:
    """Return whether a trade of the sender stands. The rebooking of a cancelled one doubles nothing."""
    cited = resolve_sent(connection, sent.sender, reference)
    sides = list(cited.iter_sides(sent.messages[0]))
    # A cancellation counts while it waits for consent: settlement holds a rebooking beside the old trade.
    drafts = [find_draft(connection, side, side.role) for side in sides]
    if drafts and all(one is not None and one.cancels for one in drafts):
        return False
    return cited.is_in(State.QUEUED) or bool(sides)


def _read_new_trade(sent: Submission) -> TradeOutline | None:
    return None if any(one.replaces for one in sent.messages) else read_deal(sent.sender, sent.messages)


def _iter_outlines(connection: sqlite3.Connection, client: str) -> Iterator[TradeOutline]:
    origins, since = (
        (CORRECTED_PREFIX, f"{CORRECTED_PREFIX[:-1]};"),
        epoch_microseconds() - _KEPT_MICROSECONDS,
    )
    for (raw,) in fetch_all(connection, declare(_CORRECTIONS, "raw"), client, *origins, since):
        for (echo,) in fetch_all(connection, declare(_ECHOES, "submission", arrival=1), raw):
            yield from load_outlines({OUTLINES: json.loads(echo).get(_TRADE, "[]")}) or ()
