"""Encode a user's action on a trade in its message's origin, to recognize and describe it later."""

from typing import Final

_PAGE: Final = "page"
_PARTS: Final = 8
_DONE: Final = {
    "accept": "accepted the counterparty's figures",
    "affirm": "affirmed the broker's figures",
    "confirm": "confirmed the asset manager's figures",
    "consent": "consented to the change",
    "cancel": "consented to cancel",
    "refuse": "rejected the change",
    "correct": "corrected the firm's figures",
    "withdraw": "cancelled the firm's trade",
    "dispute": "rejected the counterparty's trade",
    "retract": "withdrew the firm's rejection or request",
    "pair": "corrected the firm's trade to pair it",
    "recalculate": "asked to recalculate the trade",
    "reinstruct": "amended the trade to the present SSIs",
}
"""By the name of an act."""

STAFF_PREFIX = "staff of "  # cannot clash: client names have no spaces


def build_action_origin(  # noqa: PLR0917 - together these identify the action
    trade: str, position: int, offer: str, time: int, asked: str, act: str, person: str
) -> str:
    """Build the origin string of a user action. time: earlier rejections. asked: identifies repeats."""
    return ":".join((_PAGE, trade, str(position), offer, str(time), asked, act, person))


def describe_action_origin(origin: str) -> str | None:
    """Describe who did what, from a message's origin; None if it was not a user action on a trade."""
    parts = origin.split(":", _PARTS - 1)
    if len(parts) != _PARTS or parts[0] != _PAGE or parts[-2] not in _DONE:
        return None
    return f"{parts[-1]} {_DONE[parts[-2]]}"


def staff_name(institution: str) -> str:
    """Return the client name under which messages from an institution's staff are stored."""
    return f"{STAFF_PREFIX}{institution}"
