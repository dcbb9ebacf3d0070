"""The terms in two firms' requests follow their stated tolerances, in whatever order the firms are added."""

import shutil
from pathlib import Path

import pytest
from scenes.nodes.running_node import yakujo

from canonical.rules import Rules
from node.consortium.network_state.state import NetworkState
from node.core.rules.rule_cures import read_cure
from node.operations.enrolment.request import read_request

pytestmark = pytest.mark.heavy

LEIS = {"broker": "5493001KJTIIGC8Y1R12", "manager": "529900T8BM49AURSDO55", "third": "549300BG2K7M9VQ3F105"}
HEAD = (
    "Trade Ref,Counterparty LEI,Fund,Side,ISIN,Trade Date,Settlement Date,Currency,Price,Quantity,Commission"
)


@pytest.fixture(autouse=True)
def _node(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("node.operations.rehearsal.rehearse.MARKETS_MAX", 0)  # saves the go-live cases
    assert yakujo("init", "sp1").returncode == 0


def add(name, rows, *others, node="sp1", commission="10.00"):
    """Draft a firm with one trade in dollars, and return the output. rows: of its tolerances, if any."""
    others = others or ["manager" if name == "broker" else "broker"]
    (folder := Path(name)).mkdir(exist_ok=True)
    trade = f"T1,{LEIS[others[0]]},F1,Buy,US4592001014,2026-11-20,2026-11-23,USD,20,100,{commission}"
    (folder / "day.csv").write_text(f"{HEAD}\n{trade}\n")
    if rows:
        (folder / "limits.csv").write_text(f"Field,Currency,Limit,Settles\n{rows}\n")
    if name != "broker":
        (folder / "funds.csv").write_text("account\nF1\n")
    role = "broker" if name == "broker" else "investor"
    firm = (f"--institution={LEIS[name]}", f"--name={name}", f"--role={role}", "--prepared-by=Sato")
    named = (f"--counterparty={LEIS[one]}" for one in others)
    done = yakujo("client", "add", name, node, f"--handover={name}", *firm, *named, "--replace")
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def load_request(name, node="sp1"):
    return read_request(Path(node, "onboarding", f"{name}.request.json"))[0]


def read_terms(name, other, node="sp1"):
    """Return the limits on the net amount in a firm's request, and whose figure settles."""
    document = load_request(name, node).open_all_terms().get(LEIS[other])
    cure = read_cure(document.rules if document else Rules())
    return {one.currency: str(one.limit) for one in cure.tolerances if one.field == "net"}, cure.holds.value


def get_document(name, other, node="sp1"):
    return load_request(name, node).terms[LEIS[other]].document


def read_report(name):
    return Path(f"sp1/onboarding/{LEIS[name]}.readiness.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("order", [("broker", "manager"), ("manager", "broker")])
@pytest.mark.parametrize(
    ("broker", "manager", "terms"),
    [
        ("", "", ({"USD": "0.05"}, "broker")),
        ("net,USD,5,", "", ({"USD": "5"}, "broker")),
        ("net,USD,5,\nnet,GBP,3,", "net,USD,2,ours", ({"GBP": "0.05", "USD": "2"}, "investor")),
    ],
)
def test_both_requests_have_one_document_with_the_stricter_limits(order, broker, manager, terms):
    for name in order:
        add(name, {"broker": broker, "manager": manager}[name])
    assert read_terms("broker", "manager") == terms
    assert get_document("broker", "manager") == get_document("manager", "broker")


def test_looser_limits_of_the_second_firm_keep_the_document_that_the_first_may_have_signed():
    add("broker", "net,USD,2,")
    before = get_document("broker", "manager")
    assert "send it again" not in add("manager", "net,USD,5,")
    assert get_document("manager", "broker") == before


def test_a_changed_list_replaces_the_terms_in_both_requests():
    add("broker", "net,USD,5,")
    add("manager", "net,USD,2,")
    assert "send it again" in add("manager", "net,USD,3,")
    assert read_terms("broker", "manager")[0] == read_terms("manager", "broker")[0] == {"USD": "3"}


def test_firms_that_disagree_on_whose_figure_settles_get_no_tolerance():
    add("broker", "net,USD,5,ours")
    assert "Obstacle: the tolerances of manager and broker disagree" in add("manager", "net,USD,5,ours")
    assert (load_request("broker").terms, load_request("manager").terms) == ({}, {})


@pytest.mark.parametrize(
    ("commission", "rate"), [("12.00", "0% (under the proposed terms: 100%"), ("12.01", "0%;")]
)
def test_the_rehearsal_runs_under_the_stated_limits(commission, rate):
    add("broker", "net,USD,5,", commission=commission)
    shown = add("manager", "net,USD,2,")
    assert (f"rate {rate}" in shown, "is not agreed" in shown) == (True, rate == "0%;")


def test_one_firms_limits_are_not_shown_to_a_third_firm():
    add("manager", "net,USD,1.37,\nnet,SEK,7,")
    add("broker", "net,USD,5,", "manager", "third")
    add("third", "")
    assert (read_terms("third", "broker")[0], read_terms("broker", "manager")[0]["USD"]) == (
        {"USD": "5"},
        "1.37",
    )
    assert list(load_request("third").terms) == [LEIS["broker"]]
    assert ["1.37" in read_report(one) for one in ("manager", "third")] == [True, False]


def test_signed_rules_prevail_over_a_list(monkeypatch):
    signed = Rules.model_validate(
        {"compare": {"fund": {"net": {"code": "PTOL", "percent": "0.01"}}}}, strict=False
    )
    monkeypatch.setattr(NetworkState, "rules_for", lambda *_: signed)
    monkeypatch.setitem(LEIS, "broker", "YAKUJOTRIALBROKER023")
    Path("own").mkdir()
    Path("own/day.csv").write_text(
        f"{HEAD}\nT1,{LEIS['broker']},F1,Buy,US4592001014,2026-11-20,2026-11-23,USD,20,100,0\n"
    )
    Path("own/limits.csv").write_text("Field,Currency,Limit\nall amounts,USD,777\n")
    monkeypatch.setitem(LEIS, "manager", "YAKUJOTRIALFUNDS0017")
    done = yakujo("client", "add", "desk", "sp1", "--handover=own", f"--institution={LEIS['manager']}")
    assert (done.returncode, "777 USD" in read_report("manager")) == (0, False), done.stderr


@pytest.mark.parametrize(("limit", "agreed"), [("9", "5"), ("2", "2")])
def test_two_providers_reach_one_document_within_both_lists(limit, agreed):
    def pass_on(author, reader, source, target):
        name = f"{LEIS[author]}-to-{LEIS[reader]}.json"
        Path(target, "onboarding").mkdir(exist_ok=True)
        shutil.copy(Path(source, "onboarding", name), Path(target, "onboarding"))

    shutil.copytree("sp1", "sp2")  # another node of the same network
    add("broker", "net,USD,5,")
    pass_on("broker", "manager", "sp1", "sp2")
    shown = add("manager", f"net,USD,{limit},", node="sp2")
    assert ("exceed this firm's tolerances" in shown) is (limit == agreed)
    if limit == agreed:
        pass_on("manager", "broker", "sp2", "sp1")
        assert yakujo("client", "add", "broker", "sp1", f"--institution={LEIS['broker']}").returncode == 0
    assert read_terms("manager", "broker", "sp2")[0] == {"USD": agreed}
    assert get_document("broker", "manager") == get_document("manager", "broker", "sp2")


def test_faulty_tolerances_come_with_the_questions_and_the_same_command_goes_on():
    (folder := Path("manager")).mkdir()
    trade = f"T1,{LEIS['broker']},F1,Buy,US4592001014,2026-11-20,2026-11-23,USD,20,100,10.00"
    (folder / "day.csv").write_text(f"{HEAD}\n{trade}\n")
    (folder / "funds.csv").write_text("account\nF1\n")
    firm = f"--institution={LEIS['manager']} --name=M --role=investor --counterparty={LEIS['broker']}"
    for limit, code in (("3%", 2), ("$3.00", 0)):
        (folder / "limits.csv").write_text(f"Field,Currency,Tolerance\nNet amount,USD,{limit}\n")
        done = yakujo(
            "client", "add", "manager", "sp1", "--handover=manager", "--prepared-by=S", *firm.split()
        )
        assert (done.returncode, "is not an amount" in done.stderr) == (code, bool(code)), done.stderr
        assert "mark a cancellation" in Path("sp1/onboarding/manager.questions.csv").read_text()
