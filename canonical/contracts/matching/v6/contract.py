"""The entry points of the draft matching/6, which so far decides as matching/5 does."""

from canonical.contracts.matching.v5.contract import apply, forget, halves_of

__all__ = ["apply", "forget", "halves_of"]
