"""Change, repeat or add one value at a time in a message, whatever its syntax.

A syntax turns bytes into a tree of `Node` and back, without the product's codecs.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import NamedTuple

# Values that stand for one another. The samples' network knows these firms, funds and securities.
ALTERNATIVES = (
    "F3 F1 F2",
    "JP3435000009 JP3633400001",
    "6758 7203",
    "USD JPY",
    "XNGO XTKS",
    "20261119 20261120",
    "2026-11-19 2026-11-20",
    "2026/11/19 2026/11/20",
    "SELL BUY",
    "Sell Buy",
    "sell buy",
    "売 買",
    "cancel new",
    "取消 新規 訂正",
)
OTHER_BIC = "RIVLJPJT"
_OTHER = {one: words[one == words[0]] for words in map(str.split, ALTERNATIVES) for one in words}


@dataclass(eq=False)
class Definition:
    """A field or group that a standard allows.

    values: those to add; all codes, if it has a list. choice: the children that exclude one another.
    """

    values: tuple[str, ...] = ()
    children: dict[str, "Definition"] = field(default_factory=dict)
    choice: tuple[str, ...] = ()
    is_required: bool = False
    repeats: bool = False
    form: str = ""


@dataclass(frozen=True)
class Node:
    """A field, or one entry of a group. form: what else its syntax needs to write it."""

    name: str
    value: str | None = None
    children: tuple["Node", ...] = ()
    form: str = ""
    definition: Definition | None = None


class Variant(NamedTuple):
    """A message that differs in one value. path: the names down to it. position: the indexes down to it."""

    path: tuple[str, ...]
    value: str
    position: tuple[int, ...]
    original: Node
    nodes: tuple[Node, ...]

    @property
    def root(self) -> Node:
        """The original message with `nodes` at the position."""
        return _splice(self.original, self.position, *self.nodes)

    @property
    def holder(self) -> Node:
        """The group around the field or group that was changed or repeated."""
        node = self.root
        for index in self.position[:-1]:
            node = node.children[index]
        return node


def list_other_values(node: Node) -> list[str]:
    """List every other code of a field, or else one other value of the same form."""
    codes = node.definition.values if node.definition else ()
    return [one for one in codes if one != node.value] if len(codes) > 1 else [alter(node.value)]


class Document(NamedTuple):
    """A parsed sample, with the functions of its syntax."""

    root: Node
    write: Callable[[Node], bytes]
    list_other_values: Callable[[Node], list[str]] = list_other_values


def alter(text: str) -> str:
    """Return another valid value of the same form."""
    if text in _OTHER:
        return _OTHER[text]
    if re.fullmatch("[A-Z]{4}JPJT", text):
        return OTHER_BIC
    if moment := re.fullmatch(r"(2026-?\d\d-?\d\d)(.{6,})", text):
        return alter(moment[1]) + moment[2]
    if number := re.fullmatch(r"(.*)(\d)(\D*)", text):
        return f"{number[1]}{int(number[2]) % 9 + 1}{number[3]}"
    return text[:-1] + ("Y" if text.endswith("X") else "X") if text else "7"


def change_values(document: Document) -> Iterator[Variant]:
    """Give each field each of its other values."""
    for path, position, node in _walk(document.root):
        for value in document.list_other_values(node) if node.value is not None else ():
            yield Variant(path, value, position, document.root, (replace(node, value=value),))


def repeat_values(document: Document, *, in_groups: bool) -> Iterator[Variant]:
    """Repeat each field, or each group, with one other value.

    The copy stands once behind the original and once before it, as a reader may keep the first or the last.
    """
    for outer, position, node in _walk(document.root):
        is_repeatable = node.name and node.name[0] not in "@#" and bool(node.children) is in_groups
        for inner, below, leaf in _walk(node) if is_repeatable else ():
            if leaf.value is None or (below and node.definition and _is_too_deep(node, below)):
                continue
            for value in document.list_other_values(leaf)[:1]:
                copy = _splice(node, below, replace(leaf, value=value))
                for pair in ((node, copy), (copy, node)):
                    yield Variant(outer + inner, value, position, document.root, pair)


def _is_too_deep(group: Node, below: tuple[int, ...]) -> bool:
    """A group that the standard allows once is repeated only for its own fields."""
    return not group.definition.repeats and len(below) > 1


def add_values(document: Document) -> Iterator[Variant]:
    """Add each field that a group lacks, and a further entry for each field that all entries lack."""
    present = {path for path, _, _ in _walk(document.root)}
    for outer, position, holder in _walk(document.root):
        own, names = holder.definition or Definition(), [one.name for one in holder.children]
        allowed = list(own.children)
        for number, (name, definition) in enumerate(own.children.items()):
            if not definition.repeats if name in names else name in own.choice:
                continue
            earlier = set(allowed[: number + 1])
            at = max((index for index, one in enumerate(names, start=1) if one in earlier), default=0)
            at = at if own.choice or set(names) & set(allowed) else len(names)
            for inner, value, new in _list_additions(name, definition):
                if name not in names or outer + inner not in present:
                    grown = replace(holder, children=(*holder.children[:at], new, *holder.children[at:]))
                    yield Variant(outer + inner, value, position, document.root, (grown,))


@cache
def _list_additions(name: str, definition: Definition) -> list[tuple[tuple[str, ...], str, Node]]:
    return list(_build_each(name, definition))


def _build_each(name: str, definition: Definition) -> Iterator[tuple[tuple[str, ...], str, Node]]:
    """Build the smallest valid node around each value of each field below a definition."""
    for value in definition.values:
        yield (name,), value, Node(name, value, form=definition.form)
    for wanted, child in definition.children.items():
        chosen = () if wanted in definition.choice else definition.choice[:1]
        needed = {
            other: None if other == wanted else next(_build_each(other, one))[2]
            for other, one in definition.children.items()
            if other == wanted or other in chosen or (one.is_required and other not in definition.choice)
        }
        for path, value, node in _build_each(wanted, child):
            yield (name, *path), value, Node(name, children=tuple(one or node for one in needed.values()))


def _walk(node: Node, path: tuple = (), position: tuple = ()) -> Iterator[tuple[tuple, tuple, Node]]:
    yield path, position, node
    for index, child in enumerate(node.children):
        yield from _walk(child, (*path, child.name) if child.name else path, (*position, index))


def _splice(node: Node, position: tuple[int, ...], *new: Node) -> Node:
    """Return a tree with `new` in place of the node at a position."""
    if not position:
        return new[0]
    index, children = position[0], node.children
    middle = (_splice(children[index], position[1:], *new),) if position[1:] else new
    return replace(node, children=(*children[:index], *middle, *children[index + 1 :]))


OPERATIONS = {
    "change": change_values,
    "repeat": partial(repeat_values, in_groups=False),
    "repeat_group": partial(repeat_values, in_groups=True),
    "add": add_values,
}
