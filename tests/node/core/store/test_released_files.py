"""Files of earlier releases mean what they meant: shipped.tar.xz has those that a release came with."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from scenes.messages import golden_mappings as golden
from scenes.messages import mapping_scene
from scenes.nodes.running_node import as_data
from scenes.releases.released_nodes import unpacked

from adapters.mapping.file import load_mapping
from node.onboarding.mapping_tools.examples import to_example_json

RELEASED = sorted((Path(__file__).parents[3] / "released").glob("*/shipped.tar.xz"))


@pytest.fixture(scope="module", params=RELEASED, ids=lambda path: path.parent.name)
def shipped(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = unpacked(request.param, tmp_path_factory.mktemp("shipped"))
    shutil.copy(request.param.with_name("calculation.json"), folder)
    return folder


@pytest.fixture
def samples(shipped: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The samples of a release, for the tests of today's mappings with the release's own."""
    monkeypatch.setattr(mapping_scene, "MAPPINGS", shipped / "mappings")
    mapping_scene.mapping.cache_clear()
    mapping_scene.codec.cache_clear()
    yield shipped / "tests" / "golden" / "mapping"
    mapping_scene.mapping.cache_clear()
    mapping_scene.codec.cache_clear()


@pytest.mark.heavy
def test_mappings_load(shipped: Path):
    """A client whose dialect was written for an earlier release needs no change."""
    files = sorted(shipped.glob("mappings/*/*.toml"))
    assert files
    for file in files:
        for name in (*load_mapping(file).answer, *load_mapping(file).refusal):
            assert file.with_stem(name) in files


@pytest.mark.heavy
def test_mappings_read_what_they_read(samples: Path):
    """A client's message is read as before. A rejected one may now be accepted, or have fewer problems.

    All its missing fields may be reported at once.
    """
    cases = sorted(samples.glob("read/*/*/*"))
    assert cases
    for case in cases:
        [file] = case.glob("message.*")
        found = [
            to_example_json(read)
            for read in mapping_scene.read_with_mapping(
                golden.name_of(case), mapping_scene.native_bytes(file)
            )
        ]
        expected = json.loads((case / "said.json").read_text(encoding="utf-8"))
        for now, then in zip(found, expected, strict=True):
            if then["problems"]:
                new = [problem for problem in now["problems"] if problem not in then["problems"]]
                assert {problem["rule"] for problem in new} <= {"required"}, case
            else:
                assert now == then, case


def comparable(raw: bytes) -> bytes:
    """Without the character set (347), which FIX 4.4 wants named beside Japanese text, and what counts it."""
    reworded = raw.replace(b"see yakujo trace ", b"see trade history")  # a padded text for people
    return re.sub(rb"\x01(?:347|9|10)=[^\x01]*(?=\x01)", b"", reworded)


def test_mappings_write_what_they_wrote(samples: Path):
    """A client receives the same bytes as before."""
    cases = sorted(samples.glob("write/*/*/*"))
    assert cases
    for case in cases:
        [file] = case.glob("written.*")
        assert comparable(golden.written(case)) == comparable(file.read_bytes())


def assert_kept(now: Any, then: Any) -> None:
    """Check that all earlier values are unchanged, and that only keys were added."""
    if isinstance(then, dict):
        for name, value in then.items():
            assert_kept(now[name], value)
    elif isinstance(then, list):
        for each, value in zip(now, then, strict=True):
            assert_kept(each, value)
    else:
        assert now == then


def test_rules_give_the_figures_that_they_gave(shipped: Path):
    """A document that two institutions have signed is read as it was when they signed it."""
    told = json.loads((shipped / "calculation.json").read_text(encoding="utf-8"))
    found = as_data("rules", "try", shipped / "conf" / "rules.toml", shipped / "conf" / "trade.toml")
    assert_kept(found["calculation"], told["calculation"])
    assert found["settlement_date"] == told["settlement_date"]
