"""Finds the fields of a message that its mapping ignores, so that a trace can show them."""

from collections.abc import Iterator

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, parse_path
from adapters.mapping.rules.rules import HERE, PARENT, MappingFile, RuleLevel
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule

_HEADER = "AppHdr"  # holds sender and time, no trade data
_TEXT = "not used here: it changes nothing about the trade"


def find_unused_fields(mapping: MappingFile, decoded: NativeMessage) -> list[Problem]:
    """List the native fields that no mapping rule reads, as problems, up to the limit per message."""
    used = frozenset(_used(mapping))
    found: list[Problem] = []
    for place, bare, text in _texts("", "", decoded.fields):
        if len(found) == PROBLEMS_PER_MESSAGE_MAX:
            break
        if not any(holder in used for holder in _holders(bare)):
            problem = build_problem(field=place, value=text, rule=Rule.UNSUPPORTED, text=_TEXT)
            found.append(problem)
    return found


def _texts(place: str, bare: str, tree: Tree) -> Iterator[tuple[str, str, str]]:
    """Yield each text's path, its path without entry numbers, and the text."""
    for name, value in tree.items():
        if name == _HEADER:
            continue
        if name.startswith(("@", "#")):  # an attribute and the text belong to their element
            if name == "#":
                yield place, bare, str(value)
            continue
        at, same = (f"{holder}/{name}" if holder else name for holder in (place, bare))
        for number, entry in enumerate(value if isinstance(value, list) else [value], start=1):
            own = f"{at}[{number}]" if isinstance(value, list) and len(value) > 1 else at
            if isinstance(entry, dict):
                yield from _texts(own, same, entry)
            else:
                yield own, same, str(entry)


def _holders(place: str) -> Iterator[str]:
    """Yield a path and its ancestors, since a rule may read a whole part."""
    while place:
        yield place
        place = place.rpartition("/")[0]


def _used(rules: RuleLevel, holder: str = "") -> Iterator[str]:
    """Yield the paths that the rules name explicitly."""
    if isinstance(rules, MappingFile):
        yield from map(_named, filter(None, _of_file(rules)))
    for rule in rules.field:
        if rule.reads and not rule.passing:
            for at in (*rule.at, *rule.when, *([rule.currency] if rule.currency else [])):
                if at == HERE:
                    yield holder.rstrip("/")
                elif not holder or not at.startswith(PARENT):
                    yield holder + _named(at)
                    yield from (f"{holder}{place}" for place in _choosing(at))
    for group in rules.group:
        if group.reads:
            yield from _used(group, holder if group.at == HERE else f"{holder}{_named(group.at)}/")


def _of_file(mapping: MappingFile) -> Iterator[str]:
    """Yield the paths that decide a whole message's currency, kind, parties and parts."""
    yield from mapping.currency.at
    for says in mapping.says:
        yield from (*says.when, *says.present, *says.unless)
    yield from (mapping.looks_up, mapping.looks_up_own, mapping.party_of, *mapping.looks_up_links)
    if mapping.parts is not None:
        yield from (mapping.parts.key, mapping.parts.number, mapping.parts.total)


def _named(at: str) -> str:
    """Strip the selectors and "#" from a path."""
    return "/".join(step.name for step in parse_path(at) if step.name != "#")


def _choosing(at: str) -> Iterator[str]:
    """Yield the paths of the fields that a path's selectors test."""
    names: list[str] = []
    for step in parse_path(at):
        names.append(step.name)
        yield from ("/".join((*names, *test.names)) for test in step.tests)
