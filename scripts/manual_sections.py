"""Finds a section of a page of the manual, for the tools and tests that run its examples.

A page can hold several examples. `docs/operators/network.md#found-a-network` names one, as a link does.
"""

import re
from pathlib import Path

_BLOCK_OR_HEADING = re.compile(r"^```(?s:.*?)^```$|^(#+) (.*)$", re.MULTILINE)


def read_section(address: Path) -> str:
    """Return a section with its subsections, or the whole page if the address has no anchor."""
    file, span = _locate_section(address)
    return file.read_text(encoding="utf-8")[span]


def write_section(address: Path, text: str) -> None:
    """Replace what `read_section` returns."""
    file, span = _locate_section(address)
    page = file.read_text(encoding="utf-8")
    file.write_text(page[: span.start] + text + page[span.stop :], encoding="utf-8")


def _locate_section(address: Path) -> tuple[Path, slice]:
    name, _, anchor = address.name.partition("#")
    file = address.with_name(name)
    page = file.read_text(encoding="utf-8")
    if not anchor:
        return file, slice(0, len(page))
    headings = (match for match in _BLOCK_OR_HEADING.finditer(page) if match[1])
    for heading in headings:
        if re.sub(r"[^\w -]", "", heading[2]).lower().replace(" ", "-") == anchor:
            ends = (later.start() for later in headings if len(later[1]) <= len(heading[1]))
            return file, slice(heading.start(), next(ends, len(page)))
    raise LookupError(f"{file} has no heading #{anchor}")
