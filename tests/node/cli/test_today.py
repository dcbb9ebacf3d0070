"""`yakujo trade breaks` and `yakujo trade explain` use the language of the terminal."""

from typing import Any

import pytest

from node.cli.today import format_references, terminal_language
from node.reporting.breaks.base.models import OpenCause, OpenRow


@pytest.mark.parametrize(
    ("terminal", "asked", "japanese"),
    [
        ({"LANG": "ja_JP.UTF-8"}, None, True),
        ({"LANG": "ja_JP.UTF-8"}, False, False),
        ({"LANG": "en_GB.UTF-8", "LC_MESSAGES": "ja_JP.UTF-8"}, None, True),
        ({"LANG": "ja_JP.UTF-8", "LC_ALL": "C"}, None, False),
        ({"LANG": "ja_JP.UTF-8", "LC_ALL": ""}, None, True),
        ({}, None, False),
        ({}, True, True),
        ({"LANG": "jam_JM.UTF-8"}, None, False),
    ],
)
def test_the_terminal_s_language_counts_where_none_is_asked_for(
    monkeypatch: pytest.MonkeyPatch, terminal: dict[str, str], asked: Any, japanese: Any
):
    for name in ("LANG", "LC_ALL", "LC_MESSAGES"):
        monkeypatch.delenv(name, raising=False)
    for name, value in terminal.items():
        monkeypatch.setenv(name, value)
    assert terminal_language(japanese=asked) == ("ja" if japanese else "en")


def test_of_two_trades_that_are_not_one_yet_the_readers_is_named():
    """Both count as open, and each pair has one row."""
    rows = tuple(OpenRow.model_construct(trade=str(n), reference=f"A{n}") for n in range(5))
    pairs = OpenCause.model_construct(count=10, rows=rows, more=0)
    assert format_references(pairs, "en") == "A0, A1, A2 and 2 more"
    many = OpenCause.model_construct(count=40, rows=rows, more=35)
    assert format_references(many, "ja") == "A0, A1, A2 ほか37件"
