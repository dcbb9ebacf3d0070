"""The assertion that the matrix's test files share. They are several, so that each fits into the gate."""

from matrix_firms import list_pairs
from matrix_player import play_cells
from matrix_report import format_report, list_surprises, list_unsafe
from matrix_styles import list_added, list_shared


def list_part(number):
    """Return one of the six parts of the whole matrix, counted from 1.

    Setting firms up takes much of the time, so the added cells are divided by their firms.
    """
    shared, added = list_shared(), sorted(list_added(), key=lambda cell: list_pairs([cell]))
    parts = [shared[::2], shared[1::2]]
    for providers in ("1p", "2p"):
        cells = [cell for cell in added if cell.providers == providers]
        parts += [cells[: len(cells) // 2], cells[len(cells) // 2 :]]
    assert sum(map(len, parts)) == len(shared) + len(added)
    return parts[number - 1]


def check_cells(cells):
    """Play the cells. Each must end safely, and as known_cells.toml says."""
    outcomes = [one for wave in play_cells(cells) for one in wave]
    print(f"\n{format_report(outcomes)}")
    assert sorted(one.cell for one in outcomes) == sorted(map(str, cells))
    assert list_unsafe(outcomes) == [], list_unsafe(outcomes)
    assert list_surprises(outcomes) == [], list_surprises(outcomes)
