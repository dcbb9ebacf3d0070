"""Firms of all house styles trade with each other. `scripts/matrix` plays single cells."""

import tomllib
from dataclasses import replace

import pytest
from matrix_check import check_cells
from matrix_report import KNOWN_FILE, Outcome, list_surprises, list_unsafe, write_known
from matrix_styles import choose_few, list_added, list_shared, parse_cell

REBOOKED_AFTER_CONSENT = parse_cell("515-fund/514+517/one/price/rebook/rebook+ack/mixed")


@pytest.mark.scene
@pytest.mark.timeout(900)
def test_a_seeded_part_at_one_provider():
    cells = choose_few([one for one in (*list_shared(), *list_added()) if one.providers == "1p"], 80)
    check_cells([*cells, REBOOKED_AFTER_CONSENT])


def test_each_known_group_says_why_it_needs_a_person():
    groups = tomllib.loads(KNOWN_FILE.read_text(encoding="utf-8"))["group"]
    openings = ("By design: ", "Open gap: ")
    assert [group["cause"] for group in groups if not group.get("note", "").startswith(openings)] == []


def build_outcome(cell, verdict):
    items = ["fixb (consent): Example fixm asks you to amend 1 trade."]
    return Outcome(cell, verdict, began=True, live=[], items=items, rejections=[], log=[])


@pytest.mark.parametrize("verdict", ["WRONG", "DOUBLED", "STALE", "STALE-silent", "missing-silent"])
def test_an_unsafe_cell_cannot_become_known(verdict, tmp_path):
    (path := tmp_path / "known.toml").touch()
    outcomes = [build_outcome("a", verdict)]
    write_known(outcomes, path)
    assert list_unsafe(outcomes) == [f"a: {verdict}"]
    assert list_surprises(outcomes, path) == [f"a: {verdict}, expected holds"]


def test_a_cell_that_ends_otherwise_than_known_is_reported(tmp_path):
    (path := tmp_path / "known.toml").touch()
    known = [build_outcome(cell, "queued") for cell in "abc"]
    write_known(known, path)
    now = [known[0], replace(known[1], verdict="holds"), replace(known[2], verdict="missing")]
    assert list_surprises([*now, build_outcome("d", "queued")], path) == [
        "b: holds, expected queued",
        "c: missing, expected queued",
        "d: queued, expected holds",
    ]


def test_rewriting_the_known_cells_keeps_notes_and_unplayed_cells(tmp_path):
    (path := tmp_path / "known.toml").touch()
    write_known([build_outcome(cell, "queued") for cell in "ab"], path)
    path.write_text(path.read_text().replace("cells = [", 'note = "intended"\ncells = ['))
    write_known([build_outcome("a", "holds")], path)
    assert path.read_text().endswith('note = "intended"\ncells = [\n    "b",\n]\n')
