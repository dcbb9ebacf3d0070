"""Compares the values of two parts and encodes the result, with caches.

A block that is confirmed fund by fund is assessed at each message, although only one fund has changed. Each
cached function depends only on its arguments, so its cache cannot be out of date.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from canonical.charge_kinds import find_unequal_charges
from canonical.charges import pair_charges
from canonical.contracts.matching.engine.calculation import calculate_cached
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import CHARGES, align_places, compare_part, list_breaks
from canonical.contracts.matching.engine.storage import (
    PARTS_CACHED_MAX,
    Figures,
    Values,
    account_key,
    decode_single,
)
from canonical.contracts.matching.engine.trade import PartReading, Trade
from canonical.encoding import canonical_bytes, digest_of_bytes
from canonical.result import Difference, FundState
from canonical.rules import Rules
from canonical.trade import FundFigures

_RULES_CACHED_MAX: Final = 256


@dataclass(frozen=True, eq=False)  # hashed by identity, since hashing the rules for each fund would be slow
class PartRules:
    """The rules and features by which a trade's parts are compared. is_agreed: now, or before amendments."""

    rules: Rules
    has_linked_places: bool
    has_charge_kinds: bool
    has_fee_tolerance: bool
    is_agreed: bool

    def fits_charges(self, account: str, broker: Values, investor: Values, calculated: Values) -> bool:
        """Return whether the calculated charges match each side's, as they must before they may apply."""
        if not (self.has_fee_tolerance and self.rules.compare.fund.rests_on_calculation):
            return True
        return not any(
            self.find_breaks(account, sides, CHARGES)
            for sides in ((broker, calculated), (calculated, investor))
        )

    def find_breaks(
        self, account: str, sides: tuple[Values, Values], names: Iterable[str]
    ) -> list[Difference]:
        """List the breaks in some fields of two lines, of which the first stands for the broker."""
        return list_breaks(account, sides, names, self.rules, self.compare_charges)

    def compare_charges(self, broker: FundFigures, investor: FundFigures) -> set[str]:
        """Return the fields in which two parts' charges differ by more than their labels."""
        paired: set[str] = {one.field for one in pair_charges(broker, investor) if one.broker != one.investor}
        if not self.has_charge_kinds:
            return paired
        unequal = find_unequal_charges(broker, investor, by_kind=bool(self.rules.compare.fees_by_kind))
        # An earlier version agreed on differently named taxes, and the vote must not reopen such a trade.
        return unequal & paired if self.is_agreed else unequal


_share_rules = lru_cache(_RULES_CACHED_MAX)(PartRules)


def read_part_rules(trade: Trade) -> PartRules:
    """Return the rules for a trade's parts; the same object as for earlier messages if they are equal."""
    return _share_rules(
        trade.rules,  # pyright: ignore[reportArgumentType] - a frozen model has a hash
        has_linked_places=trade.book.has(Feature.LINKED_PLACES),
        has_charge_kinds=trade.book.has(Feature.CHARGE_KINDS),
        has_fee_tolerance=trade.book.has(Feature.FEE_TOLERANCE),
        is_agreed=any(side.is_locked or side.was_agreed for side in trade.sides),
    )


@lru_cache(PARTS_CACHED_MAX)
def compare_readings(
    by: PartRules, account: str, ours: PartReading, theirs: PartReading, calculated: Figures | None
) -> tuple[Difference, ...]:
    """Return the differences between the broker's part and the investor's."""
    broker, investor = ours.values, theirs.values
    if by.has_linked_places:
        broker, investor = align_places(broker, investor)
    figures = calculated.values if calculated is not None else {}
    usable = figures if figures and by.fits_charges(account, broker, investor, figures) else {}
    return tuple(compare_part(account, broker, investor, by.rules, usable, charges=by.compare_charges))


@lru_cache(PARTS_CACHED_MAX)
def encode_fund(fund: FundState) -> tuple[str, bytes, str]:
    """Return the key of a part's account, the encoding of its state, and the digest of that."""
    sources = digest_of_bytes(b"".join(map(canonical_bytes, fund.sources)))
    text = canonical_bytes(fund, "sources") + sources.encode()
    return account_key(fund.account), text, digest_of_bytes(text)


def clear_part_caches() -> None:
    """Drop the cached figures, so that those of a destroyed day do not stay in memory."""
    for cached in (compare_readings, encode_fund, decode_single, calculate_cached):
        cached.cache_clear()
