"""The SSIs and aliases that a firm's lists put before its signer, and the questions that come first."""

from pathlib import Path

import pytest
from scenes.settlement.guard_cases import rows

from canonical.chain_comparison import flatten_side
from canonical.identifiers import FundAccount
from node.consortium.network.network_file import Institution
from node.consortium.setup.cards import SetupError
from node.onboarding.new_client.question_file import QuestionFile
from node.operations.enrolment.broker_accounts import BrokerClients
from node.operations.enrolment.first_data import FirmLists, propose_first_data
from node.pipeline.funds.records import Fund

MANAGER, BROKER, OTHER = "YAKUJOTRIALFUNDS0017", "YAKUJOTRIALBROKER023", "YAKUJOTRIALOTHER0084"
HEAD = "Portfolio,Custodian BIC,Safekeeping account\n"
FUNDS = f"{HEAD}F1,CUSTCHZZ,1001\nF2,CUSTCHZZ,1002\n"
SWISS = "market,place,agent\nCH,INSECHZZ,CUSTCHZZ\n"
ABROAD = f"{SWISS}JP,JJSDJPJT,AGNTJPJT\n"
OWN = "Fund,market,place,agent,safekeeping\nF1,CH,INSECHZZ,CUSTCHZZ,7\nF2,CH,INSECHZZ,CUSTCHZZ,\n"
BOTH = ["F1 CH CUSTCHZZ 1001", "F2 CH CUSTCHZZ 1002"]
BY = "Fund Code,Market,Custodian BIC,Custody Account\n"
MARKETS, BY_MARKET = f"{BY}F1,CH,CUSTCHZZ,1001\nF1,Japan,AGNTJPJT,2\n", [BOTH[0], "F1 JP AGNTJPJT 2"]
BARE = ["F1 CH CUSTCHZZ", "F2 CH CUSTCHZZ"]


def propose(folder: Path, role: str, answers: dict[str, str], clients=None, **texts: str):
    """Return the proposals, and the keys of the open questions."""
    for kind, text in texts.items():
        (folder / kind).write_text(text)
    lei = MANAGER if role == "investor" else BROKER
    (questions := QuestionFile(folder / "firm.questions.csv", lei)).give(answers.items())
    lists = FirmLists(**{kind: [folder / kind] for kind, text in texts.items() if text})
    firm = Institution(lei=lei, name="Example", role=role, identity_key="")
    data = propose_first_data(firm, lists, "Eva", print, questions, lambda: clients)
    return data.proposals, [one.key for one in questions.open]


@rows(
    "funds, ssis, answers, expected",
    {
        "an SSI for each market": (FUNDS, SWISS, {}, BOTH),
        "no SSIs": (FUNDS, "", {}, ["F1 CUSTCHZZ 1001", "F2 CUSTCHZZ 1002"]),
        "only places": (FUNDS, "market,place\nCH,INSECHZZ\n", {}, BOTH),
        "no custodians": ("Fund,Custody account\nF1,1001\nF2,1002\n", SWISS, {}, BOTH),
        "no custodians, two banks": ("Fund,Custody account\nF1,1001\n", ABROAD, {}, ["funds.same_account"]),
        "no account yet": (f"{HEAD}F1,CUSTCHZZ,1001\nF2,,TBC\n", SWISS, {}, ["CH CUSTCHZZ", BOTH[0]]),
        "a custodian, but no account": (f"{HEAD}F1,CUSTCHZZ,\nF2,CUSTCHZZ,tbc\n", SWISS, {}, BARE),
        "no column of accounts": ("Fund,Custodian BIC\nF1,CUSTCHZZ\nF2,CUSTCHZZ\n", SWISS, {}, BARE),
        "neither accounts nor SSIs": (f"{HEAD}F1,CUSTCHZZ,\n", "", {}, []),
        "the bank's name beside its BIC": (
            "Fund Code,Fund Name,Custodian,Custodian BIC,Custody Account\n"
            "F1,Growth,State Trust,CUSTCHZZ,1001\nF2,Income,State Trust,CUSTCHZZ,1002\n",
            SWISS,
            {},
            BOTH,
        ),
        "only the bank's name": ("Fund,Custodian\nF1,State Trust\n", SWISS, {}, ["funds.column:Custodian"]),
        "an account in each market": (MARKETS, ABROAD, {}, BY_MARKET),
        "in each country": (MARKETS.replace("Market", "Country"), ABROAD, {}, BY_MARKET),
        "by market without SSIs": (MARKETS, "", {}, BY_MARKET),
        "by market, one SSI for all": (MARKETS, "agent\nCUSTCHZZ\nAGNTJPJT\n", {}, BY_MARKET),
        "no account in a market": (f"{BY}F1,CH,CUSTCHZZ,1001\n", ABROAD, {}, BOTH[:1]),
        "one for the other markets": (MARKETS.replace("Japan", "all"), ABROAD, {}, BY_MARKET),
        "its own SSI elsewhere": (
            f"{BY}F1,JP,AGNTJPJT,2\n",
            "Fund,market,agent,safekeeping\nF1,CH,CUSTCHZZ,1001\nF1,JP,AGNTJPJT,\n",
            {},
            BY_MARKET,
        ),
        "a domicile": ("Fund,Country,Custody account\nF1,LU,1001\nF2,IE,1002\n", SWISS, {}, BOTH),
        "a title that is also a heading": (
            "Fonds,,,\nFonds,Name,Depotbank BIC,Depotnummer\nF1,Aktien,CUSTCHZZ,1001\nF2,Mix,CUSTCHZZ,1002\n",
            SWISS,
            {"funds.column:Fonds": "account", "funds.column:Depotnummer": "safekeeping"},
            BOTH,
        ),
        "two banks in a market": (
            f"{HEAD}F1,CUSTCHZZ,1001\nF2,SAFECHZZ,1002\n",
            f"{SWISS}CH,INSECHZZ,SAFECHZZ\n",
            {},
            [BOTH[0], "F2 CH SAFECHZZ 1002"],
        ),
        "another bank abroad": (FUNDS, ABROAD, {}, ["funds.agents:CUSTCHZZ"]),
        "it is the local agent": (
            f"{HEAD}F1,CUSTCHZZ,1001\n",
            ABROAD,
            {"funds.agents:CUSTCHZZ": "yes"},
            [BOTH[0], "F1 JP AGNTJPJT 1001 CUSTCHZZ"],
        ),
        "it is not": (FUNDS, ABROAD, {"funds.agents:CUSTCHZZ": "no"}, BOTH),
        "another custodian's chain": (
            f"{HEAD}F1,CUSTCHZZ,1001\n",
            "market,place,agent,custodian\nJP,JJSDJPJT,AGNTJPJT,SAFECHZZ\n",
            {},
            [],
        ),
        "two accounts": (FUNDS, OWN, {}, ["funds.accounts"]),
        "the SSIs count": (FUNDS, OWN, {"funds.accounts": "ssis"}, ["F1 CH CUSTCHZZ 7", BOTH[1]]),
        "the fund list counts": (FUNDS, OWN, {"funds.accounts": "funds"}, BOTH),
        "a fund's own SSI stays ahead": (
            FUNDS,
            "Fund,market,place,agent\nF1,all,DAKVDEFF,CUSTCHZZ\nall,CH,INSECHZZ,CUSTCHZZ\n",
            {},
            ["F1 CUSTCHZZ 1001", BOTH[1]],
        ),
        "an unknown heading": (
            FUNDS,
            "market,agent,CHESS PID\nAU,CUSTCHZZ,20057\n",
            {},
            ["ssis.column:CHESS PID"],
        ),
        "it is answered": (
            f"{HEAD}F1,CUSTCHZZ,1001\n",
            "market,agent,CHESS PID\nAU,CUSTCHZZ,20057\n",
            {"ssis.column:CHESS PID": "participant"},
            ["F1 AU CUSTCHZZ 20057 1001"],
        ),
        "our account with one bank": ("", "agent,Our account with agent\nCUSTCHZZ,55\n", {}, ["CUSTCHZZ 55"]),
        "our account beside two": (
            "",
            "agent,custodian,Our account with agent\nAGNTJPJT,CUSTCHZZ,55\n",
            {},
            ["ssis.column:Our account with agent"],
        ),
        "no column of codes": ("Mandat\nF1\n", OWN, {}, ["funds.column:Mandat"]),
        "a column that may have accounts": (
            "Fund,Kto. Depotbank\nF1,1001\n",
            "",
            {},
            ["funds.column:Kto. Depotbank"],
        ),
    },
)
def test_the_lists_are_joined_by_fund_or_nothing_is_signed(tmp_path: Path, funds, ssis, answers, expected):
    proposals, asked = propose(tmp_path, "investor", answers, funds=funds, ssis=ssis)
    signed = [
        " ".join(filter(None, (one.account, one.market, *flatten_side(one.own).values())))
        for proposal in proposals
        for one in proposal.details
    ]
    assert sorted([*signed, *asked]) == expected


@rows(
    "funds, ssis, cause",
    {
        "a second account": (f"{FUNDS}F1,CUSTCHZZ,1003\n", SWISS, "F1 has a second custodian or account"),
        "an unknown market": (f"{MARKETS}F1,Asia,CUSTCHZZ,3\n", SWISS, "is not a country"),
        "nothing tells two SSIs apart": (
            "account\nF1\n",
            f"{SWISS}CH,INSECHZZ,SAFECHZZ\n",
            "two SSIs for all",
        ),
    },
)
def test_lists_that_contradict_themselves_are_rejected(tmp_path: Path, funds, ssis, cause):
    with pytest.raises(SetupError, match=cause):
        propose(tmp_path, "investor", {}, funds=funds, ssis=ssis)


def build_clients(**funds: str) -> BrokerClients:
    """Build a broker's counterparties, each with the codes of its known funds."""
    leis = {name: {"manager": MANAGER, "other": OTHER}[name] for name in funds}
    firms = {
        lei: Institution(lei=lei, name=name, role="investor", identity_key="") for name, lei in leis.items()
    }
    known = {
        lei: [Fund(investor=lei, account=FundAccount(code=code)) for code in funds[name].split()]
        for name, lei in leis.items()
    }
    return BrokerClients([*firms], firms, known, {"C104": MANAGER})


ONE, NAMED = "Our account,Fund\n47,F1\n", "Account,Client,Fund\n47,{},F1\n"


@rows(
    "text, funds, answers, expected",
    {
        "a known fund": (ONE, {"manager": "F1", "other": "G1"}, {}, ["47 F1 manager"]),
        "values before headings": ("Account,Our account\nF1,47\n", {"manager": "F1"}, {}, ["47 F1 manager"]),
        "a sole counterparty elsewhere": (ONE, {"manager": ""}, {}, ["47 F1 manager"]),
        "nobody's fund": (ONE, {"manager": "F2"}, {}, []),
        "a code of two firms": (ONE, {"manager": "F1", "other": "F1"}, {}, ["accounts.fund:F1"]),
        "perhaps of a firm elsewhere": (ONE, {"manager": "F1", "other": ""}, {}, ["accounts.fund:F1"]),
        "the firm is answered": (
            ONE,
            {"manager": "F1", "other": ""},
            {"accounts.fund:F1": OTHER},
            ["47 F1 other"],
        ),
        "the client by name": (NAMED.format("OTHER"), {"manager": "F1", "other": "F1"}, {}, ["47 F1 other"]),
        "the client by code": (NAMED.format("C104"), {"manager": "F1", "other": "F1"}, {}, ["47 F1 manager"]),
        "an unknown client": (NAMED.format("Third"), {"manager": "F1"}, {}, ["accounts.client:Third"]),
        "an outside client": (
            NAMED.format("Third"),
            {"manager": "F1"},
            {"accounts.client:Third": "other"},
            [],
        ),
        "an unknown heading": ("Account,Mandat\n47,F1\n", {"manager": ""}, {}, ["accounts.column:Mandat"]),
    },
)
def test_a_brokers_number_becomes_an_alias_of_one_firms_fund(tmp_path: Path, text, funds, answers, expected):
    proposals, asked = propose(tmp_path, "broker", answers, clients := build_clients(**funds), accounts=text)
    aliases = [
        f"{alias.code} {one.fund.account.code} {clients.firms[one.fund.investor].name}"
        for proposal in proposals
        for one in proposal.funds
        for alias in one.fund.aliases
    ]
    assert [*aliases, *asked] == expected


@pytest.mark.parametrize("text", [NAMED.format("Zeta Partners"), ONE])
def test_a_shared_fund_code_proposes_no_firm(tmp_path: Path, text: str):
    (path := tmp_path / "accounts").write_text(text)
    questions, clients = QuestionFile(tmp_path / "q.csv", BROKER), build_clients(manager="F1", other="")
    firm = Institution(lei=BROKER, name="Example", role="broker", identity_key="")
    propose_first_data(firm, FirmLists(accounts=[path]), "Eva", print, questions, lambda: clients)
    [question] = questions.open
    assert (question.proposed, question.choices[MANAGER]) == ("", "manager")


@pytest.mark.parametrize("row", ["47,F2", "F1,F2"])
def test_a_number_that_could_mean_two_funds_is_rejected(tmp_path: Path, row: str):
    with pytest.raises(SetupError, match="could mean F2 or F1"):
        propose(tmp_path, "broker", {}, build_clients(manager="F1 F2"), accounts=f"{ONE}{row}\n")
