"""Table tests whose rows have names."""

import pytest


def table(columns: str, rows: dict[str, object]) -> pytest.MarkDecorator:
    """Run a test for each row. Its key names the case, and is the test's id."""
    return pytest.mark.parametrize(columns, list(rows.values()), ids=list(rows))
