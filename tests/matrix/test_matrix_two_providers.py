"""A seeded part of the matrix, with the two firms at different providers."""

import pytest
from matrix_check import check_cells
from matrix_firms import list_pairs
from matrix_styles import choose_few, list_added

# Each firm's set-up takes as long as twenty cells, so this test has only some firms.
FIRMS_OF_TWO_PROVIDERS = {"fixb", "isfb", "fixm", "mtm"}


@pytest.mark.scene
@pytest.mark.timeout(900)
def test_a_seeded_part_at_two_providers():
    cells = (one for one in list_added() if one.providers == "2p")
    check_cells(choose_few([one for one in cells if set(*list_pairs([one])) <= FIRMS_OF_TWO_PROVIDERS], 20))
