"""The docstring of a large folder's `__init__.py` is its map.

A map has groups. Each is a heading with a colon, and directly below it rows that begin with modules' names.
The map of a divided folder lists its subfolders first. Each imports only those before it, and the modules
beside them come last.
"""

import ast
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import pytest
from project_sources import sources
from scenes.tooling.tidy import Source

ROOT = Path(__file__).parents[2]
LARGE_FOLDER_MODULES = 25
FROZEN = ROOT / "canonical/contracts/matching/v1"  # its files never change
DIVIDED_FOLDERS = (
    "adapters/mapping",
    "node/pipeline/settlement",
    "node/pipeline/tables",
    "node/reporting/breaks",
    "node/web/page",
)
ORDER_HEADING = "Subfolders, in import order"


def list_modules(folder: Path) -> set[str]:
    return {path.stem for path in folder.glob("[!_]*.py")}


def list_subfolders(folder: Path) -> set[str]:
    return {path.parent.name for path in folder.glob("*/__init__.py")}


def read_map(folder: Path, heading: str = "") -> list[str]:
    """Return the names in a map's first column: of all groups, or of the one with this heading."""
    docstring = ast.get_docstring(ast.parse((folder / "__init__.py").read_bytes()), clean=False) or ""
    rows = "".join(re.findall(rf"{heading}:\n((?:    .+\n)+)", docstring))
    first_column = re.findall(r"^    (\w+(?:, \w+)*),?(?:  |$)", rows, re.MULTILINE)
    return [name for cell in first_column for name in cell.split(", ")]


def find_upward_imports(folder: str, order: Sequence[str], files: Iterable[Source]) -> Iterator[str]:
    """Yield each import by which a subfolder reaches a later one, or a module beside them."""
    package = f"{folder.replace('/', '.')}."
    for file in files:
        own = file.path.removeprefix(f"{folder}/").partition("/")[0]
        if file.path.startswith(f"{folder}/") and own in order:
            allowed = order[: order.index(own) + 1]
            for name in file.imports:
                if name.startswith(package) and name.removeprefix(package).partition(".")[0] not in allowed:
                    yield f"{file.path} imports {name}"


MAPPED_FOLDERS = {
    path.parent
    for package in ("adapters", "canonical", "node")
    for path in (ROOT / package).rglob("__init__.py")
    if len(list_modules(path.parent)) >= LARGE_FOLDER_MODULES and path.parent != FROZEN
}
MAPPED_FOLDERS |= {ROOT / "node/workflow" / name for name in ("action_handlers", "trade_actions", "users")}
MAPPED_FOLDERS |= {ROOT / "node/onboarding/new_client"}
MAPPED_FOLDERS |= {path.parent for one in DIVIDED_FOLDERS for path in (ROOT / one).rglob("__init__.py")}


@pytest.mark.parametrize("folder", sorted(MAPPED_FOLDERS), ids=lambda folder: str(folder.relative_to(ROOT)))
def test_a_large_folders_map_names_exactly_its_modules(folder: Path):
    assert set(read_map(folder)) - list_subfolders(folder) == list_modules(folder)


@pytest.mark.parametrize("folder", DIVIDED_FOLDERS)
def test_subfolders_import_in_the_order_of_their_map(folder: str):
    order = read_map(ROOT / folder, ORDER_HEADING)
    assert sorted(order) == sorted(list_subfolders(ROOT / folder))
    assert list(find_upward_imports(folder, order, sources())) == []


@pytest.mark.parametrize(
    ("path", "text", "is_upward"),
    [
        ("a/low/x.py", "from a.high.y import Y", True),
        ("a/low/x.py", "def f():\n    from a import high", True),
        ("a/high/x.py", "from ..beside import Y", True),
        ("a/high/x.py", "from a.low.y import Y\nfrom a.high import z", False),
        ("a/beside.py", "from a.high.y import Y", False),
    ],
)
def test_an_upward_import_is_found(path: str, text: str, *, is_upward: bool):
    assert any(find_upward_imports("a", ("low", "high"), [Source(path, text)])) is is_upward
