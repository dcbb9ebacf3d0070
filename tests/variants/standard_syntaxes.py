"""FIX, SWIFT MT and ISO 20022 as trees. The standards' tables say which fields may be added."""

import json
import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from importlib import resources
from itertools import groupby

from lxml import etree
from message_variants import OTHER_BIC, Definition, Document, Node, alter
from own_syntaxes import read_element, write_element
from scenes.messages.mapping_scene import fix_bytes

from adapters.formats.fix.dictionary import get_installed_path
from adapters.formats.iso20022.tree import NAMESPACE, TREES
from adapters.formats.swift_mt.layout import MtSequence, load_layout

LEI = "5493001KJTIIGC8Y1R12"
FIX_VALUES = {
    "BOOLEAN": ("Y", "N"),
    "COUNTRY": ("US",),
    "CURRENCY": ("USD",),
    "EXCHANGE": ("XNGO",),
    "LOCALMKTDATE": ("20261126",),
    "MONTHYEAR": ("202612",),
    "UTCTIMESTAMP": ("20261119-06:00:00",),
}
MT_VALUES = {
    "11A": "//USD",
    "12A": "/ISIT/FUT",
    "12B": "//CALL",
    "13A": "//515",
    "17B": "//Y",
    "19A": "//JPY7,",
    "28E": "1/MORE",
    "35B": "ISIN JP3435000009",
    "36B": "//UNIT/7,",
    "90A": "//PRCT/7,",
    "92A": "//7,",
    "92B": "//USD/JPY/7,",
    "94B": "//EXCH/XNGO",
    "95L": f"//{LEI}",
    "95P": f"//{OTHER_BIC}",
    "97A": "//F3",
    "98A": "//20261126",
    "99A": "//007",
    "99B": "//007",
}
MT_CODES = (
    "CANC NEWM PREA RVSL INST CAST NEWM/DUPL NEWM/COPY",
    "SELL BUYI",
    "FREE APMT",
    "FAMT UNIT AMOR",
    "DISC ACTU PREM",
    "REPU TRAD",
    "NAFI AFFI",
    "NMAT MACH",
    "CAND PACK REJT DEND",
    "PARC PAIN",
)
MT_AMOUNTS = "ACRU CHAR COUN EXEC ISDI LEVY LOCL LOCO MARG OTHR PSTA REGF STAM STEX TRAX VATA WITH"
ISO_VALUES = {
    "boolean": ("true", "false"),
    "date": ("2026-11-26",),
    "dateTime": ("2026-11-26T10:00:00",),
    "decimal": ("7",),
    "gYearMonth": ("2026-12",),
}
ISO_TEXTS = f"""
F3 USD US XX 007 0007 FFICSX {OTHER_BIC} JP3435000009 {LEI} 77777777 777777777 setr.027.001.05
"""


def parse_fix(raw: bytes) -> Document:
    """Parse a FIX 4.4 message. Its length, group counts and checksum are computed when it is written."""
    (_, kind), *fields = (one.split("=", 1) for one in raw.decode().split("\x01")[2:-2])
    root = _read_fix_entry("", _define_fix_message(kind), fields)
    return Document(root, lambda node: fix_bytes(f"35={kind}|{_write_fix(node)}"))


@cache
def load_fix_dictionary(version: str = "FIX.4.4") -> tuple[etree._Element, dict[str, etree._Element]]:
    """Return a dictionary of QuickFIX, and its fields and components by name."""
    root = etree.parse(get_installed_path(version)).getroot()
    return root, {one.get("name"): one for one in root.xpath("fields/field | components/component")}


@cache
def _define_fix_message(kind: str) -> Definition:
    parts = load_fix_dictionary()[0].xpath(f"header | messages/message[@msgtype='{kind}']")
    fields = (pair for part in parts for pair in _define_fix_fields(part))
    return Definition(children={tag: one for tag, one in fields if tag not in ("8", "9", "35")})


def _define_fix_fields(holder: etree._Element) -> Iterator[tuple[str, Definition]]:
    for child in holder:
        named = load_fix_dictionary()[1][child.get("name")]
        if child.tag == "component":
            yield from _define_fix_fields(named)
        elif child.tag == "group":
            children = dict(_define_fix_fields(child))
            next(iter(children.values())).is_required = True
            yield named.get("number"), Definition(children=children, repeats=True)
        elif named.get("type") not in ("DATA", "LENGTH"):  # neither is valid alone
            codes = tuple(one.get("enum") for one in named)
            yield named.get("number"), Definition(codes or FIX_VALUES.get(named.get("type"), ("7",)))


def _read_fix_entry(name: str, definition: Definition, fields: list[list[str]]) -> Node:
    children: list[Node] = []
    while fields:
        own = definition.children.get(fields[0][0])
        if name and (own is None or (children and own.is_required)):
            break
        tag, value = fields.pop(0)
        if own and own.repeats:
            children += [_read_fix_entry(tag, own, fields) for _ in range(int(value))]
        else:
            children.append(Node(tag, value, definition=own))
    return Node(name, children=tuple(children), definition=definition)


def _write_fix(node: Node) -> str:
    if node.value is not None:
        return f"{node.name}={node.value}|"
    runs = (list(run) for _, run in groupby(node.children, lambda one: one.name))
    return "".join(
        (f"{run[0].name}={len(run)}|" if run[0].value is None else "") + "".join(map(_write_fix, run))
        for run in runs
    )


def parse_mt(raw: bytes) -> Document:
    """Parse the text blocks of one or more MT messages."""
    messages = []
    for header, kind, text in re.findall(r"(?s)(\{1:.*?\{2:.(\d{3}).*?\{4:)(.*?)\r?\n-}", raw.decode()):
        fields = (one.split(":", 1) for one in re.split(r"\r?\n:", text)[1:])
        messages.append(replace(_read_sequence("", _define_sequence(load_layout(kind)), fields), form=header))
    return Document(Node("", children=tuple(messages)), lambda node: _write_mt(node).encode(), _alter_mt)


@cache
def _define_sequence(layout: MtSequence) -> Definition:
    ordered = [(one.order, name, _define_sequence(one)) for name, one in layout.sequences.items()]
    choice = [name for names in layout.one_of for name in names if layout.is_repeated]
    for name, place in layout.places.items():
        tag = name[:2] + place.options[0]
        own = Definition((MT_VALUES.get(tag, "//ZZZZ"),), is_required=place.is_required, form=tag)
        for qualifier in MT_AMOUNTS.split() if name == "19?" else (name[2:].replace("?", "ZZZZ"),):
            ordered.append((place.order, name[:2] + qualifier, own))
            choice += [name[:2] + qualifier] if name in choice else []
    children = {name: one for _, name, one in sorted(ordered, key=lambda entry: entry[0])}
    return Definition((), children, tuple(choice), layout.is_required, layout.is_repeated)


def _read_sequence(name: str, definition: Definition, fields: Iterator[list[str]]) -> Node:
    children = []
    for tag, text in fields:
        if tag == "16S":
            break
        if tag == "16R":
            children.append(_read_sequence(text, definition.children[text], fields))
        else:
            qualifier, value = (text[1:5], text[5:]) if text.startswith(":") else ("", text)
            children.append(Node(tag[:2] + qualifier, value, form=tag))
    return Node(name, children=tuple(children), definition=definition)


def _write_mt(node: Node) -> str:
    if node.value is not None:
        return f":{node.form}:{':' if node.name[2:] else ''}{node.name[2:]}{node.value}\r\n"
    inner = "".join(map(_write_mt, node.children))
    if node.name:
        return f":16R:{node.name}\r\n{inner}:16S:{node.name}\r\n"
    return f"{node.form}\r\n{inner}-}}" if node.form else inner


def _alter_mt(node: Node) -> list[str]:
    """List a field's text with one component changed, the last one first. An amount also changes its sign."""
    text, found = node.value, []
    for part in reversed(list(re.finditer(r"JPY|ISIN |[^/]+", text))):
        codes = next((one.split() for one in MT_CODES if part[0] in one.split()), [alter(part[0])])
        others = (code for code in codes if part[0] not in (code, "ISIN "))
        found += [text[: part.start()] + other + text[part.end() :] for other in others]
    return [*found, f"//N{text[2:]}"] if node.form == "19A" else found


def parse_iso20022(raw: bytes) -> Document:
    """Parse the documents of a file. A place counts from the message's root element."""
    messages = []
    for document in etree.fromstring(raw).iter("{*}Document"):
        name = etree.QName(document[0])
        definition = _define_type(TREES[name.namespace.removeprefix(NAMESPACE)], "Document")
        body = read_element(document[0], definition.children[name.localname])
        messages.append(replace(body, name="", form=name.text))
    return Document(Node("", children=tuple(messages)), _write_iso20022)


@cache
def _load_schema(message: str) -> dict:
    return json.loads((resources.files("adapters.formats.iso20022") / f"trees/{message}.json").read_bytes())


@cache
def _define_type(message: str, name: str) -> Definition:
    schema = _load_schema(message)
    if facets := schema["texts"].get(name):
        fitting = [one for one in ISO_TEXTS.split() if re.fullmatch(facets.get("pattern", ".*"), one)]
        return Definition(tuple(facets.get("codes") or ISO_VALUES.get(facets["base"]) or fitting[:1]))
    part = schema["parts"][name]
    if "any" in part:
        return Definition(children={"Own": Definition(("7",))})
    if "text" in part:
        currency, amount = Definition(("JPY", "USD"), is_required=True), Definition(("7",), is_required=True)
        return Definition(children={"@Ccy": currency, "#": amount})
    children = {
        child: replace(_define_type(message, kind), is_required=count[0] != "0", repeats=count[3:] != "1")
        for child, kind, count in map(str.split, part.get("sequence") or part["choice"])
    }
    return Definition(children=children, choice=tuple(children) if "choice" in part else ())


def _write_iso20022(root: Node) -> bytes:
    names = [etree.QName(one.form) for one in root.children]
    documents = (
        f'<Document xmlns="{name.namespace}">{write_element(replace(body, name=name.localname))}</Document>'
        for name, body in zip(names, root.children, strict=True)
    )
    return f"<Messages>{''.join(documents)}</Messages>".encode()
