"""Estimates, from names and imports, how likely a test file is to find a fault in a changed file.

The gate and scripts/mutate order their files by it. Coverage would not select: a test with nodes runs
thousands of functions, and so depends on nearly every change.
"""

import re
from fnmatch import fnmatchcase
from functools import cache
from pathlib import PurePosixPath

UNRELATED = 0.0005
"""The chance of a test file that has nothing in common with the changed file."""
CLOSE = 0.03
"""The chance of a test file in the changed file's folder."""

_MIRRORS = ("tests/adapters/", "tests/canonical/", "tests/node/")
_CLUSTER = (
    *("node/consortium/nats", "node/consortium/setup", "node/consortium/watchdog", "node/core/ledger"),
    *("node/daemon", "node/operations/backup", "node/operations/recovery", "node/trials/drill"),
    *("node/pipeline/publishing", "node/pipeline/replica"),
)
# Tests that start nodes or processes do not import what they test. These count as lying in these folders.
SUBJECTS = {
    "tests/*conflict*": ("canonical/journal",),
    "tests/whole/test_drill_*": _CLUSTER,
    "tests/whole/test_guard*": _CLUSTER,
    "tests/whole/test_*host*": _CLUSTER,
    "tests/whole/test_*_many.py": ("adapters/links", "adapters/file_links"),
    "tests/whole/test_fix_*": ("adapters/links/fix",),
    "tests/whole/test_*move*": ("node/operations/firm_move",),
    "tests/whole/test_*upgrade*": ("node/operations/upgrade",),
    "tests/whole/test_page_*": ("node/web/page",),
    "tests/whole/test_bench*": ("node/trials/bench",),
    "tests/whole/test_demo*": ("node/trials/demo",),
    "tests/week/*": ("node/onboarding/new_client", "node/operations/rehearsal"),
    "tests/generative/*": ("mappings", "canonical/calculation"),
}


def estimate_chance(changed_file: str, test_file: str, test_text: str) -> float:
    """Return a rough chance between 0 and 1. Only its order matters. Paths start at the checkout's root."""
    source, test = _parse_path(changed_file), _parse_path(test_file)
    chance = UNRELATED
    if test.parts[:2] == source.parts[:2]:
        chance += 0.005
    if _is_beside(changed_file, test_file):
        chance += CLOSE
    if source.suffix == ".py":
        module, imports = _name_module(changed_file), _list_imports(test_text)
        if module.rpartition(".")[0] in imports:
            chance += 0.02
        if module.startswith("canonical.contracts") and "canonical.contracts" in imports:
            chance *= 3  # tests reach the matching's modules only through that package
        if module in imports:
            chance += 0.1
    elif _name_data(changed_file) in test_text:
        chance += 0.1
    if _list_stems(changed_file) & _list_stems(test_file):
        chance *= 5
    return chance


def rate_file(chance: float, seconds: float) -> float:
    """Return what a test file promises for its time. A longer file also tests more."""
    return chance / (1 + seconds) ** 0.5


@cache
def _parse_path(path: str) -> PurePosixPath:
    """Return a path below tests/ as the path of the source that it mirrors."""
    return PurePosixPath(path.removeprefix("tests/"))


def _is_beside(changed_file: str, test_file: str) -> bool:
    source = changed_file.removeprefix("tests/")
    if source.startswith(_list_folders(test_file)) or _name_folder(source) == _name_folder(test_file):
        return True
    # A test that mirrors no package has only its name to say what it is about.
    subject = _list_stems(changed_file) | _list_stems(_name_folder(source))
    return not test_file.startswith(_MIRRORS) and bool(subject & _list_stems(test_file))


@cache
def _list_folders(test_file: str) -> tuple[str, ...]:
    """Return the folder that a test file mirrors, and its further subjects."""
    further = (one for pattern, some in SUBJECTS.items() if fnmatchcase(test_file, pattern) for one in some)
    return tuple(f"{one}/" for one in (_parse_path(test_file).parent, *further))


@cache
def _name_folder(path: str) -> str:
    return _parse_path(path).parent.name


@cache
def _name_module(path: str) -> str:
    """Return the name by which tests import a file. A helper outside tests/scenes has a bare name."""
    parts = _parse_path(path).with_suffix("").parts
    is_bare = path.startswith("tests/") and parts[0] != "scenes"
    return parts[-1] if is_bare else ".".join(parts)


@cache
def _name_data(path: str) -> str:
    """Return the text by which tests name a file that is no module.

    A mapping goes by its stem, such as MT541; if that is as short as FIX's 8, by its folder.
    """
    parsed = _parse_path(path)
    if not path.startswith("mappings/"):
        return parsed.name
    return parsed.stem if len(parsed.stem) > 2 else parsed.parent.name


@cache
def _list_imports(text: str) -> frozenset[str]:
    """Return the dotted names that a file imports, and their packages."""
    found = set(re.findall(r"^import (\S+)", text, re.MULTILINE))
    for module, names in re.findall(r"^from (\S+) import (\([^)]*|.*)", text, re.MULTILINE):
        found |= {module, module.rpartition(".")[0]}
        found |= {f"{module}.{name}" for name in re.findall(r"\w+", names)}
    return frozenset(found - {""})


@cache
def _list_stems(path: str) -> frozenset[str]:
    """Return the beginnings of the words in a file's name. The tests' data goes by its top folder."""
    parsed = _parse_path(path)
    is_test_data = path.startswith("tests/") and parsed.suffix != ".py"
    name = parsed.parts[0] if is_test_data else parsed.stem
    return frozenset(re.sub("(s|ed?)$", "", word)[:6] for word in name.split("_")) - {"", "test"}
