"""Lets a broker confirm by accepting an allocation that has the investor's amounts, as FIX 4.2 provides.

Most brokers accept an allocation (P, MT509) once its block fits, and then confirm their own amounts. So an
acceptance binds a broker to the investor's amounts only under the signed rule `confirm_by_acceptance`.

The broker's parts are derived, and never stored. They end with the acceptance, which lapses when the
allocation is replaced. The broker's own block is still needed and compared, so a bust stops the trade.
"""

from typing import Final

from canonical.contracts.matching.v6.features import Feature
from canonical.contracts.matching.v6.figures import CHAINS, CONDITIONS
from canonical.contracts.matching.v6.parts import Part, Parts, flatten
from canonical.contracts.matching.v6.storage import pack_figures
from canonical.contracts.matching.v6.trade import Trade
from canonical.message import Kind
from canonical.rules.compared import SETTLEMENT_FIELDS
from canonical.source import Source

# The broker's come from its notice or SSI. Otherwise the investor could choose the broker's account.
_OWN_DETAILS: Final = frozenset((CHAINS, CONDITIONS, *SETTLEMENT_FIELDS))


def derive_accepted_parts(trade: Trade) -> Parts:
    """Return the investor's parts as the broker's; none unless it has accepted the amounts of them all."""
    investor = trade.investor
    if not is_left_to_acceptance(trade) or investor.side is None or not investor.is_complete:
        return {}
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
    is_agreed = trade.book.has(Feature.ACCEPTED_AMOUNTS) and bool(trade.rules.agreeing.confirm_by_acceptance)
    return is_agreed and trade.leaves_funds_unconfirmed()


def _has_amounts_of(allocation: Source, part: Part) -> bool:
    """Return whether a part's amounts came in an allocation. The broker has not accepted any later ones."""
    calculation = allocation.model_copy(update={"kind": Kind.INVESTOR_CALCULATION})
    return part.statement is not None and part.statement.source == calculation
