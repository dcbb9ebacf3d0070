"""Prepare nodes of earlier releases to run here, and check that their recorded output still holds.

tests/released has a folder for each release, made by scripts/keep_release.py. The private keys in them are
throwaway keys of the tests: they protect nothing.
"""

import re
import tarfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

from adapters.clock import SYSTEM_CLOCK, use_clock
from canonical.contracts import NEWEST, takes_new_messages
from node.consortium.network.loader import load_network
from scenes.nodes.running_node import as_data, free_ports, until, yakujo

RELEASED = Path(__file__).parents[2] / "released"
MOVES_ON = ("position", "root", "time", "contracts")  # of `yakujo trade stats`, as soon as a node runs
_PORT = re.compile(r"(?<=port = )\d+|(?<=127\.0\.0\.1:)\d+")


def unpacked(archive: Path, folder: Path) -> Path:
    """`folder`, with what an archive of tests/released has in it."""
    with tarfile.open(archive) as packed:
        packed.extraction_filter = lambda member, _: member  # an argument is unknown to Debian's 3.11.2
        packed.extractall(folder)  # noqa: S202 - our own archive, with the modes of private keys
    return folder


def with_free_ports(nodes: Sequence[Path]) -> dict[int, int]:
    """Have these nodes use ports that are free here; the new ones by the old.

    Nightly archiving is postponed, so that the hour at which a test runs makes no difference.
    """
    files = [file for node in nodes for file in (node / "node.toml", *(node / "clients").glob("*.toml"))]
    texts = {file: file.read_text(encoding="utf-8") for file in files}
    old = sorted({int(port) for text in texts.values() for port in _PORT.findall(text)})
    new = dict(zip(old, range(first := free_ports(len(old)), first + len(old)), strict=True))
    for file, text in texts.items():
        moved = _PORT.sub(lambda found: str(new[int(found[0])]), text)
        file.write_text(re.sub(r"(?m)^after_days = \d+", "after_days = 36500", moved), encoding="utf-8")
    return new


def vote_for_new_messages(*members: Path, version: str = NEWEST) -> None:
    """Have running members vote for a matching version, if they were founded on too old a one."""
    if takes_new_messages(load_network(members[0] / "network.toml").contract or ""):
        return
    for one in members:
        until(lambda one=one: yakujo("propose", "contract", version, one).returncode == 0)
    for one in members:
        until(lambda one=one: "suspended/" not in str(as_data("status", one)["alarms"]))


def at_recorded_time(stats: dict[str, Any]) -> AbstractContextManager[None]:
    """Run commands at the time of recorded statistics: an open trade counts as a touch once it is late."""
    moment = int(datetime.fromisoformat(stats["time"]).timestamp() + 1) * 1_000_000
    return use_clock(replace(SYSTEM_CLOCK, microseconds=lambda: moment))


def missing(told: Any, found: Any, but: Iterable[str] = (), at: str = "") -> Iterator[str]:
    """Yield where `found` differs from the recorded output. Extra fields pass. but: fields to ignore."""
    match told, found:
        case {
            "status": "CANC" | "CANA",
            "quantity": None,
            "price": None,
            "currency": None,
            "funds_total": 0,
            **rest,
        }, dict():
            # Before 0.5.0, a cancelled trade lost these four figures.
            yield from missing({**rest, "status": told["status"]}, found, but, at)
        case dict(), dict():
            for name in told.keys() - set(but):
                yield from missing(told[name], found.get(name), (), f"{at}/{name}")
        case list(), list() if len(told) == len(found):
            for number, (one, other) in enumerate(zip(told, found, strict=True)):
                yield from missing(one, other, (), f"{at}/{number}")
        case _ if told != found:
            yield f"{at}: {told!r} was told, and now {found!r}"
