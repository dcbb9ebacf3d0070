"""The kind of file from which a client's table is taken: CSV and workbooks, or documents of one layout."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Self

from adapters.catalog import LAYOUTS
from adapters.charsets import UTF_8
from adapters.document_tree import BYTES_MAX, RECORD, DocumentError, Element
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.rules.table_rule import TableRule
from adapters.messages import CodedText
from canonical.problems import Rule
from node.pipeline.tables.columns.complete_rule import complete_rule

DELIMITED: Final = "delimited"


@dataclass(frozen=True, slots=True)
class TableSource:
    """A mapping's format, [layout] and [table]. For a sample, `rule` has only what is known of it so far.

    charset: of the files that are not Unicode.
    """

    format: str = DELIMITED
    layout: Mapping[str, Any] = field(default_factory=dict[str, Any])
    rule: TableRule = field(default_factory=TableRule)
    remarks: Mapping[str, str] = field(default_factory=dict[str, str])  # on a sample's layout, by setting
    charset: str = UTF_8

    @classmethod
    def of(cls, mapping: MappingFile) -> Self:
        """Return the source of a mapping that has [table]."""
        assert mapping.table is not None
        charset = mapping.layout.get("encoding", UTF_8).removesuffix("-sig")
        source = cls(mapping.format, mapping.layout, mapping.table, charset=charset)
        return replace(source, rule=complete_rule(source.rule, source.headings))

    @property
    def is_document(self) -> bool:
        """Whether the files are JSON, XML or fixed width."""
        return LAYOUTS[self.format].read_elements is not None

    @property
    def headings(self) -> Sequence[str]:
        """The sample's headings."""
        return self.rule.paths if self.is_document else list(self.layout["columns"])

    @property
    def record_path(self) -> tuple[str, ...]:
        """The names from a document's top to a trade's record."""
        return tuple(
            filter(None, self.layout.get("messages", RECORD if "records" in self.layout else "").split("/"))
        )

    def read_elements(self, raw: bytes) -> Sequence[Element]:
        """Parse a file of documents. Raises DocumentError."""
        if len(raw) > BYTES_MAX:
            raise DocumentError(Rule.TOO_LARGE, CodedText("upload_too_large", size=len(raw), limit=BYTES_MAX))
        entry = LAYOUTS[self.format]
        assert entry.read_elements is not None
        return entry.read_elements(
            raw, entry.model.model_validate({"name": RECORD, **self.layout}), self.charset
        )
