"""Infer a draft layout from a sample of a client's own XML."""

from dataclasses import replace

from lxml import etree

from adapters.document_sketch import sketched
from adapters.formats.xml.format import Xml
from adapters.formats.xml.layout import XmlLayout
from adapters.layout import Described, Sketch
from adapters.xml_file import parsed
from canonical.problems import Problem


def sketch(raw: bytes, _: Described) -> Sketch | None:
    """Infer a draft layout and its fields from a sample file; None if it is not XML."""
    root = parsed(raw) if b"<" in raw[:100] else None
    if root is None or isinstance(root, Problem):
        return None
    name = etree.QName(root).localname

    def within(place: str) -> str:
        return f"{name}/{place}" if place else name

    found = sketched(lambda place: Xml(XmlLayout(name="sample", messages=within(place))).decode(raw))
    return found and replace(found, layout={"messages": within(found.layout["messages"])})
