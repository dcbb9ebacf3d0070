"""Generate example FIX messages that a client's mapping accepts.

The mapping is run in reverse: each canonical value goes to the tag that it would be read from. The node's own
parser then reports which required tags are still missing.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any

from adapters.format import NativeMessage
from adapters.formats.fix.check import USER_DEFINED_FIRST
from adapters.formats.fix.dictionary import DictionaryLevel, FieldOrGroup
from adapters.formats.fix.format import FixFormat
from adapters.mapping.base.paths import ABSENT, PRESENT, Path, Tree, find, get_first, parse_path, put
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, MappingFile, RuleLevel
from adapters.mapping.writer.write import native_text
from canonical.message import Kind, Message
from canonical.problems import Problem, Rule
from node.onboarding.fix_tools.sample_trade import SampleSubmission, SampleTrade
from node.onboarding.fix_tools.tag_usage import find_tags_read, find_tags_written
from node.pipeline.clients.client import Client

SOURCE = "0" * 64  # placeholder for an example's digest
_REPAIRS_MAX = 12
_DECISIVE = ("cancels", "answers", "about", "agreed", "affirmed")
_STEP = re.compile(r"(\d+)(?:\[(\d+)\])?(?:/|$)")
_EVERYDAY = {"150": ("F", "2"), "39": ("2",)}  # a filled order; FIX 4.2 says 150=2
_SAMPLES = {
    **dict.fromkeys(("UTCTIMESTAMP", "TZTIMESTAMP"), "20261120-06:30:00.000"),
    **dict.fromkeys(("LOCALMKTDATE", "UTCDATEONLY", "UTCDATE"), "20261120"),
    **dict.fromkeys(("QTY", "PRICE", "AMT", "FLOAT", "INT", "PERCENTAGE", "SEQNUM"), "1"),
    **{"CURRENCY": "JPY", "COUNTRY": "JP", "EXCHANGE": "XTKS", "BOOLEAN": "N"},
}


@dataclass(frozen=True)
class FixExample:
    """An example FIX message as the client would send it. says: a description of its purpose."""

    says: str
    kinds: tuple[Kind, ...]
    decoded: NativeMessage


class FixExampleBuilder:
    """A builder of example FIX messages for one client. header: its session fields, by tag."""

    def __init__(
        self, client: Client, codec: FixFormat, deal: SampleTrade, header: Mapping[str, str]
    ) -> None:
        self._client = client
        self._codec = codec
        self._other = deal.other.lei
        self._header = dict(header)

    def example(self, native: str, saying: SampleSubmission) -> FixExample | None:
        """Build a message of type `native` for a submission; None if the mapping cannot express it."""
        mapping, document = self._client.reads[native], Tree()
        for message in saying.messages:
            document |= message.model_dump(mode="python", exclude_none=True)
        kinds = tuple(message.kind for message in saying.messages)
        for chosen in _variants(mapping, kinds):
            _fill(mapping, document, chosen)
            fields = _with_groups(chosen, self._codec.dictionary.message(native))
            found = self._completed(mapping, NativeMessage(native, {**self._header, **fields}), document)
            if found is not None and summarize_intent(self.read(found)[0]) == summarize_intent(
                saying.messages
            ):
                return FixExample(saying.label, kinds, found)
        return None

    def read(self, decoded: NativeMessage) -> tuple[tuple[Message, ...], tuple[Problem, ...]]:
        """Encode and parse a message as the node would; return its canonical messages and problems."""
        (back,) = self._codec.decode(self._codec.encode((decoded,)))
        name = self._client.settings.reads[decoded.message]
        mapping = self._client.mapping(name)
        is_looked_up = mapping.looks_up or mapping.looks_up_own or self._client.cites_own_message(name, back)
        given = self._client.given(self._other if is_looked_up else None, SOURCE)
        mapped = self._client.read(name, (back,), given)
        return mapped.messages, mapped.problems

    def _completed(
        self, mapping: MappingFile, decoded: NativeMessage, document: Tree
    ) -> NativeMessage | None:
        """Add the fields that the node and the standard require; None if the node still rejects it."""
        for _ in range(_REPAIRS_MAX):
            _, problems = self.read(decoded)
            asked = problems or self.objections(decoded)
            repaired = [self._repaired(mapping, decoded, problem, document) for problem in asked]
            if not any(repaired):
                return None if problems else decoded
        return None

    def objections(self, decoded: NativeMessage) -> tuple[Problem, ...]:
        """Return a message's violations of the FIX standard."""
        (back,) = self._codec.decode(self._codec.encode((decoded,)))
        return back.objections

    def _repaired(
        self, mapping: MappingFile, decoded: NativeMessage, problem: Problem, document: Tree
    ) -> bool:
        """Add the missing field that the problem names; return whether anything was added."""
        steps = _STEP.findall(problem.field)
        if problem.rule is not Rule.REQUIRED or not steps:
            return False
        tree: Any = decoded.fields
        level: DictionaryLevel | None = self._codec.dictionary.message(decoded.message)
        for tag, number in steps[:-1]:
            member = level.members.get(tag) if level else None
            level = member.group if member else None
            entries = tree.setdefault(tag, [{}])
            tree = entries[int(number or 1) - 1]
        tag = steps[-1][0]
        member = level.members.get(tag) if level else None
        if tag in tree or member is None:
            return False
        place = "/".join(tag for tag, _ in steps)
        written = (rule for rule in mapping.field if rule.writes and rule.at[0] == place)
        values = (get_first(document, path) for rule in written for path in rule.to_paths)
        if text := next((value for value in values if isinstance(value, str)), ""):
            tree[tag] = text
            return True
        known = [
            words[place].codes
            for words in (find_tags_read(mapping), find_tags_written(mapping))
            if place in words
        ]
        usual = [code for codes in (_EVERYDAY.get(place, ()), *known) for code in codes]
        tree[tag] = _sample(member, usual)
        return True


def _sample(member: FieldOrGroup, usual: Sequence[str] = ()) -> Any:
    """Return a sample value; for a group, one entry with its required tags. usual: preferred codes."""
    if member.group is None:
        return next(iter((*usual, *member.codes)), _SAMPLES.get(member.type, "[N/A]"))
    needed = member.group.required or (member.group.first,)
    return [{tag: _sample(member.group.members[tag]) for tag in needed}]


def _variants(mapping: MappingFile, kinds: Sequence[Kind]) -> Iterator[Tree]:
    """Yield the minimal native trees that the mapping reads as these kinds of message."""
    for rules in product(*([says for says in mapping.says if says.kind is kind] for kind in kinds)):
        values: dict[str, dict[str, None]] = {}
        for says in rules:
            for place, codes in says.when.items():
                values.setdefault(place, {}).update(dict.fromkeys(codes))
        present = [parse_path(place) for says in rules for place in says.present]
        groups = {path[0].name: [{step.name: "1" for step in path[1:]}] for path in present}
        for chosen in product(*(sorted(codes, key=_rank(place)) for place, codes in values.items())):
            native: Tree = {tag: [dict(entry) for entry in entries] for tag, entries in groups.items()}
            for place, code in zip(values, chosen, strict=True):
                if code not in (ABSENT, PRESENT):
                    put(native, parse_path(place), code)
            mapped_kinds = {
                says.kind for says in mapping.says if all(c.holds(native) for c in says.conditions)
            }
            if mapped_kinds == set(kinds):
                yield {tag: value for tag, value in native.items() if tag not in groups}


def _rank(place: str) -> Callable[[str], int]:
    """Return a sort key that puts a tag's common codes first and keeps the others' order."""
    usual = _EVERYDAY.get(place, ())
    return lambda code: usual.index(code) if code in usual else len(usual)


def _fill(rules: RuleLevel, document: Tree, native: Tree) -> None:
    """Apply inbound rules in reverse to fill `native`. Conditional rules come last, and break no others."""
    for group in rules.group:
        if group.reads:
            entries = [_entry(group, element) for _, element in find(document, group.to_path)]
            if group.at == HERE:
                native.update(entries[0] if entries else {})
            elif entries:
                _add(native, group.at_path, entries)
    reading = [rule for rule in rules.field if rule.reads and rule.to[0] != HERE]
    for rule in sorted(reading, key=lambda rule: bool(rule.when)):
        value = get_first(document, rule.to_paths[0])
        text = native_text(rule, value) if value is not None else None
        if text is None or rule.at[0].startswith(("@", PARENT)) or not _fulfilled(rule, native):
            continue
        if get_first(native, rule.at_paths[0]) is None:
            _put(native, rule.at_paths[0], text)
        if rule.currency and isinstance(value, dict) and "currency" in value:
            _put(native, parse_path(rule.currency), str(value["currency"]))


def _with_groups(native: Tree, level: DictionaryLevel) -> Tree:
    """Return the tree with each bare group entry wrapped in a list.

    Tags that this FIX version lacks are dropped: a mapping may serve several versions.
    """
    found = Tree()
    for tag, value in native.items():
        member = level.members.get(tag)
        if member is not None or int(tag) >= USER_DEFINED_FIRST:
            found[tag] = value
        if member is not None and member.group is not None:
            entries = value if isinstance(value, list) else [value]
            found[tag] = [_with_groups(entry, member.group) for entry in entries]
    return found


def _put(native: Tree, path: Path, text: str) -> None:
    """Set a value in every existing entry of a group, unless the path selects among them."""
    entries = native.get(path[0].name)
    if len(path) == 1 or path[0].chooses or not isinstance(entries, list):
        put(native, path, text)
        return
    for entry in entries:
        _put(entry, path[1:], text)


def _add(native: Tree, path: Path, entries: list[Tree]) -> None:
    """Add entries to a native list, merging them if two groups describe the same entries."""
    step = path[0]
    known = native.setdefault(step.name, [])
    if step.chooses or len(known) != len(entries):
        known.extend(entries)
        return
    for entry, more in zip(known, entries, strict=True):
        entry.update(more)


def _entry(group: RuleLevel, element: Tree) -> Tree:
    native: Tree = {}
    _fill(group, element, native)
    return native


def _fulfilled(rule: FieldRule, native: Tree) -> bool:
    """Return whether the rule's conditions hold, after setting any codes that they need and are absent."""
    for condition in rule.conditions:
        if not condition.holds(native):
            code = rule.when[condition.place][0]
            if condition.get(native) is not None or code in (ABSENT, PRESENT):
                return False
            put(native, parse_path(condition.place), code)
    return True


def summarize_intent(messages: Sequence[Message]) -> list[tuple[Any, ...]]:
    """Reduce messages to kind, references, decision and fund count. A cancellation replaces nothing."""
    return [
        (
            message.kind,
            None if message.kind is Kind.CANCELLATION else message.replaces,
            len(getattr(message, "funds", ())),
            *(getattr(message, name, None) for name in _DECISIVE),
        )
        for message in messages
    ]
