"""Classify why one trade is open and which side must act, from its facts alone."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from enum import StrEnum

from canonical.diagnosis.cause import Aspect, Cause, Diagnosis
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.diagnosis.cause import View as CauseView
from canonical.diagnosis.written import OF_THE_TRADE, has_uncompared_inputs
from canonical.diagnosis.written import parting as parting_choices
from canonical.fee_text import parse_fees
from canonical.message import Role
from canonical.result import Difference, DraftDifference, Status, TradeStatus, parting
from node.reporting.breaks.base.open_trade import (
    OTHER,
    MissingInput,
    OpenTrade,
    TariffCheck,
    UnreleasedReason,
)
from node.reporting.breaks.base.touch_causes import TouchCause

REFUSING = ("affirmation", "response")
"""The fields in which one side rejects the other's figures. The value is its reason."""


class Kind(StrEnum):
    """The kind of reason that keeps a trade open."""

    REFUSED = "refused"  # the viewer's own message about it was rejected
    ONE_SIDED = "one_sided"  # one side has sent nothing
    NEARLY = "nearly"  # near match: the two sides' trades differ in one term
    TWICE = "twice"  # the viewer sent as new what is probably a correction
    AGREED = "agreed"  # the viewer sent as new an order that is already agreed
    OVERRULED = "overruled"  # its own firm has confirmed an agreed trade's other figures
    WITHDRAWN = "withdrawn"  # it was agreed, and its only affirmations are withdrawn by consent
    AMBIGUOUS = "ambiguous"  # it matches several of the counterparty's trades
    CROWDED = "crowded"  # it has too many equal trades for the matching to find its counterpart
    DIFFERS = "differs"  # the two sides' values differ
    OFF_TARIFF = "off_tariff"  # their charges differ, and both depart from the tariff, or one from a new one
    RULES_CHANGED = "rules_changed"  # their charges differ, and were diagnosed by rules that are replaced
    REJECTED = "rejected"  # one side rejects the other's figures
    OVER = "over"  # a side's allocations exceed its block
    INCONSISTENT = "inconsistent"  # the sides match on a value that the rest of the trade contradicts
    SPLIT = "split"  # the investor has not allocated the whole block
    FIGURES = "figures"  # the broker has not stated all figures
    WORD = "word"  # the investor has neither stated its figures nor affirmed
    OWN = "own"  # the investor has not stated its figures, and sees the broker's only then
    UNAFFIRMED = "unaffirmed"  # the agreed rules would affirm, but their figures differ from the broker's
    TRUST_BANK = "trust_bank"  # both agree, and the trust bank has not affirmed
    CANCEL_ASKED = "cancel_asked"  # after match agreed
    AMEND_ASKED = "amend_asked"
    BOTH_ASKED = "both_asked"  # each side has a pending change, and they differ
    PROCESSING = "processing"  # the missing message may be among those that the node is still processing
    UNDELIVERED = "undelivered"  # the system that should answer has rejected the node's message
    HELD = "held"  # the nodes have not agreed on a result
    DISPUTED = "disputed"


@dataclass(frozen=True, slots=True)
class FieldMismatch:
    """A mismatched field with both sides' values. account: the fund; None for the block."""

    account: str | None
    field: str
    broker: str
    investor: str


@dataclass(frozen=True, slots=True)
class BreakReason:
    """The first reason why a trade is open.

    acts: the sides that must act; empty if both wait for a third party. by: the side that the reason is
    about, if any. cause: the diagnosis. parted: the mismatches that it explains. says: the reason given for a
    rejection. alike: what else trades must share to be grouped. inconsistent: that fund and value.
    touch: the cause under which Reports counts a mismatch. method: how the sides round, as far as is known.
    """

    kind: Kind
    acts: frozenset[Role]
    cause: Cause | None = None
    parted: tuple[FieldMismatch, ...] = ()
    by: Role | None = None
    says: str = ""
    alike: tuple[str, ...] = ()
    inconsistent: tuple[str | None, Difference] | None = None
    touch: TouchCause | None = None
    method: tuple[str, ...] = ()


UNSENT = (Kind.ONE_SIDED, Kind.SPLIT, Kind.FIGURES, Kind.WORD, Kind.OWN)
"""The reasons which say that a side has not sent something."""
MISMATCHES = (Kind.DIFFERS, Kind.OFF_TARIFF, Kind.RULES_CHANGED)
"""The reasons which say that the two sides' values differ."""
CHARGES = ("commission", "consumption_tax", "fees")
"""The figures that a tariff decides. The rules' sections have the same names."""
BOTH = frozenset(Role)
NOBODY: frozenset[Role] = frozenset()


def classify_break(trade: OpenTrade, reader: Role) -> BreakReason:
    """Classify why a trade is open. reader: the viewing side, which alone knows its rejections."""
    reason = _follow_consent(_classify_released(trade, reader), trade.reopened_by)
    # No system can answer a message that it does not have. A request stays its recipient's task, because
    # the agreed figures can settle meanwhile, and staff can answer it on the trade's page.
    for role, text in trade.undelivered:
        is_asked = reason.kind in UNSENT and role in reason.acts
        if is_asked or (role is None and reason.kind is Kind.TRUST_BANK):
            return BreakReason(Kind.UNDELIVERED, NOBODY, by=role or Role.INVESTOR, says=text, alike=(text,))
    # A near match may be chance, while the true counterpart is still unread.
    awaited = reason.acts if reason.kind in (*UNSENT, Kind.NEARLY) else NOBODY
    return BreakReason(Kind.PROCESSING, NOBODY) if awaited & trade.in_process else reason


def _follow_consent(reason: BreakReason, reopener: Role | None) -> BreakReason:
    """Say who must act on a trade that an amendment has reopened: the side that has consented to it.

    The broker has amended the price from 1,000 to 990, and the amounts now differ. It has said what it wants,
    so the investor must act, instead of both.
    """
    if reopener is None or reopener not in reason.acts:
        return reason
    consenter = frozenset({OTHER[reopener]})
    if reason.kind is Kind.ONE_SIDED:
        return BreakReason(Kind.WITHDRAWN, consenter, by=reopener)
    is_shared = reason.kind in (Kind.DIFFERS, Kind.NEARLY) and reason.acts == BOTH
    return replace(reason, acts=consenter) if is_shared else reason


def _classify_released(trade: OpenTrade, reader: Role) -> BreakReason:
    if trade.held is not None:
        return BreakReason(Kind.DISPUTED if trade.held is UnreleasedReason.DISPUTED else Kind.HELD, NOBODY)
    if trade.refusal is not None:
        first = next((problem.field for problem in trade.refusal.problems), "")
        return BreakReason(Kind.REFUSED, frozenset({reader}), by=reader, alike=(trade.refusal.called, first))
    if trade.change is not None and trade.change.differences is not None:
        return _classify_drafts(trade.change.differences)
    if trade.change is not None and not trade.change.refused:
        kind = Kind.CANCEL_ASKED if trade.change.cancels else Kind.AMEND_ASKED
        return BreakReason(kind, frozenset({OTHER[trade.change.by]}), by=trade.change.by)
    if trade.status is TradeStatus.UNMATCHED:
        return _alone(trade, reader)
    if trade.status is TradeStatus.DISQUALIFIED:
        return _over(trade)
    reason = _differs(trade)
    return _apply_tariff(reason, trade.tariff) if reason else _pending(trade)


def _classify_drafts(differences: Iterable[DraftDifference]) -> BreakReason:
    """Classify a trade with two drafts. Either side can end that, so neither merely waits."""
    every = [
        FieldMismatch(account.code if account else None, one.field, one.broker, one.investor)
        for account, one in ((each.account, each.difference) for each in differences)
    ]
    parted = tuple(one for one in every if one.field == every[0].field)
    return BreakReason(Kind.BOTH_ASKED, BOTH, parted=parted, alike=tuple(one.field for one in parted[:1]))


def _apply_tariff(reason: BreakReason, tariff: TariffCheck) -> BreakReason:
    """Correct the reason for differing charges where it would send a side to amounts off the tariff."""
    if reason.kind is not Kind.DIFFERS or not reason.parted or reason.parted[0].field not in CHARGES:
        return reason
    alike = (reason.parted[0].field,)
    if tariff.departing == BOTH:
        return BreakReason(Kind.OFF_TARIFF, BOTH, parted=reason.parted, alike=alike)
    if not tariff.is_outdated:
        return reason
    if not tariff.departing:  # the present rules blame nobody, or cannot be read
        return BreakReason(Kind.RULES_CHANGED, BOTH, parted=reason.parted, alike=alike)
    if tariff.departing == reason.acts and tariff.following:  # the correction has not touched these funds
        return reason
    (by,) = tariff.departing
    return BreakReason(Kind.OFF_TARIFF, tariff.departing, parted=reason.parted, by=by, alike=alike)


def _alone(trade: OpenTrade, reader: Role) -> BreakReason:
    """Classify a trade without a counterpart."""
    if trade.overruled_by:
        return _of(Kind.OVERRULED, next(iter(trade.senders)))
    if trade.is_crowded:
        return BreakReason(Kind.CROWDED, BOTH)
    if trade.partner is not None:
        parted = tuple(
            FieldMismatch(None, each.field, each.broker, each.investor) for each in trade.partner.apart
        )
        return BreakReason(Kind.NEARLY, BOTH, parted=parted, alike=tuple(each.field for each in parted))
    if trade.candidates:
        return BreakReason(Kind.AMBIGUOUS, BOTH)
    if trade.corrects:
        return _of(Kind.TWICE, reader)
    if trade.repeats:
        return _of(Kind.AGREED, reader)
    if len(trade.senders) > 1:
        return BreakReason(Kind.HELD, NOBODY)  # both have sent; the result is pending
    (sender,) = trade.senders
    return _of(Kind.ONE_SIDED, OTHER[sender])


def _over(trade: OpenTrade) -> BreakReason:
    sums = tuple(
        FieldMismatch(None, each.field, each.broker, each.investor)
        for each in trade.block
        if each.field == "funds_quantity"
    )
    by = next(iter(trade.over)) if len(trade.over) == 1 else None
    return BreakReason(Kind.OVER, trade.over or BOTH, parted=sums, by=by)


def _differs(trade: OpenTrade) -> BreakReason | None:
    """Return the first cause of a trade's differences; None if it has none."""
    found = list(_differences(trade))
    if not found:
        return None
    for account, each in found:
        if each.field in REFUSING:
            return _rejected(account, each)
        if each.expected is not None:
            alike = (account or "", each.field, each.broker, each.expected)
            return BreakReason(Kind.INCONSISTENT, BOTH, alike=alike, inconsistent=(account, each))
    for cause in trade.diagnosis.causes if trade.diagnosis is not None else ():
        parted = _most_telling(_of_cause(cause, found))
        if parted:
            return BreakReason(
                Kind.DIFFERS,
                responsible_sides(cause),
                cause=cause,
                parted=parted,
                alike=cause_signature(cause),
            )
    first = found[0][1].field
    parted = _most_telling(
        FieldMismatch(a, first, each.broker, each.investor) for a, each in found if each.field == first
    )
    return BreakReason(Kind.DIFFERS, _calculated(found[0][1]), parted=parted, alike=(first,))


def _differences(trade: OpenTrade) -> Iterator[tuple[str | None, Difference]]:
    yield from ((None, each) for each in parting(trade.block))
    for fund in trade.funds:
        yield from ((fund.account.code, each) for each in parting(fund.differences))


def _rejected(account: str | None, difference: Difference) -> BreakReason:
    """Build the reason for rejected figures. Their sender must act; both, if the trust bank rejects."""
    by = Role.BROKER if difference.field == "response" and account is not None else Role.INVESTOR
    says = difference.broker or difference.investor
    parted = (FieldMismatch(account, difference.field, difference.broker, difference.investor),)
    if difference.refused_by is not None:
        return BreakReason(Kind.REJECTED, BOTH, parted=parted, says=says, alike=(says, "trust bank"))
    acts = frozenset({OTHER[by]})
    return BreakReason(Kind.REJECTED, acts, parted=parted, by=by, says=says, alike=(says, by.value))


def _of_cause(cause: Cause, found: list[tuple[str | None, Difference]]) -> Iterator[FieldMismatch]:
    """Yield the mismatches that a cause explains."""
    for account, each in found:
        is_its = cause.block if account is None else account in cause.accounts
        if each.field == cause.field and is_its:
            values = (each.broker, each.investor)
            if cause.fee is not None:
                values = (
                    extract_fee(each.broker, cause.fee.value),
                    extract_fee(each.investor, cause.fee.value),
                )
            yield FieldMismatch(account, each.field, *values)


def _most_telling(found: Iterable[FieldMismatch]) -> tuple[FieldMismatch, ...]:
    """Prefer fund mismatches to the block's, unless the field belongs to the whole trade."""
    every = tuple(found)
    of_block = tuple(each for each in every if each.account is None)
    of_funds = tuple(each for each in every if each.account is not None)
    if of_block and of_funds:
        return of_block if of_block[0].field in OF_THE_TRADE else of_funds
    return every


def extract_fee(fees: str, kind: str) -> str:
    """Return the amount of one kind of fee from a text like "exchange 120, stamp 200", or "0"."""
    return parse_fees(fees).get(kind, "0")


def responsible_sides(cause: Cause) -> frozenset[Role]:
    """Return the side whose figure departs from the agreed rules or is unexplained; else both."""
    if cause.parts_at is Aspect.TIMES:  # the smaller quantity may just as well be the wrong one
        return BOTH
    wrong = [is_wrong(cause, view) for view in (cause.broker, cause.investor)]
    if cause.kind not in (CauseKind.EXPLAINED, CauseKind.UNEXPLAINED) or wrong[0] is wrong[1]:
        return BOTH
    return frozenset({Role.BROKER if wrong[0] else Role.INVESTOR})


def is_wrong(cause: Cause, view: CauseView) -> bool:
    """Check whether a side's figure departs from the agreed rules."""
    return not view.conventions or any(not choice.agreed for choice in parting_choices(cause, view))


def _calculated(difference: Difference) -> frozenset[Role]:
    """Return who must act: both, or the side that departs from the shared calculation."""
    spoken_for = difference.calculated_for
    return BOTH if spoken_for is None else frozenset({OTHER[spoken_for]})


def cause_signature(cause: Cause) -> tuple[str, ...]:
    """Return a key shared by trades that mismatch for the same reason: both sides' methods or values."""
    figures: tuple[str, ...] = ()
    if cause.kind is CauseKind.STATED:
        is_fund = cause.field == "account"
        figures = (
            (str(bool(cause.broker.figure)),) if is_fund else (cause.broker.figure, cause.investor.figure)
        )
    ways = tuple(_way(cause, view) for view in (cause.broker, cause.investor))
    closed = tuple(day.isoformat() for day in cause.closed)
    return (cause.field, cause.fee or "", cause.kind, *ways, *closed, *figures)


def _way(cause: Cause, view: CauseView) -> str:
    if not view.conventions:
        return "?"
    return " ".join(f"{choice.aspect}={choice.value}" for choice in parting_choices(cause, view))


def _pending(trade: OpenTrade) -> BreakReason:
    """Classify a trade without mismatches."""
    if trade.awaits is not None or any(fund.awaits is not None for fund in trade.funds):
        return BreakReason(Kind.TRUST_BANK, NOBODY)
    if MissingInput.SPLIT in trade.lacks:
        return _of(Kind.SPLIT, Role.INVESTOR)
    if MissingInput.FIGURES in trade.lacks:
        return _of(Kind.FIGURES, Role.BROKER)
    if trade.unaffirmed is not None:
        return _unaffirmed(trade, trade.unaffirmed)
    if MissingInput.WORD in trade.lacks:
        return _of(Kind.WORD, Role.INVESTOR)
    if MissingInput.OWN in trade.lacks:
        return _of(Kind.OWN, Role.INVESTOR)
    return BreakReason(Kind.HELD, NOBODY)


def _of(kind: Kind, by: Role) -> BreakReason:
    """Return the reason for a trade that awaits a message from one side."""
    return BreakReason(kind, frozenset({by}), by=by)


def _unaffirmed(trade: OpenTrade, diagnosis: Diagnosis) -> BreakReason:
    """Build the reason for figures that the rules do not affirm: either side may resolve it."""
    open_funds = (fund for fund in trade.funds if fund.status is not Status.MATCHED)
    found = [(fund.account.code, each) for fund in open_funds for each in parting(fund.unaffirmed)]
    for cause in diagnosis.causes:
        parted = tuple(_of_cause(cause, list(found)))
        if parted:
            alike = cause_signature(cause)
            return BreakReason(Kind.UNAFFIRMED, BOTH, by=Role.BROKER, cause=cause, parted=parted, alike=alike)
    return BreakReason(Kind.UNAFFIRMED, BOTH, by=Role.BROKER)


class CauseFinding(StrEnum):
    """The diagnosed cause of a differing figure. The queue and the reports both name it."""

    EXCHANGED = "exchanged"
    INPUTS = "inputs"  # an input differs that is not compared
    FOLLOWS = "follows"
    FEE_MISSING = "fee_missing"
    FEE_EXTRA = "fee_extra"
    OFF_RULES = "off_rules"  # only one side's figure follows the agreed rules
    NOT_COMPUTED = "not_computed"
    STATED = "stated"  # only the two values are known
    TRANSPOSED = "transposed"
    EXPLAINED = "explained"  # each side's method is known


def classify_cause(cause: Cause) -> CauseFinding:
    """Return the finding for one cause of a diagnosis."""
    if has_uncompared_inputs(cause):
        return CauseFinding.INPUTS
    if cause.kind in (CauseKind.EXCHANGED, CauseKind.FOLLOWS):
        return CauseFinding(cause.kind.value)
    known, other = (
        (cause.broker, cause.investor) if cause.broker.conventions else (cause.investor, cause.broker)
    )
    if not other.conventions and not is_wrong(cause, known):
        if cause.fee is None or "0" not in (known.figure, other.figure):
            return CauseFinding.OFF_RULES
        return CauseFinding.FEE_MISSING if other.figure == "0" else CauseFinding.FEE_EXTRA
    if cause.kind is CauseKind.EXPLAINED:
        return CauseFinding.TRANSPOSED if cause.parts_at is None else CauseFinding.EXPLAINED
    return CauseFinding.NOT_COMPUTED if cause.kind is CauseKind.NOT_COMPUTED else CauseFinding.STATED
