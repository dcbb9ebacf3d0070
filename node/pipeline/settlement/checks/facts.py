"""Load the facts from which a trade's instructions are planned and checked, once for all its funds."""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from pydantic_core import from_json

from canonical.agreed.record import AgreedFund as RecordedFund
from canonical.contracts import WITHOUT_SETTLEMENT_DETAILS
from canonical.contracts.facade import account_key
from canonical.identifiers import Party
from canonical.message import Role
from canonical.result import Result, TradeStatus
from canonical.settlement.agreed import AgreedFund, add_settlement_details
from canonical.settlement.identifiers import get_uti_issuer, unique_trade_identifier
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Instructed, Standing
from canonical.settlement.plan import FundFacts, build_instruction
from canonical.settlement.quantity_type import KindEvidence
from canonical.submission import Submission
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table, instruction_table, outcome_table
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.history.generations import find_uti_scope
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.checks.inherited_instructions import withhold_replacement
from node.pipeline.settlement.checks.party_check import review_parties
from node.pipeline.settlement.checks.release_gate import ReleaseGate
from node.pipeline.settlement.details.kind_evidence import collect_evidence
from node.pipeline.settlement.details.provisional_ssis import drop_refuted_ssis
from node.pipeline.settlement.details.ssi_enrichment import enrich_instruction, may_be_settled_manually
from node.pipeline.settlement.records.final_results import (
    awaits_trust_bank,
    find_other_id,
    is_agreed,
    was_agreed_within,
)
from node.pipeline.settlement.records.holds import awaits_release
from node.pipeline.settlement.records.instructing_range import InstructingRange
from node.pipeline.settlement.records.manual_funds import record_manual_funds
from node.pipeline.settlement.records.on_hold import is_release_due
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions


@dataclass(frozen=True, slots=True)
class TradeFacts:
    """One side of a trade at its last final result. Each mapping is keyed by `account_key`.

    funds: as agreed. due: their instructions, before the SSIs complete them. instructions: the latest last.
    """

    result: Result
    instructions: Mapping[str, Sequence[InstructionRecord]]
    funds: Mapping[str, AgreedFund] = field(default_factory=dict)
    due: Mapping[str, SettlementInstruction] = field(default_factory=dict)

    def list_keys(self) -> list[str]:
        """List the funds, those that lose quantity first: a fund that gains must see their cancellations.

        If 100 shares move from F2 to F1, F2 comes first.
        """
        losing = {
            key
            for key, (*_, last) in self.instructions.items()
            if key not in self.due or self.due[key].quantity < last.instruction.quantity
        }
        return sorted(self.due.keys() | self.instructions.keys(), key=lambda key: (key not in losing, key))


class FactLoader:
    """Loads facts from the store, and keeps those of the last result for its checks. Writer thread only."""

    def __init__(self, network_state: NetworkState, deliveries: DeliveryRouter) -> None:
        self.gate = ReleaseGate(network_state, self._load_earlier)
        self._network_state = network_state
        self._deliveries = deliveries
        self._funds: tuple[str, Mapping[str, AgreedFund]] = ("", {})  # by the result's id, as is the next
        self._evidence: tuple[str, Mapping[str, KindEvidence]] = ("", {})
        self._detailed: tuple[object, dict[str, AgreedFund]] = (None, {})

    def reset(self) -> None:
        """Drop what is kept, as rules may have been signed or securities imported since."""
        self.gate.reset()
        self._evidence, self._detailed = ("", {}), (None, {})

    def load_trade(
        self,
        connection: sqlite3.Connection,
        lei: str,
        result: Result,
        span: InstructingRange,
        only: str | None,
    ) -> TradeFacts | None:
        """Load one side's facts; None if its instructions must stay as they are.

        span: the range in which the firm instructs. only: one fund's key, or None for all funds.
        """
        instructions = load_instructions(connection, lei, result.trade, only)
        # The firm instructs a trade from outside its range by other means, so the custodian has it already.
        if not instructions and not was_agreed_within(connection, result.trade, span):
            # Its funds still count in their positions, or a duplicate would pass as the first trade.
            if is_agreed(result):
                record_manual_funds(connection, lei, result, ())
            return None
        # The result is read late, and must not undo the later instructions that custodians have.
        if result.position < instruction_table.latest_position(connection, lei, result.trade):
            return None
        # While a revision awaits the trust bank, its funds are needed to leave unchanged instructions alone.
        is_revision_pending = bool(instructions) and awaits_trust_bank(result)
        # Nothing is agreed. Facts without funds make the plan cancel all that is live.
        if not is_agreed(result) and not is_revision_pending:
            return TradeFacts(result, instructions)

        funds = self._select_funds(connection, result, only)
        # The trade rests on a destroyed day. Missing details are no reason to cancel or replace anything.
        if funds is None:
            return None
        due = dict(self._build_due(connection, lei, result, funds))
        # Funds that are marked as not to be instructed count in their positions too. With `only`, the
        # other funds would wrongly look like those.
        if only is None and len(due) < len(funds):
            record_manual_funds(connection, lei, result, due)
        return TradeFacts(result, instructions, funds, due)

    def load_fund(self, connection: sqlite3.Connection, trade: TradeFacts, key: str) -> FundFacts:
        """Bring the record of a fund's last instruction up to date, and return the fund's facts."""
        result, due, records = trade.result, trade.due.get(key), trade.instructions.get(key, ())
        network, awaits_affirmation = self._network_state.now, result.waiting is not None
        known = [one.instructed for one in records]
        last = None
        if records:
            last = records[-1]
            # Only a fund that is fully agreed may complete or contradict its instruction's parties.
            if due is not None and not awaits_affirmation:
                last = review_parties(connection, trade.funds[key], due, last, network)
            known[-1] = self._follow_earlier_release(connection, result, last)
            # A record may have come before this node could read the fund's earlier instructions. They count
            # as cancelled, so that the next one gets the same number and reference as at its sender.
            missing = last.number - len(records)
            known = [Instructed(last.instruction, Standing.CANCELLED)] * missing + known

        asked_for = result.trade if known else ""  # nothing is disclosed before an instruction is held
        facts = FundFacts(
            enrich_instruction(connection, due, known, network, asked_for) if due else None,
            tuple(known),
            requires_details=result.contract.partition(":")[0] not in WITHOUT_SETTLEMENT_DETAILS,
            awaits_trust_bank=awaits_affirmation,
        )
        # The remaining facts describe the last instruction.
        if last is None:
            return facts
        # The trust bank has yet to affirm a revision that leaves the instruction as it is: nothing is due.
        if facts.is_paused:
            return facts

        is_held = self._can_end_hold(connection, last)
        is_inherited = withhold_replacement(connection, result, facts.wanted, last, network, gate=self.gate)
        # A hold must not end after the settlement date, since the firm may have settled by hand.
        is_overdue = False
        if is_held and last.hold is not None and last.hold.can_expire:
            is_overdue = may_be_settled_manually(connection, last.instructed, network)
        return replace(
            facts,
            is_inherited=is_inherited,
            is_held=is_held,
            is_overdue=is_overdue,
            is_release_requested=is_release_due(connection, last),
            settled=last.settled,
        )

    def find_fund(self, connection: sqlite3.Connection, result: Result, key: str) -> AgreedFund | None:
        """Return one of a result's funds with its settlement details, if they are available."""
        if self._funds[0] != result.id:
            self._load_funds(connection, result)
        return self._funds[1].get(key)

    def find_evidence(self, connection: sqlite3.Connection, result: Result, lei: str) -> KindEvidence:
        """Return the evidence for the kind of security in a trade's messages, for one institution."""
        if self._evidence[0] != result.id:
            other = find_other_id(connection, self._deliveries, result.trade)
            sources = _list_earlier_sources(connection, result, other) | _list_sources(result)
            served, securities = self._deliveries.served, self._network_state.securities
            self._evidence = result.id, collect_evidence(connection, served, securities, result, sources)
        return self._evidence[1][lei]

    def _select_funds(
        self, connection: sqlite3.Connection, result: Result, only: str | None
    ) -> dict[str, AgreedFund] | None:
        """Return all funds of a result, or the one with the key `only`; None if they are not available."""
        # Custodians answer fund by fund, and must not cause the whole trade to be loaded each time.
        if only is not None and (fund := self.find_fund(connection, result, only)) is not None:
            return {only: fund}
        loaded = self._load_funds(connection, result)
        if loaded is None:
            return None
        return {key: one for key, one in loaded.items() if only in (None, key)}

    def _can_end_hold(self, connection: sqlite3.Connection, last: InstructionRecord) -> bool:
        """Return whether this node holds an instruction for a reason that a later result can end."""
        reference = last.instruction.reference
        if last.hold is None or not last.hold.depends_on_trade or last.progress.state is not State.HELD:
            return False
        if self._deliveries.is_restoring() and instruction_table.read_dispatch(connection, reference).sender:
            return False  # the ledger has the hold, and will have its end
        return awaits_release(connection, reference)

    def _follow_earlier_release(
        self, connection: sqlite3.Connection, result: Result, last: InstructionRecord
    ) -> Instructed:
        """Keep in step with a sender that runs an earlier release.

        It cancels no rejected instruction. It may cancel one that an amendment has not changed, which only
        the custodian's response shows.
        """
        if not last.answers or not is_following(connection, self._deliveries, last.institution):
            return last.instructed
        if last.standing is Standing.REFUSED and last.progress.is_dead and last.is_cancellation_answered:
            instruction_table.mark_cancelling(connection, last.instruction.reference, result.position)
            instruction_table.set_standing(connection, last.instruction.reference, Standing.CANCELLED.value)
            return replace(last.instructed, standing=Standing.CANCELLED)
        is_dead = last.is_rejected_at_earlier_release
        return replace(last.instructed, is_repairable=False) if is_dead else last.instructed

    def _build_due(
        self, connection: sqlite3.Connection, lei: str, result: Result, funds: Mapping[str, AgreedFund]
    ) -> Iterator[tuple[str, SettlementInstruction]]:
        role, other = (
            (Role.BROKER, result.investor) if lei == result.broker else (Role.INVESTOR, result.broker)
        )
        own, counterparty = (
            Party(lei=one, bic=self._network_state.now.by_lei[one].bic) for one in (lei, other)
        )
        scope = find_uti_scope(connection, self._network_state.id.hex(), result)
        for key, fund in funds.items():
            if fund.is_instructed_by(role):
                uti = unique_trade_identifier(scope, get_uti_issuer(result), result.trade, fund.account)
                yield key, build_instruction(result, fund, role, (own, counterparty), uti)

    def _load_funds(self, connection: sqlite3.Connection, result: Result) -> dict[str, AgreedFund] | None:
        """Return the recorded funds with their settlement details; None if either is not available."""
        self._funds, other = (result.id, {}), find_other_id(connection, self._deliveries, result.trade)
        if (inputs := load_detail_inputs(connection, result, other)) is None:
            return None
        if inputs != self._detailed[0]:  # both sides of a trade have the same
            self._detailed = (
                inputs,
                {account_key(one.account): one for one in add_settlement_details(*inputs)},
            )
        self._funds = result.id, self._detailed[1]
        return self._detailed[1]

    def _load_earlier(self, connection: sqlite3.Connection, result: Result) -> list[Submission]:
        return _load_earlier(connection, result, find_other_id(connection, self._deliveries, result.trade))


def load_detail_inputs(
    connection: sqlite3.Connection, result: Result, other: str | None
) -> tuple[tuple[RecordedFund, ...], Result, list[Submission], list[Submission]] | None:
    """Load the arguments of `add_settlement_details`, if available. other: the id of the later side."""
    if (record := load_agreed(connection, result)) is None:
        return None
    current = list[Submission]()
    for raw in dict.fromkeys(source.raw for fund in result.funds for source in fund.sources):
        if not (submissions := list(decrypted_table.submissions_of(connection, raw, distinct=True))):
            return None
        current += submissions
    return record.funds, result, *drop_refuted_ssis(record, current, _load_earlier(connection, result, other))


def _load_earlier(connection: sqlite3.Connection, result: Result, other: str | None) -> list[Submission]:
    """Return the still available submissions behind the trade's earlier results, then its notices."""
    raws = _list_earlier_sources(connection, result, other)
    of_funds = {one.raw for fund in result.funds for one in fund.sources}
    raws |= dict.fromkeys(one.raw for one in result.block.sources if one.raw not in of_funds)
    return [one for raw in raws for one in decrypted_table.submissions_of(connection, raw, distinct=True)]


def _list_earlier_sources(
    connection: sqlite3.Connection, result: Result, other: str | None
) -> dict[str, None]:
    """List the raw messages behind a trade's earlier results, in order. other: the trade's second id.

    They may supply settlement details, so those of refused or withdrawn amendments are left out: an
    account that was never agreed must not be instructed.
    """
    accepted, requested = dict[str, None](), dict[str, None]()
    for outcome in outcome_table.result_texts_before(connection, result.trade, other, result.position):
        earlier = from_json(outcome)
        parts = [earlier["block"], *earlier["funds"]]
        sources = dict.fromkeys(source["raw"] for one in parts for source in one.get("sources", ()))
        change = earlier.get("change") or {}
        # The counterparty has refused the request.
        if change.get("refused"):
            requested = {}
        # The request is open, and the next results show what has become of it.
        elif earlier["status"] == TradeStatus.CHANGE_REQUESTED.value:
            requested |= sources
        # The trade rests on the same messages as before, so any request was withdrawn.
        elif sources.keys() <= accepted.keys():
            requested = {}
        # The trade rests on a new message, such as a consent, so any request has taken effect.
        else:
            accepted = accepted | requested | sources
            requested = {}

    # The present result ends a request that is still open, by the same test.
    if _list_sources(result).keys() <= accepted.keys():
        return accepted
    return accepted | requested


def is_following(connection: sqlite3.Connection, deliveries: DeliveryRouter, lei: str) -> bool:
    """Return whether this node only records a firm's instructions: another provider sends, or it replays."""
    return deliveries.is_restoring() or not deliveries.is_active_provider(connection, lei)


def _list_sources(result: Result) -> dict[str, None]:
    sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
    return dict.fromkeys(one.raw for one in sources)
