"""A mapping from `yakujo map new` reads its sample alike without a node and with a node's master data."""

import json
from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import MONEY, SIGNED, TRADE, draft, read, table
from scenes.messages.table_links import MANAGER
from scenes.nodes.running_node import yakujo
from typer.testing import CliRunner

from node.cli.map import map as map_command
from node.consortium.setup.settings import load_client_settings, load_settings
from node.onboarding.mapping_tools.check import check_mapping_file
from node.onboarding.new_client.new_mapping import draft_new_mapping
from node.operations.enrolment.planned_node import PlannedNode
from node.pipeline.clients.table_client import TableClient

CODED = TRADE | {"Code": "7203", "Trade Date": "2026-11-20", "Settle Date": "2026-11-25"}
YEN = CODED | {"Ccy": "JPY"}
LONDON = CODED | {"Code": "GB00BH4HKS39", "Ccy": "GBP"}
ELEMENTS = "".join(f"<{name}>{text}</{name}>".replace(" ", "") for name, text in YEN.items())
CASES = {
    "a listing's currency": (table(CODED | MONEY), ["JPY"], {}),
    "lots": (table(YEN, renamed={"Qty": "Qty (lots)"}), ["100"], {}),
    "thousands": (table(YEN, renamed={"Qty": "数量（千株）"}), [], {}),
    "tax": (table(YEN | {"Commission": "3135"}), ["included"], {}),
    "pence": (table(LONDON), [], {"minor_price": "Price"}),
    "an assigned unit": (table(YEN, renamed={"Price": "Price (xyz)"}), [], {"major_price": "Price (xyz)"}),
    "the broker's side": (table(YEN), [], {"broker_side": "Side", "ticker": "Code", "broker": "Broker"}),
    "an open column": (table(YEN | {"Misc": "17"}), ["ignored"], {}),
    "no counterparty": (table(YEN), [], {"ignored": "Broker"}),
    "no fund": (table(YEN), ["F1"], {"ignored": "Fund"}),
    "a fund's column": (table(YEN), [], {"ignored": "Fund", "quantity of F1": "Qty"}),
    "json": (json.dumps({"trades": [YEN]}).encode(), [], {}),
    "xml": (f"<Trades><Trade>{ELEMENTS}</Trade></Trades>".encode(), [], {}),
}


def run(*words: object) -> tuple[int, dict]:
    done = CliRunner().invoke(map_command, [*map(str, words), "--json"], catch_exceptions=False)
    return done.exit_code, json.loads(done.stdout)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("node") / "trial"
    assert yakujo("init", str(folder)).returncode == 0
    return folder


@pytest.mark.heavy
@pytest.mark.parametrize("case", CASES)
def test_a_node_books_the_figures_that_were_tried_without_it(tmp_path: Path, node: Path, case: str):
    sample, answers, columns = CASES[case]
    [tried] = read(draft(tmp_path, sample, *answers, **columns), sample)
    folders = "".join(f'{one}_folder = "{one}"\n' for one in ("in", "out", "error", "archive"))
    folders += 'pattern = "*"\nextension = "txt"\n'
    (tmp_path / "client.toml").write_text(
        f'name = "own"\ninstitution = "{MANAGER}"\nmappings = "{tmp_path}"\nreads = {{ trades = "trades" }}\n'
        f'format = "{case if case in ("json", "xml") else "delimited"}"\n[link]\nkind = "folder"\n{folders}'
    )
    client, plan = (
        load_client_settings(tmp_path / "client.toml"),
        PlannedNode(node, load_settings(node / "node.toml"), MANAGER),
    )
    with plan.run([client]) as dry_run:
        dry_run.receive("own", sample)
        assert not dry_run.connection.execute("SELECT text FROM refused").fetchall()
        [trade] = TableClient(client, plan.network, None).read_file(sample, dry_run.parser.directory.state)
    booked = trade.result.messages[-1].model_dump(mode="json", exclude_defaults=True)
    for place in ("block", "allocations", "funds"):
        assert place not in booked or booked[place] == tried[place]
    assert booked["terms"]["side"] == tried["terms/side"]


def test_all_commands_work_without_a_node(tmp_path: Path):
    sample, own, other = (tmp_path / one for one in ("examples/own/a/message.csv", "own.toml", "other.toml"))
    sample.parent.mkdir(parents=True)
    sample.write_bytes(table({"Code": "IBM", "Ccy": "USD"}, renamed={"Broker": "Counterparty"}))
    code, found = run("new", sample, "--output", own)
    assert (code, found["message"], found["undecided"]) == (0, "own", [])
    assert run("check", own) == (0, [])
    code, found = run("try", sample, "--mapping", own)
    values = {one["native"]: one["value"] for one in found["messages"][0]["fields"]}
    assert (code, values["Code"], values["Counterparty"], values["Side"]) == (0, "IBM", "EXSCJPJT", "buy")
    assert [run("test", own, *more)[0] for more in ((), ["--accept"], ())] == [1, 0, 0]
    assert run("new", sample, "--output", other, "--role=broker", "--column=ignored=Fund")[0] == 0
    assert run("try", sample, "--mapping", other)[1]["messages"][0]["kinds"] == ["execution_notice"]
    assert (run("diff", own, own)[0], len(run("diff", own, other)[1]["files"])) == (0, 1)
    sample.write_bytes(b"<html>Session expired</html>")
    assert (run("try", sample, "--mapping", own)[0], run("test", own)[0]) == (1, 1)


def test_different_codes_stay_different_trades(tmp_path: Path):
    sample = table(YEN, YEN | {"Broker": "Other", "Fund": "F2"}, YEN | {"Code": "6758", "Fund": "Long " * 9})
    assert [one["ok"] for one in read(draft(tmp_path, sample, ignored="Ref"), sample)] == [True] * 3


def test_a_mistyped_isin_gets_no_placeholder(tmp_path: Path):
    assert not read(draft(tmp_path, table()), table({"Code": "JP3633400002", "Ccy": "JPY"}))[0]["ok"]


def test_an_inferred_answer_is_listed_as_a_guess():
    found = draft_new_mapping(table(YEN, renamed={"Qty": "数量（千株）"}), "trades", None)
    assert [one.to for one in found.unsure] == ["1000"]


def test_a_price_in_percent_needs_no_further_answer(tmp_path: Path):
    sample = table({"Code": "DE0001102580", "Price": "98.5", "Ccy": "EUR"})
    assert read(draft(tmp_path, sample, percent_price="Price"), sample)[0]["block/price"] == "0.985 EUR"


def test_the_check_finds_a_misspelt_field(tmp_path: Path):
    [fault] = check_mapping_file(draft(tmp_path, table({"Misc": "17"}), "comission"))
    assert fault.text == "Misc: comission is not a field: write commission"


def test_signed_cash_amounts_are_shown_as_the_node_sends_them(tmp_path: Path):
    (sample := tmp_path / "trades.csv").write_text(SIGNED)
    _, tried = run("try", sample, "--mapping", draft(tmp_path, SIGNED.encode()))
    nets = [one for one in tried["messages"][-1]["fields"] if one["native"] == "Net"]
    assert [(one["text"], one["value"]) for one in nets] == [("-56972601", "56972601")]


@pytest.mark.parametrize(
    ("document", "code"),
    [
        ({"date": "2026-11-20", "trades": []}, 2),
        ({"status": "ok", "count": 0}, 2),
        ({"page": 1, "pageSize": 100, "total": 0, "trades": []}, 2),
        ({"Qty": "100", "a": "x"}, 0),
        ([{"a": "X1", "b": "10", "c": "1.5"}, {"a": "X2", "b": "20", "c": "2.5"}], 0),
    ],
)
def test_a_document_without_trades_is_no_sample(tmp_path: Path, document: object, code: int):
    (sample := tmp_path / "day.json").write_text(json.dumps(document))
    assert yakujo("map", "new", sample).returncode == code
