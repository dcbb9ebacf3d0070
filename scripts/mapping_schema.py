"""Write mappings/mapping.schema.json, which editors use to complete and check mapping files.

The schema derives from the models, and its descriptions from docs/appendix/mapping-reference.md.
"""

import json
import re
from itertools import chain
from pathlib import Path
from typing import Any

from adapters.catalog import FORMATS, LAYOUTS
from adapters.mapping.check import list_model_paths
from adapters.mapping.converters import CONVERTERS
from adapters.mapping.rules import MappingFile
from canonical.answer import Answer
from canonical.message import CLASSES, NODE_KINDS

ROOT = Path(__file__).parent.parent
PATH = ROOT / "mappings" / "mapping.schema.json"
PAGES = ROOT / "docs" / "reference"
PAGE = PAGES / "mapping-reference.md"
LAYOUT_PAGES = {
    "json": "json-xml.md",
    "xml": "json-xml.md",
    "delimited": "files.md",
    "fixed_width": "fixed-width.md",
}
HEADINGS = {  # of the page, by the model whose settings stand below
    "A file": "MappingFile",
    "A field": "FieldRule",
    "A group": "GroupRule",
    "What a message says": "SaysRule",
    "A constant": "ConstantRule",
    "Messages in several parts": "PartsRule",
    "Fills of an order": "FillsRule",
    "A table": "TableRule",
    "The currency": "CurrencyRule",
}
IN_LISTS = ("FieldRule", "GroupRule", "SaysRule", "ConstantRule", "fixed_width.Record")
NOTHING = {"not": {"description": "there is no such setting"}}
OPEN = {"additionalProperties": True}  # the engine Tombi takes a table for closed where nothing is said
EXTENDING = {"extends": "string", "leaves_out": "array"}

Schema = dict[str, Any]


def build_mapping_schema() -> Schema:
    """Build the JSON Schema of a mapping file."""
    found = MappingFile.model_json_schema()
    definitions: Schema = found.pop("$defs")
    models = {**definitions, "MappingFile": found}
    for name, schema in models.items():
        if "properties" in schema:
            _describe(schema, load_descriptions()[name])
    field = definitions["FieldRule"]["properties"]
    several = {"type": ["string", "array"], "items": {"type": "string"}}
    for rule, name in ((field, "at"), (field, "to"), (definitions["CurrencyRule"]["properties"], "at")):
        rule[name] = {**several, "description": rule[name]["description"]}
    known = {"type": "string", "enum": _places(), "description": field["to"]["description"]}
    field["to"] = {"anyOf": [known, field["to"]]}
    field["convert"]["enum"] = sorted(CONVERTERS)
    definitions["Kind"]["enum"] = [kind.value for kind in CLASSES if kind not in NODE_KINDS]
    found["properties"]["format"]["enum"] = [kind for kind, row in FORMATS.items() if not row.unmapped]
    for name, kind in EXTENDING.items():
        items = {"items": {"type": "string"}} if kind == "array" else {}
        found["properties"][name] = {
            "type": kind,
            **items,
            "description": load_descriptions()["MappingFile"][name],
        }
    definitions["GroupRule"]["properties"]["leaves_out"] = found["properties"]["leaves_out"]
    found |= _layouts(definitions, found["properties"]["layout"])
    for schema in (found, *definitions.values()):
        _describe_parts(definitions, schema)
    del found["required"]  # a file that extends another has them from there
    for name, schema in {**definitions, "": found}.items():
        _underline_one_word(name, schema)
    head = {"$schema": "http://json-schema.org/draft-07/schema#", "title": "A mapping file of yakujo"}
    return {**head, **{name: value for name, value in found.items() if name != "title"}, "$defs": definitions}


def load_descriptions() -> dict[str, dict[str, str]]:
    """Read each setting's description from the mapping reference, by model and name."""
    found: dict[str, dict[str, str]] = {name: {} for name in HEADINGS.values()}
    for section in re.split(r"^##+ ", PAGE.read_text(encoding="utf-8"), flags=re.MULTILINE):
        model = HEADINGS.get(section.partition("\n")[0])
        for names, text in re.findall(r"^\| (`.*?) \| (.*) \|$", section, re.MULTILINE) if model else ():
            found[str(model)] |= dict.fromkeys(re.findall(r"`\[*(\w+)\]*`", names), _plain(text))
    return found


def _describe(schema: Schema, texts: dict[str, str]) -> None:
    schema.pop("description", None)
    schema.pop("title", None)
    for name, own in schema["properties"].items():
        own.pop("title", None)
        if own.get("default") in ("", None, 0, [], {}):
            own.pop("default", None)
        if "anyOf" in own:
            own["anyOf"] = [each for each in own["anyOf"] if each != {"type": "null"}]
        if name in texts:
            own["description"] = texts[name]


def _describe_parts(definitions: Schema, schema: Schema) -> None:
    """Copy each setting's description to the definition it refers to, since editors look only there."""
    for own in schema.get("properties", {}).values():
        refers = [each["$ref"] for each in (own, *own.get("anyOf", ())) if "$ref" in each]
        if len(refers) == 1 and "description" in own:
            definitions[refers[0].rpartition("/")[2]].setdefault("description", own["description"])


def _places() -> list[str]:
    """The canonical places, for completion; in a group they count from its entries."""
    roots = [*(model for kind, model in CLASSES.items() if kind not in NODE_KINDS), Answer]
    return sorted({place for root in roots for place in list_model_paths(root)})


def _layouts(definitions: Schema, shown: Schema) -> Schema:
    """What each format has under [layout], chosen by the file's format.

    shown: that of any format. Editors complete by it, as they do not look into conditions.
    """
    settings: dict[str, list[Schema]] = {}
    every: Schema = {}
    chosen: Schema = {
        "properties": {"layout": {"properties": every, "additionalProperties": NOTHING}},
        **OPEN,
    }
    for kind, row in LAYOUTS.items():
        schema = row.model.model_json_schema(ref_template=f"#/$defs/{kind}.{{model}}")
        inside = {f"{kind}.{name}": value for name, value in schema.pop("$defs", {}).items()}
        schema["required"] = [name for name in schema["required"] if name != "name"]  # the message's own
        for each in (schema, *inside.values()):
            _describe(each, {**_meanings_in(LAYOUT_PAGES["delimited"]), **_meanings_in(LAYOUT_PAGES[kind])})
        definitions |= {**inside, f"{kind}.layout": schema}
        for name, own in schema["properties"].items():
            settings.setdefault(name, []).append(own)
        of_kind = {"properties": {"format": {"const": kind}}, "required": ["format"], **OPEN}
        then = {"properties": {"layout": {"$ref": f"#/$defs/{kind}.layout"}}, **OPEN}
        chosen = {"if": of_kind, "then": then, "else": chosen}
    of_formats = {name for kind, form in FORMATS.items() if kind not in LAYOUTS for name in form.model_fields}
    shown |= OPEN
    shown["properties"] = {name: _joined(found) for name, found in settings.items()}
    shown["properties"] |= {name: {"description": "a setting of the format"} for name in sorted(of_formats)}
    every |= {name: {} for name in shown["properties"]}
    return chosen


def _joined(found: list[Schema]) -> Schema:
    """A setting that several formats have, each in its own way: all that it may be in any of them."""
    if all(each == found[0] for each in found):
        return found[0]
    values = [each["enum"] for each in found if "enum" in each]
    choice = {"enum": list(dict.fromkeys(chain(*values)))} if len(values) == len(found) else {}
    return {"description": found[0].get("description", ""), **choice}


def _meanings_in(page: str) -> dict[str, str]:
    """Read the descriptions of a layout's settings from a manual page."""
    rows = re.findall(r"^\| (`.*?) \| (.*?) \|", (PAGES / page).read_text(encoding="utf-8"), re.MULTILINE)
    return {name: _plain(text) for names, text in reversed(rows) for name in re.findall(r"`(\w+)`", names)}


def _plain(text: str) -> str:
    """A text of a page without its links and marks."""
    return re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", text).replace("`", "").removesuffix(", see below")


def _underline_one_word(name: str, schema: Schema) -> None:
    """Have editors mark a setting that does not exist, and not all that stands beside it.

    Those with the engine Taplo mark a whole table where it may have no further settings, and one setting
    where its value fits nothing. In a list of tables they look for each table one step too deep: `items`,
    which says nothing of a table, leads them back.
    """
    if schema.get("additionalProperties") is False:
        schema["additionalProperties"] = NOTHING
    if name in IN_LISTS:
        schema["items"] = {"$ref": f"#/$defs/{name}"}


def text() -> str:
    """Render the schema as the text of mapping.schema.json."""
    return json.dumps(build_mapping_schema(), indent=1, ensure_ascii=False) + "\n"


if __name__ == "__main__":
    PATH.write_text(text(), encoding="utf-8")
