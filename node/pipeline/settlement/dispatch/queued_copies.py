"""Check the copy of an agreed trade when a third party's link is about to take it.

A trust bank may instruct from that copy. So it waits while a firm contradicts the trade or asks to change it,
or while the trade's figures do not add up. The trade's later copies wait behind it, because they cite it.

For example, a manager cancels its allocation, and another desk affirms the confirmation. The trust bank gets
the trade if the manager confirms it, and no figures if it is cancelled.
"""

import sqlite3
from collections.abc import Sequence

from canonical.contracts.facade import change_key
from canonical.message import Role
from canonical.result import TradeStatus
from node.core.store import delivery_table, outcome_table
from node.core.store.journal_table import name_deal, read_summary
from node.pipeline.outbound.attempt import SendAttempt
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.kept_copies import KeptCopies, end_kept, find_kept, iter_kept, save_kept
from node.pipeline.outbound.third_party import is_agreed_by_both
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.checks.release_gate import ReleaseGate
from node.pipeline.settlement.records.final_results import find_result, last_final_result
from node.pipeline.trade_notes.clearance import count_answers

_CANCELLED = (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)


class CopyReview:
    """Decides which copies of agreed trades may leave. Writer thread only."""

    def __init__(self, deliveries: DeliveryRouter, conflicts: ConflictReader, gate: ReleaseGate) -> None:
        self._deliveries, self._conflicts, self._gate = deliveries, conflicts, gate

    def keep_back(self, connection: sqlite3.Connection, batch: Sequence[SendAttempt]) -> bool:
        """Take the copies that must wait out of one client's queue; return whether the queue has changed."""
        client, by_outcome = batch[0].client, dict[str, dict[str, bool]]()
        rows = [(row, bool(one.copies)) for one in batch if one.is_copy for row in one.rows]
        outcomes = delivery_table.find_copied_results(connection, [row.number for row, _ in rows])
        for row, may_be_known in (one for one in rows if one[0].number in outcomes):
            by_outcome.setdefault(outcomes[row.number], {})[row.id] = may_be_known
        firm, waiting = client.institution.lei, dict[str, KeptCopies]()
        for outcome, copies in by_outcome.items():
            if (result := find_result(connection, outcome)) is None:
                continue
            kept = waiting.get(result.trade) or find_kept(connection, client.name, result.trade)
            if kept is None and is_agreed_by_both(result):
                is_new = not (any(copies.values()) or outcome_table.was_agreed_before(connection, result))
                new = KeptCopies(client=client.name, firm=firm, trade=result.trade, is_new=is_new)
                kept = new if self._decide(connection, new) is not True else None
            if kept is not None:
                waiting[result.trade] = kept.model_copy(update={"copies": kept.copies | copies, "basis": ""})
        for kept in waiting.values():
            save_kept(connection, kept)
            self._review(connection, kept)
        return bool(waiting)

    def release(self, connection: sqlite3.Connection) -> None:
        """Queue the waiting copies whose cause has ended."""
        for kept in iter_kept(connection):
            self._review(connection, kept)

    def _review(self, connection: sqlite3.Connection, kept: KeptCopies) -> None:
        basis = _read_basis(connection, kept.trade)
        if basis and basis == kept.basis:
            return
        if (sends := self._decide(connection, kept)) is not None:
            end_kept(connection, kept, sends=sends)
            # The cancellation of what was never sent has its figures too.
            if not sends and (last := last_final_result(connection, kept.trade)) is not None:
                delivery_table.keep_back(
                    connection, delivery_table.list_waiting_copies(connection, kept.client, last.id)
                )
        elif basis != kept.basis:
            save_kept(connection, kept.model_copy(update={"basis": basis}))

    def _decide(self, connection: sqlite3.Connection, kept: KeptCopies) -> bool | None:
        """Return whether a trade's copies leave or are dropped; None while they wait."""
        result = last_final_result(connection, kept.trade)
        # A later result may cancel the trade once it is final. Without any, its day is destroyed.
        if result is None:
            return None if outcome_table.last_position(connection, kept.trade) is not None else False
        # The third party has never had the trade, so it need not see figures that are void. A trade that
        # has joined another lives on in that.
        if result.status in _CANCELLED and kept.is_new and result.joined is None:
            return False
        # Its later copies say that it is no longer agreed.
        if not is_agreed_by_both(result):
            return True
        role = Role.BROKER if kept.firm == result.broker else Role.INVESTOR
        must_wait = (
            self._deliveries.find_record(connection, change_key(kept.trade)) is not None
            or any(self._conflicts.check(connection, result, role, ()))
            or any(one.is_contradiction for _, one in self._gate.check_funds(connection, result))
        )
        return None if must_wait else True


def _read_basis(connection: sqlite3.Connection, trade: str) -> str:
    """Return a text that changes with every fact on which a wait rests; empty while a result is not final."""
    if (result := last_final_result(connection, trade)) is None:
        return ""
    deal = read_summary(connection, name_deal(result.broker, result.investor, result.terms))
    return (
        f"{outcome_table.last_position(connection, trade)} {deal.position} {count_answers(connection, trade)}"
    )
