"""Convert the text of FIX fields to and from the character sets that tag 347 can name.

Undecodable bytes are kept as lone surrogates (PEP 383), so that they are written back unchanged. A character
with two Shift_JIS codes (the NEC and IBM copies) is written with the usual one.
"""

import re
from functools import lru_cache

from adapters import windows_jis
from adapters.charsets import find_codec

CHARSETS: dict[str, tuple[str, ...]] = {  # tag 347 -> codecs; the simplest that fits the text is used
    "UTF-8": ("utf-8",),
    "Shift_JIS": ("cp932",),  # what Windows and the exchanges' vendors call Shift_JIS
    "EUC-JP": ("euc_jp", "euc_jis_2004"),
    "ISO-2022-JP": ("iso2022_jp", windows_jis.NAME, "iso2022_jp_ext", "iso2022_jp_2004"),
}
DEFAULT_CHARSET = "UTF-8"

_BY_CODEC = {
    "utf-8": "UTF-8",
    "ascii": "UTF-8",
    "cp932": "Shift_JIS",
    "euc_jp": "EUC-JP",
    "iso2022_jp": "ISO-2022-JP",
}
_ALIASES = {  # names unknown to Python, in lower case without punctuation
    "shiftjis": "Shift_JIS",
    "csshiftjis": "Shift_JIS",
    "windows31j": "Shift_JIS",
    "cswindows31j": "Shift_JIS",
    "euc": "EUC-JP",
    "eucjpms": "EUC-JP",
    "eucjpwin": "EUC-JP",
    "cp51932": "EUC-JP",
    "xeucjp": "EUC-JP",
    "jis": "ISO-2022-JP",
    "cp50220": "ISO-2022-JP",
    "cp50221": "ISO-2022-JP",
    "cp50222": "ISO-2022-JP",
    "utf8mb4": "UTF-8",
}

_NAME_CHARACTERS_MAX = 40
_ESCAPE = "\x1b"  # a leftover escape means truncated ISO-2022-JP
_NO_TEXT = re.compile(f"[\ud800-\udfff{_ESCAPE}]")


@lru_cache(256)
def resolve_charset(name: str) -> str:
    """Resolve a sender's name for a character set to a key of CHARSETS, or else to a Python codec.

    Return an empty string for an unknown name.
    """
    if name in CHARSETS:
        return name
    if not name.isascii() or not name.isprintable():
        return ""
    alias = _ALIASES.get("".join(filter(str.isalnum, name.lower())))
    if alias is not None:
        return alias
    codec = find_codec(name[:_NAME_CHARACTERS_MAX])
    return _BY_CODEC.get(codec, codec)


def decode_with_fallback(data: bytes, charset: str) -> str:
    """Decode bytes as UTF-8, or failing that in `charset`, the sender's usual character set."""
    text = from_bytes(data, DEFAULT_CHARSET)
    if charset == DEFAULT_CHARSET or is_text(text):
        return text
    own = from_bytes(data, charset)
    return own if is_text(own) else text


def from_bytes(data: bytes, charset: str) -> str:
    """Decode bytes in `charset`. Invalid ones give a reversible text for which `is_text` is false."""
    seven_bits = charset != "ISO-2022-JP" or data.isascii()  # Python lets other bytes through there
    for codec in _codecs(charset) if seven_bits else ():
        try:
            text = data.decode(codec)
        except UnicodeDecodeError:
            continue
        if _ESCAPE not in text:
            return text
    return data.decode("utf-8" if charset == "UTF-8" else "ascii", "surrogateescape")


def to_bytes(text: str, charset: str) -> bytes:
    """Encode a text in `charset`. Asserts that this is possible: see `can_encode`."""
    if _ESCAPE in text:
        return text.encode("utf-8", "surrogateescape")  # restore the undecodable bytes
    for codec in _codecs(charset):
        try:
            return text.encode(codec, "surrogateescape")
        except UnicodeEncodeError:
            continue
    if not is_text(text):  # data with an invalid length was read as plain text
        return text.encode("utf-8", "surrogateescape")
    raise AssertionError(f"{charset} cannot encode a text that was given to the FIX encoder")


def can_encode(text: str, charset: str) -> bool:
    """Return whether every character of `text` exists in `charset`."""
    for codec in _codecs(charset):
        try:
            text.encode(codec)
        except UnicodeEncodeError:
            continue
        return True
    return False


def make_encodable(text: str, charset: str) -> str:
    """Replace control characters, and characters that `charset` lacks, with "?"."""
    return "".join(sign if sign >= " " and can_encode(sign, charset) else "?" for sign in text)


def _codecs(charset: str) -> tuple[str, ...]:
    return CHARSETS.get(charset) or (charset,)


def is_text(value: str) -> bool:
    """Return whether a decoded value is free of undecodable bytes."""
    return not _NO_TEXT.search(value)
