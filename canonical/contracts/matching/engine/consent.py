"""Makes the amended figures the statement of the party that consents to them.

- A fund keeps its amounts, also tolerated ones, unless the requester changes the figures that it last stated
  or consented to.
- Consent covers a lower quantity if the request replaces all of the investor's messages. If it reduces only
  one of several, the trade reopens, since another fund may take the rest. Consent to cancel a fund reduces
  the block, and the other funds stay agreed.
- An amendment without amounts, or a fund's cancellation by a party that states none, reopens the trade,
  unless the rest still matches. With `confirm_by_calculation`, consent to a new price or new terms has the
  amounts calculated again, if neither party has stated any and the quantity stays.
- `EQUAL_BOOKS`: a consent has the effect of the same message. A lower quantity of one fund is agreed at once.
  If a request without amounts only drops funds, the broker's consent ends its own lines of those funds, and
  the others stay affirmed. A party keeps the venue and listing market that only it states.
- Each party keeps its own conditions and chains. A condition ends once no party states it any more.
- An amended single confirmation changes the block's quantity and average price with it. It moves only its own
  settlement date, the one exception to the block's dates. A notice or report of the whole block moves all,
  unless interest accrues, or an execution report's confirmations have several prices. The trade is then open
  until each has its new date.
- A consent outdates the single confirmations of the funds that it changes. An equal new confirmation then
  stands for the fund.
- Cancelling a single confirmation is a request, unless its fund is removed or has a newer confirmation.
  Consent to cancel all of them reopens the trade if a notice or report still states the block. It also does
  if the broker has accepted an allocation in its own format (P, MT509) that outdates one of them: its new
  ones then agree the trade again, or the asset manager cancels it. That excludes `confirm_by_calculation`,
  and MT515s that came before the allocation.
"""

from collections.abc import Iterator, Sequence
from dataclasses import fields
from datetime import date
from decimal import Decimal
from typing import Final

from canonical.amounts import Price, plain
from canonical.contracts.matching.engine.acceptance import is_left_to_acceptance, keep_reports
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.booking import read_booked_block, read_booked_terms
from canonical.contracts.matching.engine.calculation import find_part, is_left_to_calculation
from canonical.contracts.matching.engine.consistency import average_prices, is_average
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import (
    ORDER_FORMAT,
    format_block,
    parse_conditions,
    parse_price,
)
from canonical.contracts.matching.engine.kept_rules import consent_by_calculation, may_be_recalculated
from canonical.contracts.matching.engine.links import ORDER_LINKS
from canonical.contracts.matching.engine.order_formats import OrderFormats, with_order_format
from canonical.contracts.matching.engine.order_totals import awaits_total
from canonical.contracts.matching.engine.parts import Part, derive_parts, flatten, sum_funds, sum_quantities
from canonical.contracts.matching.engine.responses import accept_figures, keep_own_details
from canonical.contracts.matching.engine.restatement import collect_changed, digest_details, read_funds
from canonical.contracts.matching.engine.same_trade import name_securities
from canonical.contracts.matching.engine.side import TradeSide, resize_block
from canonical.contracts.matching.engine.single_funds import sends_singly, total_investor_block
from canonical.contracts.matching.engine.statement import Adjustment, Reason, Statement, collect_accounts
from canonical.contracts.matching.engine.storage import Change, Header, Line, Response, Values, pack_figures
from canonical.contracts.matching.engine.supersession import mark_outdated, supersede
from canonical.contracts.matching.engine.trade import (
    Position,
    Trade,
    get_stated_bond,
    imply_block,
    list_stated_securities,
    read_trade,
)
from canonical.contracts.matching.engine.trust_bank import collect_affirmations
from canonical.message import CalculationRequest, Role
from canonical.rules.compared import SETTLEMENT_FIELDS
from canonical.source import Source
from canonical.trade import BlockFigures, BondTerms, Terms

_MARKETS: Final = ("venue", "listing_market")


def accept_amendment(trade: Trade, change: Change, consent: Source, changed: set[str]) -> None:
    """Bind the consenting party to the requester's position, if that has amounts for the whole trade.

    changed: the funds that the requester has changed.
    """
    book = trade.book
    both = (trade.broker, trade.investor)
    theirs, ours = both if change.by is Role.BROKER else both[::-1]
    if theirs.side is None or _awaits_funds(trade, theirs.side, change):
        return
    if change.by is Role.BROKER and awaits_total(theirs.side):
        return  # the order's report says nothing of this block alone, so the trade reopens
    is_calculated = is_left_to_calculation(trade)
    if not theirs.has_amounts:
        if ours.side is not None and _only_drops_funds(trade, change, changed):
            _accept_dropped(trade, ours.side, theirs.side, consent)
        elif is_calculated and ours.side is not None:
            _accept_block(book, ours.side, theirs.side, consent)
        return
    block = theirs.side.block
    if change.by is Role.BROKER:
        block = read_booked_block(book, theirs.side, follow_amendment(trade, change, consent))
    is_partial = change.by is Role.BROKER and (is_calculated or is_left_to_acceptance(trade))
    if (own := ours.side) is None or is_partial:
        _affirm_lines(book, own, theirs.side, consent)
        return
    if consent_by_calculation(read_trade(book, trade.context, own), own, is_adoption=is_adoption(change)):
        return
    before = read_funds(trade, own.role)
    _state_consent(trade, own, theirs.side, block, consent, _list_requested(trade, theirs.side))
    after = read_funds(read_trade(book, trade.context, own), own.role)
    mark_outdated(own, changed & collect_changed(before, after))


def _only_drops_funds(trade: Trade, change: Change, changed: set[str]) -> bool:
    """Return whether an investor's request leaves some confirmed funds as they are, and ends the others."""
    if not trade.book.has(Feature.EQUAL_BOOKS) or change.by is not Role.INVESTOR:
        return False
    confirmed, allocated = trade.broker.parts.keys(), trade.investor.parts.keys()
    return bool(allocated) and allocated < confirmed and changed == confirmed - allocated


def _accept_dropped(trade: Trade, broker: TradeSide, investor: TradeSide, consent: Source) -> None:
    """State the broker's consent to a request that only drops funds, with its own lines of the others.

    The broker has confirmed F1 300 and F2 400, and the investor withdraws F2. The consent has a block of 300,
    and F1 with the broker's amounts.
    """
    assert investor.block is not None, "an allocation has a block"
    confirmed, allocated = derive_parts(broker.statements, broker.responses), investor.accounts
    parts = {account: own for account, own in confirmed.items() if account in allocated}
    kept, quantity = flatten(parts), sum_funds(investor)
    block = resize_block(trade.broker.block or imply_block(parts, quantity, investor.block), plain(quantity))
    _state_consent(trade, broker, broker, block, consent, kept)
    # The investor's affirmations now answer the consent, whose lines have the same figures.
    for number, response in enumerate(one.response for one in kept):
        if response is not None:
            trade.book.register.reinstate(response.source)
            moved = response.model_copy(update={"answers": consent, "lines": (number,)})
            trade.book.add_responses(broker, [moved])


def _list_requested(trade: Trade, requester: TradeSide) -> list[Part]:
    """List the requester's parts. The investor keeps the stepped-out ones that a broker does not state."""
    parts = flatten(derive_parts(requester.statements))
    if requester.role is Role.BROKER:
        parts += (other for stated_by_broker, other in trade.stepped_out if other and not stated_by_broker)
    return parts


def _state_consent(
    trade: Trade,
    own: TradeSide,
    requester: TradeSide,
    block: Values | None,
    consent: Source,
    parts: Sequence[Part],
) -> None:
    """Replace a party's statements by one that has some parts, and the requester's terms."""
    book, ours = trade.book, trade.broker if own.role is Role.BROKER else trade.investor
    details, terms = digest_details(trade, own.role), _accept_terms(book, own, requester)
    formats = OrderFormats(trade)
    if formats.is_used:  # each line has its own
        terms = terms.model_copy(update={"order_format": None})
    lines = tuple(_copy_line(trade, part, ours, terms, formats) for part in parts)
    affirmations = list(_carry_affirmations(own, lines, consent))
    kept = {one.source for one in affirmations}
    book.register.retire(*(one for one in list_in_force(own) if one not in kept))
    own.content.summed_quantity = None
    header = Header(
        source=consent, terms=terms, block=block, funds=len(lines), links=_accept_links(own, requester)
    )
    added = (line.account for line in lines if line.account not in ours.parts)
    own.content.superseded = supersede(book, own, consent, added, details)
    replaced = own.statements
    book.restate(own, (Statement(header, lines),))
    keep_reports(book, own, replaced, consent)
    book.add_responses(own, affirmations)
    total_investor_block(book, own)


def is_adoption(change: Change) -> bool:
    """Return whether a request adopts the calculation."""
    return any(isinstance(one, CalculationRequest) for one in change.messages)


def _accept_links(own: TradeSide, requester: TradeSide) -> tuple[str, ...]:
    """Return a party's links, with the requester's order numbers of the kinds that both state."""
    kinds = [kind for kind in ORDER_LINKS if kind in own.names]
    orders = (link for link in requester.links if link.partition("/")[0] in kinds)
    return tuple(dict.fromkeys((*own.links, *orders)))


def _awaits_funds(trade: Trade, requester: TradeSide, change: Change) -> bool:
    """Return whether an investor has reduced only some of its messages, so that other funds may follow."""
    if trade.book.has(Feature.EQUAL_BOOKS):  # the broker's equal message would not wait either
        return False
    is_partial = any(not _is_part_of(one, change) for one in requester.sources)
    return (
        change.by is Role.INVESTOR
        and trade.allocated is not None
        and is_partial
        and bool(collect_accounts(change.messages))
    )


def _is_part_of(source: Source, change: Change) -> bool:
    return any((one.reference, one.kind) == (source.reference, source.kind) for one in change.messages)


def _accept_terms(book: Book, own: TradeSide, requester: TradeSide) -> Terms:
    """Return the requester's terms, with a quantity type and factor that only the other party states."""
    model = next((one.terms.matching_model for one in own.headers if one.terms.matching_model), None)
    known = next(reversed(list_stated_securities(own)), None)
    terms = read_booked_terms(book, requester, own)
    terms = terms.model_copy(update={"matching_model": model, "security_terms": known})
    stated = [one.terms for one in (*requester.stored.statements, *requester.headers)]
    ours, theirs = name_securities(own.terms.instrument, terms.instrument)
    # The party's own equal message would repeat the markets that the requester has never stated.
    if ours == theirs and book.has(Feature.EQUAL_BOOKS):
        unstated = (name for name in _MARKETS if not any(getattr(one, name) for one in stated))
        terms = terms.model_copy(update={name: getattr(own.terms, name) for name in unstated})
    if ours != theirs or any(one.bond or one.per_piece for one in stated):
        return terms
    bond = get_stated_bond(own)
    return terms.model_copy(
        update={"bond": bond and BondTerms(factor=bond.factor), "per_piece": own.terms.per_piece}
    )


def _accept_block(book: Book, own: TradeSide, requester: TradeSide, consent: Source) -> None:
    """Let amended terms and prices apply to a party that leaves all amounts to the calculation."""
    old, new = own.block, requester.block
    if (
        not old
        or not new
        or old["quantity"] != new["quantity"]
        or any(one.has_amounts for one in own.statements)
    ):
        return
    before = next((one for one in reversed(requester.stored.statements) if one.block), None)
    if before is None or (before.terms, before.block) == (requester.terms, new):
        return
    new = old if before.block == new else new  # a tolerated price stays, unless it is amended
    price = {name: new[name] for name in ("price", "currency")}

    def adjust(one: Statement) -> Statement:
        lines = ((number, line.figures.values) for number, line in one.lines.items())
        adjustment = Adjustment(
            reason=Reason.CONSENTED,
            by=consent,
            figures=tuple((n, values | price) for n, values in lines if values.get("price") == old["price"]),
            terms=_take_changes(one.header.terms, before.terms, requester.terms),
            block=one.header.block and new,
        )
        return one.adjust(adjustment)

    book.restate(own, map(adjust, own.statements))


def _take_changes(own: Terms, old: Terms, new: Terms) -> Terms:
    """Apply the terms that an amendment changes. The others stay, as a tariff may depend on them."""
    values = ((one.name, getattr(new, one.name)) for one in fields(new) if one.name != "security_terms")
    return own.model_copy(update={name: one for name, one in values if one != getattr(old, name)})


def _affirm_lines(book: Book, investor: TradeSide | None, broker: TradeSide, consent: Source) -> None:
    """Let a consent affirm the broker's lines, where they cannot replace the investor's statements."""
    stated = (one for one in broker.statements if one.lines)
    book.add_responses(
        broker,
        (Response(source=consent, answers=one.source, lines=tuple(one.lines), agreed=True) for one in stated),
    )
    if investor is not None:
        accept_figures(book, investor, broker, broker.lines, consent, takes_block=False)


def list_in_force(side: TradeSide) -> tuple[Source, ...]:
    """List the messages of a side's statements, and of the responses to them."""
    return (*side.sources, *side.restatements, *(one.source for one in side.responses))


def _copy_line(trade: Trade, part: Part, consenting: Position, terms: Terms, formats: OrderFormats) -> Line:
    values = part.figures.values
    if (
        part.statement is not None
        and (day := part.statement.header.terms.settlement_date) != terms.settlement_date
    ):
        values.setdefault("settlement_date", day.isoformat())
    own = find_part(consenting.parts, part.account, part.price)
    values = keep_own_details(
        values, trade.read_part(own) if own else {}, parse_conditions(trade.read_part(part))
    )
    if own and consenting.side and may_be_recalculated(trade):
        values = _keep_own_accounts(values, trade.read_part(own), consenting.side.role)
    if formats.is_used:  # the requester's prevails; one that only the consenting party has stated is kept
        stated = formats.read((own, part))[::-1] if consenting is trade.broker else formats.read((part, own))
        values = with_order_format(values, stated[0] or stated[1], ORDER_FORMAT)
    return Line(part.account, pack_figures(values))


def _keep_own_accounts(accepted: Values, own: Values, role: Role) -> Values:
    """Add a party's place, agent and accounts where the request has none, so that none counts as missing."""
    names = [one for one in SETTLEMENT_FIELDS if one.startswith(f"{role}_")]
    wanted = ["settlement_place", *(names if accepted.keys().isdisjoint(names) else ())]
    return accepted | {name: own[name] for name in wanted if name in own and name not in accepted}


def _carry_affirmations(side: TradeSide, lines: tuple[Line, ...], consent: Source) -> Iterator[Response]:
    """Redirect the trust bank's affirmations to the broker's consent. Those of changed funds lapse later."""
    given = collect_affirmations(side)
    for number, line in enumerate(lines):
        if (response := given.get(line.account, [None])[0]) is not None:
            yield response.model_copy(update={"answers": consent, "lines": (number,)})


def follow_amendment(trade: Trade, change: Change, consent: Source) -> Values | None:
    """Carry a new date or price over to the broker's other messages, and return the block that results.

    A broker that confirms by notice and single confirmations can amend only one of them at a time.
    """
    broker = trade.sides[0]
    amended = [one for one in broker.statements if _is_part_of(one.source, change)]
    block, day = broker.block, broker.terms.settlement_date
    days: dict[Statement, date] = {}
    if _amends_single_funds(trade, amended):
        days = _derive_dates(trade, amended)
        if block is not None and not any(one.is_report for one in broker.statements):
            day = broker.stored.terms.settlement_date
        day = min(days.values()) if len(set(days.values())) == 1 else day
        if broker.superseded or not any(one.is_report for one in amended):  # else nobody states an average
            block = _derive_block(trade)
    elif (
        day == broker.stored.terms.settlement_date
        or _accrues_interest(trade)
        or _may_move_one_fill(trade, amended)
    ):
        return block

    def adjust(one: Statement) -> Statement:
        old, due = one.header.terms, days.get(one, day)
        terms = old.model_copy(update={"settlement_date": due}) if due >= old.trade_date else None
        new_block = block if one.header.block and block != broker.block else None
        if new_block is None and old.settlement_date == due == day:
            return one
        return one.adjust(Adjustment(reason=Reason.AMENDED, by=consent, terms=terms, block=new_block))

    trade.book.restate(broker, map(adjust, broker.statements))
    return block


def _amends_single_funds(trade: Trade, amended: list[Statement]) -> bool:
    """Return whether an amendment is about some funds. A block that only totals them may come with it."""
    broker, count = trade.sides[0], sum(len(one.lines) for one in amended)
    if (
        count == len({one.source.raw for one in amended if one.lines}) > 0
        and len(broker.lines) > 1
        and sends_singly(trade.book, broker)
    ):
        return True
    return all(one.is_single for one in amended)


def _accrues_interest(trade: Trade) -> bool:
    """Return whether the amounts depend on the settlement date, so that a new date needs new amounts."""
    has_coupon = trade.security is not None and trade.security.coupon is not None
    return has_coupon or any(line.figures.values.get("accrued", "0") != "0" for line in trade.sides[0].lines)


def _may_move_one_fill(trade: Trade, amended: list[Statement]) -> bool:
    """Return whether a new date may be meant for only some of the broker's confirmations.

    An execution report has the date of its last fill, and confirmations at other prices may be other fills.
    """
    broker = trade.sides[0]
    reports = {one.source for one in list_reports(broker.headers)}
    return (
        trade.book.has(Feature.ORDER_TOTALS)
        and all(one.is_single or one.source in reports for one in amended)
        and len({line.figures.values.get("price") for line in broker.lines}) > 1
    )


def _derive_dates(trade: Trade, amended: list[Statement]) -> dict[Statement, date]:
    """Return each confirmation's settlement date. Before matching/8, a fund's parts move together."""
    days = {one: one.header.terms.settlement_date for one in trade.sides[0].statements if one.lines}
    if _accrues_interest(trade) or trade.book.has(Feature.ORDER_TOTALS):
        return days
    moved = {line.account: days[one] for one in amended for line in one.lines.values()}
    for one, day in days.items():
        due = {moved.get(line.account, day) for line in one.lines.values()}
        if one not in amended and len(due) == 1:
            days[one] = min(due)
    return days


def _derive_block(trade: Trade) -> Values | None:
    """Return the block after an amendment of single confirmations, at the average of their prices."""
    broker, block = trade.broker, trade.sides[0].block
    if block is None and trade.investor.block is not None:
        block = imply_block(broker.parts, broker.quantity, trade.investor.block)
    if block is None or Decimal(block["quantity"]) not in (broker.quantity, sum_quantities(broker.parts)):
        return block
    parts = [
        (Decimal(one.figures.quantity), parse_price(one.figures.values)) for one in flatten(broker.parts)
    ]
    if is_average(trade, parse_price(block), parts):
        return block
    price = Price(value=average_prices(parts), currency=block["currency"])
    return format_block(BlockFigures(quantity=Decimal(block["quantity"]), price=price))
