"""The one list of checks that can hold a new instruction, and the facts on which a hold rests.

Only the firm's sender runs the checks. A held instruction is checked again with each result of its trade,
when the node's set-up changes, and when its `read_basis` changes.
"""

import hashlib
import sqlite3
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import NamedTuple, TypeAlias

from canonical.contracts.facade import account_key
from canonical.release.finding import UNAPPROVED, Finding, Supplier, build_finding
from canonical.result import Result
from canonical.security import SecurityKind
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.annotations import AnnotationKind
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.network_state.state import NetworkState
from node.core.store.instruction_table import read_version
from node.core.store.journal_table import read_summary
from node.core.store.position_reader import has_changing_neighbour
from node.pipeline.clients.client import Client
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.checks.closed_days import check_closed_day
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.checks.facts import FactLoader
from node.pipeline.settlement.checks.late_releases import LateReleaseGuard
from node.pipeline.settlement.checks.outdated_details import share_outdated_details
from node.pipeline.settlement.checks.party_check import check_parties
from node.pipeline.settlement.checks.position_check import PositionCheck
from node.pipeline.settlement.checks.profile_needs import check_needs
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.details.guest_details import check_guest_details
from node.pipeline.settlement.details.own_indicators import check_stamp_status, list_own_indicators
from node.pipeline.settlement.records.holds import InstructionHold
from node.pipeline.settlement.records.quarantine import check_quarantine
from node.pipeline.settlement.records.records import InstructionRecord
from node.pipeline.settlement.records.withdrawals import is_overdue
from node.pipeline.trade_notes.clearance import (
    FAILED_CHECK,
    Clearance,
    count_answers,
    find_cleared_position,
    request_clearance,
    start_request,
)


class _Candidate(NamedTuple):
    """A new instruction under check. fund: None if its messages are not available."""

    side: SideFacts
    new: SettlementInstruction
    fund: AgreedFund | None
    custodians: Sequence[Client]


_Probe: TypeAlias = Callable[[SideFacts, InstructionRecord], bool]


class _Check(NamedTuple):
    """A check. may_fail_now: tells quickly whether a queued instruction that has passed it could fail it now.

    It is None if that takes a new result or answer of the trade, a change of SSIs, or another set-up.
    """

    run: Callable[[_Candidate], Iterable[Finding]]
    may_fail_now: _Probe | None


class InstructionChecks:
    """Checks new instructions before they leave. Writer thread only."""

    def __init__(self, network_state: NetworkState, deliveries: DeliveryRouter, facts: FactLoader) -> None:
        self._facts = facts
        self._network_state = network_state
        self._deliveries = deliveries
        self._positions = PositionCheck(network_state, deliveries, facts)
        self.conflicts = ConflictReader(network_state)
        self.late_releases = LateReleaseGuard(network_state)
        self._checks = (
            _Check(self._check_figures, may_fail_now=self._has_conflict),
            _Check(_check_parties, may_fail_now=None),
            _Check(_check_quarantine, may_fail_now=None),
            _Check(_check_approval, may_fail_now=None),
            _Check(self._check_day, may_fail_now=None),
            _Check(self._check_position, may_fail_now=_has_changing_neighbour),
        )
        # Asked last, so that the instruction leaves on the answer, and nobody sends it by hand in between.
        self._last = _Check(self._check_lateness, may_fail_now=self._is_overdue)

    def run(
        self, side: SideFacts, instruction: SettlementInstruction, custodians: Sequence[Client]
    ) -> tuple[Finding, ...]:
        """Return all reasons to hold an instruction."""
        fund = self._facts.find_fund(side.connection, side.result, account_key(instruction.account))
        candidate = _Candidate(side, instruction, fund, custodians)
        findings = tuple(finding for check in self._checks for finding in check.run(candidate))
        return findings or tuple(self._last.run(candidate))

    def may_fail_now(self, side: SideFacts, queued: InstructionRecord) -> bool:
        """Return whether the instructions of an unchanged trade need all checks again before they leave."""
        probes = (check.may_fail_now for check in (*self._checks, self._last))
        return any(probe(side, queued) for probe in probes if probe is not None)

    def _check_figures(self, candidate: _Candidate) -> Iterable[Finding]:
        side, new, *_ = candidate
        connection, result = side.connection, side.result
        unproven = self._facts.gate.check(connection, result, new)
        # A counterparty at another provider cannot see the hold, and may instruct by other means.
        if unproven and new.counterparty.lei not in self._network_state.served_by(self._deliveries.sp):
            note = start_request(connection, result, new, new.role, FAILED_CHECK, "")
            request_clearance(connection, replace(note, is_answer=True))
        return self.conflicts.check(connection, result, new.role, unproven)

    def _has_conflict(self, side: SideFacts, queued: InstructionRecord) -> bool:
        return any(self.conflicts.check(side.connection, side.result, queued.instruction.role, ()))

    def _check_day(self, candidate: _Candidate) -> Iterable[Finding]:
        side, new, *_ = candidate
        return check_closed_day(side.connection, self._network_state, side.result, new)

    def _check_position(self, candidate: _Candidate) -> Iterable[Finding]:
        asks_always = any(one.settings.ask_about_further_trades for one in candidate.custodians)
        return self._positions.check(candidate.side, candidate.new, asks_always=asks_always)

    def _check_lateness(self, candidate: _Candidate) -> Iterable[Finding]:
        side, new, *_ = candidate
        return self.late_releases.check(side.connection, side.result, new)

    def _is_overdue(self, _: SideFacts, queued: InstructionRecord) -> bool:
        return is_overdue(self._network_state.now, queued, queued=0)

    def list_indicators(
        self, connection: sqlite3.Connection, result: Result, instruction: SettlementInstruction
    ) -> list[tuple[str, str]]:
        """Return the indicators that the owner adds to an instruction that has passed the checks."""
        fund = self._facts.find_fund(connection, result, account_key(instruction.account))
        indicators = list_own_indicators(connection, instruction, fund.annotations if fund else ())
        if not indicators:
            return indicators
        # Government bonds bear no stamp duty, so the status in an SSI for their market is meant for shares.
        terms = self._network_state.securities.find_terms(instruction.terms.instrument.isin or "")
        if terms is not None and terms.kind is SecurityKind.GOVERNMENT_BOND:
            return [one for one in indicators if one[0] != "stamp_duty"]
        return indicators


def _check_parties(candidate: _Candidate) -> Iterator[Finding]:
    side, new, fund, custodians = candidate
    yield from (parties := check_parties(side.connection, fund, new, custodians))
    yield from share_outdated_details(side, fund, new, parties)
    yield from check_guest_details(side.connection, fund, new)
    yield from check_needs(new, custodians)
    yield from check_stamp_status(side.connection, new, fund.annotations if fund else ())


def _check_quarantine(candidate: _Candidate) -> Iterator[Finding]:
    side, new, _, custodians = candidate
    names = [one.name for one in custodians]
    if side.is_in_quarantine and (finding := check_quarantine(side.connection, new, names)):
        yield finding


def _has_changing_neighbour(side: SideFacts, queued: InstructionRecord) -> bool:
    return has_changing_neighbour(side.connection, queued.instruction.reference)


def _check_approval(candidate: _Candidate) -> Iterator[Finding]:
    """Yield each party that has stated other details than its SSI, until its second person approves them."""
    side, new, fund, _ = candidate
    for request, is_given in list_approvals(side.connection, side.result, fund, new):
        if not is_given:
            request_clearance(side.connection, request)
            yield build_finding(UNAPPROVED, Supplier(request.role.value), firm=request.role.value)


def list_approvals(
    connection: sqlite3.Connection, result: Result, fund: AgreedFund | None, new: SettlementInstruction
) -> Iterator[tuple[Clearance, bool]]:
    """Yield the request for each approval that a fund's stated details need, and whether it is given."""
    for author, one in fund.annotations if fund is not None else ():
        if one.kind is AnnotationKind.UNAPPROVED:
            request = start_request(connection, result, new, author, UNAPPROVED, one.value)
            yield request, find_cleared_position(connection, request) >= 0


class BasisReader:
    """Reads the facts outside a trade's own results on which holds rest, each once."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._answers = cache(partial(count_answers, connection))
        self._other = cache(partial(read_version, connection))
        self._deal = cache(partial(read_summary, connection))

    def read(self, trade: str, hold: InstructionHold) -> str:
        """Return a digest of those facts; empty if there are none."""
        facts = list[object]()
        for one in hold.findings:
            values = dict(one.values)
            if "deal" in values:
                facts.append(self._deal(values["deal"]).position)
            if one.rests_on_notes:
                facts += (self._answers(trade), self._answers(values.get("trade", trade)))
            if one.is_of_position:
                facts.append(self._other(values.get("reference", ""), values.get("trade", "")))
        return hashlib.sha256(repr(facts).encode()).hexdigest()[:16] if facts else ""
