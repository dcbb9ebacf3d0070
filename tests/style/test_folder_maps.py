"""The docstring of a large folder's `__init__.py` is its map.

A map has groups. Each is a heading with a colon, and directly below it rows that begin with modules' names.
"""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
LARGE_FOLDER_MODULES = 25
FROZEN = ROOT / "canonical/contracts/matching/v1"  # its files never change


def list_modules(folder: Path) -> set[str]:
    return {path.stem for path in folder.glob("[!_]*.py")}


LARGE_FOLDERS = sorted(
    path.parent
    for package in ("adapters", "canonical", "node")
    for path in (ROOT / package).rglob("__init__.py")
    if len(list_modules(path.parent)) >= LARGE_FOLDER_MODULES and path.parent != FROZEN
)
LARGE_FOLDERS += [ROOT / "node/workflow" / name for name in ("action_handlers", "trade_actions", "users")]
LARGE_FOLDERS += [ROOT / "node/onboarding/new_client"]


@pytest.mark.parametrize("folder", LARGE_FOLDERS, ids=lambda folder: str(folder.relative_to(ROOT)))
def test_a_large_folders_map_names_exactly_its_modules(folder: Path):
    docstring = ast.get_docstring(ast.parse((folder / "__init__.py").read_bytes()), clean=False) or ""
    rows = "".join(re.findall(r":\n((?:    .+\n)+)", docstring))
    first_column = re.findall(r"^    (\w+(?:, \w+)*),?(?:  |$)", rows, re.MULTILINE)
    named = {name for cell in first_column for name in cell.split(", ")}
    packages = {path.parent.name for path in folder.glob("*/__init__.py")}
    assert named - packages == list_modules(folder)
