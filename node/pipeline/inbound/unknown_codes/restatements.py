"""Find the message with which a firm has booked a waiting trade again, under another reference.

For example, A1 waits for the fund code GROWTH, and its sender then sends A2 with F2. Once GROWTH is an
alias of F2, A1 would be a second trade. Nobody chooses the waiting messages that go on, so this test is
narrower than that for rejected ones: equal slices and the funds of one block must all pass.

The new message must have the same deal, funds and quantities, known codes, and no other order number. With
the same order number, it waits behind the old one instead. Prices and block names are not compared. The
rejection cites the new message, even if that has since been amended or cancelled.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Iterator

from canonical.submission import Submission
from node.pipeline.history.same_trade import is_other_order
from node.pipeline.history.waiting_messages import (
    MessageOutline,
    WaitingMessage,
    list_named,
    list_waiting,
    list_waits,
    save,
)
from node.pipeline.inbound.restated_deals import LaterDeals, read_deal

_END_OF_TIME = 10**17


class RestatementFinder:
    """Finder for one firm's waiting messages, within one batch."""

    def __init__(self, connection: sqlite3.Connection, lei: str) -> None:
        waiting = list_waiting(connection, lei)
        since = waiting[0].turn
        self._later = LaterDeals(connection, lei, since)
        # A message that has itself waited for a code was not sent to get around one.
        self._waited = {source for _, source, _ in list_waits(connection, lei, (0, _END_OF_TIME))}
        self._behind = defaultdict[str, list[WaitingMessage]](list)
        for one in waiting:
            self._behind[one.booking].append(one)

    def find(self, one: WaitingMessage, submission: Submission) -> str | None:
        """Return the reference of a later message with the same deal, funds and quantities, if any."""
        own = _outline(submission)  # a table's row states its order only once it can be read
        for later in self._list_equal(one, submission):
            if not (set(later.kinds).isdisjoint(own.kinds) or is_other_order(later.links, own.links)):
                return later.reference
        return None

    def _list_equal(self, one: WaitingMessage, submission: Submission) -> Iterator[MessageOutline]:
        deal, booking = read_deal(submission.sender, submission.messages), describe_booking(submission)
        if deal is None or not booking:
            return
        # With the same order number, the new message waits behind the old. Two of one file are two trades.
        yield from (each.outline for each in self._behind[booking] if each.raw > one.raw)
        yield from (outline for stated, outline in one.followers if stated == booking)
        later = self._later.list_submissions(one.raw, deal, self._waited)
        yield from (_outline(sent) for sent in later if describe_booking(sent) == booking)


def note_follower(connection: sqlite3.Connection, ended: WaitingMessage) -> None:
    """Keep a superseded message's booking with those ahead of it: its change must not revive their trade."""
    for one in list_named(connection, ended.institution, ended.outline.links) if ended.booking else ():
        if one.codes and one.raw < ended.raw:
            followers = (*one.followers, (ended.booking, ended.outline))
            save(connection, one.model_copy(update={"followers": followers}))


def _outline(sent: Submission) -> MessageOutline:
    links = (link for one in sent.messages for link in getattr(one, "links", ()))
    return MessageOutline(
        reference=sent.messages[0].reference,
        kinds=tuple(one.kind for one in sent.messages),
        links=tuple(f"{link.kind}={link.value}" for link in links),
    )


def describe_booking(submission: Submission) -> str:
    """Return a key for a new trade's deal, funds and quantities; empty for a change, or without funds."""
    deal = read_deal(submission.sender, submission.messages)
    if deal is None or not deal.funds or submission.messages[0].replaces:
        return ""
    shares = sorted({f"{fund.code}={fund.quantity and fund.quantity.normalize()}" for fund in deal.funds})
    return "\n".join((*deal.deal, *shares))
