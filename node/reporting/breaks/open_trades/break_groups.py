"""Group open trades that share a counterparty and a cause, as input for the break texts."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal

from canonical.amounts import FeeKind, difference, total
from canonical.calculation.arithmetic import gross_of
from canonical.currencies import MINOR_UNITS
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.message import Kind, Role
from canonical.result import Difference, FundState, parting
from canonical.rules.rounding import Mode
from node.pipeline.history.own_references import is_generated
from node.reporting.breaks.base.models import Acts
from node.reporting.breaks.base.open_trade import BreakViewer, OpenTrade, RejectionSummary
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.base.values import format_value
from node.reporting.breaks.open_trades.mismatch_cause import classify_mismatch
from node.reporting.breaks.open_trades.net_remainder import NetRemainder, find_net_remainder
from node.reporting.breaks.open_trades.reasons import MISMATCHES, BreakReason, FieldMismatch, classify_break
from node.reporting.breaks.open_trades.reasons import Kind as ReasonKind

_FIGURES = (Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION)
_NAMED = 3
DAYS = ("trade_date", "settlement_date")
MONEY = tuple(FUND_AMOUNTS)


@dataclass(frozen=True, slots=True)
class BreakGroup:
    """Open trades with one counterparty and one cause. reason: the first trade's.

    parted: every mismatch with its trade (the viewer's own, for near matches). apart: the size of each
    mismatch; empty unless they are quantities or money. net: the total difference in net amounts; None if
    there is none or they cannot be added. remainders: the part of it that the cause does not explain, by
    trade id. has_one_method: the first trade's diagnosis describes them all.
    """

    reader: BreakViewer
    counterparty: str
    reason: BreakReason
    trades: tuple[OpenTrade, ...]
    parted: tuple[tuple[OpenTrade, FieldMismatch], ...]
    apart: tuple[Decimal, ...]
    net: Decimal | None
    remainders: Mapping[str, NetRemainder]
    has_one_method: bool

    @property
    def name(self) -> str:
        """The counterparty's name."""
        return self.reader.name(self.counterparty)

    @property
    def acts(self) -> Acts:
        """The party that must act, from the viewer's perspective."""
        return who_must_act(self.reason, self.reader.role)

    @property
    def is_own(self) -> bool:
        """Whether the reason is about the viewer's own side."""
        return self.reason.by is self.reader.role

    @property
    def refusal(self) -> RejectionSummary:
        """The viewer's rejected message; only for a break caused by a rejection."""
        refusal = self.trades[0].refusal
        assert refusal is not None, "that is its reason"
        return refusal

    @property
    def corrects(self) -> str:
        """The first few references that these trades probably correct or repeat, as text."""
        earlier = (one.overruled_by[:1] or one.corrects or one.repeats for one in self.trades)
        names = list(dict.fromkeys(name for some in earlier for name in some))
        return ", ".join([*names[:_NAMED], *(["…"] if len(names) > _NAMED else [])])

    @property
    def field(self) -> str:
        """The first mismatched field; empty if nothing is compared."""
        return self.parted[0][1].field if self.parted else ""

    @property
    def currency(self) -> str | None:
        """The currency of the first trade."""
        return self.trades[0].currency

    @property
    def are_pairs(self) -> bool:
        """Whether the trades are near matches: one from each side, not yet paired."""
        return self.reason.kind is ReasonKind.NEARLY

    @property
    def count(self) -> int:
        """The number of trades as users see them: a near match counts once."""
        return len({trade.id for trade, _ in self.parted}) if self.are_pairs else len(self.trades)

    @property
    def is_recurring(self) -> bool:
        """Whether the break is a small, recurring rounding difference that a tolerance would end."""
        return self.reason.kind is ReasonKind.DIFFERS and self.reason.touch is TouchCause.ROUNDING

    @property
    def worth(self) -> Decimal | None:
        """The amount of money by which the sides differ; None if the break is not about money."""
        if self.net is not None:
            return self.net
        return total(self.apart) if self.apart and self.field in MONEY else None


def total_notional(trades: Sequence[OpenTrade]) -> Decimal | None:
    """Sum quantity times price over trades; None if one lacks either, or currencies differ."""
    currency = trades[0].currency
    if currency not in MINOR_UNITS or any(trade.currency != currency for trade in trades):
        return None
    found = [
        gross_of(
            Decimal(one.quantity) * ((one.bond and one.bond.factor) or 1),
            Decimal(one.price),
            MINOR_UNITS[currency],
            Mode.DOWN,
        )
        for one in trades
        if one.quantity and one.price
    ]
    return total(found) if len(found) == len(trades) else None


def who_must_act(reason: BreakReason, reader: Role) -> Acts:
    """Return who must act on a break, from the perspective of the side `reader`."""
    if reader not in reason.acts:
        return Acts.THEY
    return Acts.BOTH if len(reason.acts) > 1 else Acts.YOU


def group_breaks(trades: Iterable[OpenTrade], reader: BreakViewer) -> Iterator[BreakGroup]:
    """Group open trades by counterparty and reason, the oldest first."""
    reasoned = ((trade, find_reason(trade, reader.role)) for trade in trades)
    for found in partition_by_reason(reasoned, reader).values():
        yield build_group(found, reader)


def find_reason(trade: OpenTrade, reader: Role) -> BreakReason:
    """Classify a trade for grouping. No group has two causes, so a real break never hides among roundings."""
    reason = classify_break(trade, reader)
    touch = classify_mismatch(trade) if reason.kind in MISMATCHES else None
    if touch is None:
        return reason
    # The diagnosis names each side's method only for some figures, but the rounding is the same.
    if touch is TouchCause.ROUNDING and reason.cause is not None:
        alike = (touch, reason.cause.field, reason.cause.fee or "")
        return replace(reason, touch=touch, alike=alike, method=reason.alike)
    return replace(reason, touch=touch, alike=(touch, *reason.alike))


TradeWithReason = tuple[OpenTrade, BreakReason]


def partition_by_reason(
    trades: Iterable[TradeWithReason], reader: BreakViewer
) -> dict[Hashable, list[TradeWithReason]]:
    """Partition classified trades by counterparty, reason and currency, the oldest first."""
    found: dict[Hashable, list[TradeWithReason]] = {}
    for trade, reason in sorted(trades, key=lambda one: (one[0].since, one[0].id)):
        key = (reader.counterparty(trade), reason.kind, reason.acts, reason.by, *reason.alike)
        currency = trade.currency if reason.parted else None
        found.setdefault((*key, currency), []).append((trade, reason))
    return found


def build_group(found: Sequence[TradeWithReason], reader: BreakViewer) -> BreakGroup:
    """Build the group of classified trades that share a break, with its mismatches and totals."""
    trades = tuple(trade for trade, _ in found)
    parted = tuple((trade, each) for trade, reason in found for each in reason.parted)
    if found[0][1].kind is ReasonKind.NEARLY:  # both sides' trades list each difference
        parted = tuple(place for place in parted if reader.role in place[0].senders) or parted
    nets = [one for trade in trades for one in _nets(trade)] if parted else []
    return BreakGroup(
        reader=reader,
        counterparty=reader.counterparty(trades[0]),
        reason=found[0][1],
        trades=trades,
        parted=parted,
        apart=tuple(_apart([each for _, each in parted])),
        net=total(nets) if nets else None,
        remainders={trade.id: find_net_remainder(trade, reason) for trade, reason in found},
        has_one_method=len({reason.method for _, reason in found}) == 1,
    )


def _apart(parted: Sequence[FieldMismatch]) -> list[Decimal]:
    if any(each.field != "quantity" and each.field not in MONEY for each in parted):
        return []
    found = [_between(each.broker, each.investor) for each in parted]
    return [one for one in found if one is not None] if None not in found else []


def _nets(trade: OpenTrade) -> Iterator[Decimal]:
    """Yield the differences in the funds' net amounts, or else in the block's gross amount."""
    differences = [each for fund in trade.funds for each in parting(fund.differences)]
    nets = [each for each in differences if each.field == "net"]
    for each in nets or [each for each in parting(trade.block) if each.field == "gross"]:
        if (apart := _between(each.broker, each.investor)) is not None:
            yield apart


def _between(broker: str, investor: str) -> Decimal | None:
    """Return the absolute difference of two figures; None if one is in another currency."""
    if " " in broker or " " in investor:
        return None
    return abs(difference(Decimal(broker or 0), Decimal(investor or 0)))


@dataclass(frozen=True, slots=True)
class CorrectedFigure:
    """A field and the value that a correction must give it. fee: the kind, if the field is "fees"."""

    field: str
    fee: FeeKind | None
    value: str


@dataclass(frozen=True, slots=True)
class SuggestedCorrection:
    """The single message with which the viewer would adopt the counterparty's figures.

    reference: of the message to replace. account: the mismatched fund; None for the block. figures: the
    values to send. has_more: other figures depend on these and must change too.
    """

    reference: str
    account: str | None
    figures: tuple[CorrectedFigure, ...]
    has_more: bool


def suggest_correction(group: BreakGroup) -> SuggestedCorrection | None:
    """Suggest the correction that ends a group's only mismatch; None if several or unclear."""
    trade, parted = group.parted[0]
    if group.reason.kind in (ReasonKind.OFF_TARIFF, ReasonKind.RULES_CHANGED):
        return None  # the counterparty's figures are not known to follow the tariff
    fund = next((each for each in trade.funds if each.account.code == parted.account), None)
    reference = _corrected(trade, fund, group.reader.role)
    _, theirs = format_both_values(parted, group.reader.role)
    if len(group.parted) > 1 or reference is None or theirs is None or parted.field == "account":
        return None
    cause = group.reason.cause
    figure = CorrectedFigure(parted.field, cause.fee if cause is not None else None, theirs)
    others = [each for each in parting(fund.differences) if each.field != parted.field] if fund else []
    if len(others) == 1 and (value := format_both_values(others[0], group.reader.role)[1]) is not None:
        return SuggestedCorrection(
            reference, parted.account, (figure, CorrectedFigure(others[0].field, None, value)), has_more=False
        )
    has_more = bool(others) if fund is not None else len(trade.block) > 1 or bool(trade.funds)
    return SuggestedCorrection(reference, parted.account, (figure,), has_more=has_more)


def _corrected(trade: OpenTrade, fund: FundState | None, reader: Role) -> str | None:
    """Return the reference of the viewer's message about a fund or the block, if there is just one."""
    if fund is not None:
        own = [each for each in fund.sources if each.author is reader]
        stated = [each.reference for each in own if each.kind in _FIGURES] or [each.reference for each in own]
        names = tuple(dict.fromkeys(stated))
    else:
        sources = (each for one in trade.funds for each in one.sources if each.author is reader)
        replacing = (each.reference for each in sources if is_generated(each.reference))
        names = tuple(dict.fromkeys(replacing)) or trade.references.get(reader, ())
    return names[0] if len(names) == 1 else None


def format_both_values(
    parted: FieldMismatch | Difference, reader: Role, currency: str | None = None
) -> tuple[str | None, str | None]:
    """Format both values of a mismatch for display, the viewer's first."""
    yours, theirs = own_value_first(parted, reader)
    return format_value(parted.field, yours or "", currency) or None, format_value(
        parted.field, theirs or "", currency
    ) or None


def own_value_first(parted: FieldMismatch | Difference, reader: Role) -> tuple[str | None, str | None]:
    """Return both unformatted values of a mismatch, the viewer's first."""
    broker, investor = parted.broker or None, parted.investor or None
    return (broker, investor) if reader is Role.BROKER else (investor, broker)
