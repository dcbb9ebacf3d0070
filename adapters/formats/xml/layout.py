"""The layout of a client's own XML documents, as its mapping states it under [layout]."""

from functools import cached_property
from typing import Self

from lxml import etree
from pydantic import Field, model_validator

from adapters.document_layout import DocumentLayout


class XmlLayout(DocumentLayout):
    """The layout of one kind of client-defined XML document."""

    lists: frozenset[str] = frozenset()
    """Elements with only text that may repeat, and are read as a list even if there is one. Any other such
    element that repeats and is read rejects the trade."""
    order: tuple[str, ...] = ()
    """The order in which sibling elements are written, such as `["Reference", "Status"]`. Others follow in
    the order of the mapping."""
    namespaces: dict[str, str] = Field(default={})
    """Namespaces by prefix, such as `{ m = "urn:example:more" }`. A name without a prefix matches elements of
    any other namespace. The prefix `""` gives the default namespace for writing."""

    @model_validator(mode="after")
    def _can_be_written(self) -> Self:
        if any(not place for place in self.places):
            raise ValueError('messages must name the elements from the root on, as in "Trades/Trade"')
        for place in self.places:
            for step in place:
                self.qualify(step)
        return self

    @cached_property
    def prefixes(self) -> dict[str, str]:
        """The prefix, with its colon, that field paths use for each namespace."""
        return {namespace: f"{prefix}:" for prefix, namespace in self.namespaces.items() if prefix}

    def rank(self, name: str) -> int:
        """Return an outgoing element's sort position by `order`; unlisted elements come last."""
        return self.order.index(name) if name in self.order else len(self.order)

    def qualify(self, name: str, *, is_attribute: bool = False) -> str:
        """Convert a name in a field path to Clark notation. Raises ValueError if it is invalid."""
        prefix, colon, local = name.rpartition(":")
        if colon and prefix not in self.namespaces:
            raise ValueError(f"{name}: namespaces has no prefix {prefix}: add it there")
        namespace = "" if is_attribute and not prefix else self.namespaces.get(prefix, "")
        return etree.QName(namespace or None, local).text
