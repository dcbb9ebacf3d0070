"""The output of a set-up command fits one screen, and loses nothing."""

from pathlib import Path

import pytest

from node.cli.client_screen import Rank, Screen
from node.cli.prose import wrap_prose


@pytest.mark.parametrize("obstacles", [0, 3, 200])
def test_the_verdict_and_the_next_step_are_always_shown(tmp_path: Path, capsys, obstacles: int):
    screen = Screen(path := tmp_path / "details.txt")
    screen.add(Rank.NEXT, "Next: sign")
    screen.add(Rank.DETAIL, "a specimen")
    screen.add(Rank.CHECK, *(f"Check {n}" for n in range(50)))
    screen.add(Rank.OBSTACLE, *(f"Obstacle {n}: {'a long remedy ' * 9}" for n in range(obstacles)))
    screen.add(Rank.VERDICT, "Ready")
    screen.flush()
    printed = capsys.readouterr().out
    assert len(wrap_prose(printed.strip(), 80).splitlines()) <= 40
    *shown, verdict, rest, step = printed.splitlines()
    assert (verdict, step, "a specimen" in shown) == ("Ready", "Next: sign", False)
    hidden = obstacles - sum(one.startswith("Obstacle") for one in shown)
    assert f"{hidden} more obstacles" in rest if obstacles == 200 else not hidden
    assert len(path.read_text().splitlines()) == 53 + obstacles
