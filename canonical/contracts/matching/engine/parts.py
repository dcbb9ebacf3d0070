"""Derives a side's parts from its statements. A part is one fund's quantity at one price."""

from collections.abc import Iterable
from decimal import Decimal
from itertools import zip_longest
from typing import NamedTuple

from canonical.amounts import total
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import Figures, Response
from canonical.message import Kind
from canonical.source import Source


class Part(NamedTuple):
    """One side's part. statement: the one that gives its figures; None for the shared calculation.

    sources: all messages about it. response: the counterparty's last. allocation: the figures of the side's
    allocation, if another statement gives the amounts.
    """

    account: str
    figures: Figures
    reference: str | None
    statement: Statement | None
    has_amounts: bool
    sources: tuple[Source, ...]
    response: Response | None = None
    allocation: Figures | None = None

    @property
    def price(self) -> str | None:
        """The price; None in an allocation at the average price."""
        return self.figures.values.get("price")

    @property
    def is_affirmed(self) -> bool:
        """Whether the counterparty has accepted it."""
        return self.response is not None and self.response.agreed


Parts = dict[str, list[Part]]
"""By account key, in the order of first mention."""

PartPair = tuple[Part | None, Part | None]


def derive_parts(statements: Iterable[Statement], responses: Iterable[Response] = ()) -> Parts:
    """Derive a side's parts. Where it has both allocated and calculated a part, the calculation applies."""
    answers: dict[Source, dict[int, Response]] = {}
    for one in responses:
        if one.source.kind is not Kind.TRUST_BANK_AFFIRMATION:
            answers.setdefault(one.answers, {}).update(dict.fromkeys(one.lines, one))
    allocated: Parts = {}
    calculated: Parts = {}
    for statement in statements:
        has_amounts, own = statement.has_amounts, (statement.source,)
        answered = answers.get(statement.source, {}) if answers else {}
        for number, (account, figures, reference) in statement.lines.items():
            response = answered.get(number)
            sources = (*own, response.source) if response else own
            part = Part(account, figures, reference, statement, has_amounts, sources, response)
            (calculated if has_amounts else allocated).setdefault(account, []).append(part)
    if not allocated or not calculated:
        return {account: _sort(parts) for account, parts in (allocated or calculated).items()}
    return {
        account: [
            _merge(*pair) for pair in align_parts(allocated.get(account, []), calculated.get(account, []))
        ]
        for account in allocated | calculated
    }


def _merge(allocated: Part | None, calculated: Part | None) -> Part:
    if allocated is None or calculated is None:
        return get_either((allocated, calculated))
    account, figures, reference, statement, has_amounts, sources, response, _ = calculated
    if allocated.response is not None and not allocated.response.agreed:
        response = allocated.response
    reference, sources = reference or allocated.reference, allocated.sources + sources
    return Part(account, figures, reference, statement, has_amounts, sources, response, allocated.figures)


def get_either(pair: PartPair) -> Part:
    """Return the first part of a pair that is there."""
    part = pair[0] or pair[1]
    assert part is not None, "a pair has at least one part"
    return part


def align_parts(left: list[Part], right: list[Part]) -> list[PartPair]:
    """Pair two lists of one fund's parts: those at equal prices, then the rest in the order of price."""
    if len(left) <= 1 and len(right) <= 1:
        return [(left[0] if left else None, right[0] if right else None)]
    by_price: dict[str | None, list[Part]] = {}
    for part in right:
        by_price.setdefault(part.price, []).append(part)
    pairs, unpaired = list[PartPair](), list[Part]()
    for part in left:
        if equal := by_price.get(part.price):
            pairs.append((part, equal.pop(0)))
        else:
            unpaired.append(part)
    rest = [part for parts in by_price.values() for part in parts]
    return [*pairs, *zip_longest(_sort(unpaired), _sort(rest))]


def _sort(parts: list[Part]) -> list[Part]:
    return sorted(parts, key=lambda part: Decimal(part.price or 0)) if len(parts) > 1 else parts


def flatten(parts: Parts) -> list[Part]:
    """List the parts of all funds."""
    return [part for own in parts.values() for part in own]


def sum_quantities(parts: Parts) -> Decimal:
    """Return the quantity of all parts."""
    return total([Decimal(part.figures.quantity) for own in parts.values() for part in own])


def sum_funds(side: TradeSide) -> Decimal:
    """Return the quantity of all funds that a side has named."""
    return total((sum_quantities(derive_parts(side.statements)), side.omitted))
