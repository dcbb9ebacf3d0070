"""The settlement status of each fund of a trade, as one party sees it."""

import sqlite3
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from decimal import Decimal

from adapters.messages import TEXTS, render_both
from canonical.amounts import Money
from canonical.contracts.facade import account_key
from canonical.message import Role
from canonical.release.finding import Finding
from canonical.settlement.answer import CustodianStatus, Stage
from canonical.settlement.disputes import find_disputes
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import Progress, State, delivered
from canonical.settlement.next_step import Standing
from canonical.settlement.participants import SCHEMES, find_custodian, is_bic
from canonical.settlement.quantity_type import DOUBTS, KindDoubt
from canonical.settlement.reason_words import (
    LACKING,
    cancellation_nak_in_words,
    discrepancy_in_words,
    in_words,
    tolerated_in_words,
)
from canonical.settlement.reconciliation import Discrepancy
from canonical.settlement.would_fail import DISPUTED, Turn, knows_best, lacking, who_acts
from node.core.store import instruction_table
from node.pipeline.history.trade_names import name_trade
from node.pipeline.settlement.checks.inherited_instructions import list_open_changes
from node.pipeline.settlement.details.contradictions import Contradiction, list_contradictions
from node.pipeline.settlement.details.ssi_enrichment import is_with_guest
from node.pipeline.settlement.records.final_results import is_agreed, last_final_result
from node.pipeline.settlement.records.holds import (
    BY_HAND,
    UNRECORDED,
    HoldReason,
    InstructionHold,
    find_hold,
    get_need,
)
from node.pipeline.settlement.records.on_hold import find_release_request, is_on_hold
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions


@dataclass(frozen=True, slots=True)
class FundSettlementStatus:
    """Settlement status of a fund's latest instruction, for display.

    stage: the custodian's last status. why: reasons in English and Japanese. lacks: missing details that kept
    it from being sent. settled: the quantity so far. turn: who must act next. custodian: its BIC, if known.
    is_second: an instruction that this one replaced is still live or has settled. standing: `incomplete`
    until this node's link has delivered it. hold: why this node does not send it. doubt: about the kind of
    security. cancellation_nak, is_reinstated, is_replaced: as in `Progress`.
    differs_in: the fields in which an earlier release's live instruction differs from the agreed record.
    is_on_hold: at the custodian, until a release is sent. awaits_only_release: the custodian says so too.
    is_dismissed: the operator has dismissed it or its cancellation, so this node sends no cancellation.
    """

    account: str
    reference: str
    uti: str
    state: State
    standing: Standing
    stage: Stage | None
    why: tuple[tuple[str, str], ...]
    quantity: Decimal
    settled: Decimal
    net: Money
    lacks: tuple[str, ...] = ()
    turn: Turn = Turn.NOBODY
    custodian: str = ""
    is_second: bool = False
    has_settled_twice: bool = False
    doubt: KindDoubt | None = None
    hold: InstructionHold | None = None
    discrepancies: tuple[Discrepancy, ...] = ()
    cancellation_nak: str | None = None
    is_reinstated: bool = False
    differs_in: tuple[str, ...] = ()
    contradicted_by: tuple[Contradiction, ...] = ()
    is_on_hold: bool = False
    is_release_requested: bool = False
    awaits_only_release: bool = False
    is_dismissed: bool = False
    is_replaced: bool = False

    @property
    def is_stuck(self) -> bool:
        """Whether the fund will not settle as agreed unless somebody acts."""
        # The node never replaces such an instruction by itself: a person decides whether it stays.
        if self.differs_in or self.contradicted_by:
            return True
        # The custodian settles nothing until it gets a release.
        if self.is_on_hold:
            return True
        # An instruction that this one replaced has settled or still can, so the fund may settle twice.
        if self.is_second:
            return True
        # An unsent instruction needs its remedy, unless it is dismissed: the firm then instructs by hand.
        if self.state is State.HELD:
            return self.hold is None or self.hold.reason is not HoldReason.DISMISSED
        # The custodian reports a problem with a live instruction, which one of the firms must resolve.
        if self.standing is Standing.INSTRUCTED and self.turn is not Turn.NOBODY:
            return True
        # The custodian has confirmed something else than was instructed, or has reversed the settlement.
        if self.discrepancies or self.state is State.REVERSED:
            return True
        # The custodian has reported it both as cancelled and as live, and either report may be the later one.
        if self.is_reinstated:
            return True
        # Only the custodian knows what will settle in the instruction's place, if anything.
        if self.is_replaced:
            return True
        # A refused instruction does not settle, and an unwanted one can settle until it is cancelled.
        return self.standing in (Standing.REFUSED, Standing.CANCELLING, Standing.KEPT)


def list_settlement_statuses(
    connection: sqlite3.Connection, institution: str, trade: str
) -> tuple[FundSettlementStatus, ...]:
    """Return each fund's settlement status; empty for a party that instructs no custodian."""
    return tuple(load_settlement_statuses(connection, institution, trade).values())


def load_settlement_statuses(
    connection: sqlite3.Connection, institution: str, trade: str
) -> dict[str, FundSettlementStatus]:
    """Return the settlement status of each fund of a trade, keyed by `account_key`."""
    return build_fund_statuses(connection, trade, load_instructions(connection, institution, trade))


def build_fund_statuses(
    connection: sqlite3.Connection, trade: str, funds: Mapping[str, list[InstructionRecord]]
) -> dict[str, FundSettlementStatus]:
    """Build the statuses of one side's funds from their instructions, both keyed by `account_key`."""
    found = dict[str, FundSettlementStatus]()
    removed = _select_removed(connection, trade, {key for key, one in funds.items() if _is_absent(one[-1])})
    for key, (*earlier, last) in funds.items():
        shown = last
        # An instruction that the custodian lacks gets no cancellation, so its stored standing outlasts its
        # fund. To show it as missing would invite the firm to instruct by hand what is no longer agreed.
        if key in removed:
            shown = replace(last, standing=Standing.CANCELLED, progress=Progress(State.CANCELLED))
        found[key] = build_fund_status(connection, [*earlier, shown])
    return found


def _is_absent(record: InstructionRecord) -> bool:
    """Return whether the custodian lacks an instruction: it was incomplete, undelivered or dropped."""
    is_dropped = record.standing is Standing.REFUSED and record.progress.is_dead
    return is_dropped or record.standing is Standing.INCOMPLETE


def _select_removed(connection: sqlite3.Connection, trade: str, keys: set[str]) -> set[str]:
    """Select the funds that an agreed amendment has taken out of a trade."""
    result = last_final_result(connection, trade) if keys else None
    if result is None or not is_agreed(result):
        return set()
    return keys - {account_key(one.account) for one in result.funds if one.status.is_matched}


def build_fund_status(
    connection: sqlite3.Connection, records: list[InstructionRecord]
) -> FundSettlementStatus:
    """Build a fund's status from its instructions, the latest last."""
    *earlier, last = records
    instruction = last.instruction
    # A fund that was amended to the part that had settled shows that part's quantity and amount.
    if last.standing is Standing.SETTLED:
        instruction = last.settled or instruction

    progress, standing = _read_progress(connection, last)
    status = progress.status
    hold = _get_shown_hold(last)
    lacks = _list_missing_details(last, instruction)
    why = [*_describe_progress(last), *_describe_missing_details(instruction, lacks)]
    why += _describe_hold(connection, hold, instruction.role)
    on_hold = is_on_hold(connection, last)
    if on_hold:
        why.append(render_both("instruction_on_hold"))

    # A later SSI or message matters only while the instruction is still to settle, and so can be replaced.
    contradicted_by: tuple[Contradiction, ...] = ()
    if last.standing is Standing.INSTRUCTED:
        contradicted_by = list_contradictions(connection, instruction.reference)

    return FundSettlementStatus(
        account=instruction.account.code,
        reference=instruction.reference,
        uti=instruction.uti,
        state=progress.state,
        standing=standing,
        stage=status.stage if status is not None else None,
        why=tuple(why),
        is_on_hold=on_hold,
        awaits_only_release=on_hold and _reports_only_hold(status),
        is_release_requested=on_hold and find_release_request(connection, last) is not None,
        quantity=instruction.quantity,
        settled=progress.settled,
        net=instruction.net,
        lacks=lacks,
        turn=who_acts(status) if status is not None else Turn.NOBODY,
        custodian=find_recipient(connection, last) or "",
        is_second=any(map(is_live_or_settled, earlier)),
        has_settled_twice=bool(progress.settled) and any(one.progress.settled for one in earlier),
        doubt=hold.doubt if hold is not None else None,
        hold=hold,
        discrepancies=progress.discrepancies,
        cancellation_nak=progress.cancellation_nak,
        contradicted_by=contradicted_by,
        differs_in=list_open_changes(connection, instruction.reference),
        # If the instruction is unwanted, its standing already says that it has to be cancelled.
        is_reinstated=progress.is_reinstated and standing is Standing.INSTRUCTED,
        is_replaced=progress.is_replaced,
        is_dismissed=_is_dismissed(connection, last),
    )


def _read_progress(connection: sqlite3.Connection, record: InstructionRecord) -> tuple[Progress, Standing]:
    """Return an instruction's progress and standing, with what only this node knows of its delivery."""
    progress = record.progress
    # The stored standing may say "instructed", but a firm must not believe that its custodian has it.
    if progress.state is State.HELD:
        return progress, Standing.INCOMPLETE
    if progress.state is not State.WRITTEN:
        return progress, record.standing

    [is_delivered] = instruction_table.delivery_states(connection, record.instruction.reference)
    # Another provider has sent it, and only the custodian's answer will show here that it has arrived.
    if is_delivered is None:
        return progress, record.standing
    # It still waits for this node's link, so the custodian does not have it either.
    if not is_delivered:
        return progress, Standing.INCOMPLETE
    return delivered(progress), record.standing


def _get_shown_hold(record: InstructionRecord) -> InstructionHold | None:
    """Return the hold that a firm must know of, if any."""
    if record.progress.state is State.HELD:
        return record.hold
    # The custodian has this instruction under another reference, which the firm needs to cancel it by hand.
    if record.hold is not None and record.hold.known_as:
        return record.hold
    return None


def _list_missing_details(record: InstructionRecord, instruction: SettlementInstruction) -> tuple[str, ...]:
    """List the missing or disputed details that keep an instruction from being sent."""
    if record.standing is Standing.INCOMPLETE:
        return lacking(instruction) or _list_formerly_missing(instruction)
    # An instruction keeps the counterparty's claim only if the two differ, which the firms must resolve too.
    if record.progress.state is State.HELD and instruction.claim:
        return lacking(instruction)
    return ()


def _list_formerly_missing(instruction: SettlementInstruction) -> tuple[str, ...]:
    """List the agent for which an earlier release has held an instruction: it knew no scheme at that place.

    An upgrade sends nothing, so the instruction waits for the agent's BIC as before.
    """
    other = instruction.other
    if other is None or is_bic(other.agent) or (instruction.place or "")[:8] in SCHEMES:
        return ()
    return ("investor_agent" if instruction.role is Role.BROKER else "broker_agent",)


def _reports_only_hold(status: CustodianStatus | None) -> bool:
    """Return whether the custodian's only reason is that the firm's own instruction is on hold."""
    return status is not None and {reason.code for reason in status.reasons} == {"PREA"}


def find_recipient(connection: sqlite3.Connection, record: InstructionRecord) -> str | None:
    """Return the BIC to which an instruction was sent, or else that of the custodian that it names."""
    recipients = instruction_table.read_dispatch(connection, record.instruction.reference).recipients
    return next(filter(None, recipients.values()), find_custodian(record.instruction.own))


def _is_dismissed(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    hold = record.hold
    if hold is None and record.standing is Standing.CANCELLING:
        hold = find_hold(connection, cancellation_reference(record.instruction.reference))
    return hold is not None and hold.reason is HoldReason.DISMISSED


def is_live_or_settled(record: InstructionRecord) -> bool:
    """Return whether anything has moved by an instruction, or still can."""
    return record.standing not in (Standing.INCOMPLETE, Standing.REFUSED, Standing.CANCELLED) or (
        record.progress.has_moved
    )


def _describe_progress(record: InstructionRecord) -> Iterator[tuple[str, str]]:
    """Yield the custodian's current reasons and discrepancies, in English and Japanese."""
    progress = record.progress
    if progress.status is not None:
        yield from (in_words(one.code, one.text) for one in progress.status.reasons)
    if progress.cancellation_nak is not None:
        yield cancellation_nak_in_words(progress.cancellation_nak)
    yield from (discrepancy_in_words(*one) for one in progress.discrepancies)
    if progress.difference:
        yield tolerated_in_words(
            progress.settled_amount, progress.difference, record.instruction.net.currency
        )
    for code in progress.unknown_codes:
        yield render_both("custodian_status", status=code)


def cite_by_reference(connection: sqlite3.Connection, finding: Finding, reader: Role) -> Finding:
    """Return a finding for its text: the other trade has the reader's reference in place of its id."""
    if not finding.is_of_position:
        return finding
    values = (
        (name, name_trade(connection, one, reader) if name == "trade" else one)
        for name, one in finding.values
    )
    return finding.model_copy(update={"values": tuple(values)})


def describe_finding(finding: Finding) -> tuple[tuple[str, str], tuple[str, str]]:
    """Return what a finding misses, and its remedy, each in English and Japanese."""
    values = {
        name: render_both(f"release_word_{value}") if f"release_word_{value}" in TEXTS["en"] else value
        for name, value in finding.values
    }
    need = get_need(finding)
    code = f"release_needs_{need}" if need else finding.text_code
    return render_both(code, **values), render_both(f"{code}_remedy", **values)


def _describe_missing_details(
    instruction: SettlementInstruction, lacks: tuple[str, ...]
) -> Iterator[tuple[str, str]]:
    """Word the missing details. A guest cannot state its agent: only its sponsor's SSI supplies that."""
    for field in lacks:
        if (
            is_with_guest(instruction)
            and field.endswith("agent")
            and knows_best(field) is not instruction.role
        ):
            reason, remedy = render_both("release_guest_ssi"), render_both("release_guest_ssi_remedy")
            yield render_both("release_held_reason", reason=reason, remedy=remedy)
        # Both SSIs may be right, so neither firm is told to correct one.
        elif field == DISPUTED and (first := find_disputes(instruction)[0]).field == "settlement_place":
            yield render_both("hold_places", yours=first.own, theirs=first.claimed)
        else:
            yield LACKING[field]


def _describe_hold(
    connection: sqlite3.Connection, hold: InstructionHold | None, reader: Role
) -> Iterator[tuple[str, str]]:
    """Yield why an instruction is held, in English and Japanese. The first case that fits gives the text."""
    if hold is None:
        return
    if hold.doubt is not None:
        reason, remedy = DOUBTS[hold.doubt]
        yield render_both("hold_doubt", reason=reason, remedy=remedy)
    elif findings := hold.list_findings():
        # Each finding has its own remedy, and the instruction leaves only once all of them have ended.
        for finding in findings:
            reason, remedy = describe_finding(cite_by_reference(connection, finding, reader))
            yield render_both("release_held_reason", reason=reason, remedy=remedy)
    elif hold.known_as:
        # The custodian has it from a lost ledger, and knows it only by that reference.
        yield render_both("hold_known_as", reference=hold.known_as)
    elif hold == BY_HAND:
        # The firm has instructed it already, and must not be told to do so, as after another dismissal.
        yield render_both("hold_by_hand")
    elif hold == UNRECORDED:
        # An earlier release may have sent it, so the firm must not take it for unsent.
        yield render_both("hold_unrecorded")
    else:
        details = f" ({', '.join(hold.details)})" if hold.details else ""
        yield render_both(f"hold_{hold.reason}", details=details)
