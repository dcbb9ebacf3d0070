"""Parses a fund's fees as the matching writes them in its lines and differences."""


def parse_fees(text: str) -> dict[str, str]:
    """Return the amounts by kind from a text like "exchange 120, stamp 200", which names each kind once.

    An amount is followed by its currency if that is not the price's.
    """
    fees = (fee.partition(" ") for fee in text.split(", ") if fee)
    return {kind: amount for kind, _, amount in fees}
