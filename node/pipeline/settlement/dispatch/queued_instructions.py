"""Check a queued instruction when its link is about to take it: it leaves only if it would be released now.

The plan and the checks are those of a new instruction. One that fails them is withdrawn (`withdrawals`), and
its replacement is held like any other, with its reason. An instruction that may have arrived, after a failed
attempt or from a former host, cannot be withdrawn. If it fails, it is in doubt and waits for a person.

For example, a link is down for an hour, and a firm asks to cancel a trade. When the link returns, the other
trades leave, and that one waits for the counterparty's answer.
"""

import sqlite3
from collections.abc import Callable, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import cache, partial
from itertools import groupby
from typing import TypeAlias

from canonical.release.finding import Finding
from canonical.settlement.next_step import Standing, list_changes
from canonical.settlement.plan import Action, plan
from node.consortium.network_state.state import NetworkState
from node.core.store import attempt_table, instruction_table
from node.core.store.archive_table import count_entries
from node.core.store.attempt_table import AttemptState
from node.core.store.internal_errors import raise_error_alarm
from node.core.store.set_aside import savepoint
from node.pipeline.history.catch_ups import list_catch_ups
from node.pipeline.outbound.attempt import SendAttempt
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.checks.checks import InstructionChecks
from node.pipeline.settlement.checks.facts import FactLoader
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.dispatch.dispatch import InstructionDispatcher
from node.pipeline.settlement.dispatch.queued_copies import CopyReview
from node.pipeline.settlement.records.final_results import last_final_result
from node.pipeline.settlement.records.instructing_range import load_instructing_range
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.settlement.records.withdrawals import (
    drop_messages,
    is_overdue,
    is_withdrawing,
    withdraw_queued,
)

_SideOpener: TypeAlias = Callable[[str, str], SideFacts | None]  # by LEI and trade


class _Verdict(Enum):
    """The next step for a queued instruction."""

    LEAVE = auto()
    STAY = auto()  # its next check decides
    WAIT = auto()  # for another trade: it is withdrawn, or stays if it may have arrived
    STOP = auto()  # it is withdrawn, or waits for a person if it may have arrived


class QueueReview:
    """Decides which queued instructions may leave. Writer thread only."""

    def __init__(
        self,
        network_state: NetworkState,
        deliveries: DeliveryRouter,
        facts: FactLoader,
        checks: InstructionChecks,
        dispatcher: InstructionDispatcher,
    ) -> None:
        self._network_state = network_state
        self._deliveries = deliveries
        self._facts = facts
        self._checks = checks
        self._dispatcher = dispatcher
        self.copies = CopyReview(deliveries, checks.conflicts, facts.gate)
        self._changed_at: int | None = None  # the ledger's size at the last `note_change`

    def note_change(self, connection: sqlite3.Connection) -> None:
        """Take none of the instructions so far for unchanged: after a new SSI, set-up or link failure."""
        self._changed_at = count_entries(connection)

    def list_senders(self, lei: str) -> list[str]:
        """List the clients whose earlier messages a firm's instructions wait for."""
        # This node can publish none of them. The firm's other providers take its instructions for sent.
        if lei not in self._network_state.served_by(self._deliveries.sp):
            return []
        return self._deliveries.list_senders(lei)

    def select_leaving(
        self, connection: sqlite3.Connection, client: str, references: Sequence[str]
    ) -> set[str]:
        """Select the new instructions that a custodian's link may take now, and withdraw outdated ones."""
        if self._changed_at is None:  # the node has just started
            self.note_change(connection)
        leaving = set[str]()
        if list_catch_ups(connection):  # a later entry may yet cancel their trades
            return leaving
        # Nearly all instructions leave at once, and one check serves for all funds of their trade.
        for same in instruction_table.group_unchanged(connection, references, self._changed_at or 0):
            first = find_instruction(connection, same[0])
            if first is not None and _attempt(connection, client, first, self._is_undisturbed):
                leaving.update(same)
        records = {one: find_instruction(connection, one) for one in references if one not in leaving}
        for _, trade in groupby(records.items(), key=lambda one: one[1] and one[1].trade):
            review = partial(self._review, client=client, open_side=cache(partial(_open_side, connection)))
            for reference, record in trade:
                # Without a record its day is destroyed, and nothing is left to check it against.
                if record is None or _attempt(connection, client, record, review):
                    leaving.add(reference)
        return leaving

    def keep_copies(self, connection: sqlite3.Connection, batch: Sequence[SendAttempt]) -> bool:
        """Take the copies of agreed trades that must wait out of their queue; return if there are any."""
        return self.copies.keep_back(connection, batch)

    def _is_undisturbed(self, connection: sqlite3.Connection, record: InstructionRecord) -> bool:
        """Return whether an unchanged trade is in time, and no other message or trade can be against it."""
        side = _open_side(connection, record.institution, record.trade)
        return side is not None and not self._checks.may_fail_now(side, record)

    def _review(
        self, connection: sqlite3.Connection, record: InstructionRecord, client: str, open_side: _SideOpener
    ) -> bool:
        """Act on the verdict about an instruction, and return whether it may leave."""
        reference, sp = record.instruction.reference, self._deliveries.sp
        # A copy of the queue, from a former host or node, has brought it back.
        if instruction_table.is_withdrawn(connection, reference):
            drop_messages(connection, record)
            return False
        if is_withdrawing(connection, reference):
            return False
        # A node that no longer acts for the firm cannot read its trades, and the others count it as sent.
        if record.institution not in self._network_state.served_by(sp):
            return True
        # A person has asked for this copy.
        rows = attempt_table.list_queued(connection, client, reference)
        if not (unasked := [one for one in rows if one.state is not AttemptState.APPROVED]):
            return True

        verdict = self._decide(client, record, min(one.queued for one in unasked), open_side)
        if verdict in (_Verdict.LEAVE, _Verdict.STAY):
            return verdict is _Verdict.LEAVE
        if not withdraw_queued(connection, self._network_state.now, sp, record) and verdict is _Verdict.STOP:
            for one in unasked:
                attempt_table.hold(connection, one.id)
        return False

    def _decide(
        self, client: str, record: InstructionRecord, queued: int, open_side: _SideOpener
    ) -> _Verdict:
        # Its trade is cancelled or amended.
        if record.standing is not Standing.INSTRUCTED:
            return _Verdict.STOP
        # The firm may have faxed it.
        if is_overdue(self._network_state.now, record, queued):
            return _Verdict.STOP
        # A later result may cancel it, once both sides' nodes have attested that.
        if (side := open_side(record.institution, record.trade)) is None:
            return _Verdict.STAY
        findings = self._check(side, client, record)
        if findings is None or not all(one.is_of_position for one in findings):
            return _Verdict.STOP
        return _Verdict.WAIT if findings else _Verdict.LEAVE

    def _check(self, side: SideFacts, client: str, record: InstructionRecord) -> tuple[Finding, ...] | None:
        """Return the reasons to hold an instruction now; None if the plan has no such one for this client."""
        connection, result, queued = side.connection, side.result, record.instruction
        recipients = self._deliveries.find_recipients(connection, queued)
        # Its fund has moved to another custodian.
        if all(one.name != client for one in recipients):
            return None

        span = load_instructing_range(connection, record.institution)
        facts = span and self._facts.load_trade(connection, record.institution, result, span, record.fund_key)
        # The trade rests on a destroyed day, which is no reason to replace anything.
        if not facts:
            return ()
        # The plan without it must call for the same instruction. An earlier one may have settled after all.
        *earlier, last = facts.instructions[record.fund_key]
        without = {record.fund_key: (*earlier, replace(last, standing=Standing.CANCELLED))}
        steps = plan(self._facts.load_fund(connection, replace(facts, instructions=without), record.fund_key))
        if [step.action for step in steps] != [Action.SEND] or list_changes(steps[0].message, queued):
            return None
        return self._dispatcher.check_again(side, queued, recipients)


def _open_side(connection: sqlite3.Connection, lei: str, trade: str) -> SideFacts | None:
    """Return a side at its trade's last result; None while that is not final."""
    result = last_final_result(connection, trade)
    return SideFacts(connection, result, lei) if result is not None else None


def _attempt(
    connection: sqlite3.Connection,
    client: str,
    record: InstructionRecord,
    may_leave: Callable[[sqlite3.Connection, InstructionRecord], bool],
) -> bool:
    """Run a check. A bug in it keeps this instruction queued, and no other."""
    try:
        with savepoint(connection):
            return may_leave(connection, record)
    except Exception as error:  # noqa: BLE001 - an alarm is raised
        subject = f"checking instruction {record.instruction.reference} for client {client}"
        raise_error_alarm(connection, subject, "It stays queued, and is checked again", error)
        return False
