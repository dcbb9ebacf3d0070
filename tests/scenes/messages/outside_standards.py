"""Validate written messages by other parties' FIX dictionaries, MT qualifier lists and ISO 20022 schemas.

These files are no part of the project. Whatever YAKUJO_SHARED lacks is not checked.
"""

import os
import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from lxml import etree

from adapters.formats.fix.dictionary import get_installed_path
from adapters.formats.fix.settings import FixSettings
from scenes.messages.mapping_scene import FIX_HEADER

SHARED = Path(os.environ.get("YAKUJO_SHARED") or os.devnull)
ENGINES = [get_installed_path().parent, *sorted(SHARED.glob("dictionaries/quickfix*"))]
FILES = {"FIX.4.2": ("FIX42", "FIX42"), "FIX.4.4": ("FIX44", "FIX44"), "FIXT.1.1": ("FIXT11", "FIX50SP2")}
# The lists leave out the qualifiers of parties in settlement sequences.
UNLISTED = {"BUYR", "SELL", "DEAG", "REAG", "DECU", "RECU", "DEI1", "REI1", "DEI2", "REI2", "PSET"}


def list_violations(written: Iterable[bytes]) -> list[str]:
    """List what other software would reject in these deliveries, each fault once."""
    found = set[str]()
    for raw in written:
        if raw.startswith(b"8=FIX"):
            found.update(_check_fix(raw))
        elif b"{1:F01" in raw:
            found.update(_check_mt(raw.decode()))
        elif b"urn:iso:std:iso:20022" in raw:
            found.update(_check_iso(raw))
    return sorted(found)


def as_for_new_link(raw: bytes) -> bytes:
    """Fit a FIX message that a mapping has written to its plain version; return any other unchanged."""
    if not raw.startswith(b"8=FIX"):
        return raw
    settings = _read_settings(raw)
    codec = settings.codec("j", {})
    return codec.encode([settings.fit_written(codec.decode(raw)[0])])


def _read_settings(raw: bytes) -> FixSettings:
    return FixSettings(begin_string=raw[2 : raw.index(b"\x01")].decode(), extension_tags=())


def _check_fix(raw: bytes) -> Iterator[str]:
    quickfix, settings = pytest.importorskip("quickfix"), _read_settings(raw)
    head = re.match(rb"8=.*?\x0135=(\w+)\x01", raw)
    added = "".join(
        f"{tag}={one}\x01" for tag, one in FIX_HEADER.items() if f"\x01{tag}=".encode() not in raw
    )
    # Each other byte becomes one character, so that the lengths of encoded texts hold in any character set.
    text = head[0].decode() + added + re.sub(rb"[\x80-\xff]", b"?", raw[head.end() :]).decode()
    for engine in ENGINES:
        dictionaries = [_load_dictionary(engine / f"{one}.xml") for one in FILES[settings.begin_string]]
        try:
            quickfix.DataDictionary.validate(quickfix.Message(text, *dictionaries, False), *dictionaries)  # noqa: FBT003 - no checksum
        except quickfix.FIXException as error:
            tag = getattr(error, "field", "")
            yield f"{engine.name} {settings.begin_string} {head[1].decode()}: {error} {tag}"


@cache
def _load_dictionary(path: Path) -> Any:
    return pytest.importorskip("quickfix").DataDictionary(str(path))


def _check_mt(text: str) -> Iterator[str]:
    for kind, body in re.findall(r"\{2:[IO](\d{3}).*?\{4:(.*?)\n-\}", text, re.DOTALL):
        if known := _load_qualifiers().get(f"MT{kind}:"):
            used = set(re.findall(r"(?m)^:(?:\d\d[A-Z]::|16R:)(\w+)", body))
            yield from (f"MT{kind} has no qualifier {one}" for one in used - known - UNLISTED)


@cache
def _load_qualifiers() -> dict[str, set[str]]:
    texts = (one.read_text() for one in SHARED.glob("dictionaries/mt-qualifiers.txt"))
    return {words[0]: set(words) for text in texts for words in map(str.split, text.splitlines()) if words}


def _check_iso(raw: bytes) -> Iterator[str]:
    root = etree.fromstring(b"<all>%b</all>" % re.sub(rb"<\?xml.*?\?>", b"", raw))
    for element in root.iter("{*}Document", "{*}AppHdr", "{*}Xchg"):
        version = (etree.QName(element).namespace or "").rpartition(":")[2]
        if (schema := _load_schema(version)) is not None and not schema.validate(element):
            yield f"{version}: {schema.error_log[0].message}"


@cache
def _load_schema(version: str) -> etree.XMLSchema | None:
    path = SHARED / "xsd" / f"{version}.xsd"
    return etree.XMLSchema(etree.parse(path)) if path.exists() else None
