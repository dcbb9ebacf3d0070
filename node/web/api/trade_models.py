"""The API's models for trades: a paged list, and one trade with all its figures."""

from collections.abc import Set as AbstractSet
from typing import Annotated, NamedTuple

from pydantic import BaseModel, ConfigDict, Field

from canonical.agreed.record import AgreedTrade
from canonical.amounts import Money, Quantity
from canonical.calculation.calculation import Calculation
from canonical.identifiers import FundAccount, Lei
from canonical.problems import Problem
from canonical.result import (
    Awaited,
    ChangeState,
    Difference,
    FundState,
    Partner,
    Result,
    Status,
    TradeStatus,
)
from canonical.settlement.identifiers import Uti, uti_of
from canonical.trade import Allocation, BlockFigures, FundFigures, Terms
from node.core.base.output_model import OutputModel
from node.pipeline.trade_view.listing import NO_POSITION
from node.pipeline.trade_view.statements import SaidOfTrade
from node.reporting.breaks.base.models import FirmOutcome, SettlementState
from node.reporting.inspection.released_state import ReleasedState
from node.reporting.inspection.trades import TradeRow
from node.web.api.parameters import Day
from node.workflow.audit_trail.guests import GuestSource

TRADES_MAX = 100


class TradeListQuery(BaseModel):
    """The parameters of /v1/trades. before: the previous page's `next`. status: the released one.

    limit: approximate, because trades at one ledger position stay together.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    trade_date: Day | None = None
    counterparty: Lei | None = None
    status: TradeStatus | None = None
    before: Annotated[int, Field(ge=0, lt=NO_POSITION)] | None = None
    limit: int = Field(default=50, ge=1, le=TRADES_MAX)


class ListedTrade(TradeRow):
    """A trade in a list.

    broker_lei, investor_lei: the two sides. finality: final, or provisional while the counterparty's node has
    not confirmed the result. awaited: whether a later result still waits for that node.
    settlement: the state of your instructions; none if there are none, and for a third party.
    """

    broker_lei: Lei
    investor_lei: Lei
    finality: str
    awaited: bool
    settlement: SettlementState | None = None


class TradePage(OutputModel):
    """A page of trades, the latest first. next: the `before` of the next page; none on the last.

    A page can have fewer trades than asked for, or none, although more pages follow.
    """

    trades: tuple[ListedTrade, ...]
    next: int | None


class FundShown(OutputModel):
    """The state of a fund. A difference has its cause in English and Japanese, if that is known.

    unaffirmed: the broker's figures that the rules could not reproduce, so the fund was not affirmed.
    awaits: whose word alone is missing, where both sides agree on the fund.
    uti: the unique trade identifier, the same for all parties. There is none until the trade has both sides.
    """

    account: FundAccount
    status: Status
    broker_reference: str | None
    investor_reference: str | None
    differences: tuple[Difference, ...]
    unaffirmed: tuple[Difference, ...] = ()
    awaits: Awaited | None = None
    uti: Uti | None = None


class AgreedAllocation(OutputModel):
    """One fund's agreed totals. parts: its figures, once for each price.

    net: in the trade's currency. paid: the amount that settles; none if only its currency is stated.
    """

    account: FundAccount
    terms: Terms
    quantity: Quantity
    net: Money
    paid: Money | None
    parts: tuple[FundFigures, ...]


class Agreement(OutputModel):
    """The figures on which both sides agree, and from which custodians are instructed.

    revision: the ledger position that agreed them. block: none for a third party that holds only some funds.
    stepped_out: the allocations that another broker confirms and settles.
    """

    revision: int
    block: BlockFigures | None
    funds: tuple[AgreedAllocation, ...]
    stepped_out: tuple[Allocation, ...] = ()


class TradeShown(OutputModel):
    """One trade. also: ids of other trades with the same reference.

    broker_said, investor_said: the figures of both sides, message by message. block_differences, funds: how
    they compare. calculation: the figures by the agreed rules, step by step, if the nodes have sent them.
    problems: why there is no calculation. candidates: trades that fit equally well.
    partner: where the other side has no message about it, the trade that was probably meant.
    agreed: the figures that settle, also while a change request or the trust bank's affirmation is pending.
    outcome: who acts next and by when, and what is live at your custodians; none for a third party.
    guest_side: only if one party is a guest: who sent its messages.
    """

    trade: ListedTrade
    terms: Terms | None
    broker_said: tuple[SaidOfTrade, ...]
    investor_said: tuple[SaidOfTrade, ...]
    block_differences: tuple[Difference, ...]
    funds: tuple[FundShown, ...]
    calculation: Calculation | None
    problems: tuple[Problem, ...]
    change: ChangeState | None
    candidates: tuple[str, ...]
    also: tuple[str, ...]
    partner: Partner | None = None
    agreed: Agreement | None = None
    outcome: FirmOutcome | None = None
    guest_side: tuple[GuestSource, ...] | None = None


class FundDetails(NamedTuple):
    """A trade's status, its broker's LEI, and those fields of TradeShown that have its figures."""

    status: TradeStatus
    broker: str
    broker_said: tuple[SaidOfTrade, ...]
    investor_said: tuple[SaidOfTrade, ...]
    funds: tuple[FundShown, ...]
    agreed: Agreement | None


def build_agreement(agreed: AgreedTrade | None, held: AbstractSet[str] = frozenset()) -> Agreement | None:
    """Present a trade's record. held: the account codes that the reader may see; empty for all."""
    if agreed is None:
        return None
    funds = tuple(
        AgreedAllocation(
            account=fund.account,
            terms=fund.terms,
            quantity=fund.quantity,
            net=fund.net,
            paid=fund.paid if fund.settlement_currency in (None, fund.paid.currency) else None,
            parts=tuple(part.figures for part in fund.parts),
        )
        for fund in agreed.funds
        if not held or fund.account.code in held
    )
    stepped_out = tuple(one for one in agreed.stepped_out or () if not held or one.account.code in held)
    if not funds and not stepped_out:
        return None
    sees_all = len(funds) == len(agreed.funds) and stepped_out == (agreed.stepped_out or ())
    return Agreement(
        revision=agreed.position,
        block=agreed.block if sees_all else None,
        funds=funds,
        stepped_out=stepped_out,
    )


def list_fund_states(state: ReleasedState, network: str) -> tuple[FundShown, ...]:
    """List the states of a trade's funds from its released results. network: its id, for UTIs."""
    return tuple(_shown(fund, state.last, network) for several in state.funds.values() for fund in several)


def _shown(fund: FundState, last: Result | None, network: str) -> FundShown:
    uti = uti_of(last, fund.account, network) if last is not None else None
    return FundShown.model_validate({**fund.model_dump(exclude={"sources"}), "uti": uti})
