"""`yakujo map diff`: compare two mappings by their rules and by what they read and write."""

from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from adapters.mapping.rules.rules import RuleLevel
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.client_file import read_client_file
from node.onboarding.mapping_tools.examples import (
    MESSAGE_FILE,
    OBJECT,
    encode_example,
    load_canonical,
    parse_example,
)
from node.onboarding.mapping_tools.selection import LoadedMapping
from node.onboarding.mapping_tools.tree_diff import ChangedValue, diff_trees

_REJECTED = "rejected"


class FileDifference(OutputModel):
    """The changes in one file's result. Messages are keyed by reference, numbered if it repeats."""

    file: str
    changes: tuple[ChangedValue, ...]


class MappingDifference(OutputModel):
    """The result of `map diff`. rules: changed settings. files: those read or written differently."""

    rules: tuple[ChangedValue, ...]
    files: tuple[FileDifference, ...]
    compared: int


def diff_mappings(old: LoadedMapping, new: LoadedMapping, files: Sequence[Path]) -> MappingDifference:
    """Compare two mappings. files: client files, or canonical objects as JSON, to run through both."""
    before, after = dict(_settings(old.mapping)), dict(_settings(new.mapping))
    for here, there in ((before, after), (after, before)):
        here |= {name: "has this rule" for name in here if name not in there}
    rules = diff_trees(before, after)
    found = [FileDifference(file=str(file), changes=_in_file(old, new, file)) for file in files]
    return MappingDifference(
        rules=rules, files=tuple(one for one in found if one.changes), compared=len(files)
    )


def list_example_inputs(*examples: Path) -> list[Path]:
    """List the input files of all examples in these folders."""
    patterns = (MESSAGE_FILE, OBJECT)
    return sorted(file for folder in examples for each in patterns for file in folder.glob(f"*/{each}"))


def _in_file(old: LoadedMapping, new: LoadedMapping, file: Path) -> tuple[ChangedValue, ...]:
    if file.name == OBJECT:
        value = load_canonical(file)
        texts = ([message.fields for message in one.decode(encode_example(one, value))] for one in (old, new))
        return diff_trees(*texts)
    raw = read_client_file(file)
    before, after = (_by_reference(parse_example(one, raw)) for one in (old, new))
    for name in before.keys() & after.keys():
        if (_REJECTED in before[name]) is not (_REJECTED in after[name]):  # the whole message would be listed
            for found in (before, after):
                if _REJECTED not in found[name]:
                    found[name] = {"read": ", ".join(found[name])}
    return diff_trees(before, after)


def _by_reference(messages: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Index the messages' contents, or their problems, by reference."""
    seen = Counter[str]()
    found = {}
    for message in messages:
        name = message["reference"] or "without reference"
        seen[name] += 1
        key = name if seen[name] == 1 else f"{name} ({seen[name]})"
        problems = {f"{p['line'] or ''} {p['field']}".strip(): p["rule"] for p in message["problems"]}
        found[key] = dict(zip(message["kinds"], message["messages"], strict=False)) or {_REJECTED: problems}
    return found


def _settings(rules: RuleLevel, place: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the settings of a mapping and of each rule, named by its `at` and `to`."""
    own = rules.model_dump(mode="json", exclude_defaults=True, exclude={"field", "group", "constant"})
    yield place or "file", own
    seen = Counter[str]()
    for kind in ("field", "constant"):
        for rule in getattr(rules, kind):
            at, to = (
                value if isinstance(value, str) else value[0] for value in (rule.at, getattr(rule, "to", ""))
            )
            name = f"{place}{kind} {at} → {to}" if to else f"{place}{kind} {at}"
            seen[name] += 1
            settings = rule.model_dump(mode="json", exclude_defaults=True)
            yield name if seen[name] == 1 else f"{name} ({seen[name]})", settings
    for group in rules.group:
        yield from _settings(group, f"{place}group {group.at} → {group.to}: ")
