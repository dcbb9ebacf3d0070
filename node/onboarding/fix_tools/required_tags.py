"""Find the tags that a message requires, by omitting each in turn and parsing the rest."""

from collections.abc import Iterator

from adapters.format import Fields, NativeMessage
from node.onboarding.fix_tools.examples import FixExample, FixExampleBuilder, summarize_intent


def find_required_tags(sampler: FixExampleBuilder, example: FixExample) -> frozenset[str]:
    """Return the tag paths without which the node would reject the example or read it differently."""
    whole = summarize_intent(sampler.read(example.decoded)[0])
    found = set()
    for place in dict.fromkeys(list_tag_paths(example.decoded.fields)):
        fields = remove_tag(example.decoded.fields, place.split("/"))
        messages, problems = sampler.read(NativeMessage(example.decoded.message, fields))
        if problems or summarize_intent(messages) != whole:
            found.add(place)
    return frozenset(found)


def list_tag_paths(fields: Fields, outside: str = "") -> Iterator[str]:
    """Yield the path of every field, with group members under their count tag: "78", "78/79"."""
    for tag, value in fields.items():
        yield outside + tag
        for entry in value if isinstance(value, list) else ():
            yield from list_tag_paths(entry, f"{outside}{tag}/")


def remove_tag(fields: Fields, place: list[str]) -> Fields:
    """Return `fields` without the tag at a path, in every entry of its group."""
    tag, *rest = place
    if not rest:
        return {name: value for name, value in fields.items() if name != tag}
    entries = fields[tag]
    assert isinstance(entries, list), f"{tag} is a group"
    left = [entry for entry in (remove_tag(entry, rest) for entry in entries if rest[0] in entry) if entry]
    kept = [*left, *(entry for entry in entries if rest[0] not in entry)]
    changed: Fields = {**fields, tag: kept}
    return changed if kept else remove_tag(fields, [tag])
