"""Which fields are compared, and how, on each level. A field that a document leaves out must be equal."""

from functools import cached_property
from typing import ClassVar, LiteralString

from pydantic import model_validator

from canonical.problems import Rule, violation
from canonical.rules.clause import Clause
from canonical.rules.tolerance import EXACT, NOT_USED, TOLD, Code, Holder, Tolerance

BLOCK_FIELDS = (
    "side",
    "instrument",
    "trade_date",
    "settlement_date",
    "quantity",
    "price",
    "currency",
    "gross",
    "venue",
    "order_format",
)
FUND_FIELDS = (
    "side",
    "instrument",
    "trade_date",
    "settlement_date",
    "quantity",
    "price",
    "currency",
    "gross",
    "commission",
    "consumption_tax",
    "fees",
    "accrued",
    "net",
)
SETTLEMENT_FIELDS = (
    "settlement_place",
    "standing_instruction",
    "broker_agent",
    "broker_participant",
    "broker_account",
    "investor_agent",
    "investor_participant",
    "investor_account",
)
TOTAL_FIELDS = ("gross", "commission", "consumption_tax", "net")
NUMBERS = ("quantity", "price", "gross", "commission", "consumption_tax", "accrued", "net")
"""The fields that can match within tolerance in every version. Fees, a list, can from matching/8 on."""
_AMOUNT_CODES = (Code.EXCT, Code.PTOL, Code.PTMX, Code.MNMX, Code.NUFM)


class _Compared(Clause):
    """Tolerances by field, in the order in which differences are told."""

    @model_validator(mode="after")
    def _numbers_alone_deviate(self) -> "_Compared":
        for name in type(self).model_fields:
            tolerance: Tolerance = getattr(self, name)
            if tolerance.code is Code.TELL:
                if name not in SETTLEMENT_FIELDS:
                    text: LiteralString = "{name} must be matched: TELL is only for settlement details"
                    raise violation(Rule.NOT_ALLOWED, text, name=name)
            elif name == "quantity" and tolerance.by_currency:
                raise violation(Rule.NOT_ALLOWED, "a quantity has no currency: leave by_currency out")
            elif tolerance.allows_deviation and name not in (*NUMBERS, "fees"):
                text = "{name} is not a number: use EXCT, CPOP or NUFM"
                raise violation(Rule.NOT_ALLOWED, text, name=name)
        return self

    @cached_property
    def tolerances(self) -> dict[str, Tolerance]:
        """The tolerance of each field, in order."""
        return {name: getattr(self, name) for name in type(self).model_fields}

    @cached_property
    def asks_for_figures(self) -> bool:
        """Whether a field must be given, so that even equal sides may lack something."""
        return any(tolerance.code is Code.CPOP for tolerance in self.tolerances.values())

    @cached_property
    def is_used(self) -> bool:
        """Whether any field is looked at."""
        return any(tolerance.code is not Code.NUFM for tolerance in self.tolerances.values())

    @cached_property
    def rests_on_calculation(self) -> bool:
        """Whether the calculated figure of a field may hold."""
        tolerances = self.tolerances.values()
        return any(one.allows_deviation and one.holds is Holder.CALCULATION for one in tolerances)


class BlockCompared(_Compared):
    """The tolerance for each field of the block (BLOCK_FIELDS)."""

    side: Tolerance = EXACT
    instrument: Tolerance = EXACT
    trade_date: Tolerance = EXACT
    settlement_date: Tolerance = EXACT
    quantity: Tolerance = EXACT
    price: Tolerance = EXACT
    currency: Tolerance = EXACT
    gross: Tolerance = EXACT
    venue: Tolerance = EXACT
    order_format: Tolerance = EXACT


class FundCompared(_Compared):
    """The tolerance for each field of a fund (FUND_FIELDS)."""

    side: Tolerance = EXACT
    instrument: Tolerance = EXACT
    trade_date: Tolerance = EXACT
    settlement_date: Tolerance = EXACT
    quantity: Tolerance = EXACT
    price: Tolerance = EXACT
    currency: Tolerance = EXACT
    gross: Tolerance = EXACT
    commission: Tolerance = EXACT
    consumption_tax: Tolerance = EXACT
    fees: Tolerance = EXACT
    accrued: Tolerance = EXACT
    net: Tolerance = EXACT

    @model_validator(mode="after")
    def _one_holder(self) -> "FundCompared":
        money = (self.gross, self.commission, self.consumption_tax, self.fees, self.accrued, self.net)
        holders = dict.fromkeys(tolerance.holds for tolerance in money if tolerance.allows_deviation)
        if len(holders) > 1:
            text: LiteralString = "the amounts of a fund add up to its net: give them all the same `holds`"
            raise violation(Rule.NOT_ALLOWED, text)
        return self


class SettlementCompared(_Compared):
    """The tolerance for each settlement detail (SETTLEMENT_FIELDS).

    By default differences are only reported.
    """

    settlement_place: Tolerance = TOLD
    standing_instruction: Tolerance = TOLD
    broker_agent: Tolerance = TOLD
    broker_participant: Tolerance = TOLD
    broker_account: Tolerance = TOLD
    investor_agent: Tolerance = TOLD
    investor_participant: Tolerance = TOLD
    investor_account: Tolerance = TOLD


class _FundWithSettlement(SettlementCompared, FundCompared):
    """All that is compared of a fund, its money first."""


class TotalCompared(_Compared):
    """The tolerances for sums over all funds (TOTAL_FIELDS), which limit accumulated deviations."""

    gross: Tolerance = NOT_USED
    commission: Tolerance = NOT_USED
    consumption_tax: Tolerance = NOT_USED
    net: Tolerance = NOT_USED


class _ComparedIfStated(Clause):
    """Tolerances for fields of matching/5, which are compared where both sides state them."""

    @model_validator(mode="after")
    def _known_codes(self) -> "_ComparedIfStated":
        for name in type(self).model_fields:
            tolerance: Tolerance = getattr(self, name)
            codes = _AMOUNT_CODES if name == "settlement_amount" else (Code.EXCT, Code.TELL, Code.NUFM)
            if tolerance.code not in codes:
                text: LiteralString = "{name} accepts only one of {codes}"
                raise violation(Rule.NOT_ALLOWED, text, name=name, codes=", ".join(codes))
        return self

    @cached_property
    def tolerances(self) -> dict[str, Tolerance]:
        """The tolerance of each field, in order."""
        return {name: getattr(self, name) for name in type(self).model_fields}


class BondCompared(_ComparedIfStated):
    """The tolerances for a bond's terms. quantity_type: face amount or units.

    By default days accrued are only reported: the accrued interest itself decides.
    """

    quantity_type: Tolerance = EXACT
    factor: Tolerance = EXACT
    days_accrued: Tolerance = TOLD


class SecondCurrencyCompared(_ComparedIfStated):
    """The tolerances for a fund that settles in another currency, which itself must always be equal.

    The amount's limits are in that currency. By default rates are only reported: the amount decides.
    """

    settlement_amount: Tolerance = EXACT
    exchange_rate: Tolerance = TOLD


class Compare(Clause):
    """The tolerances on each level: block, fund, totals and settlement details.

    settlement: for each fund, from matching/3 on. None: the defaults of SettlementCompared.
    bond, second_currency: from matching/5 on. None: the defaults of their classes.
    fees_by_kind: a kind of fee that both sides name must be equal, as it always must before matching/8.
    """

    SINCE_MATCHING_5: ClassVar[tuple[str, ...]] = ("bond", "second_currency")
    SINCE_MATCHING_8: ClassVar[tuple[str, ...]] = ("fees_by_kind",)

    block: BlockCompared = BlockCompared()
    fund: FundCompared = FundCompared()
    total: TotalCompared = TotalCompared()
    settlement: SettlementCompared | None = None
    bond: BondCompared | None = None
    second_currency: SecondCurrencyCompared | None = None
    fees_by_kind: bool | None = None

    @model_validator(mode="after")
    def _amount_follows_net(self) -> "Compare":
        amount = self.second_currency.settlement_amount if self.second_currency is not None else EXACT
        if not amount.allows_deviation:
            return self
        text: LiteralString
        if amount.holds is Holder.CALCULATION:
            text = "the rules have no exchange rate: set `holds` of settlement_amount to broker or investor"
            raise violation(Rule.NOT_ALLOWED, text)
        if self.fund.net.allows_deviation and self.fund.net.holds is not amount.holds:
            text = "settlement_amount is converted from net: give both the same `holds`"
            raise violation(Rule.NOT_ALLOWED, text)
        return self

    @cached_property
    def with_settlement(self) -> "Compare":
        """These tolerances, with the settlement details added to the fields of a fund."""
        parts = (self.fund, self.settlement or SettlementCompared())
        fields = {name: tolerance for part in parts for name, tolerance in part.tolerances.items()}
        return self.model_copy(update={"fund": _FundWithSettlement(**fields)})
