"""Infer a draft layout from a sample of a client's own XML."""

from dataclasses import replace

from lxml import etree

from adapters.document_sketch import sketch_document
from adapters.formats.xml.format import XmlFormat
from adapters.formats.xml.layout import XmlLayout
from adapters.layout import FieldSpecification, LayoutSketch
from adapters.xml_file import parse_xml
from canonical.problems import Problem


def sketch(raw: bytes, _: FieldSpecification) -> LayoutSketch | None:
    """Infer a draft layout and its fields from a sample file; None if it is not XML."""
    root = parse_xml(raw) if b"<" in raw[:100] else None
    if root is None or isinstance(root, Problem):
        return None
    name = etree.QName(root).localname

    def within(place: str) -> str:
        return f"{name}/{place}" if place else name

    found = sketch_document(
        lambda place: XmlFormat(XmlLayout(name="sample", messages=within(place))).decode(raw)
    )
    return found and replace(found, layout={"messages": within(found.layout["messages"])})
