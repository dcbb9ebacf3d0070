"""Whatever fails together, each message is answered and each agreed fund is instructed once.

`scripts/simulate` repeats a seed of these tests, and searches with others.
"""

import pytest
from simulation import simulate
from simulation_plan import draw_plan
from store_invariants import KEEPING_ROWS


@pytest.mark.parametrize("seed", range(4))
def test_crashes_lose_no_row(seed: int):
    story = simulate(draw_plan(seed, KEEPING_ROWS))
    assert story.finding is None, story.format()
