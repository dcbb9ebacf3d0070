"""One firm's side of a trade, while its funds are instructed or checked together."""

import sqlite3
from dataclasses import dataclass, field
from functools import cached_property

from canonical.release.finding import Finding
from canonical.result import Result
from node.core.store import decrypted_table
from node.core.store.shared_ids import list_qualified
from node.pipeline.history.generations import find_salt
from node.pipeline.settlement.records.quarantine import is_in_quarantine
from node.pipeline.trade_notes.clearance import count_answers


@dataclass(frozen=True)
class SideFacts:
    """The facts that all funds of a side share, and that instructing one of them does not change.

    Each is read when the first fund needs it, so a side must not outlive the pass over its funds.
    is_first: the firm had no instruction for the trade before this pass. position_findings: the position
    rule's verdict on the whole trade, by whether the custodian's file asks about every further trade.
    """

    connection: sqlite3.Connection
    result: Result
    lei: str
    is_first: bool = False
    position_findings: dict[bool, list[Finding]] = field(default_factory=dict, init=False)

    @cached_property
    def sender(self) -> str:
        """The provider through which the firm has last submitted; empty if it never has."""
        return decrypted_table.last_provider(self.connection, self.lei) or ""

    @cached_property
    def has_answers(self) -> bool:
        """Whether either party has answered a question about the trade."""
        return count_answers(self.connection, self.result.trade) > 0

    @cached_property
    def is_in_quarantine(self) -> bool:
        """Whether any step of the node's quarantine is open."""
        return is_in_quarantine(self.connection)

    @cached_property
    def salt(self) -> str:
        """The salt of its new references, after a ledger has lost entries that may have amended the trade."""
        return find_salt(self.connection, before=self.result.position)

    @cached_property
    def has_shared_id(self) -> bool:
        """Whether the broker's trade with another investor has the same id."""
        return bool(list_qualified(self.connection, self.result.trade))
