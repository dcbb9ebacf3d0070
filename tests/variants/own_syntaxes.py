"""CSV, JSON, XML and fixed width as trees. Each record may gain the fields in NEW_FIELDS."""

import csv
import io
import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby
from xml.sax.saxutils import escape, quoteattr

from lxml import etree
from message_variants import Definition, Document, Node

NEW_FIELDS = {
    "Status": "Cancelled",
    "StampDuty": "700",
    "ValueDate": "2026-11-27",
    "SettlementCurrency": "USD",
    "CustodyAccount": "7654321",
}
RECORD = Definition(children={name: Definition((value,)) for name, value in NEW_FIELDS.items()}, repeats=True)


def parse_csv(raw: bytes) -> Document:
    """Parse a table in code page 932. A cell that is added or repeated gets a column of its own."""
    header, *rows = csv.reader(io.StringIO(raw.decode("cp932")))
    records = (Node("row", children=tuple(map(Node, header, row)), definition=RECORD) for row in rows)
    return Document(Node("", children=tuple(records)), _write_csv)


def _write_csv(root: Node) -> bytes:
    rows = [
        {
            (name, number): cell.value
            for name, run in groupby(row.children, lambda one: one.name)
            for number, cell in enumerate(run)
        }
        for row in root.children
    ]
    columns, text = list(max(rows, key=len)), io.StringIO()
    cells = ([row.get(one, row.get((one[0], 0), "")) for one in columns] for row in rows)
    csv.writer(text).writerows([[name for name, _ in columns], *cells])
    return text.getvalue().encode("cp932")


def parse_json(raw: bytes) -> Document:
    """Parse a JSON document, or one on each line. Numbers keep their spelling."""
    load = partial(json.loads, parse_int=str.encode, parse_float=str.encode)
    texts = raw.splitlines() if raw.splitlines()[0].endswith(b"}") else [raw]
    root = Node("", children=tuple(_read_json("", load(text)) for text in texts))
    return Document(root, lambda node: "\n".join(map(_write_json, node.children)).encode())


def _read_json(name: str, value: object) -> Node:
    if isinstance(value, list):
        return Node(name, children=tuple(_read_json("item", one) for one in value), form="list")
    if isinstance(value, dict):
        return Node(name, children=tuple(map(_read_json, value, value.values())), definition=RECORD)
    return Node(name, value.decode(), form="number") if isinstance(value, bytes) else Node(name, value)


def _write_json(node: Node) -> str:
    if node.value is not None:
        return node.value if node.form else json.dumps(node.value)
    if node.form:
        return f"[{', '.join(map(_write_json, node.children))}]"
    return "{" + ", ".join(f'"{one.name}": {_write_json(one)}' for one in node.children) + "}"


def parse_xml(raw: bytes) -> Document:
    """Parse a client's own XML. A place counts from the root element."""
    root = read_element(etree.fromstring(raw), RECORD)
    return Document(replace(root, name=""), lambda one: write_element(replace(one, name=root.name)).encode())


def read_element(element: etree._Element, definition: Definition | None) -> Node:
    """Read an element. Beside attributes, "@name", its text is the child "#"."""
    name, text = etree.QName(element).localname, (element.text or "").strip()
    children = [Node(f"@{key}", value) for key, value in element.items()]
    for child in element.iterchildren("*"):
        own = definition and definition.children.get(etree.QName(child).localname)
        children.append(read_element(child, RECORD if definition is RECORD and len(child) else own))
    if not children:
        return Node(name, text, definition=definition)
    return Node(name, None, (*children, *([Node("#", text)] if text else [])), definition=definition)


def write_element(node: Node) -> str:
    """Write an element that `read_element` has read."""
    if node.value is not None:
        return escape(node.value) if node.name == "#" else f"<{node.name}>{escape(node.value)}</{node.name}>"
    attributes = (f" {one.name[1:]}={quoteattr(one.value)}" for one in node.children if one.name[0] == "@")
    inner = (write_element(one) for one in node.children if one.name[0] != "@")
    return f"<{node.name}{''.join(attributes)}>{''.join(inner)}</{node.name}>"


def parse_fixed_width(layout: Mapping[str, Sequence[tuple[str, int]]], raw: bytes) -> Document:
    """Parse records. layout: by a record's first byte, the names and widths of the fields behind it.

    A field that is added stands behind the last one, in the filler if the record has one.
    """
    records = []
    for line in raw.decode("latin-1").splitlines():
        fields, start = [], 1
        for name, width in layout[line[0]]:
            fields.append(Node(name, line[start : start + width].rstrip(" "), form=str(width)))
            start += width
        records.append(Node(line[0], None, tuple(fields), str(len(line)), RECORD))
    return Document(Node("", children=tuple(records)), _write_fixed_width)


def _write_fixed_width(root: Node) -> bytes:
    lines = []
    for record in root.children:
        text = record.name + "".join(one.value.ljust(int(one.form or 0)) for one in record.children)
        lines.append(text.rstrip(" ").ljust(int(record.form)) + "\r\n")
    return "".join(lines).encode("latin-1")
