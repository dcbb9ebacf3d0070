"""Part 2 of the whole matrix."""

import pytest
from matrix_check import check_cells, list_part


@pytest.mark.scene
@pytest.mark.timeout(1800)
def test_every_triple():
    check_cells(list_part(2))
