"""Mutations of whole values, fields and lines. They keep more of the syntax than mutations of bytes."""

import re
from collections.abc import Sequence
from random import Random

INPUT_BYTES_MAX = 65_536

_RUN = rb"[0-9A-Za-z_.\x80-\xff-]+"
_QUOTED = rb'(?<=")[^"\n<>=]*(?=")'
_LINE = rb"[^\n]*\n"
# By harness: the patterns of a value, and of a record that can be dropped, repeated or moved.
_SYNTAX = {
    "fix": ((rb"(?<==)[^\x01]*", rb"[0-9]+(?==)"), (rb"[^\x01]*\x01",)),
    "mt": ((_RUN, rb"[0-9]+,[0-9]*", rb"(?<=//)[^\r\n]*", rb"(?<=:)[^:\r\n]+"), (_LINE, rb"\{[^{}]*\}")),
    "delimited": ((rb"(?<=[,\t|\n])[^,\t|\r\n]*", _RUN), (_LINE, rb"[^,\n]*,")),
    "fixed_width": ((_RUN, rb"(?s).{8}", rb"(?s).{11}"), (_LINE,)),
    "workbook": (
        (_QUOTED, rb"(?<=<[vtf]>)[^<]*"),
        (rb' [\w:]+="[^"]*"', rb"<c .*?</c>", rb"<row .*?</row>", rb"<[^<>]*/>"),
    ),
    "mapping": ((_QUOTED, rb"(?<== )(?:\"[^\"\n]*\"|\[[^\n\]]*\]|\{[^\n}]*\}|\w+)", _RUN), (_LINE,)),
}
_TEXTS = (
    *("", " ", "0", "-0", "-1", "1", "2", "00", ".", "-", ",", "1,", "0,", "N1,", "1.", ".5", "1,000", "(1)"),
    *("1e9", "1e999", "1e-999", "1E+9999999", "NaN", "sNaN", "inf", "1_0", "0x1", "1%", "65536", "1048576"),
    *("9" * 18, "9" * 19, "9" * 30, "9" * 5000, "0." + "0" * 30 + "1", "9" * 17 + ",", "9" * 15 + ".999"),
    *("²", "①", "１２", "٣", "½", "㍿", "ß", "İ", "ｶﾞ", "\u3000", "\u2028", "\x85", "\ufeff", "\U0001f600"),
    *("00000000", "00010101", "99991231", "20260229", "99991231-23:59:60", "00010101-00:00:00", "0001-01-01"),
    *("99991231235959", "9999-12-31T23:59:59-23:59", "R8.11.20", "令和99年1月1日", "11/20", "24:00:00"),
    *("JPY", "USD", "XXX", "XAU", "#N/A", "=1", '="1"', "_xD800_", "_x0000_", "&#10;", "\\u0000", "\\n"),
    *("/", "//", "*", "..", "@", "{", "}", "{}", "{0}", "[", "]", "[]", "[[]]", "[{}]", "(", '"', '""', "%"),
    *("true", "false", "1.5", "[1]", '[""]', '{ "" = "" }', "\0", "\r", "\n", "\x1b$B", "\x0e", "\x1a"),
)
VALUES = (
    *(text.encode() for text in _TEXTS),
    *(text.encode("cp932") for text in ("①", "１２", "▲1", "1円", "\u3000", "令和8年11月20日")),
    *(b"\xff", b"\x81", b"\xed\xa0\x80", b"\xff\xfe", b"\x99" * 8),
)


def mutate_structure(name: str, content: bytes, seeds: Sequence[bytes], chance: Random) -> bytes:
    """Change one value or record of an input for the harness `name`; some changes borrow from a seed."""
    values, records = _SYNTAX[name]
    is_value = chance.random() < 0.65
    pattern = chance.choice(values if is_value else records)
    start, end = choose_span(pattern, content, chance)
    old, donor = content[start:end], chance.choice(seeds)
    borrowed = donor[slice(*choose_span(pattern, donor, chance))]
    if chance.random() < 0.005:  # long runs reveal time that grows faster than the input
        piece = chance.choice((old, chance.choice(VALUES))) or b" "
        new = piece * (INPUT_BYTES_MAX // 2 // len(piece)) + chance.choice((b"", b"!", old))
    elif is_value:
        odd = chance.choice(VALUES)
        new = chance.choice((odd, odd, odd, borrowed, borrowed, old + odd, odd + old))
        if name == "fixed_width":
            new = new.rjust(len(old), chance.choice((b" ", b"0")))[: len(old)]
    else:
        new = chance.choice((b"", b"", old * 2, borrowed, old + borrowed))
    return content[:start] + new + content[end:]


def choose_span(pattern: bytes, content: bytes, chance: Random) -> tuple[int, int]:
    """Return the place of a random match; the start of the content if nothing matches."""
    compiled = re.compile(pattern)
    start = chance.randrange(len(content) + 1)
    near = compiled.search(content, start, start + 2_000) or compiled.search(content, 0, 2_000)
    if near and near.start() == start:  # this match may begin in the middle of a record
        near = compiled.search(content, near.end(), near.end() + 2_000) or near
    return near.span() if near else (0, 0)
