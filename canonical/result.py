"""The outcomes of matching: results, receipts and rejections.

One `Result` for each trade that a ledger entry changed, and one `Receipt` or `Rejection` for the entry
itself. The same ledger gives the same results with the same ids at every entitled node.
"""

import hashlib
from datetime import date, time
from typing import Annotated, Literal

from pydantic import Field, TypeAdapter

from canonical.agreed.record import AgreedTrade
from canonical.amounts import Quantity
from canonical.base import Canonical, Term
from canonical.calculation.calculation import Calculation
from canonical.diagnosis.cause import Diagnosis
from canonical.identifiers import FundAccount, Lei, Links, Reference
from canonical.message import Role
from canonical.problems import Problem
from canonical.rules.compared import BondCompared, SecondCurrencyCompared
from canonical.rules.tolerance import Code, Tolerance
from canonical.source import Source as Source  # noqa: PLC0414 - frozen versions import it from here
from canonical.trade import BlockFigures, Terms

ResultId = Annotated[str, Field(pattern=r"^[0-9a-f]{32}$")]


class Status(Term):
    """Status of a block or of a fund (the industry's four letters)."""

    UNMATCHED = "NMAT"
    MISMATCHED = "MISM"
    MATCHED = "MACH"
    WITHIN_TOLERANCE = "MTOL"  # ours: matched, though not every figure is equal

    @property
    def is_matched(self) -> bool:
        """Whether the two sides agree."""
        return self in _MATCHED


_MATCHED = (Status.MATCHED, Status.WITHIN_TOLERANCE)


class TradeStatus(Term):
    """Status of a whole trade."""

    UNMATCHED = "NMAT"  # no counterpart
    PENDING = "PEND"  # paired; block or funds still missing
    MISMATCHED = "MISM"
    DISQUALIFIED = "DISQ"  # the broker's funds do not add up to the block
    MATCH_AGREED = "MAGR"
    CANCELLED = "CANC"  # one side cancelled before match
    CHANGE_REQUESTED = "CREQ"  # agreed, and one side asks for a change that needs the other
    CANCEL_AGREED = "CANA"  # both sides cancelled after match
    UNKNOWN = "UNKN"  # no contract says so: a node cannot tell, because a day was destroyed


class Awaited(Term):
    """A third party whose affirmation a trade may wait for."""

    TRUST_BANK = "trust_bank"


class Difference(Canonical):
    """One field in which the two sides differ."""

    field: str
    """The name of the field that differs."""
    broker: str
    """The broker's value. Empty if it has stated none."""
    investor: str
    """The asset manager's value. Empty if it has stated none."""
    tolerance: Tolerance | None = None
    """The deviation that the rules allow. Absent if the values must be equal."""
    within: bool = False
    """Whether the values match although they differ."""
    holds: str = ""
    """The figure that settles if `within` is true."""
    calculated_for: Role | None = None
    """The side that gave no figure, so the calculated one is used."""
    refused_by: Awaited | None = None
    """Who has rejected the figures, if it was neither side."""
    explanation: str = ""
    """Why the values differ, in English. Only answers have it."""
    explanation_ja: str = ""
    """The explanation in Japanese."""
    expected: str | None = None
    """Set if both sides state a value that contradicts the rest of the trade. It is the value that the other
    figures give. From matching/6 on."""


def parting(differences: tuple[Difference, ...]) -> tuple[Difference, ...]:
    """Return the differences that prevent a match."""
    return tuple(each for each in differences if not each.within and not is_told_alone(each))


def is_told_alone(difference: Difference) -> bool:
    """Return whether a difference is only reported: by the rules it never prevents a match."""
    return difference.tolerance is not None and difference.tolerance.code is Code.TELL


def is_settlement_detail(difference: Difference) -> bool:
    """Return whether a difference is only reported, yet can make settlement fail, as a wrong account can."""
    return is_told_alone(difference) and difference.field not in _EXPLANATORY


_EXPLANATORY = (*BondCompared.model_fields, *SecondCurrencyCompared.model_fields)


class Waiting(Canonical):
    """The missing third-party affirmation of a trade on which both sides agree."""

    of: Awaited
    """The party whose affirmation is missing."""
    until: time | None = None
    """The next deadline of the trade date. Absent if all have passed."""


class Allocated(Canonical):
    """The quantity of a block that the investor has allocated so far."""

    quantity: Quantity
    """The quantity of the funds that the asset manager has named."""
    block: Quantity
    """The quantity of the broker's block trade."""


class BlockState(Canonical):
    """The matching state of a block: status, differences, and the messages they are based on."""

    status: Status
    """The status of the block trade."""
    differences: tuple[Difference, ...] = ()
    sources: tuple[Source, ...] = ()
    """The messages that the status is based on."""


class FundState(Canonical):
    """The matching state of one fund: status, differences, and the messages they are based on."""

    account: FundAccount
    status: Status
    differences: tuple[Difference, ...] = ()
    unaffirmed: tuple[Difference, ...] = ()
    """The broker's figures that the rules do not reproduce, so that the asset manager must affirm the fund
    itself. The result's own `unaffirmed` explains why."""
    sources: tuple[Source, ...] = ()
    broker_reference: Reference | None = None
    """The broker's own reference for this fund."""
    investor_reference: Reference | None = None
    """The asset manager's own reference for this fund."""
    awaits: Awaited | None = None
    """Whose affirmation is missing although both sides agree on the fund."""


DIFFERENCES_MAX = 20


class DraftDifference(Canonical):
    """A field in which the two firms' pending changes differ."""

    account: FundAccount | None = None
    """The fund. Absent for a difference in the block trade."""
    difference: Difference
    """The two firms' pending values."""


class ChangeState(Canonical):
    """A change that one side requested after match agreed, and its state."""

    by: Role
    """The side that asks."""
    cancels: bool
    """True if the side cancels the whole trade. Otherwise it replaces or cancels a part."""
    refused: bool = False
    """Whether the counterparty has rejected the request."""
    differences: tuple[DraftDifference, ...] | None = None
    """If both firms have a pending change, the first 20 differences between the two. Empty if one of them
    cancels the trade, or lacks only a fund or an affirmation. From matching/8 on."""


class Deadline(Canonical):
    """A deadline on the trade date."""

    at: time
    """The time by the market's clock, or by the network's if there is no `market`."""
    number: Annotated[int, Field(ge=1)]
    """Which of the day's deadlines this is, counted from 1."""
    of: Annotated[int, Field(ge=1)]
    """How many deadlines the day has."""
    market: str | None = None
    """The market whose deadline this is."""


class Allegement(Canonical):
    """The counterparty's trade as shown to the side that has not submitted yet, so that it can respond."""

    to: Role
    """The side that has sent nothing."""
    block: BlockFigures | None = None
    """The counterparty's block trade, if it has stated one."""
    links: Links = ()
    """References to find the trade by."""


class Partner(Canonical):
    """A probable counterpart: an open trade of the counterparty that differs in only one respect."""

    trade: str
    """The id of that trade."""
    references: tuple[Reference, ...]
    """The references of its messages."""
    apart: tuple[Difference, ...]
    """The difference between the two trades. If their references differ, there is one for each kind."""


class Outcome(Canonical):
    """The fields common to receipts, rejections and results."""

    id: ResultId
    """32 hexadecimal digits, which are the same at every node."""
    position: Annotated[int, Field(ge=0)]
    """The number of the ledger entry that caused this outcome."""
    contract: str
    """The id of the matching version that decided it."""
    broker: Lei
    """The broker's LEI."""
    investor: Lei
    """The asset manager's LEI."""


class Receipt(Outcome):
    """The first answer to a sender: its submission is on the ledger, and is accepted."""

    kind: Literal["receipt"] = "receipt"
    to: Role
    """The side that is answered."""
    sources: tuple[Source, ...]
    """The messages that are answered."""
    trade_date: date | None = None


class Rejection(Outcome):
    """The rejection of a whole entry, with all its problems."""

    kind: Literal["rejection"] = "rejection"
    to: Role | None = None
    """The side that is answered. Absent if the sender is neither side."""
    sources: tuple[Source, ...]
    """The messages that are answered."""
    trade_date: date | None = None
    problems: tuple[Problem, ...]
    """All problems of the submission."""


class Result(Outcome):
    """A trade's new status."""

    kind: Literal["result"] = "result"
    trade: str
    """The trade's id: 16 hexadecimal digits."""
    status: TradeStatus
    """The status of the trade."""
    terms: Terms
    block: BlockState
    funds: tuple[FundState, ...] = ()
    """The funds whose status or differences changed, or all funds once the trade is agreed."""
    funds_matched: Annotated[int, Field(ge=0)] = 0
    """How many funds match."""
    funds_total: Annotated[int, Field(ge=0)] = 0
    """How many funds the trade has."""
    candidates: tuple[str, ...] = ()
    """Trades of the counterparty that fit equally well, if none was chosen."""
    cancelled_by: Role | None = None
    """The side that has cancelled its messages. Set only if the trade is cancelled."""
    cancellations: tuple[Source, ...] = ()
    """The messages that cancelled all of a side's messages or, with another status, some of them."""
    change: ChangeState | None = None
    """The change to an agreed trade that one side requests, or that was just rejected."""
    calculation: Calculation | None = None
    """The figures under the agreed rules, if a side has asked for them or the rules report them."""
    requests: tuple[Source, ...] = ()
    """The messages that asked for the calculation."""
    problems: tuple[Problem, ...] = ()
    """Why a calculation that was due has failed."""
    deadline: Deadline | None = None
    """The deadline at which the trade is reported again, with its open funds. Absent for a new status."""
    alleged: Allegement | None = None
    """The notice to the side that has sent nothing, once that notice is due."""
    diagnosis: Diagnosis | None = None
    """Why the two sides differ."""
    unaffirmed: Diagnosis | None = None
    """Why the broker's figures were not affirmed automatically."""
    waiting: Waiting | None = None
    """Whose affirmation is missing although both sides agree."""
    allocated: Allocated | None = None
    """How much of the block trade is split by fund, while the rest is missing."""
    agreed: AgreedTrade | None = None
    """The agreed figures, if this result begins a revision of the trade. From matching/6 on."""
    agreed_late: bool | None = None
    """True if new rules, and no message, made the sides agree after the trade's last deadline. A firm may
    have instructed the trade by hand meanwhile. From matching/8 on."""
    joined: str | None = None
    """The trade that has taken over all funds of this one, which was agreed by affirmation alone. This one
    ends as `CANA`, and its messages stay in force in the other. From matching/9 on."""
    awaits_cancellation: str | None = None
    """An agreed trade that this one may rebook, and whose cancellation awaits consent. Both could settle, so
    a firm that instructs by itself should wait. From matching/9 on."""


AnyOutcome = Annotated[Receipt | Rejection | Result, Field(discriminator="kind")]
OUTCOME: TypeAdapter[AnyOutcome] = TypeAdapter(AnyOutcome)


def result_id(contract: str, position: int, subject: str) -> str:
    """Derive the id of the outcome of `contract` about `subject` for the entry at `position`."""
    text = f"yakujo result 1\n{contract}\n{position}\n{subject}"
    return hashlib.sha256(text.encode()).hexdigest()[:32]
