"""Open an Excel workbook and read its shared parts: the sheet list, shared strings and cell styles.

A workbook is a zip file of XML parts. Large parts are streamed, so that none is in memory whole.

We maintain this parser ourselves, and `scripts/fuzz workbook` fuzzes it. A struck-through or hidden row may
be a trade that its sender has withdrawn, and a number format can turn `1` into the fund code `F1`. The reader
must see these, and reject an oversized file before it has parsed it. Neither common library does both:

                                          ours            openpyxl 3.1.5, read-only   python-calamine 0.11.0
    number formats, struck-through cells  yes             yes                         no
    hidden rows                           yes             no                          no
    merged cells                          yes             no                          yes
    24 irregular workbooks                all read        10 fail, 1 misread          8 fail, 2 misread
    6 ambiguous or unbounded ones         all rejected    4 accepted                  4 accepted
    processor time for 600,000 cells      0.06 s          7.6 s                       0.5 s

The workbooks are those of tests/adapters/formats/test_workbook_writers.py, and a misread one silently loses a
quantity. 600,000 cells are over the limit, so ours rejects the file while the others read it. In its normal
mode openpyxl has hidden rows and merged cells, but loads the whole workbook first: 10 s and about 250 MB for
the same file. We use it only to interpret number formats and dates.
"""

import lzma
import re
import struct
import zipfile
import zlib
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from io import BytesIO
from posixpath import join, normpath
from typing import Any, Final
from xml.parsers import expat

from typing_extensions import override

from adapters.xml_file import parse_xml
from canonical.problems import Problem

MAIN: Final = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
DAMAGED: Final = "is damaged"
TEXTS_MAX: Final = 2_000_000
"""The maximum number of shared strings. A workbook with more also exceeds the limit on cells."""
TEXT_CHARACTERS_MAX: Final = 100_000
"""The maximum stored length of a text or formula. Excel holds 32,767 characters in a cell."""

_STRICT: Final = "{http://purl.oclc.org/ooxml/"
_OFFICE: Final = "{http://schemas.openxmlformats.org/officeDocument/2006/relationships}"
_USUAL_BOOK: Final = "xl/workbook.xml"
_READ_BYTES: Final = 1 << 16
_ESCAPED: Final = re.compile(r"_x([0-9A-Fa-f]{4})_")
_NAME_CHARACTERS_MAX: Final = 31  # in Excel
_YES: Final = ("1", "true", "on")
_NO: Final = ("0", "false", "off", "none")
_INDEX: Final = re.compile(r"\s*\+?([0-9]{1,10})(?:\.0*)?\s*")
_INDEX_DIGITS_MAX: Final = 100  # int() raises for thousands of them
_DEPTH_MAX: Final = 100  # of elements; Excel writes about ten
_TEXT, _PHONETIC, _STRIKE, _ITEM = (f"{MAIN} {name}" for name in ("t", "rPh", "strike", "si"))
_ZIP_ERRORS: Final = (  # zipfile has no single error for damaged data
    *(zipfile.BadZipFile, zlib.error, lzma.LZMAError, struct.error, EOFError, OverflowError),
    OSError,  # of bzip2 data
    RuntimeError,  # a password, or an unknown compression
    ValueError,  # an offset below zero, or an undecodable name
)
_OTHERS: Final = {  # other zip-based formats, keyed by an identifying part
    "xl/workbook.bin": "is in binary format (.xlsb)",
    "content.xml": "is from another program (.ods)",
    "index/document.iwa": "is from another program (.numbers)",
    "word/document.xml": "is a text document (.docx)",
}


ARCHIVE: Final = "This is a zip file with other files: unpack it, and send each of them."


class WorkbookUnreadableError(Exception):
    """A workbook cannot be read. The message continues "The workbook …", unless it is ARCHIVE."""


@dataclass(frozen=True, slots=True)
class Worksheet:
    """An entry in a workbook's sheet list. part: the path of the sheet's XML in the zip file."""

    name: str
    is_hidden: bool
    part: str


@dataclass(frozen=True, slots=True)
class CellStyle:
    """A workbook's cell style: the id (`number`) and `code` of its number format, and strikethrough."""

    number: int = 0
    code: str = ""
    is_struck: bool = False


def open_archive(raw: bytes) -> zipfile.ZipFile:
    """Open the zip file of a workbook. Raises WorkbookUnreadableError."""
    try:
        return zipfile.ZipFile(BytesIO(raw))
    except _ZIP_ERRORS as error:
        raise WorkbookUnreadableError(DAMAGED) from error


class WorkbookFile:
    """An open workbook. Raises WorkbookUnreadableError, and ExpatError for damaged XML.

    asks_to_calculate: its formulas are to be worked out when it is opened. since_1904: how it counts days.
    looks: by the number of a style. texts: those that cells share; None for one that is struck through.
    """

    def __init__(self, packed: zipfile.ZipFile) -> None:
        self._zip = packed
        self._names = {name.replace("\\", "/").lower(): name for name in packed.namelist()}
        at = next((part for _, kind, part in self._related("") if kind == "officeDocument"), _USUAL_BOOK)
        if at.lower() not in self._names:
            known = (description for part, description in _OTHERS.items() if part in self._names)
            raise WorkbookUnreadableError(next(known, ARCHIVE))
        book, related = self._root(at), self._related(at)
        sheets = {number: part for number, kind, part in related if kind == "worksheet"}
        self.sheets = [
            Worksheet(
                each.get("name", "")[:_NAME_CHARACTERS_MAX],
                each.get("state", "").strip().lower() not in ("", "visible"),
                sheets[number],
            )
            for each in book.iter(f"{{{MAIN}}}sheet")
            if (number := each.get(f"{_OFFICE}id")) in sheets
        ]
        if len({sheet.part.lower() for sheet in self.sheets}) < len(self.sheets):
            raise WorkbookUnreadableError(DAMAGED)  # one large part would be read again for each sheet
        self.asks_to_calculate = _read_flag(book, "calcPr", "fullCalcOnLoad")
        self.since_1904 = _read_flag(book, "workbookPr", "date1904")
        beside = {kind: part for _, kind, part in related if part.lower() in self._names}
        self.looks = self._looks(beside["styles"]) if "styles" in beside else [CellStyle()]
        self.texts = self._texts(beside["sharedStrings"]) if "sharedStrings" in beside else []

    def pieces(self, part: str) -> Iterator[bytes]:
        """Yield one zip member's bytes in chunks. Its checksum is verified at the end."""
        if part.lower() not in self._names:
            raise WorkbookUnreadableError(DAMAGED)
        try:
            with self._zip.open(self._names[part.lower()]) as source:
                while piece := source.read(_READ_BYTES):
                    yield piece
        except _ZIP_ERRORS as error:
            raise WorkbookUnreadableError(DAMAGED) from error

    def _root(self, part: str) -> Any:
        """Parse a small part into an XML tree."""
        root = parse_xml(b"".join(self.pieces(part)))
        if isinstance(root, Problem):
            raise WorkbookUnreadableError(DAMAGED)
        if str(root.tag).startswith(_STRICT):
            raise WorkbookUnreadableError('was saved as "Strict Open XML"')
        return root

    def _related(self, part: str) -> list[tuple[str, str, str]]:
        """List a part's internal relationships as (id, type, target part)."""
        folder, _, name = part.rpartition("/")
        at = join(folder, "_rels", f"{name}.rels")
        if at.lower() not in self._names:
            return []
        return [
            (
                each.get("Id"),
                each.get("Type", "").rpartition("/")[2],
                normpath(join("/", folder, each.get("Target", "").replace("\\", "/")))[1:],
            )
            for each in self._root(at)
            if each.get("TargetMode") != "External"
        ]

    def _looks(self, part: str) -> list[CellStyle]:
        root = self._root(part)
        formats = root.iterfind(
            f"{{{MAIN}}}numFmts/{{{MAIN}}}numFmt"
        )  # conditional formats reuse the numbers
        codes = {parse_index(each.get("numFmtId")): each.get("formatCode", "") for each in formats}
        fonts = root.find(f"{{{MAIN}}}fonts")
        struck = [
            _read_flag(font, "strike", "val", otherwise=True) for font in (() if fonts is None else fonts)
        ]
        styles = root.find(f"{{{MAIN}}}cellXfs")
        found = []
        for style in () if styles is None else styles:
            number, font = parse_index(style.get("numFmtId")), parse_index(style.get("fontId"))
            found.append(CellStyle(number, codes.get(number, ""), font < len(struck) and struck[font]))
        return found or [CellStyle()]

    def _texts(self, part: str) -> list[tuple[str, bool]]:
        reader = _Texts()
        for piece in self.pieces(part):
            reader.take(piece)
            if len(reader.found) > TEXTS_MAX:
                raise WorkbookUnreadableError(f"has more than {TEXTS_MAX:,} texts")
        reader.finish()
        return reader.found


class WorkbookPartReader:
    """A streaming parser of a workbook's XML part. text, is_struck: describe the current cell."""

    def __init__(self) -> None:
        self.text, self.is_struck = "", False
        self._takes = self._is_phonetic = False
        self._depth = 0
        self._parser = expat.ParserCreate(namespace_separator=" ")
        self._parser.buffer_text = True
        self._parser.StartElementHandler = self.begin
        self._parser.EndElementHandler = self.end
        self._parser.CharacterDataHandler = self._add
        self._parser.EntityDeclHandler = _refuse_entities
        self._parser.XmlDeclHandler = _check_encoding

    def take(self, piece: bytes) -> None:
        """Parse the next chunk of the XML part."""
        self._parser.Parse(piece)
        if self._depth > _DEPTH_MAX:  # the parser holds every open element in memory
            raise WorkbookUnreadableError(DAMAGED)

    def finish(self) -> None:
        """Finish parsing. Raises ExpatError if the XML part is truncated."""
        self._parser.Parse(b"", True)  # noqa: FBT003 - expat takes no keyword arguments

    def begin(self, name: str, attributes: dict[str, str]) -> None:
        """Handle the start of an XML element. Phonetic guides are left out of the cell's text."""
        self._depth += 1
        if name == _TEXT:
            self._takes = not self._is_phonetic
        elif name == _PHONETIC:
            self._is_phonetic = True
        elif name == _STRIKE:
            self.is_struck = self.is_struck or parse_flag(attributes.get("val"), otherwise=True)

    def end(self, name: str) -> None:
        """Handle the end of an XML element."""
        self._depth -= 1
        self._takes = False
        if name == _PHONETIC:
            self._is_phonetic = False

    def _add(self, text: str) -> None:
        if self._takes:
            self.text += text
            if len(self.text) > TEXT_CHARACTERS_MAX:
                raise WorkbookUnreadableError(f"has a text of more than {TEXT_CHARACTERS_MAX:,} characters")


class _Texts(WorkbookPartReader):
    """Shared strings reader. found: each string, and whether any of it is struck through."""

    def __init__(self) -> None:
        super().__init__()
        self.found: list[tuple[str, bool]] = []

    @override
    def end(self, name: str) -> None:
        super().end(name)
        if name == _ITEM:
            self.found.append((unescape_text(self.text), self.is_struck))
            self.text, self.is_struck = "", False


def unescape_text(text: str) -> str:
    """Decode Excel's escapes for control characters, such as _x000D_."""
    if "_x" not in text:
        return text
    text = _ESCAPED.sub(lambda found: chr(int(found[1], 16)), text)
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")  # joins surrogate pairs


def parse_index(text: str | None, otherwise: int = 0) -> int:
    """Parse the number of a row, style or text. An empty attribute counts as an absent one."""
    if not text or text.isspace():
        return otherwise
    if text.isdecimal() and len(text) <= _INDEX_DIGITS_MAX:
        return int(text)
    if found := _INDEX.fullmatch(text):
        return int(found[1])
    raise WorkbookUnreadableError(DAMAGED)


def parse_flag(text: str | None, *, otherwise: bool = False) -> bool:
    """Parse a boolean in any letter case. An empty attribute counts as an absent one."""
    word = (text or "").strip().lower()
    if word and word not in _YES + _NO:
        raise WorkbookUnreadableError(DAMAGED)
    return word in _YES if word else otherwise


def _read_flag(tree: Any, name: str, attribute: str, *, otherwise: bool = False) -> bool:
    """Return a boolean attribute of the first element with this name. otherwise: its default."""
    found = next(tree.iter(f"{{{MAIN}}}{name}"), None)
    return found is not None and parse_flag(found.get(attribute), otherwise=otherwise)


def _check_encoding(_version: str, encoding: str | None, _standalone: int) -> None:
    """Refuse a character set that expat lacks: its own error would look like a bug in a handler."""
    try:
        with suppress(expat.ExpatError):
            expat.ParserCreate(encoding).Parse(b"<a/>")
    except (LookupError, ValueError) as error:
        raise WorkbookUnreadableError(DAMAGED) from error


def _refuse_entities(*_: object) -> None:
    raise WorkbookUnreadableError("declares XML entities, which are not allowed")
