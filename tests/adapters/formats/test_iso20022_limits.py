"""Hostile ISO 20022 files: each is refused with a sentence, and costs no more than is known.

The XML library takes its memory outside of Python, so that a process of its own is measured as a whole.
"""

import resource
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

import pytest

from adapters.formats.iso20022.envelope import MESSAGES_MAX
from adapters.formats.iso20022.format import FAULTS_MAX, Iso20022Format
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX

MEMORY_BYTES_MAX = 200_000_000
START = '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:setr.027.001.05"><SctiesTradConf>'
END = "</SctiesTradConf></Document>"
REFERENCE = "<Refs><Ref><BlckId>K</BlckId></Ref></Refs>"
TOO_LONG = f"<Refs><Ref><BlckId>{'K' * 36}</BlckId></Ref></Refs>"
NESTED = "".join(
    f'<!ENTITY {b} "' + f"&{a};" * 50 + '">' for a, b in zip("abcdefgh", "bcdefghi", strict=True)
)
ATTRIBUTES = "".join(f' a{number}=""' for number in range(300_000))
HOSTILE = {
    "nested entities": f'<!DOCTYPE a [<!ENTITY a "aaaaaaaaaa">{NESTED}]>{START}&i;{END}',
    "entities behind a message": f'{START}{END}<!DOCTYPE a [<!ENTITY a "b">]>{START}&a;{END}',
    "endless nesting": "<a>" * 900_000,
    "endless text": f"{START}<Id><TxId>{'x' * 11_000_000}</TxId></Id>{END}",
    "endless attributes": f"{START}<Id{ATTRIBUTES}/>{END}",
    "comments never closed": f"{START}{END}{'<!--' * 900_000}",
    "unknown elements": f"{START}{'<x/>' * 300_000}{END}",
    "references, then faults": f"{START}{REFERENCE * 50_000}{TOO_LONG * 200}{END}",
    "messages": f"<a>{'<Document/><AppHdr/>' * 200_000}</a>",
}


def cost() -> dict[str, tuple[int, str]]:
    """Return each file's addition to the process's peak memory, and its first problem."""
    told: dict[str, tuple[int, str]] = {}
    Iso20022Format().decode(f"{START}{END}".encode())
    for name, text in HOSTILE.items():
        raw = text.encode()
        before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        first = Iso20022Format().decode(raw)[0]
        added = 1024 * (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before)
        told[name] = added, next(fault.text for fault in (*first.problems, *first.doubts, *first.objections))
    return told


@pytest.mark.heavy
def test_hostile_files_take_bounded_memory() -> None:
    """No client can fill the memory of its service provider."""
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        told = pool.submit(cost).result()
    assert {name for name, (_, text) in told.items() if ":" not in text} == set()
    assert {name: added for name, (added, _) in told.items() if added > MEMORY_BYTES_MAX} == {}


@pytest.mark.parametrize(
    ("name", "advice"),
    [("endless nesting", "reduce the nesting"), ("endless text", "send less in one element")],
)
def test_a_limit_of_the_parser_has_advice_that_a_client_can_follow(name: str, advice: str) -> None:
    [problem] = Iso20022Format().decode(HOSTILE[name].encode())[0].problems
    assert (advice in problem.text, "XML_PARSE_HUGE" in problem.text) == (True, False)


def spoilt(count: int, faults: int) -> Iterator[bytes]:
    yield b"<Messages>"
    for _ in range(count):
        yield f"{START}{TOO_LONG * faults}{END}".encode()
    yield b"</Messages>"


@pytest.mark.heavy
def test_files_of_nothing_but_faults_are_given_up() -> None:
    """Every message gets its answer, and what stands behind many thousand faults is not looked at."""
    each = PROBLEMS_PER_MESSAGE_MAX + 1
    decoded = Iso20022Format().decode(b"".join(spoilt(FAULTS_MAX // each + 2, each)))
    assert len(decoded) == FAULTS_MAX // each + 2
    assert "100 errors" in decoded[0].problems[0].text
    assert f"after {FAULTS_MAX} errors" in decoded[-1].problems[0].text


@pytest.mark.parametrize("count", [MESSAGES_MAX, MESSAGES_MAX + 1])
def test_messages_of_a_file_are_limited(count: int) -> None:
    """A file with more messages than are answered is refused as a whole."""
    decoded = Iso20022Format().decode(b"".join(spoilt(count, 0)))
    assert len(decoded) == (count if count == MESSAGES_MAX else 1)
