"""Client settings of the JSON format. Each mapping describes its documents under [layout]."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from typing_extensions import override

from adapters.damaged_files import recover_json
from adapters.format import Format, FormatSettings
from adapters.formats.json.layout import JsonLayout


class JsonSettings(FormatSettings):
    """The settings of a client that uses its own JSON documents."""

    kind: Literal["json"] = "json"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    takes_charset: ClassVar[bool] = True

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Build the codec for one document layout."""
        return self.build_reader(message, layout, "")

    @override
    def build_reader(self, message: str, layout: Mapping[str, Any], charset: str) -> Format:
        from adapters.formats.json.format import JsonFormat  # noqa: PLC0415 - slow to import

        return JsonFormat(JsonLayout.model_validate({"name": message, **layout}), charset)

    @override
    def mend_syntax(self, raw: bytes) -> bytes | None:
        return recover_json(raw)
