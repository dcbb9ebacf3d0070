"""`scripts/compare` finds planted faults, each where it shows, and passes a harmless change."""

import json
import shutil
from pathlib import Path

import pytest
from compare_commits import PRODUCT, ROOT, copy_tree, load, record, report
from planted_faults import FAULTS, RANDOM, RESENT, plant
from stream_differences import list_differences

HARMLESS = (
    "node/core/store/store.py",
    "        return await self._done(job)",
    "        import adapters.clock, os\n"
    "        adapters.clock.epoch_microseconds(), os.urandom(1)\n"
    "        return await self._done(job)",
)


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return copy_tree(ROOT, tmp_path_factory.mktemp("trees"))


def change(original: Path, folder: Path, path: str, old: str, new: str) -> Path:
    """Return a copy of the product with one text replaced."""
    for name in PRODUCT:
        shutil.copytree(original / name, folder / name)
    plant(folder, path, old, new)
    return copy_tree(folder, original.parent)


@pytest.mark.parametrize("name", FAULTS)
def test_a_planted_fault_is_found(name: str, original: Path, tmp_path: Path):
    edit, case, place = FAULTS[name]
    before, after = record(original, [case]), record(change(original, tmp_path, *edit), [case])
    assert report(before, after, None, tmp_path / "differences.txt") == 1
    found = list_differences(load(before[case])["streams"], load(after[case])["streams"])
    assert any(one.place.startswith(place) for one in found)
    assert report(before, after, ".", tmp_path / "differences.txt") == 0


def test_a_harmless_change_shows_no_difference(original: Path, tmp_path: Path, capsys: pytest.CaptureFixture):
    before = record(original, [RANDOM, RESENT])
    after = record(change(original, tmp_path, *HARMLESS), [RESENT, RANDOM])
    assert report(before, after, None, tmp_path / "differences.txt") == 0
    assert "Played: 6 random conversations, 2 resent conversations." in capsys.readouterr().out
    record(original, [RANDOM, RESENT])
    assert "2 cases recorded, 0 to play" in capsys.readouterr().out


def test_a_case_that_fails_on_both_trees_is_no_proof(original: Path, tmp_path: Path):
    recordings = record(original, ["random 9 no-number 1"])
    assert report(recordings, recordings, ".", tmp_path / "differences.txt") == 2


def test_only_roots_and_signatures_are_masked():
    def write(letter: str) -> dict[str, list[str]]:
        shown = {"root": letter * 64, "source": letter * 64}
        return {"commands sp1 stats": [json.dumps(shown)], f"deliveries sp1 {letter}": ["same"]}

    places = [one.place for one in list_differences(write("a"), write("b"))]
    assert places == ["deliveries", "deliveries", "commands stats .source"]
