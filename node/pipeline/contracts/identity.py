"""Identify a matching version by a digest of the sources that determine its results.

A released version's id and decisions never change. Its sources may gain optional fields, or the features of a
later version; it then keeps the digest of the release that introduced it. Recorded ledgers and calls prove
that it still decides the same: tests/canonical/test_replay.
"""

import hashlib
import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path

import canonical

PACKAGE = Path(canonical.__file__).parent

_IMPORT = re.compile(
    r"^[ \t]*(?:from[ \t]+(?P<module>[\w.]+)[ \t]+)?import[ \t]+(?P<names>\([^)]*\)|[^\n]+)", re.MULTILINE
)
_COMMENT = re.compile(r"#.*")
_FIRST_WITH_ENGINE = 6

RELEASED = {
    "matching/1": "3ffa5422f8bca72f80bcc7af6f9c7b7c1bd686b626febde17999c1f7d278bb62",
    "matching/2": "a2c1b4001c2d3e95642eb3a3df107aa3e3d7960f78eb4260390c84130a5bc06e",
    "matching/3": "b4daf92e2d00dc73bac9a06a8211097e97a2e972ab7b247af2322d2be64ed23b",
    "matching/4": "c30e2db22fbda8d573f8143b5730ed2a6eb77224cd3b846952a1a916ddbd8d85",
    "matching/5": "322956a1af58e17f421943c6f741b2cc1a82564d11b5048f8a78e1e85feefb4e",
    "matching/6": "515fd6c58814b09e8923fad5d6926d299661d1e9b325862dc8a746f742375c89",
    "matching/7": "8ef885b2934d094c71e1a0e36470383d7cd4795eb4d5c8de5aa3cccb740d86f7",
    "matching/8": "5c44015d96459f76e24d00b71a2d63f2103423b85c94cf2bb4a48a246fc71b31",
    "matching/9": "58d081fe958260acce713250d2484d9a6e41123d7a6c53e98204c9d275b55f56",
}
"""The digests of the versions that are closed, by their names: networks vote for these."""


@cache
def contract_id(name: str) -> str:
    """Return "name:digest" for a matching version ("matching/1"). Raises ValueError if unknown."""
    return f"{name}:{RELEASED.get(name) or sources_digest(name)}"


def sources_digest(name: str, package: Path = PACKAGE) -> str:
    """Return the SHA-256 of a matching version's current sources and all that they import.

    package: the folder of the canonical package. Raises ValueError for an unknown version.
    """
    digest = hashlib.sha256(f"yakujo contract {name}\n".encode())
    for path in contract_sources(name, package):
        source = path.read_bytes()
        digest.update(f"{path.relative_to(package).as_posix()} {len(source)}\n".encode() + source)
    return digest.hexdigest()


def contract_sources(name: str, package: Path) -> list[Path]:
    """Return a matching version's modules and all canonical modules that they import, transitively."""
    return list_version_sources([name], package)


def list_version_sources(names: Iterable[str], package: Path) -> list[Path]:
    """Return the modules of several matching versions and all that they import, transitively."""
    waiting: list[Path] = []
    for name in names:
        family, _, version = name.partition("/")
        own = sorted((package / "contracts" / family / f"v{version}").glob("*.py"))
        if not own:
            raise ValueError(f"there is no matching version {name}")
        waiting += own
        if (
            int(version) >= _FIRST_WITH_ENGINE
        ):  # its entry point does not import the erasure of destroyed days
            waiting += (package / "contracts" / family / "engine").glob("*.py")
    found: set[Path] = set()
    named: set[str] = set()
    while waiting:
        path = waiting.pop()
        if path not in found:
            found.add(path)
            names = set(imported_names(path.read_text(encoding="utf-8"))) - named
            named |= names  # most modules import the same few: resolve each once
            waiting += _files_of(names, package)
    return sorted(found)


def _files_of(modules: Iterable[str], package: Path) -> Iterator[Path]:
    for name in modules:
        first, *rest = name.split(".")
        if first == package.name and rest:
            module = package.joinpath(*rest)
            yield from (f for f in (module.with_suffix(".py"), module / "__init__.py") if f.is_file())


def imported_names(source: str) -> Iterator[str]:
    """Yield every module that a source may import: "a.b", and "a.b.c" for each name taken from it.

    Uses a regular expression: parsing takes thirty times as long, which would delay every node start.
    """
    for found in _IMPORT.finditer(source):
        names = [
            name.split()[0]
            for name in _COMMENT.sub("", found["names"]).strip("()").split(",")
            if name.strip()
        ]
        yield from (f"{found['module']}.{name}" for name in names) if found["module"] else names
        if found["module"]:
            yield found["module"]
