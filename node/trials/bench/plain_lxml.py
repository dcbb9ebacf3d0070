"""The lxml baseline for setr.027: parsing, schema validation, and reading every element.

The schema is that of iso20022.org if the operator has it, or else an equivalent one generated from the
format's tables.
"""

import json
from collections.abc import Callable
from importlib import resources
from pathlib import Path
from typing import Any

from lxml import etree

from adapters.formats.iso20022.tree import NAMESPACE, TREES

MESSAGE, HEADER = "setr.027.001.05", "head.001.001.02"
_CHECKED = {MESSAGE: "Document", HEADER: "AppHdr"}
_XS = "http://www.w3.org/2001/XMLSchema"
_FACETS = {
    "pattern": "pattern",
    "length_min": "minLength",
    "length_max": "maxLength",
    "digits": "totalDigits",
    "decimals": "fractionDigits",
    "minimum": "minInclusive",
}


def lxml_reader(raw: bytes, schemas: Path | None) -> Callable[[], object]:
    """Return a function that parses and validates a setr.027 file with plain lxml, for repeated timing."""
    checked = {
        f"{{{NAMESPACE}{message}}}{root}": _schema(message, schemas) for message, root in _CHECKED.items()
    }
    parser = etree.XMLParser(resolve_entities=False, no_network=True, load_dtd=False, remove_blank_text=True)

    def work() -> list[object]:
        read: list[object] = []
        for top in etree.fromstring(raw, parser):
            name = str(top.tag)
            if not checked[name].validate(top):
                raise ValueError(f"{name} is not valid")
            read += [(element.tag, element.text, element.items()) for element in top.iter()]
        return read

    return work


def _schema(message: str, schemas: Path | None) -> etree.XMLSchema:
    return etree.XMLSchema(etree.parse(schemas / f"{message}.xsd") if schemas else _own_schema(message))


def _own_schema(message: str) -> etree._Element:
    """Build an XSD from the format's own table of elements and rules."""
    source = resources.files("adapters.formats.iso20022") / "trees" / f"{TREES[message]}.json"
    table = json.loads(source.read_text(encoding="utf-8"))
    namespace = NAMESPACE + message
    root = etree.Element(f"{{{_XS}}}schema", nsmap={"xs": _XS, None: namespace})
    root.set("targetNamespace", namespace)
    root.set("elementFormDefault", "qualified")
    name, kind = table["root"].split()
    _put(root, "element", name=name, type=kind)
    for kind, part in table["parts"].items():
        _add_part(_put(root, "complexType", name=kind), part)
    for kind, facets in table["texts"].items():
        inner = _put(_put(root, "simpleType", name=kind), "restriction", base=f"xs:{facets['base']}")
        for code in facets.get("codes", ()):
            _put(inner, "enumeration", value=code)
        for facet, its_name in _FACETS.items():
            if facet in facets:
                _put(inner, its_name, value=str(facets[facet]))
    return root


def _add_part(found: etree._Element, part: dict[str, Any]) -> None:
    if "text" in part:
        extension = _put(_put(found, "simpleContent"), "extension", base=part["text"])
        for name, kind in part.get("attributes", {}).items():
            _put(extension, "attribute", name=name, type=kind, use="required")
        return
    if "any" in part:
        _put(_put(found, "sequence"), "any", namespace=part["any"], processContents="lax")
        return
    order = "choice" if "choice" in part else "sequence"
    inner = _put(found, order)
    for line in part[order]:
        name, kind, counts = line.split()
        least, most = counts.replace("*", "unbounded").split("..")
        _put(inner, "element", name=name, type=kind, minOccurs=least, maxOccurs=most)


def _put(above: etree._Element, kind: str, /, **attributes: str) -> etree._Element:
    return etree.SubElement(above, f"{{{_XS}}}{kind}", attributes)
