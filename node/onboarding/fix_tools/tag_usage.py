"""Find the tags and codes that a mapping reads or writes.

A place is the path of tags from the message to the field, without entry selectors: "78/136/137".
"""

import re
from dataclasses import dataclass, field

from adapters.mapping.base.paths import ABSENT, PRESENT, Path, parse_path
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, MappingFile, RuleLevel

_ORDINARY = re.compile(r"\d+")


@dataclass
class TagUsage:
    """A mapping's use of one tag. means: the canonical fields that it is mapped to.

    codes: the recognized codes with their meanings; no meaning where the standard's name suffices.
    """

    means: dict[str, None] = field(default_factory=dict)
    codes: dict[str, dict[str, None]] = field(default_factory=dict)


Vocabulary = dict[str, TagUsage]


def find_tags_read(mapping: MappingFile) -> Vocabulary:
    """Return the tags and codes that a mapping reads, by tag path."""
    found: Vocabulary = {}
    for says in mapping.says:
        _conditions(found, says.when, ())
    _walk(found, mapping, (), reading=True)
    return found


def find_tags_written(mapping: MappingFile) -> Vocabulary:
    """Return the tags and codes that a mapping writes, by tag path."""
    found: Vocabulary = {}
    _walk(found, mapping, (), reading=False)
    return found


def _walk(found: Vocabulary, rules: RuleLevel, outside: tuple[str, ...], *, reading: bool) -> None:
    for rule in rules.field:
        if rule.reads if reading else rule.writes:
            places = rule.at if reading else rule.at[:1]
            for at in places:
                _note(found, rule, at, outside, reading=reading)
            _conditions(found, rule.when, outside)
    for constant in () if reading else rules.constant:
        use = _use(found, parse_path(constant.at), outside)
        if use is not None and isinstance(constant.value, str):
            use.codes.setdefault(constant.value, {})
    for group in rules.group:
        if group.reads if reading else group.writes:
            inside = outside if group.at == HERE else (*outside, *_tags(group.at_path))
            _use(found, group.at_path, outside)
            _walk(found, group, inside, reading=reading)


def _note(found: Vocabulary, rule: FieldRule, at: str, outside: tuple[str, ...], *, reading: bool) -> None:
    path = parse_path(at)
    if path[0].name == PARENT:
        path, outside = path[1:], outside[:-1]
    use = _use(found, path, outside)
    if use is None:
        return
    if rule.to[0] != HERE:
        use.means[rule.to[0]] = None
    written = () if reading else rule.written_as.items()
    codes = rule.codes if reading or not rule.written_as else {}
    for code, meaning in (*codes.items(), *((code, meaning) for meaning, code in written)):
        use.codes.setdefault(code, {})[meaning] = None
    if rule.currency:
        _use(found, parse_path(rule.currency), outside)


def _conditions(found: Vocabulary, when: dict[str, tuple[str, ...]], outside: tuple[str, ...]) -> None:
    for at, codes in when.items():
        use = _use(found, parse_path(at), outside)
        if use is not None:
            for code in codes:
                if code not in (ABSENT, PRESENT):
                    use.codes.setdefault(code, {})


def _use(found: Vocabulary, path: Path, outside: tuple[str, ...]) -> TagUsage | None:
    """Get or create the usage entry for a path; None if the path is not made of FIX tags."""
    tags = _tags(path)
    if not all(_ORDINARY.fullmatch(tag) for tag in tags):
        return None
    for depth, step in enumerate(path, 1):
        for test in step.tests:
            chooser = found.setdefault("/".join((*outside, *tags[:depth], *test.names)), TagUsage())
            if test.equal:
                chooser.codes.setdefault(test.value, {})
    for depth in range(1, len(tags)):
        found.setdefault("/".join((*outside, *tags[:depth])), TagUsage())
    return found.setdefault("/".join((*outside, *tags)), TagUsage())


def _tags(path: Path) -> tuple[str, ...]:
    return tuple(step.name for step in path)
