"""The places and values that the product itself declares to be descriptive."""

import re
from functools import cache

from message_variants import Variant
from standard_syntaxes import load_fix_dictionary
from variant_samples import Sample

from adapters.mapping.base.field_classes import field_classes


def is_declared(sample: Sample, operation: str, variant: Variant) -> bool:
    """Return whether a place is classed as harmless or ignored, or its value as neutral."""
    tables = [one.table for one in sample.client.reads.values() if one.table]
    if any(one.columns.get(variant.path[-1]) == "ignored" for one in tables):
        return True
    kind, is_custodian = sample.client.format.kind, sample.label.endswith(":custodian")
    path = tuple(name.replace("ZZZZ", "?") for name in variant.path)
    places = ["/".join(path[:end]) for end in range(1, len(path) + 1)]
    if not _list_harmless(kind, is_custodian=is_custodian).isdisjoint(path if kind == "fix" else places):
        return True
    entries = [one for place in places for one in _index_coded_fields(kind).get(place, ())]
    code = variant.value.strip("/").upper()
    if entries and operation == "add" and sample.label.endswith((":cancel", ":response")):
        return True  # fields are material only in a message that states a trade
    return bool(entries) and not is_custodian and all(_is_neutral(one, code) for one in entries)


@cache
def _list_harmless(kind: str, *, is_custodian: bool) -> set[str]:
    classes = field_classes(kind)
    names = (classes.custodian if is_custodian else classes).harmless
    return {tag for name in names for tag in _list_fix_tags(name)} if kind == "fix" else set(names)


def _list_fix_tags(name: str) -> list[str]:
    """List the tag of a field, or the tags of a component."""
    named = load_fix_dictionary()[1].get(name)
    if named is None:
        return []
    if named.tag == "field":
        return [named.get("number")]
    return [tag for child in named for tag in _list_fix_tags(child.get("name"))]


@cache
def _index_coded_fields(kind: str) -> dict[str, list]:
    """Index the material fields and the conditions by place."""
    classes, index = field_classes(kind), {}
    for fields in (*classes.material, *classes.condition):
        if fields.at in (("150",), ("87",)):  # their other codes are read, not neutral
            continue
        holders = classes.within if kind == "fix" else fields.within or classes.within
        for place in (f"{holder}/{at}".lstrip("./") for holder in holders for at in fields.at):
            index.setdefault(re.sub("/(code|#)$", "", place), []).append(fields)
    return index


def _is_neutral(fields, code: str) -> bool:
    if pattern := getattr(fields, "pattern", ""):
        return not re.fullmatch(pattern, code)
    return code not in fields.values if fields.values else code in fields.neutral
