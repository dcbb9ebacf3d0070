"""An institution's file of its own funds, as people type it."""

from dataclasses import replace
from pathlib import Path

import pytest
from openpyxl import Workbook
from scenes.nodes.network_setup import INVESTOR, identity_of, network
from stdnum import isin

from canonical.security import SecurityKind
from node.consortium.network.act import ACT_BYTES_MAX, DeclareFunds, ListSecurities, encode_act
from node.consortium.network.network_file import Security, copy_network
from node.consortium.setup.cards import SetupError
from node.operations.governance.code_validation import plan_faults
from node.operations.governance.master_files import load_member_votes, load_own_changes
from node.operations.governance.statements import read_statements, write_statements


@pytest.mark.parametrize("head", ["[[funds]]", "[funds]"])
def test_one_fund_stands_below_either_head(tmp_path: Path, head: str):
    path = tmp_path / "funds.toml"
    path.write_text(f'{head}\naccount = {{ code = "NEW-1" }}\n')
    [act] = load_own_changes(path, identity_of(INVESTOR), network(), 1)
    assert isinstance(act, DeclareFunds)
    assert [(fund.investor, fund.account.code) for fund in act.funds] == [(INVESTOR, "NEW-1")]


def test_funds_that_are_only_named_are_refused_with_the_reason(tmp_path: Path):
    path = tmp_path / "funds.toml"
    path.write_text('funds = ["NEW-1"]\n')
    with pytest.raises(SetupError, match="funds"):
        load_own_changes(path, identity_of(INVESTOR), network(), 1)


ROUNDED = "looks like a longer code that a spreadsheet has rounded"
FUND = "[[funds]]\naccount = { code = %s }\n"
WRONG_FUNDS = {
    FUND % '"1.23E+11"': rf"funds\[1\]\.account\.code: 1\.23E\+11 {ROUNDED}",
    FUND % '"F8"' + 'aliases = [{ code = "4E+05" }]': rf"funds\[1\]\.aliases\[1\].*{ROUNDED}",
    FUND % '"F9"' + FUND % '"F9"': r"funds\[2\]: F9 .*funds\[1\]",
    FUND % '"F8"' + FUND % '"F9"' + 'aliases = [{ code = "F8" }]': r"funds\[2\]: F8 .*funds\[1\]",
    FUND % "1.23E+11": "is a number: write all its digits in quotation marks",
    'closed = [{ code = "F8" }]\n' + FUND % '"F8"': r"closed\[1\]: F8 is also listed under funds",
    'name = "One"\n[[codes]]\ncode = "1.2E+05"\nissuer = "TSE"': rf"codes\[1\]\.code.*{ROUNDED}",
    'name = "One"\n' + FUND % '"F9"': "two files",
    'bic = "ASMGJPJT"': "name: it is missing",
    '[[fund]]\naccount = { code = "F9" }': "there is no fund here: do you mean funds?",
}


@pytest.mark.parametrize("text", WRONG_FUNDS)
def test_an_implausible_fund_file_is_rejected_before_it_is_signed(tmp_path: Path, text: str):
    """Once it is on the ledger, trades of the fund are refused, or go to another one."""
    path = tmp_path / "funds.toml"
    path.write_text(text)
    with pytest.raises(SetupError, match=WRONG_FUNDS[text]):
        load_own_changes(path, identity_of(INVESTOR), network(), 1)


SONY = '[[securities]]\nisin = "JP3435000009"\n'
WRONG_SECURITIES = {
    f'{SONY}japan_code = "Sony"': r"securities\[1\]\.japan_code: .*Sony.*such as 7203 or 130A",
    f'{SONY}japan_code = "6758"\n{SONY}': r"securities\[2\]: JP3435000009 .*securities\[1\]",
    f"{SONY}japan_code = 6758": "quotation marks",
    f'[institution]\nlei = "{INVESTOR}"\nname = "A"\nrole = "investor"': (
        "identity_key: .*`yakujo firm identity`"
    ),
    '[[security]]\nisin = "JP3435000009"': "there is no security here: do you mean securities?",
}


@pytest.mark.parametrize("text", WRONG_SECURITIES)
def test_members_are_asked_for_no_code_that_is_none(tmp_path: Path, text: str):
    path = tmp_path / "securities.toml"
    path.write_text(text)
    with pytest.raises(SetupError, match=WRONG_SECURITIES[text]) as caught:
        load_member_votes(path)
    assert "\n" not in str(caught.value)


def test_a_plan_is_asked_for_the_same():
    assert list(plan_faults(network())) == []
    vendors = Security(isin="JP3435000009", japan_code="6758.T")
    assert list(plan_faults(copy_network(network(), securities=(vendors,)))) == []
    strange = vendors.model_copy(update={"japan_code": "Sony"})
    [told] = plan_faults(copy_network(network(), securities=(replace(strange, kind=SecurityKind.SHARE),)))
    assert told.startswith("securities[1].japan_code: Sony is not a Japanese security code: write one such")
    [told] = plan_faults(copy_network(network(), securities=(Security(isin="US0378331005"),)))
    assert told.startswith("securities: no kind for US0378331005, so a bill would be instructed in units")


def test_a_code_as_vendors_write_it_is_taken_as_messages_have_it(tmp_path: Path):
    path = tmp_path / "securities.toml"
    path.write_text(f'{SONY}japan_code = "6758.T"')
    [act] = load_member_votes(path)
    assert isinstance(act, ListSecurities)
    assert [one.japan_code for one in act.securities] == ["6758"]


def test_funds_and_securities_come_as_people_save_their_lists(tmp_path: Path):
    """With a title, empty rows, another delimiter and character set, and codes that would be numbers."""
    funds = tmp_path / "funds.csv"
    funds.write_bytes(
        'ファンド一覧;;\r\n\r\nAccount;jasdec;alias\r\n="0012";12345678;"X1; X2"\r\n;;\r\nF9;;\r\n'.encode(
            "cp932"
        )
    )
    [act] = load_own_changes(funds, identity_of(INVESTOR), network(), 1)
    assert isinstance(act, DeclareFunds)
    said = [(one.account.code, [(a.scheme, a.code) for a in one.aliases]) for one in act.funds]
    assert said == [
        ("0012", [("proprietary", "X1"), ("proprietary", "X2"), ("jasdec", "12345678")]),
        ("F9", []),
    ]
    securities = tmp_path / "securities.txt"
    securities.write_text("isin\tjapan_code\tname\nJP3435000009\t6,758\tSony\nJP3902900004\t\t\n")
    [act] = load_member_votes(securities)
    assert isinstance(act, ListSecurities)
    assert [(one.isin, one.japan_code) for one in act.securities] == [
        ("JP3435000009", "6758"),
        ("JP3902900004", None),
    ]


def test_securities_come_as_a_workbook(tmp_path: Path):
    """A spreadsheet keeps the code as a number."""
    book = Workbook()
    for row in (["銘柄一覧"], [], ["ISIN", "japan_code"], ["JP3435000009", 6758]):
        book.active.append(row)
    book.save(tmp_path / "securities.xlsx")
    [act] = load_member_votes(tmp_path / "securities.xlsx")
    assert isinstance(act, ListSecurities)
    assert [(one.isin, one.japan_code) for one in act.securities] == [("JP3435000009", "6758")]


WRONG_LISTS = {
    "isin,japan_code\n\nJP3435000009,Sony\n": "line 3, japan_code: Sony is not .*such as 7203",
    "isin,japan_code\nJP3435000008,6758\n": "line 2, isin: ISIN has a wrong check digit",
    "isin\nJP3435000009\nJP3435000009\n": "line 3: JP3435000009 is already listed in line 2",
    "isin,japan_code\nJP3435000009,6.7E+03\n": "line 2, japan_code: scientific notation",
    "isin,japan_cod\nJP3435000009,6758\n": "line 1, japan_cod: .*\nThe columns may be isin, jap",
    "isin,japan_code\n": "has a header but no rows",
    "isin\n" + "JP3435000009\n" * 201: "line 3: JP3435000009 is already listed in line 2",
    "isin\n" + "JP3435000009\n" * 299 + "JP3435000008\n": "line 301, isin: ISIN has a wrong check digit",
    "isin\n" + "JP3435000009\n" * 20_001: "the file has 20,001, but at most 20,000 are allowed",
}


@pytest.mark.parametrize("text", WRONG_LISTS)
def test_a_wrong_list_is_refused_at_its_line(tmp_path: Path, text: str):
    path = tmp_path / "securities.csv"
    path.write_text(text)
    with pytest.raises(SetupError, match=WRONG_LISTS[text]):
        load_member_votes(path)


def test_a_long_list_of_funds_takes_several_statements(tmp_path: Path):
    """An asset manager has hundreds, with long codes. All are signed, numbered and stated once."""
    path, codes = tmp_path / "funds.csv", [f"A-FUND-WITH-A-LONG-CODE-{number:04}" for number in range(1_500)]
    path.write_text("account\n" + "".join(f"{code}\n" for code in codes))
    who = identity_of(INVESTOR)
    said = load_own_changes(path, who, network(), 7)
    assert [one.number for one in said] == list(range(7, 7 + len(said)))
    assert [fund.account.code for one in said for fund in one.funds] == codes
    statements = tmp_path / "funds.json"
    write_statements(statements, said)
    assert tuple(read_statements(statements)) == said


def test_accounts_are_closed_before_others_take_over_their_codes(tmp_path: Path):
    path = tmp_path / "funds.toml"
    new = "".join(f'[[funds]]\naccount = {{ code = "NEW-{number}" }}\n' for number in range(300))
    path.write_text('closed = [{ code = "F8" }]\n' + new + 'aliases = [{ code = "F8", scheme = "jasdec" }]\n')
    first, *later = load_own_changes(path, identity_of(INVESTOR), network(), 1)
    assert [account.code for account in first.closed] == ["F8"]
    assert later
    assert not any(one.closed for one in later)


@pytest.mark.heavy
def test_all_who_have_the_same_long_list_vote_for_the_same(tmp_path: Path):
    """The exchange in Tokyo lists some 4,000 companies; how the file was saved makes no difference."""
    listed = [valid_isin(f"JP3{number:08}") for number in range(4_000)]
    (tmp_path / "list.csv").write_text("isin,name\n" + "".join(f"{one},Company {one}\n" for one in listed))
    tables = (f'[[securities]]\nisin = "{one}"\nname = "Company {one}"\n' for one in listed)
    (tmp_path / "list.toml").write_text("".join(tables))
    votes, others = (load_member_votes(tmp_path / f"list.{ending}") for ending in ("csv", "toml"))
    assert votes == others
    assert [one.isin for vote in votes for one in vote.securities] == listed
    assert all(len(encode_act(vote)) <= ACT_BYTES_MAX for vote in votes)


def test_of_a_long_list_only_what_is_new_is_voted_on(tmp_path: Path):
    """Operators propose the exchange's whole list each month."""
    path = tmp_path / "list.csv"
    path.write_text("isin\n" + "".join(f"{valid_isin(f'JP3{number:08}')}\n" for number in range(900)))
    every = [security for vote in load_member_votes(path) for security in vote.securities]
    [vote] = load_member_votes(path, known=every[:-2])
    assert list(vote.securities) == every[-2:]
    with pytest.raises(SetupError, match="already has all 900 securities with the same details"):
        load_member_votes(path, known=every)


def valid_isin(body: str) -> str:
    """An ISIN with its check digit."""
    return body + isin.calc_check_digit(body)
