"""Finds the content that a format cannot carry in an answer or copy, for display in a trace.

references that stand there by another name, or not at all texts with other characters, or cut what a mapping
itself says of a code that tells less: a constant at "@lost"
"""

import unicodedata
from collections.abc import Iterator
from collections.abc import Mapping as ReadOnly
from typing import Any

from adapters.format import Fields, Format
from adapters.mapping.base.paths import Tree, get_first
from adapters.mapping.mapping import write_native
from adapters.mapping.rules.rules import FieldRule, MappingFile
from adapters.mapping.writer.write import LOST, native_text
from canonical.base import Canonical

_SHORT = {"alias": {}, "identifier": {}, "alias_of_own": {"to": ("reference",)}}
"""Converters that shorten references, each with the rule settings for the full reference."""
_OWN_NAMES = ("id", "@part", "@copy")  # an outgoing message's own ids, which have no other form


def find_losses(
    mapping: MappingFile, value: Canonical, beside: ReadOnly[str, Any], codec: Format
) -> Iterator[tuple[str, str, str]]:
    """Yield (field, intended value, explanation) for content lost or altered by writing `value`."""
    written, whole = (
        write_native(each, value, {**beside, LOST: "Y"}) for each in (mapping, _with_whole_names(mapping))
    )
    if written:
        yield from _left_out(mapping, value.model_dump(mode="python", exclude_none=True))
    for one, other in zip(written, whole, strict=True):
        lost = one.fields.pop(LOST, "")
        if isinstance(lost, str) and lost:
            yield "", "", lost
        for rule in _naming(mapping):
            short, name = (get_first(fields, rule.at_paths[0]) for fields in (one.fields, other.fields))
            if short and short != name:
                yield rule.at[0], str(name), f"is shortened to {short}"
        read = codec.decode(codec.encode((one,)))  # several messages if it had to be split
        kept_texts = {_letters(text) for each in read for text in _texts(each.fields)}
        for text in _texts(one.fields):
            if _letters(text) not in kept_texts:
                yield "", text, "has characters or a length that the format does not allow"


def _left_out(mapping: MappingFile, document: Tree) -> Iterator[tuple[str, str, str]]:
    """Yield each reference that is left out because it does not fit its field.

    One of 17 characters does not fit SWIFT's 16. It gets no alias, since its owner would not recognise that.
    """
    for rule in mapping.field:
        if rule.convert != "fitting" or not all(each.holds(document) for each in rule.write_conditions):
            continue
        name = next((found for path in rule.to_paths if (found := get_first(document, path))), None)
        if name is not None and native_text(rule, name) is None:
            yield rule.at[0], str(name), "is left out: the field allows 16 characters of SWIFT's set X"


def _naming(mapping: MappingFile) -> tuple[FieldRule, ...]:
    return tuple(rule for rule in mapping.field if rule.convert in _SHORT and rule.to[0] not in _OWN_NAMES)


def _with_whole_names(mapping: MappingFile) -> MappingFile:
    """Return a copy of the mapping that never shortens references."""
    rules = [
        rule.model_dump() | {"convert": "text", "characters_max": 0} | _SHORT.get(rule.convert, {})
        if rule in _naming(mapping)
        else rule.model_dump()
        for rule in mapping.field
    ]
    return MappingFile.model_validate({**mapping.model_dump(), "field": rules})


def _texts(fields: Fields) -> Iterator[str]:
    """Yield a message's free-text values."""
    for name, value in fields.items():
        if isinstance(value, str):
            if name in ("text", "name", "description"):
                yield value
        else:
            for entry in value if isinstance(value, list) else (value,):
                yield from _texts(entry)


def _letters(text: str) -> str:
    """Reduce a text to its letters and digits, for comparison."""
    return "".join(sign for sign in unicodedata.normalize("NFKC", text) if sign.isalnum())
