"""The outcomes that the simulated counterparty plays in rotation, with their descriptions."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final


class PracticeOutcome(StrEnum):
    """The outcome that the simulated counterparty plays for a trade, such as a match or a price break."""

    MATCHED = "matched"
    ONE_YEN_OFF = "one-yen-off"
    REFUSED = "refused"
    CANCELLED = "cancelled"
    OTHER_PRICE = "other-price"
    LATE = "late"
    WITHDRAWN = "withdrawn"
    AMENDED = "amended"


OUTCOME_TEXTS: Final[Mapping[PracticeOutcome, str]] = {
    PracticeOutcome.MATCHED: "will match",
    PracticeOutcome.ONE_YEN_OFF: "will get one yen less commission from the counterparty",
    PracticeOutcome.REFUSED: "will be rejected by the counterparty",
    PracticeOutcome.CANCELLED: "will match, and then the counterparty asks to cancel it",
    PracticeOutcome.OTHER_PRICE: "will get a different price from the counterparty",
    PracticeOutcome.LATE: "will have to wait for the counterparty's figures",
    PracticeOutcome.WITHDRAWN: "will become unmatched: the counterparty withdraws its message",
    PracticeOutcome.AMENDED: "will match, and then the counterparty asks to amend it",
}
"""The description of each outcome, completing the sentence "the next trade …"."""


def next_in_rotation(turn: PracticeOutcome) -> PracticeOutcome:
    """Return the practice outcome that follows `turn`, wrapping from the last to the first."""
    every = list(PracticeOutcome)
    return every[(every.index(turn) + 1) % len(every)]
