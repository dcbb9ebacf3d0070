"""The shipped mapping files and the checks at their load; the documentation of them."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.messages.mapping_scene import (
    FILES,
    FIX_HEADER,
    GIVEN,
    MAPPINGS,
    mapping,
)

from adapters.formats.delimited.format import DelimitedFormat
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.mapping.converters.converters import CONVERTERS
from adapters.mapping.file import MappingError, load_mapping
from adapters.mapping.mapping import SENDER, read_native
from adapters.mapping.rules.diagnostics import MODELS
from adapters.mapping.rules.rules import FieldRule, GroupRule, MappingFile, RuleLevel
from canonical.encoding import canonical_bytes
from canonical.message import Kind
from scripts.manual_sections import read_section

SAMPLES = Path(__file__).parents[2] / "golden" / "mapping" / "read"


@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}/{file.stem}")
def test_shipped_mapping_loads_and_its_answers_exist(file: Path) -> None:
    """An operator never starts a node whose answers cannot be written."""
    rule = load_mapping(file)
    for name in (*rule.answer, *rule.refusal):
        assert mapping(f"{file.parent.name}/{name}").format == rule.format


def test_names_of_mappings_differ_in_more_than_case() -> None:
    """A checkout on a file system that ignores case, as on macOS, has all of them."""
    names = [str(file.relative_to(MAPPINGS)).lower() for file in FILES]
    assert len(names) == len(set(names)) >= 18


def fields_of(level: RuleLevel) -> Iterator[FieldRule]:
    yield from level.field
    for group in level.group:
        yield from fields_of(group)


@pytest.mark.parametrize("file", FILES, ids=lambda file: f"{file.parent.name}/{file.stem}")
def test_codes_are_one_to_one(file: Path) -> None:
    """A code that is read by a table and written again is the same."""
    for rule in fields_of(load_mapping(file)):
        if rule.codes and rule.reads and rule.writes:
            written = {value: rule.native_codes[value] for value in rule.codes.values()}
            assert all(rule.codes[native] == value for value, native in written.items())


@pytest.mark.parametrize(
    ("old", "new", "told"),
    [
        ('to = "terms/side"', 'to = "terms/sied"', "no canonical object has 'terms/sied'"),
        ('"1" = "buy"', '"1" = "bye"', "has no code bye"),
        ('written_as = { buy = "1", sell = "2" }', "", "not one to one"),
        ('convert = "money"', 'convert = "cash"', "no converter 'cash'"),
        ('at = "12"', 'at = "12["', "not a path"),
        ('at = "@sender"', 'att = "@sender"', "att"),
        ('to = "funds"', 'to = "fnuds"', "needs funds"),
        ('format = "fix"', "format = ", "a value is missing after ="),
    ],
)
def test_mistake_in_a_mapping_is_reported_at_load(tmp_path: Path, old: str, new: str, told: str) -> None:
    """The author of a client's mapping learns of a slip before the first message comes."""
    text = (MAPPINGS / "fix44" / "AS.toml").read_text(encoding="utf-8")
    assert old in text
    file = tmp_path / "AS.toml"
    file.write_text(text.replace(old, new, 1), encoding="utf-8")
    with pytest.raises(MappingError, match=re.escape(told)):
        load_mapping(file)


@pytest.mark.parametrize(
    ("name", "old", "told"),
    [
        ("fix44/P", 'to = "status"\nwhere = { finality = ["final"] }', "87: shows a status"),
        (
            "iso20022/setr.044",
            'where = { status = ["matched"], finality = ["final"] }',
            "MtchgSts/Mtchd: shows",
        ),
        ("fix44/AT", 'where = { status = ["funds_mismatched"], finality = ["final"] }', "78: shows a status"),
    ],
)
def test_answer_that_hides_whether_it_is_final_is_reported_at_load(
    tmp_path: Path, name: str, old: str, told: str
) -> None:
    """A mapping of a client's own cannot pass a provisional match off as a match."""
    text = (MAPPINGS / f"{name}.toml").read_text(encoding="utf-8")
    assert old in text
    file = tmp_path / "own.toml"
    new = old.replace(', finality = ["final"]', "").replace('\nwhere = { finality = ["final"] }', "")
    file.write_text(text.replace(old, new, 1), encoding="utf-8")
    with pytest.raises(MappingError, match=re.escape(told)):
        load_mapping(file)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("characters_max = 210\ncontinued = true", "continued = true"),
        ('at = "PrcgSts/PdgPrcg/Rsn[0]/AddtlRsnInf"', 'at = "PrcgSts/PdgPrcg/Rsn/AddtlRsnInf"'),
    ],
)
def test_text_that_could_not_be_continued_is_reported_at_load(tmp_path: Path, old: str, new: str) -> None:
    """A text that is to be continued has a limit, and stands in an entry of which there can be more."""
    text = (MAPPINGS / "iso20022" / "setr.044.toml").read_text(encoding="utf-8")
    assert old in text
    file = tmp_path / "own.toml"
    file.write_text(text.replace(old, new, 1), encoding="utf-8")
    with pytest.raises(MappingError, match="with continuation"):
        load_mapping(file)


def test_short_form_that_would_not_fit_is_reported_at_load(tmp_path: Path) -> None:
    """Cut once more, an identifier's short form would be none that anybody can answer by."""
    text = (MAPPINGS / "iso20022" / "setr.044.toml").read_text(encoding="utf-8")
    file = tmp_path / "own.toml"
    file.write_text(text.replace("characters_max = 35", "characters_max = 16"), encoding="utf-8")
    with pytest.raises(
        MappingError, match="AppHdr/BizMsgIdr: an identifier needs characters_max of 32 or more"
    ):
        load_mapping(file)


def test_missing_mapping_is_reported(tmp_path: Path) -> None:
    with pytest.raises(MappingError, match=r"nothing\.toml"):
        load_mapping(tmp_path / "nothing.toml")


def test_group_rule_reads_into_entries_of_its_kind() -> None:
    """The kind of a fee may be the name of the element that holds it."""
    rule = GroupRule.model_validate(
        {"at": "X", "to": "fees[kind=levy]", "field": [{"at": "A", "to": "charge"}]}
    )
    assert rule.to_path[-1].tests[0].value == "levy"


def test_mapping_without_a_layout_needs_nothing_else() -> None:
    assert MappingFile.model_validate({"format": "fix", "message": "X"}).layout == {}


def test_golden_samples_hold_no_framing() -> None:
    """Their length and checksum are computed, so that a person can edit them."""
    for file in SAMPLES.glob("fix44/*/*/message.fix"):
        text = file.read_text(encoding="utf-8")
        assert text.startswith("35=")
        assert FIX_HEADER.keys() <= {field.partition("=")[0] for field in text.replace("\n", "").split("|")}


def test_every_sample_has_its_expected_result() -> None:
    """Every sample has its expectation beside it."""
    for case in SAMPLES.glob("*/*/*"):
        assert json.loads((case / "said.json").read_text(encoding="utf-8"))


def example(folder: Path) -> tuple[MappingFile, dict[str, str]]:
    """The mapping that the documentation shows, and its other blocks by their language."""
    text = read_section(MAPPINGS.parent / "docs" / "integrators" / "mappings.md#write-field-rules")
    blocks = dict(re.findall(r"^```(\w+)\n(.*?)^```$", text, re.DOTALL | re.MULTILINE))
    (folder / "trades.toml").write_text(blocks["toml"], encoding="utf-8")
    return load_mapping(folder / "trades.toml"), blocks


def test_example_of_the_documentation_works(tmp_path: Path) -> None:
    """The documented example mapping reads the documented row, with the documented result."""
    rule, blocks = example(tmp_path)
    [row] = DelimitedFormat(DelimitedLayout.model_validate(rule.layout)).decode(blocks["csv"].encode())
    [message] = read_native(rule, [row], {**GIVEN, SENDER: "YAKUJOTRIALBROKER023"}).messages
    assert json.loads(canonical_bytes(message)) == json.loads(blocks["json"])


def test_example_of_the_documentation_cancels_and_refuses(tmp_path: Path) -> None:
    """A cancellation needs no dates; all problems of a row are reported."""
    rule, _ = example(tmp_path)
    header = ",".join(rule.layout["columns"])
    rows = ["N2,,,,,,,,M1,CXL,N1", "N3,B,7203,,0,1,2026/11/20,2026/11/19,M1,NEW,"]
    decoded = DelimitedFormat(DelimitedLayout.model_validate(rule.layout)).decode(
        "\r\n".join([header, *rows]).encode()
    )
    read_rows = [read_native(rule, [one], GIVEN) for one in decoded]
    assert [one.kinds for one in read_rows] == [(Kind.CANCELLATION,), (Kind.EXECUTION_NOTICE,)]
    assert {(p.line, p.field) for one in read_rows for p in one.problems} == {(3, "Settles"), (3, "Qty")}


def test_documentation_names_every_converter_and_setting() -> None:
    """A setting that nobody can look up is not there."""
    text = (MAPPINGS.parent / "docs" / "appendix" / "mapping-reference.md").read_text(encoding="utf-8")
    settings = {name for model in (MappingFile, *MODELS.values()) for name in model.model_fields}
    assert [name for name in sorted({*CONVERTERS, *settings}) if f"`{name}`" not in text] == []
