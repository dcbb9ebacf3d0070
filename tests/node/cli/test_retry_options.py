"""`yakujo node retry` never ignores an option."""

from pathlib import Path

from scenes.nodes.running_node import yakujo


def test_list_and_dismiss_are_rejected_together(tmp_path: Path):
    result = yakujo("node", "retry", tmp_path, "--list", "--dismiss", "1")
    assert result.returncode == 2
    assert "--dismiss" in result.stderr
