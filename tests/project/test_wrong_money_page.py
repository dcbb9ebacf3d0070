"""Each case of docs/auditors/wrong-money.md names a test that exists, or says that it has none."""

import re
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs" / "auditors" / "wrong-money.md"
NAMED_TEST = re.compile(r"(?:Both|Case only|Detection only): \[(?P<words>[\w ]+)\]\((?P<file>\S+\.py)\)")


def test_each_case_names_an_existing_test_or_none():
    sections = PAGE.read_text(encoding="utf-8").partition("\n## ")[2]
    rows = re.findall(r"^\| (?!case \|)(.+) \|$", sections, re.MULTILINE)
    assert rows
    for row in rows:
        case, _detection, cell = row.split(" | ")
        if cell == "None":
            continue
        named = NAMED_TEST.fullmatch(cell)
        assert named, case
        source = (PAGE.parent / named["file"]).read_text(encoding="utf-8")
        defined = re.findall(r"^(?:async )?def test_(\w+)\(", source, re.MULTILINE)
        assert named["words"].replace(" ", "_") in defined, case
