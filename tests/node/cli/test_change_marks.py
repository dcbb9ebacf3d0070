"""No rehearsal reports 100 % until it is known how the firm's table marks a correction and a cancellation."""

import re

import pytest
from scenes.messages.question_files import fill_in, read_questions
from scenes.messages.table_links import MANAGER, add
from scenes.messages.table_links import table as build_table
from scenes.nodes.running_node import yakujo

pytestmark = pytest.mark.heavy


def table(header, *rows):
    return build_table(f"{header},Side,Commission,Consumption Tax", *(f"{one},Buy,0,0" for one in rows))


HEAD = "Trade Ref,Action,Fund,Quantity"
NEW = table(HEAD, "T1,NEW,F1,100")
UNMARKED, UNKEYED = table("Trade Ref,Fund,Quantity", "T1,F1,100"), table("Fund,Quantity", "F1,100")


@pytest.fixture(autouse=True)
def _node(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("node.operations.rehearsal.rehearse.MARKETS_MAX", 0)  # saves the go-live cases


def draft(tmp_path, sample, *answers):
    if not (tmp_path / "sp1").exists():
        yakujo("init", "sp1")
    (tmp_path / "day.csv").write_bytes(sample)
    options = (f"--answer={one}" for one in answers)
    done = yakujo("client", "add", "desk", "sp1", "--sample=day.csv", f"--institution={MANAGER}", *options)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


@pytest.mark.parametrize(
    ("sample", "answers", "unknown"),
    [
        pytest.param(NEW, (), "correction or a cancellation", id="only new trades"),
        pytest.param(UNMARKED, (), "correction or a cancellation", id="no column"),
        pytest.param(UNKEYED, (), "correction or a cancellation", id="no key"),
        pytest.param(table(HEAD, "T1,NEW,F1,100", "T1,AMEND,F1,200"), (), "cancellation", id="a correction"),
        pytest.param(table(HEAD, "T1,NEW,F1,100", "T0,CANCEL,F1,200"), (), "correction", id="a cancellation"),
        pytest.param(
            table("Trade Ref,Cancelled,Fund,Quantity", "T1,N,F1,100"), (), "correction", id="a flag"
        ),
        pytest.param(NEW, ("action_code:X=cancel",), "correction", id="a declared code"),
        pytest.param(UNMARKED, ("files=state",), "cancellation", id="the current state"),
        pytest.param(NEW, ("correction=rebook", "cancellation=X"), "", id="answered"),
        pytest.param(UNKEYED, ("correction=page", "cancellation=page"), "", id="by hand"),
    ],
)
def test_an_unknown_mark_is_an_obstacle(tmp_path, sample, answers, unknown):
    code, shown = draft(tmp_path, sample, *answers)
    assert (code, "".join(re.findall(r"Obstacle: it is not known .*? mark a (.*?):", shown))) == (0, unknown)
    report = (tmp_path / f"sp1/onboarding/{MANAGER}.readiness.html").read_text().partition("</style>")[2]
    assert ("100%" in shown, "100%" in report, "not known how" not in report) == (not unknown,) * 3


def test_the_firm_answers_in_its_file_of_questions(tmp_path):
    draft(tmp_path, NEW)
    assert read_questions()["cancellation"]["Proposed"] == "CANCEL"
    fill_in({"correction": "U", "cancellation": "ok"})
    code, shown = draft(tmp_path, NEW)
    assert (code, "not known how" in shown, "100%" in shown) == (0, False, True)


@pytest.mark.parametrize(
    ("sample", "marks", "column"),
    [(NEW, ("U", "X"), "Action"), (UNMARKED, ("State: U", "State: X"), "State")],
)
def test_the_answered_marks_change_and_cancel_a_trade(tmp_path, sample, marks, column):
    with add(
        tmp_path, sample, f"--answer=correction={marks[0]}", f"--answer=cancellation={marks[1]}"
    ) as link:
        head = HEAD.replace("Action", column)
        sent = [link.send(sample), *(link.send(table(head, f"T1,{one},F1,200")) for one in "UX")]
    assert sent == [["F1=100"], ["F1=200"], ["cancel"]]


@pytest.mark.parametrize(
    ("sample", "answers", "message"),
    [
        (NEW, ("cancellation=NEW",), "already means new"),
        (NEW, ("cancellation=X", "correction=X"), "already means amend"),
        (NEW, ("cancellation=A", "action_code:A=new"), "already means new"),
        (NEW, ("cancellation=rebook",), "give the value that marks it"),
        (NEW, ("cancellation=CODE",), "your file's own value"),
        (UNMARKED, ("cancellation=X",), "name the column too"),
        (UNKEYED, ("cancellation=State: X",), "no trade number"),
    ],
)
def test_a_mark_that_cannot_be_meant_is_rejected(tmp_path, sample, answers, message):
    code, shown = draft(tmp_path, sample, *answers)
    assert (code, message in shown) == (2, True), shown


DEAL = (
    '<Deals><Deal ref="T1" status="{}"><Isin>JP3633400001</Isin><BuySell>B</BuySell>'
    "<TradeDate>2026-11-20</TradeDate><Currency>JPY</Currency><Price>2000</Price><Portfolio>F1</Portfolio>"
    "<Quantity>{}</Quantity><Commission>0</Commission><ConsumptionTax>0</ConsumptionTax></Deal></Deals>"
)


@pytest.mark.parametrize("named", ["", "Status: "])
def test_a_mark_belongs_to_the_attribute_that_says_new(tmp_path, named):
    files = [DEAL.format(*one).encode() for one in (("NEW", 100), ("AMND", 200), ("CANC", 200))]
    answers = (f"--answer=correction={named}AMND", f"--answer=cancellation={named}CANC")
    with add(tmp_path, files[0], *answers) as link:
        assert [link.send(one) for one in files] == [["F1=100"], ["F1=200"], ["cancel"]]
