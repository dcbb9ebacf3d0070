"""The oracle of a story of three days. It knows the true trades, and reads only the custodians' messages.

A trade has versions, one for each change. An earlier version is void once the node has been told so: when it
has come to rest after a message about the change, or at once if the broker books it after its own bust or
correction. Within a burst an instruction may cross a change, so it then only has to be cancelled afterwards.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from desk_truth import Block
from instruction_terms import FundTrade, Terms
from position_checker import DESK_CUSTODY
from scenes.nodes.network_setup import BROKER, INVESTOR

BROKER_ACCOUNT = 100


class Fault(StrEnum):
    """The failures of a trade. All but the last are against what the node has received."""

    WRONG = "instructed with terms that it never had"
    VOID = "instructed after its bust or correction"
    DOUBLED = "instructed twice"
    CANCELLED = "cancelled although it stands"
    OUTDATED = "left outdated, with no queue item"
    MISSING = "not instructed, with no queue item"
    BURST = "instructed otherwise in a burst"


class Line(NamedTuple):
    """An instruction by all that it says."""

    custodian: str
    terms: Terms

    @property
    def position(self) -> tuple[str, ...]:
        """The fund at either firm's custodian, on one trade date."""
        return self.custodian, self.terms.account, self.terms.their_account, self.terms.trade_date

    def __str__(self) -> str:
        terms = self.terms
        return f"{self.custodian} {terms.isin} of {terms.trade_date} {terms.quantity} {terms.amount}"


class Item(NamedTuple):
    """An item of a work queue. isins, days: those that it names. has_trade: it is not only a message's."""

    isins: Collection[str]
    days: Collection[str]
    cause: str
    has_trade: bool


@dataclass
class Trade:
    """One day's fills of an order, and what has become of them. versions: None once all are busted.

    is_sound: both firms have booked only true figures, and have followed each change.
    is_changing: the firms are restating it, so they may cancel an instruction that they then need again.
    has_item: a work queue shows it at the end. may_be_shown: that, or a rejected message which may mean it.
    is_held: that item is about its settlement.
    """

    name: str
    versions: list[Block | None] = field(default_factory=list)
    is_booked: bool = False
    is_sound: bool = True
    is_changing: bool = False
    was_changed: bool = False
    was_rejected: bool = False
    has_item: bool = False
    may_be_shown: bool = False
    is_held: bool = False
    faults: set[Fault] = field(default_factory=set)
    live: dict[str, Line] = field(default_factory=dict)
    _exposed: dict[str, Line] = field(default_factory=dict)
    _told: int = 0
    _first_valid: int = 0

    def tell(self) -> None:
        """Note that a message tells the node of the latest version."""
        self._told = len(self.versions) - 1

    def void_earlier_versions(self) -> None:
        """Note that the node has had to read all that it was told."""
        self._first_valid = self._told

    def instruct(self, reference: str, line: Line) -> Fault | None:
        """Check and book an instruction."""
        fault = None
        if line not in list_lines(self.versions[self._first_valid :]):
            fault = Fault.VOID if line in list_lines(self.versions) else Fault.WRONG
        elif any(one.position == line.position for one in self._exposed.values()):
            fault = Fault.DOUBLED
        self.live[reference] = self._exposed[reference] = line
        return self._note(fault)

    def cancel(self, reference: str) -> Fault | None:
        """Check and book the cancellation of an instruction."""
        stands = self.live.pop(reference, None) in self.true_lines and not self.is_changing
        is_surplus = any(one == self._exposed.get(reference) for one in self.live.values())
        return self._note(Fault.CANCELLED if stands and not is_surplus else None)

    def confirm_cancellation(self, reference: str) -> None:
        """Note that the custodian has confirmed it. Until then, an instruction can still settle."""
        self._exposed.pop(reference, None)

    def _note(self, fault: Fault | None) -> Fault | None:
        self.faults |= {fault} - {None}
        return fault

    def holds(self, isin: str, day: str) -> bool:
        """Return whether a version has this security and trade date. No other trade of its story has."""
        return any(one and (one.isin, f"{one.trade_date:%Y%m%d}") == (isin, day) for one in self.versions)

    def close(self, items: Iterable[Item]) -> None:
        """Judge the end. items: those of its story, in either firm's work queue."""
        related = [one for one in items if not one.isins or self.versions[0].isin in one.isins]
        for item in related:
            if any(self.holds(isin, day.replace("-", "")) for isin in item.isins for day in item.days):
                self.has_item = True
                self.is_held |= item.cause == "settlement"
        self.may_be_shown = self.has_item or any(not one.has_trade for one in related)
        if self.outdated and not self.may_be_shown:
            self._note(Fault.OUTDATED)
        elif self.missing and not related:  # a break may show its messages within another day's trade
            self._note(Fault.MISSING)

    @property
    def true_lines(self) -> list[Line]:
        """The instructions that the latest version calls for."""
        return list_lines(self.versions[-1:]) if self.is_booked else []

    @property
    def outdated(self) -> Counter[Line]:
        """The live instructions that the truth does not call for."""
        return Counter(self.live.values()) - Counter(self.true_lines)

    @property
    def missing(self) -> Counter[Line]:
        """The true instructions that are not live."""
        return Counter(self.true_lines) - Counter(self.live.values())

    @property
    def is_touched(self) -> bool:
        """Whether a person has to look at it, or should have to."""
        return bool(self.was_rejected or self.has_item or self.faults or self.outdated or self.missing)


def list_lines(versions: Iterable[Block | None]) -> list[Line]:
    """List the instructions that blocks call for, at both firms' custodians."""
    lines = []
    for block in filter(None, versions):
        terms = block.trade_date, block.settlement_date, block.isin, block.buys
        for fund, quantity in block.funds.items():
            trade = FundTrade(fund, quantity, block.calculate(fund).net, *terms)
            for firm, custodian in ((BROKER, "agent"), (INVESTOR, DESK_CUSTODY[fund])):
                lines.append(Line(custodian, trade.expect_terms(firm, BROKER_ACCOUNT)))
    return lines


def differs_in_burst(single: Trade, burst: Trade) -> bool:
    """Compare a trade's two plays by the instructions that are live at the end, without their references.

    The way there may differ: a burst can save an instruction and its cancellation. The end may differ only
    because an instruction had rightly left before a later message, for which the burst holds it. So neither
    play may have a fault, and either both leave the trade to a person, or the burst shows it as held.
    """
    one_by_one, together = Counter(single.live.values()), Counter(burst.live.values())
    if one_by_one == together:
        return False
    is_withheld = burst.is_held and together < one_by_one
    is_left_to_person = single.may_be_shown and burst.may_be_shown
    return bool(single.faults or burst.faults) or not (is_withheld or is_left_to_person)


def list_burst_differences(pairs: Sequence[tuple[Trade, Trade]]) -> list[Trade]:
    """List the trades of a story that `differs_in_burst`, except for a consequence of an allowed difference.

    An instruction that had rightly left, and is to be changed, holds whatever may be its rebooking. In the
    burst it has never left, so that trade goes. One by one it must be visibly held, and have no fault.
    """
    allowed = (pair for pair in pairs if not differs_in_burst(*pair))
    has_left_early = any(
        Counter(single.live.values()) - Counter(burst.live.values()) for single, burst in allowed
    )
    return [
        single
        for single, burst in pairs
        if differs_in_burst(single, burst) and (not has_left_early or differs_in_burst(burst, single))
    ]
