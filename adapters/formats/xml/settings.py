"""Client settings of the XML format. Each mapping describes its documents under [layout]."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from typing_extensions import override

from adapters.format import Format, FormatSettings
from adapters.formats.xml.layout import XmlLayout


class XmlSettings(FormatSettings):
    """The settings of a client that uses its own XML documents."""

    kind: Literal["xml"] = "xml"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    takes_charset: ClassVar[bool] = True

    @override
    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Build the codec for one document layout."""
        return self.build_reader(message, layout, "")

    @override
    def build_reader(self, message: str, layout: Mapping[str, Any], charset: str) -> Format:
        from adapters.formats.xml.format import XmlFormat  # noqa: PLC0415 - slow to import

        return XmlFormat(XmlLayout.model_validate({"name": message, **layout}), charset)

    @override
    def mend_syntax(self, raw: bytes) -> bytes | None:
        from adapters.xml_file import recover_xml  # noqa: PLC0415 - slow to import

        return recover_xml(raw)
