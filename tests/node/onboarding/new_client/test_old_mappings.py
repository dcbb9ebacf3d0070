"""A [table] without `key` or `constants` is completed once, and its guesses become open questions."""

import tomllib
from pathlib import Path

import pytest
from scenes.messages.table_links import MANAGER, Link, add, table
from scenes.nodes.running_node import as_data

from adapters.mapping.rules.table_rule import TableRule
from node.consortium.setup.settings import load_settings
from node.onboarding.new_client.old_mappings import migrate_tables
from node.operations.enrolment.planned_node import PlannedNode
from node.pipeline.clients.client import clear_mapping_cache
from node.pipeline.tables.answered_file import FileAnswers, attach_answers
from node.pipeline.tables.columns.complete_rule import complete_rule

HEADER = "Trade Ref,Action,Fund,Side,Quantity,Commission,Tax,Net Amount,Trader,Code"
DRAFTED = """[table.columns]
"Trade Ref" = "reference"
"Action" = "action"
"Fund" = "account"
"Side" = "side"
"Quantity" = "quantity"
"Commission" = "commission"
"Tax" = "consumption_tax"
"Net Amount" = "net"
"Trader" = "ignored"
"Code" = "ignored"
"Trade Date" = "trade_date"
"Settle Date" = "settlement_date"
"ISIN" = "security"
"Price" = "price"
"Currency" = "currency"

[table.answers]
"action_code:D" = "cancel"
"action_code:A" = "new"
"counterparty" = "YAKUJOTRIALBROKER023"
"action_code:U" = "amend"
"tax-53f6e5070d51234a" = "added" # 'tax'
"""
"""As release 0.6.0 drafted it, without a question, from a sample with the codes A and U."""
TAX = {"column:Tax": "consumption_tax"}


def write(*rows: str, code: str = "") -> bytes:
    """Write a trade of 100 shares for each "number,action"."""
    return table(HEADER, *(f"{one},F1,Buy,100,280,28,280308,JS,{code}" for one in rows))


@pytest.mark.parametrize(
    ("fields", "key"),
    [
        ("reference allocation_id", "reference"),
        ("allocation_id", "allocation_id"),
        ("order", "none"),
    ],
)
def test_the_key_follows_from_the_columns(fields: str, key: str):
    columns = {one.title(): one for one in fields.split()}
    assert complete_rule(TableRule(columns=columns), [*columns]).key == key


@pytest.mark.parametrize(
    ("key", "name", "answer", "is_kept"),
    [
        (None, "action_code:R", "cancel", False),
        (None, "action_code:1", "new", False),
        (None, "action_code:R", "leave_out", True),  # no release has proposed that
        (None, "action_code:Replaced", "cancel", True),  # without the answer, it would amend
        (None, "status:State: R", "cancel", True),
        ("none", "action_code:R", "cancel", True),
    ],
)
def test_only_a_code_that_may_be_guessed_is_asked_again(key, name: str, answer: str, *, is_kept: bool):
    assert (name in complete_rule(TableRule(key=key, answers={name: answer}), []).answers) is is_kept


@pytest.mark.parametrize(
    ("heading", "field", "more", "is_kept"),
    [
        ("Tax", "consumption_tax", {}, False),
        ("Tax", "other_tax", {}, True),
        ("Consumption Tax", "consumption_tax", {}, True),
        ("Tax", "consumption_tax", {"answers": {"tax_kind": "consumption_tax"}}, True),
        ("Tax", "consumption_tax", {"constants": {}}, True),
    ],
)
def test_only_a_tax_that_may_be_guessed_is_asked_again(heading: str, field: str, more, *, is_kept: bool):
    rule = TableRule(key="none", columns={heading: field}, **more)
    assert (heading in complete_rule(rule, [heading]).columns) is is_kept


def set_table(node: Path, text: str) -> Path:
    mapping = node / "mappings/desk/trades.toml"
    mapping.write_text(mapping.read_text().partition("[table]")[0] + text)
    clear_mapping_cache()
    return mapping


@pytest.fixture
def node(tmp_path: Path) -> Path:
    with add(tmp_path, write("T1,NEW")):
        set_table(tmp_path / "sp1", DRAFTED)
    return tmp_path / "sp1"


def plan(node: Path) -> PlannedNode:
    clear_mapping_cache()
    return PlannedNode(node, load_settings(node / "node.toml"), MANAGER)


@pytest.mark.heavy
@pytest.mark.parametrize("is_saved", [False, True])
def test_only_the_rows_that_depend_on_a_guess_are_stopped(node: Path, *, is_saved: bool):
    if is_saved:
        migrate_tables(plan(node).drafts[0])
    with (planned := plan(node)).run(planned.drafts) as run:
        link = Link(planned, run)

        def send(raw: bytes, **answers: str) -> list[str]:
            return link.send(attach_answers(FileAnswers(answers=TAX | answers), raw))

        assert link.send(write("T1,NEW")) == []
        assert "meaning of this column" in link.take_rejections()
        other = write("T2,A").splitlines(keepends=True)[1].replace(b"JP3633400001", b"JP3435000009")
        assert send(write("T3,NEW") + other.replace(b"100,280,28,280308", b"200,560,56,560616")) == ["F1=100"]
        assert "action_code:A=" in link.take_rejections()
        assert run.submissions[-1].messages[1].funds[0].consumption_tax.amount == 28
        for file in (write("T3,D"), table(HEADER) + b"T3,D\n"):
            assert send(file) == []
            assert link.take_rejections()
        assert send(write("T4,NEW", code="V")) == []
        assert "status:Code: V=" in link.take_rejections()
        assert send(write("T3,D"), **{"action_code:D": "cancel"}) == ["cancel"]


@pytest.mark.heavy
def test_check_says_what_the_start_will_change(node: Path):
    def list_warnings() -> str:
        return " ".join(one["text"] for one in as_data("check", node) if one["verdict"] == "warning")

    (node / "onboarding/desk.toml").rename(node / "clients/desk.toml")
    [client] = (one for one in load_settings(node / "node.toml").clients if one.name == "desk")
    mapping = node / "mappings/desk/trades.toml"
    mapping.write_text(mapping.read_text().replace('"Side" = "side"\n', ""))  # its heading suffices
    mapping.chmod(0o640)
    before, said = mapping.read_bytes(), list_warnings()
    assert 'is read with key = "reference"' in said
    assert "action_code:D=cancel, action_code:A=new, action_code:U=amend, column:Tax=consumption_tax" in said
    assert "unread columns Code." in said
    assert mapping.read_bytes() == before

    migrate_tables(client)
    saved = tomllib.loads(mapping.read_text())["table"]
    assert (saved["key"], saved["constants"]) == (
        "reference",
        {"Side": "…", "Trader": "…", "Code": "…", "Tax": "?"},
    )
    assert list(saved["answers"]) == ["counterparty", "tax-53f6e5070d51234a"]
    assert "trades.toml" not in list_warnings()

    with mapping.open("a") as file:
        file.write('"action_code:D" = "cancel"\n')
    answered = mapping.read_bytes()
    migrate_tables(client)
    assert tomllib.loads(mapping.read_text())["table"]["answers"]["action_code:D"] == "cancel"
    old = mapping.with_name("trades.toml.old")
    assert (mapping.read_bytes(), old.read_bytes()) == (answered, before)
    assert [one.stat().st_mode & 0o777 for one in (mapping, old)] == [0o640] * 2


@pytest.mark.heavy
def test_a_read_only_mapping_stays_as_it_is(node: Path, monkeypatch: pytest.MonkeyPatch):
    client, folder = plan(node).drafts[0], node / "mappings/desk"
    before = {one: one.read_bytes() for one in folder.iterdir()}
    monkeypatch.setattr("os.access", lambda *_: False)  # root may write any file
    migrate_tables(client)
    assert {one: one.read_bytes() for one in folder.iterdir()} == before


@pytest.mark.heavy
def test_a_unit_that_was_answered_for_one_market_still_holds(tmp_path: Path):
    """Release 0.7.0 saved this answer with its market, although the net amount checks it."""
    raw = b"""Trade Ref,Fund,Side,Quantity,Comm Rate,Net Amount,Trade Date,Settle Date,ISIN,Price,Currency
T1,F1,Buy,100,0.04,5004.00,2026-11-20,2026-11-23,US5949181045,50,USD
"""
    with add(tmp_path, raw, "--column=commission=Comm Rate", "--answer=amount_unit:Comm Rate=per_share"):
        columns = tomllib.loads((tmp_path / "sp1/mappings/desk/trades.toml").read_text())["table"]["columns"]
    lines = "".join(f'"{heading}" = "{field}"\n' for heading, field in columns.items())
    answers = '"amount_unit-4xebdf85e303d73a59" = "per_share"\ncounterparty = "YAKUJOTRIALBROKER023"\n'
    set_table(
        tmp_path / "sp1", f'[table]\nkey = "reference"\n[table.columns]\n{lines}[table.answers]\n{answers}'
    )
    with (planned := plan(tmp_path / "sp1")).run(planned.drafts) as run:
        assert Link(planned, run).read(raw) == ["buy F1=100"]
