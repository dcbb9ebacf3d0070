"""A layout is ready at the second run of the same command, with few questions and no answer lost."""

import json
from itertools import permutations
from pathlib import Path

import pytest
from scenes.messages.question_files import DESK, fill_in, list_required, read_questions
from scenes.messages.system_layouts import LAYOUTS, SECURITIES
from scenes.messages.table_links import MANAGER, table
from scenes.nodes.running_node import yakujo

pytestmark = pytest.mark.heavy
HEADER = "Trade Ref,Fund,Side,Quantity"


@pytest.fixture(autouse=True)
def _node(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yakujo("init", "sp1")


def add(samples: dict[str, bytes], *options: str):
    for name, raw in samples.items():
        Path(name).write_bytes(raw)
    named = (f"--sample={one}" for one in samples)
    return yakujo("client", "add", "desk", "sp1", f"--institution={MANAGER}", *named, *options)


@pytest.mark.parametrize("name", LAYOUTS)
def test_a_document_asks_few_questions_and_their_proposals_read_it(name):
    Path("securities.csv").write_text(SECURITIES)
    command = (
        {name: LAYOUTS[name]()},
        "--securities=securities.csv",
        "--counterparty=BRKA=YAKUJOTRIALBROKER023",
    )
    assert add(*command).returncode == 1
    # Any firm whose sample shows no change also gets the rehearsal's two optional questions.
    asked = [row for key, row in read_questions().items() if key not in ("correction", "cancellation")]
    assert len(asked) <= 8
    assert all(one["Evidence"] and one["Proposed"] for one in asked)
    fill_in({}, rest="ok")
    assert (done := add(*command)).returncode == 0, done.stderr
    tried = yakujo("map", "try", name, "--client=sp1/onboarding/desk.toml", "--node=sp1", "--json")
    read = [
        {one["canonical"]: one["value"] for one in trade["fields"]}
        for trade in json.loads(tried.stdout)["messages"]
    ]
    assert [
        (one["fund/account/code"], one["fund/quantity"].lstrip("-"), one["block/price"]) for one in read
    ] == [
        ("F1", "600", "227.41"),
        ("F2", "1500", "71.24"),
        ("F1", "308", "228.12"),
    ]
    assert [one["terms/side"] for one in read if "terms/side" in one] in ([], ["buy", "sell", "sell"])


def test_answers_outlast_a_failed_run_an_invalid_answer_and_further_samples():
    days = {"1.csv": table(HEADER, "T1,F1,7,100", "T2,F1,8,100"), "2.csv": table(HEADER, "T3,F1,9,100")}
    first = {"1.csv": days["1.csv"]}
    assert add(first).returncode == add(first).returncode == 1  # a proposal is no answer
    fill_in({"side_code:7": "buy", "side_code:8": "sale"})
    assert add(first, "--sample=missing.csv").returncode == 2
    assert "“sale” is no valid answer" in " ".join(add(days).stderr.split())
    assert add(days, "--answer=side_code:8=sell", "--answer=files=all").returncode == 2
    add(days)
    assert list_required() == ["side_code:9"]
    fill_in({"side_code:9": "sell"})
    for names in permutations(days):
        assert add({one: days[one] for one in names}, "--replace").returncode == 0
    assert "give --replace" in add(days).stderr
    # Another system's 7 may be a sale.
    other = b"Deal,Portfolio,B/S,Shares,Date,Security,Px,Ccy\nT1,F1,7,100,2026-11-20,JP3633400001,2800,JPY\n"
    add({"3.csv": other}, "--replace")
    assert "side_code:7" in list_required()


def test_a_brokers_questions_name_no_fund_or_firm_that_its_sample_lacks():
    Path("own.csv").write_bytes(table("Trade Ref,Fund,Side,Quantity,Alpha", "T1,Growth Fund,7,100,2"))
    yakujo("client", "add", "desk", "sp1", "--institution=YAKUJOTRIALBROKER023", "--sample=own.csv")
    assert "column:Alpha" in read_questions()
    assert not any(one in DESK.read_text() for one in ("F1", "F2", MANAGER))
