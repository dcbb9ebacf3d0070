"""Kinds, coupon terms and English names of securities: read from lists, voted on, and gated on matching/5."""

from contextlib import nullcontext
from datetime import date
from decimal import Decimal
from pathlib import Path

import pytest
from openpyxl import Workbook
from scenes.ledger.adopted_markets import calendars, market
from scenes.ledger.governance_acts import enact
from scenes.nodes.network_setup import SERVED, founded, network

from canonical.encoding import canonical_bytes
from canonical.market import Cycle
from canonical.rules import Rules
from canonical.security import AccrualConvention, Coupon, SecurityKind
from node.cli.propose import Review, load_votes
from node.consortium.network.act import (
    AdmitInstitution,
    InstalledContracts,
    ListSecurities,
    SetCalendar,
    SetMarket,
    decode_act,
    encode_act,
)
from node.consortium.network.act_descriptions import describe_act
from node.consortium.network.loader import read_network
from node.consortium.network.network_file import Security, copy_network
from node.consortium.network.placeholder import build_placeholder_network
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.consortium.setup.cards import SetupError
from node.consortium.setup.node_folder import write_toml
from node.operations.governance.master_files import load_member_votes
from node.operations.governance.master_lists import read_securities
from node.operations.governance.merger import Merger
from node.pipeline.contracts.identity import contract_id

DAY = date(2026, 11, 20)
ISIN = "JP1103001AA0"
HEADER = "isin,name,english_name,kind,coupon,frequency,convention,maturity,dated,first_coupon"
JGB = Security(
    isin=ISIN,
    name="利付国債",
    english_name="JGB 2030",
    kind=SecurityKind.GOVERNMENT_BOND,
    coupon=Coupon(
        percent=Decimal("1.35"), frequency=2, convention=AccrualConvention.JAPAN, maturity=date(2030, 10, 10)
    ),
)


def listed(path: Path, *known: Security) -> tuple[Security, ...]:
    in_tokyo = Merger(build_placeholder_network("YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"))
    [act] = load_member_votes(path, known=known, merger=in_tokyo)
    assert isinstance(act, ListSecurities)
    return act.securities


def saved(folder: Path, *lines: str, encoding: str = "utf-8") -> Path:
    path = folder / "securities.csv"
    path.write_bytes("\r\n".join(lines).encode(encoding))
    return path


def network_state_of(contract: str, installed: str = "matching/5") -> NetworkState:
    made = NetworkState(founded(SERVED, contract=contract))
    for sp in SERVED:
        made.apply(sp, InstalledContracts(contracts=(contract_id(installed),)), 1, DAY)
    return made


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp932", "utf-16"])
@pytest.mark.parametrize(
    "terms",
    [
        "government_bond,1.35,2,japan,2030-10-10,,",
        "Government Bond,1.350%,Semi-annual,JAPAN,10-Oct-2030,,",
        "国債,１．３５％,年2回,japan,令和12年10月10日,,",
        " government-bond , 1.35 % ,2.0,Japan,2030/10/10 0:00,,",
    ],
)
def test_a_list_is_read_as_people_save_it(tmp_path: Path, terms: str, encoding: str):
    path = saved(tmp_path, "Bonds", "", HEADER, f"{ISIN},利付国債,JGB 2030,{terms}", encoding=encoding)
    assert listed(path) == (JGB,)


@pytest.mark.parametrize(("value", "style"), [(1.35, "General"), (0.0135, "0.00%"), (1.35, '0.00"%"')])
def test_a_workbook_gives_the_coupon_that_it_shows(tmp_path: Path, value: float, style: str):
    book = Workbook()
    sheet = book.worksheets[0]
    sheet.append(HEADER.split(","))
    sheet.append([ISIN, "利付国債", "JGB 2030", "government_bond", value, 2, "japan", date(2030, 10, 10)])
    sheet["E2"].number_format = style
    book.save(tmp_path / "bonds.xlsx")
    assert listed(tmp_path / "bonds.xlsx") == (JGB,)


@pytest.mark.parametrize(
    ("terms", "expected"),
    [
        ("bond,1.35,2,japan,2030-10-10,,", "line 3, kind: 'bond': write one of share, fund, government_bond"),
        ('国債,"1,35",2,japan,2030-10-10,,', "line 3, coupon: not a plain number: a decimal comma"),
        ('国債,"0,050%",2,japan,2030-10-10,,', "line 3, coupon: '0,050%': use a decimal point"),
        ("国債,-1,2,japan,2030-10-10,,", "line 3, coupon: '-1': a coupon cannot be negative"),
        ("国債,1.1234567,2,japan,2030-10-10,,", "line 3, coupon: has more than 6 decimals"),
        ("国債,135,2,japan,2030-10-10,,", "line 3, coupon: the coupon is in percent a year"),
        ("国債,1.35,3,japan,2030-10-10,,", "line 3, frequency: '3': write one of 1, 2, 4, 12"),
        ("国債,1.35,2,,2030-10-10,,", "line 3, convention: it is empty"),
        ("国債,1.35,2,japan,3/4/2030,,", "line 3, maturity: '3/4/2030': may mean 2030/03/04 or 2030/04/03"),
        ("国債,1.35,2,japan,2030-10-10,2031-01-01,", "line 3, coupon: the dated date is not before maturity"),
        ("share,1.35,2,japan,2030-10-10,,", "line 3: only a bond has a coupon: set kind"),
        (",1.35,2,japan,2030-10-10,,", "line 3: only a bond has a coupon: set kind"),
    ],
)
def test_a_problem_names_line_and_column(tmp_path: Path, terms: str, expected: str):
    path = saved(tmp_path, HEADER, "JP3633400001,Toyota,,share,,,,,,", f"{ISIN},,,{terms}")
    with pytest.raises(SetupError) as caught:
        listed(path)
    assert expected in str(caught.value)


def test_a_list_without_terms_keeps_those_that_are_known(tmp_path: Path):
    """An older list of names must not erase coupons. A row with a kind replaces kind and coupon."""
    [renamed] = listed(saved(tmp_path, "isin,name", f"{ISIN},国債"), JGB)
    assert renamed == JGB.model_copy(update={"name": "国債"})
    [bare] = listed(saved(tmp_path, "isin,name,kind", f"{ISIN},利付国債,government_bond"), JGB)
    assert bare == JGB.model_copy(update={"coupon": None})


def test_a_list_of_kinds_keeps_codes_and_names(tmp_path: Path):
    toyota = Security(isin="JP3633400001", japan_code="7203", name="Toyota")
    [share] = listed(saved(tmp_path, "isin,kind", "JP3633400001,share"), toyota)
    assert (share.japan_code, share.name, share.kind) == ("7203", "Toyota", SecurityKind.SHARE)
    moved = listed(saved(tmp_path, "isin,japan_code", "JP3633400001,", "JP3435000009,7203"), toyota)
    assert [one.japan_code for one in moved] == [None, "7203"]


def test_headers_with_spaces_and_dashes_for_empty_cells(tmp_path: Path):
    header = "ISIN,English Name,Kind,Coupon,Frequency,Convention,Maturity,First Coupon"
    [share] = listed(saved(tmp_path, header, "US0378331005,Apple,Equity,-,-,N/A,-,-"))
    assert share == Security(isin="US0378331005", english_name="Apple", kind=SecurityKind.SHARE)


def test_a_network_file_holds_coupon_terms(tmp_path: Path):
    made = copy_network(network(), contract="matching/5", securities=(JGB,))
    write_toml(tmp_path / "network.toml", made)
    assert read_network(tmp_path / "network.toml").id == made.id


def test_a_security_without_terms_keeps_its_bytes():
    toyota = Security(isin="JP3633400001", japan_code="7203", name="Toyota")
    assert canonical_bytes(toyota) == b'{"isin":"JP3633400001","japan_code":"7203","name":"Toyota"}'


def test_members_see_the_terms_and_they_apply_from_the_next_entry():
    network_state, act = network_state_of("matching/5"), ListSecurities(securities=(JGB,))
    assert decode_act(encode_act(act)) == act
    assert describe_act(act) == f"list {ISIN} (government bond; 1.35% half-yearly until 2030-10-10; japan)"
    network_state.apply("sp1", act, 10, DAY)
    network_state.apply("sp2", act, 11, DAY)
    assert network_state.at(11).security_terms == {}
    assert network_state.at(12).security_terms[ISIN].coupon == JGB.coupon


@pytest.mark.parametrize("security", [JGB, Security(isin=ISIN, english_name="JGB 2030")])
def test_terms_wait_for_matching_5_at_every_member(security: Security):
    act = ListSecurities(securities=(security,))
    with pytest.raises(ActRejectedError, match="need matching/5: vote on it first"):
        network_state_of("matching/4").apply("sp1", act, 5, DAY)
    with pytest.raises(ActRejectedError, match="sp1 runs a release that does not support"):
        network_state_of("matching/5", installed="matching/4").apply("sp1", act, 5, DAY)


def test_cycles_by_kind_wait_for_matching_5():
    london = market("London", date(2026, 12, 1))
    gilts = Cycle(since=date(2015, 1, 1), kind=SecurityKind.GOVERNMENT_BOND, days=1)
    act = SetMarket(market=london.model_copy(update={"cycles": (*london.cycles, gilts)}))
    older, newer = network_state_of("matching/4"), network_state_of("matching/5")
    with pytest.raises(ActRejectedError, match="cycles by kind of security need matching/5"):
        older.apply("sp1", act, 5, DAY)
    enact(newer, *(SetCalendar(calendar=one) for one in calendars()), act)
    assert newer.now.markets == (act.market,)


@pytest.mark.parametrize(
    "document",
    [
        {"compare": {"bond": {"days_accrued": "EXCT"}}},
        {"fees": [{"kind": "levy", "flat": 1, "threshold": 10000, "currency": "GBP"}]},
    ],
)
def test_new_rules_wait_for_matching_5(document: dict[str, object]):
    rules = Rules.model_validate(document)
    known = network().relationships[0]
    newcomer = network().by_lei[known.investor].model_copy(update={"delegations": ()})
    act = AdmitInstitution(institution=newcomer, relationships=(known.model_copy(update={"rules": rules}),))
    with pytest.raises(ActRejectedError, match="need matching/5"):  # earlier releases cannot read the vote
        network_state_of("matching/4").apply("sp1", act, 5, DAY)


def test_names_by_language():
    assert (JGB.name_in("en"), JGB.name_in("ja")) == ("JGB 2030", "利付国債")
    assert Security(isin=ISIN, name="利付国債").name_in("en") == "利付国債"


def test_a_vendors_list_is_pointed_to_the_import(tmp_path: Path):
    (path := tmp_path / "vendor.csv").write_text("ISIN,Ticker\nGB00BH4HKS39,VOD\n")
    with pytest.raises(SetupError, match="yakujo data securities import"):
        read_securities(path)


BILL = "US912797GK78"


@pytest.mark.parametrize(
    ("row", "before", "is_refused"),
    [
        (f"{BILL},,", "", True),
        (f"{BILL},government_bond,", "", False),
        ("JP3902900004,,8306", "", False),
        (f"{BILL},,", "proposed", False),
        (f"{BILL},,", "listed", False),
    ],
)
def test_a_security_that_may_be_a_bill_is_proposed_only_with_its_kind(tmp_path, row, before, is_refused):
    made, bare = (
        NetworkState(network()),
        ListSecurities(securities=(Security(isin=BILL),)),
    )
    if before == "proposed":
        made.apply("sp1", bare, 1, DAY)
    if before == "listed":  # a vote without the kind still applies
        enact(made, bare)
    path = saved(tmp_path, "isin,kind,japan_code", row)
    with pytest.raises(SetupError, match=f"no kind for {BILL}") if is_refused else nullcontext():
        assert load_votes(path, None, made, Review(), [])
