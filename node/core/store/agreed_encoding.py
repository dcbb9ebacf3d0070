"""The stored form of an `AgreedTrade`: JSON in which parts share their terms and sources.

The record has its own column in the result's row, because results are read far more often. It is archived and
destroyed with that row. Where a result lacks it, the node builds it from the compared lines.
"""

from functools import lru_cache
from itertools import groupby
from typing import Final

from canonical.agreed.record import AgreedFund, AgreedPart, AgreedTrade, Basis, LabelledCharges
from canonical.base import Canonical
from canonical.conditions import Conditions
from canonical.encoding import canonical_bytes
from canonical.result import Source
from canonical.trade import FundFigures, Terms

_RECENT_MAX: Final = 4  # a record is read for each of its funds' instructions in turn


class _PartGroup(Canonical):
    """Consecutive parts of one origin. rows: id, figures, both sides' references, settlement currency."""

    basis: Basis
    terms: Terms | None = None  # None for the block's
    origin: Source | None = None
    sources: tuple[Source, ...]
    conditions: Conditions | None = None
    labelled: tuple[LabelledCharges, ...] | None = None
    rows: tuple[tuple[str, FundFigures, str | None, str | None, str | None], ...]


class _StoredTrade(Canonical):
    """A record without its funds, and their parts. digests: of its attested decision, for proofs."""

    head: AgreedTrade
    groups: tuple[_PartGroup, ...]
    digests: tuple[str, ...] | None = None


def encode_agreed(trade: AgreedTrade, digests: tuple[str, ...] | None = None) -> str:
    """Serialize a record for the store."""
    parts = ((part, fund.settlement_currency) for fund in trade.funds for part in fund.parts)
    shared = groupby(
        parts,
        lambda one: (
            one[0].basis,
            one[0].terms,
            one[0].origin,
            one[0].sources,
            one[0].conditions,
            one[0].labelled,
        ),
    )
    groups = tuple(
        _PartGroup(
            basis=basis,
            terms=None if terms == trade.terms else terms,
            origin=origin,
            sources=sources,
            conditions=conditions,
            labelled=labelled,
            rows=tuple((p.id, p.figures, p.broker_reference, p.investor_reference, paid) for p, paid in rows),
        )
        for (basis, terms, origin, sources, conditions, labelled), rows in shared
    )
    head = trade.model_copy(update={"funds": ()})
    return canonical_bytes(_StoredTrade(head=head, groups=groups, digests=digests)).decode()


def read_digests(text: str) -> tuple[str, ...] | None:
    """Return the parts of the digest that attests a stored record; None before matching/6."""
    return _StoredTrade.model_validate_json(text).digests


@lru_cache(_RECENT_MAX)
def decode_agreed(text: str) -> AgreedTrade:
    """Parse a stored record. Raises ValidationError."""
    stored = _StoredTrade.model_validate_json(text)
    parts: dict[tuple[str, str | None], list[AgreedPart]] = {}
    for group in stored.groups:
        for name, figures, broker_reference, investor_reference, currency in group.rows:
            part = AgreedPart(
                id=name,
                figures=figures,
                basis=group.basis,
                terms=group.terms or stored.head.terms,
                origin=group.origin,
                sources=group.sources,
                conditions=group.conditions,
                labelled=group.labelled,
                broker_reference=broker_reference,
                investor_reference=investor_reference,
            )
            parts.setdefault((name.rpartition("/")[0], currency), []).append(part)
    funds = tuple(
        AgreedFund(account=own[0].figures.account, parts=tuple(own), settlement_currency=currency)
        for (_, currency), own in parts.items()
    )
    return stored.head.model_copy(update={"funds": funds})
