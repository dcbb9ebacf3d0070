"""Write fields as XML elements, in the layout's order and otherwise in the mapping's."""

import re
from collections.abc import Sequence

from lxml import etree

from adapters.document_layout import ENCLOSING, TEXT
from adapters.format import Fields, NativeMessage, Value
from adapters.formats.xml.layout import XmlLayout

_UNPRINTABLE = re.compile("[^\t\n\r -\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
SEVERAL = "Messages"
"""The root element that wraps several messages when each is normally a root itself."""


def build_document(messages: Sequence[NativeMessage], layout: XmlLayout) -> etree._Element:
    """Build an XML document with all the messages, and return its root element."""
    return _XmlWriter(layout).document(messages)


class _XmlWriter:
    def __init__(self, layout: XmlLayout) -> None:
        self._layout = layout
        self._namespaces = {prefix or None: uri for prefix, uri in layout.namespaces.items()}

    def document(self, messages: Sequence[NativeMessage]) -> etree._Element:
        place = self._layout.path_for(messages[0].message)
        if len(place) == 1 and len(messages) > 1:
            place = (SEVERAL, *place)
        around, levels = _around(messages[0].fields), []
        for _ in place[1:]:
            levels.append(around)
            around = _around(around)
        holder: etree._Element | None = None
        for step, fields in zip(place[:-1], reversed(levels), strict=True):
            holder = self._element(holder, step)
            self._fill(holder, fields)
        elements = [self._element(holder, place[-1]) for _ in messages]
        for element, message in zip(elements, messages, strict=True):
            self._fill(element, message.fields)
        return elements[0].getroottree().getroot()

    def _element(self, holder: etree._Element | None, name: str) -> etree._Element:
        qualified = self._layout.qualify(name)
        if holder is None:
            return etree.Element(qualified, nsmap=self._namespaces)
        return etree.SubElement(holder, qualified)

    def _fill(self, element: etree._Element, fields: Fields) -> None:
        names = [name for name in fields if "@" not in name and name != ENCLOSING]
        for name in sorted(names, key=self._layout.rank):
            self._put(element, name, fields[name])
        for name, value in fields.items():
            holder, at, attribute = name.partition("@")
            owner = element if holder == "." else element.find(self._layout.qualify(holder)) if at else None
            if owner is not None and isinstance(value, str):
                owner.set(self._layout.qualify(attribute, is_attribute=True), _printable(value))

    def _put(self, element: etree._Element, name: str, value: Value) -> None:
        if name == TEXT:
            element.text = _printable(str(value))
            return
        for each in value if isinstance(value, list) else [value]:
            child = self._element(element, name)
            if isinstance(each, str):
                child.text = _printable(each)
            else:
                self._fill(child, each)


def _around(fields: Fields) -> Fields:
    around = fields.get(ENCLOSING, {})
    assert isinstance(around, dict), f"{ENCLOSING!r} must hold the fields that enclose a message"
    return around


def _printable(text: str) -> str:
    """Replace characters that XML forbids with "?"."""
    return _UNPRINTABLE.sub("?", text)
