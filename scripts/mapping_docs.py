"""Write docs/appendix/mapping-reference.md from the models of a mapping file, and from the converters."""

import inspect
import json
import re
import tomllib
from pathlib import Path

from adapters.catalog import LAYOUTS
from adapters.field_docs import DescribedFields
from adapters.mapping.converters import converters
from adapters.mapping.rules.rules import MappingFile
from scripts.appendix_tables import APPENDIX, Schema, format_table, format_type
from scripts.mapping_schema import EXTENDING

PAGE = APPENDIX / "mapping-reference.md"
TEXT = """\
# Mapping reference

This page lists the settings, converters and reserved places of a mapping file.
[Mappings](../integrators/mappings.md) explains how to write one. *Native* means in the client's format, and
*canonical* means in the [canonical layout](canonical-layout.md). A *place* is the
[path of a field](../integrators/mappings.md#address-a-field) in either. scripts/mapping_docs.py writes this
page.

{settings}
## Converters

A field rule selects its converter with `convert`.

{converters}
## Reserved places

A name that begins with `@` is not a field of the message. It passes a value between the node and the mapping.

### When reading

{reading}
### When writing

{writing}"""
SECTIONS = {  # each model's heading, and its place in a mapping file
    "MappingFile": ("A file", "at the top, above the first section"),
    "SaysRule": ("What a message says", "under `[[says]]`"),
    "ObjectsRule": ("A status that objects", "under `[[objects]]`"),
    "FieldRule": ("A field", "under `[[field]]`"),
    "GroupRule": ("A group", "under `[[group]]`"),
    "ConstantRule": ("A constant", "under `[[constant]]`"),
    "CurrencyRule": ("The currency", "under `[currency]`"),
    "FillsRule": ("Fills of an order", "under `[fills]`"),
    "PartsRule": ("Messages in several parts", "under `[parts]`"),
    "TableRule": ("A table", "under `[table]`"),
    "DelimitedLayout": ("Delimited layout", "under `[layout]`"),
    "DelimitedLimits": ("Limits of a delimited file", "under `[layout.limits]`"),
    "JsonLayout": ("JSON layout", "under `[layout]`"),
    "XmlLayout": ("XML layout", "under `[layout]`"),
    "FixedWidthLayout": ("Fixed-width layout", "under `[layout]`"),
    "RecordLayout": ("A fixed-width record", "under `[[layout.records]]`"),
    "FieldOfRecord": ("A field of a record", "in a record's `fields`"),
}
LINKS = {name: f"[table](#{heading.lower().replace(' ', '-')})" for name, (heading, _) in SECTIONS.items()}
_COMMENTED_ENTRY = re.compile(r'((?:^    # .*\n)+)    "(\w+)": ', re.MULTILINE)


def page() -> str:
    """Return the text of the page."""
    definitions = _build_definitions()
    reserved = tomllib.loads(Path(__file__).with_name("reserved_places.toml").read_text(encoding="utf-8"))
    return TEXT.format(
        settings="\n".join(_format_section(name, definitions) for name in SECTIONS),
        converters=_format_meanings(_read_converter_comments()),
        reading=_format_meanings(reserved["reading"]),
        writing=_format_meanings(reserved["writing"]),
    )


def _build_definitions() -> Schema:
    """Return the JSON Schemas of a mapping file, of each format's layout and of their parts, by name."""
    file = MappingFile.model_json_schema(schema_generator=DescribedFields)
    file["properties"] |= EXTENDING
    definitions: Schema = {"MappingFile": file, **file["$defs"]}
    for row in LAYOUTS.values():
        layout = row.model.model_json_schema(schema_generator=DescribedFields)
        layout["required"].remove("name")  # the mapping's `message` is its default
        definitions |= {row.model.__name__: layout, **layout.get("$defs", {})}
    return definitions


def _format_section(name: str, definitions: Schema) -> str:
    model, (heading, place) = definitions[name], SECTIONS[name]
    required = model.get("required", ())
    rows: list[tuple[str, ...]] = []
    for key, field in sorted(model["properties"].items(), key=lambda item: item[0] not in required):
        default = "required" if key in required else _format_default(field.get("default"))
        rows.append((f"`{key}`", format_type(field, definitions, LINKS), default, field["description"]))
    table = format_table(("setting", "value", "default", "meaning"), rows)
    return f"## {heading}\n\n{model['description']}\n\nThese settings go {place}.\n\n{table}"


def _format_default(value: object) -> str:
    return "" if value in (None, "", []) or isinstance(value, dict) else f"`{json.dumps(value)}`"


def _read_converter_comments() -> dict[str, str]:
    """Return the comment above each entry of CONVERTERS. Raises KeyError if an entry has none."""
    comments = {name: text for text, name in _COMMENTED_ENTRY.findall(inspect.getsource(converters))}
    return {name: " ".join(comments[name].replace(" # ", " ").split()) for name in converters.CONVERTERS}


def _format_meanings(meanings: dict[str, str]) -> str:
    return format_table(("name", "meaning"), ((f"`{name}`", meanings[name]) for name in sorted(meanings)))


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
