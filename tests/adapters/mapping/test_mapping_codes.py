"""Every code that a shipped mapping compares with, or writes, is one of its standard's.

A word that is none is never met: what it stands for is then taken as something else, without a word.
"""

from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from scenes.messages.mapping_scene import FILES, mapping
from scenes.messages.swift_mt_codes import is_of_swift_mt

from adapters.formats.fix.dictionary import DictionaryLevel as FixLevel
from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.formats.iso20022.facets import SimpleType
from adapters.formats.iso20022.tree import ElementGroup, load_tree, resolve_version
from adapters.mapping.base.paths import ABSENT, PRESENT, parse_path
from adapters.mapping.file import MappingFile
from adapters.mapping.rules.rules import PARENT, RuleLevel

Names = tuple[str, ...]
Coded = tuple[Names, str]  # a native place without what chooses its entries, and a code that stands there

STANDARDS = ("fix", "iso20022", "swift_mt")
VERSIONS = ("FIX.4.2", "FIX.4.3", "FIX.4.4", "FIX.5.0SP2")


def named(file: Path) -> str:
    return f"{file.parent.name}/{file.stem}"


def joined(above: Names, place: str) -> Iterator[Coded | Names]:
    """The names of a place from the top of its message, behind the codes that choose its entries."""
    names = above
    for step in parse_path(place):
        if step.name == PARENT:
            names = names[:-1]
        elif step.name != "@":
            names = (*names, step.name)
        yield from (((*names, *test.names), test.value) for test in step.tests)
    yield names


def place_of(above: Names, place: str) -> Names:
    *_, names = joined(above, place)
    return names


def in_conditions(above: Names, conditions: dict[str, tuple[str, ...]]) -> Iterator[Coded]:
    for place, values in conditions.items():
        *chosen, names = joined(above, place)
        yield from chosen
        yield from ((names, value) for value in values if value not in (ABSENT, PRESENT))


def in_level(level: RuleLevel, above: Names = ()) -> Iterator[Coded]:
    """The codes of all rules of a message or a group."""
    for rule in level.field:
        yield from in_conditions(above, rule.when)
        for at in rule.at:
            *chosen, names = joined(above, at)
            yield from chosen
            yield from ((names, code) for code in rule.codes)
        written = [*rule.written_as.values()]
        if rule.default is not None and (rule.codes or rule.written_as):
            written.append(rule.default)
        yield from ((place_of(above, rule.at[0]), code) for code in written)
    for constant in level.constant:
        if isinstance(constant.value, str):
            yield place_of(above, constant.at), constant.value
    for group in level.group:
        yield from in_conditions(above, group.when)
        *chosen, names = joined(above, group.at)
        yield from chosen
        yield from in_level(group, names)


def in_mapping(rules: MappingFile) -> Iterator[Coded]:
    yield from in_conditions((), rules.informs)
    for says in rules.says:
        yield from in_conditions((), {**says.when})
        yield from in_conditions((), says.unless)
    if rules.parts is not None:
        yield from in_conditions((), rules.parts.when)
    yield from in_level(rules)


@cache
def fix_codes() -> dict[str, set[str]]:
    """The codes of every field that has a list of them, by tag, of all versions: brokers mix them."""
    found: dict[str, set[str]] = {}

    def look(level: FixLevel) -> None:
        for tag, member in level.members.items():
            if member.codes:
                found.setdefault(tag, set()).update(member.codes)
            if member.group is not None:
                look(member.group)

    for dictionary in (load(get_installed_path(version)) for version in VERSIONS):
        for message in dictionary.messages():
            look(dictionary.message(message))
    return found


def is_of_iso20022(message: str, names: Names, code: str) -> bool:
    """Whether the element may hold the code; true too of what is no element of the message."""
    version = resolve_version("head.001.001.02" if names[0] == "AppHdr" else message)
    assert version is not None
    node = load_tree(version).node
    if names[0] != "AppHdr":
        assert isinstance(node, ElementGroup)
        node = next(iter(node.members.values())).node
    for name in names[names[0] == "AppHdr" :]:
        if not isinstance(node, ElementGroup) or name not in node.members:
            return True
        node = node.members[name].node
    return not isinstance(node, SimpleType) or node.check(code) is None


def is_of_fix(names: Names, code: str) -> bool:
    """Whether the tag may hold the code; true of a tag without a list of codes."""
    codes = fix_codes().get(names[-1])
    return codes is None or code in codes


def is_standard(rules: MappingFile, names: Names, code: str) -> bool:
    if rules.format == "fix":
        return is_of_fix(names, code)
    if rules.format == "iso20022":
        return is_of_iso20022(rules.message, names, code)
    return is_of_swift_mt(rules.message.removeprefix("MT"), names, code)


@pytest.mark.parametrize("file", [f for f in FILES if mapping(named(f)).format in STANDARDS], ids=named)
def test_every_code_is_one_of_its_standard(file: Path) -> None:
    rules = mapping(named(file))
    coded = [(names, code) for names, code in in_mapping(rules) if names and not names[0].startswith("@")]
    assert coded or rules.custodian  # in ISO 20022 statuses are elements
    wrong = {f"{'/'.join(names)}: {code}" for names, code in coded if not is_standard(rules, names, code)}
    assert not wrong
