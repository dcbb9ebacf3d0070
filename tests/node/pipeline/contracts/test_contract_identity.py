"""Two nodes say that they run the same contract if they run the same sources, or a released version."""

import ast
import hashlib
import json
import shutil
from pathlib import Path

import pytest

from canonical.contracts import CONTRACTS, DRAFTS, NEWEST
from node.pipeline.contracts.identity import PACKAGE, RELEASED, contract_id, imported_names, sources_digest

RECORDED = Path(__file__).parents[3] / "released" / "surface" / "matching.json"
RECORDINGS = Path(__file__).parents[3] / "golden" / "ledger"
OWN_MODULES = {
    "matching/1": "0c91b79d8165618c1c47aa91a600c8aa239357f8eb63b34b3c4c5c7f17abd457",
    "matching/2": "1c1dd512d2bb3b13804fcf905bdb429f483719729f29988a3ee8a594eff8bf06",
    "matching/3": "c2feadf2ef6f5a157b5bba9e53992e9987b533e39686aba219b038a988cb609e",
    "matching/4": "6a0d2521a43244ce952382336bfa20d6c06dc5a8f3200865afbd99eb03d1bbe8",
    "matching/5": "5c3d1293a61b36d31ea477305754fe9e0c96e7acc0b630ebbaa63c106dd33735",
}
"""Later versions share their code, and are frozen by their recorded calls instead."""


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    """A copy of the canonical package."""
    return Path(
        shutil.copytree(PACKAGE, tmp_path / "canonical", ignore=shutil.ignore_patterns("__pycache__"))
    )


@pytest.fixture(scope="module")
def unchanged() -> str:
    return sources_digest("matching/1")


def test_same_sources_same_identity(copy: Path, unchanged: str):
    """Where the package lies does not matter."""
    name, _, digest = contract_id("matching/1").partition(":")
    assert (name, len(digest)) == ("matching/1", 64)
    assert sources_digest("matching/1", copy) == unchanged


def test_each_version_is_either_frozen_or_a_draft():
    assert sorted([*RELEASED, *DRAFTS]) == sorted(CONTRACTS)


def test_a_released_version_keeps_its_id(copy: Path):
    """Networks have voted for it, whatever the layout has gained since; its own modules stay as they were."""
    voted_for = set(json.loads(RECORDED.read_text()))
    closed = {contract_id(name) for name in RELEASED}
    assert voted_for <= closed <= {*voted_for, contract_id(NEWEST)}
    for name, digest in OWN_MODULES.items():
        folder = copy / "contracts" / name.replace("/", "/v")
        whole = hashlib.sha256(b"".join(path.read_bytes() for path in sorted(folder.glob("*.py"))))
        assert whole.hexdigest() == digest, f"{name} was released: write another version instead"
    for name in RELEASED.keys() - OWN_MODULES.keys():
        assert (RECORDINGS / f"{name.replace('/', '-')}-calls.jsonl.xz").exists()


@pytest.mark.parametrize(
    "file",
    [
        "contracts/matching/v1/pairing.py",
        "contracts/matching/v1/__init__.py",
        "contracts/state.py",
        "amounts.py",
        "base.py",
        "currencies.py",
        "diagnosis/cause.py",
        "diagnosis/stating.py",
        "encoding.py",
        "rules/__init__.py",
        "rules/tolerance.py",
    ],
)
def test_other_sources_other_identity(copy: Path, unchanged: str, file: str):
    """One byte in the contract, or in what it rests on, is another contract."""
    with (copy / file).open("ab") as source:
        source.write(b"\n")
    assert sources_digest("matching/1", copy) != unchanged


@pytest.mark.parametrize(
    "file",
    [
        "answer.py",
        "answer_text.py",
        "schema.py",
        "contracts/__init__.py",
        "contracts/matching/v2/new.py",
        "diagnosis/english.py",
        "diagnosis/japanese.py",
        "diagnosis/written.py",
    ],
)
def test_code_that_decides_nothing_does_not_change_the_digest(copy: Path, unchanged: str, file: str):
    """Adding another version, or changing the wording of answers, leaves a contract's identity the same."""
    (copy / file).parent.mkdir(exist_ok=True)
    with (copy / file).open("ab") as source:
        source.write(b"\n")
    assert sources_digest("matching/1", copy) == unchanged


@pytest.mark.parametrize("name", ["matching/0", "matching", "other/1", ""])
def test_unknown_contract(name: str):
    with pytest.raises(ValueError, match="no matching version"):
        contract_id(name)


@pytest.mark.heavy
def test_imports_are_those_that_python_sees():
    for path in PACKAGE.rglob("*.py"):
        source, seen = path.read_text(encoding="utf-8"), set()
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.ImportFrom):
                seen |= {node.module, *(f"{node.module}.{alias.name}" for alias in node.names)}
            elif isinstance(node, ast.Import):
                seen |= {alias.name for alias in node.names}
        assert set(imported_names(source)) == seen, path
