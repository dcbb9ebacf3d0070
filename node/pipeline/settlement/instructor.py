"""Instruct custodians: one instruction per fund of a final trade, for each party that uses this service.

All nodes that act for an institution record the same instructions, within the ledger range in which it
instructs (node/pipeline/settlement/instructing_range.py). The provider through which it last submitted sends
them. Trades agreed outside that range were instructed by other means, and are never touched.
"""

import datetime
import sqlite3
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from pydantic_core import from_json

from canonical.contracts.facade import account_key
from canonical.encoding import canonical_bytes
from canonical.identifiers import Party
from canonical.message import Role
from canonical.result import Result, TradeStatus
from canonical.settlement.agreed import AgreedFund, add_settlement_details
from canonical.settlement.identifiers import instruction_reference, unique_trade_identifier
from canonical.settlement.instruction import Function, Movement, SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Instructed, Standing, list_changes, next_instruction, taking_back
from canonical.settlement.quantity_type import KindEvidence
from canonical.settlement.would_fail import lacking
from canonical.submission import Submission
from canonical.trade import Side
from node.consortium.encryption.document import PrivateDocument
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import EntryKind, RecordingEntry
from node.core.store import decrypted_table, instruction_table, outcome_table
from node.core.store.set_aside import WorkItem, WorkKind, list_failed
from node.core.store.shared_ids import find_stored_id, list_qualified
from node.pipeline.clients.known_fields import is_known_to_all
from node.pipeline.clients.served_clients import ServedClients
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.outbox import is_queued, queue_public
from node.pipeline.settlement.attempts import attempt_instruction, attempt_message
from node.pipeline.settlement.contradictions import review_ssi_change
from node.pipeline.settlement.correction_check import select_decided
from node.pipeline.settlement.dispatch import InstructionDispatcher
from node.pipeline.settlement.dispatch_record import hold_message, publish_record, start_record
from node.pipeline.settlement.due_messages import find_recording_start, list_due
from node.pipeline.settlement.final_results import (
    awaits_trust_bank,
    is_agreed,
    last_final_result,
    was_agreed_within,
)
from node.pipeline.settlement.holds import (
    HoldReason,
    awaits_release,
    clear_hold,
    list_held_messages,
    raise_hold_alarms,
)
from node.pipeline.settlement.in_transit import report_deliveries, review_waiting
from node.pipeline.settlement.inherited_instructions import withhold_replacement
from node.pipeline.settlement.instructing_range import (
    InstructingRange,
    apply_range_notice,
    build_start_entry,
    load_instructing_range,
)
from node.pipeline.settlement.kind_evidence import collect_evidence
from node.pipeline.settlement.merged_trades import find_merged_result, find_other_id, select_replaceable
from node.pipeline.settlement.notes import HandoverInstruction
from node.pipeline.settlement.on_hold import find_due_release
from node.pipeline.settlement.party_check import PartyCheck
from node.pipeline.settlement.rebooking_check import MatchState, RebookingCheck
from node.pipeline.settlement.records import InstructionRecord, find_instruction, load_instructions
from node.pipeline.settlement.release_gate import ReleaseGate
from node.pipeline.settlement.ssi import SsiUpdate
from node.pipeline.settlement.ssi_enrichment import enrich_instruction, may_be_settled_manually

_DUE_AT_ONCE = 500  # messages in one transaction


class SettlementInstructor:
    """Creates, cancels and replaces settlement instructions as trades change. Writer thread only."""

    def __init__(self, register: NetworkState, deliveries: DeliveryRouter, state: MatchState) -> None:
        self.gate = ReleaseGate(register, self._earlier_submissions)
        self._retried_at: tuple[datetime.date, int, int] | None = (
            None  # the day, and the count of signed rules
        )
        self._register = register
        self._deliveries = deliveries
        self._parties = PartyCheck(self._load_funds)
        self._rebookings = RebookingCheck(state)
        self._dispatcher = InstructionDispatcher(
            register, deliveries, self._find_evidence, self.gate, self._parties, rebookings=self._rebookings
        )
        self._said = set[str]()
        self._looked_among: ServedClients | None = None  # last searched for held messages
        self._evidence: tuple[str, dict[str, KindEvidence]] = ("", {})  # of the last result, by its id
        self._securities = register.securities  # with which held messages were last retried

    def announce_start(self, connection: sqlite3.Connection, sp: str, size: int) -> None:
        """Announce that this provider records dispatches, and who starts instructing at ledger `size`."""
        served = self._register.served_by(sp)
        if find_recording_start(connection, sp) is None and not is_queued(connection, RecordingEntry()):
            firms = self._deliveries.list_instructing_firms()
            if any(lei in firms or load_instructing_range(connection, lei) for lei in served):
                queue_public(connection, RecordingEntry())
        for lei in self._deliveries.list_instructing_firms():
            if lei in served and lei not in self._said and load_instructing_range(connection, lei) is None:
                self._said.add(lei)
                queue_public(connection, build_start_entry(self._register, lei, size))

    def take(self, connection: sqlite3.Connection, document: PrivateDocument) -> None:
        """Apply an institution's notice that it starts or stops instructing. Raises BadCiphertextError."""
        since = apply_range_notice(connection, document)
        if since is not None:
            for trade in outcome_table.trades_final_since(connection, since):
                self.advance(connection, document.broker, trade)

    def instruct_result(self, connection: sqlite3.Connection, lei: str, result: Result) -> None:
        """Issue the instructions that a final result requires for one party to the trade."""
        self.advance(connection, lei, result.trade)

    def advance(self, connection: sqlite3.Connection, lei: str, trade: str) -> None:
        """Issue the instructions or cancellations now due for one party's side of a trade."""
        span = load_instructing_range(connection, lei)
        if span is not None:
            instruct = partial(self._go_on_with_trade, connection, lei, trade, span)
            attempt_instruction(connection, self._deliveries, (lei, trade, ""), instruct)

    def retry(self, connection: sqlite3.Connection, item: WorkItem) -> None:
        """Instruct what is due now for the trade of an item that was set aside."""
        lei, trade, fund = item.key.split("/", 2)
        if awaits_release(connection, fund):  # the item of one message, by its reference
            self._release(connection, fund)
        elif attempt_instruction(connection, self._deliveries, (lei, trade, fund), lambda: None):
            self.advance(connection, lei, trade)

    def _go_on_with_trade(
        self, connection: sqlite3.Connection, lei: str, trade: str, span: InstructingRange
    ) -> None:
        told = last_final_result(connection, trade)
        if told is None or lei not in (told.broker, told.investor):
            return
        before = load_instructions(connection, lei, trade)
        other = find_other_id(connection, self._deliveries, trade)
        if merged := find_merged_result(connection, told, other):
            self._advance_funds(connection, (lei, trade), merged, {}, before)
            return
        if other and load_instructions(connection, lei, other):
            former = last_final_result(connection, other)
            if former is not None and find_merged_result(connection, former, trade):
                self.advance(connection, lei, other)
        if not before and not was_agreed_within(connection, trade, span):
            return
        if told.position < instruction_table.latest_position(connection, lei, trade):
            return  # read late: custodians already have later instructions
        has_record = is_agreed(told) or (before and awaits_trust_bank(told))
        funds = self._parties.load_funds(connection, told) if has_record else ()
        if funds is None:
            return  # depends on a destroyed day: the sent instructions stay in force
        self._rebookings.reset()
        self._advance_funds(connection, (lei, trade), told, dict(self._due(lei, told, funds)), before)

    def _advance_funds(
        self,
        connection: sqlite3.Connection,
        side: tuple[str, str],
        told: Result,
        due: dict[str, SettlementInstruction],
        before: dict[str, list[InstructionRecord]],
    ) -> None:
        for key in sorted(due.keys() | before.keys()):
            instruct = partial(
                self._go_on_with_fund, connection, told, key, due.get(key), before.get(key, [])
            )
            attempt_instruction(connection, self._deliveries, (*side, key), instruct)

    def _go_on_with_fund(
        self,
        connection: sqlite3.Connection,
        told: Result,
        key: str,
        due: SettlementInstruction | None,
        records: Sequence[InstructionRecord],
    ) -> None:
        """Record and send the next messages for one fund. records: its instructions so far."""
        known = [one.instructed for one in records]
        for earlier in records[:-1]:
            if earlier.standing is Standing.INSTRUCTED:  # it was replaced, and is live after all
                self._issue(connection, told, key, taking_back(earlier.instruction))
        last = records[-1] if records else None
        if last is not None and due is not None and told.waiting is None:
            last = self._parties.review(connection, told, due, last, self._register.now.time_zone)
        if last is not None:
            known[-1] = self._follow_earlier_release(connection, told, last)
            # A record may have come before this node could read the fund's earlier instructions.
            known[:0] = [Instructed(last.instruction, Standing.CANCELLED)] * (last.number - len(records))
        agreed = enrich_instruction(connection, due, known, self._register.now.time_zone) if due else None
        if told.waiting and agreed and last and not list_changes(agreed, last.instruction):
            return
        # Until the trust bank affirms, an outdated instruction is only cancelled.
        self._issue_next(connection, told, key, None if told.waiting else agreed, (known, last))

    def _issue_next(
        self,
        connection: sqlite3.Connection,
        told: Result,
        key: str,
        agreed: SettlementInstruction | None,
        earlier: tuple[Sequence[Instructed], InstructionRecord | None],
    ) -> None:
        """Issue a fund's next message, if one is due. earlier: its instructions, and the last record."""
        known, last = earlier
        if last and withhold_replacement(
            connection, told, agreed, last, self._register.now.time_zone, gate=self.gate
        ):
            return
        if (instruction := next_instruction(agreed, known)) is not None:
            self._issue(connection, told, key, _with_free_reference(connection, told, instruction))
        elif last is not None and _has_settled_otherwise(agreed, last.instructed):
            instruction_table.set_standing(connection, last.instruction.reference, Standing.KEPT.value)
        elif last is not None and last.hold is not None and last.hold.depends_on_trade and agreed is not None:
            self._review_hold(connection, told, last, agreed)
        elif last is not None and (release := find_due_release(connection, last)) is not None:
            self._dispatcher.issue(connection, told, release)

    def is_following(self, connection: sqlite3.Connection, lei: str) -> bool:
        """Return whether this node only records instructions: another provider sends, or it replays."""
        return self._deliveries.is_restoring() or not self._deliveries.is_active_provider(connection, lei)

    def _follow_earlier_release(
        self, connection: sqlite3.Connection, told: Result, last: InstructionRecord
    ) -> Instructed:
        """Keep in step with a sender that runs an earlier release.

        It cancels no rejected instruction. It may cancel one that an amendment has not changed, which only
        the custodian's response shows.
        """
        if not last.answers or not self.is_following(connection, last.institution):
            return last.instructed
        if last.standing is Standing.REFUSED and last.progress.is_dead and last.is_cancellation_answered:
            instruction_table.mark_cancelling(connection, last.instruction.reference, told.position)
            instruction_table.set_standing(connection, last.instruction.reference, Standing.CANCELLED.value)
            return replace(last.instructed, standing=Standing.CANCELLED)
        return (
            replace(last.instructed, is_repairable=False)
            if last.is_rejected_at_earlier_release
            else last.instructed
        )

    def _issue(
        self, connection: sqlite3.Connection, told: Result, key: str, message: SettlementInstruction
    ) -> None:
        """Store a message, and pass it to the dispatcher unless it is incomplete."""
        _write_down(connection, told, key, message)
        if not _is_held(told, message):
            self._dispatcher.issue(connection, told, message)
        elif not self.is_following(connection, message.owner.lei or ""):
            publish_record(connection, start_record(connection, message))

    def retry_incomplete(self, connection: sqlite3.Connection, lei: str, update: SsiUpdate) -> None:
        """Send the instructions that a change of SSIs completes."""
        unsent = review_ssi_change(connection, lei, update)
        for trade in (*instruction_table.incomplete_trades(connection, lei), *unsent):
            self.advance(connection, lei, trade)
        for reference, owner, hold in list_held_messages(connection):
            if owner == lei and hold.reason is HoldReason.UNPROVEN and not self._deliveries.is_restoring():
                self._release(connection, reference)

    def _review_hold(
        self,
        connection: sqlite3.Connection,
        told: Result,
        held: InstructionRecord,
        due: SettlementInstruction,
    ) -> None:
        """Send a held instruction as it is due now, under the same reference, or hold it again."""
        reference = held.instruction.reference
        if (
            held.hold is None
            or held.progress.state is not State.HELD
            or not awaits_release(connection, reference)
        ):
            return
        if self._deliveries.is_restoring() and instruction_table.read_dispatch(connection, reference).sender:
            return  # the ledger has the hold, and will have its end
        if may_be_settled_manually(connection, held.instructed, self._register.now.time_zone):
            hold_message(connection, held.instruction, held.hold.expire())
            return
        due = replace(due, reference=reference)
        instruction_table.set_content(connection, reference, canonical_bytes(due).decode())
        if not _is_held(told, due) and self._dispatcher.send(connection, told, due):
            clear_hold(connection, reference)

    def _load_funds(self, connection: sqlite3.Connection, result: Result) -> Sequence[AgreedFund] | None:
        """Return the recorded funds with their settlement details; None if either is not available."""
        record, current = load_agreed(connection, result), _submissions(connection, result)
        if record is None or current is None:
            return None
        return add_settlement_details(
            record.funds, result, current, self._earlier_submissions(connection, result)
        )

    def _earlier_submissions(self, connection: sqlite3.Connection, result: Result) -> list[Submission]:
        """Return the still available submissions behind the trade's earlier results, then its notices."""
        raws = self._sources_before(connection, result)
        of_funds = {one.raw for fund in result.funds for one in fund.sources}
        raws |= dict.fromkeys(one.raw for one in result.block.sources if one.raw not in of_funds)
        return [one for raw in raws for one in decrypted_table.submissions_of(connection, raw, distinct=True)]

    def _sources_before(self, connection: sqlite3.Connection, result: Result) -> dict[str, None]:
        """List the sources of a trade's earlier results, except those of refused or withdrawn amendments."""
        other, raws = find_other_id(connection, self._deliveries, result.trade), dict[str, None]()
        pending = dict[str, None]()
        for outcome in outcome_table.result_texts_before(connection, result.trade, other, result.position):
            told = from_json(outcome)
            resting = [told["block"], *told["funds"]]
            sources = dict.fromkeys(source["raw"] for one in resting for source in one.get("sources", ()))
            if (told.get("change") or {}).get("refused"):
                pending = {}
            elif told["status"] == TradeStatus.CHANGE_REQUESTED.value:
                pending |= sources
            else:  # after a withdrawal, the trade rests on the same messages as before
                raws, pending = (raws if sources.keys() <= raws.keys() else raws | pending | sources), {}
        current = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
        return raws if all(one.raw in raws for one in current) else raws | pending

    def _due(
        self, lei: str, agreed: Result, funds: Sequence[AgreedFund]
    ) -> Iterator[tuple[str, SettlementInstruction]]:
        """Yield one side's instruction for each agreed fund, with its account key."""
        role = Role.BROKER if lei == agreed.broker else Role.INVESTOR
        parties = {one: self._party(one) for one in (agreed.broker, agreed.investor)}
        other = agreed.investor if role is Role.BROKER else agreed.broker
        for fund in (one for one in funds if one.is_instructed_by(role)):
            yield (
                account_key(fund.account),
                SettlementInstruction(
                    function=Function.NEW,
                    reference="0" * 16,
                    uti=unique_trade_identifier(
                        self._register.id.hex(), agreed.broker, agreed.trade, fund.account
                    ),
                    role=role,
                    movement=_movement(role, agreed.terms.side),
                    owner=parties[lei],
                    counterparty=parties[other],
                    terms=fund.terms or agreed.terms,
                    account=fund.account,
                    quantity=fund.quantity,
                    price=fund.price,
                    gross=fund.gross,
                    commission=fund.commission,
                    consumption_tax=fund.consumption_tax,
                    fees=fund.fees,
                    accrued=fund.accrued,
                    net=fund.paid,
                    settlement_currency=fund.settlement_currency,
                    original_net=fund.net if fund.settlement_amount else None,
                    exchange_rate=fund.settlement_amount.rate if fund.settlement_amount else None,
                    common=fund.common,
                    **fund.details_for(role),
                ),
            )

    def _party(self, lei: str) -> Party:
        return Party(lei=lei, bic=self._register.now.by_lei[lei].bic)

    def _find_evidence(self, connection: sqlite3.Connection, told: Result, lei: str) -> KindEvidence:
        if self._evidence[0] != told.id:
            resting = (*told.block.sources, *(one for fund in told.funds for one in fund.sources))
            sources = self._sources_before(connection, told) | dict.fromkeys(one.raw for one in resting)
            served, securities = self._deliveries.served, self._register.securities
            self._evidence = told.id, collect_evidence(connection, served, securities, told, sources)
        return self._evidence[1][lei]

    def retry_held(self, connection: sqlite3.Connection, sp: str, today: datetime.date) -> None:
        """Retry held messages when settings, master data, rules or the day change; report the rest."""
        if self._deliveries.is_restoring():
            return
        served, funds = self._deliveries.served, self._register.fund_rows.revision
        moment = (today, self._register.agreed.count_known(), funds)
        securities = self._register.securities  # renewed by each import, and with the network
        is_changed = served is not self._looked_among or securities is not self._securities
        is_changed, self._retried_at = is_changed or moment != self._retried_at, moment
        self.gate.reset()
        if securities is not self._securities:
            self._securities, self._evidence = securities, ("", {})
        held = list_held_messages(connection)
        answered = self._rebookings.select_retries(connection, held) | select_decided(connection, held)
        answered |= select_replaceable(connection, held)
        for reference in (one for one, _, _ in held if is_changed or one in answered):
            self._release(connection, reference)
        self._looked_among = served
        self.decide_due(connection)
        report_deliveries(connection, sp)
        for reference in review_waiting(connection, self._deliveries):
            self._release(connection, reference)
        raise_hold_alarms(connection, sp, self._register.now, self._deliveries.list_instructing_firms())

    def decide_due(self, connection: sqlite3.Connection) -> None:
        """Decide the messages that a former host, or the firm's former provider, has not dispatched."""
        waiting = list_due(connection, self._deliveries.sp, _DUE_AT_ONCE)
        failed = (one.item for one in (list_failed(connection) if waiting else ()))
        # An entry that only waits for an archived day has its kind as its detail.
        if any(one.kind is WorkKind.ENTRY and one.detail in ("", EntryKind.DISPATCH.name) for one in failed):
            return  # the entry that is set aside may have their records
        for due in waiting:
            decide = partial(self._dispatcher.take_over, connection, due)
            if attempt_message(connection, self._deliveries, (due.institution, "", due.reference), decide):
                self._release(connection, due.reference)

    def _release(self, connection: sqlite3.Connection, reference: str) -> None:
        """Send a held message, unless it is not wanted any more."""
        if not awaits_release(connection, reference):
            return  # already released with another message of its trade
        record = find_instruction(connection, reference)
        if record is None:
            clear_hold(connection, reference)
        elif record.hold is not None and record.hold.depends_on_trade and record.progress.state is State.HELD:
            self.advance(connection, record.institution, record.trade)
        else:
            self._dispatcher.release(connection, record, reference)


def _with_free_reference(
    connection: sqlite3.Connection, told: Result, instruction: SettlementInstruction
) -> SettlementInstruction:
    """Derive another reference if the broker's trade with another investor has the same id and fund code."""
    if instruction.function is Function.CANCEL or not list_qualified(connection, told.trade):
        return instruction
    holder = find_instruction(connection, instruction.reference)
    if holder is None or holder.trade == told.trade:
        return instruction
    return replace(instruction, reference=instruction_reference(instruction.reference, told.investor, 1))


def _write_down(
    connection: sqlite3.Connection, told: Result, account: str, instruction: SettlementInstruction
) -> None:
    """Record an instruction or its cancellation. account: an `account_key`."""
    if instruction.function is Function.CANCEL:
        instruction_table.mark_cancelling(connection, instruction.cancels, told.position)
        return
    instruction_table.insert_next(
        connection,
        (
            instruction.reference,
            instruction.owner.lei,
            told.trade,
            account,
            told.position,
            canonical_bytes(instruction).decode(),
            (Standing.INCOMPLETE if _is_held(told, instruction) else Standing.INSTRUCTED).value,
            taking_back(instruction).reference,
        ),
    )


def store_instruction(connection: sqlite3.Connection, lei: str, told: HandoverInstruction) -> bool:
    """Store an instruction that another provider recorded; return whether it was new."""
    one = told.instruction
    said = (told.position, canonical_bytes(one).decode(), told.standing.value, taking_back(one).reference)
    own, other = one.owner.lei or "", one.counterparty.lei or ""
    trade = find_stored_id(
        connection, told.trade, *((own, other) if one.role is Role.BROKER else (other, own))
    )
    row = (one.reference, lei, trade, told.account, told.number, *said, told.latest)
    return instruction_table.insert_unknown(connection, row)


def _is_held(told: Result, instruction: SettlementInstruction) -> bool:
    """Return whether a new instruction lacks required details that the matching version can carry."""
    is_new = instruction.function is Function.NEW
    return is_new and is_known_to_all(told.contract) and bool(lacking(instruction))


def _has_settled_otherwise(due: SettlementInstruction | None, last: Instructed) -> bool:
    """Return whether a fund has settled under an instruction that no longer matches the trade."""
    as_live = replace(last, standing=Standing.INSTRUCTED)
    return last.standing is Standing.SETTLED and next_instruction(due, [as_live]) is not None


def _movement(role: Role, side: Side) -> Movement:
    return Movement.RECEIVE if (role is Role.INVESTOR) is (side is Side.BUY) else Movement.DELIVER


def _submissions(connection: sqlite3.Connection, result: Result) -> tuple[Submission, ...] | None:
    """Return the submissions behind a result; None if this node lacks any of them."""
    found = list[Submission]()
    for raw in dict.fromkeys(source.raw for fund in result.funds for source in fund.sources):
        submissions = list(decrypted_table.submissions_of(connection, raw, distinct=True))
        if not submissions:
            return None
        found += submissions
    return tuple(found)
