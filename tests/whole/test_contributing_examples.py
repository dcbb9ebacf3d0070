"""The examples in tests/examples give a format and a link that work, if added as CONTRIBUTING.md says.

Each example is a tree of files, at the paths that they would have in the project.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from scenes.tooling.tidy import LAYERS, PACKAGE_RULES, Source

from scripts.manual_sections import read_section

ROOT = Path(__file__).parents[2]
EXAMPLES = ROOT / "tests" / "examples"
CATALOG = "adapters/catalog.py"


def run_module(project: Path, *arguments: str) -> str:
    """Run a Python module in a copy of the project, and return its output. It must succeed."""
    done = subprocess.run(
        [sys.executable, "-m", *arguments],
        cwd=project,
        env={**os.environ, "PYTHONPATH": str(project)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def add_example(project: Path, example: str) -> None:
    """Copy the project, add an example's files, and edit the catalogue as the example's section shows."""
    left_out = shutil.ignore_patterns("__pycache__", "released", "examples", "week")
    for folder in ("adapters", "canonical", "mappings", "tests"):
        shutil.copytree(ROOT / folder, project / folder, ignore=left_out)
    shutil.copy(ROOT / "pyproject.toml", project)
    shutil.copytree(EXAMPLES / example, project, dirs_exist_ok=True)

    section = read_section(ROOT / f"CONTRIBUTING.md#add-a-{example}")
    [(imported, row)] = re.findall(r"^```python\n(from .*\n)\n(.*\n)```$", section, re.MULTILINE)
    catalog = (project / CATALOG).read_text(encoding="utf-8")
    catalog = re.sub(r"^from adapters\.link import", imported + r"\g<0>", catalog, flags=re.MULTILINE)
    catalog = re.sub(rf"^{example.upper()}S: .* = \{{\n", r"\g<0>" + row, catalog, flags=re.MULTILINE)
    (project / CATALOG).write_text(catalog, encoding="utf-8")


@pytest.mark.parametrize(
    ("example", "selected", "files"),
    [
        (
            "format",
            "pairs",
            ["formats/test_catalog.py", "mapping/test_mapping_files.py", "mapping/test_mappings_golden.py"],
        ),
        ("link", "spool or name_on_the_page", ["formats/test_catalog.py", "links/test_promises.py"]),
    ],
    ids=["format", "link"],
)
def test_an_example_passes_the_common_tests(example: str, selected: str, files: list[str], tmp_path: Path):
    add_example(tmp_path, example)
    paths = [f"tests/adapters/{file}" for file in files]
    output = run_module(tmp_path, "pytest", "-n", "0", "-q", "-rp", "-k", selected, *paths)
    assert set(re.findall(r"^PASSED (\S+)::", output, re.MULTILINE)) == set(paths), output
    assert re.search(r"^\d+ passed, \d+ deselected", output, re.MULTILINE), output


@pytest.mark.parametrize("example", ["format", "link"])
def test_an_example_follows_the_rules_for_the_products_source(example: str, tmp_path: Path):
    """Under tests/, `make check` would apply only the looser rules for tests."""
    shutil.copytree(EXAMPLES / example, tmp_path, dirs_exist_ok=True)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    run_module(tmp_path, "ruff", "check", "adapters")

    files = sorted(tmp_path.rglob("*.py"))
    sources = [Source(file.relative_to(tmp_path).as_posix(), file.read_text("utf-8")) for file in files]
    judged = [source for source in sources if source.package in LAYERS]
    assert judged
    assert [finding for source in judged for rule in PACKAGE_RULES for finding in rule(source)] == []
