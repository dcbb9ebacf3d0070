"""Collects what an entry has done to its trades, for `results` to report."""

from dataclasses import dataclass, field

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.order_totals import find_report
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import (
    Statement,
)
from canonical.contracts.matching.engine.storage import (
    Change,
    Line,
)
from canonical.message import CalculationRequest, Kind
from canonical.result import ChangeState
from canonical.source import Source
from canonical.trade import Terms


@dataclass(slots=True)
class Effects:
    """The effects of an entry that its results report, and that the statements no longer show."""

    # By side:
    withdrawn_by: dict[str, Source] = field(default_factory=dict)
    cancellations: dict[str, list[Source]] = field(default_factory=dict)
    cancelled_funds: dict[str, list[tuple[Line, Source]]] = field(default_factory=dict)
    repetitions: list[tuple[str, Statement]] = field(default_factory=list)
    restatements: dict[str, list[Statement]] = field(default_factory=dict)
    requests: list[tuple[str, CalculationRequest, Source]] = field(default_factory=list)
    continued: list[str] = field(default_factory=list)
    reconfirming: list[str] = field(default_factory=list)  # their consent stays for new confirmations
    reports: dict[str, list[Statement]] = field(default_factory=dict)  # cancelled only with their block
    # By trade:
    changes: dict[str, list[tuple[Change, ChangeState]]] = field(default_factory=dict)
    amendments: dict[str, set[str]] = field(default_factory=dict)  # the funds with other amounts
    cancelled_trades: dict[str, tuple[Terms, tuple[Source, ...]]] = field(default_factory=dict)
    joined_trades: dict[str, tuple[Terms, str]] = field(default_factory=dict)  # with the trade that they join


def empty_side(book: Book, effects: Effects, side: TradeSide, by: Source) -> None:
    """Cancel all of a broker's statements about a block whose executions are busted.

    The order's report stays in force, since other blocks may have a share of it.
    """
    report = find_report(side)
    book.register.retire(*(one.source for one in side.statements if one is not report), *side.restatements)
    book.restate(side, ())
    effects.withdrawn_by[side.id] = by
    if by.kind is Kind.CANCELLATION:
        effects.cancellations.setdefault(side.id, []).append(by)
