"""XML elements to fields.

<Price currency="JPY">2845.5</Price>      {"Price": "2845.5", "Price@currency": "JPY"}
<Fund code="F1"><Net>1</Net></Fund>       {"Fund": {".@code": "F1", "Net": "1"}}
<Tag>x</Tag><Tag>y</Tag>                  {"Tag": [{"#": "x"}, {"#": "y"}]}
<Remarks xsi:nil="true"/>                 nothing
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from lxml import etree

from adapters.bounded_problem import build_problem
from adapters.document_layout import DEPTH_MAX, ENCLOSING, TEXT, Envelope, Place, drop_empty_parent
from adapters.format import Fields, Value
from adapters.formats.xml.layout import XmlLayout
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened

_INSTANCE = "{http://www.w3.org/2001/XMLSchema-instance}"  # schema hints, not trade data
_NOTHING = f"{_INSTANCE}nil"


class TooDeepError(Exception):
    """XML elements are nested deeper than the limit."""


@dataclass(frozen=True, slots=True)
class XmlMessage:
    """A message read from XML. doubts: the elements that are repeated but should occur once."""

    name: str
    element: etree._Element
    fields: Fields
    doubts: tuple[Problem, ...] = ()


class XmlReader:
    """A reader that finds the messages in XML documents of one layout. envelopes: those read so far."""

    def __init__(self, layout: XmlLayout) -> None:
        self.envelopes: list[Envelope] = []
        self._count = 0
        self._layout = layout
        self._names: dict[object, str] = {}
        self._doubts: list[Problem] = []

    def messages(self, root: etree._Element) -> Iterator[XmlMessage]:
        """Yield every message in order. If the root is not the expected one, look among its children.

        Raises TooDeepError.
        """
        places = self._layout.places
        if within := _within(places, self._name(root.tag)):
            yield from self._in(root, within, None)
        else:
            first = self._count
            for element in _elements(root):
                if within := _within(places, self._name(element.tag)):
                    yield from self._in(element, within, None)
            if self._count > first:  # an unexpected root can say by its name what the messages are
                own = {**self._part(root, 0, {place[0] for place in places}), TEXT: self._name(root.tag)}
                self.envelopes.append(Envelope((), own, range(first, self._count)))

    def _in(
        self, element: etree._Element, places: Mapping[Place, str], around: Fields | None, at: Place = ()
    ) -> Iterator[XmlMessage]:
        outer: Fields = {} if around is None else {ENCLOSING: around}
        if () in places:
            self._doubts = []
            self._count += 1
            fields = drop_empty_parent({**self._part(element, 0), **outer})
            yield XmlMessage(places[()], element, fields, tuple(self._doubts[:PROBLEMS_PER_MESSAGE_MAX]))
            return
        on_the_way = {place[0] for place in places}
        own = {**self._part(element, 0, on_the_way), **outer}
        first, at = self._count, (*at, self._name(element.tag))
        for child in _elements(element):
            if within := _within(places, self._name(child.tag)):
                yield from self._in(child, within, own, at)
        self.envelopes.append(Envelope(at, own, range(first, self._count)))

    def _part(
        self,
        element: etree._Element,
        depth: int,
        without: frozenset[str] | set[str] = frozenset(),
        at: str = "",
    ) -> Fields:
        """Convert an element's attributes, text and children to fields.

        without: child names to skip. at: the element's path, with a trailing slash.
        """
        if depth > DEPTH_MAX:
            raise TooDeepError
        fields: Fields = {f".@{name}": text for name, text in self._attributes(element)}
        if text := _text(element):
            fields[TEXT] = text
        several: dict[str, list[etree._Element]] = {}
        for child in _elements(element):
            several.setdefault(self._name(child.tag), []).append(child)
        for name, children in several.items():
            if name in without:
                continue
            if len(children) > 1 or name in self._layout.lists:
                fields[name] = [self._part(child, depth + 1, at=f"{at}{name}/") for child in children]
                self._doubt(f"{at}{name}", name, children)
            elif children[0].get(_NOTHING) not in ("true", "1"):
                fields[name] = self._value(children[0], depth + 1, f"{at}{name}/")
                if isinstance(fields[name], str):
                    fields |= {f"{name}@{own}": text for own, text in self._attributes(children[0])}
        return fields

    def _doubt(self, place: str, name: str, children: Sequence[etree._Element]) -> None:
        """Report a repeated text-only element that is not a declared list: its value is ambiguous."""
        if name in self._layout.lists or any(len(child) or child.attrib for child in children):
            return
        text, value = (
            "The element occurs several times; give it once.",
            shortened(", ".join(map(_text, children[:8]))),
        )
        found = build_problem(field=place, value=value, rule=Rule.STRUCTURE, text=text)
        self._doubts.append(found.model_copy(update={"line": children[1].sourceline}))

    def _value(self, element: etree._Element, depth: int, at: str) -> Value:
        """Return a leaf element's text, or else the element's fields."""
        has_parts = len(element) > 0 and next(_elements(element), None) is not None
        text = "" if has_parts else _text(element)
        return text if text or (not has_parts and not element.attrib) else self._part(element, depth, at=at)

    def _attributes(self, element: etree._Element) -> Iterator[tuple[str, str]]:
        for name, text in element.items():
            if not str(name).startswith(_INSTANCE):
                yield self._name(name), str(text).strip()

    def _name(self, name: object) -> str:
        """Convert a qualified name to its form in mapping paths."""
        if name not in self._names:
            qualified = etree.QName(str(name))
            prefix = self._layout.prefixes.get(qualified.namespace or "", "")
            self._names[name] = prefix + qualified.localname
        return self._names[name]


def _within(places: Mapping[Place, str], name: str) -> dict[Place, str]:
    return {place[1:]: kind for place, kind in places.items() if place[0] == name}


def _elements(element: etree._Element) -> Iterator[etree._Element]:
    """Yield the child elements, skipping comments and processing instructions."""
    return (child for child in element if isinstance(child.tag, str))


def _text(element: etree._Element) -> str:
    """Return an element's own text, without that of its children."""
    if len(element) == 0:
        return str(element.text or "").strip()
    texts = [element.text or "", *(child.tail or "" for child in element)]
    return "".join(map(str, texts)).strip()
