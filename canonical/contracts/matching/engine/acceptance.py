"""Lets a broker confirm by accepting an allocation that has the investor's amounts, as FIX 4.2 provides.

Most brokers accept an allocation (P, MT509) once its block fits, and then confirm their own amounts. So an
acceptance binds a broker to the investor's amounts only under the signed rule `confirm_by_acceptance`.

The broker's parts are derived, and never stored. They end with the acceptance, which lapses when the
allocation is replaced. The broker's own block is still needed and compared, so a bust stops the trade.

The broker must accept each allocation, and the amounts must be in the accepted message itself. Its settlement
details and conditions are never taken from the allocation. An allocation that names none of the reported
orders is not confirmed.

The broker's consent to an amended allocation with amounts is such an acceptance, unless it has confirmations
and no execution report. Its messages then stay in force, and its notices take only the new settlement date.

Once the calculation or an acceptance has confirmed a trade, the broker can add matching confirmations fund by
fund. Before the match, a broker that confirms one fund must confirm all.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date
from typing import Final

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import CHAINS, CONDITIONS
from canonical.contracts.matching.engine.links import is_other_order
from canonical.contracts.matching.engine.order_shares import follow_changes
from canonical.contracts.matching.engine.parts import Part, Parts, flatten
from canonical.contracts.matching.engine.pending import Request, list_sources
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Adjustment, Reason, Statement
from canonical.contracts.matching.engine.storage import Response, pack_figures
from canonical.contracts.matching.engine.trade import Trade
from canonical.message import Kind, Role
from canonical.rules.compared import SETTLEMENT_FIELDS
from canonical.source import Source

# The broker's come from its notice or SSI. Otherwise the investor could choose the broker's account.
_OWN_DETAILS: Final = frozenset((CHAINS, CONDITIONS, *SETTLEMENT_FIELDS))


def derive_accepted_parts(trade: Trade) -> Parts:
    """Return the investor's parts as the broker's; none unless it has accepted the amounts of them all."""
    investor = trade.investor
    if not is_left_to_acceptance(trade) or investor.side is None or not investor.is_complete:
        return {}
    if is_other_order(trade.sides[0].names, investor.side.names):
        return {}  # an amendment keeps the pair, but a bust of its new order would not reach this trade
    accepted = {one.source: one.answers for one in investor.side.responses if one.agreed}
    notices, parts = tuple(one.source for one in trade.sides[0].headers if one.block), Parts()
    for part in flatten(investor.parts):
        acceptance = next((one for one in part.sources if one in accepted), None)
        if acceptance is None or not _has_amounts_of(accepted[acceptance], part):
            return {}
        values = {name: one for name, one in part.figures.values.items() if name not in _OWN_DETAILS}
        own = Part(
            part.account, pack_figures(values), None, part.statement, has_amounts=True, sources=notices
        )
        parts.setdefault(part.account, []).append(own)
    return parts


def is_left_to_acceptance(trade: Trade) -> bool:
    """Return whether the broker's acceptance confirms the funds that it has not confirmed itself."""
    return _has_rule(trade) and trade.leaves_funds_unconfirmed()


def _has_rule(trade: Trade) -> bool:
    return trade.book.has(Feature.ACCEPTED_AMOUNTS) and bool(trade.rules.agreeing.confirm_by_acceptance)


def accept_allocations(trade: Trade, requests: Sequence[Request]) -> bool:
    """Let the broker's consents to amended allocations be their acceptances. Return False for other changes.

    An ordinary consent takes the place of all the broker's messages. Its execution reports would then no
    longer limit quantity and price, and could not be corrected one by one. Here its confirmations stay too,
    so a broker that has sent some must replace those of the changed funds.
    """
    broker, investor = trade.broker.side, trade.investor.side
    if broker is None or investor is None or not _has_rule(trade):
        return False
    if requests[0].change.by is Role.BROKER or (broker.lines and not list_reports(broker.headers)):
        return False
    allocations = [one for one in investor.statements if one.source.kind is Kind.ALLOCATION_INSTRUCTION]
    parts = flatten(trade.investor.parts)
    if not all(_has_amounts_of(one.sources[0], one) for one in parts) or not allocations:
        return False
    for change, consent in ((one.change, one.consent) for one in requests if one.consent):
        for one in (each for each in allocations if each.source in list_sources(change)):
            accepted = Response(source=consent, answers=one.source, lines=tuple(one.lines), agreed=True)
            trade.book.add_responses(investor, [accepted])
            _accept_date(trade.book, broker, one.header.terms.settlement_date, consent)
    return True


def keep_reports(book: Book, broker: TradeSide, before: Sequence[Statement], consent: Source) -> None:
    """Put the execution reports back beside a consent that has taken the place of a broker's statements.

    The consent binds the broker to funds and amounts, but what was executed is only for a report to say.
    """
    reported = {one.source for one in list_reports([one.stated for one in before])}
    if not (book.has(Feature.ORDER_TOTALS) and reported and (superseded := broker.superseded)):
        return
    day, others = broker.terms.settlement_date, (one for one in superseded.messages if one not in reported)
    broker.content.superseded = replace(superseded, messages=tuple(others))
    book.restate(broker, (*broker.statements, *(one for one in before if one.source in reported)))
    for one in before:
        if one.source in reported:
            book.register.reinstate(one.source)
    follow_changes(book, broker)
    _accept_date(book, broker, day, consent)


def _accept_date(book: Book, broker: TradeSide, day: date, consent: Source) -> None:
    """Move the broker's reports to an amended settlement date, which is no fact of the execution."""

    def adjust(one: Statement) -> Statement:
        terms = one.header.terms
        if one.lines or day == terms.settlement_date or day < terms.trade_date:
            return one
        moved = terms.model_copy(update={"settlement_date": day})
        return one.adjust(Adjustment(reason=Reason.CONSENTED, by=consent, terms=moved))

    book.restate(broker, map(adjust, broker.statements))


def _has_amounts_of(allocation: Source, part: Part) -> bool:
    """Return whether a part's amounts came in an allocation. The broker has not accepted any later ones."""
    calculation = allocation.model_copy(update={"kind": Kind.INVESTOR_CALCULATION})
    return part.statement is not None and part.statement.source == calculation
