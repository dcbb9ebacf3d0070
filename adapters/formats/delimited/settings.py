"""Client settings of the delimited format. Each mapping describes its files under [layout]."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from typing_extensions import override

from adapters.damaged_files import recover_rows
from adapters.format import Format, FormatSettings
from adapters.formats.delimited.layout import DelimitedLayout


class DelimitedSettings(FormatSettings):
    """The settings of a client that uses CSV, TSV or Excel files."""

    kind: Literal["delimited"] = "delimited"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    takes_charset: ClassVar[bool] = True

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Build the codec for one file layout."""
        return self.build_reader(message, layout, "")

    @override
    def build_reader(self, message: str, layout: Mapping[str, Any], charset: str) -> Format:
        from adapters.formats.delimited.format import DelimitedFormat  # noqa: PLC0415 - slow to import

        return DelimitedFormat(DelimitedLayout.model_validate({"name": message, **layout}), charset)

    @override
    def mend_syntax(self, raw: bytes) -> bytes | None:
        return recover_rows(raw)

    @override
    def relax_layout(self, layout: Mapping[str, Any]) -> Mapping[str, Any]:
        return {**layout, "required": (), "required_together": ()}
