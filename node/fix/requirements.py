"""Find the tags that a message requires, by omitting each in turn and parsing the rest."""

from collections.abc import Iterator

from adapters.format import Decoded, Fields
from node.fix.examples import ExampleMaker, FixExample, gist


def needed_places(sampler: ExampleMaker, example: FixExample) -> frozenset[str]:
    """Return the tag paths without which the node would reject the example or read it differently."""
    whole = gist(sampler.read(example.decoded)[0])
    found = set()
    for place in dict.fromkeys(places_in(example.decoded.fields)):
        fields = without(example.decoded.fields, place.split("/"))
        messages, problems = sampler.read(Decoded(example.decoded.message, fields))
        if problems or gist(messages) != whole:
            found.add(place)
    return frozenset(found)


def places_in(fields: Fields, outside: str = "") -> Iterator[str]:
    """Yield the path of every field, with group members under their count tag: "78", "78/79"."""
    for tag, value in fields.items():
        yield outside + tag
        for entry in value if isinstance(value, list) else ():
            yield from places_in(entry, f"{outside}{tag}/")


def without(fields: Fields, place: list[str]) -> Fields:
    """Return `fields` without the tag at a path, in every entry of its group."""
    tag, *rest = place
    if not rest:
        return {name: value for name, value in fields.items() if name != tag}
    entries = fields[tag]
    assert isinstance(entries, list), f"{tag} is a group"
    left = [entry for entry in (without(entry, rest) for entry in entries if rest[0] in entry) if entry]
    kept = [*left, *(entry for entry in entries if rest[0] not in entry)]
    changed: Fields = {**fields, tag: kept}
    return changed if kept else without(fields, [tag])
