"""Draft the settings that wrap a client's answers as its sample is wrapped.

Answers get the sample's business file (head.002), its element around the Document, or no wrapper. They have
an AppHdr only if the sample does: version 3 or 4 as there, else 2. Each file has one message if every sample
has only one.
"""

import re
from collections.abc import Collection, Sequence
from typing import Any

from lxml import etree

from adapters.charsets import xml_to_utf_8
from adapters.formats.iso20022.envelope import BUSINESS_FILE, find_messages, get_message_type
from adapters.formats.iso20022.tree import NAME_LENGTH, TRADE_EDITIONS, TREES
from adapters.xml_file import parse_xml
from canonical.problems import Problem

_TRADE_VERSION = re.compile(rb"xsd:(setr\.\d{3}\.001\.\d\d)")


def draft_wrapper(samples: Sequence[bytes], versions: Collection[str]) -> tuple[dict[str, Any], list[str]]:
    """Return the settings for the first sample's wrapper, and remarks. versions: those that can be sent."""
    roots = {raw: root for raw in samples if not isinstance(root := parse_xml(raw), Problem)}
    if samples[0] not in roots:
        return {}, []
    found, remarks = _read_wrapper(samples[0], roots[samples[0]], versions)
    # A system that never joins messages may read only the first of a file.
    if all(len(find_messages(one)) == 1 for one in roots.values()):
        found["one_in_file"] = True
    return found, remarks


def draft_versions(samples: Sequence[bytes], versions: Collection[str]) -> tuple[list[str], list[str]]:
    """Return the older versions of setr to send, and remarks. versions: those that can be sent.

    A message type that the samples lack gets the version that goes with theirs.
    """
    stated = {one.decode() for raw in samples for one in _TRADE_VERSION.findall(xml_to_utf_8(raw))}
    if not (seen := sorted(stated & TREES.keys())):
        return [], []
    own = {one[:NAME_LENGTH]: one for one in seen}  # the newest of each type
    edition = next((one for one in TRADE_EDITIONS if next(iter(own.values())) in one), TRADE_EDITIONS[-1])
    chosen = {one[:NAME_LENGTH]: one for one in (*edition, *own.values()) if one in versions}
    remarks = [
        f"the node cannot write {one}: the client gets {chosen[name]}"
        for name, one in own.items()
        if chosen[name] != one
    ]
    return [one for one in chosen.values() if one not in TRADE_EDITIONS[0]], remarks


def _read_wrapper(
    raw: bytes, root: etree._Element, versions: Collection[str]
) -> tuple[dict[str, Any], list[str]]:
    first = next(iter(find_messages(root)), None)
    if first is None or first.document is None:
        return {}, ["the sample has its messages as text in an element. Answers come in <Messages>"]
    found: dict[str, Any] = {"header": first.header is not None}
    if first.header is not None and (version := get_message_type(first.header)) in versions:
        found["versions"] = [version]
    parent = first.document.getparent()
    if get_message_type(root) == BUSINESS_FILE:
        if parent is not None and parent is not root and etree.QName(parent).localname != "Pyld":
            found["payload"] = str(parent.tag)
        return found | {"wrapper": "Xchg"}, []
    if parent is None or (parent is root and not _has_one_root(raw, root)):
        return found | {"wrapper": ""}, []
    found["wrapper"] = str(parent.tag)
    if parent is root:
        return found, []
    inner, outer = (etree.QName(one).localname for one in (parent, root))
    remarks = [f"each answer is a file with <{inner}>, without the sample's <{outer}> around it"]
    return found | {"one_in_file": True}, remarks if _has_one_root(raw, root) else []


def _has_one_root(raw: bytes, root: etree._Element) -> bool:
    """Return whether the root is the file's own: the parser adds one around elements that have none."""
    name = ":".join(filter(None, (root.prefix, etree.QName(root).localname)))
    return f"</{name}".encode() in xml_to_utf_8(raw)
