"""Estimates, from names and imports, how likely a test file is to catch a mutant, and what it costs."""

import re
from functools import cache
from pathlib import Path

from mutant_records import ROOT


@cache
def estimate_chance(source_file: str, test_file: str) -> float:
    """Return a rough chance between 0 and 1. It only decides the order of the test files."""
    source, test = Path(source_file), Path(test_file).relative_to("tests")
    module = ".".join(source.with_suffix("").parts)
    imports = _list_imports(test_file)
    chance = 0.0005
    if test.parts[:2] == source.parts[:2]:
        chance += 0.005
    if source.is_relative_to(test.parent) or test.parent.name == source.parent.name:
        chance += 0.03
    if module.rpartition(".")[0] in imports:
        chance += 0.02
    if module.startswith("canonical.contracts") and "canonical.contracts" in imports:
        chance *= 3  # tests reach the matching's modules only through that package
    if module in imports:
        chance += 0.1
    if _list_stems(source) & _list_stems(test):
        chance *= 5
    return chance


@cache
def _list_imports(test_file: str) -> frozenset[str]:
    """Return the dotted names that a file imports, and their packages."""
    text = (ROOT / test_file).read_text(encoding="utf-8")
    found = set()
    for module, names in re.findall(r"^from (\S+) import (\([^)]*|.*)", text, re.MULTILINE):
        found |= {module, module.rpartition(".")[0]}
        found |= {f"{module}.{name}" for name in re.findall(r"\w+", names)}
    return frozenset(found)


@cache
def _list_stems(path: Path) -> frozenset[str]:
    return frozenset(word.removesuffix("s")[:6] for word in path.stem.split("_"))


def estimate_seconds(test_file: str) -> int:
    """Return a file's recorded time. A file without a record takes under a second."""
    return 1 + _read_durations().get(test_file, 0)


@cache
def _read_durations() -> dict[str, int]:
    lines = (ROOT / "tests" / "durations.txt").read_text(encoding="utf-8").splitlines()[1:]
    return {file: int(quick) + int(long) for quick, long, file in map(str.split, lines)}
