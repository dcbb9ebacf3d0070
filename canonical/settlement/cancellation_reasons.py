"""Decides whether anything can still settle after a custodian has reported an instruction as cancelled.

A custodian may cancel an instruction only to put its own in that place. For example, it splits 1,000 shares
into 600 and 400. These successors have references that the node does not know, and a corrected instruction
would settle on top of them. So the *replaced* instruction stands for them, and stays live.
"""

from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Final

from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Stage
from canonical.settlement.markers import Marker, as_replaced, has_marker

ALREADY_CANCELLED: Final = "DCAN"
_ALREADY_SETTLED: Final = "DSET"

CAN_STILL_SETTLE: Final[Mapping[str, bool]] = MappingProxyType(
    {
        "CANZ": True,  # split: the parts settle under new references
        "CANT": True,  # transformed by a corporate action: the new security or the cash settles
        "CORP": True,  # a corporate action: the code does not rule out that a transformation follows
        "BYIY": True,  # a buy-in has begun, which delivers the securities in the instruction's place
        "CANI": False,  # the account's owner has asked for it
        "CANS": False,  # the settlement system has dropped it, as after too many days unmatched
        "CSUB": False,  # the custodian's agent has dropped it
        "CTHP": False,  # a third party has cancelled it
        "CXLR": False,  # end of life: a rejection has become final
        "SCEX": False,  # the security is no longer eligible, and no corporate action gives another
        # These add nothing to "cancelled", although the standard has codes for a replacement.
        "NARR": False,
        "OTHR": False,
        "": False,
        ALREADY_CANCELLED: False,  # denies our request, and only repeats an earlier cancellation
    }
)
"""The reasons of MT field 24B::CAND and of ISO 20022's CancelledStatusReason16Code."""


def reports_replacement(answer: CustodianAnswer) -> bool:
    """Return whether an answer cancels an instruction in whose place something can still settle."""
    # Releases up to 0.8.0 set no marker, so the reasons count by themselves too.
    return has_marker(answer, Marker.REPLACED) or any(map(CAN_STILL_SETTLE.get, _list_reasons(answer)))


def mark_replacement(answer: CustodianAnswer, *, is_requested: bool, is_replaced: bool) -> CustodianAnswer:
    """Rewrite a cancellation that leaves its instruction live, so that no release takes it for the end.

    is_requested: this answer cites the node's request to cancel, or that is confirmed already.
    is_replaced: by an earlier answer.
    """
    # After a replacement, a further cancellation may be about the original or about only one successor.
    if is_replaced or reports_replacement(answer):
        return _mark(answer)
    # The custodian has carried out our own request, whichever code it has for that.
    if is_requested:
        return answer
    # An unknown code may be the custodian's own for a split, which can cross a request to cancel.
    if any(code not in CAN_STILL_SETTLE for code in _list_reasons(answer)):
        return _mark(answer)
    return answer


def is_already_cancelled(status: CustodianStatus) -> bool:
    """Return whether a status denies a request to cancel, because the instruction was cancelled before."""
    return any(one.code == ALREADY_CANCELLED for one in status.reasons)


def is_already_settled(status: CustodianStatus) -> bool:
    """Return whether a status denies a request to cancel, because the instruction has settled."""
    return any(one.code == _ALREADY_SETTLED for one in status.reasons)


def _list_reasons(answer: CustodianAnswer) -> list[str]:
    return [reason.code for one in answer.statuses if one.stage is Stage.CANCELLED for reason in one.reasons]


def _mark(answer: CustodianAnswer) -> CustodianAnswer:
    return replace(answer, statuses=tuple(map(as_replaced, answer.statuses)))
