"""Reads a client's own XML as a tree of elements, by their local names."""

from functools import lru_cache
from typing import Final

from lxml import etree

from adapters.document_layout import DEPTH_MAX
from adapters.document_tree import BYTES_MAX, TOO_DEEP, TOO_MANY_VALUES, VALUES_MAX, DocumentError, Element
from adapters.formats.xml.layout import XmlLayout
from adapters.xml_file import parse_xml
from canonical.problems import Problem, Rule

_INSTANCE: Final = "{http://www.w3.org/2001/XMLSchema-instance}"
_SCHEMA_HINTS: Final = {_INSTANCE + one for one in ("nil", "schemaLocation", "noNamespaceSchemaLocation")}
_WRAPPER: Final = "Messages"  # the root that `parse_xml` gives a file of several documents


def read_elements(raw: bytes, _: XmlLayout, charset: str) -> list[Element]:
    """Return a nameless element that holds the root of each document. Raises DocumentError."""
    if raw.count(b"=") > VALUES_MAX:
        raise DocumentError(Rule.TOO_LARGE, TOO_MANY_VALUES)
    root = parse_xml(raw, BYTES_MAX, tags_max=VALUES_MAX, charset=charset)
    if isinstance(root, Problem):
        raise DocumentError(root.rule, root.text, root.line)
    top = _build_element(root, 1)
    return [Element("", top.text, top.children, 1) if top.name == _WRAPPER else Element("", "", [top], 1)]


def _build_element(element: etree._Element, depth: int) -> Element:
    if depth > DEPTH_MAX:
        raise DocumentError(Rule.TOO_LARGE, TOO_DEEP, element.sourceline)
    texts = [element.text or ""]
    children = [
        Element(_name_locally(name, "@"), str(text))
        for name, text in element.items()
        if name not in _SCHEMA_HINTS
    ]
    for child in element:
        children.append(_build_element(child, depth + 1))
        texts.append(child.tail or "")
    return Element(
        _name_locally(str(element.tag)), "".join(texts).strip(), children or (), element.sourceline or 0
    )


@lru_cache(maxsize=1024)
def _name_locally(name: object, prefix: str = "") -> str:
    return prefix + str(name).rpartition("}")[2]
