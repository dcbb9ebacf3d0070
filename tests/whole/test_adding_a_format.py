"""Following CONTRIBUTING.md to the letter gives a format that works."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from scripts.manual_sections import read_section

ROOT = Path(__file__).parent.parent.parent
PAGE = read_section(ROOT / "CONTRIBUTING.md#add-a-format")
CATALOG = "adapters/catalog.py"


def shown() -> dict[str, str]:
    """The files that the page shows, each by the last name before it."""
    files = {}
    for before, text in re.findall(r"(.*?)^```\w+\n(.*?)^```$", PAGE, re.DOTALL | re.MULTILINE):
        if names := re.findall(r"`([\w/]+/[\w.]+\.\w+)`", before):
            files[names[-1]] = text
    return files


def test_the_page_adds_a_format(tmp_path: Path):
    """In a copy of the project its files and its row pass the tests of all formats and mappings."""
    left_out = shutil.ignore_patterns("__pycache__", "released")
    for folder in ("adapters", "canonical", "mappings", "tests"):
        shutil.copytree(ROOT / folder, tmp_path / folder, ignore=left_out)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    files = shown()
    row = files.pop(CATALOG)
    for name, text in files.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    found = re.fullmatch(r'    "(\w+)": (\w+),\n', row)
    assert found
    imported = f"from adapters.formats.{found[1]}.settings import {found[2]}\n"
    catalog = (tmp_path / CATALOG).read_text(encoding="utf-8")
    catalog = re.sub(r"^from adapters\.link import", imported + r"\g<0>", catalog, flags=re.MULTILINE)
    catalog = re.sub(r"^FORMATS: .* = \{\n", r"\g<0>" + row, catalog, flags=re.MULTILINE)
    (tmp_path / CATALOG).write_text(catalog, encoding="utf-8")
    tests = ["tests/adapters/formats/test_catalog.py", "tests/adapters/mapping/test_mapping_files.py"]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-n", "0", "-q", "-k", found[1], *tests],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.search(r"^\d+ passed, \d+ deselected", done.stdout, re.MULTILINE), done.stdout
