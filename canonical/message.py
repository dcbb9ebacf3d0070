"""The canonical messages: one class per kind, joined in a discriminated union.

The table in docs/integrators/sequence.md shows who sends each kind, and when. `author` is the role that
may send it; None if either may.
"""

from datetime import date, time
from typing import Annotated, ClassVar, Literal, LiteralString

from pydantic import Field, TypeAdapter, model_validator

from canonical.amounts import Money, Quantity, plain
from canonical.as_stated import AsStated
from canonical.base import Canonical, Term
from canonical.identifiers import Code, FundAccount, Links, Party, Reference, Remarks
from canonical.problems import Rule, violation
from canonical.trade import (
    FUNDS_MAX,
    Allocations,
    BlockFigures,
    Funds,
    Settlement,
    Terms,
    assert_adds_up,
    assert_distinct,
)

CAPACITIES_MAX = 10


class Role(Term):
    """The two sides of a relationship."""

    BROKER = "broker"
    INVESTOR = "investor"


class Kind(Term):
    """The kind of a canonical message."""

    EXECUTION_NOTICE = "execution_notice"
    BLOCK_RESPONSE = "block_response"
    ALLOCATION_INSTRUCTION = "allocation_instruction"
    ALLOCATION_RESPONSE = "allocation_response"
    CONFIRMATION = "confirmation"
    INVESTOR_CALCULATION = "investor_calculation"
    AFFIRMATION = "affirmation"
    CANCELLATION = "cancellation"
    CHANGE_RESPONSE = "change_response"
    CALCULATION_REQUEST = "calculation_request"
    REMINDER = "reminder"
    TRUST_BANK_AFFIRMATION = "trust_bank_affirmation"


class Capacity(Term):
    """The capacity in which a broker trades (FIX 528)."""

    AGENCY = "agency"
    AGENT_FOR_MEMBER = "agent_for_member"
    INDIVIDUAL = "individual"
    PRINCIPAL = "principal"
    PROPRIETARY = "proprietary"
    RISKLESS_PRINCIPAL = "riskless_principal"


class CapacityShare(Canonical):
    """The part of a confirmed quantity that was traded in one capacity."""

    capacity: Capacity
    quantity: Quantity
    """How much the broker traded in this capacity."""


class BaseMessage(Canonical):
    """The fields common to all canonical messages."""

    author: ClassVar[Role | None] = None

    reference: Reference
    """The author's own reference. It is used only once for each kind of message and relationship."""
    broker: Party
    """The broker. On the ledger it always has its LEI."""
    investor: Party
    """The asset manager. On the ledger it always has its LEI."""
    replaces: Reference | None = None
    """The reference of the author's earlier message that this one replaces. All other canonical messages from
    the same client message are replaced with it."""
    links: Links = ()
    """References to the order, block or execution, by which the two sides' messages are paired."""
    remarks: Remarks | None = None
    """Free text, which may have line feeds."""


class ExecutionNotice(BaseMessage):
    """Step 1: the broker reports the executed block."""

    author = Role.BROKER
    kind: Literal[Kind.EXECUTION_NOTICE] = Kind.EXECUTION_NOTICE
    terms: Terms
    block: BlockFigures
    settlement: Settlement | None = None
    """The broker's settlement details and conditions for all funds. From matching/6 on."""
    as_stated: AsStated | None = None


class BlockResponse(BaseMessage):
    """Step 2: the investor accepts or rejects the block."""

    author = Role.INVESTOR
    kind: Literal[Kind.BLOCK_RESPONSE] = Kind.BLOCK_RESPONSE
    answers: Reference
    """The reference of the broker's execution notice."""
    agreed: bool
    """True accepts the block trade, and false rejects it."""


class AllocationInstruction(BaseMessage):
    """Step 3: the investor allocates the block to funds."""

    author = Role.INVESTOR
    kind: Literal[Kind.ALLOCATION_INSTRUCTION] = Kind.ALLOCATION_INSTRUCTION
    terms: Terms
    block: BlockFigures
    allocations: Allocations
    """The quantity of each fund."""
    as_stated: AsStated | None = None

    @model_validator(mode="after")
    def _whole(self) -> "AllocationInstruction":
        assert_distinct(self.allocations)
        assert_adds_up(self.block, self.allocations)
        return self


class AllocationResponse(BaseMessage):
    """Step 4: the broker accepts the allocation, or rejects it in full or for some funds."""

    author = Role.BROKER
    kind: Literal[Kind.ALLOCATION_RESPONSE] = Kind.ALLOCATION_RESPONSE
    answers: Reference
    """The reference of the asset manager's allocation."""
    agreed: bool
    """True accepts the allocation, and false rejects it."""
    refused_accounts: Annotated[tuple[FundAccount, ...], Field(max_length=FUNDS_MAX)] = ()
    """The funds whose allocation is rejected. A rejection without any is for all funds."""

    @model_validator(mode="after")
    def _refuses_or_agrees(self) -> "AllocationResponse":
        if self.agreed and self.refused_accounts:
            raise violation(
                Rule.NOT_ALLOWED,
                "the response both accepts the allocation and rejects funds: send one of the two",
            )
        return self


class _Figures(BaseMessage):
    """Amounts per fund."""

    terms: Terms
    block: BlockFigures | None = None
    """The block trade, to which the funds add up. A message about single funds, such as FIX AK, omits it."""
    funds: Funds
    """The amounts of each fund."""
    as_stated: AsStated | None = None

    @model_validator(mode="after")
    def _whole(self) -> "_Figures":
        assert_distinct(self.funds)
        if self.block is not None:
            assert_adds_up(self.block, self.funds)
        for fund in self.funds:
            expected = fund.net_of(self.terms.side)
            if expected is not None and fund.net.amount != expected:
                raise violation(
                    Rule.SUM,
                    "net of {code} is {net}, gross, commission, taxes and fees give {expected}: correct one",
                    code=fund.account.code,
                    net=plain(fund.net.amount),
                    expected=plain(expected),
                )
        return self


class Confirmation(_Figures):
    """Step 5: the broker's figures per fund."""

    author = Role.BROKER
    kind: Literal[Kind.CONFIRMATION] = Kind.CONFIRMATION
    capacities: (
        Annotated[tuple[CapacityShare, ...], Field(min_length=1, max_length=CAPACITIES_MAX)] | None
    ) = None
    """How much the broker traded in each capacity. Absent for a plain agency trade. From matching/3 on."""


class InvestorCalculation(_Figures):
    """Step 6: the investor's own figures per fund."""

    author = Role.INVESTOR
    kind: Literal[Kind.INVESTOR_CALCULATION] = Kind.INVESTOR_CALCULATION


class Affirmation(BaseMessage):
    """Step 7: the investor affirms or rejects the broker's figures, with the reason in the remarks."""

    author = Role.INVESTOR
    kind: Literal[Kind.AFFIRMATION] = Kind.AFFIRMATION
    answers: Reference
    """The reference of the broker's confirmation."""
    account: FundAccount | None = None
    """The one fund that is affirmed or rejected. Without it, the message is for all funds."""
    affirmed: bool
    """True affirms the figures, and false rejects them."""


class Cancellation(BaseMessage):
    """Step 8: cancels the author's messages of every kind that have the reference `cancels`."""

    kind: Literal[Kind.CANCELLATION] = Kind.CANCELLATION
    cancels: Reference
    """The reference of the author's message that is cancelled."""
    account: FundAccount | None = None
    """The one fund to cancel. Without it, all funds are cancelled. From matching/3 on."""
    cancels_earlier: bool | None = None
    """Applies if `cancels` is a pending amendment. If true, the message that it amends is cancelled too.
    Otherwise only the amendment is withdrawn. From matching/8 on."""


class ChangeResponse(BaseMessage):
    """Step 9: accepts or rejects a change that the counterparty requested after match agreed."""

    kind: Literal[Kind.CHANGE_RESPONSE] = Kind.CHANGE_RESPONSE
    answers: Reference
    """The reference of the counterparty's cancellation or replacement."""
    agreed: bool
    """True accepts the change. Accepting a replacement that has all figures makes them the author's own."""


class CalculationRequest(BaseMessage):
    """Step 10: requests a trade's figures by the agreed rules, or adopts them as the author's own."""

    kind: Literal[Kind.CALCULATION_REQUEST] = Kind.CALCULATION_REQUEST
    about: Reference
    """The reference of any message about the trade, of either side."""
    adopts: bool = False
    """Whether the author adopts the calculation as its own figures, or only asks for it."""
    net: Money | None = None
    """With `adopts`, the net amount of all funds that the author has seen. The request is rejected if the
    calculation gives another amount."""

    @model_validator(mode="after")
    def _seen_before_adopted(self) -> "CalculationRequest":
        if self.net is not None and not self.adopts:
            text: LiteralString = "a net amount is only allowed when adopting the calculation: leave it out"
            raise violation(Rule.NOT_ALLOWED, text)
        return self


class Rematch(Canonical):
    """The new rules that a reminder applies to open trades, from matching/8 on."""

    rules_position: Annotated[int, Field(ge=1, lt=2**63)]
    """The ledger position of the rules' last signature."""
    sent_at: Annotated[int, Field(ge=0, lt=2**37)] = 0
    """The sending node's clock, in seconds since 1970."""


class Reminder(BaseMessage):
    """Step 11: a deadline has passed, so open trades are reported again. Sent by a node, not a client."""

    kind: Literal[Kind.REMINDER] = Kind.REMINDER
    trade_date: date
    """The trade date whose open trades are reported."""
    deadline: time
    """The deadline that has passed, by the market's clock."""
    after: Annotated[str, Field(pattern=r"^([0-7]{16}[0-9a-f]{16})?$")] = ""
    """Where the previous reminder ended, since each covers a limited number of trades. Empty in the first."""
    market: Code | None = None
    """The market whose deadline has passed. Without it, the deadline is the network's. From matching/4 on."""
    rematch: Rematch | None = None
    """Set if no deadline has passed, but rules were signed. The open trades of all markets are then compared
    again, and `deadline` is not read. From matching/8 on."""


class TrustBankAffirmation(Affirmation):
    """Step 12: the investor's trust bank affirms or rejects the broker's figures, giving reasons in remarks.

    It adds to the investor's own affirmation and never replaces it.
    """

    kind: Literal[Kind.TRUST_BANK_AFFIRMATION] = Kind.TRUST_BANK_AFFIRMATION  # type: ignore[assignment] # its own
    parts: Annotated[tuple[Reference, ...], Field(min_length=1, max_length=FUNDS_MAX)] | None = None
    """The ids of the affirmed AgreedParts, if the broker gave its figures by consenting to a change or by
    adopting the calculation. Only a node sets it. From matching/6 on."""


NODE_KINDS = (Kind.REMINDER,)
"""The kinds that nodes submit for institutions: no format has them, and no client gets an answer."""


def part_reference(reference: str, number: int, of: int) -> str:
    """Build the reference of part `number`, from 1, for formats with one message per fund (FIX 664)."""
    return reference if of == 1 else f"{reference}/{number}"


def whole_reference(reference: str) -> tuple[str, int | None]:
    """Split a part's reference into the message's and the part number; None for a whole message."""
    whole, _, number = reference.rpartition("/")
    return (whole, int(number)) if whole and number.isdecimal() else (reference, None)


Message = Annotated[
    ExecutionNotice
    | BlockResponse
    | AllocationInstruction
    | AllocationResponse
    | Confirmation
    | InvestorCalculation
    | Affirmation
    | Cancellation
    | ChangeResponse
    | CalculationRequest
    | Reminder
    | TrustBankAffirmation,
    Field(discriminator="kind"),
]

MESSAGE: TypeAdapter[Message] = TypeAdapter(Message)

CLASSES: dict[Kind, type[BaseMessage]] = {
    Kind.EXECUTION_NOTICE: ExecutionNotice,
    Kind.BLOCK_RESPONSE: BlockResponse,
    Kind.ALLOCATION_INSTRUCTION: AllocationInstruction,
    Kind.ALLOCATION_RESPONSE: AllocationResponse,
    Kind.CONFIRMATION: Confirmation,
    Kind.INVESTOR_CALCULATION: InvestorCalculation,
    Kind.AFFIRMATION: Affirmation,
    Kind.CANCELLATION: Cancellation,
    Kind.CHANGE_RESPONSE: ChangeResponse,
    Kind.CALCULATION_REQUEST: CalculationRequest,
    Kind.REMINDER: Reminder,
    Kind.TRUST_BANK_AFFIRMATION: TrustBankAffirmation,
}
