"""Why the figures of two sides differ: which customary convention reproduces each side's, to the last unit.

    diagnosis = diagnose(Sides(broker, investor, funds, rules, remainder))      None where nothing differs

In the order of a diagnosis:
    sides, differing            both sides' statements, and the fields in which they differ
    stating                     the stated fields: terms, dates, funds, quantities and prices
    settling, quantity, price   the usual causes for a settlement date, a quantity and a price
    chain                       the computed fields, step by step
    search                      how conventions are tried, and which are believed
    telling, cause              group the funds that have one cause; the diagnosis as data

The steps of the chain:
    gross                       quantity times price
    charging, implied_rate      the conventions of all charges, and the rate that a charge implies
    commission, tariffs         the commission, by variants of the tariff
    consumption_tax             the tax's base, rate and level
    fees, fee_variants          other fees, by variants of their rules
    accrued, net, conversion    accrued interest, the net amount and the settlement amount

The wording, which is no part of a diagnosis, and is made when it is reported:
    phrasebook                  chooses the sentence
    english, japanese, written  the words of each language, and their shared formatting

The work is bounded: so many funds are looked at (sides.py) and so many conventions tried for a field of a
side (search.py). The same input gives the same diagnosis everywhere; exchanged sides give the mirrored one.
"""

from canonical.diagnosis.cause import CAUSES_MAX, Aspect, Cause, Choice, Convention, Diagnosis, Kind, View
from canonical.diagnosis.chain import Chain
from canonical.diagnosis.differing import differing
from canonical.diagnosis.sides import FUNDS_LOOKED_AT_MAX, FundSides, MasterFacts, Sides, stated_by_both
from canonical.diagnosis.stating import Stating

__all__ = [
    "Aspect",
    "Cause",
    "Choice",
    "Convention",
    "Diagnosis",
    "FundSides",
    "Kind",
    "MasterFacts",
    "Sides",
    "View",
    "diagnose",
]


def diagnose(sides: Sides) -> Diagnosis | None:
    """Why the two sides differ, in the order of the chain of computation; None where no figure does.

    What one side does not give is not compared. Figures within tolerance are diagnosed as others are.
    """
    funds = sides.funds[:FUNDS_LOOKED_AT_MAX]
    figures = stated_by_both(sides, funds)
    unlike = differing(sides, funds)
    causes = [
        *Stating(sides, funds, figures, unlike).causes(),
        *Chain(sides, funds, figures, unlike).causes(),
    ]
    if not causes:
        return None
    return Diagnosis(
        causes=tuple(causes[:CAUSES_MAX]),
        more_causes=max(0, len(causes) - CAUSES_MAX),
        funds=len(sides.funds),
        funds_looked_at=len(funds),
    )
