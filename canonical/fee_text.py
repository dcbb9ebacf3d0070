"""Parses a fund's fees as the matching writes them in its lines and differences."""

from typing import Final

NO_FEES: Final = "0"
"""The figure that applies if it is that of a side without fees. An empty one would mean that none applies."""


def read_applying(field: str, holds: str) -> str:
    """Return the figure that applies within a tolerance as a fund's line has it."""
    return "" if (field, holds) == ("fees", NO_FEES) else holds


def parse_fees(text: str) -> dict[str, str]:
    """Return the amounts by kind from a text like "exchange 120, stamp 200", which names each kind once.

    An amount is followed by its currency if that is not the price's.
    """
    fees = (fee.partition(" ") for fee in text.split(", ") if fee)
    return {kind: amount for kind, _, amount in fees}
