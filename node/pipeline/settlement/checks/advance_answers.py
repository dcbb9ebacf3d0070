"""Answers to "is this a further trade?" that a user gives with the affirmation, before any node asks.

The position rule can ask only once a trade is agreed. The page foresees the question by the same rule, and
the affirmation's audit record keeps a mark for each trade that the user has compared. When the question
arrives, the firm's node answers it from that record. A mark covers what the counterparty had stated of both
trades, so the answer never applies to an amended trade, or to one that the user has not seen.
"""

import hashlib
import sqlite3
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from canonical.contracts.facade import Half, account_key, link_in, links_of
from canonical.message import Confirmation, Message, Role
from canonical.release.finding import DUPLICATE
from canonical.settlement.annotations import list_parts
from canonical.settlement.position import Proof, build_proof, find_unproved_side
from canonical.trade import FundFigures
from node.core.store.position_reader import list_position_trades
from node.pipeline.history.sides import list_messages_in_force, load_side
from node.pipeline.trade_notes.clearance import Clearance, find_trade, give_clearance
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, iter_user_actions

MARKS_MAX: Final = 20  # fit into an audit record; with more similar trades, the question is asked afterwards
MARK_CHARACTERS: Final = 12
_PREFIX: Final = " apart from "


class StatedTrade(NamedTuple):
    """A trade as its counterparty has stated it. role: the reader's. statements: identifies the messages."""

    role: Role
    statements: str
    funds: frozenset[str]
    proof: Proof
    confirmed: tuple[FundFigures, ...]

    def may_duplicate(self, other: "StatedTrade") -> bool:
        """Return whether the reader will be asked about two trades of one day, side and security."""
        is_shared = not self.funds.isdisjoint(other.funds)
        return is_shared and find_unproved_side(self.proof, other.proof) is self.role

    def build_mark(self, other: "StatedTrade") -> str:
        """Return the mark which says that this trade is no duplicate of the other."""
        return hashlib.sha256(f"{self.statements}\n{other.statements}".encode()).hexdigest()[:MARK_CHARACTERS]


def read_stated_trade(connection: sqlite3.Connection, trade: str, role: Role) -> StatedTrade | None:
    """Read a trade for the party with this role; None unless the counterparty has stated it."""
    sides = _load_sides(connection, trade)
    sources = [statement.source for side in sides for statement in side.statements]

    # Only the counterparty's messages identify the trade, or the reader's own affirmation would void a mark.
    theirs = sorted((source.raw, source.reference) for source in sources if source.author is not role)
    if not theirs:
        return None

    # Funds and proof come from both parties' messages, as they will when the position rule asks.
    funds, confirmed = set[str](), list[FundFigures]()
    for message in _iter_messages(connection, sides):
        funds.update(account_key(part.account) for part in list_parts(message))
        # A trade of single confirmations has no block, so the page shows their figures.
        if isinstance(message, Confirmation):
            confirmed += message.funds
    links = (link_in(text) for side in sides for text in links_of(side))
    return StatedTrade(role, repr(theirs), frozenset(funds), build_proof(sources, links), tuple(confirmed))


def _load_sides(connection: sqlite3.Connection, trade: str) -> list[Half]:
    """Load the side that gave a trade its id, and the side that is paired with it, as far as they exist."""
    first = load_side(connection, trade)
    if first is None:
        return []
    second = load_side(connection, first.other)
    return [first] if second is None else [first, second]


def _iter_messages(connection: sqlite3.Connection, sides: Iterable[Half]) -> Iterator[Message]:
    """Yield the sides' messages that are in force."""
    for side in sides:
        for _, messages in list_messages_in_force(connection, side):
            yield from messages


def write_marks(marks: Iterable[str]) -> str:
    """Return the end of an audit record's `about`. Earlier releases read that field, and ignore this."""
    return _PREFIX + text if (text := " ".join(marks)) else ""


def read_marks(action: UserAction) -> tuple[str, ...]:
    """Return the marks of an action or a proposal."""
    return tuple(action.about.partition(_PREFIX)[2].split())


def answer_from_record(connection: sqlite3.Connection, question: Clearance) -> None:
    """Queue the answer to a question about a duplicate, if the firm gave it with its affirmation.

    In every other case nothing is queued, and the question waits for a person.
    """
    # The page foresees only one question: whether the trade duplicates an earlier one.
    if question.is_answer or question.question != DUPLICATE or not question.earlier:
        return
    # The user compared two trades, and did not decide to settle on top of an uncancellable instruction.
    if question.kept:
        return

    trade = find_trade(connection, question, question.trade)
    earlier = find_trade(connection, question, question.earlier)
    marks = _list_marks_in_force(connection, question.addressee, trade)
    if not marks:
        return
    own = read_stated_trade(connection, trade, question.role)
    if own is None:
        return

    # A clearance sets the trade apart from all earlier ones, although its question names only one. So each
    # trade that this node has instructed in the position, for either party, must be accounted for.
    others = {earlier}
    for lei in (question.broker, question.investor):
        others |= list_position_trades(connection, lei, trade)
    for name in others:
        other = read_stated_trade(connection, name, question.role)
        # A trade that the counterparty has not stated can have no mark, and nothing proves it distinct.
        if other is None:
            return
        # The named trade always needs a mark; any other only if the position rule would ask about it too.
        needs_mark = name == earlier or own.may_duplicate(other)
        if needs_mark and own.build_mark(other) not in marks:
            return
    give_clearance(connection, question.addressee, trade, question.name)


def _list_marks_in_force(connection: sqlite3.Connection, lei: str, trade: str) -> set[str]:
    """Return the marks of a firm's actions on a trade."""
    actions = [stored.action for stored in iter_user_actions(connection, lei, trade=trade)]
    approved_proposals = {action.about for action in actions if action.did is UserActionKind.APPROVED}
    marks = set[str]()
    for action in actions:
        # A proposal counts only once it is approved, or one person could answer where the firm requires two.
        if action.did is UserActionKind.ACTED or action.id in approved_proposals:
            marks.update(read_marks(action))
    return marks
