"""docs/canonical.schema.json and docs/appendix/canonical-layout.md say what the layout is."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from layouts import documents
from scenes.messages import json_schema
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from adapters.field_docs import DescribedByteForm
from canonical.answer import answers
from canonical.encoding import canonical_bytes
from canonical.message import CLASSES, MESSAGE, Role
from canonical.problems import Rule
from canonical.rules import BLOCK_FIELDS, FUND_FIELDS, SETTLEMENT_FIELDS
from canonical.schema import layout_schema

DOCS = Path(__file__).parent.parent.parent / "docs"
SCHEMA: dict[str, Any] = json.loads((DOCS / "canonical.schema.json").read_text())


def test_schema_is_the_layouts():
    """The published schema is that of this version: run scripts/canonical_schema.py."""
    assert layout_schema(DescribedByteForm) == SCHEMA


def faults(schema: dict[str, Any], value: Any) -> list[str]:
    """List a value's violations of the schema."""
    return json_schema.faults(SCHEMA["$defs"], schema, value)


@pytest.mark.heavy
@settings(max_examples=50)
@given(documents())
def test_schema_takes_every_message(document: dict[str, Any]):
    said = MESSAGE.validate_python(document)
    name = type(said).__name__
    assert faults(SCHEMA["$defs"][name], json.loads(canonical_bytes(said))) == []


def test_schema_takes_outcomes_and_answers():
    replica = Replica()
    said = [
        submission(BROKER, message({"confirmation": "C1", "funds": ["F1 30000"]})),
        submission(INVESTOR, message({"calculation": "K1", "funds": ["F1 30000 tax=1"]})),
        submission(INVESTOR, message({"calculation": "K1", "funds": ["F1 30000"]})),
    ]
    outcomes = [outcome for each in said for outcome in replica.apply(each)]
    heard = [answer for outcome in outcomes for role in Role for answer in answers(outcome, role)]
    assert {type(each).__name__ for each in (*outcomes, *heard)} == {
        "Receipt",
        "Rejection",
        "Result",
        "Answer",
    }
    for each in (*said, *outcomes, *heard):
        assert faults(SCHEMA, json.loads(canonical_bytes(each))) == []


@pytest.mark.parametrize("change", [{"reference": 1}, {"kind": "rumour"}, {"extra": 1}, {"links": None}])
def test_schema_refuses(change: dict[str, Any]):
    document = json.loads(canonical_bytes(message({"notice": "N1"})))
    assert faults(SCHEMA["$defs"]["ExecutionNotice"], document | change)


def tables() -> Iterator[tuple[str, list[list[str]]]]:
    """The heading above each table of the page, and the cells of its rows: head, line, body."""
    page = (DOCS / "appendix" / "canonical-layout.md").read_text(encoding="utf-8")
    heading = ""
    for part in page.split("\n\n"):
        heading = next((line.strip("# ") for line in part.splitlines() if line.startswith("#")), heading)
        if part.startswith("|"):
            yield heading, [[cell.strip() for cell in line[1:-1].split("|")] for line in part.splitlines()]


def names(cell: str) -> list[str]:
    return re.findall(r"`([\w.]+)`", cell)


def test_the_page_has_a_table_of_each_object():
    """Each object's table lists each of its fields once, and whether it is optional."""
    told: dict[str, dict[str, bool]] = {}
    for heading, (head, _, *rows) in tables():
        for name in heading.split(", "):
            if name in SCHEMA["$defs"] and head[0] == "field":
                fields = {field: "optional" in row[1] for row in rows for field in names(row[0])}
                told.setdefault(name, {}).update(fields)
    messages = {definition.__name__ for definition in CLASSES.values()}
    known = {
        name: {field: field not in definition.get("required", ()) for field in definition["properties"]}
        for name, definition in SCHEMA["$defs"].items()
        if "properties" in definition and name not in messages
    }
    assert {name: told.get(name) for name in known} == known


def test_the_page_has_the_fields_of_each_message():
    """The page lists a message's common fields, the fields of its kind, and which are optional."""
    rows = {heading: table[2:] for heading, table in tables()}
    for kind, each in CLASSES.items():
        values = {row[0].strip("`"): row[1] for row in (*rows["Messages"], *rows[each.__name__])}
        definition = SCHEMA["$defs"][each.__name__]
        known = {field: field not in definition.get("required", ()) for field in definition["properties"]}
        assert {field: "optional" in value for field, value in values.items()} == known, kind
        assert values["kind"] == f"`{kind}`"


def test_a_field_is_described_by_its_own_or_inherited_docstring():
    fields = layout_schema(DescribedByteForm)["$defs"]["TrustBankAffirmation"]["properties"]
    assert "Only a node sets it." in fields["parts"]["description"]
    assert fields["answers"]["description"] == "The reference of the broker's confirmation."
    assert "description" not in fields["kind"]


def test_the_page_has_every_rule_and_compared_field():
    page = set(names((DOCS / "appendix" / "canonical-layout.md").read_text(encoding="utf-8")))
    assert {rule.value for rule in Rule} <= page
    assert {*BLOCK_FIELDS, *FUND_FIELDS, *SETTLEMENT_FIELDS} <= page
