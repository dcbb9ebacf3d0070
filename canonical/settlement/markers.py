"""Markers: facts about a custodian's answer that `CustodianAnswer` has no field for.

Answers travel on the ledger to nodes of earlier releases, which reject unknown fields and words. A marker is
therefore a `Reason` with a code of ours, and a text that those nodes show. It stands under a stage from which
they conclude that the instruction is still live, so they cancel it before they send another.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Final

from canonical.base import Term
from canonical.settlement.answer import (
    REASONS_MAX,
    STATUSES_MAX,
    CustodianAnswer,
    CustodianStatus,
    Reason,
    Stage,
)

_PREFIX: Final = "YKJO/"
RELEASE_REJECTED: Final = Reason(code="PREA", text="the release was rejected")


class Marker(Term):
    """The codes of the markers."""

    REJECTED = "YKJO/REJECTED"  # under `failing`: earlier releases take `refused` for dead
    REPLACED = "YKJO/REPLACED"  # under `processing`: earlier releases take `cancelled` for dead
    ACK = "YKJO/ACK"
    NAK = "YKJO/NAK"
    ABORTED = "YKJO/ABORTED"  # SWIFT has given up a message that it had acknowledged
    PRECONFIRMED = "YKJO/PRECONFIRMED"
    UNKNOWN = "YKJO/UNKNOWN"  # its text is the status code as it came
    DUPLICATE = "YKJO/DUPLICATE"
    PART_REMAINS = "YKJO/PART_REMAINS"
    PART_CANCELLED = "YKJO/PART_CANCELLED"  # its text has the quantity, which is below the instructed one
    DIFFERS = "YKJO/DIFFERS"
    TOLERANCE = "YKJO/TOLERANCE"  # of the settled amount, by the custodian's profile when the answer came


_SENT_STAGES: Final[Mapping[str | None, Stage]] = MappingProxyType(
    {Marker.REJECTED: Stage.REFUSED, Marker.REPLACED: Stage.CANCELLED}
)


def marked_status(stage: Stage, marker: Marker, text: str) -> CustodianStatus:
    """Build a status that carries one marker."""
    return CustodianStatus(stage=stage, reasons=(Reason(code=marker.value, text=text),))


def with_status(answer: CustodianAnswer, status: CustodianStatus) -> CustodianAnswer:
    """Add a status in front of an answer's own, as the last one is shown."""
    return replace(answer, statuses=(status, *answer.statuses[1 - STATUSES_MAX :]))


def as_repairable(status: CustodianStatus) -> CustodianStatus:
    """Rewrite the rejection of an instruction so that no release takes it for final."""
    if status.stage is not Stage.REFUSED:
        return status
    if marker_of(status) is not None:
        return replace(status, stage=Stage.FAILING)
    marker = Reason(code=Marker.REJECTED.value, text="the custodian has rejected the instruction")
    return CustodianStatus(stage=Stage.FAILING, reasons=(*status.reasons[: REASONS_MAX - 1], marker))


def as_replaced(status: CustodianStatus) -> CustodianStatus:
    """Rewrite a cancellation after which the custodian's own instructions may still settle."""
    if status.stage is not Stage.CANCELLED:
        return status
    marker = Reason(code=Marker.REPLACED.value, text="the custodian may have replaced the instruction")
    return CustodianStatus(stage=Stage.PROCESSING, reasons=(*status.reasons[: REASONS_MAX - 1], marker))


def as_still_on_hold(status: CustodianStatus) -> CustodianStatus:
    """Rewrite the rejection of a release, by the custodian or by SWIFT, as a status of its instruction."""
    if status.stage is not Stage.REFUSED and marker_of(status) not in (Marker.NAK, Marker.ABORTED):
        return status
    reasons = [one for one in status.reasons if not one.code.startswith(_PREFIX)]
    return CustodianStatus(stage=Stage.PENDING, reasons=(RELEASE_REJECTED, *reasons[: REASONS_MAX - 1]))


def marker_of(status: CustodianStatus) -> str | None:
    """Return the code of a status's marker; None if it has none."""
    return next((one.code for one in status.reasons if one.code.startswith(_PREFIX)), None)


def marker_texts(answer: CustodianAnswer, marker: Marker) -> Iterator[str]:
    """Yield the texts of an answer's markers of one kind."""
    return (one.text for status in answer.statuses for one in status.reasons if one.code == marker)


def has_marker(answer: CustodianAnswer, marker: Marker) -> bool:
    """Return whether an answer carries a marker."""
    return any(marker_of(status) == marker for status in answer.statuses)


def unmarked(status: CustodianStatus) -> CustodianStatus:
    """Return a marked rejection or cancellation as its custodian sent it, and any other status unchanged."""
    if (stage := _SENT_STAGES.get(marker_of(status))) is None:
        return status
    return CustodianStatus(stage=stage, reasons=status.reasons[:-1])
