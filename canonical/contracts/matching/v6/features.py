"""The decisions in which later matching versions differ from matching/6, whose code they share.

A released version's decisions never change, so every change stands behind one of these flags. The code asks
`book.has(Feature.X)`, and never for a version's number. docs/matching.md specifies each feature.
"""

from enum import Enum, auto
from typing import Final


class Feature(Enum):
    """A decision that matching/6 does not make."""

    CROSSING_REALLOCATION = auto()


FIRST_VERSION: Final = {
    # A confirmation that follows the investor's reallocation leaves the block's quantity as it is.
    Feature.CROSSING_REALLOCATION: 7,
}
"""The first version with each feature."""
