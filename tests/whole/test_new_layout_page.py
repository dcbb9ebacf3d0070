"""A newcomer adds a layout of 40 fields by typing the commands of the manual's page."""

import re
from pathlib import Path

import pytest
from scenes.manual.manual_shell import ROOT, execute, shell_of

from scripts.manual_sections import read_section

PAGE = ROOT / "docs" / "integrators" / "mappings.md#draft-a-mapping-from-a-sample"


@pytest.mark.xdist_group("running node")  # it uses the ports that the page shows
def test_the_page_adds_a_layout_of_40_fields(tmp_path: Path):
    """The page's commands run unchanged, and print the output that it shows."""
    printed = execute("".join(shell_of(PAGE)), tmp_path)
    mapping = (tmp_path / "trial" / "mappings" / "orders.toml").read_text(encoding="utf-8")
    detail = mapping.partition('role = "detail"')[2].partition("[[")[0]
    assert detail.count("{ name = ") == 40
    told = [" ".join(line.split()) for line in printed.splitlines()]
    listed = (
        (tmp_path / "trial" / "samples" / "orders" / "fields.csv").read_text(encoding="utf-8").splitlines()
    )
    shown = re.findall(r"^```text\n(.*?)^```$", read_section(PAGE), re.DOTALL | re.MULTILINE)
    for line in "".join(shown).splitlines():
        assert line in listed or any(" ".join(line.split()) in one for one in told), line


def test_the_first_table_is_read_without_a_question(tmp_path: Path):
    section = PAGE.with_name("tables.md#try-a-table-without-a-node")
    printed = execute("".join(shell_of(section)), tmp_path)
    assert f"```text\n{printed.splitlines()[-1]}\n```" in read_section(section)
