"""Reorder repeating group entries that start with a user-defined tag, as some systems send them.

    78=2  9001=a  79=F1  80=600  9001=b  79=F2  80=400
    78=2  79=F1  9001=a  80=600  79=F2  9001=b  80=400     as it is read

The dictionary recognizes the start of an entry only by the group's own tags.
"""

from collections.abc import Iterator, Mapping
from itertools import islice, takewhile
from typing import TypeAlias

from adapters.formats.fix.check import USER_DEFINED_FIRST
from adapters.formats.fix.dictionary import DictionaryLevel

Pair: TypeAlias = tuple[str, str, str]  # tag, "=" or nothing, value

_DIGITS = range(len(str(USER_DEFINED_FIRST)), 10)


def fix_entry_starts(pairs: list[Pair], level: DictionaryLevel) -> list[Pair]:
    """Reorder pairs so that each group entry starts with a standard tag, not a user-defined one."""
    own = [number for number, (tag, _, _) in enumerate(pairs) if len(tag) in _DIGITS and _is_own(tag)]
    behind_counts = [at for at in own if pairs[at - 1][0] not in level.checks and pairs[at - 1][2].strip("0")]
    if not behind_counts:
        return pairs
    groups, before = dict(_groups(level)), dict[str, set[str]]()
    for at in behind_counts:
        group = groups.get(pairs[at - 1][0])
        if group is None or pairs[at][0] in group.members:
            continue
        tags = [tag for tag, _, _ in takewhile(lambda pair: _is_own(pair[0]), islice(pairs, at, None))]
        start = pairs[at + len(tags)][0] if at + len(tags) < len(pairs) else ""
        if start in group.members:
            before.setdefault(start, set()).update(tags)
    return _moved(pairs, before) if before else pairs


def _moved(pairs: list[Pair], before: Mapping[str, set[str]]) -> list[Pair]:
    """Move each tag that starts an entry in front of the user-defined tags directly before it."""
    found, waiting = list[Pair](), list[Pair]()
    for pair in pairs:
        if _is_own(pair[0]):
            waiting.append(pair)
            continue
        is_start = all(tag in before.get(pair[0], ()) for tag, _, _ in waiting)
        found += [pair, *waiting] if is_start else [*waiting, pair]
        waiting = []
    return found + waiting


def _is_own(tag: str) -> bool:
    return tag.isascii() and tag.isdigit() and int(tag) >= USER_DEFINED_FIRST


def _groups(level: DictionaryLevel) -> Iterator[tuple[str, DictionaryLevel]]:
    """Yield every group with its count tag, including nested groups."""
    for tag, member in level.members.items():
        if member.group is not None:
            yield tag, member.group
            yield from _groups(member.group)
