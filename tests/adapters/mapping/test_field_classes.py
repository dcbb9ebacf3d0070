"""Every field of every message that a node reads has a class, and the classes name only fields that exist."""

from collections.abc import Iterator
from functools import cache
from xml.etree import ElementTree

import pytest
from scenes.messages.mapping_scene import FILES, mapping

from adapters.formats.fix.dictionary import get_installed_path
from adapters.formats.iso20022.tree import TREES, ElementGroup, get_group, load_tree
from adapters.formats.swift_mt.layout import MtSequence, load_layout
from adapters.formats.swift_mt.messages import MESSAGES
from adapters.mapping.base.field_classes import field_classes
from adapters.mapping.guards.field_readers import list_field_readers
from adapters.mapping.rules.rules import MappingFile

FIX_DICTIONARIES = ("FIX.4.2", "FIX.4.4", "FIX.5.0SP2", "FIXT.1.1")
INSTRUCTIONS = ("530", "541", "543")  # a node only writes them


def reading(kind: str, *, custodian: bool = False) -> list[MappingFile]:
    """The shipped mappings that read messages of a format."""
    shipped = (mapping(f"{file.parent.name}/{file.stem}") for file in FILES)
    return [each for each in shipped if each.format == kind and (each.custodian if custodian else each.says)]


@cache
def fix_fields(version: str) -> set[tuple[str, ...]]:
    """Each field of the messages that are read, as the names and tags of it and of all that contains it."""
    root = ElementTree.parse(get_installed_path(version)).getroot()  # noqa: S314  installed with quickfix
    tags = {field.attrib["name"]: field.attrib["number"] for field in root.iterfind("fields/field")}
    components = {part.attrib["name"]: part for part in root.iterfind("components/component")}

    def walk(element: ElementTree.Element, outer: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
        for child in element:
            name = child.attrib["name"]
            own = (*outer, name) if child.tag == "component" else (*outer, tags[name], name)
            if child.tag == "field":
                yield own
            else:
                yield from walk(components[name] if child.tag == "component" else child, own)

    types = {each.message for each in reading("fix")}
    messages = [each for each in root.iterfind("messages/message") if each.get("msgtype") in types]
    return {
        field
        for top in (*root.iterfind("header"), *messages, *root.iterfind("trailer"))
        for field in walk(top, ())
    }


def fix_classified() -> set[str]:
    classes = field_classes("fix")
    material = {at.rpartition("/")[2] for fields in classes.material for at in fields.at}
    return {*classes.read, *classes.harmless, *material}


@pytest.mark.parametrize("version", FIX_DICTIONARIES)
def test_every_fix_field_has_a_class(version: str):
    conditions = {at.partition("/")[0] for each in field_classes("fix").condition for at in each.places}
    classified, fields = fix_classified() | conditions, fix_fields(version)
    assert len(fields) > 20
    assert sorted({field[-1] for field in fields if classified.isdisjoint(field)}) == []


def test_fix_classes_name_fields_of_the_dictionaries_and_no_field_has_two():
    fields = {field for version in FIX_DICTIONARIES for field in fix_fields(version)}
    assert fix_classified() - {name for field in fields for name in field} == set()
    classes = field_classes("fix")
    material = {at.rpartition("/")[2] for each in classes.material for at in each.at}
    named = {field[-1] for field in fields if field[-2] in material}
    assert named & {*classes.read, *classes.harmless} == set()
    assert set(classes.read) & set(classes.harmless) == set()


def test_material_fix_fields_are_looked_for_wherever_the_dictionaries_have_them():
    classes = field_classes("fix")
    checked = {
        f"{holder}/{at}".lstrip("/") for each in classes.material for holder, at in classes.places(each)
    }
    tags = {place.rpartition("/")[2] for place in checked}
    missed = set()
    for field in (field for version in FIX_DICTIONARIES for field in fix_fields(version)):
        path = [name for name in field if name.isdecimal()]
        if path[-1] in tags and not any("/".join(path[:end]) in checked for end in range(1, len(path) + 1)):
            missed.add("/".join(path))
    # The accounts of a trade capture report: the message says only the block.
    assert {place for place in missed if not place.startswith("552/78/")} == set()


def mt_places(sequence: MtSequence, outer: str = "") -> Iterator[str]:
    yield from (outer + name for name in sequence.places)
    for name, inner in sequence.sequences.items():
        yield from mt_places(inner, f"{outer}{name}/")


def iso_places(group: ElementGroup, outer: str = "") -> Iterator[str]:
    for name, member in group.members.items():
        if isinstance(member.node, ElementGroup):
            yield from iso_places(member.node, f"{outer}{name}/")
        else:
            yield outer + name


def places_of(kind: str, *, custodian: bool) -> set[str]:
    """Each field of the messages of a format that are read, from custodians or from the two sides."""
    if kind == "swift_mt":
        types = [each for each in MESSAGES if each not in INSTRUCTIONS and each.startswith("54") is custodian]
        return {place for top in map(load_layout, types) if top for place in mt_places(top)}
    read = {each.message[:8] for each in reading(kind, custodian=custodian)}
    documents = (get_group(load_tree(name)) for name in set(TREES.values()) if name[:8] in read)
    return {
        place for each in documents for body in each.members.values() for place in iso_places(get_group(body))
    }


def classified_places(kind: str, *, custodian: bool) -> set[str]:
    classes = field_classes(kind)
    if custodian:
        return {*classes.custodian.read, *classes.custodian.harmless, *classes.custodian.material}
    material = {
        f"{holder}/{at}".lstrip("/") for each in classes.material for holder, at in classes.places(each)
    }
    conditions = (place for each in classes.condition for place in each.places)
    return {*classes.read, *classes.harmless, *material, *conditions}


def is_within(inner: str, outer: str) -> bool:
    return f"{inner}/".startswith(f"{outer}/")


@pytest.mark.parametrize("custodian", [False, True])
@pytest.mark.parametrize("kind", ["swift_mt", "iso20022"])
def test_every_mt_field_and_iso_element_has_a_class(kind: str, *, custodian: bool):
    classified, places = classified_places(kind, custodian=custodian), places_of(kind, custodian=custodian)

    def has_class(place: str) -> bool:
        holder, _, name = place.rpartition("/")
        if f"{holder}/{name[:2]}?/amount" in classified:
            return True
        if holder.startswith(("OthrAmts/", "TradDtls/Comssn/TtlComssn")) and not custodian:
            place = "/".join(place.split("/")[:2])  # a charge's direction and conversion go with its amount
        return any(is_within(place, each) or is_within(each, place) for each in classified)

    assert len(places) > 100
    assert sorted(place for place in places if not has_class(place)) == []


@pytest.mark.parametrize("kind", ["swift_mt", "iso20022"])
def test_places_classed_as_read_are_read_by_a_shipped_mapping(kind: str):
    classes = field_classes(kind)
    for custodian, listed in ((False, classes.read), (True, classes.custodian.read)):
        read = {each.place for one in reading(kind, custodian=custodian) for each in list_field_readers(one)}
        assert [at for at in listed if not any(is_within(at, p) or is_within(p, at) for p in read)] == []


def test_material_iso_elements_exist():
    places = places_of("iso20022", custodian=False)
    named = (
        at.removesuffix("/#").removesuffix("/@Ccy") for at in classified_places("iso20022", custodian=False)
    )
    assert [at for at in named if not any(is_within(place, at) for place in places)] == []


def test_shipped_mappings_ignore_no_material_field():
    assert [
        each.ignores for kind in ("fix", "swift_mt", "iso20022") for each in reading(kind) if each.ignores
    ] == []
