"""Ask the counterparty for the details that a held instruction lacks, and answer from approved SSIs.

Only a firm's own providers can read its SSIs. So the node that holds an instruction asks by a clearance, and
the counterparty's node answers by itself, at once or when it has the SSI. Both notes are encrypted for the
relationship, and concern only the funds of one trade. For example, a broker confirms without an agent, and
approves its SSI an hour later. The asset manager's instruction then leaves without a corrected message.

`enrich_instruction` fills the blanks, `check_parties` verifies them, and `late_releases` guards a late one.

A value in a message prevails. An SSI that contradicts it fills nothing, unless the value is a safekeeping
account that was approved for the trade. The SSI is chosen and disclosed anew if security, currency or
settlement date are amended. Nothing new is disclosed for a cancelled trade, or once the SSI's firm has sent
its own instruction with the former SSI.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from canonical.contracts.facade import account_key
from canonical.depositories import is_same_depository
from canonical.guest_ids import is_guest_id
from canonical.message import Role
from canonical.result import Result
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.disclosed_ssis import DisclosedSsi, build_draft, name_fund
from canonical.settlement.disputes import is_same_detail
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.settlement.participants import compare_sides
from canonical.settlement.standing_details import StandingDetail
from canonical.settlement.would_fail import knows_best, lacking
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import read_ledger_time, to_local_time
from node.consortium.network_state.state import NetworkState
from node.core.store.due_marks import DueWork, Task
from node.core.store.instruction_table import incomplete_trades
from node.core.store.internal_errors import raise_error_alarm, raise_if_fatal
from node.core.store.store import fetch_all
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.checks.checks import list_approvals
from node.pipeline.settlement.checks.facts import FactLoader, is_following
from node.pipeline.settlement.details.contradictions import differs_from_ssi, has_outdated_ssi
from node.pipeline.settlement.details.ssi_enrichment import find_own_ssi, with_stated_account
from node.pipeline.settlement.records.final_results import is_agreed, last_final_result
from node.pipeline.settlement.records.holds import get_need, list_lacking_needs
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions, was_sent
from node.pipeline.ssis.ssi import has_ssis
from node.pipeline.trade_notes.clearance import (
    SSI_REQUEST,
    Clearance,
    list_requested_trades,
    list_ssi_requests,
    read_disclosures,
    request_clearance,
    start_request,
)

OPEN_DAYS: Final = 30  # after its settlement date, for which a trade is asked about and answered
_FUNDS_PER_NOTE: Final = 100
_SENT: Final = (Standing.INSTRUCTED, Standing.SETTLED, Standing.KEPT)


def _can_disclose(network: Network, firms: Iterable[str]) -> bool:
    """Return whether a trade's firms exchange SSIs. A guest's sponsor reads its SSIs."""
    return all(lei in network.by_lei and not is_guest_id(lei) for lei in firms)


class SsiDisclosure:
    """Asks and answers for the firms that send through this provider. Writer thread only."""

    def __init__(self, network_state: NetworkState, deliveries: DeliveryRouter, facts: FactLoader) -> None:
        self._network_state = network_state
        self._deliveries = deliveries
        self._facts = facts
        self._reviewed_with: tuple[object, ...] = ()

    def ask(
        self, connection: sqlite3.Connection, lei: str, result: Result | None, only: str | None = None
    ) -> None:
        """Ask about each fund that waits for the counterparty's details, once. only: one fund's key."""
        if result is None or not is_agreed(result) or not self._may_write(connection, lei, result):
            return
        latest = (records[-1] for records in load_instructions(connection, lei, result.trade, only).values())
        if not (held := [one.instruction for one in latest if _awaits_counterparty(one)]):
            return
        other = Role.INVESTOR if held[0].role is Role.BROKER else Role.BROKER
        # The answer may need the counterparty's approval. The checks ask for that only once an instruction is
        # complete, so each would wait for the other.
        for one in held:
            fund = self._facts.find_fund(connection, result, account_key(one.account))
            for approval, is_given in list_approvals(connection, result, fund, one):
                if approval.role is other and not is_given:
                    request_clearance(connection, approval)
        request = start_request(connection, result, held[0], other, SSI_REQUEST, "")
        earlier = list_ssi_requests(connection, request.addressee, trade=result.trade)
        asked = {one.fund for note in earlier for one in note.ssis or ()}
        funds = [DisclosedSsi(fund=name) for name in map(name_fund, held) if name not in asked]
        last_day = max(one.terms.settlement_date for one in held)
        _publish(connection, replace(request, settlement_date=last_day), funds)

    def list_open(self, connection: sqlite3.Connection, lei: str) -> list[DueWork]:
        """List the work that answers the open requests to a firm, whose SSIs may have changed."""
        if is_following(connection, self._deliveries, lei):
            return []
        trades = list_requested_trades(connection, lei, self._find_first_day(connection))
        return [DueWork(lei, Task.DISCLOSE, trade) for trade in trades]

    def answer(self, connection: sqlite3.Connection, lei: str, trade: str) -> int:
        """Disclose a firm's SSIs for a trade, unless the ledger has them. Return how many are requested."""
        if lei not in self._network_state.served_by(self._deliveries.sp) or not has_ssis(connection, lei):
            return 0
        asked = set[str]()
        try:
            result = last_final_result(connection, trade)
            # A trade that is cancelled, or not agreed, needs no instruction, and so discloses nothing.
            if result is None or not is_agreed(result) or not self._may_write(connection, lei, result):
                return 0
            if requests := list_ssi_requests(connection, lei, trade=trade):
                asked = {one.fund for note in requests for one in note.ssis or ()}
                changes = list(self._list_changes(connection, lei, result, asked))
                _publish(connection, replace(requests[-1], institution=lei, is_answer=True), changes)
        except Exception as error:  # noqa: BLE001 - it must not set aside the firm's own instructions
            raise_if_fatal(error)
            consequence = "The counterparty's instructions wait for a corrected message"
            raise_error_alarm(connection, f"disclosing the SSIs of trade {trade}", consequence, error)
        return len(asked)

    def review(self, connection: sqlite3.Connection, today: date) -> list[DueWork]:
        """List what is left to ask and answer: after a start, or a change of day or sender."""
        sp = self._deliveries.sp
        sending = {lei for (lei,) in fetch_all(connection, "SELECT institution FROM spoke WHERE sp = ?", sp)}
        firms = sorted(sending & self._network_state.served_by(sp))
        setup = (today, firms)
        if setup == self._reviewed_with:
            return []
        since = self._find_first_day(connection)
        sides = [(lei, trade) for lei in firms for trade in incomplete_trades(connection, lei, since)]
        works = [DueWork(lei, Task.ASK, trade) for lei, trade in (*sides, *list_lacking_needs(connection))]
        for lei in firms:
            works += self.list_open(connection, lei)
        self._reviewed_with = setup
        return works

    def _find_first_day(self, connection: sqlite3.Connection) -> date:
        now = to_local_time(read_ledger_time(connection), self._network_state.now.time_zone)
        return now.date() - timedelta(days=OPEN_DAYS)

    def _may_write(self, connection: sqlite3.Connection, lei: str, result: Result) -> bool:
        """Return whether this node speaks for a firm, and the trade's firms exchange SSIs."""
        firms = (result.broker, result.investor)
        if lei not in firms or is_following(connection, self._deliveries, lei):
            return False
        return _can_disclose(self._network_state.now, firms)

    def _list_changes(
        self, connection: sqlite3.Connection, lei: str, result: Result, asked: set[str]
    ) -> Iterator[DisclosedSsi]:
        """Yield the SSI of each requested fund for which the ledger has none, or another."""
        role = Role.BROKER if lei == result.broker else Role.INVESTOR
        known = read_disclosures(connection, result.trade, lei)
        instructions = load_instructions(connection, lei, result.trade)
        for key in dict.fromkeys(account_key(one.account) for one in result.funds):
            if (fund := self._facts.find_fund(connection, result, key)) is None:
                continue
            due = build_draft(result, fund, role)
            if (name := name_fund(due)) not in asked:
                continue
            ssi = find_own_ssi(connection, result.trade, due)
            if ssi is not None and _has_approved_details(connection, result, fund, due):
                ssi = with_stated_account(ssi, due)
            # The two instructions must match. If the firm's own has left with other details, it is queued as
            # contradicted, and a person decides for both sides.
            if any(_contradicts_sent(connection, ssi, one) for one in instructions.get(key, ())[-1:]):
                continue
            # What the firm has stated itself stands, so an SSI that contradicts it fills nothing.
            is_usable = ssi is not None and not _contradicts_stated(ssi, due)
            place, side = (ssi.place, ssi.own) if ssi is not None and is_usable else (None, None)
            last = known[name].ssi if name in known else DisclosedSsi(fund=name)
            if (place, side) != (last.place, last.side):
                yield DisclosedSsi(fund=name, number=last.number + 1, place=place, side=side)


def _awaits_counterparty(record: InstructionRecord) -> bool:
    """Return whether an instruction is held for a detail that the counterparty's SSI may have."""
    role = record.instruction.role
    if record.standing is Standing.INCOMPLETE:
        missing = lacking(record.instruction)
        return any(one == "settlement_place" or knows_best(one) not in (None, role) for one in missing)
    if record.standing is not Standing.INSTRUCTED or record.hold is None or record.hold.is_final:
        return False
    return any(get_need(one) in ("participant", "account") for one in record.hold.findings)


def _has_approved_details(
    connection: sqlite3.Connection, result: Result, fund: AgreedFund, due: SettlementInstruction
) -> bool:
    """Return whether a firm has approved the details that it now states for a fund, in place of its SSI's."""
    approvals = list_approvals(connection, result, fund, due)
    given = [is_given for request, is_given in approvals if request.role is due.role]
    if not given or not all(given):
        return False
    # An SSI that has changed since the message may name a bank that does not keep the stated account.
    source = fund.stated_in.get(due.role)
    return source is not None and not has_outdated_ssi(connection, due, source)


def _contradicts_stated(ssi: StandingDetail, due: SettlementInstruction) -> bool:
    if due.place and ssi.place and not is_same_depository(due.place, ssi.place):
        return True
    return not all(is_same_detail(*one) for one in compare_sides(due.own, ssi.own, ssi.place))


def _contradicts_sent(
    connection: sqlite3.Connection, ssi: StandingDetail | None, record: InstructionRecord
) -> bool:
    is_live = record.standing in _SENT and was_sent(connection, record)
    return is_live and differs_from_ssi(record.instruction, ssi)


def _publish(connection: sqlite3.Connection, note: Clearance, ssis: Sequence[DisclosedSsi]) -> None:
    for first in range(0, len(ssis), _FUNDS_PER_NOTE):
        request_clearance(connection, replace(note, ssis=tuple(ssis[first : first + _FUNDS_PER_NOTE])))
