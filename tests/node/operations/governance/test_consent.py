"""No vote binds a firm to rules that it has not signed, or hides a difference of its open trades."""

import datetime
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.ledger.governance_acts import DAY, NEXT_DAY, enact, signed
from scenes.nodes.network_setup import BROKER, INVESTOR, identity_of, lei, network
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo

from canonical.message import Role
from canonical.rules import Rules
from node.consortium.network.act import AdmitInstitution, AgreeRules, encode_act
from node.consortium.network.network_file import Institution, Relationship
from node.consortium.network_state.rules_consent import are_rules_signed, list_unsigned_rules
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import load_settings
from node.core.ledger.entry import ActEntry
from node.core.rules.document import RulesDocument, load_rules
from node.operations.governance.act_submission import ActSubmissionError, submit_act, submit_entries
from node.operations.governance.rule_readings import list_reading_warnings
from node.reporting.inspection.store_reader import open_reader

pytestmark = pytest.mark.xdist_group("consenting node")

NEW, OLD, MANAGER = lei("TESTNEWBROKER"), lei("TESTOLDBROKER"), "YAKUJOTRIALFUNDS0017"
TOLERANCE = {"code": "MNMX", "below": 1000, "above": 1000, "holds": "broker"}
LENIENT = Rules.model_validate({"compare": {"fund": {"net": TOLERANCE}}})


def admission(investor: str, rules: Rules = LENIENT) -> AdmitInstitution:
    """An admission as release 0.4.0 proposes it."""
    firm = Institution(lei=OLD, name="Old", role=Role.BROKER, identity_key=identity_of(OLD).public_text)
    relationship = Relationship(broker=OLD, investor=investor, rules=rules)
    return AdmitInstitution(institution=firm, relationships=(relationship,))


@pytest.mark.parametrize(("later", "ratifies"), [(LENIENT, True), (Rules(), False)])
def test_admitted_rules_replay_and_are_unsigned_until_both_firms_sign(later: Rules, *, ratifies: bool):
    state = NetworkState(network())
    enact(state, admission(INVESTOR))
    assert state.rules_for(OLD, INVESTOR, DAY, 50) == LENIENT
    head = {"broker": OLD, "investor": INVESTOR, "version": 2, "from_trade_date": NEXT_DAY}
    state.agreed.add_document("ab" * 32, RulesDocument(**head, rules=later))
    for position, firm in enumerate((OLD, INVESTOR), start=60):
        assert not are_rules_signed(state, OLD, INVESTOR, NEXT_DAY, 100)
        assert [len(list(list_unsigned_rules(state, sp))) for sp in ("sp1", "sp2")] == [0, 1]
        state.apply(
            "sp2", signed(AgreeRules(institution=firm, number=1, document="ab" * 32, **head)), position, DAY
        )
    assert are_rules_signed(state, OLD, INVESTOR, NEXT_DAY, 100)
    assert are_rules_signed(state, OLD, INVESTOR, DAY, 100) is ratifies
    assert are_rules_signed(state, OLD, INVESTOR, NEXT_DAY, 50) is ratifies
    assert not list(list_unsigned_rules(state, "sp2"))


def test_a_vote_for_a_version_lists_the_amounts_without_a_currency():
    state = NetworkState(network())
    enact(state, admission(INVESTOR))
    assert "compare.fund.net: its amounts are in JPY" in "".join(
        list_reading_warnings(state, "matching/9:ab")
    )


def test_default_and_founding_rules_need_no_further_signature():
    state = NetworkState(network())
    enact(state, admission(INVESTOR, Rules()))
    assert all(are_rules_signed(state, broker, INVESTOR, DAY, 50) for broker in (OLD, BROKER))
    assert not list(list_unsigned_rules(state, "sp2"))


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    folder = tmp_path_factory.mktemp("consenting") / "node"
    run("init", folder, "--port", str(free_ports(3)))
    with Daemon(folder) as daemon:
        until(lambda: as_data("network", "decisions", folder)["installed"])
        yield daemon


def run(*arguments: str | Path, code: int = 0) -> str:
    ended = yakujo(*arguments)
    assert ended.returncode == code, ended.stdout + ended.stderr
    return " ".join((ended.stdout + ended.stderr).split())


def test_the_rules_of_a_new_admission_wait_for_both_signatures(node: Daemon, tmp_path: Path):
    run("firm", "identity", tmp_path / "new", "--institution", NEW)
    (tmp_path / "admit.toml").write_text(
        f'[institution]\n{(tmp_path / "new/identity.toml").read_text()}name = "New"\nrole = "broker"\n'
        f'[[relationships]]\nbroker = "{NEW}"\ninvestor = "{MANAGER}"\n'
        'rules.compare.fund.net = { code = "MNMX", below = 1000, above = 1000, holds = "broker" }\n'
    )
    assert "wait for both firms" in run("propose", "master-data", tmp_path / "admit.toml", node.folder)
    with open_reader(load_settings(node.folder / "node.toml")) as view:
        assert view.network_state.rules_for(NEW, MANAGER, datetime.date.max, 10**6) == Rules()
    draft, first, second = (tmp_path / one for one in (f"admit.rules-{MANAGER}.toml", "1.json", "2.json"))
    assert load_rules(draft).rules == LENIENT
    signing = ("--network", node.folder / "network.toml", "--number", "1", "--output", first)
    run("propose", "rules", tmp_path / "new", draft, *signing)
    proposal = as_data("firm", "submit", first, node.folder, "--document", tmp_path / "1.document.json")[
        "proposal"
    ]
    run(
        "network",
        "approve",
        proposal,
        node.folder,
        "--identity",
        node.folder / "institutions" / MANAGER,
        "--output",
        second,
    )
    assert "in force" in run("firm", "submit", second, node.folder)


def test_an_older_members_admission_gets_no_vote_and_is_named_if_it_passes(node: Daemon, tmp_path: Path):
    settings = load_settings(node.folder / "node.toml")
    with pytest.raises(ActSubmissionError, match="rules that they have not signed"):
        submit_act(settings, admission(MANAGER), 0)
    assert submit_entries(settings, [ActEntry(encode_act(admission(MANAGER)))], 60)
    findings = as_data("status", node.folder)["coded_findings"]
    [finding] = [one for one in findings if one["code"] == "finding_unsigned_rules"]
    assert OLD in finding["text"]
    run(
        "firm",
        "document",
        finding["parameters"]["proposal"],
        node.folder,
        "--output",
        tmp_path / "rules.toml",
    )
    assert load_rules(tmp_path / "rules.toml").rules == LENIENT


@pytest.mark.parametrize(
    ("above", "expected"),
    [
        ("25000000", "give each currency its limit"),
        ("{ JPY = 25000000 }", None),
        ("0", None),
        ('"0"', None),
        ("{ YEN = 1 }", "YEN"),
    ],
)
def test_check_refuses_a_limit_without_a_currency(node: Daemon, above: str, expected: str | None):
    file = node.folder / "node.toml"
    before = file.read_text()
    file.write_text(
        before.replace("approvals = []", f'approvals = [{{institution = "{MANAGER}", above = {above}}}]')
    )
    ended = yakujo("check", node.folder, "--json")
    file.write_text(before)
    text = ended.stdout + ended.stderr
    assert expected in text if expected else "above" not in text, text
    assert ended.returncode or not expected


@pytest.mark.parametrize("key", ['block.side = "NUFM"', 'fund.instrument = "CPOP"'])
def test_rules_must_compare_side_and_security(node: Daemon, tmp_path: Path, key: str):
    file, place = tmp_path / "rules.toml", f"rules.compare.{key.split(maxsplit=1)[0]}"
    file.write_text(
        f'broker = "{NEW}"\ninvestor = "{MANAGER}"\nversion = 2\nfrom_trade_date = 2099-01-01\n'
        f"[rules.compare]\n{key}\n"
    )
    assert place in run("rules", "check", file, "--json", code=1)
    signing = ("--network", node.folder / "network.toml", "--number", "1", "--output", tmp_path / "1.json")
    assert place in run("propose", "rules", node.folder / "institutions" / MANAGER, file, *signing, code=2)
