"""Read a trade's sides in full, and its pending change, for the actions of its parties."""

import sqlite3
from collections.abc import Iterator
from datetime import date
from typing import NamedTuple

from canonical.agreed.record import AgreedTrade
from canonical.contracts.facade import (
    Draft,
    Half,
    account_key,
    find_cancelled_funds,
    link_in,
    links_of,
)
from canonical.identifiers import Link
from canonical.message import Message, Role
from canonical.result import Source
from canonical.submission import Submission
from canonical.trade import FundFigures, Terms
from canonical.withheld_amounts import has_withheld_amounts
from node.core.store import decrypted_table
from node.pipeline.history.drafts import find_draft, list_drafts
from node.pipeline.history.sides import (
    has_history,
    list_messages_in_force,
    load_side,
    open_state,
)


class Response(NamedTuple):
    """A response to a side's statement, from the counterparty or a trust bank."""

    source: Source
    agreed: bool


class TradeSide:
    """One party's side of a trade. other: the id of the side that it is paired with.

    candidates: the sides that fit it equally well. sources: of its statements, those with a block first.
    """

    def __init__(self, connection: sqlite3.Connection, half: Half) -> None:
        self._connection, self._half = connection, half
        self.id, self.role, self.terms, self.agreed = half.id, half.role, half.terms, half.agreed
        self.broker, self.investor = half.broker, half.investor
        self.other, self.candidates = half.other, half.candidates
        self.sources = tuple(one.source for one in sorted(half.statements, key=lambda one: one.block is None))
        self.responses = tuple(Response(one.source, one.agreed) for one in half.words)

    def list_links(self) -> tuple[Link, ...]:
        """List the orders, blocks and executions that its statements name."""
        return tuple(map(link_in, links_of(self._half)))

    def list_messages(self) -> Iterator[tuple[int, tuple[Message, ...]]]:
        """Yield its messages in force, by submission, with the ledger position."""
        return list_messages_in_force(self._connection, self._half)

    def list_changes_by(self, counterparty: str) -> Iterator[Submission]:
        """Yield the counterparty's submissions that changed this trade, or cancelled one like it since."""
        return decrypted_table.changes_against(self._connection, counterparty, self._half)

    def can_replace_consent(self) -> bool:
        """Return whether a message can replace its consent to an amendment; not before matching/6."""
        return has_history(self._connection, self._half)

    def find_draft(self, author: Role) -> Draft | None:
        """Return a firm's pending change to the trade, if it has one."""
        return find_draft(self._connection, self._half, author)


def read_side(connection: sqlite3.Connection, name: str | None) -> TradeSide | None:
    """Return the side with an id; None if the matching state has none."""
    half = load_side(connection, name)
    return TradeSide(connection, half) if half else None


def read_sides(connection: sqlite3.Connection, *names: str) -> list[TradeSide]:
    """Return the sides with some ids, as far as the matching state has them."""
    return [side for name in names if (side := read_side(connection, name)) is not None]


def list_requested_dates(connection: sqlite3.Connection, trade: str) -> list[date]:
    """List the settlement dates that a trade's pending changes state."""
    stated = (getattr(one, "terms", None) for each in list_drafts(connection, trade) for one in each.messages)
    return [terms.settlement_date for terms in stated if isinstance(terms, Terms)]


def is_withheld(connection: sqlite3.Connection, message: Message) -> bool:
    """Return whether a message's figures wait until the counterparty has sent its own."""
    return has_withheld_amounts(open_state(connection), message)


def list_cancelled_funds(
    connection: sqlite3.Connection, agreed: AgreedTrade, reader: Role
) -> tuple[FundFigures, ...]:
    """List the agreed figures of the funds that the pending change of a reader's counterparty cancels."""
    drafts, accounts = list_drafts(connection, agreed.trade), set[str]()
    for one in (each for each in drafts if each.by is not reader):
        is_single = len(drafts) == len(one.requests) == 1
        accounts |= find_cancelled_funds(open_state(connection), agreed) if is_single else one.cancelled
    return tuple(one.figures for one in agreed.parts if account_key(one.figures.account) in accounts)
