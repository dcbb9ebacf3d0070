"""The drills: real daemons and nats-servers, on ports and in folders of their own."""

import pytest


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Give each drill the time that daemons on a busy machine need."""
    for item in items:
        if item.path.name.startswith("test_drill"):
            item.add_marker(pytest.mark.timeout(600))
