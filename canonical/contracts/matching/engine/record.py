"""Builds the record of a trade whose sides match. Each part takes all its figures from one line.

That line is the broker's, or within a tolerance the one that the rules name. A calculated line applies only
if it is within tolerance of both parties, and otherwise the investor's does. The record names each part's
basis and messages. Every amount has its currency, and `derived` lists the figures that the sender's node
calculated.

All readers use this record, because affirmation, adoption and consent override the original messages, and the
matching's state can change after the agreement.
"""

from collections.abc import Iterable
from datetime import date
from decimal import Decimal
from typing import Final

from canonical.agreed.record import AgreedFund, AgreedPart, AgreedTrade, Basis, LabelledCharges
from canonical.charge_kinds import has_same_total, name_unknown_charges
from canonical.conditions import merge_conditions
from canonical.contracts.matching.engine.calculation import find_part
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import (
    CONDITIONS,
    PAID_AMOUNT,
    PAID_CURRENCY,
    STEP_OUT,
    parse_block,
    parse_conditions,
    parse_fund,
    parse_price,
)
from canonical.contracts.matching.engine.order_formats import OrderFormats
from canonical.contracts.matching.engine.parts import Part, PartPair, Parts, get_either
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import Values, account_of, pack_figures
from canonical.contracts.matching.engine.trade import Trade, merge_bonds
from canonical.fee_text import read_applying
from canonical.message import Kind, Role
from canonical.result import BlockState, Difference, FundState
from canonical.trade import Allocation, FundFigures, StepOut, Terms

_DESCRIPTIVE: Final = ("venue", "listing_market", "order_format", "matching_model", "transaction_type")
_PAID: Final = (PAID_AMOUNT, "net")


def build_record(
    trade: Trade, block: BlockState, matched: Iterable[tuple[PartPair, FundState]], calculated: Parts
) -> AgreedTrade:
    """Build the record from each pair of parts with its state."""
    parts: dict[str, list[AgreedPart]] = {}
    currencies: dict[str, str] = {}
    known_terms: dict[tuple[Statement | None, ...], Terms] = {}
    has_extras = trade.states(PAID_CURRENCY) or trade.states(CONDITIONS)
    formats = OrderFormats(trade)
    for (ours, theirs), state in matched:
        assert ours is not None, "a part matches only with the broker's figures"
        line, basis = _choose_tolerated(ours, theirs, state, calculated) or _choose_undisputed(ours, theirs)
        statements = (ours.statement, theirs.statement if theirs else None)
        terms = known_terms.get(statements) or _complete_terms(trade.terms, *statements)
        known_terms[statements] = terms
        figures = parse_fund(ours.account, line.figures.values, is_bond=terms.bond is not None)
        stated = [trade.read_part(one) for one in (ours, theirs) if one] if has_extras else []
        for values in stated:
            if values.get(PAID_CURRENCY) not in (None, figures.net.currency):
                currencies.setdefault(ours.account, values[PAID_CURRENCY])
        own = parts.setdefault(ours.account, [])
        part = AgreedPart(
            id=f"{ours.account}/{len(own) + 1}",
            figures=formats.record_in_figures(figures, (ours, theirs)),
            basis=basis,
            terms=formats.record_in_terms(_with_own_date(terms, ours)),
            origin=line.statement.source if line.statement else None,
            sources=state.sources,
            broker_reference=state.broker_reference,
            investor_reference=state.investor_reference,
            conditions=merge_conditions(parse_conditions(stated[0]), parse_conditions(stated[-1]))
            if stated
            else None,
        )
        own.append(_label_charges(part, ours, theirs) if trade.book.has(Feature.CHARGE_KINDS) else part)
    stating = trade.investor if trade.broker.is_implied else trade.broker
    return AgreedTrade(
        trade=trade.id,
        position=trade.context.entry.position,
        rules_position=trade.rules_position,
        broker=trade.book.broker,
        investor=trade.book.investor,
        terms=formats.record_in_terms(trade.terms),
        block=parse_block((stating.block or {}) | _list_applying(block.differences)),
        funds=tuple(
            AgreedFund(account=account_of(key), parts=tuple(own), settlement_currency=currencies.get(key))
            for key, own in parts.items()
        ),
        stepped_out=tuple(_build_step_out(trade, pair) for pair in trade.stepped_out) or None,
    )


def _label_charges(part: AgreedPart, ours: Part, theirs: Part | None) -> AgreedPart:
    """Record the kinds of charge that each firm has stated, or else that its counterparty has."""
    if theirs is None or not theirs.has_amounts or ours.figures == theirs.figures:
        return part
    if ours.figures.values["fees"] == theirs.figures.values["fees"]:
        return part
    broker, investor = (parse_fund(one.account, one.figures.values) for one in (ours, theirs))
    named: dict[Role, FundFigures] = {
        Role.BROKER: name_unknown_charges(broker, investor),
        Role.INVESTOR: name_unknown_charges(investor, broker),
    }
    # Within a tolerance, a firm's own amounts would not add up to the agreed net amount.
    labelled = tuple(
        LabelledCharges(role=role, consumption_tax=own.consumption_tax, fees=own.fees)
        for role, own in named.items()
        if own.fees != part.figures.fees and has_same_total(own, part.figures)
    )
    return part.model_copy(update={"labelled": labelled or None})


def _list_applying(differences: tuple[Difference, ...]) -> Values:
    return {one.field: read_applying(one.field, one.holds) for one in differences if one.holds}


def _choose_tolerated(
    ours: Part, theirs: Part | None, state: FundState, calculated: Parts
) -> tuple[Part, Basis] | None:
    """Choose the line with the amount to be paid; if both have it, the first tolerated figure decides."""
    if theirs is None or not theirs.has_amounts or not (applying := _list_applying(state.differences)):
        return None
    broker, investor = ours.figures.values, theirs.figures.values
    name = next((one for one in _PAID if broker.get(one) != investor.get(one)), next(iter(applying)))
    value = applying.get(name, broker.get(name))  # the broker's, if the rules do not compare it
    for line, values, basis in ((ours, broker, Basis.BROKER), (theirs, investor, Basis.INVESTOR)):
        if values.get(name) == value:
            return line, Basis.CALCULATION if _is_calculated(line) else basis
    by_rules = find_part(calculated, ours.account, ours.price)
    assert by_rules is not None, "a figure of neither side is the calculation's"
    converted = {PAID_AMOUNT: broker[PAID_AMOUNT]} if PAID_AMOUNT in broker else {}
    return by_rules._replace(figures=pack_figures(by_rules.figures.values | converted)), Basis.CALCULATION


def _choose_undisputed(ours: Part, theirs: Part | None) -> tuple[Part, Basis]:
    """Choose the broker's line, unless that only repeats an amendment to which it has consented."""
    if _is_calculated(ours):
        return ours, Basis.CALCULATION
    if theirs is None or not theirs.has_amounts:
        return ours, Basis.AFFIRMED
    if ours.sources[0].kind is not Kind.CONFIRMATION:
        if all(ours.figures.values.get(name) == theirs.figures.values.get(name) for name in _PAID):
            return theirs, Basis.CALCULATION if _is_calculated(theirs) else Basis.EQUAL
    return ours, Basis.AFFIRMED if ours.is_affirmed else Basis.EQUAL


def _is_calculated(part: Part) -> bool:
    return part.statement is None or part.statement.source.kind is Kind.CALCULATION_REQUEST


def _complete_terms(block: Terms, broker: Statement | None, investor: Statement | None) -> Terms:
    """Return the terms of the broker's line, completed by the block's and by the investor's bond terms."""
    own, other = (one.header.terms if one is not None else block for one in (broker, investor))
    if own == other == block:
        return block
    added = {name: getattr(own, name) or getattr(block, name) for name in _DESCRIPTIVE}
    if own.instrument.isin is not None and own.instrument.isin == block.instrument.isin:
        added |= {"instrument": block.instrument, "security_terms": block.security_terms}
    bond = merge_bonds((own.bond, other.bond, block.bond))
    return own.model_copy(update=added | {"bond": bond, "per_piece": block.per_piece})


def _with_own_date(terms: Terms, part: Part) -> Terms:
    """Apply the settlement date of a consent's line, where that is not its block's."""
    if "settlement_date" not in part.figures.names:
        return terms
    return terms.model_copy(
        update={"settlement_date": date.fromisoformat(part.figures.values["settlement_date"])}
    )


def _build_step_out(trade: Trade, pair: PartPair) -> Allocation:
    part = get_either((pair[1], pair[0]))
    values = trade.read_part(part)
    return Allocation(
        account=account_of(part.account),
        quantity=Decimal(values["quantity"]),
        price=parse_price(values) if "price" in values else None,
        reference=part.reference,
        step_out=StepOut(broker=values[STEP_OUT] or None),
    )
