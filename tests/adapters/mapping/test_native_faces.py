"""The integrators' pages say by which messages and codes a format says what."""

import re
from collections.abc import Iterator
from pathlib import Path

from scenes.messages.mapping_scene import FILES, mapping

from adapters.mapping.base.paths import parse_path
from adapters.mapping.file import MappingFile
from adapters.mapping.rules.rules import RuleLevel
from canonical.answer import AnswerStatus, Finality
from canonical.message import CLASSES, Kind

DOCS = Path(__file__).parents[3] / "docs" / "integrators"
FOLDERS = ("fix44", "iso20022", "delimited", "mt")


def table(page: str, heading: str) -> list[list[str]]:
    """The cells of the first table under a heading, but for its head."""
    section = (DOCS / page).read_text(encoding="utf-8").split(f"{heading}\n")[1]
    lines = section[section.index("|---") :].split("\n\n")[0].splitlines()[1:]
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]


def codes(cell: str) -> list[str]:
    return re.findall("`([^`]+)`", cell)


def saying(folder: str, kind: Kind) -> set[str]:
    """The mappings of a folder that say a kind of message."""
    files = [path for path in FILES if path.parent.name == folder]
    names = {path.stem: mapping(f"{folder}/{path.stem}") for path in files}
    found = {name for name, one in names.items() if any(says.kind is kind for says in one.says)}
    return {re.sub(r"(\.[a-z]+)+$", "", name) for name in found}  # MT509.manager and MT509.broker are one


def test_the_sequence_names_the_messages_of_each_format():
    """A mapping that says another kind, or no longer does, changes the page too."""
    told = {row[0].strip("`"): row[1:] for row in table("sequence.md", "## Message types in each format")}
    assert list(told) == [kind.value for kind in CLASSES]
    for kind in CLASSES:
        for folder, cell in zip(FOLDERS, told[kind.value], strict=True):
            assert set(cell.split(", ")) - {"–"} == saying(folder, kind), (kind, folder)


def codes_of(level: MappingFile | RuleLevel) -> set[tuple[str, str]]:
    """The native names and codes that the rules of a mapping know: what they ask for, and what they read."""
    says = level.says if isinstance(level, MappingFile) else ()
    asked = [
        (at, code) for each in (*says, *level.field) for at, codes in each.when.items() for code in codes
    ]
    read = [(at, code) for rule in level.field for at in rule.at for code in rule.codes]
    return {(parse_path(at)[-1].name, code) for at, code in (*asked, *read)}


def test_each_request_is_one_that_the_mapping_reads():
    """Each code of a calculation request that the manual shows has a rule in the mapping."""
    for folder, page in (("fix44", "fix.md"), ("iso20022", "iso20022.md")):
        rows = table(page, "## The shared calculation")
        cells = [codes(cell) for row in rows for cell in row[1:3] if cell != "–"]
        assert len(cells) >= 4
        for message, *given in cells:
            assert message in saying(folder, Kind.CALCULATION_REQUEST)
            known = codes_of(mapping(f"{folder}/{message}"))
            assert {tuple(code.split("=")) for code in given} <= known, message


def test_each_row_is_one_that_the_mapping_reads():
    """The page of CSV files names every code of the column that says what a row asks for."""
    rows = table("tables.md", "## Rows that a client sends")
    known = {code for name, code in codes_of(mapping("delimited/allocations")) if name == "処理区分"}
    assert {code for row in rows for code in row[0].split(", ")} == known


def written(name: str, at: str, finality: Finality) -> dict[str, str]:
    """How a mapping writes each status at a place."""
    for rule in mapping(name).field:
        if rule.at == (at,) and rule.to == ("status",) and finality in rule.where["finality"]:
            return dict(rule.written_as)
    raise AssertionError(f"{name} writes no status at {at}")


def test_the_codes_of_fix_answers():
    """An engine that acts on the codes of the page acts on what the node sends."""
    rows = table("fix.md", "## Answers")
    assert [codes(row[0]) for row in rows] == [[status.value] for status in AnswerStatus]
    for status, *cells in rows:
        for name, tag, cell in (("P", "87", cells[0]), ("AT", "87", cells[0]), ("AU", "940", cells[1])):
            known = {at: written(f"fix44/{name}", at, Finality.FINAL) for at in (tag, "573")}
            said = [
                f"{at}={told[status.strip('`')]}" for at, told in known.items() if status.strip("`") in told
            ]
            assert codes(cell) == said, (status, name)


def test_the_codes_of_fix_answers_that_are_not_final():
    for finality, *cells in table("fix.md", "### Provisional and withdrawn answers"):
        for name, cell in (("P", cells[0]), ("AT", cells[0]), ("AU", cells[1])):
            constants = mapping(f"fix44/{name}").constant
            known = [c for c in constants if codes(finality)[0] in c.where.get("finality", ())]
            assert codes(cell) == [f"{one.at}={one.value}" for one in known], (finality, name)


def test_the_words_of_csv_answers():
    rows = table("tables.md", "## Answers")
    for column, finality in ((1, Finality.FINAL), (2, Finality.PROVISIONAL)):
        told = {codes(row[0])[0]: row[column] for row in rows}
        assert told == written("delimited/result", "結果", finality)


def iso_statuses(status: str) -> Iterator[tuple[str, str]]:
    """The elements that report this status, each with the code that always stands in it, if any."""
    answer = mapping("iso20022/setr.044")
    for rule in (*answer.constant, *answer.field, *answer.group):
        if status in rule.where.get("status", ()) and "final" in rule.where["finality"]:
            at = rule.at if isinstance(rule.at, str) else rule.at[0]
            code = getattr(rule, "value", "")
            yield "/".join(at.split("/")[:2]), code if re.fullmatch("[A-Z0-9]{4}", str(code)) else ""


def test_the_elements_of_iso_20022_answers():
    rows = table("iso20022.md", "## Answers")
    assert [status for row in rows for status in codes(row[0])] == [status.value for status in AnswerStatus]
    for statuses, cell in rows:
        for status in codes(statuses):
            known = set(iso_statuses(status))
            assert {at for at, _ in known} == set(codes(cell)), status
            assert {code for _, code in known} - {"", "NARR"} == set(re.findall(r", ([A-Z0-9]{4})\b", cell))
