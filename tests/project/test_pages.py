"""Everything that the manual names exists, and its pictures are up to date."""

import ast
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.tooling.tidy import PACKAGES

from adapters.messages import TEXTS
from canonical.diagnosis import english, japanese
from node.operations.monitoring.current_alarms import KINDS
from scripts import difference_docs

ROOT = Path(__file__).parent.parent.parent
ARCHITECTURE = ROOT / "ARCHITECTURE.md"
ALARMS = (ROOT / "docs" / "appendix" / "alarms.md").read_text(encoding="utf-8")
RAISING = {"raise_alarm", "sync_alarms"}


def test_every_package_has_its_row():
    """ARCHITECTURE.md lists the packages and their parts in the order of their imports."""
    section = ARCHITECTURE.read_text().partition("## The packages of `node/`")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| `(\w+)` \|[^|]+\|([^|]+)\|$", section, re.MULTILINE)
    assert [(name, tuple(re.findall(r"\w+", parts))) for name, parts in rows] == list(PACKAGES.items())


@pytest.mark.parametrize("package", [name for name, parts in PACKAGES.items() if parts])
def test_a_package_describes_its_parts(package: str):
    docstring = (ROOT / "node" / package / "__init__.py").read_text(encoding="utf-8")
    assert tuple(re.findall(r"^(\w+)  ", docstring, re.MULTILINE)) == PACKAGES[package]


def test_every_place_is_there():
    places = re.findall(
        r"`((?:canonical|adapters|node|tests)/[\w./]*)`", ARCHITECTURE.read_text(encoding="utf-8")
    )
    assert [place for place in places if not (ROOT / place).exists()] == []


def test_each_release_note_begins_with_five_main_changes():
    _, *notes = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").split("\n## ")
    assert notes
    for note in notes:
        release, first_paragraph, *_ = note.split("\n\n")
        assert re.findall(r"^(\d+)\. ", first_paragraph, re.MULTILINE) == list("12345"), release


def test_the_glossary_names_what_is_released():
    """Each name of its last column stands in the code or in an example of conf."""
    glossary = (ROOT / "docs" / "start" / "glossary.md").read_text(encoding="utf-8")
    named = {name for cell in re.findall(r"\| ([^|]+) \|$", glossary, re.MULTILINE) for name in quoted(cell)}
    assert len(named) > 50
    files = (
        path for folder in ("canonical", "adapters", "node", "conf") for path in (ROOT / folder).rglob("*.*")
    )
    released = "\n".join(path.read_text(errors="ignore") for path in files if path.suffix in {".py", ".toml"})
    assert [name for name in sorted(named) if name.split("/")[-1].removeprefix("*.") not in released] == []


def quoted(cell: str) -> list[str]:
    """The names that a cell has in code marks, each word of a command by itself."""
    return [word.strip("[]") for name in re.findall("`([^`]+)`", cell) for word in name.split()]


def trees() -> Iterator[ast.Module]:
    """The sources of what raises alarms or finds something."""
    for path in (ROOT / "node").rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        if "trials" not in path.parts and re.search("alarm|_findings", source, re.IGNORECASE):
            yield ast.parse(source)


def texts_in(tree: ast.AST) -> list[str]:
    constants = (found.value for found in ast.walk(tree) if isinstance(found, ast.Constant))
    return [text for text in constants if isinstance(text, str)]


def raised_in(tree: ast.Module) -> Iterator[str]:
    """Yield the keys of the alarms that a module raises, if they are in the call or in a constant."""
    constants: dict[str, ast.expr] = {}
    for one in tree.body:
        if isinstance(one, ast.Assign):
            names, values = (getattr(side, "elts", [side]) for side in (one.targets[0], one.value))
            constants |= {getattr(name, "id", ""): text for name, text in zip(names, values, strict=False)}
        elif isinstance(one, ast.AnnAssign) and one.value is not None:
            constants[getattr(one.target, "id", "")] = one.value
    for call in ast.walk(tree):
        if isinstance(call, ast.Call) and RAISING & {
            getattr(one, "id", "") for one in (call.func, *call.args)
        }:
            named = [one.value for one in call.keywords if one.arg in {"key", "about"}]
            about = (named or call.args[1:2])[0]
            yield from texts_in(constants.get(getattr(about, "id", ""), about))[:1]


def test_every_alarm_has_its_row():
    """An alarm's kind is the part of its key before the first slash."""
    rows = re.findall(r"^\| `([a-z ]+)` \|", ALARMS.partition("## Findings")[0], re.MULTILINE)
    assert sorted(rows) == sorted(KINDS)
    raised = {about.partition("/")[0] for tree in trees() for about in raised_in(tree)}
    assert len(raised - {""}) > len(KINDS) / 3
    assert raised - {""} <= set(KINDS)


def test_every_finding_of_status_has_its_row():
    rows = re.findall(r"^\| `(finding_\w+)` \|", ALARMS, re.MULTILINE)
    assert sorted(rows) == sorted(code for code in TEXTS["en"] if code.startswith("finding_"))


def test_every_alert_has_its_row():
    rules = (ROOT / "conf" / "prometheus" / "yakujo.rules.yml").read_text(encoding="utf-8")
    alerts = re.findall(r"- alert: (\w+)", rules)
    assert re.findall(r"^\| `(Yakujo\w+)`", ALARMS, re.MULTILINE) == alerts


def test_pictures():
    """Draw them again with `.venv/bin/python scripts/pictures.py`."""
    script = [sys.executable, "scripts/pictures.py", "--check"]
    judged = subprocess.run(script, cwd=ROOT, capture_output=True, text=True, check=False)
    assert judged.returncode == 0, judged.stdout + judged.stderr


def test_the_page_of_differences_has_the_words_of_the_answers():
    """Mend it with `.venv/bin/python scripts/difference_docs.py`; it has an example of each phrase."""
    page = difference_docs.PAGE.read_text(encoding="utf-8")
    assert page == difference_docs.render_page()
    for language in (english, japanese):
        phrases = {phrase for values in language._PHRASES.values() for phrase in values.values()}
        assert [phrase for phrase in phrases if f"| {phrase} |" not in page] == []
