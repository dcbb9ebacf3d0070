"""The settings of the format `pairs` in a client's file."""

from collections.abc import Mapping
from typing import Any, Literal

from typing_extensions import override

from adapters.format import Format, FormatSettings
from adapters.formats.pairs.format import Pairs


class PairsSettings(FormatSettings):
    """Lines of pairs.

    Each field of this class is a setting: `format = { kind = "pairs", ... }`. Class attributes describe the
    format to the node. `FormatSettings` lists them, and their defaults suit files.
    """

    kind: Literal["pairs"] = "pairs"

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return the codec of one message type. layout: the mapping's settings under [layout]."""
        return Pairs(message)
