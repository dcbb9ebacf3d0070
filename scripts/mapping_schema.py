"""Write mappings/mapping.schema.json, which editors use to complete and check mapping files.

The schema derives from the models, and its descriptions from the docstrings of their fields.
"""

import json
from itertools import chain
from pathlib import Path
from typing import Any

from adapters.catalog import FORMATS, LAYOUTS
from adapters.field_docs import DescribedFields
from adapters.mapping.check import list_model_paths
from adapters.mapping.converters.converters import CONVERTERS
from adapters.mapping.rules.rules import MappingFile
from canonical.answer import Answer
from canonical.message import CLASSES, NODE_KINDS

ROOT = Path(__file__).parent.parent
PATH = ROOT / "mappings" / "mapping.schema.json"
IN_LISTS = ("FieldRule", "GroupRule", "SaysRule", "ConstantRule", "fixed_width.Record")
NOTHING = {"not": {"description": "there is no such setting"}}
OPEN = {"additionalProperties": True}  # the engine Tombi takes a table for closed where nothing is said
EXTENDING = {  # no model has these settings, because adapters.mapping.rules.inheritance applies them first
    "extends": {"type": "string", "description": "The mapping on which this one builds."},
    "leaves_out": {
        "type": "array",
        "items": {"type": "string"},
        "description": "Native or canonical places whose rules are not inherited from the extended mapping. "
        "A material field that is listed here is ignored.",
    },
}

Schema = dict[str, Any]


def build_mapping_schema() -> Schema:
    """Build the JSON Schema of a mapping file."""
    found = MappingFile.model_json_schema(schema_generator=DescribedFields)
    definitions: Schema = found.pop("$defs")
    for schema in (found, *definitions.values()):
        if "properties" in schema:
            _simplify(schema)
    field = definitions["FieldRule"]["properties"]
    several = {"type": ["string", "array"], "items": {"type": "string"}}
    for rule, name in ((field, "at"), (field, "to"), (definitions["CurrencyRule"]["properties"], "at")):
        rule[name] = {**several, "description": rule[name]["description"]}
    known = {"type": "string", "enum": _places(), "description": field["to"]["description"]}
    field["to"] = {"anyOf": [known, field["to"]]}
    field["convert"]["enum"] = sorted(CONVERTERS)
    definitions["Kind"]["enum"] = [kind.value for kind in CLASSES if kind not in NODE_KINDS]
    found["properties"]["format"]["enum"] = [kind for kind, row in FORMATS.items() if not row.unmapped]
    found["properties"] |= EXTENDING
    definitions["GroupRule"]["properties"]["leaves_out"] = found["properties"]["leaves_out"]
    found |= _layouts(definitions, found["properties"]["layout"])
    for schema in (found, *definitions.values()):
        _describe_parts(definitions, schema)
    del found["required"]  # a file that extends another has them from there
    for name, schema in {**definitions, "": found}.items():
        _underline_one_word(name, schema)
    head = {"$schema": "http://json-schema.org/draft-07/schema#", "title": "A mapping file of yakujo"}
    return {**head, **{name: value for name, value in found.items() if name != "title"}, "$defs": definitions}


def _simplify(schema: Schema) -> None:
    """Remove what editors should not show: titles, empty defaults, null and Markdown."""
    schema.pop("description", None)
    schema.pop("title", None)
    for own in schema["properties"].values():
        own.pop("title", None)
        if own.get("default") in ("", None, 0, [], {}):
            own.pop("default", None)
        if "anyOf" in own:
            own["anyOf"] = [each for each in own["anyOf"] if each != {"type": "null"}]
        own["description"] = own.pop("description").replace("`", "")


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
        schema = row.model.model_json_schema(
            ref_template=f"#/$defs/{kind}.{{model}}", schema_generator=DescribedFields
        )
        inside = {f"{kind}.{name}": value for name, value in schema.pop("$defs", {}).items()}
        schema["required"] = [name for name in schema["required"] if name != "name"]  # the message's own
        for each in (schema, *inside.values()):
            _simplify(each)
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
