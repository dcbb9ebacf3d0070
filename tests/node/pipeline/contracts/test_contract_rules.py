"""A contract in which something may differ from node to node is found, with its place and what to do."""

import shutil
from pathlib import Path

import pytest

from canonical.contracts import CONTRACTS
from node.consortium.setup.settings import SettingsError
from node.daemon import startup
from node.pipeline.contracts import determinism
from node.pipeline.contracts.determinism import lint_installation, lint_versions
from node.pipeline.contracts.identity import PACKAGE


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    return shutil.copytree(PACKAGE, tmp_path / "canonical")


@pytest.mark.heavy
def test_the_contracts_of_this_release_follow_the_rules():
    assert list(lint_versions(*CONTRACTS)) == []


@pytest.mark.heavy
def test_a_node_judges_what_was_changed_after_the_release(monkeypatch: pytest.MonkeyPatch, copy: Path):
    """Somebody has edited the installed files: the node looks for itself, and says what it finds."""
    monkeypatch.setattr(startup, "lint_installation", lambda: lint_installation(copy))
    startup.check_contracts()
    with monkeypatch.context() as patch:  # unchanged sources are not linted again
        patch.delattr(determinism, "lint_versions")
        startup.check_contracts()
    with (copy / "contracts/matching/v1/shares.py").open("a") as source:
        source.write("HALF = 1 / 2\n")
    for _ in range(2):  # a failure is not cached as a pass
        with pytest.raises(SettingsError, match=r"shares.py:\d+: divides with /.*Install yakujo again"):
            startup.check_contracts()


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("file", "source", "what"),
    [
        ("contracts/matching/v1/shares.py", "HALF = 1 / 2", "divides with /"),
        ("contracts/matching/v2/contract.py", "import time", "imports time"),
        ("rules/spread.py", "RATE = 0.1", "write Decimal('0.1')"),
    ],
)
def test_a_violation_is_reported_at_its_file_and_line(copy: Path, file: str, source: str, what: str):
    """In the contract itself and in what it rests on."""
    path = copy / file
    lines = len(path.read_text().splitlines())
    path.write_text(f"{path.read_text()}{source}\n")
    [finding] = lint_versions("matching/2", package=copy)
    assert (finding.file, finding.line) == (f"canonical/{file}", lines + 1)
    assert what in str(finding)


@pytest.mark.heavy
def test_a_version_is_checked_with_the_whole_engine(copy: Path):
    with (copy / "contracts/matching/engine/erasure.py").open("a") as source:
        source.write("import time\n")
    [finding] = lint_versions("matching/6", package=copy)
    assert finding.file == "canonical/contracts/matching/engine/erasure.py"
