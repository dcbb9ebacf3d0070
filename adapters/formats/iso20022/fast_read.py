"""A fast path that reads a valid ISO 20022 message into the same fields as the full reader does.

Most of a client's messages have the same elements in the same order. Their structure is validated, and its
conversion prepared, once for each such shape; after that only the texts need checking. Invalid or unusual
messages are left to `read`.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import count
from operator import itemgetter
from typing import Any, TypeAlias

from lxml import etree

from adapters.format import Fields, ShapedFields, Value
from adapters.formats.iso20022.facets import XML_SPACE, SimpleType
from adapters.formats.iso20022.read import ELEMENTS_MAX, HINTS
from adapters.formats.iso20022.tree import (
    NAMESPACE,
    ElementGroup,
    TextWithAttributes,
    get_group,
    load_tree,
    resolve_version,
)

CACHED_SHAPES_MAX = 500

Make: TypeAlias = Callable[[Sequence[str]], Value]
"""A function that builds an element's fields from all the text values of its message."""


class FastPathError(Exception):
    """A message is invalid or unusual, so the full reader must handle it in place of the fast path."""


@dataclass(eq=False, slots=True)
class MessageShape:
    """A prepared reader for ISO 20022 messages that have the same elements in the same order.

    texts: the index and simple type of each element with text. attributes: the element index and name of each
    attribute; the attributes' texts follow those of the elements.
    """

    make: Make
    texts: list[tuple[int, SimpleType]] = field(default_factory=list)
    attributes: list[tuple[int, str]] = field(default_factory=list)

    def fields(self, elements: Sequence[etree._Element]) -> Fields:
        """Check a message's texts and return its fields. Raises FastPathError."""
        texts: list[Any] = [element.text for element in elements]
        if len([text for text in texts if text]) != len(self.texts) - len(self.attributes):
            raise FastPathError  # an empty value, or text between elements
        texts += self._attributes(elements)
        for number, node in self.texts:
            text = texts[number]
            if text and node.trimmed:
                text = text.strip(XML_SPACE)
            if not text or node.check(text):
                raise FastPathError
            texts[number] = text if node.kept is None else text[: node.kept]
        made = self.make(texts)
        assert isinstance(made, dict)
        return ShapedFields(made, self)

    def _attributes(self, elements: Sequence[etree._Element]) -> list[str]:
        found = [
            (number, str(name), str(text))
            for number, element in enumerate(elements)
            if (attributes := element.items())
            for name, text in attributes
            if number or name not in HINTS
        ]
        if [(number, name) for number, name, _ in found] != self.attributes:
            raise FastPathError
        return [text for _, _, text in found]


_forms: dict[tuple[object, ...], MessageShape | None] = {}
"""Cache of shapes, keyed by all tags and child counts. None marks an invalid or rare shape."""


def read_fields_fast(top: etree._Element, message: str) -> Fields | None:
    """Read the fields of a Document or AppHdr by the fast path; None if the full reader is needed."""
    elements = list(top.iter())
    if len(elements) > ELEMENTS_MAX or any([element.tail for element in elements[1:]]):  # noqa: C419 - faster
        return None
    key = (*[str(element.tag) for element in elements], *map(len, elements))
    form = _forms.get(key, _UNKNOWN)
    if form is _UNKNOWN:
        if len(_forms) >= CACHED_SHAPES_MAX:
            _forms.clear()
        form = _forms[key] = _form_of(top, message)
    try:
        return None if form is None else form.fields(elements)
    except FastPathError:
        return None


_UNKNOWN = MessageShape(lambda _: "")


def _form_of(top: etree._Element, message: str) -> MessageShape | None:
    """Build the shape of a message; None if its structure is invalid."""
    finding = _ShapeBuilder(f"{{{NAMESPACE}{message}}}", sum(1 for _ in top.iter()))
    try:
        make = finding.part(top, get_group(load_tree(resolve_version(message) or message)))
    except FastPathError:
        return None
    return MessageShape(make, finding.texts, finding.attributes)


class _ShapeBuilder:
    """A builder of a message's shape, which visits the elements in order."""

    def __init__(self, prefix: str, elements: int) -> None:
        self._prefix = prefix
        self._numbers = count()
        self._behind = count(elements)
        self.texts: list[tuple[int, SimpleType]] = []
        self.attributes: list[tuple[int, str]] = []

    def part(self, element: etree._Element, group: ElementGroup) -> Make:
        """Return the function that builds the fields of an element with children."""
        next(self._numbers)
        found: dict[str, Make] = {}
        several: dict[str, list[Make]] = {}
        last = -1
        for child in element:
            tag = str(child.tag)
            member = (
                group.members.get(tag.removeprefix(self._prefix)) if tag.startswith(self._prefix) else None
            )
            if member is None or member.order < last or (group.is_choice and last not in (-1, member.order)):
                raise FastPathError
            if member.order == last and not member.is_repeatable:
                raise FastPathError
            last = member.order
            make = self._value(child, member.node)
            if member.is_repeatable:
                entries = several.setdefault(member.name, [])
                found[member.name] = _list(entries)
                entries.append(_part({"#": make}) if isinstance(member.node, SimpleType) else make)
                if member.most is not None and len(entries) > member.most:
                    raise FastPathError
            else:
                found[member.name] = make
        if group.required and not (found if group.is_choice else found.keys() >= set(group.required)):
            raise FastPathError
        return _part(found)

    def _value(self, element: etree._Element, node: Any) -> Make:
        if isinstance(node, ElementGroup):
            return self.part(element, node)
        number = next(self._numbers)
        if len(element) or not isinstance(node, SimpleType | TextWithAttributes):
            raise FastPathError
        if isinstance(node, SimpleType):
            self.texts.append((number, node))
            return itemgetter(number)
        found: dict[str, Make] = {}
        for name, text in node.attributes.items():
            behind = next(self._behind)
            self.attributes.append((number, name))
            self.texts.append((behind, text))
            found[f"@{name}"] = itemgetter(behind)
        self.texts.append((number, node.text))
        return _part({**found, "#": itemgetter(number)})


def _part(makes: dict[str, Make]) -> Make:
    items = tuple(makes.items())
    if len(items) == 1:
        [(only, make_only)] = items
        return lambda texts: {only: make_only(texts)}

    def make_part(texts: Sequence[str]) -> Value:
        found: Fields = {}
        for name, make in items:
            found[name] = make(texts)
        return found

    return make_part


def _list(makes: list[Make]) -> Make:
    return lambda texts: [make(texts) for make in makes]  # type: ignore[misc]  # each of them makes a part
