"""The previous release's interfaces keep working; docs/operators/upgrade.md says which.

tests/released/surface/ holds what that release offered to programs, as scripts/surface.py recorded it.
"""

import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from scenes.releases.released_surface import Break, gone, list_unannounced

from scripts.surface import describe_surface

ROOT = Path(__file__).parents[3]
SURFACE = ROOT / "tests" / "released" / "surface"


@cache
def today() -> dict[str, dict[str, Any]]:
    return describe_surface(ROOT)


def read_recorded(part: str) -> dict[str, Any]:
    return json.loads((SURFACE / f"{part}.json").read_text(encoding="utf-8"))


def assert_announced(breaks: list[Break]) -> None:
    missed = list_unannounced(breaks, (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"))
    assert not missed, "\n".join(f"{one} (in the release note: {sorted(one.names)})" for one in missed)


@pytest.mark.parametrize("part", ["api", "commands", "files", "layout", "printed", "python"])
def test_nothing_that_programs_rely_on_is_gone(part: str):
    """Bring back what a sentence names, or announce the break: see `list_unannounced`."""
    assert_announced(gone(read_recorded(part), today()[part]))


def test_no_matching_version_is_gone():
    """Stored ledgers are replayed with them, so no note can excuse that."""
    assert gone(read_recorded("matching"), today()["matching"]) == []


def test_schemas_of_the_api_keep_their_names():
    """Programs that were generated from docs/openapi.json have classes of these names."""
    names = read_recorded("api")["types"].keys() - today()["api"]["types"].keys()
    assert_announced([Break(name, "", "is gone") for name in sorted(names)])


CHANGELOG = """# Changelog

## 2.0.0

| no longer works | upgrade step |
|---|---|
| `old`, `older` | Type `new`. |
| `node stop` without `--at` | Add it. |
| `node.toml`: `port` | Remove it. |
| `stepless` | |

| result | now |
|---|---|
| `mentioned` | Another. |

## 1.0.0

| no longer works | upgrade step |
|---|---|
| `earlier` | Type `new`. |
"""


@pytest.mark.parametrize(
    ("interface", "place", "is_announced"),
    [
        ("yakujo older", "", True),
        ("yakujo old --json", "", True),
        ("yakujo node stop", "--at", True),
        ("node.toml", "links.[].port", True),
        ("yakujo node stop", "--now", False),
        ("yakujo node start", "--at", False),
        ("yakujo new", "", False),
        ("yakujo stepless", "", False),
        ("yakujo mentioned", "", False),
        ("yakujo earlier", "", False),
    ],
)
def test_a_break_needs_a_step_in_the_newest_note(interface: str, place: str, *, is_announced: bool):
    found = [Break(interface, place, "is gone")]
    assert list_unannounced(found, CHANGELOG) == ([] if is_announced else found)


TYPES = {
    "Trade": {"price": "string", "note?": "string", "side": ["'buy'", "'sell'"]},
    "Fund": {"net": "string"},
}


def judged(direction: str, old: Any, new: Any, **types: Any) -> list[str]:
    released = {direction: {"yakujo x": old}, "types": TYPES}
    return [str(one) for one in gone(released, {direction: {"yakujo x": new}, "types": TYPES | types})]


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ({"--all?": "nothing"}, {"--every?": "nothing"}, "yakujo x: --all is gone"),
        ({"--all?": "nothing"}, {"--all": "nothing"}, "yakujo x: --all must be given"),
        ({}, {"--all": "nothing"}, "yakujo x: --all must be given"),
        ({"--all?": "nothing"}, {"--all?": "string"}, "yakujo x: --all does not take nothing"),
        ({"a = 5": "integer"}, {"a = 6": "integer"}, "yakujo x: a is 6 where it is left out, and was 5"),
        (
            {"a": "integer 1..9"},
            {"a": "integer 1..8"},
            "yakujo x: a takes integer 1..8 alone, and took integer 1..9",
        ),
        ({"a": "number"}, {"a": "integer"}, "yakujo x: a does not take number"),
        ({"a": ["'b'", "'c'"]}, {"a": "'b'"}, "yakujo x: a does not take 'c'"),
        ({"a": {"[]": "Trade"}}, {"a": {"[]": "Fund"}}, "yakujo x: a.[].price is gone"),
        ({"a": "string"}, {"a": "string /[a-z]/"}, "yakujo x: a takes string /[a-z]/ alone, and took string"),
    ],
)
def test_input_that_is_no_longer_accepted_is_a_break(old: Any, new: Any, sentence: str):
    assert sentence in judged("given", old, new)


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("Trade", {"price": "string"}, "yakujo x: side is gone"),
        ({"a": "string"}, {"a?": "string"}, "yakujo x: a may be missing"),
        ({"a": "string"}, {"a": ["string", "null"]}, "yakujo x: a may be null"),
        ({"a": "integer"}, {"a": "string"}, "yakujo x: a is never integer"),
        ({"a": ["'b'", "'c'"]}, {"a": ["'b'"]}, "yakujo x: a is never 'c'"),
        ({"[]": "Trade"}, "Trade", "yakujo x is never a list"),
    ],
)
def test_output_that_is_no_longer_given_is_a_break(old: Any, new: Any, sentence: str):
    assert sentence in judged("told", old, new)


@pytest.mark.parametrize(
    ("direction", "old", "new"),
    [
        ("given", {"a": "integer 1..8"}, {"a": "number 0..9", "more?": "string"}),
        (
            "given",
            {"a": "'b'", 'c = {"d": 1}': "Trade"},
            {'a = "b"': "string", 'c = {"d": 1, "e": 2}': "Trade"},
        ),
        ("given", "Fund", ["Trade", "Fund"]),
        ("given", {"--of?": "Trade"}, {"--of?": {"[]": {"[]": "Trade"}}}),
        ("told", {"a": ["string", "null"]}, {"a": "date", "more": "string"}),
        ("told", {"a": ["'b'", "null"]}, {"a": ["'b'", "'c'"]}),
        ("told", "Fund", ["Trade", "Fund"]),
    ],
)
def test_an_addition_is_no_break(direction: str, old: Any, new: Any):
    assert judged(direction, old, new) == []


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("(a: int) -> str", "() -> str", "f takes no a"),
        ("(a: int, b: int=1) -> str", "(a: int, c: int=1, b: int=1) -> str", "f takes b at another place"),
        ("(a: int) -> str", "(a: int, *, b: int) -> str", "f must be given b"),
        ("(*, a: int=1) -> str", "(*, a: int) -> str", "f must be given a"),
        ("(a: int) -> str", "(a: int) -> bytes", "f returns bytes, and returned str"),
        ("= 5", "= 6", "f is = 6, and was = 5"),
        ({"class": "Term", "A": "= 'a'"}, {"class": "Term"}, "f.A is gone"),
    ],
)
def test_a_missing_python_name_is_a_break(old: Any, new: Any, sentence: str):
    assert [str(one) for one in gone({"f": old}, {"f": new})] == [sentence]


def test_python_additions_are_no_break():
    old = {"f": "(a: int) -> str", "C": {"class": "Canonical", "a": "int"}}
    new = {
        "f": "(a: int, b: int=1, *, c: int=2) -> str",
        "C": {"class": "Canonical", "a": "int = ...", "b": "int = ..."},
    }
    assert gone(old, new | {"g": "() -> int"}) == []
