"""A settlement allegement: a custodian reports a counterparty's instruction for which it lacks the firm's.

The matching calls a counterparty's unmatched trade an allegement too (canonical.result). This is another one.

All reports under one of a custodian's references are replayed together, so their order of arrival matters
only where the custodian has used that reference for several allegements and has stated no times.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date
from typing import Annotated, Final, NamedTuple

from pydantic import Field

from canonical.amounts import Money, Quantity, UnitPrice
from canonical.base import Canonical, Term
from canonical.settlement.instruction import Movement, QuantityType

_Text = Annotated[str, Field(min_length=1, max_length=140)]
_OVERTAKING_MAX: Final = 7 * 86_400_000_000  # microseconds by which an end may precede its allegement
_REPEATED: Final = ("account", "security", "quantity", "settlement_date")  # by a cancellation or removal


class AllegementFunction(Term):
    """What a custodian's message does to an allegement."""

    NEW = "new"  # NEWM, sese.028
    CANCEL = "cancel"  # CANC, semt.020: it was a mistake, or the counterparty has cancelled its instruction
    REMOVE = "remove"  # REMO, sese.029: the firm's instruction has come


class SettlementAllegement(Canonical):
    """An allegement, or its end, which repeats some of its terms.

    reference: the custodian's, of the allegement. prepared: a `ReportTime`; None for a marked duplicate.
    account: the firm's. security: its ISIN, or else a code or a description. movement: the counterparty's.
    transaction_type: a code of the standard. price: of one unit. percent: the price in percent.
    chain: the BICs of the counterparty's side from its agent on; empty for a party without one.
    participant, issuer: that agent's number, and who has given it.
    """

    function: AllegementFunction
    reference: _Text
    prepared: _Text | None = None
    account: _Text | None = None
    security: _Text | None = None
    movement: Movement | None = None
    is_free: bool | None = None
    quantity: Quantity | None = None
    quantity_type: QuantityType | None = None
    trade_date: date | None = None
    settlement_date: date | None = None
    amount: Money | None = None
    price: UnitPrice | None = None
    percent: UnitPrice | None = None
    transaction_type: _Text | None = None
    uti: _Text | None = None
    common: _Text | None = None
    place: _Text | None = None
    chain: tuple[Annotated[str, Field(max_length=140)], ...] = ()
    participant: _Text | None = None
    issuer: _Text | None = None

    @property
    def content(self) -> "SettlementAllegement":
        """The message without its time, which is the same in a resend."""
        return replace(self, prepared=None)

    @property
    def terms(self) -> tuple[object, ...]:
        """The terms that are equal in two allegements which one instruction could match."""
        return self.movement, self.uti, *(getattr(self, name) for name in _REPEATED)


class AllegementReport(Canonical):
    """A message as a node has received it. custodian: its client's name. received: in microseconds.

    sender: the custodian's BIC, or else that name. Only the same sender can end an allegement.
    """

    custodian: str
    sender: str
    received: int
    allegement: SettlementAllegement


class AllegementStates(NamedTuple):
    """The allegements that the custodian upholds, and those that it has removed for an instruction."""

    outstanding: list[AllegementReport]
    removed: list[AllegementReport]


def replay_reports(reports: Sequence[AllegementReport]) -> AllegementStates:
    """Replay one sender's reports under one reference, which may have come in any order and repeatedly."""
    states, seen, early = AllegementStates([], []), list[AllegementReport](), list[AllegementReport]()
    for report in _sort_reports(reports):
        if report.allegement.function is AllegementFunction.NEW:
            seen.append(report)
            _add_version(states.outstanding, report)
            if (end := next((one for one in early if _has_overtaken(one, report)), None)) is not None:
                early.remove(end)
                _apply_end(states, end)
        elif any(_is_about(report, one) for one in seen):
            _apply_end(states, report)
        else:
            early.append(report)
    return states


def _sort_reports(reports: Sequence[AllegementReport]) -> list[AllegementReport]:
    """Drop the duplicates, and sort the rest by the custodian's times, or else by arrival."""
    timed = {one.allegement.content for one in reports if one.allegement.prepared}
    originals = [one for one in reports if one.allegement not in timed]
    has_times = all(one.allegement.prepared for one in originals)
    return sorted(originals, key=lambda one: (has_times and one.allegement.prepared, one.received))


def _add_version(outstanding: list[AllegementReport], report: AllegementReport) -> None:
    """Add an allegement in the place of its earlier version. Another subject only reuses the reference."""
    new = report.allegement
    for index, earlier in enumerate(outstanding):
        old = earlier.allegement
        if (old.account, old.security, old.trade_date) == (new.account, new.security, new.trade_date):
            outstanding[index] = earlier if old.content == new.content else report
            return
    outstanding.append(report)


def _has_overtaken(end: AllegementReport, report: AllegementReport) -> bool:
    """Return whether an end that came first is this allegement's, and not an unknown earlier one's."""
    ended, prepared = end.allegement.prepared, report.allegement.prepared
    if ended and prepared and prepared > ended:
        return False
    return _is_about(end, report) and report.received - end.received <= _OVERTAKING_MAX


def _is_about(end: AllegementReport, report: AllegementReport) -> bool:
    return all(getattr(end.allegement, one) in (None, getattr(report.allegement, one)) for one in _REPEATED)


def _apply_end(states: AllegementStates, end: AllegementReport) -> None:
    """End the latest allegement with the terms that its end repeats."""
    if ended := [one for one in states.outstanding if _is_about(end, one)]:
        states.outstanding.remove(ended[-1])
        if end.allegement.function is AllegementFunction.REMOVE:
            states.removed.append(ended[-1])
