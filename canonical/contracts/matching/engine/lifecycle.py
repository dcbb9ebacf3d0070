"""The life of a trade, as one transition table."""

from typing import Final

from canonical.base import Term


class Phase(Term):
    """A trade's phase, with the statuses that are reported in it."""

    OPEN = "open"  # NMAT, PEND, MISM, DISQ
    AGREED = "agreed"  # MAGR
    CHANGE_REQUESTED = "change requested"  # CREQ
    AMENDING = "amending"  # only within the entry that carries a change out
    REVISED = "revised"  # PEND: an amendment waits for the trust bank
    CANCELLED = "cancelled"  # CANC
    CANCEL_AGREED = "cancel agreed"  # CANA


class Event(Term):
    """Something that happens to a trade."""

    MATCH = "match"  # the comparison finds one consistent trade, with all affirmations
    DIFFER = "differ"  # it finds a break, or something is missing
    WITHDRAW = "withdraw"  # a party replaces or cancels a message, or adopts the calculation
    CONSENT = "consent"  # the counterparty accepts a change, or requests one of the same kind
    DECLINE = "decline"  # the counterparty rejects a change, or the requester cancels its request
    AWAIT = "await"  # an amended trade lacks only the trust bank's affirmation
    VETO = "veto"  # the trust bank rejects an amended trade
    EMPTY = "empty"  # a party has no statement left


TRANSITIONS: Final = {
    (Phase.OPEN, Event.MATCH): Phase.AGREED,
    (Phase.OPEN, Event.DIFFER): Phase.OPEN,
    (Phase.OPEN, Event.WITHDRAW): Phase.OPEN,
    (Phase.OPEN, Event.EMPTY): Phase.CANCELLED,
    (Phase.AGREED, Event.MATCH): Phase.AGREED,
    (Phase.AGREED, Event.WITHDRAW): Phase.CHANGE_REQUESTED,
    (Phase.AGREED, Event.AWAIT): Phase.REVISED,  # after a further request is declined
    (Phase.CHANGE_REQUESTED, Event.AWAIT): Phase.CHANGE_REQUESTED,
    (Phase.CHANGE_REQUESTED, Event.MATCH): Phase.CHANGE_REQUESTED,
    (Phase.CHANGE_REQUESTED, Event.CONSENT): Phase.AMENDING,
    (Phase.CHANGE_REQUESTED, Event.DECLINE): Phase.AGREED,
    (Phase.AMENDING, Event.MATCH): Phase.AGREED,
    (Phase.AMENDING, Event.DIFFER): Phase.OPEN,
    (Phase.AMENDING, Event.WITHDRAW): Phase.AMENDING,
    (Phase.AMENDING, Event.EMPTY): Phase.CANCEL_AGREED,
    (Phase.AMENDING, Event.AWAIT): Phase.REVISED,
    (Phase.REVISED, Event.AWAIT): Phase.REVISED,
    (Phase.REVISED, Event.MATCH): Phase.AGREED,
    (Phase.REVISED, Event.WITHDRAW): Phase.CHANGE_REQUESTED,
    (Phase.REVISED, Event.VETO): Phase.OPEN,
}
"""The next phase. An entry is rejected if it causes an event that has no row."""

LOCKED: Final = (Phase.AGREED, Phase.CHANGE_REQUESTED, Phase.REVISED)
"""The phases in which the agreed record is in force."""

NEEDS_CONSENT: Final = (
    "the trade is agreed: to change it, replace or cancel a message, and the counterparty must consent"
)
