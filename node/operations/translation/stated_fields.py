"""Follow a message's parties and references into its translation, since the canonical layout drops some."""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Final

from adapters.format import NativeMessage
from node.operations.rehearsal.readiness import join_examples
from node.operations.translation.results import StatedField, Statement, TranslationNote

AGENCY: Final = "agency"
_CAPACITY: Final = re.compile(r"(.*/)?(528|22TRCA/code|TradgPtyCpcty/Cd)")
_FOLLOWED: Final = re.compile(
    r"(.*/)?(1|11|37|48|49|56|109|115|128|455|(448|524|782) .*"
    r"|20[A-Z]{4}/reference|9[57][A-Z]{4}/(bic|lei|party|issuer|name|account)"
    r"|AnyBIC|BIC|LEI|PrtryId/(Id|Issr)|SfkpgAcct(/Id)?|Ref/\w+)"
)
_ROLE_TAGS: Final = {"448": "452", "524": "538", "782": "784"}
_WORD: Final = re.compile(r"\w+")
# Values that the shipped mappings write where the canonical layout has none.
_FILLERS: Final = {
    "20MAST/reference": "MAST {} repeats the message's reference: the input has no block reference",
    "PrtryId/Issr": "issuer {}, in place of any that the input states",
}


def list_stated_fields(parts: Sequence[NativeMessage]) -> tuple[StatedField, ...]:
    """List a message's codes of parties, accounts and securities, its references and an agency capacity."""
    found = []
    for place, value in (leaf for part in parts for leaf in _iter_leaves("", part.fields)):
        if _CAPACITY.fullmatch(place) and value in ("A", "AGEN"):
            found.append(StatedField("capacity", AGENCY))
        elif _FOLLOWED.fullmatch(place) and value not in ("", "MANUAL", "NONREF"):
            found.append(
                StatedField(
                    f"tag {place}" if place.isdecimal() else place,
                    re.sub(r"^([A-Z]{6}\w\w)XXX$", r"\1", value),
                )
            )
    return tuple(dict.fromkeys(found))


def _iter_leaves(place: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for name, inner in value.items():
            role = _ROLE_TAGS.get(name)
            step = f"{name} ({role}={value.get(role, '')})" if role else name
            yield from _iter_leaves(f"{place}/{step}".lstrip("/"), inner)
    elif isinstance(value, list):
        for entry in value:
            yield from _iter_leaves(place, entry)
    else:
        yield place, str(value)


def describe_field_losses(
    source: Sequence[Statement], read_back: Sequence[Statement], text: str
) -> Iterator[TranslationNote]:
    """Note each stated field that the output `text` lacks, or has with another value or role."""
    before, after = _group(source), _group(read_back)
    words = {form for word in _WORD.findall(text) for form in (word, word.removesuffix("XXX"))}
    for place, values in before.items():
        written = after.get(place, {})
        missing = [value for value in values if value not in written]
        absent = [value for value in missing if not words.issuperset(_WORD.findall(value))]
        instead = [value for value in written if value not in values]
        if missing and instead:
            change = f"{join_examples(missing)} becomes {join_examples(instead)}"
            yield TranslationNote("changed", f"{place} {change}")
        elif absent:
            yield TranslationNote("lost", f"{place} {join_examples(absent)}")
        for other in after:
            is_new_role = other not in before and other.split("(")[0] == place.split("(")[0]
            if is_new_role and (moved := [value for value in missing if value in after[other]]):
                yield TranslationNote("changed", f"{place} {join_examples(moved)} becomes {other}")
    yield from _note_fillers(source, before, after)


def _note_fillers(
    source: Sequence[Statement], before: dict[str, dict[str, None]], after: dict[str, dict[str, None]]
) -> Iterator[TranslationNote]:
    heads = (statement.messages[0] for statement in source)
    fillers = {"DEPOSITORY", *(head.reference for head in heads if not getattr(head, "block", None))}
    for place, values in after.items():
        text = _FILLERS.get("/".join(place.split("/")[-2:]))
        added = [value for value in values if value in fillers and value not in before.get(place, ())]
        if text and added:
            yield TranslationNote("placeholder", text.format(join_examples(added)))


def _group(statements: Sequence[Statement]) -> dict[str, dict[str, None]]:
    found = defaultdict[str, dict[str, None]](dict)
    for statement in statements:
        for place, value in statement.fields:
            found[place][value] = None
    return found
