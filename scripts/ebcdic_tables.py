"""Write adapters/formats/fixed_width/ebcdic.txt: code pages 930 and 939, as `iconv` has them.

    .venv/bin/python scripts/ebcdic_tables.py

The file has a line for the single bytes 40 to FE of each page, and then one for each first byte of two, with
the characters of the second byte from 41 to FE. U+FFFD stands where there is none. Two bytes from 69 41 on
are the private characters of each firm.
"""

import subprocess
from collections.abc import Iterator
from pathlib import Path

FILE = Path(__file__).parent.parent / "adapters" / "formats" / "fixed_width" / "ebcdic.txt"
PAGES = ("930", "939")
NONE = "\ufffd"


def decode_codes(page: str, codes: list[bytes]) -> str:
    """Decode each byte sequence in an EBCDIC code page, using `iconv`."""
    return "".join(_character(page, code) for code in codes)


def _character(page: str, code: bytes) -> str:
    command = ["iconv", "-f", f"IBM{page}", "-t", "UTF-8"]
    done = subprocess.run(command, input=code, capture_output=True, check=False)
    return done.stdout.decode() if done.returncode == 0 else NONE


def render_lines() -> Iterator[str]:
    """Yield the lines of ebcdic.txt."""
    for page in PAGES:
        yield f"{page} {decode_codes(page, [bytes([code]) for code in range(0x40, 0xFF)])}"
    for first in range(0x41, 0x69):
        codes = [bytes([0x0E, first, second, 0x0F]) for second in range(0x41, 0xFF)]
        yield f"{first:02X} {decode_codes(PAGES[0], codes)}"


if __name__ == "__main__":
    FILE.write_text("".join(f"{line}\n" for line in render_lines()), encoding="utf-8")
