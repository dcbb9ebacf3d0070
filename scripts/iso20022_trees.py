"""Make adapters/formats/iso20022/trees/*.json from ISO 20022 schemas: names, cardinalities and facets.

    python scripts/iso20022_trees.py DIRECTORY_OF_XSD MESSAGE ... [--to adapters/formats/iso20022/trees]

The schemas (iso20022.org) stay outside the package. A schema that uses a construct these tables cannot
hold is an error, so that a table never says less than its schema in silence.
"""

import argparse
import json
from pathlib import Path
from typing import Any

from lxml import etree

XS = "{http://www.w3.org/2001/XMLSchema}"
FACETS = {
    "minLength": "length_min",
    "maxLength": "length_max",
    "totalDigits": "digits",
    "fractionDigits": "decimals",
    "minInclusive": "minimum",
    "pattern": "pattern",
}
NUMBERS = {"minLength", "maxLength", "totalDigits", "fractionDigits"}


def main() -> None:
    """Write one table per message named on the command line."""
    parser = argparse.ArgumentParser(
        description="Generate the tables of ISO 20022 messages from their schemas."
    )
    parser.add_argument("directory", type=Path, help="the folder with the .xsd files")
    parser.add_argument("messages", nargs="+", help="setr.027.001.05 ...")
    parser.add_argument(
        "--to",
        type=Path,
        default=Path("adapters/formats/iso20022/trees"),
        help="the output folder for the tables",
    )
    options = parser.parse_args()
    for message in options.messages:
        schema = etree.parse(options.directory / f"{message}.xsd").getroot()
        (options.to / f"{message}.json").write_text(render_table(convert_schema(schema)), encoding="utf-8")


def convert_schema(schema: etree._Element) -> dict[str, Any]:
    """Convert a schema to a table of its root, parts (complex types) and texts (simple types)."""
    [root] = schema.findall(f"{XS}element")
    parts = {get_name(node): convert_complex_type(node) for node in schema.findall(f"{XS}complexType")}
    texts = {get_name(node): convert_simple_type(node) for node in schema.findall(f"{XS}simpleType")}
    return {"root": f"{get_name(root)} {root.attrib['type']}", "parts": parts, "texts": texts}


def convert_complex_type(node: etree._Element) -> dict[str, Any]:
    """Convert a complex type: a sequence, a choice, any content, or a text with attributes."""
    [body] = node
    kind = get_local_name(body)
    if kind == "simpleContent":
        [extension] = body
        attributes = {get_name(a): get_attribute_type(a) for a in extension}
        return {"text": extension.attrib["base"], "attributes": attributes}
    if kind not in ("sequence", "choice") or body.attrib:
        raise ValueError(f"{get_name(node)}: {kind} with {dict(body.attrib)} is not supported")
    if [get_local_name(child) for child in body] == ["any"]:
        return {"any": body[0].attrib["namespace"]}
    return {kind: [format_element(child) for child in body]}


def format_element(node: etree._Element) -> str:
    """Format an element as "name type min..max", with * for unbounded."""
    if get_local_name(node) != "element" or set(node.attrib) - {"name", "type", "minOccurs", "maxOccurs"}:
        raise ValueError(f"{get_local_name(node)} with {dict(node.attrib)} is not supported")
    most = node.attrib.get("maxOccurs", "1").replace("unbounded", "*")
    return f"{get_name(node)} {node.attrib['type']} {node.attrib.get('minOccurs', '1')}..{most}"


def convert_simple_type(node: etree._Element) -> dict[str, Any]:
    """Convert a simple type to its base and facets."""
    [restriction] = node
    text: dict[str, Any] = {"base": restriction.attrib["base"].removeprefix("xs:")}
    for facet in restriction:
        kind, value = get_local_name(facet), facet.attrib["value"]
        if kind == "enumeration":
            text.setdefault("codes", []).append(value)
        elif kind == "length":
            text |= {"length_min": int(value), "length_max": int(value)}
        elif FACETS[kind] in text:
            raise ValueError(f"{get_name(node)}: two facets {kind} are not supported")
        else:
            text[FACETS[kind]] = int(value) if kind in NUMBERS else value
    return text


def get_attribute_type(node: etree._Element) -> str:
    """Return an attribute's type. Raises ValueError unless the attribute is required."""
    if get_local_name(node) != "attribute" or node.attrib.get("use") != "required":
        raise ValueError(f"{get_local_name(node)} with {dict(node.attrib)} is not supported")
    return node.attrib["type"]


def get_name(node: etree._Element) -> str:
    """The name attribute of a schema node."""
    return node.attrib["name"]


def get_local_name(node: etree._Element) -> str:
    """The name of a schema node's own element without its namespace."""
    return etree.QName(node).localname


def render_table(table: dict[str, Any]) -> str:
    """Render the table as JSON with one type per line, which keeps diffs readable."""
    sections = [f'"root": {json.dumps(table["root"])}']
    for section in ("parts", "texts"):
        lines = [f"{json.dumps(name)}: {json.dumps(body)}" for name, body in sorted(table[section].items())]
        sections.append(f'"{section}": {{\n' + ",\n".join(lines) + "\n}")
    return "{\n" + ",\n".join(sections) + "\n}\n"


if __name__ == "__main__":
    main()
