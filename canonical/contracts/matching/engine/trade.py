"""Derives a trade from both sides' statements: each side's block and parts, as they are compared."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import plain, total
from canonical.conditions import overlay_conditions
from canonical.contracts.matching.engine.book import Book, list_mentions
from canonical.contracts.matching.engine.booking import (
    read_booked_block,
    read_booked_terms,
    read_combined_block,
)
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.executions import sum_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import (
    CHAINS,
    CONDITIONS,
    PAID_CURRENCY,
    STEP_OUT,
    format_settlement,
    format_terms,
    get_net_currency,
    parse_conditions,
)
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.parts import (
    Part,
    PartPair,
    Parts,
    align_parts,
    derive_parts,
    flatten,
    sum_quantities,
)
from canonical.contracts.matching.engine.running_totals import awaits_funds
from canonical.contracts.matching.engine.side import TradeSide, resize_block
from canonical.contracts.matching.engine.single_funds import allocates_singly, sends_singly
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import (
    AgreedSecurity,
    Figures,
    Values,
    pack_figures,
    security_key,
)
from canonical.encoding import canonical_bytes
from canonical.message import Kind, Role
from canonical.result import Allocated
from canonical.rules.compared import SETTLEMENT_FIELDS
from canonical.security import SecurityTerms
from canonical.trade import BondTerms, Terms


@dataclass(slots=True)
class Position:
    """One party's view of the trade. side: None if it has stated nothing.

    block: stated, or implied by its funds. quantity: of all its parts, with those that are stepped out.
    is_implied: the broker states no block, and its confirmations fill the investor's.
    """

    side: TradeSide | None
    block: Values | None
    parts: Parts
    quantity: Decimal
    is_implied: bool = False

    @property
    def is_complete(self) -> bool:
        """Whether its funds fill its block."""
        return self.block is not None and self.quantity >= Decimal(self.block["quantity"])

    @property
    def is_overallocated(self) -> bool:
        """Whether its funds exceed its block."""
        return self.block is not None and self.quantity > Decimal(self.block["quantity"])

    @property
    def has_amounts(self) -> bool:
        """Whether it has funds, and amounts for all of them."""
        return bool(self.parts) and all(part.has_amounts for part in flatten(self.parts))


class PartReading(NamedTuple):
    """The sources of one party's values for a part, in a form that can be a cache's key.

    general: the broker's notices, or the investor's allocation. needs_paid_currency: another line states one.
    """

    terms: Figures
    figures: Figures
    general: Figures | None
    needs_paid_currency: bool

    @property
    def values(self) -> Values:
        """The terms, figures, settlement details and conditions, by name."""
        own = self.figures.values
        values = self.terms.values | own
        if self.general is not None:
            general, is_detailed = self.general.values, any(name in own for name in SETTLEMENT_FIELDS)
            inherited = (PAID_CURRENCY, STEP_OUT, *(() if is_detailed else (CHAINS, *SETTLEMENT_FIELDS)))
            values = {name: general[name] for name in inherited if name in general} | values
            if conditions := overlay_conditions(parse_conditions(general), parse_conditions(own)):
                values[CONDITIONS] = canonical_bytes(conditions).decode()
        if self.needs_paid_currency:
            values.setdefault(PAID_CURRENCY, get_net_currency(values))
        return values


class Trade:
    """One or two sides with their rules and master data.

    sides: the broker's first. terms: the first side's, with the bond terms that either side states.
    stepped_out: the parts that another broker settles. allocated: set while more of the investor's funds may
    follow. notice_details: the settlement details and conditions in the broker's notices.
    rules_position: set if rules were signed after the trade's agreement, which then keeps the earlier ones.
    """

    def __init__(
        self, book: Book, context: Context, *sides: TradeSide, by_present_rules: bool = False
    ) -> None:
        self.book, self.context, self.id = book, context, book.get_trade_id(sides[0])
        self.sides = sides if sides[0].role is Role.BROKER else sides[::-1]
        by_role = {side.role: side for side in sides}
        self.broker = _read_position(by_role.get(Role.BROKER))
        self.investor = _read_position(by_role.get(Role.INVESTOR))
        self._names = {
            name for names in {line.figures.names for side in sides for line in side.lines} for name in names
        }
        self.stepped_out = self._step_out() if STEP_OUT in self._names else []
        self.allocated = self._align_blocks()
        self.security = find_security(book, context, self.sides)
        self.terms = merge_terms(self.sides, self.security)
        figures = self.broker.block or self.investor.block or sides[0].lines[0].figures.values
        self.rules_position = None if by_present_rules else book.find_rules_position(self.sides[0])
        self.rules = context.get_rules(self.terms.trade_date, figures["currency"], self.rules_position)
        self._formatted: dict[Statement | TradeSide, Values] = {}
        self._last_terms: dict[Role, tuple[Terms, Figures]] = {}
        self._bonds = {side.role: get_stated_bond(side) for side in sides}
        stated = (one.settlement for one in self.sides[0].statements if one.settlement)
        self.notice_details = {
            name: value for one in stated for name, value in format_settlement(one).items()
        }
        self._notice_details = pack_figures(self.notice_details) if self.notice_details else None
        # While the calculation confirms for the broker, an execution report is all that binds the broker.
        if self.broker.side and (self.broker.is_complete or not self.rules.agreeing.confirm_by_calculation):
            self._read_as_booked(self.broker.side)
        elif (side := self.broker.side) is not None:
            self.broker.block = read_combined_block(book, side, self.broker.block, self.investor.block)

    def _read_as_booked(self, side: TradeSide) -> None:
        """Let the booked price and venue stand for those of the broker's execution reports."""
        self.broker.block = read_booked_block(self.book, side, self.broker.block, self.investor.block)
        if (venue := read_booked_terms(self.book, side, self.investor.side).venue) != side.terms.venue:
            self.terms = self.terms.model_copy(update={"venue": venue})
            self.read_terms(side)["venue"] = str(venue)

    def states(self, name: str) -> bool:
        """Return whether any line or notice of either side has a value."""
        return name in self._names or name in self.notice_details

    def leaves_funds_unconfirmed(self) -> bool:
        """Return whether the broker has a block, and funds that the rules may confirm for it.

        Before the match, a broker that confirms one fund must confirm all. A withdrawn fund stays
        unconfirmed.
        """
        broker, side = self.broker, self.broker.side
        if side is None or broker.block is None:
            return False
        return not broker.parts or not (
            broker.is_complete or side.phase is Phase.OPEN or side.has_withdrawn_funds()
        )

    def _step_out(self) -> list[PartPair]:
        """Set aside the parts that the investor marks, unless the broker confirms them as its own."""
        found = list[PartPair]()
        for ours, theirs in self.pair_parts():
            if all(_is_stepped_out(one) for one in (ours, theirs) if one) and (
                theirs or not self.investor.side
            ):
                found.append((ours, theirs))
                if ours is None and theirs is not None:
                    self.broker.quantity += Decimal(theirs.figures.quantity)
                for position, part in ((self.broker, ours), (self.investor, theirs)):
                    if part is not None:
                        position.parts[part.account].remove(part)
        for position in (self.broker, self.investor):
            position.parts = {account: parts for account, parts in position.parts.items() if parts}
        return found

    def _align_blocks(self) -> Allocated | None:
        """Derive the blocks of parties that send their funds one by one."""
        broker, investor = self.broker, self.investor
        # Nobody states a block, so the affirmed confirmations make it.
        if broker.block is None and investor.side is None and self.book.has(Feature.LINES):
            broker.block = _total_affirmed(broker)
        if broker.side is None or investor.side is None or investor.block is None:
            return None
        # A running total is no block while further funds are to follow.
        if awaits_funds(self.book, broker.side, investor.side):
            broker.block = None
        self._align_broker_block(broker.side, investor.block)
        return self._align_investor_block(investor.side, investor.block)

    def _align_broker_block(self, side: TradeSide, investor_block: Values) -> None:
        """Give the broker the block that its funds imply, with those that are stepped out."""
        broker = self.broker
        fills_block = broker.quantity == Decimal(investor_block["quantity"])
        if broker.block is None and fills_block:
            broker.block = imply_block(broker.parts, broker.quantity, investor_block)
            broker.is_implied = True
        elif broker.block and broker.is_overallocated and self.stepped_out:
            # A block that totals only the funds which this broker settles is not exceeded by the others.
            is_own_total = sum_quantities(broker.parts) == Decimal(broker.block["quantity"])
            if (is_own_total and fills_block) or sends_singly(self.book, side):
                broker.block = resize_block(broker.block, plain(broker.quantity))

    def _align_investor_block(self, side: TradeSide, block: Values) -> Allocated | None:
        """Size the investor's block for comparison. Return how much is allocated, if more may follow."""
        broker, investor = self.broker, self.investor
        whole = Decimal(broker.block["quantity"]) if broker.block else broker.quantity
        if not investor.quantity:
            return None
        is_short = investor.quantity < whole
        if whole != Decimal(block["quantity"]):
            # No fund will follow, so the block is compared as it is stated.
            if is_short and not _may_grow(self.book, side):
                return None
            # Missing funds are no difference yet, but an excess stays one.
            investor.block = resize_block(block, plain(max(investor.quantity, whole)))
        return Allocated(quantity=investor.quantity, block=whole) if is_short else None

    def pair_parts(self) -> list[PartPair]:
        """Pair the broker's parts with the investor's, in the order in which the investor names the funds."""
        return pair_positions(self.broker, self.investor)

    def read_block(self, position: Position) -> Values | None:
        """Return a party's terms and block figures; None if it has no block."""
        if position.side is None or position.block is None:
            return None
        return self.read_terms(position.side) | position.block

    def read_part(self, part: Part) -> Values:
        """Return a party's values for a part: terms, figures, settlement details and conditions."""
        return self.describe_part(part).values

    def describe_part(self, part: Part) -> PartReading:
        """Collect all that a part's values depend on."""
        is_broker = part.sources[0].author is Role.BROKER
        return PartReading(
            self._pack_terms(part.statement or self.sides[0 if is_broker else -1]),
            part.figures,
            self._notice_details if is_broker else part.allocation,
            part.has_amounts and part.statement is not None and self.states(PAID_CURRENCY),
        )

    def _pack_terms(self, of: Statement | TradeSide) -> Figures:
        """Pack the values of `read_terms`. As a rule, all of a party's statements have equal terms."""
        if not isinstance(of, Statement):
            return pack_figures(self.read_terms(of))
        last = self._last_terms.get(of.source.author)
        if last is None or (last[0] is not of.header.terms and last[0] != of.header.terms):
            last = self._last_terms[of.source.author] = of.header.terms, pack_figures(self.read_terms(of))
        return last[1]

    def read_terms(self, of: Statement | TradeSide) -> Values:
        """Return the terms of a statement or a block, with the bond terms that its side states elsewhere."""
        if of not in self._formatted:
            terms, role = (
                (of.header.terms, of.source.author) if isinstance(of, Statement) else (of.terms, of.role)
            )
            values = self._formatted[of] = format_terms(terms)
            bond = merge_bonds((terms.bond if isinstance(of, Statement) else None, self._bonds[role]))
            if bond is not None:
                stated = {
                    "quantity_type": "face_amount",
                    "factor": bond.factor,
                    "days_accrued": bond.days_accrued,
                }
                values |= {name: str(value) for name, value in stated.items() if value is not None}
            elif terms.per_piece:
                values["quantity_type"] = "units"
            elif self.terms.bond and (known := self.security or terms.security_terms) and known.kind:
                values["quantity_type"] = "face_amount" if known.is_bond else "units"
        return self._formatted[of]


def read_trade(book: Book, context: Context, side: TradeSide) -> Trade:
    """Derive the trade that a side belongs to."""
    return Trade(book, context, *book.list_pair(side))


def _read_position(side: TradeSide | None) -> Position:
    if side is None:
        return Position(None, None, {}, Decimal(0))
    parts = derive_parts(side.statements, side.responses)
    return Position(side, side.block, parts, total((sum_quantities(parts), side.omitted)))


def pair_positions(broker: Position, investor: Position) -> list[PartPair]:
    """Pair the parts of two positions, fund by fund."""
    ours, theirs = broker.parts, investor.parts
    return [
        pair
        for account in theirs | ours
        for pair in align_parts(ours.get(account, []), theirs.get(account, []))
    ]


def _is_stepped_out(part: Part) -> bool:
    return any(STEP_OUT in figures.names for figures in (part.figures, part.allocation) if figures)


def imply_block(parts: Parts, quantity: Decimal, stated: Values) -> Values:
    """Return the block of single confirmations: at their one price, or else at the investor's average."""
    lines = (part.figures.values for part in flatten(parts))
    prices = list(dict.fromkeys((one["price"], one["currency"]) for one in lines))
    price, currency = prices[0] if len(prices) == 1 else (stated["price"], stated["currency"])
    return {"quantity": plain(quantity), "price": price, "currency": currency}


def _total_affirmed(broker: Position) -> Values | None:
    """Return the block of single confirmations without an allocation, once all of them are affirmed."""
    parts = flatten(broker.parts)
    lines = [
        one.statement.header.model_copy(update={"block": one.figures.values})
        for one in parts
        if one.statement
    ]
    if (
        not all(one.is_affirmed for one in parts)
        or len({one.figures.values["currency"] for one in parts}) != 1
    ):
        return None
    return sum_reports(lines) | {"quantity": plain(broker.quantity)}


def _may_grow(book: Book, side: TradeSide) -> bool:
    """Return whether more funds may follow: they come singly, or one was cancelled."""
    own = (reference for author, reference in list_mentions(side) if author is side.role)
    return allocates_singly(side.headers) or any(
        book.register.find(side.role, one, Kind.CANCELLATION) for one in own
    )


def find_security(book: Book, context: Context, sides: Sequence[TradeSide]) -> SecurityTerms | None:
    """Find a security's optional master data. An agreed trade keeps that under which it was agreed."""
    if sides[0].is_locked:
        record = book.state.get(security_key(sides[0].id), AgreedSecurity)
        return record.terms if record is not None else None
    isin = sides[0].terms.instrument.isin or ""
    return context.entry.securities.get(isin) or _merge_stated_securities(sides, isin)


def _merge_stated_securities(sides: Sequence[TradeSide], isin: str) -> SecurityTerms | None:
    """Merge the latest kind and coupon of each side's provider. A term on which they differ is unknown."""
    latest = {
        side.role: stated
        for side in sides
        for header in side.headers
        if (stated := header.terms.security_terms) is not None and stated.isin == isin
    }
    if len(kinds := {one.kind for one in latest.values()}) != 1:
        return None
    coupons = {one.coupon for one in latest.values() if one.coupon is not None}
    return SecurityTerms(isin=isin, kind=kinds.pop(), coupon=coupons.pop() if len(coupons) == 1 else None)


def merge_terms(sides: Sequence[TradeSide], security: SecurityTerms | None) -> Terms:
    """Return the first side's terms, marked as a bond if either side or the master data says so."""
    terms, bond = _complete_security(sides, security), merge_bonds(map(get_stated_bond, sides))
    if bond is None and any(one.terms.per_piece for side in sides for one in side.headers):
        return terms.model_copy(update={"per_piece": True})
    if bond is None and security is not None and security.is_bond:
        bond = BondTerms()
    return terms if bond == terms.bond else terms.model_copy(update={"bond": bond, "per_piece": None})


def _complete_security(sides: Sequence[TradeSide], security: SecurityTerms | None) -> Terms:
    """Return the first side's terms, with the local code and the terms that either provider has added."""
    terms, other = sides[0].terms, sides[-1].terms.instrument
    if other.japan_code and not terms.instrument.japan_code and other.isin == terms.instrument.isin:
        terms = terms.model_copy(update={"instrument": other})
    if any(header.terms.security_terms for side in sides for header in side.headers):
        return terms.model_copy(update={"security_terms": security})
    return terms


def list_stated_securities(side: TradeSide | None) -> list[SecurityTerms]:
    """List the kinds and coupons that a side's provider has added to its messages, oldest first."""
    return [one.terms.security_terms for one in side.headers if one.terms.security_terms] if side else []


def get_stated_bond(side: TradeSide | None) -> BondTerms | None:
    """Return a side's latest value of each bond term; None if it marks no bond."""
    return merge_bonds([one.terms.bond for one in reversed(side.headers)]) if side is not None else None


def merge_bonds(stated: Iterable[BondTerms | None]) -> BondTerms | None:
    """Merge bond terms, taking the first stated value of each."""
    bonds = [bond for bond in stated if bond is not None]
    if len(bonds) <= 1:
        return bonds[0] if bonds else None
    return BondTerms(
        factor=next((bond.factor for bond in bonds if bond.factor is not None), None),
        days_accrued=next((bond.days_accrued for bond in bonds if bond.days_accrued is not None), None),
    )
