"""Find agreed trades that would fail to settle, and cancelled ones that would still settle."""

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date
from typing import NamedTuple

from canonical.guest_ids import is_guest_id
from canonical.message import Role
from canonical.release.finding import UNCANCELLED, Finding, Supplier
from canonical.result import Difference, TradeStatus
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.settlement.quantity_type import DOUBTS
from canonical.settlement.would_fail import DISPUTED, Turn, knows_best
from node.pipeline.history.trade_results import find_current_result
from node.pipeline.settlement.checks.missing_details import list_failing_differences
from node.pipeline.settlement.details.ssi_enrichment import list_disputes
from node.pipeline.settlement.records.holds import get_need
from node.pipeline.settlement.records.records import find_instruction
from node.pipeline.settlement.status.fund_status import (
    FundSettlementStatus,
    cite_by_reference,
    describe_finding,
    list_settlement_statuses,
)
from node.pipeline.trade_view.own_terms import ARE_AGREED
from node.reporting.breaks.agreed_trades.fail_texts import (
    FailText,
    describe_detail,
    describe_fail,
    detail_name,
)
from node.reporting.breaks.agreed_trades.settlement_exceptions import list_exceptions, who_supplies
from node.reporting.breaks.agreed_trades.unproven_trades import find_unproven_funds
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Acts, OpenCause, OpenRow, WaitsFor, Words
from node.reporting.breaks.base.open_trade import BreakViewer
from node.reporting.breaks.open_trades.break_texts import acting_party
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade

KEY_CHARACTERS = 12
CUSTODIAN = words("party_custodian")
PROVIDER = words("party_provider")
CHASED = (CUSTODIAN, PROVIDER)  # a firm waits for them until it is time to chase them
_ENDED_BY_PROVIDER = ("release_quarantine", "release_no_receiver")  # the firm has a remedy for other holds
GONE = (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)
_UNCANCELLED = (Standing.CANCELLING, Standing.KEPT)


class SettlementIssue(NamedTuple):
    """A problem with settling a trade or one of its funds. yours, theirs: both sides' values, if any."""

    trade: IndexedTrade
    account: str | None
    field: str | None
    acts: Acts
    text: FailText
    yours: str | None = None
    theirs: str | None = None
    finding: Finding | None = None  # of the release check
    is_held: bool = False  # the viewer's instruction cannot leave, which the counterparty may not know
    whose: Words | None = None  # the party that acts, if it is neither side


def list_settlement_fails(
    view: StoreReader,
    trades: Iterable[IndexedTrade],
    reader: BreakViewer,
    institution: str,
    rows_max: int,
    day: date = date.min,
    *,
    today: date = date.min,
) -> tuple[OpenCause, ...]:
    """Group the settlement problems of trades into breaks: the viewer's own first, then the largest.

    day: the day viewed. For trades due before it, only problems that custodians still report are listed.
    today: an earlier settlement date is called overdue.
    """
    found: dict[tuple[str, str], list[SettlementIssue]] = {}
    for trade in trades:
        is_late = trade.trade_date < day and trade.settlement_date < day
        for one in find_settlement_issues(view, trade, reader, institution, is_late=is_late):
            other = trade.investor if reader.role is Role.BROKER else trade.broker
            found.setdefault((other, one.text.identity), []).append(one)
    securities = SecurityNames(view.network_state)
    causes = (
        _cause(reader, other, several, securities, rows_max, max(day, today))
        for (other, _), several in found.items()
    )
    return tuple(
        sorted(
            causes,
            key=lambda cause: (cause.acts is Acts.THEY, cause.whose == CUSTODIAN, -cause.count, cause.key),
        )
    )


def find_settlement_issues(
    view: StoreReader, trade: IndexedTrade, reader: BreakViewer, institution: str, *, is_late: bool
) -> Iterator[SettlementIssue]:
    """Yield each settlement problem of a trade that concerns the viewer."""
    other = reader.name(trade.investor if reader.role is Role.BROKER else trade.broker)
    instructed = list_settlement_statuses(view.connection, institution, trade.id)
    if is_late:
        instructed = tuple(_without_warnings(one) for one in instructed if _outlasts_its_day(one))
    lacks: set[tuple[str | None, str]] = {(one.account, field) for one in instructed for field in one.lacks}
    # A hold for the place of trade says already that it is missing.
    if any(get_need(each) == "venue" for one in instructed if one.hold for each in one.hold.findings):
        lacks.add((None, "venue"))
    is_agreed = trade.status is TradeStatus.MATCH_AGREED
    for code, finding in (
        find_unproven_funds(view, trade) if is_agreed and not (instructed or is_late) else ()
    ):
        yield _of_finding(view, trade, code, finding, reader.role, "release_uninstructed")
    for held in (one for one in instructed if is_agreed and DISPUTED in one.lacks):
        for field, yours, theirs in list_disputes(view.connection, held.reference):
            lacks.add((held.account, field))
            code = "fail_places" if field == "settlement_place" else "fail_disputed"
            fail_text = describe_fail(code, detail=detail_name(field), name=other, yours=yours, theirs=theirs)
            acts = Acts.BOTH if knows_best(field) is None else Acts.THEY
            yield SettlementIssue(trade, held.account, field, acts, fail_text, yours, theirs, is_held=True)
    for account, one in _reported_ssi_differences(view, trade) if is_agreed and not is_late else ():
        if (account, one.field) not in lacks:
            yield _of_detail(trade, account, one, reader.role, other)
    yield from _list_fund_issues(view, trade, instructed, reader.role, other)


def _list_fund_issues(
    view: StoreReader, trade: IndexedTrade, funds: Sequence[FundSettlementStatus], reader: Role, name: str
) -> Iterator[SettlementIssue]:
    """Yield the problems of instructions, without the holds that only follow from another of them."""
    if trade.status is TradeStatus.CHANGE_REQUESTED:  # what a custodian reports stands until the consent
        funds = [replace(one, contradicted_by=()) for one in funds if one.standing is not Standing.INCOMPLETE]
    listed = {one.reference for one in funds if one.standing in _UNCANCELLED and one.hold is None}
    if trade.status not in ARE_AGREED:
        funds = [one for one in funds if one.standing in _UNCANCELLED or _has_only_earlier(one)]
    for fund in funds:
        for issue in _instructed(view, trade, fund, reader, name):
            if issue.finding is None or issue.finding.code != UNCANCELLED:
                yield issue
            elif (earlier := dict(issue.finding.values).get("reference", "")) not in listed:
                yield _await_custodian(issue) if _is_cancelling(view, earlier) else issue


def _has_only_earlier(fund: FundSettlementStatus) -> bool:
    """Return whether a fund's last instruction is cancelled, while an earlier one is live or has settled."""
    return fund.standing is Standing.CANCELLED and fund.is_second


def _await_custodian(issue: SettlementIssue) -> SettlementIssue:
    return issue._replace(acts=Acts.THEY, whose=CUSTODIAN, is_held=True)


def _is_cancelling(view: StoreReader, reference: str) -> bool:
    """Return whether the custodian has yet to answer an instruction's cancellation."""
    other = find_instruction(view.connection, reference)
    return other is not None and other.standing is Standing.CANCELLING and other.hold is None


def _outlasts_its_day(one: FundSettlementStatus) -> bool:
    """Check whether a fund stays listed after its settlement date; others may have settled manually."""
    return one.standing is Standing.INSTRUCTED or one.is_second or one.is_replaced or bool(one.discrepancies)


def _without_warnings(one: FundSettlementStatus) -> FundSettlementStatus:
    """Drop the warnings about a wanted instruction, which are of use only until its settlement date."""
    return replace(one, contradicted_by=(), is_replaced=one.is_replaced and one.standing in _UNCANCELLED)


def _reported_ssi_differences(
    view: StoreReader, trade: IndexedTrade
) -> Iterator[tuple[str | None, Difference]]:
    """Yield the differing or missing SSI details reported with the trade's result."""
    if (result := find_current_result(view.connection, trade.id)) is not None:
        served = view.network_state.served_by(view.settings.sp)
        yield from list_failing_differences(view.connection, result, served)


def _of_detail(
    trade: IndexedTrade, account: str | None, one: Difference, reader: Role, name: str
) -> SettlementIssue:
    """Describe an SSI problem: its owner supplies a missing detail; the other side fixes a wrong one."""
    owner = knows_best(one.field)
    yours, theirs = (one.broker, one.investor) if reader is Role.BROKER else (one.investor, one.broker)
    if not (yours or theirs):
        acts = who_supplies(owner, reader)
        return SettlementIssue(
            trade, account, one.field, acts, describe_detail("fail_unstated", one.field, acts, name)
        )
    acts = Acts.BOTH if owner is None else Acts.THEY if owner is reader else Acts.YOU
    fail_text = describe_detail("fail_differs", one.field, acts, name, yours=yours, theirs=theirs)
    return SettlementIssue(trade, account, one.field, acts, fail_text, yours, theirs)


_TURNS = {Turn.OURS: Acts.YOU, Turn.THEIRS: Acts.THEY, Turn.BOTH: Acts.BOTH}


def _describe_missing(trade: IndexedTrade, field: str, reader: Role, name: str) -> tuple[Acts, FailText]:
    """Say who supplies a missing detail, and how. A sponsor supplies its guest's."""
    acts = who_supplies(knows_best(field), reader)
    if acts is Acts.THEY and is_guest_id(trade.investor if reader is Role.BROKER else trade.broker):
        return Acts.YOU, describe_fail("fail_missing_guest", detail=detail_name(field), name=name)
    return acts, describe_detail("fail_missing", field, acts, name)


def _instructed(
    view: StoreReader, trade: IndexedTrade, one: FundSettlementStatus, reader: Role, name: str
) -> Iterator[SettlementIssue]:
    """Yield the reasons why the viewer's custodian does not carry out an instruction."""
    why = tuple(text and f": {text}" for text in one.why[0]) if one.why else ""
    if one.is_second:
        code = "fail_settled_twice" if one.has_settled_twice else "fail_twice"
        yield SettlementIssue(trade, one.account, None, Acts.YOU, describe_fail(code))
    for found in list_exceptions(one, reader, name):
        yield SettlementIssue(trade, one.account, *found)
    for finding in one.hold.list_findings() if one.hold is not None else ():
        yield _of_finding(view, trade, one.account, finding, reader, "release_held")
    match one.standing:
        case Standing.INCOMPLETE if one.doubt is not None:
            reason, remedy = DOUBTS[one.doubt]
            fail_text = describe_fail("fail_kind_in_doubt", reason=reason, remedy=remedy)
            yield SettlementIssue(trade, one.account, None, Acts.YOU, fail_text)
        case Standing.INCOMPLETE:
            for field in (field for field in one.lacks if field != DISPUTED):
                acts, fail_text = _describe_missing(trade, field, reader, name)
                yield SettlementIssue(trade, one.account, field, acts, fail_text, is_held=True)
        case Standing.REFUSED if one.state is not State.REFUSED_BY_NETWORK:
            code = "fail_dropped" if one.state is State.CANCELLED else "fail_rejected"
            yield SettlementIssue(trade, one.account, None, Acts.YOU, describe_fail(code, reason=why))
        case Standing.CANCELLING | Standing.KEPT if not one.is_replaced and (
            one.cancellation_nak is None or one.settled or one.discrepancies
        ):
            has_moved = one.standing is Standing.KEPT and (one.settled or one.discrepancies)
            code = "fail_settled" if has_moved else f"fail_{one.standing}"
            code += "_cancelled" if trade.status in GONE else "_agreed"
            code = "fail_cancel_by_hand" if one.is_dismissed and one.standing is Standing.CANCELLING else code
            issue = SettlementIssue(trade, one.account, None, Acts.YOU, describe_fail(code, name=name))
            yield _await_custodian(issue) if code.startswith("fail_cancelling") else issue
        case Standing.INSTRUCTED if one.turn is not Turn.NOBODY and not one.awaits_only_release:
            acts = _TURNS[one.turn]
            fail_text = describe_fail(f"fail_pending_{acts}", name=name, reason=why)
            yield SettlementIssue(trade, one.account, None, acts, fail_text)


def _of_finding(
    view: StoreReader, trade: IndexedTrade, account: str, finding: Finding, reader: Role, code: str
) -> SettlementIssue:
    """Describe a finding of the release check. code: of the text that frames it."""
    owners = {Supplier.BROKER: Role.BROKER, Supplier.INVESTOR: Role.INVESTOR, Supplier.OPERATOR: reader}
    reason, remedy = describe_finding(finding)
    # Stored dismissals have the key of the text with the other trade's id.
    identity = describe_fail(code, reason=reason, remedy=remedy).identity
    reason, remedy = describe_finding(cite_by_reference(view.connection, finding, reader))
    text = describe_fail(code, reason=reason, remedy=remedy)._replace(identity=identity)
    if finding.text_code in _ENDED_BY_PROVIDER:
        return SettlementIssue(trade, account, None, Acts.THEY, text, finding=finding, whose=PROVIDER)
    acts = who_supplies(owners.get(finding.supplier), reader)
    return SettlementIssue(trade, account, None, acts, text, finding=finding)


def _cause(
    reader: BreakViewer,
    other: str,
    found: list[SettlementIssue],
    securities: SecurityNames,
    rows_max: int,
    day: date,
) -> OpenCause:
    first, name = found[0], reader.name(other)
    count = len({one.trade.id for one in found})
    due = min(one.trade.settlement_date for one in found)
    return OpenCause(
        key=fail_key(other, first.text),
        acts=first.acts,
        whose=first.whose or acting_party(first.acts, name),
        one_sided=False,
        counterparty=name,
        counterparty_lei=other,
        count=count,
        title=first.text.title,
        text=words("fail_overdue" if due < day else "fail_due", count=count, day=due),
        step=first.text.step,
        amount=None,
        currency=None,
        rows=tuple(_row(one, reader.role, securities) for one in found[:rows_max]),
        more=max(0, len(found) - rows_max),
    )


def classify_turn(acts: Acts | None, whose: Words | None) -> WaitsFor:
    """Return the group of the party that acts next."""
    if acts is not Acts.THEY:
        return WaitsFor.US if acts is not None else WaitsFor.NOBODY
    return WaitsFor.CUSTODIAN if whose == CUSTODIAN else WaitsFor.THEM


def fail_key(other: str, fail_text: FailText) -> str:
    """Return a stable key for a settlement problem with a counterparty, whichever trades it affects."""
    text = f"{other}\n{fail_text.identity}"
    return f"settlement-{hashlib.sha256(text.encode()).hexdigest()[:KEY_CHARACTERS]}"


def _row(one: SettlementIssue, reader: Role, securities: SecurityNames) -> OpenRow:
    trade = one.trade
    label, english = (securities.label(trade.isin, trade.japan_code, language) for language in ("ja", "en"))
    own = trade.broker_references if reader is Role.BROKER else trade.investor_references
    return OpenRow(
        trade=trade.id,
        security=label,
        english_security=english if english != label else None,
        bond=trade.bond,
        side=trade.side,
        account=one.account,
        quantity=f"{trade.quantity:f}" if trade.quantity is not None else None,
        field=one.field if one.yours is not None else None,
        yours=one.yours,
        theirs=one.theirs,
        reference=next(iter(own), None),
        since=trade.since,
    )
