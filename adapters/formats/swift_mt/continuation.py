"""Split an MT509 status message that exceeds the network's length limit into several.

The standard gives an MT509 no pages, but one may follow another. Each is complete: it gives the same status
for the same message, with some of the reasons. Its last reason names the next MT509, which refers back to it
as the previous message (:20C::PREV).
"""

from collections.abc import Iterator, Sequence
from math import ceil
from typing import Any

from adapters.format import Fields
from adapters.formats.swift_mt.write import write_message
from adapters.mapping.converters.short_references import make_alias

CHARACTERS_MAX = 10_000  # of a message with its headers and trailers
ADDED_MAX = 200  # room for the headers and trailers that the client's interface and SWIFT add
STATUS = "509"
Reasons = Sequence[dict[str, Any]]


def write_messages(message: str, fields: Fields) -> Iterator[str]:
    """Format an MT message, split into several if it is a long MT509. Raises ValueError if it can't."""
    room = CHARACTERS_MAX - ADDED_MAX
    whole = write_message(message, fields)
    if len(whole) <= room:
        yield whole
        return
    reasons = _reasons(fields) if message == STATUS else ()
    for count in range(ceil(len(whole) / room), len(reasons) + 1):
        written = [write_message(message, part) for part in _parts(fields, reasons, count)]
        if all(len(text) <= room for text in written):
            yield from written
            return
    raise ValueError(f"MT{message}: {len(whole)} characters: SWIFT accepts at most {CHARACTERS_MAX}")


def _reasons(fields: Fields) -> Reasons:
    """Return the reasons of an answer's only status."""
    found = _status(fields).get("REAS", ())
    return (found,) if isinstance(found, dict) else found


def _status(fields: Any) -> dict[str, Any]:
    found = fields["GENL"]["STAT"]
    return found if isinstance(found, dict) else found[0]


def _parts(fields: Fields, reasons: Reasons, count: int) -> Iterator[Fields]:
    """Spread the reasons over `count` linked messages."""
    general: Any = fields["GENL"]
    links = general.get("LINK", ())
    links = [links] if isinstance(links, dict) else [*links]
    first, before = general["20SEME"]["reference"], ""
    for number in range(count):
        share = [*reasons[len(reasons) * number // count : len(reasons) * (number + 1) // count]]
        name = make_alias(f"{first}/{number + 1}") if number else first
        if number < count - 1:
            share.append(_pointing(share[-1], make_alias(f"{first}/{number + 2}")))
        earlier = [{"13LINK": {"number": STATUS}, "20PREV": {"reference": before}}] if before else []
        linkage: dict[str, Any] = {"20SEME": {"reference": name}, "LINK": links + earlier}
        yield {**fields, "GENL": {**general, **linkage, "STAT": {**_status(fields), "REAS": share}}}
        before = name


def _pointing(reason: dict[str, Any], name: str) -> dict[str, Any]:
    """Build a reason that names the next MT509. reason: another reason for the same status."""
    [code] = (each for each in reason if each.startswith("24"))
    return {code: {**reason[code], "code": "NARR"}, "70REAS": {"text": f"goes on in MT509 {name}"}}
