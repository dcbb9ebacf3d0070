"""Generate a QuickFIX data dictionary with only the messages that one client sends and receives.

It derives from the dictionary that the node uses for the client. Fields that the node does not need are
optional, and the client's custom tags and codes are added, so an engine accepts all that both sides send.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from node.onboarding.fix_tools.clients import FixClient
from node.onboarding.fix_tools.engagement import MessageRule, RulesOfEngagement, TagRule


def build_data_dictionaries(speaking: FixClient, rules: RulesOfEngagement) -> dict[str, bytes]:
    """Build a client's dictionary files by name: one, or with FIXT.1.1 a session and an application one."""
    *transport, application = speaking.dictionary_files
    found = {f"{rules.client}-session.xml": path.read_bytes() for path in transport}
    return {**found, f"{rules.client}.xml": _made(application, rules)}


def _made(path: Path, rules: RulesOfEngagement) -> bytes:
    root = ElementTree.parse(path).getroot()  # noqa: S314  the operator's own file
    book = _DictionaryEditor(root)
    wanted = {message.type for message in (*rules.sent, *rules.received)}
    messages = root.find("messages")
    assert messages is not None, f"{path} is a dictionary"
    for message in list(messages):
        if message.get("msgtype") not in wanted and message.get("msgcat") != "admin":
            messages.remove(message)
    for rule in (*rules.sent, *rules.received):
        book.add(rule)
    for rule in rules.sent:
        book.relax(rule)
    book.drop_unused()
    ElementTree.indent(root, " ")
    text: bytes = ElementTree.tostring(root, encoding="utf-8", xml_declaration=True)
    return text + b"\n"


class _DictionaryEditor:
    """An editor of a data dictionary's XML."""

    def __init__(self, root: Element) -> None:
        self._root = root
        self._fields = {str(one.get("name")): one for one in root.iterfind("fields/field")}
        self._names = {str(one.get("number")): name for name, one in self._fields.items()}
        self._components = {str(one.get("name")): one for one in root.iterfind("components/component")}

    def add(self, rule: MessageRule) -> None:
        """Add a message's non-standard tags and codes."""
        message = self._message(rule.type)
        for tag in rule.tags:
            number = tag.place.rpartition("/")[2]
            if number not in self._names:
                self._add_field(number)
            self._add_codes(self._fields[self._names[number]], tag)
            if message is not None:
                self._add_member(message, tag.place.split("/"))

    def relax(self, rule: MessageRule) -> None:
        """Mark the fields that the client may omit as optional."""
        message = self._message(rule.type)
        needed = {tag.place for tag in rule.tags if len(tag.needed_in) == len(rule.variants)}
        for child, place in self._members(message) if message is not None else ():
            if place not in needed:
                child.set("required", "N")

    def drop_unused(self) -> None:
        """Remove components and fields that no message uses."""
        holders = [part for name in ("header", "trailer", "messages") for part in self._root.iterfind(name)]
        used, waiting = set[str](), holders
        while waiting:
            names = {(child.tag, str(child.get("name"))) for holder in waiting for child in holder.iter()}
            fresh = {name for kind, name in names if kind == "component"} - used
            used |= {name for _, name in names}
            waiting = [self._components[name] for name in fresh if name in self._components]
        for path, known in (("components", self._components), ("fields", self._fields)):
            holder = self._root.find(path)
            for name, element in known.items():
                if holder is not None and name not in used:
                    holder.remove(element)

    def _message(self, kind: str) -> Element | None:
        return self._root.find(f"messages/message[@msgtype='{kind}']")

    def _add_field(self, number: str) -> None:
        holder = self._root.find("fields")
        assert holder is not None, "a dictionary has fields"
        name = f"Tag{number}"
        self._fields[name] = ElementTree.SubElement(holder, "field", number=number, name=name, type="STRING")
        self._names[number] = name

    @staticmethod
    def _add_codes(field: Element, tag: TagRule) -> None:
        known = {value.get("enum") for value in field.iterfind("value")}
        for code, meaning in tag.codes.items() if known else ():
            if code not in known:
                words = "".join(c if c.isalnum() else "_" for c in meaning.upper()) or f"CODE_{code}"
                ElementTree.SubElement(field, "value", enum=code, description=words)

    def _add_member(self, holder: Element, place: Sequence[str]) -> None:
        """Add a missing field to a message or group, if its enclosing groups exist."""
        for number in place[:-1]:
            found = next(
                (one for one in self._direct(holder) if one.get("name") == self._names[number]), None
            )
            if found is None or found.tag != "group":
                return
            holder = found
        name = self._names[place[-1]]
        sections = [one for part in ("header", "trailer") for one in self._root.iterfind(part)]
        if all(one.get("name") != name for part in (holder, *sections) for one in self._direct(part)):
            ElementTree.SubElement(holder, "field", name=name, required="N")

    def _direct(self, holder: Element) -> Iterator[Element]:
        """Yield the fields and groups of one level, expanding components."""
        for child in holder:
            if child.tag == "component":
                yield from self._direct(self._components[str(child.get("name"))])
            else:
                yield child

    def _members(self, holder: Element, outside: str = "") -> Iterator[tuple[Element, str]]:
        """Yield all members of a message with their tag paths; a component's own path is empty."""
        for child in holder:
            name = str(child.get("name"))
            if child.tag == "component":
                yield child, ""
                yield from self._members(self._components[name], outside)
            else:
                place = outside + str(self._fields[name].get("number"))
                yield child, place
                if child.tag == "group":
                    yield from self._members(child, f"{place}/")
