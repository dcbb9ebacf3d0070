"""Reconstructs the top-level fields of a native message from its canonical messages.

A node may have to answer a client whose raw bytes only another node holds. It rebuilds the fields, without
groups, from the ledger and the same mapping. Reading them back must give the same canonical values; otherwise
a different mapping read the original.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import Any

from adapters.format import NativeMessage
from adapters.mapping.base.paths import ABSENT, PRESENT, Path, Tree, get_first, parse_path, put
from adapters.mapping.mapping import RAW
from adapters.mapping.reader.read import ReadContext, read_one
from adapters.mapping.rules.rules import HERE, FieldRule, MappingFile
from adapters.mapping.writer.write import native_text
from canonical.identifiers import LinkKind
from canonical.message import CLASSES, Kind, Message

# Fields that the ledger stores under its own identifiers, losing the client's.
_RENAMED, _RENAMED_TERM = ("broker", "investor"), "instrument"
_PARTS = ("allocations", "funds")
# Fields that the node completes after the mapping, so that they need not read back.
_COMPLETED = {
    "terms": (
        _RENAMED_TERM,
        "bond",
        "venue",
        "listing_market",
        "per_piece",
        "security_terms",
        "market_country",
        "order_format",
    ),
    "block": ("settlement_currency",),
}


def reconstruct_native(
    mapping: MappingFile, messages: Sequence[Message], given: ReadContext
) -> NativeMessage | None:
    """Rebuild the top-level native fields that `mapping` reads as `messages`; None if impossible.

    given: the context of the original read. Of several candidates, the one whose codes come first in the
    mapping wins: a new message rather than the first version of a replacement.
    """
    documents: dict[Kind, Tree] = {m.kind: m.model_dump(mode="python", exclude_none=True) for m in messages}
    if len(documents) < len(messages):  # a native message yields each kind only once
        return None
    if not documents.keys() <= {says.kind for says in mapping.says}:
        return None
    by_digest = any(rule.at[0] == RAW for rule in mapping.field)
    if by_digest is not all(message.reference == given.get(RAW) for message in messages):
        return None
    document: Tree = {name: value for each in documents.values() for name, value in each.items()}
    for native in _variants(mapping, list(documents)):
        _write(mapping, document, native)
        if _yields(mapping, native, list(documents)) and _reads(mapping, native, documents, given):
            return NativeMessage(mapping.message, native)
    return None


def _variants(mapping: MappingFile, kinds: list[Kind]) -> Iterator[Tree]:
    """Yield the minimal native trees for which the mapping declares these message kinds."""
    values: dict[str, dict[str, None]] = {}
    for says in mapping.says:
        for place, codes in (*says.when.items(), *((place, (PRESENT,)) for place in says.present)):
            values.setdefault(place, {}).update(dict.fromkeys(codes))
    groups = {group.at for group in mapping.group}
    for chosen in product(*(codes | {ABSENT: None} for codes in values.values())):
        native: Tree = {}
        for place, code in zip(values, chosen, strict=True):
            if code != ABSENT:
                _put(native, parse_path(place), [{}] if place in groups else code)
        if _yields(mapping, native, kinds):
            yield native


def _yields(mapping: MappingFile, native: Tree, kinds: list[Kind]) -> bool:
    """Return whether the fields declare these kinds. The funds, with or without amounts, are not rebuilt."""
    rules = (says for says in mapping.says if says.kind in kinds or not says.if_amounts)
    return [says.kind for says in rules if says.holds(native)] == kinds


def _write(mapping: MappingFile, document: Tree, native: Tree) -> None:
    """Write the fields that the mapping would read; conditional rules last, breaking no condition."""
    rules = [rule for rule in mapping.field if rule.reads and rule.to[0] != HERE]
    for rule in sorted(rules, key=lambda rule: bool(rule.when)):
        value = get_first(document, rule.to_paths[0])
        value = _own_part(mapping, rule, value)
        text = native_text(rule, value) if value is not None else None
        if text is None or rule.at[0].startswith("@") or not _fulfil(rule, native):
            continue
        _put(native, rule.at_paths[0], text)
        currency = rule.currency or next(iter(mapping.currency.at), "")
        if currency and isinstance(value, dict) and "currency" in value:
            _put(native, parse_path(currency), str(value["currency"]))


def _put(native: Tree, path: Path, value: Any) -> None:
    """Set a value, reconciling rules that treat the same element as a list and as a single part."""
    tree, steps = native, list(path)
    for number, step in enumerate(path[:-1]):
        held = tree.get(step.name)
        if isinstance(held, dict) and step.chooses:
            held = tree[step.name] = [held]
        if isinstance(held, list) and not step.chooses:
            steps[number] = replace(step, index=0)
        entries = steps[number].entries(held)
        if not entries or not isinstance(entries[0], dict):
            break
        tree = entries[0]
    put(native, tuple(steps), value)


def _own_part(mapping: MappingFile, rule: FieldRule, value: Any) -> Any:
    """Extract one rule's contribution from a text that several rules have concatenated."""
    alike = [other for other in mapping.field if other.to == rule.to and other.reads]
    between = next((other.adds for other in alike if other.adds), "")
    if not between or not isinstance(value, str):
        return value
    words = {word for other in alike for word in other.codes.values()}
    part, *rest = value.split(between)
    found = []
    while part in words:
        found.append(part)
        part, *rest = rest or [""]
    if rule.codes:
        return next((word for word in found if word in rule.codes.values()), None)
    return between.join((part, *rest)) or None


def _fulfil(rule: FieldRule, native: Tree) -> bool:
    """Return whether a rule's conditions hold, after filling in any absent codes that they need."""
    missing: dict[str, str] = {}
    for condition in rule.conditions:
        if not condition.holds(native):
            code = rule.when[condition.place][0]
            if condition.get(native) is not None or code == PRESENT:
                return False
            missing[condition.place] = code
    for place, code in missing.items():
        _put(native, parse_path(place), code)
    return True


def _reads(mapping: MappingFile, native: Tree, documents: dict[Kind, Tree], given: ReadContext) -> bool:
    """Return whether the rebuilt fields read back as the same top-level canonical values."""
    head = mapping.model_copy(update={"group": ()})
    in_groups = {group.to for group in mapping.group if group.reads}
    names = {kind: [n for n in CLASSES[kind].model_fields if _counts(n, in_groups)] for kind in documents}
    wanted = frozenset(name for each in names.values() for name in each)
    reading = read_one(head, NativeMessage(mapping.message, native), given, wanted, traced=False)
    if any(_matters(problem.path, wanted) for problem in reading.problems):
        return False
    return all(
        _comparable(name, documents[kind].get(name)) == _comparable(name, reading.document.get(name))
        for kind in documents
        for name in names[kind]
        if name != "block"
        or name in documents[kind]
        or len(documents) == 1  # a notice beside it states the block
    )


def _counts(name: str, in_groups: set[str]) -> bool:
    return name not in ("kind", "settlement", "as_stated", *_RENAMED, *in_groups)


def _matters(path: str, wanted: frozenset[str]) -> bool:
    head, _, rest = path.partition(".")
    return head.partition("[")[0] in wanted and not rest.startswith(_RENAMED_TERM)


def _comparable(name: str, value: Any) -> Any:
    """Normalize a field to compare it: parts as a count, without what the node completes, empty as None."""
    if name in _PARTS:
        return len(value or ())
    if name == "links":  # a head message holds only the first order
        named = [(each["kind"], each["value"]) for each in value or ()]
        orders = [each for each in named if each[0] == LinkKind.CLIENT_ORDER]
        return sorted({one for _, one in set(named) - set(orders[1:])})  # one field may give two kinds
    if name in _COMPLETED and value:
        return {key: each for key, each in value.items() if key not in _COMPLETED[name]}
    return list(value) or None if isinstance(value, list | tuple) else value
