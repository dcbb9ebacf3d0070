"""A list's SSI serves all funds, markets or currencies only if nothing in its file may restrict it."""

from datetime import date

import pytest
from openpyxl import Workbook

from node.consortium.setup.cards import SetupError
from node.pipeline.ssis.ssi_input import VALUES, format_ssi
from node.pipeline.ssis.ssi_lists import SsiListReader, describe_unsent_numbers

FUNDS, TODAY = {"F1": "F1", "F2": "F2", "Global Growth": "F1"}, date(2026, 11, 20)


def read(path, *choices: tuple[str, str]):
    return SsiListReader(FUNDS.get, TODAY, choices).read_details(path)


def write(folder, text: str):
    (folder / "ssis.csv").write_text(text.replace("@", "PARBFRPP").replace("|", "\n"))
    return folder / "ssis.csv"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Fund Name,Market,Agent BIC|Global Growth,FR,@", ["F1 FR"]),
        ("Fund,Country Name,Agent BIC|Global Growth,France,@|All,ANY,@", ["F1 FR", ""]),
        ("Fund,Fund Name,Agent BIC|F2,Other,@|,Global Growth,@", ["F2", "F1"]),
        ("Country,Country Code,Agent,Agent BIC|France,FR,A Bank,@", ["FR"]),
        ("Market,Agent BIC|UK,@", ["GB"]),
        ("Fund,Market,Agent BIC|Our equities,,|F1,FR,@|Total: 1,,|* reviewed yearly,,", ["F1 FR"]),
        ("Market,Ccy,Agent BIC|FR,ALL,@|AL,ALL,@", ["FR", "AL ALL"]),
        ("Our SSIs|As of: today||Market,Agent BIC,Beneficiary BIC|FR,@,@", ["FR"]),
        ("Fund,Market,Ccy,Agent BIC,Account Name,Notes|F1,FR,EUR,@,Us,new", ["F1 FR EUR"]),
        ("account,since,agent,account_name|F1,2026-11-20,@,Us|,2026-11-20,@,Us", ["F1", ""]),
    ],
)
def test_the_keys_of_a_list(tmp_path, text, expected):
    found = read(write(tmp_path, text))
    assert [" ".join(filter(None, one.keys)) for one in found] == expected
    assert {(one.since, one.own.agent) for one in found} == {(TODAY, "PARBFRPP")}


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("Fund Name,Agent BIC|Unheard Of,@", "no single fund"),
        ("Account Name,Agent BIC|F1,@", "every fund"),
        ("Beneficiary,Agent BIC|Global Growth,@", "every fund"),
        ("Fund,Agent BIC,Comments|F1,@,France only", "every market"),
        ("Fund,Market,Agent BIC,SSI Name|F1,FR,@,EUR", "every currency"),
        ("Fund,Market,Agent BIC|F1,FR,@|,ES,@", "line 3: the fund is empty: write F1"),
        ("Market,Ccy,Agent BIC|FR,EUR,@|,USD,@", "line 3: the market is empty"),
        ("SSIs of Global Growth|Market,Agent BIC|FR,@", "may name a fund"),
        ("Portfolio,X9|Market,Ccy,Agent BIC|FR,EUR,@", "may name a fund"),
        ("Equities in France|Fund,Agent BIC|F1,@", "may name a market"),
        ("Market,Ccy,Agent BIC|FR,EUR,@||Note: only for F1", "may name a fund"),
        ("Fund,Fund Name,Agent BIC|F2,Global Growth,@", "two funds"),
        ("Agent BIC,Safekeeping Account|@,N/A", "no value"),
        ("Agent BIC,Safekeeping Account,Custody Account|@,1-23,12-3", "either may be safekeeping"),
        ("Market,Agent BIC|Euroclear,@", "depository's BIC"),
        ("Security,Agent BIC|Equity,@", "not an ISIN"),
        ("Market,Security,Agent BIC|US,TRY,@", "not an ISIN"),
        ("PSET,DTC #|CRSTGB22,0902", "DTC #"),
        ("Market,BIC,Agent BIC|FR,@,@", "line 1, BIC"),
        ("Market,Agent BIC|FR,", "no details"),
        ("Fund,Portfolio,Agent BIC|F1,F2,@", "either may be account"),
        ("Fund,Fund,Agent BIC|F1,F2,@", "Fund"),
        (",Market,Agent BIC|F1,FR,@", "column"),
        ("Market,Agent BIC,Status|FR,@,Inactive", "--column ignored="),
        ("Fund,Agent BIC|F1,@|F1,CUSTJPJT", "keep one"),
    ],
)
def test_a_doubt_stops_the_list(tmp_path, text, cause):
    with pytest.raises(SetupError, match=cause):
        read(write(tmp_path, text))


@pytest.mark.parametrize(("field", "fund"), [("account", "F1"), ("account_name", None), ("ignored", None)])
def test_the_user_settles_a_doubt(tmp_path, field, fund):
    [found] = read(write(tmp_path, "Account Name,Agent BIC|F1,@"), (field, "Account Name"))
    assert found.account == fund


@pytest.mark.parametrize("names", [["F1"], ["One", "Two"]])
def test_a_sheet_for_one_fund_does_not_serve_all(tmp_path, names):
    book = Workbook(write_only=True)
    for sheet in map(book.create_sheet, names):
        sheet.append(["Market", "Agent BIC"])
        sheet.append(["FR", "PARBFRPP"])
    book.save(tmp_path / "ssis.xlsx")
    with pytest.raises(SetupError, match=names[-1]):
        read(tmp_path / "ssis.xlsx")


def test_a_bare_account_number_is_read_unless_it_may_be_a_fund(tmp_path):
    path = write(tmp_path, "Market,PSET,Agent BIC,A/C No|FR,SICVFRPP,@,FR-B")
    [detail] = SsiListReader(FUNDS.get, TODAY, is_broker=True).read_details(path)
    assert detail.own.account == "FR-B"
    with pytest.raises(SetupError, match="A/C No"):
        read(path)
    [detail] = read(write(tmp_path, "Fund,Market,PSET,Agent BIC,A/C No|F1,FR,SICVFRPP,@,0011"))
    assert (detail.account, detail.own.account) == ("F1", "0011")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Depository,Subcustodian,SWIFT|CREST,A Bank,@", "place=CRSTGB22 agent=@"),
        ("PSET,DTC #,Last Verified|DTC,0902,today", "place=DTCYUS33 participant=0902"),
        ("PSET,Custodian BIC|SICVFRPP,@", "place=SICVFRPP agent=@"),
        ("Agent,Agent Account,Beneficiary Account|@,1,2", "agent=@ safekeeping=2 agent_account=1"),
        ("Agent,agent_account|@,1", "agent=@ agent_account=1"),
        (
            "Since,Agent,Custodian,Custodian Account|2026-11-20,@,CUSTJPJT,1",
            "agent=@ custodian=CUSTJPJT custodian_account=1",
        ),
        ("Agent,Account at Agent|@,1", "agent=@ safekeeping=1"),
        (
            "Agent,Account at Agent,Custodian,Account at Custodian|@,1,CUSTJPJT,2",
            "agent=@ safekeeping=2 custodian=CUSTJPJT custodian_account=1",
        ),
    ],
)
def test_a_column_is_read_by_the_others(tmp_path, text, expected):
    [found] = map(format_ssi, read(write(tmp_path, text)))
    assert [f"{one}={found[one]}" for one in VALUES if found[one]] == expected.replace(
        "@", "PARBFRPP"
    ).split()


@pytest.mark.parametrize(
    ("text", "field"),
    [
        ("Local Agent Account,Local Agent BIC|7,@", "safekeeping"),
        ("Custodian Account,Custodian BIC,PSET|7,@,SICVFRPP", "safekeeping"),
        ("Global Custodian A/C,Global Custodian,Agent|7,CUSTJPJT,@", "safekeeping"),
        ("Agent Account,Agent,Custodian,Safekeeping Account|7,@,CUSTJPJT,2", "custodian_account"),
        ("Account at Global Custodian,Participant ID|7,901", "safekeeping"),
        ("Account No,Fund,Agent,Custodian|7,F1,@,CUSTJPJT", "custodian_account"),
        ("Account at Agent,Fund,Agent,Custodian|7,F1,@,CUSTJPJT|8,F2,@,@", "custodian_account"),
    ],
)
def test_the_user_says_whose_account_a_column_holds(tmp_path, text, field):
    path, heading = write(tmp_path, text), text.partition(",")[0]
    with pytest.raises(SetupError, match=f'"{heading}" may be safekeeping'):
        read(path)
    columns = SsiListReader(FUNDS.get, TODAY).list_columns(path.read_bytes())
    assert [one.name for one, to in columns if not to] == [heading]
    assert format_ssi(read(path, (field, heading))[0])[field] == "7"


def test_an_account_between_two_banks_is_not_guessed(tmp_path):
    with pytest.raises(SetupError, match='"Securities Account" may be'):
        read(write(tmp_path, "Local Agent BIC,Securities Account,Global Custodian BIC|@,7,CUSTJPJT"))


def test_a_brokers_account_is_not_taken_for_a_fund(tmp_path):
    with pytest.raises(SetupError, match="or safekeeping"):
        SsiListReader(FUNDS.get, TODAY, is_broker=True).read_details(write(tmp_path, "Agent,Account|@,0011"))


def test_a_brokers_account_name_restricts_nothing_unless_it_is_a_fund(tmp_path):
    reader = SsiListReader(FUNDS.get, TODAY, is_broker=True)
    [found] = reader.read_details(write(tmp_path, "Agent,Account Name|@,Minato"))
    assert (found.account, found.own.account_name) == (None, "Minato")
    with pytest.raises(SetupError, match="every fund"):
        reader.read_details(write(tmp_path, "Agent,Account Name|@,Global Growth"))


@pytest.mark.parametrize(
    "text",
    [
        "Account at Global Custodian,Local Agent BIC|7,@",
        "Global Custodian A/C,Local Agent BIC|7,@",
        "Account at Global Custodian,Fund,Agent,Custodian|7,F1,@,CUSTJPJT|8,F2,@,",
    ],
)
def test_an_account_at_a_global_custodian_is_not_addressed_to_the_agent(tmp_path, text):
    with pytest.raises(SetupError, match="would go to the agent PARBFRPP"):
        read(write(tmp_path, text), ("safekeeping", text.partition(",")[0]))


def test_a_global_custodian_may_be_its_own_agent(tmp_path):
    text = "Account at Global Custodian,Market,Agent,Custodian|7,FR,@,CUSTJPJT|7,JP,CUSTJPJT,"
    assert [one.own.agent for one in read(write(tmp_path, text))] == ["PARBFRPP", "CUSTJPJT"]


@pytest.mark.parametrize(
    ("row", "count"),
    [("DAKVDEFF,@,", 1), ("DAKVDEFF,,", 0), ("DAKVDEFF,@,91234", 0), ("DTC,@,", 0), ("MGTCBEBE,@,", 0)],
)
def test_a_participant_number_is_sent_or_reported(tmp_path, row, count):
    details = read(write(tmp_path, f"Participant ID,PSET,Agent,agent_account|91234,{row}"))
    assert ["91234" in one for one in describe_unsent_numbers(details)] == [True] * count


@pytest.mark.parametrize(
    ("other", "meant"), [("15.01.2027", date(2027, 2, 3)), ("01.15.2027", date(2027, 3, 2))]
)
def test_another_row_settles_the_order_of_day_and_month(tmp_path, other, meant):
    found = read(write(tmp_path, f"Market,Since,Agent BIC|FR,03.02.2027,@|DE,{other},@"))
    assert [one.since for one in found] == [meant, date(2027, 1, 15)]


@pytest.mark.parametrize("others", ["DE,04.01.2027,@", "DE,15.01.2027,@|ES,01.15.2027,@"])
def test_a_date_that_no_other_row_settles_is_rejected(tmp_path, others):
    with pytest.raises(SetupError, match="since"):
        read(write(tmp_path, f"Market,Since,Agent BIC|FR,03.02.2027,@|{others}"))


@pytest.mark.parametrize("title", ["SSIs for france", "ssis for hong kong", "uk settlement details"])
def test_a_title_in_small_letters_may_name_a_market(tmp_path, title):
    with pytest.raises(SetupError, match="may name a market"):
        read(write(tmp_path, f"{title},|Agent,Safekeeping Account|@,7"))
    assert read(write(tmp_path, "SSIs that are in use,|Agent,Safekeeping Account|@,7"))


def test_a_broker_may_have_several_holders_under_the_fields_own_name(tmp_path):
    reader, rows = SsiListReader(FUNDS.get, TODAY, is_broker=True), "|FR,@,Minato Paris|DE,@,"
    found = reader.read_details(write(tmp_path, f"market,agent,account_name{rows}Minato AG"))
    assert {one.own.account_name for one in found} == {"Minato Paris", "Minato AG"}
    for rest in (f"account_name{rows}Global Growth", f"Account Name{rows}Minato AG"):
        with pytest.raises(SetupError, match="every fund"):
            reader.read_details(write(tmp_path, f"market,agent,{rest}"))
