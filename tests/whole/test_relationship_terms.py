"""Terms apply from a relationship's first trade, and only if both firms have signed the same ones."""

import datetime
import io
import json
import re
import shutil
from collections.abc import Iterator
from contextlib import chdir
from decimal import Decimal
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.manual.manual_shell import CONF, ROOT
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from stdnum.iso7064 import mod_97_10

from canonical.rules import Rules
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import load_settings
from node.core.rules.rule_cures import RoundingTolerance, RuleCure, apply_cure
from node.operations.enrolment.request import ProposedTerms, read_consent, read_request, write_request
from node.operations.enrolment.terms import propose_terms
from node.operations.enrolment.terms_document import build_terms
from node.reporting.inspection.store_reader import load_current_state

pytestmark = pytest.mark.xdist_group("relationship_terms")

NODE, ACCEPT = Path("sp1"), ("--accept", "terms")
YEN = RuleCure(tuple(RoundingTolerance("JPY", "fund", one, Decimal(1)) for one in ("commission", "net")))
ACCEPTING = RuleCure(agreeing=("confirm_by_acceptance",))
_numbers = count(1)


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """One running node. Each test brings its own firms."""
    folder = tmp_path_factory.mktemp("terms")
    shutil.copytree(CONF / "samples" / "first", folder, dirs_exist_ok=True)
    found_network(folder / NODE)
    with Daemon(folder / NODE):
        until(lambda: load_state(folder / NODE).installed)
        yield folder


@pytest.fixture(autouse=True)
def _beside_the_node(provider: Path) -> Iterator[None]:
    with chdir(provider):
        yield


def run(*arguments: str | Path) -> str:
    done = yakujo(*arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def found_network(node: Path) -> None:
    options = "--alone --sp sp1 --bic SPAAJPJT --name example --host 127.0.0.1 --time-zone Asia/Tokyo"
    options += " --mirror none"
    run("init", node, *options.split(), "--port", str(free_ports(3)))


def load_state(node: Path = NODE) -> NetworkState:
    return load_current_state(load_settings(node / "node.toml"))


class Firm:
    """A new firm, with one client of the same name."""

    def __init__(self, role: str, node: Path = NODE) -> None:
        stem = f"TERMSFIRM{(number := next(_numbers)):09}"
        self.role, self.node, self.name = role, node, f"{role}{number}"
        self.lei = stem + mod_97_10.calc_check_digits(stem)
        self.request = node / "onboarding" / f"{self.name}.request.json"
        self.signed = Path(f"{self.name}.signed.json")

    def add(self, *others: "Firm", options: str = "--custodian CUSTJPJT") -> str:
        """Draft the client."""
        firm = ("--institution", self.lei, "--name", self.name, "--role", self.role, "--replace")
        named = (f"--counterparty={one.lei}" for one in others)
        return run("client", "add", self.name, self.node, *firm, *named, *options.split())

    def draft(self, cure: RuleCure, *others: "Firm") -> str:
        """Draft the client, as if its samples had called for a cure with each counterparty."""
        cures = {one.lei: cure for one in others}
        with patch("node.cli.client_rehearsal.propose_terms", lambda plan, _: propose_terms(plan, cures)):
            return self.add(*others)

    def sign(self, *options: str, request: Path | None = None) -> str:
        """Sign the client's request, or another one."""
        return run("client", "sign", self.name, request or self.request, "--approved-by=Yui Mori", *options)

    def has_proposal(self) -> bool:
        """Return whether Today shows rules that a counterparty has signed."""
        return "has signed" in run("trade", "breaks", self.node, "--institution", self.lei, "--json")


def activate(*firms: Firm) -> str:
    return run("client", "activate", firms[0].node, *(one.signed for one in firms))


def has_terms(broker: Firm, investor: Firm) -> bool:
    state = load_state()
    assert state.is_relationship(broker.lei, investor.lei)
    return state.agreed.find_version((broker.lei, investor.lei), datetime.date(2026, 11, 20)) > 1


def list_statuses(investor: Firm) -> dict[str, str]:
    own = (one for one in as_data("trade", "list", NODE) if one["investor"] == investor.name)
    return {one["trade_date"]: one["status"] for one in own}


def draft_pair() -> tuple[Firm, Firm]:
    broker, investor = Firm("broker"), Firm("investor")
    broker.add(investor)
    assert "send it again" in investor.draft(YEN, broker)
    return broker, investor


def test_the_first_trade_may_differ_by_the_signed_yen_and_no_more():
    broker, investor = Firm("broker"), Firm("investor")
    ours = Path("trades.csv").read_text()
    theirs = ours.replace("Broker BIC", "Client BIC").replace("EXSCJPJT", "EXAMJPJT")
    Path("theirs.csv").write_text(theirs.replace("56910,5691,56972601", "56911,5691,56972602"))
    lists = "--prepared-by Sato --securities securities.csv --ssis"
    investor.add(
        broker, options=f"--sample trades.csv --bic EXAMJPJT --funds funds.csv {lists} manager-ssis.csv"
    )
    broker.add(investor, options=f"--sample theirs.csv --bic EXSCJPJT {lists} broker-ssis.csv")
    for one in (broker, investor):
        assert "commission may differ by up to 1 JPY" in one.sign(*ACCEPT)
    shown = activate(broker, investor)
    assert "have agreed their terms" in shown
    assert f"{broker.lei}.readiness.html" in shown
    assert " ".join(shown.split()).count("is outdated") == 1  # the investor's lacks the broker's sample

    wrong = theirs.replace("56910,5691,56972601", "56912,5691,56972603")
    for firm, first, second in ((investor, ours, ours), (broker, Path("theirs.csv").read_text(), wrong)):
        later = second.partition("\n")[2].replace("T-1001", "T-1002").replace("7203-1", "7203-2")
        until((inbox := NODE / "exchange" / firm.name / "in").is_dir)
        Path("next.csv").write_text(first + later.replace("11-20", "11-19").replace("11-25", "11-24"))
        Path("next.csv").rename(inbox / "trades.csv")
    expected = {"2026-11-20": "MAGR", "2026-11-19": "MISM"}
    until(lambda: list_statuses(investor) == expected)


def add_with_tolerances(firm: Firm, other: Firm, rows: str) -> str:
    """Draft a firm from the first provider's files, and its own list of tolerances."""
    is_broker, folder = firm.role == "broker", Path(f"{firm.name}-files")
    folder.mkdir(exist_ok=True)
    for name in (
        "securities.csv",
        *(["broker-ssis.csv"] if is_broker else ["funds.csv", "manager-ssis.csv"]),
    ):
        shutil.copy(name, folder)
    (folder / "day.csv").write_text(write_trade(other, 0))
    (folder / "limits.csv").write_text(f"Field,Currency,Limit,Whose figure settles\n{rows}")
    return firm.add(other, options=f"--handover {folder} --prepared-by Sato")


def write_trade(other: Firm, number: int, more: int = 0) -> str:
    """Write the sale of 1,000 shares for 2,000,000 yen, less 2,000 yen of commission and some more."""
    head = (
        "Trade Ref,Order ID,Counterparty LEI,ISIN,Side,Trade Date,Settlement Date,Market,Currency,Price,Fund"
    )
    terms = (
        f"T{number},O{number},{other.lei},JP3633400001,Sell,2026-11-{20 - number},2026-11-25,XTKS,JPY,2000,F1"
    )
    amounts = f"1000,{2000 + more},0,{1998000 - more}"
    return f"{head},Quantity,Commission,Consumption Tax,Net Amount\n{terms},{amounts}\n"


@pytest.mark.parametrize(("settles", "amount"), [("", "1997970"), ("ours", "1998000")])
def test_a_difference_within_the_stricter_limit_settles_at_the_chosen_figure(settles: str, amount: str):
    broker, investor = Firm("broker"), Firm("investor")
    add_with_tolerances(broker, investor, "Net amount,JPY,100,")
    add_with_tolerances(investor, broker, f"Net amount,JPY,30,{settles}")
    banks = {one: f"{one.name}-bank" for one in (broker, investor)}
    for firm, bic in ((broker, "EXSCJPJT"), (investor, "CUSTJPJT")):
        run("client", "add", banks[firm], NODE, "--custodian", bic, "--institution", firm.lei)
    for firm in banks:
        shown = firm.sign(*ACCEPT)
        assert "net amount may differ by up to 30 JPY" in shown
        assert f"the {'asset manager' if settles else 'broker'}'s amounts settle" in shown
    assert "have agreed their terms" in run(
        "client", "activate", NODE, broker.signed, investor.signed, *banks.values()
    )

    for number, more in ((1, 31), (2, 30)):
        for firm, text in (
            (investor, write_trade(broker, number)),
            (broker, write_trade(investor, number, more)),
        ):
            until((inbox := NODE / "exchange" / firm.name / "in").is_dir)
            Path("next.csv").write_text(text)
            Path("next.csv").rename(inbox / f"{number}.csv")

    def list_amounts(bank: str):
        files = (one for one in (NODE / "exchange" / bank / "out").glob("[!.]*") if one.is_file())
        return [found for one in files for found in re.findall(r":19A::SETT//JPY(\d+),", one.read_text())]

    until(lambda: list_statuses(investor) == {"2026-11-19": "MISM", "2026-11-18": "MAGR"})
    until(lambda: all(map(list_amounts, banks.values())))
    assert [list_amounts(one) for one in banks.values()] == [[amount], [amount]]


def test_terms_that_were_signed_before_the_other_firm_stated_stricter_limits_are_not_submitted():
    broker, investor = Firm("broker"), Firm("investor")
    add_with_tolerances(broker, investor, "Net amount,JPY,100,")
    broker.sign(*ACCEPT)
    assert "send it again" in add_with_tolerances(investor, broker, "Net amount,JPY,30,")
    investor.sign(*ACCEPT)
    assert "exceed the tolerances stated since" in activate(broker, investor)
    assert (has_terms(broker, investor), investor.has_proposal(), broker.has_proposal()) == (
        False,
        False,
        True,
    )


def test_an_older_script_signs_no_terms_and_no_mandate():
    broker, investor = draft_pair()
    assert "Not accepted" in broker.sign("--yes")
    assert not json.loads(broker.signed.read_text()).keys() & {"terms", "mandate"}
    investor.sign(*ACCEPT, "--mandate", "JPY=2")
    assert f"exact rules until {broker.name} signs" in activate(broker, investor)
    assert not has_terms(broker, investor)
    assert broker.has_proposal()
    assert not investor.has_proposal()
    assert load_state().mandates.get_bounds(broker.lei).is_empty
    assert [one.limit for one in load_state().mandates.get_bounds(investor.lei).tolerances] == [2]


def test_a_file_that_release_0_7_signed_stays_valid():
    consent = read_consent(ROOT / "tests/released/637b1e4/client.signed.json")
    assert (len(consent.relationships), consent.terms, consent.mandate) == (1, (), None)


def test_different_terms_leave_exact_rules_and_a_proposal_for_each_firm():
    broker, investor = Firm("broker"), Firm("investor")
    broker.draft(ACCEPTING, investor)
    assert "without a comparison" in broker.sign(*ACCEPT)
    investor.draft(YEN, broker)  # this rewrites the broker's request, whose signature stays valid
    investor.sign(*ACCEPT)
    activate(broker, investor)
    assert not has_terms(broker, investor)
    assert all(one.has_proposal() for one in (broker, investor))


def test_equal_terms_are_agreed_if_one_firm_signed_before_the_other_was_drafted():
    broker, investor = Firm("broker"), Firm("investor")
    broker.draft(YEN, investor)
    broker.sign(*ACCEPT)
    assert yakujo("client", "activate", NODE, broker.signed).returncode == 1
    investor.draft(YEN, broker)
    investor.sign(*ACCEPT)
    shown = activate(investor)
    assert f"until you activate {broker.signed}" in shown
    assert "IDENTITY" not in shown
    activate(broker)
    assert has_terms(broker, investor)


def test_active_firms_sign_once_in_any_order_and_see_only_their_own_terms():
    slow, quick, broker = Firm("investor"), Firm("investor"), Firm("broker")
    for one in (slow, quick):
        one.add()
        one.sign()
    activate(slow, quick)
    broker.draft(YEN, slow, quick)
    broker.sign(*ACCEPT)
    shown = activate(broker)
    for one, other in ((quick, slow), (slow, quick)):
        request = NODE / "onboarding" / f"{one.lei}.countersign.json"
        assert str(request) in shown
        assert other.lei not in request.read_text()
        assert "read and send" not in one.sign("--accept", broker.lei, request=request)
        run("client", "activate", NODE, f"{one.lei}.signed.json")
        assert has_terms(broker, one)
    numbers = load_state().numbers
    run("client", "activate", NODE, broker.signed, f"{slow.lei}.signed.json")
    assert load_state().numbers == numbers
    run("network", "members", NODE, "--snapshot", "public.json")
    assert "MNMX" not in Path("public.json").read_text()


def test_firms_at_two_providers_sign_once(tmp_path: Path):
    second = Path("sp2")
    with chdir(tmp_path):
        found_network(NODE)
        with Daemon(NODE.absolute()):
            run("network", "invite", "sp2", NODE, "--host", "127.0.0.1")
            options = f"--host 127.0.0.1 --bic SPCCJPJT --port {free_ports(3)}"
            run("network", "join", "sp2.invitation.toml", second, *options.split())
            (joined := Daemon(second.absolute())).start()
            try:
                run("network", "admit", second / "sp2.join.toml", NODE)
                joined.wait_until_it_runs()
                until(lambda: all(len(load_state(one).installed) == 2 for one in (NODE, second)))
                enrol_apart(Firm("broker"), Firm("investor", second))
            finally:
                joined.end()


def enrol_apart(broker: Firm, investor: Firm) -> None:
    [shared] = re.findall(r"first puts (\S+)", broker.draft(YEN, investor))
    investor.request.parent.mkdir()
    shutil.copy(shared, investor.request.parent)
    assert "as its provider proposes" in investor.add(broker)
    for one, voter in ((investor, broker.node), (broker, investor.node)):
        one.sign(*ACCEPT)
        [vote] = re.findall(r"approve (\w+)", yakujo("client", "activate", one.node, one.signed).stderr)
        until(lambda node=voter: load_state(node).pending)
        run("network", "approve", vote, voter)
        until(lambda firm=one: firm.lei in load_state(firm.node).now.by_lei)
    shown = activate(broker)
    assert "until that firm's provider has activated it. Then repeat" in shown
    assert "IDENTITY" not in shown
    activate(investor)
    until(broker.has_proposal)
    assert not has_terms(broker, investor)
    activate(broker)
    assert has_terms(broker, investor)


def test_a_spare_signature_does_not_bring_back_withdrawn_terms():
    *waiting, investor, broker = *(Firm("investor") for _ in range(3)), Firm("broker")
    for one in (*waiting, investor):
        one.add(*([broker] if one is investor else []))
        one.sign()
    broker.draft(YEN, investor, *waiting)
    broker.sign(*ACCEPT)
    activate(*waiting, investor, broker)
    [terms] = (one for one in read_consent(broker.signed).terms if one.statement.investor == investor.lei)
    run("network", "withdraw", terms.statement.id, NODE, "--identity", broker.name, "--output", "back.json")
    run("firm", "submit", "back.json", NODE)
    assert load_state().next_number(broker.lei) in terms.signatures
    activate(broker)
    assert terms.statement.id not in load_state().pending


def test_the_terminal_asks_about_terms_and_enter_refuses_them(monkeypatch: pytest.MonkeyPatch):
    for firm, answer in zip(draft_pair(), ("y", ""), strict=True):
        terminal = io.StringIO(f"{answer}\ny\n")
        terminal.isatty = lambda: True
        monkeypatch.setattr("sys.stdin", terminal)
        firm.sign()
        assert len(read_consent(firm.signed).terms) == len(answer)


def test_terms_that_the_words_would_not_show_are_not_signed():
    broker, investor = draft_pair()
    (request, _), sound = read_request(broker.request), apply_cure(Rules(), YEN)
    unchecked = Rules.model_validate({"compare": {"fund": {"net": "NUFM"}}})
    for lei, rules, text in (
        (investor.lei, unchecked, "cannot show"),
        (Firm("investor").lei, sound, "another relationship"),
    ):
        terms = ProposedTerms(name="x", document=build_terms(request.network, broker.lei, lei, rules))
        write_request(broker.request, changed := request.model_copy(update={"terms": {investor.lei: terms}}))
        assert changed.terms_fingerprint != request.terms_fingerprint
        assert text in " ".join(yakujo("client", "sign", broker.name, broker.request, *ACCEPT).stderr.split())
    write_request(broker.request, request)
    for option in ("--accept=all", "--mandate=0.05"):
        assert yakujo("client", "sign", broker.name, broker.request, option).returncode == 2
    assert not broker.signed.exists()


def test_a_new_draft_takes_outdated_terms_out_of_both_requests():
    broker, investor = draft_pair()
    assert "needs a tariff" in investor.draft(RuleCure(agreeing=("auto_affirm",)), broker)
    assert not any("terms" in json.loads(one.request.read_text()) for one in (broker, investor))


@pytest.mark.parametrize("is_known", [True, False])
def test_a_counterparty_that_is_not_admitted_stops_no_other(*, is_known: bool):
    broker, late, ready = Firm("broker"), Firm("investor"), Firm("investor")
    if is_known:
        ready.add(broker)
    broker.add(late, ready)
    ready.add(broker)
    broker.sign()
    ready.sign()
    done = yakujo("client", "activate", NODE, broker.signed, ready.signed)
    assert (done.returncode, late.lei in done.stderr) == (1, True)
    assert all((NODE / "clients" / f"{one.name}.toml").exists() for one in (broker, ready))
    assert load_state().is_relationship(broker.lei, ready.lei) is is_known
    assert ("network approve" in done.stdout) is not is_known
    late.add(broker)
    late.sign()
    activate(broker, late)
    assert all(load_state().is_relationship(broker.lei, one.lei) for one in (late, ready))


def test_a_firm_whose_ssis_wait_is_not_started_and_stops_no_other():
    broker, late, other = Firm("broker"), Firm("investor"), Firm("investor")
    broker.add(late, options="--custodian CUSTJPJT --prepared-by Sato --ssis manager-ssis.csv")
    other.add()
    broker.sign()
    other.sign()
    assert "SSIs wait" in yakujo("client", "activate", NODE, broker.signed, other.signed).stderr
    assert [(NODE / "clients" / f"{one.name}.toml").exists() for one in (broker, other)] == [False, True]
