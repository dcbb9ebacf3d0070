"""A stranger who types the README's commands confirms its trade, and sees what it shows."""

import pytest
from scenes.manual.manual_shell import check_pages


@pytest.mark.xdist_group("running node")  # it uses the ports that the page shows
@pytest.mark.timeout(600)  # each command is a process of its own
def test_readme():
    """Write what is seen into it with `.venv/bin/python scripts/type_page.py --write README.md`."""
    check_pages("README.md")
