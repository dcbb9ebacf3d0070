"""A stranger who types what a page shows sees what the page shows."""

import pytest
from scenes.manual.manual_shell import check_pages


@pytest.mark.xdist_group("running node")  # it uses the ports that the page shows
@pytest.mark.timeout(600)  # each command is a process of its own
def test_the_first_trade():
    """Write what is seen into it with `.venv/bin/python scripts/type_page.py --write` and the page."""
    check_pages("docs/start/first-trade.md")


@pytest.mark.timeout(1800)  # some sixty commands, and three nodes for each page
def test_the_recovery_commands_of_the_manual_work():
    """The troubles of these pages happen to the network of the page about founding; their lines repair it."""
    pages = ("docs/operators/recover.md", "docs/operators/network.md#manage-keys")
    check_pages("--after", "docs/operators/network.md#found-a-network", *pages)
