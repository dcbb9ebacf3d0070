"""EBCDIC of Japanese mainframes: the characters that every other program has for the same bytes."""

import shutil
import subprocess
from itertools import product

import pytest

from adapters.formats.fixed_width.ebcdic import PAGES, decode_field, encode_field

IBM = {"cp930": "IBM930", "cp939": "IBM939"}
# Of two Unicode characters for one of theirs the second is that of CP932 files.
WINDOWS = str.maketrans("〜‖−—¦", "～∥－―￤")


def converted(text: bytes, source: str, target: str) -> bytes:
    done = subprocess.run(["iconv", "-f", source, "-t", target], input=text, capture_output=True, check=False)
    if done.returncode and not done.stdout:
        pytest.skip(f"this iconv has no {source} or {target}")
    return done.stdout


@pytest.mark.skipif(shutil.which("iconv") is None, reason="the tables are held against iconv")
@pytest.mark.parametrize("page", PAGES)
def test_every_character_is_that_of_iconv(page: str):
    """A name from a mainframe is the same text here as wherever else its files are read."""
    singles = [bytes([code]) for code in range(256) if code not in (0x0E, 0x0F)]
    pairs = product(range(0x41, 0x80), range(0x41, 0xFF))
    doubles = [bytes([0x0E, *pair, 0x0F]) for pair in pairs]
    known = [code for code in singles + doubles if is_character(code, page)]
    assert len(known) > 11_000
    raw = b"".join(known)
    text = decode_field(raw, page)
    assert text == converted(raw, IBM[page], "UTF-8").decode().translate(WINDOWS)
    assert decode_field(encode_field(text, page), page) == text


def is_character(code: bytes, page: str) -> bool:
    try:
        decode_field(code, page)
    except UnicodeDecodeError:
        return False
    return True


def test_shift_codes_stand_where_the_width_changes():
    assert encode_field("ﾄﾖﾀ自動車 KK", "cp930").hex(" ") == "95 ac 91 0e 45 c3 45 e4 46 53 0f 40 d2 d2"
    assert encode_field("abc", "cp939") == "abc".encode("cp037")
    assert encode_field("①", "cp939") == encode_field("?", "cp939")


def test_a_name_that_was_cut_is_read_as_far_as_it_goes():
    """A field that ends among characters of two bytes lacks the code that shifts back."""
    assert decode_field(bytes.fromhex("0e45c345e4"), "cp930") == "自動"
    with pytest.raises(UnicodeDecodeError):
        decode_field(bytes.fromhex("0e45c345"), "cp930")
