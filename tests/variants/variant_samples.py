"""The samples of each format, and how a node reads them."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache, partial

from message_variants import Document
from own_syntaxes import parse_csv, parse_fixed_width, parse_json, parse_xml
from scenes.messages.mapping_scene import SAMPLES, TESTS, fix_bytes, mapping, native_bytes
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from standard_syntaxes import parse_fix, parse_iso20022, parse_mt

from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedCustodianResponse,
    ParsedSubmission,
    UnresolvedMessage,
)
from node.pipeline.clients.native_fields import text_at
from node.pipeline.terms.code_lookup import MasterDataIndex

CONF = TESTS.parent / "conf" / "samples"
ANSWERS = TESTS.parent / "docs" / "appendix" / "conversations" / "settlement"
DIGEST = "a" * 64
OF_BROKERS = ("8", "AE", "AK", "AS", "P", "MT513", "MT515", "MT509.broker")
# The names that the test network has for the samples' firms, and a reference for the custodians' placeholder.
RENAMED = {
    b"=12410\x01447=D": b"=BRKAJPJT\x01447=B",
    b"=MGR": b"=ASMGJPJT",
    b"=130A": b"=7203",
    b"12410": b"19999",
    b"EXAMJPJT": b"ASMGJPJT",
    b"//@": b"//I1",
    b">@<": b">I1<",
}
PURPOSES = {
    "cancellation": "cancel",
    "confirmation": "amounts",
    "investor_calculation": "amounts",
    "allocation_instruction": "split",
    "execution_notice": "block",
}


@dataclass
class Sample:
    """A sound message. label: its mapping and its purpose, such as "J:split"."""

    name: str
    label: str
    document: Document
    client: Client
    read: Callable[[bytes], list | None]
    reading: list


@cache
def list_shipped_samples(folder: str) -> list[Sample]:
    """List the samples for a folder of shipped mappings, without those that are rejected or say nothing."""
    parser, samples = MessageParser(MasterDataIndex(_found_network())), []
    for case, name, text in _list_files(folder):
        raw = re.sub(b"|".join(RENAMED), lambda found: RENAMED[found[0]], text)
        if folder == "fix44":
            raw = fix_bytes(raw[raw.index(b"35=") : raw.rindex(b"10=")].decode())
        sender = _build_client(folder, name)
        read = partial(read_as_node, parser, sender)
        if reading := read(raw):
            document = _choose_syntax(folder, name)(raw)
            assert read(document.write(document.root)) == reading, case
            samples.append(Sample(case, f"{name}:{_name_purpose(reading)}", document, sender, read, reading))
    return samples


def read_as_node(parser: MessageParser, sender: Client, raw: bytes) -> list | None:
    """Return all that a node takes from a file; None if a message of it stops.

    The fields that answers merely repeat do not count. Those by which the store is searched do, and those
    that are compared with it.
    """
    items, reading = parser.items(sender, DIGEST, raw), []
    if items and all(isinstance(one, UnresolvedMessage) for one in items):
        name, parts = items[0].name, [one.decoded for one in items]
        rules = sender.mapping(name)
        keys, other = [rules.looks_up, rules.looks_up_own], ({BROKER, INVESTOR} - {sender.sender[1]}).pop()
        if sender.is_part(name, parts[0]):
            keys, other = [rules.parts.key, rules.parts.number, rules.parts.total, rules.parts.last], None
        reading = [text_at(part, at) for part in parts for at in keys if at]
        items = list(parser.read(sender, name, parts, DIGEST, other))
    for item in items:
        if isinstance(item, ParsedSubmission):
            control = load_control_values(item.echo).model_dump_json(exclude={"trade_date"})
            reading += [control, *item.submission.messages]
        elif isinstance(item, ParsedCustodianResponse):
            reading.append(replace(item, echo={}))
        else:
            return None
    return reading if items else None


def _list_files(folder: str) -> Iterator[tuple[str, str, bytes]]:
    """Yield each sample's name, the name of its mapping, and its bytes."""
    for file in sorted(SAMPLES.glob(f"{folder}/*/*/message.*")):
        yield file.parent.name, file.parts[-3], native_bytes(file)
    if folder == "fix44":
        yield "report.fix", "AS", (CONF / "report.fix").read_bytes()
    if folder == "delimited":
        yield from ((file.name, "allocations", file.read_bytes()) for file in sorted(CONF.glob("*.csv")))
    for file in sorted(ANSWERS.glob("*.fin")) if folder == "mt" else ():
        yield file.name, "MT548" if "{2:O548" in file.read_text() else "MT545", file.read_bytes()
    for file in sorted(ANSWERS.glob("*.xml")) if folder == "iso20022" else ():
        yield file.name, re.search(r"sese\.\d+", file.read_text())[0], file.read_bytes()


@cache
def _found_network():
    return founded(SERVED, also=("F3",))


@cache
def _build_client(folder: str, name: str) -> Client:
    rules = mapping(f"{folder}/{name}")
    reads = {rules.message: name} | ({"MT547": name} if name == "MT545" else {})
    own = {"format": rules.format, "mappings": folder, "reads": reads, "copies": {}}
    settings = client("broker" if name in OF_BROKERS or folder == "xml" else "investor", **own)
    return build_client(settings, _found_network(), "SPAAJPJT")


def _choose_syntax(folder: str, name: str) -> Callable[[bytes], Document]:
    if folder == "fixed_width":
        records = mapping(f"{folder}/{name}").layout["records"]
        widths = {one["starts"]: [(each["name"], each["bytes"]) for each in one["fields"]] for one in records}
        return partial(parse_fixed_width, widths)
    standard = {"fix44": parse_fix, "mt": parse_mt, "iso20022": parse_iso20022}
    return (standard | {"delimited": parse_csv, "json": parse_json, "xml": parse_xml})[folder]


def _name_purpose(reading: list) -> str:
    if isinstance(reading[-1], ParsedCustodianResponse):
        return "custodian"
    kinds = {one.kind.value for one in reading if not isinstance(one, str)}
    return next((purpose for kind, purpose in PURPOSES.items() if kind in kinds), "response")
