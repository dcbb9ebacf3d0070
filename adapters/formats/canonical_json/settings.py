"""Client settings of the canonical JSON format, which has no options and needs no mappings."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from typing_extensions import override

from adapters.damaged_files import recover_json
from adapters.format import Format, FormatSettings
from adapters.formats.canonical_json.format import SUBMISSION, CanonicalJson


class CanonicalSettings(FormatSettings):
    """The settings of a client that uses canonical JSON."""

    unmapped: ClassVar[str] = SUBMISSION

    kind: Literal["canonical"] = "canonical"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return the one codec for all submissions."""
        return CanonicalJson()

    @override
    def mend_syntax(self, raw: bytes) -> bytes | None:
        return recover_json(raw)
