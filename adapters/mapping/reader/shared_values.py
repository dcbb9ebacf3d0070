"""Terms that one part of a multi-part message may state for all; the others must not contradict it."""

from adapters.mapping.base.paths import get_first, parse_path, put
from adapters.mapping.reader.read import MessageReading

_SHARED_FIELDS = (
    "terms/matching_model",
    "terms/transaction_type",
    "terms/bond/factor",
    "terms/bond/days_accrued",
    "terms/@index_ratio",
    "terms/@ex_coupon",
)


def share_common_terms(whole: MessageReading, other: MessageReading) -> None:
    """Copy the matching model, transaction type and bond terms between two parts if only one states them."""
    for name in _SHARED_FIELDS:
        path = parse_path(name)
        for giver, taker in ((whole, other), (other, whole)):
            value = get_first(giver.document, path)
            if value is not None and get_first(taker.document, path) is None:
                put(taker.document, path, value)
                if giver.places is not None and taker.places is not None and name in giver.places:
                    taker.places[name] = giver.places[name]
