"""Compares the two sides of a trade, and derives the statuses of its block, its parts and the whole."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Final, TypeVar

from canonical.agreed.record import AgreedTrade
from canonical.amounts import plain, total
from canonical.calculation.calculation import Calculation
from canonical.contracts.matching.engine.acceptance import derive_accepted_parts
from canonical.contracts.matching.engine.calculation import (
    build_calculated_parts,
    calculate_trade,
    find_calendar,
    find_part,
    is_left_to_calculation,
    iter_one_sided_terms,
    iter_unconfirmable,
)
from canonical.contracts.matching.engine.consistency import check_record
from canonical.contracts.matching.engine.context import REMAINDER
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import (
    compare_block,
    compare_fields,
    derive_status,
)
from canonical.contracts.matching.engine.figures import (
    CONDITIONS,
    PAID_AMOUNT,
    PAID_CURRENCY,
    STEP_OUT,
    fits_derived_price,
    format_block,
    get_net_currency,
    without_internals,
)
from canonical.contracts.matching.engine.order_formats import OrderFormats, with_order_format
from canonical.contracts.matching.engine.order_totals import list_order_sources
from canonical.contracts.matching.engine.part_comparison import compare_readings, read_part_rules
from canonical.contracts.matching.engine.parts import Part, PartPair, Parts, flatten, get_either
from canonical.contracts.matching.engine.record import build_record
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Reason
from canonical.contracts.matching.engine.storage import Response, Values, account_of
from canonical.contracts.matching.engine.trade import Position, Trade, get_stated_bond, pair_positions
from canonical.diagnosis import Sides, diagnose
from canonical.diagnosis.cause import Diagnosis
from canonical.diagnosis.sides import FundSides, MasterFacts
from canonical.identifiers import FundAccount
from canonical.message import Kind, Role
from canonical.problems import Problem
from canonical.result import BlockState, Difference, FundState, Status, TradeStatus, Waiting
from canonical.rules import Resolution, Rules
from canonical.rules.compared import NUMBERS, TOTAL_FIELDS
from canonical.rules.tolerance import Code, Tolerance
from canonical.source import Source
from canonical.trade import OrderFormat

BREAKS: Final = (TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED)
_NONE: Final[tuple[Difference, ...]] = ()


@dataclass(slots=True)
class Comparison:
    """The finding on a trade, with the fields of a `Result`. record: set if the two sides agree."""

    status: TradeStatus
    block: BlockState
    funds: tuple[FundState, ...] = ()
    record: AgreedTrade | None = None
    calculation: Calculation | None = None
    problems: tuple[Problem, ...] = ()
    diagnosis: Diagnosis | None = None
    unaffirmed: Diagnosis | None = None
    waiting: Waiting | None = None

    @property
    def breaks(self) -> set[tuple[FundAccount | None, Difference]]:
        """The differences that prevent agreement, each with its fund."""
        levels = ((None, self.block.differences), *((one.account, one.differences) for one in self.funds))
        return {(account, one) for account, differences in levels for one in differences if not one.within}


def compare_trade(trade: Trade) -> Comparison:
    """Compare a trade, apart from the trust bank's affirmations."""
    if is_unanswered(trade.sides):
        return Comparison(
            TradeStatus.UNMATCHED, BlockState(status=Status.UNMATCHED, sources=trade.sides[0].sources)
        )
    return _Comparer(trade).compare()


def is_unanswered(sides: Sequence[TradeSide]) -> bool:
    """Return whether the counterparty has neither a side of its own nor a response."""
    return len(sides) == 1 and all(
        one.source.kind is Kind.TRUST_BANK_AFFIRMATION for one in sides[0].responses
    )


def uses_calculation(rules: Rules) -> bool:
    """Return whether the shared calculation takes part in a comparison."""
    agreeing, compare = rules.agreeing, rules.compare
    may_hold = any(one.rests_on_calculation for one in (compare.block, compare.fund, compare.total))
    return bool(may_hold or agreeing.auto_affirm or agreeing.confirm_by_calculation)


class _Comparer:
    """One comparison. broker: its position, with the parts that the calculation or an acceptance gives."""

    def __init__(self, trade: Trade) -> None:
        self.trade, self.rules = trade, trade.rules
        self.broker, self.investor = trade.broker, trade.investor
        self.calculation: Calculation | None = None
        self.calculated: Parts = {}
        self.formats, self.part_rules = OrderFormats(trade), read_part_rules(trade)
        self.problems: tuple[Problem, ...] = ()
        compare = self.rules.compare
        self.unaffirmable: tuple[Problem, ...] = ()
        if uses_calculation(self.rules):
            self._calculate()
        if accepted := derive_accepted_parts(trade):
            parts = accepted | self.broker.parts
            self.broker = replace(self.broker, parts=parts, quantity=self.investor.quantity)
        # Equal lines match without a closer look, unless a value is required or may stand in another message.
        self.trusts_equal_lines = not (
            compare.with_settlement.fund.asks_for_figures
            or self.formats.of_blocks is None
            or any(map(trade.states, (PAID_CURRENCY, CONDITIONS, STEP_OUT)))
        )

    def _calculate(self) -> None:
        found = calculate_trade(self.trade)
        if not isinstance(found, Calculation):
            self.problems = found
            return
        self.calculation, self.calculated = found, build_calculated_parts(found, self.trade.sides[0])
        broker, investor = self.broker, self.investor
        if self.rules.agreeing.auto_affirm and not investor.has_amounts:
            self.unaffirmable = tuple(iter_one_sided_terms(self.trade, found, investor))
        is_allocated = investor.is_complete and not investor.is_overallocated
        if is_allocated and is_left_to_calculation(self.trade):
            self.problems = tuple(iter_unconfirmable(self.trade, found))
            if not self.problems:
                notices = tuple(one.source for one in self.trade.sides[0].headers if one.block)
                parts = {
                    account: [one._replace(sources=notices) for one in own]
                    for account, own in self.calculated.items()
                }
                self.broker = replace(broker, parts=parts | broker.parts, quantity=investor.quantity)

    def compare(self) -> Comparison:
        """Compare parts and block, check what they would agree, and explain any break."""
        trade, pairs = self.trade, pair_positions(self.broker, self.investor)
        funds = (*map(self._compare_pair, pairs), *map(_compare_stepped_out, trade.stepped_out))
        block = self._compare_blocks(funds)
        found = Comparison(self._derive_status(block, funds), block, funds, problems=self.problems)
        is_derived = self.broker is not trade.broker and not trade.broker.parts
        if is_derived and self.rules.agreeing.confirm_by_calculation:
            found.calculation = self.calculation
        if found.status is TradeStatus.MATCH_AGREED:
            self._agree(found, pairs)
        else:
            found.problems += self.unaffirmable
        if self.calculation is not None and any(one.unaffirmed for one in funds):
            parts = build_calculated_parts(self.calculation, trade.sides[-1])
            found.unaffirmed = self._diagnose(replace(self.investor, parts=parts))
        if found.status in BREAKS:
            found.diagnosis = self._diagnose(self.investor)
            if self.rules.agreeing.resolve is Resolution.PROPOSE:
                proposal = self.calculation or calculate_trade(trade)
                if isinstance(proposal, Calculation):
                    found.calculation = proposal
                else:
                    found.problems = proposal
        return found

    def _compare_pair(self, pair: PartPair) -> FundState:
        ours, theirs = pair
        if ours is None or theirs is None:
            return self._compare_lone(pair)
        if self._is_identical(ours, theirs):
            return _build_state(pair, Status.MATCHED)
        calculated = find_part(self.calculated, ours.account, ours.price) if self.calculated else None
        figures = calculated.figures if calculated is not None else None
        broker, investor = self.trade.describe_part(ours), self.trade.describe_part(theirs)
        found = (
            *compare_readings(self.part_rules, ours.account, broker, investor, figures),
            *self.formats.compare_part(pair),
            *_iter_rejections(pair),
        )
        if ours.statement is None:
            found = tuple(
                _mark(one, Role.BROKER) if one.field in (*NUMBERS, "fees") else one for one in found
            )
        is_confirmed, unaffirmed = theirs.has_amounts or ours.is_affirmed, _NONE
        if not is_confirmed and self.rules.agreeing.auto_affirm and figures and ours.response is None:
            breaks = self._iter_unaffirmed(ours.account, broker.values, figures.values)
            unaffirmed = tuple(_mark(one, Role.INVESTOR) for one in breaks)
            is_confirmed = not unaffirmed and not self.unaffirmable
        return _build_state(pair, derive_status(found, is_confirmed=is_confirmed), found, unaffirmed)

    def _is_identical(self, ours: Part, theirs: Part) -> bool:
        if ours.statement is None or theirs.statement is None or ours.response or theirs.response:
            return False
        return (
            self.trusts_equal_lines
            and ours.figures == theirs.figures
            and self.trade.read_terms(ours.statement) == self.trade.read_terms(theirs.statement)
        )

    def _compare_lone(self, pair: PartPair) -> FundState:
        """Assess a part of one side. It is a break once the other side has named all its funds."""
        ours, code = pair[0], account_of(get_either(pair).account).code
        other, found = self.investor if ours else self.broker, tuple(_iter_rejections(pair))
        sources: tuple[Source, ...] = ()
        if other.side is not None and other.is_complete:
            found = (
                Difference(field="account", broker=code if ours else "", investor="" if ours else code),
                *found,
            )
            sources = tuple(one.source for one in other.side.headers if one.funds)
        status = derive_status(found, is_confirmed=ours is not None and ours.is_affirmed)
        state = _build_state(pair, status, found)
        return state.model_copy(update={"sources": state.sources + sources}) if sources else state

    def _iter_unaffirmed(self, account: str, broker: Values, calculated: Values) -> Iterator[Difference]:
        """Yield the broker's figures that the rules cannot affirm for the investor."""
        names = without_internals(calculated)
        yield from self.part_rules.find_breaks(account, (broker, calculated), names)
        ours, theirs = (one.block["price"] if one.block else None for one in (self.broker, self.investor))
        if ours and theirs and ours != theirs and not self.rules.compare.block.price.compares:
            yield Difference(field="price", broker=ours, investor=theirs)
        bond = get_stated_bond(self.investor.side)
        if broker.get("factor", "1") not in ("1", str(bond and bond.factor)):
            yield Difference(field="factor", broker=broker["factor"], investor="")
        if PAID_AMOUNT in broker:
            yield Difference(field=PAID_AMOUNT, broker=broker[PAID_AMOUNT], investor="")

    def _compare_blocks(self, funds: tuple[FundState, ...]) -> BlockState:
        """Derive the block's state from both sides' blocks, and the investor's response to the broker's."""
        broker, investor = self.broker, self.investor
        ours, theirs = self.trade.read_block(broker), self.trade.read_block(investor)
        response = _find_block_response(broker.side)
        found: tuple[Difference, ...] = ()
        # A rejection is a break, whatever the figures are.
        if response is not None and not response.agreed:
            found = (Difference(field="response", broker="", investor=response.reason),)
        elif ours is not None and theirs is not None:
            found = self._compare_block_values(ours, theirs)

        # The investor answers the broker's block with its own, with a response, or by affirming all funds.
        is_affirmed = (
            investor.side is None and broker.is_complete and all(fund.status.is_matched for fund in funds)
        )
        is_answered = theirs or response or is_affirmed
        status = derive_status(found, is_confirmed=bool(ours and is_answered))
        # An excess of funds leaves the block's status alone: it disqualifies the trade instead.
        if broker.is_overallocated or investor.is_overallocated:
            totals = [plain(party.quantity) if party.parts else "" for party in (broker, investor)]
            found += (Difference(field="funds_quantity", broker=totals[0], investor=totals[1]),)
        return BlockState(
            status=status, differences=found, sources=self._list_block_sources(status, response)
        )

    def _compare_block_values(self, ours: Values, theirs: Values) -> tuple[Difference, ...]:
        """Compare the broker's block with the investor's, and then the totals of their funds."""
        # A price that was derived from amounts equals any other that gives those amounts.
        if ours["price"] != theirs["price"]:
            if self._fits_derived(self.broker, ours, theirs) or self._fits_derived(
                self.investor, theirs, ours
            ):
                theirs = theirs | {"price": ours["price"]}
            elif self._is_affirmed_rounding(ours, theirs):
                # The investor's gross amount is that of its own price.
                theirs = {name: one for name, one in theirs.items() if name != "gross"}
                theirs["price"] = ours["price"]
        calculated = format_block(self.calculation.block) if self.calculation else {}
        found = list(compare_block(ours, theirs, self.rules, calculated))
        if (widened := self._widen_gross_tolerance()) is not None:
            found = [difference for difference in found if difference.field != "gross"]
            found += compare_fields({"gross": widened}, ours, theirs, calculated)
        # Parts may have their own order formats, so the blocks' terms alone do not decide.
        if self.formats.is_used:
            found = [difference for difference in found if difference.field != "order_format"]
            found += self.formats.compare_blocks()
        return (*found, *self._compare_totals())

    def _widen_gross_tolerance(self) -> Tolerance | None:
        """Return the sum of the funds' limits for the block's gross amount; None if its own limit applies."""
        compare, investor = self.rules.compare, self.investor
        tolerance, count = compare.block.gross, len(investor.parts)
        if not self.trade.book.has(Feature.LIMITS_BY_FUND) or count <= 1:
            return None
        # The firms have signed a limit of the block's own, or one that grows with the amount anyway.
        if tolerance != compare.fund.gross or tolerance.code is not Code.MNMX:
            return None
        # Without the investor's amounts, no fund is compared, and only the block's limit bounds the money.
        if not (investor.is_complete and investor.has_amounts):
            return None
        limits = {name: total([limit] * count) for name, limit in tolerance.limits.items()}
        return tolerance.model_copy(update=limits)

    def _list_block_sources(self, status: Status, response: Response | None) -> tuple[Source, ...]:
        """List the messages that the block's state answers: those with a block, or else all statements."""
        headers = [header for side in self.trade.sides for header in side.headers]
        with_block = [header for header in headers if header.block]
        sources = [header.source for header in with_block or headers]
        # The broker has sent no block, so it learns of a break through its confirmations.
        if self.broker.is_implied and not status.is_matched:
            sources = [*self.trade.sides[0].sources, *sources]
        sources += _list_consents(self.trade)
        if response is not None:
            sources.append(response.source)
        return tuple(sources)

    def _fits_derived(self, position: Position, block: Values, other: Values) -> bool:
        """Return whether a block's price is that of some parts, each of which `fits_derived_price`."""
        lines = map(self.trade.read_part, flatten(position.parts))
        own = [one for one in lines if one.get("price") == block["price"]]
        return bool(own) and all(fits_derived_price(one, other["price"]) for one in own)

    def _is_affirmed_rounding(self, ours: Values, theirs: Values) -> bool:
        """Return whether the investor has affirmed all funds, at a price that is its own average rounded."""
        book, side, parts = self.trade.book, self.trade.sides[0], flatten(self.broker.parts)
        if not (book.has(Feature.EQUAL_BOOKS) and parts and all(one.is_affirmed for one in parts)):
            return False
        confirmed = side.find_fund_price() or {}  # only the confirmations may state the decimals
        booked = confirmed | ours if confirmed.get("price") == ours["price"] else ours
        return book.fits_average(side.terms, theirs, booked, side)

    def _compare_totals(self) -> Iterator[Difference]:
        """Compare the sums over all funds, which limit how far tolerated differences add up."""
        compared, both = self.rules.compare.total, (self.broker, self.investor)
        if compared.is_used and all(
            one.is_complete and not one.is_overallocated and one.has_amounts for one in both
        ):
            tolerances = {f"total_{name}": one for name, one in compared.tolerances.items()}
            yield from compare_fields(
                tolerances, *map(_sum_amounts, (self.broker.parts, self.investor.parts, self.calculated))
            )

    def _derive_status(self, block: BlockState, funds: tuple[FundState, ...]) -> TradeStatus:
        statuses = {block.status, *[one.status for one in funds]}
        if block.status is not Status.MISMATCHED and (
            self.broker.is_overallocated or self.investor.is_overallocated
        ):
            return TradeStatus.DISQUALIFIED
        if Status.MISMATCHED in statuses:
            return TradeStatus.MISMATCHED
        is_complete = self.broker.is_complete and (self.investor.side is None or self.investor.is_complete)
        return (
            TradeStatus.MATCH_AGREED
            if is_complete and Status.UNMATCHED not in statuses
            else TradeStatus.PENDING
        )

    def _agree(self, found: Comparison, pairs: list[PartPair]) -> None:
        """Build the record of matching sides. If it is not one consistent trade, make that a break."""
        record = build_record(self.trade, found.block, zip(pairs, found.funds, strict=False), self.calculated)
        of_block, of_parts = check_record(self.trade, record)
        if of_block or any(of_parts):
            found.status, found.block = TradeStatus.MISMATCHED, add_breaks(found.block, of_block)
            found.funds = (*map(add_breaks, found.funds, of_parts), *found.funds[len(of_parts) :])
            return
        sources = list_order_sources(self.trade)
        found.record = record.model_copy(update={"order_sources": sources}) if sources else record
        kinds = {one.source.kind for side in self.trade.sides for one in side.headers if one.funds}
        if Kind.CALCULATION_REQUEST in kinds and not kinds & {Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION}:
            adopted = self.calculation or calculate_trade(self.trade)  # no message shows these amounts
            nets = {(one.figures.account, one.figures.net) for one in record.parts}
            if isinstance(adopted, Calculation) and nets == {(one.account, one.net) for one in adopted.funds}:
                found.calculation = adopted

    def _diagnose(self, investor: Position) -> Diagnosis | None:
        trade = self.trade
        if len(trade.sides) == 1:
            return None
        funds = tuple(
            FundSides(
                account_of(get_either(pair).account).code,
                *self._add_formats([one and trade.read_part(one) for one in pair], self.formats.read(pair)),
            )
            for pair in pair_positions(self.broker, investor)
        )
        blocks = self._add_formats(
            [trade.read_block(self.broker), trade.read_block(investor)],
            self.formats.of_blocks or (None, None),
        )
        master = MasterFacts(trade.security, trade.context.entry.calendars)
        sides = Sides(*blocks, funds, self.rules, REMAINDER, find_calendar(trade), master=master)
        keeps_cents = trade.book.has(Feature.WHOLE_CENTS)
        return diagnose(replace(sides, has_part_formats=self.formats.is_used, keeps_cents=keeps_cents))

    def _add_formats(
        self, stated: list[Values | None], formats: tuple[OrderFormat | None, OrderFormat | None]
    ) -> tuple[Values | None, Values | None]:
        """Give each party's values its own order format, or else the counterparty's."""
        (ours, theirs), (broker, investor) = stated, formats
        if not self.formats.is_used:
            return ours, theirs
        return ours and with_order_format(ours, broker or investor), theirs and with_order_format(
            theirs, investor or broker
        )


def _find_block_response(broker: TradeSide | None) -> Response | None:
    """Find the latest response to a broker's block, which names no lines."""
    if broker is None:
        return None
    return next((response for response in reversed(broker.responses) if not response.lines), None)


def _list_consents(trade: Trade) -> list[Source]:
    """List the consents by which a party's block applies with other terms or another price."""
    adjustments = (each for side in trade.sides for one in side.statements for each in one.adjustments)
    return list({one.by: None for one in adjustments if one.reason is Reason.CONSENTED})


def _compare_stepped_out(pair: PartPair) -> FundState:
    ours, theirs = pair
    state = _build_state(pair, Status.MATCHED)
    if ours is None or theirs is None or ours.figures.quantity == theirs.figures.quantity:
        return state
    return add_breaks(
        state, (Difference(field="quantity", broker=ours.figures.quantity, investor=theirs.figures.quantity),)
    )


_STATE: Final = FundState(account=FundAccount(code="-"), status=Status.MATCHED)


def _build_state(
    pair: PartPair,
    status: Status,
    differences: tuple[Difference, ...] = (),
    unaffirmed: tuple[Difference, ...] = (),
) -> FundState:
    ours, theirs = pair
    fields = {
        "account": account_of(get_either(pair).account),
        "status": status,
        "differences": differences,
        "unaffirmed": unaffirmed,
        "sources": (ours.sources if ours else ()) + (theirs.sources if theirs else ()),
        "broker_reference": ours and ours.reference,
        "investor_reference": theirs and theirs.reference,
    }
    return _STATE.model_copy(update=fields)  # each value has been validated


def _iter_rejections(pair: PartPair) -> Iterator[Difference]:
    ours, theirs = pair
    if ours is not None and ours.response is not None and not ours.response.agreed:
        yield Difference(field="affirmation", broker="", investor=ours.response.reason)
    if theirs is not None and theirs.response is not None and not theirs.response.agreed:
        yield Difference(field="response", broker=theirs.response.reason, investor="")


def _mark(difference: Difference, role: Role) -> Difference:
    return difference.model_copy(update={"calculated_for": role})


def _sum_amounts(parts: Parts) -> Values:
    """Total each amount that all parts state, if they are in one currency."""
    lines = [part.figures.values for part in flatten(parts)]
    currencies = sorted({get_net_currency(one) for one in lines})
    if len(currencies) != 1:
        return {}
    suffix = "" if currencies[0] == lines[0]["currency"] else f" {currencies[0]}"
    return {
        f"total_{name}": plain(total(Decimal(one[name].partition(" ")[0]) for one in lines)) + suffix
        for name in TOTAL_FIELDS
        if all(name in one for one in lines)
    }


State = TypeVar("State", BlockState, FundState)


def add_breaks(state: State, breaks: tuple[Difference, ...]) -> State:
    """Return the state of a block or a part with more breaks, if there are any."""
    if not breaks:
        return state
    return state.model_copy(update={"status": Status.MISMATCHED, "differences": state.differences + breaks})
