"""The inputs for classifying a break: the facts about an open trade, and who is viewing it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date, datetime
from enum import Enum, auto

from canonical.diagnosis.cause import Diagnosis
from canonical.message import Role
from canonical.problems import Problem
from canonical.result import Awaited, ChangeState, Difference, FundState, Partner, TradeStatus
from canonical.trade import BondTerms, Side
from node.pipeline.history.trade_outline import TradeOutline

OTHER = {Role.BROKER: Role.INVESTOR, Role.INVESTOR: Role.BROKER}


class MissingInput(Enum):
    """The input still missing from a trade that has no mismatch so far."""

    SPLIT = auto()  # the investor's allocations
    FIGURES = auto()  # the broker's figures of the funds
    WORD = auto()  # the investor's figures, or its affirmation
    OWN = auto()  # the investor's figures, which it must send before it sees the broker's


class UnreleasedReason(Enum):
    """The reason why a trade's last result has not been released to clients."""

    WAITS = auto()  # the counterparty's node has not attested it yet
    DISPUTED = auto()  # the nodes reached different results


@dataclass(frozen=True, slots=True)
class PartlyAcceptedFile:
    """A file of which only some trades were accepted. arrival: the id of its raw bytes.

    total: its number of trades. accepted: the number that were. named: the first of their references.
    """

    arrival: int
    name: str
    total: int
    accepted: int
    named: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class RejectionSummary:
    """A rejected message of the viewer, with its problems. called: the sender's name for it.

    key: identifies it in the work queue. file: the file that it came in, if other trades of it were accepted.
    is_response: it has no reference, and goes by that of the message which it answers.
    outlines: of its trades, as far as they could be read. file_key: identifies its file in the work queue.
    """

    called: str
    at: datetime
    problems: tuple[Problem, ...]
    key: str = ""
    reference: str = ""
    file: PartlyAcceptedFile | None = None
    file_name: str = ""
    is_response: bool = False
    outlines: tuple[TradeOutline, ...] = ()
    file_key: str = ""


@dataclass(frozen=True, slots=True)
class TariffCheck:
    """The sides of a break whose amounts depart from the tariff that is signed now, and those that follow it.

    A side that is in neither was not checked. is_outdated: the diagnosis rests on earlier charges.
    """

    is_outdated: bool = False
    departing: frozenset[Role] = frozenset()
    following: frozenset[Role] = frozenset()


@dataclass(frozen=True, slots=True)
class OpenTrade:
    """An open trade according to its released results. broker, investor: LEIs.

    security, english_security: its display names. senders: the sides that have sent something.
    block: the block's differences.
    funds: the unmatched funds. over: the sides whose allocations exceed their block. held: set if a result
    stays unreleased unusually long. refusal: the rejection of the viewer's last message. corrects: the
    viewer's earlier open messages that this one probably corrects. repeats: agreed ones that it repeats.
    """

    id: str
    broker: str
    investor: str
    side: Side
    security: str
    trade_date: date
    settlement_date: date
    since: datetime
    status: TradeStatus
    quantity: str | None = None
    price: str | None = None
    currency: str | None = None
    bond: BondTerms | None = None
    english_security: str | None = None
    senders: frozenset[Role] = frozenset(Role)
    references: Mapping[Role, tuple[str, ...]] = field(default_factory=dict)
    block: tuple[Difference, ...] = ()
    funds: tuple[FundState, ...] = ()
    diagnosis: Diagnosis | None = None
    unaffirmed: Diagnosis | None = None
    tariff: TariffCheck = TariffCheck()
    change: ChangeState | None = None
    awaits: Awaited | None = None
    lacks: frozenset[MissingInput] = frozenset()
    over: frozenset[Role] = frozenset()
    partner: Partner | None = None
    candidates: int = 0
    rejected_quantity: str | None = None  # of the funds that a side has rejected
    held: UnreleasedReason | None = None
    refusal: RejectionSummary | None = None
    corrects: tuple[str, ...] = ()
    repeats: tuple[str, ...] = ()
    overruled_by: tuple[str, ...] = ()  # references of the agreed trade that its firm has confirmed instead
    reopened_by: Role | None = None  # the side at whose request it, or its near match, is open again
    is_confirmed_alone: bool = False  # only the broker has sent it, with figures that the investor can see
    is_crowded: bool = False  # see node.pipeline.trade_view.pairing.find_crowded
    in_process: frozenset[Role] = frozenset()  # the sides whose next message the node may have already
    # The sides, or None for a third party, whose system has rejected a message to it, with its reason.
    undelivered: tuple[tuple[Role | None, str], ...] = ()
    contract: str | None = None  # the matching version of its last result


@dataclass(frozen=True, slots=True)
class BreakViewer:
    """The side from which breaks are viewed. names: institution names by LEI.

    corrects: the term for a correction in the viewer's own messages, such as 訂正; empty if there is none.
    """

    role: Role
    names: Mapping[str, str]
    corrects: str = ""

    def counterparty(self, trade: OpenTrade) -> str:
        """Return the LEI of the viewer's counterparty in a trade."""
        return trade.investor if self.role is Role.BROKER else trade.broker

    def name(self, lei: str) -> str:
        """Return an institution's name, or its LEI if it is unknown."""
        return self.names.get(lei, lei)
