"""Turns a file's bytes into text: Unicode as what it is, and any other file by its declared character set.

Nothing is guessed, because nearly all bytes are valid in several sets: Children’s in Windows-1252 is also
Children痴 in CP932. UTF-8 needs no declaration, since text in other sets is hardly ever valid in it.

Japanese sets are decoded as Windows does, so that a name equals the same name in a CP932 file on every
system; the XML library's own tables differ.
"""

import codecs
import re
import unicodedata
from collections.abc import Iterable
from itertools import chain, islice
from typing import Final, Literal, TypeAlias

from adapters import windows_jis
from adapters.messages import CodedText

Charset: TypeAlias = Literal[
    "utf-8", "cp1252", "cp1250", "cp1251", "cp1253", "cp1254", "cp1255", "cp1256", "cp1257", "cp1258",
    "cp874", "cp932", "cp949", "cp950", "gb18030", "euc_jp", "iso2022_jp",
]  # fmt: skip
"""The sets that a client can declare: those of Windows in each region, and two of Japanese Unix systems."""
UTF_8: Final = "utf-8"

INVISIBLE_RANGES = "\xad\u200b-\u200f\u202a-\u202e\u2060-\u206f\ufeff"
"""Invisible characters, such as direction marks, for use in a regular expression's character class."""
UNSEEN = re.compile(f"[{INVISIBLE_RANGES}]+")
_APART = re.compile("[^\\W\\d_][\u0300-\u036f\u3099\u309a]+")
"""A letter followed by a combining accent or sound mark, as macOS stores names."""

_REGIONS: Final[dict[Charset, str]] = {
    "cp932": "JP Asia/Tokyo",
    "gb18030": "CN Asia/Shanghai",
    "cp950": "TW HK MO Asia/Taipei Asia/Hong_Kong",
    "cp949": "KR Asia/Seoul",
    "cp874": "TH Asia/Bangkok",
    "cp1250": "PL CZ SK HU SI HR RO BA AL RS ME Europe/Warsaw Europe/Prague Europe/Budapest",
    "cp1251": "RU UA BY BG MK KZ",
    "cp1253": "GR CY Europe/Athens",
    "cp1254": "TR AZ Europe/Istanbul",
    "cp1255": "IL Asia/Jerusalem",
    "cp1256": "SA AE QA KW BH OM JO EG Asia/Riyadh Asia/Dubai",
    "cp1257": "EE LV LT",
    "cp1258": "VN",
}
"""The countries and time zones in which Excel saves plain CSV in another set than Windows-1252."""
_DECLARED = re.compile(rb"""\A\s*<\?xml[^>]{0,200}?\bencoding\s*=\s*["']([A-Za-z0-9._:-]{1,40})["']""")
_WINDOWS_31J = frozenset(("shift_jis", "shift-jis", "sjis", "x-sjis", "ms932", "windows-31j"))
# The accepted codecs. Python's others are not character sets, or are too slow.
_OF_FILES = re.compile(
    r"ascii|big5.*|cp\d+|euc_.*|gb.*|hp-roman8|iso2022_.*|iso8859-\d+|johab|koi8-.|mac-.*|tis-620|utf-.*"
)
_WITH_VENDOR_CHARACTERS = {"euc_jp": "euc_jis_2004", "iso2022_jp": windows_jis.NAME}  # ㈱, ①, №
_MARKS: Final = {
    codecs.BOM_UTF32_LE: "utf-32-le",
    codecs.BOM_UTF32_BE: "utf-32-be",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
    codecs.BOM_UTF8: UTF_8,
}
_HEAD_BYTES, _PLAIN_MIN = 256, 4
_CELL = re.compile(r'[^,;|"<>\0-\x1f]+')
_PACKED = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")  # workbooks
_NAMES_SHOWN, _NAME_MAX = 4, 40
# These Japanese characters have two Unicode forms; Windows uses the second.
_AS_WINDOWS = str.maketrans("〜‖−¢£¬", "～∥－￠￡￢")


class UndecodableError(ValueError):
    """A file has a byte that is not in its character set, or declares an unknown set. line: where."""

    def __init__(self, text: str, line: int) -> None:
        super().__init__(text)
        self.text, self.line = text, line


def decode_text(raw: bytes, charset: str = UTF_8, *, is_strict: bool = True) -> str:
    """Return a file's text without a byte order mark. charset: for a file that is not Unicode.

    Raises UndecodableError, unless `is_strict` is false: an unreadable byte then becomes a lone surrogate.
    """
    return decode_as(raw, choose_codec(raw, charset), is_strict=is_strict).removeprefix("\ufeff")


def choose_codec(start: bytes, charset: str, rest: Iterable[bytes] = ()) -> str:
    """Return the codec of a Unicode file, or else `charset`. rest: the pieces that follow `start`."""
    marked = (codec for mark, codec in _MARKS.items() if start.startswith(mark))
    if codec := next(marked, "") or _find_wide(start[:_HEAD_BYTES]):
        return codec
    decoder, is_ascii = codecs.getincrementaldecoder(UTF_8)(), True
    try:
        for piece in chain((start,), rest) if charset != UTF_8 else ():
            decoder.decode(piece)
            is_ascii = is_ascii and piece.isascii()
        decoder.decode(b"", final=True)
    except UnicodeDecodeError:
        return charset
    # ISO-2022-JP has only the bytes of ASCII.
    return charset if is_ascii and charset.startswith("iso2022") else UTF_8


def _find_wide(head: bytes) -> str:
    """Recognise UTF-16 and UTF-32 without a byte order mark, in which only ASCII has bytes that are zero."""
    wide = filter(is_wide, _MARKS.values()) if b"\0" in head else ()
    texts = {one: head.decode(one, "replace").rstrip("\0\ufffd") for one in wide}
    plain = {one: sum(map(str.isascii, text)) for one, text in texts.items() if "\0" not in text}
    return max((one for one in plain if plain[one] >= _PLAIN_MIN), key=plain.__getitem__, default="")


def decode_as(raw: bytes, codec: str, *, is_strict: bool = True) -> str:
    """Decode a part of a file with the codec that `choose_codec` has given, as `decode_text` does."""
    lenient = "replace" if is_wide(codec) else "surrogateescape"
    try:
        text = raw.decode(_WITH_VENDOR_CHARACTERS.get(codec, codec), "strict" if is_strict else lenient)
    except UnicodeDecodeError as error:
        line = len((raw[: error.start].decode(codec, "replace") + "?").splitlines())
        raise UndecodableError(describe_undecodable(codec, line), line) from error
    return text.translate(_AS_WINDOWS) if codec.startswith(("euc_j", "iso2022_jp")) else text


def describe_undecodable(codec: str, line: int) -> CodedText:
    """Say that a line has a byte that is not in the file's character set, and what to do."""
    return CodedText("undecodable_byte", line=line, charset=codec)


def is_wide(codec: str) -> bool:
    """Return whether a codec is UTF-16 or UTF-32, in which even ASCII has other bytes."""
    return codec.startswith(("utf-16", "utf-32"))


def narrow_unicode(raw: bytes) -> bytes:
    """Convert UTF-16 and UTF-32 to UTF-8, and drop a byte order mark. All other bytes stay."""
    if is_wide(choose_codec(raw, UTF_8)):
        return decode_text(raw, is_strict=False).encode()
    return raw.removeprefix(codecs.BOM_UTF8)


def xml_to_utf_8(raw: bytes, charset: str = UTF_8) -> bytes:
    """Convert an XML file to UTF-8 without a byte order mark. Raises UndecodableError.

    charset: for a file that neither is Unicode nor declares another set. Programs that build a file in
    memory often declare UTF-16, whatever they write. The parser itself checks UTF-8.
    """
    declared = _DECLARED.match(raw)
    name = declared[1].decode("ascii") if declared else UTF_8
    codec = choose_codec(raw, charset if name.lower().startswith("utf") else find_codec(name) or name)
    if not find_codec(codec) and not is_wide(codec):
        raise UndecodableError(f"the character set {name.lower()} is not known: send UTF-8", 1)
    if codec == UTF_8:
        return raw.removeprefix(codecs.BOM_UTF8)
    return decode_as(raw, codec).removeprefix("\ufeff").encode()


def find_usual_charset(bic: str | None, time_zone: str) -> Charset:
    """Return the set of plain CSV files in the country of a firm's BIC, or else in a time zone."""
    place = bic[4:6] if bic else time_zone
    found: list[Charset] = [one for one, places in _REGIONS.items() if place in places.split()]
    return found[0] if found else "cp1252"


def compose_accents(text: str) -> str:
    """Combine each letter and its separate accent or voicing mark into one character (NFC)."""
    return _APART.sub(lambda found: unicodedata.normalize("NFC", found[0]), text)


def find_codec(name: str) -> str:
    """Return Python's codec name for a character set in which ASCII is readable; empty for any other."""
    try:
        codec = codecs.lookup("cp932" if name.lower() in _WINDOWS_31J else name).name
    except LookupError:
        return ""
    return codec if _OF_FILES.fullmatch(codec) and not is_wide(codec) else ""


def list_read_names(raw: bytes, charset: str) -> list[str]:
    """List the first texts of a file that depend on `charset`, for a person to check."""
    if raw.startswith(_PACKED) or choose_codec(raw, charset).startswith("utf"):
        return []
    cells = _CELL.findall(decode_as(raw, charset, is_strict=False))
    names = dict.fromkeys(one.strip()[:_NAME_MAX] for one in cells if not one.isascii())
    return [one.encode(errors="replace").decode() for one in islice(names, _NAMES_SHOWN)]
